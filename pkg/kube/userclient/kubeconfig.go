package userclient

import (
	"net"
	"net/url"
	"os"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// CA returns the CA certificates that the kubeconfig contains or refers to.
func (c *Client) CA() ([]byte, error) {
	if len(c.Config.CAData) > 0 || c.Config.CAFile == "" {
		return c.Config.CAData, nil
	}
	return os.ReadFile(c.Config.CAFile)
}

// InlineKubeconfig returns a self-contained kubeconfig for this cluster, without any of the user's credentials.
func (c *Client) InlineKubeconfig(server, proxy, token string) ([]byte, error) {
	ca, err := c.CA()
	if err != nil {
		return nil, err
	}
	const name = "default"
	return clientcmd.Write(clientcmdapi.Config{
		Clusters: map[string]*clientcmdapi.Cluster{
			name: {Server: server, ProxyURL: proxy, CertificateAuthorityData: ca, TLSServerName: c.Config.ServerName},
		},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{name: {Token: token}},
		Contexts:       map[string]*clientcmdapi.Context{name: {Cluster: name, AuthInfo: name}},
		CurrentContext: name,
	})
}

// IsLocalURL reports whether an address works only on this machine, like those that kind and k3d write.
func IsLocalURL(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	ip := net.ParseIP(u.Hostname())
	return u.Hostname() == "localhost" || ip.IsLoopback() || ip.IsUnspecified()
}
