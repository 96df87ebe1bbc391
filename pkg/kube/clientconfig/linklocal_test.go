package clientconfig

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/rancher/fleet/pkg/kube/kubetest"
)

// A kubeconfig that somebody stored must not lead the hub to the credentials that a cloud serves its machines.
func TestAKubeconfigLeadsToNoLinkLocalAddress(t *testing.T) {
	ca := mustAuthority(t, "cluster")
	set := func(server, proxy string) []byte {
		return kubeconfigWith(t, func(_ *clientcmdapi.Config, c *clientcmdapi.Cluster, _ *clientcmdapi.AuthInfo) {
			c.Server, c.ProxyURL, c.CertificateAuthorityData = server, proxy, ca.pem
		})
	}
	for _, host := range []string{
		"169.254.169.254", "169.254.0.1", "169.254.255.255", "[fe80::1]", "[fe80::a9fe:a9fe%25eth0]", "[febf::1]", "[::ffff:169.254.169.254]",
	} {
		for field, data := range map[string][]byte{
			"cluster.server":    set("https://"+host+":6443/latest", ""),
			"cluster.proxy-url": set("https://api.example.org", "http://joe:"+marker+"@"+host+":3128"),
		} {
			_, err := ForDownstream(data, TLSStrict, time.Second)
			require.ErrorContains(t, err, field, host)
			assert.ErrorContains(t, err, "link-local", host)
			assert.NotContains(t, err.Error(), marker)
		}
	}
	_, err := ForDownstream(set("169.254.169.254:6443", ""), TLSStrict, time.Second)
	require.ErrorContains(t, err, "cluster.server", "a host without a scheme is one as well")
	for _, host := range []string{"169.253.1.1", "169.255.1.1", "127.0.0.1", "10.0.0.1", "[fec0::1]", "[fd00::1]", "169.254.169.254.example.org", "fe80"} {
		_, err := ForDownstream(set("https://"+host, "http://"+host+":3128"), TLSStrict, time.Second)
		assert.NoError(t, err, host)
	}
	_, err = ForAgent(set("https://169.254.1.1", ""), TLSStrict, time.Second)
	assert.NoError(t, err, "an agent goes where its hub says that it is")
}

// A name may resolve to any address. Loopback stands in for link-local, so a broken guard reaches only the test's server.
func TestALinkLocalAddressBehindANameIsRefusedWhenItIsDialled(t *testing.T) {
	for _, address := range []string{"169.254.169.254:443", "[fe80::1%lo]:443"} {
		require.ErrorIs(t, dialNoLinkLocal().Control("tcp", address, nil), ErrLinkLocal) // opens no socket
	}
	linkLocal = netip.Addr.IsLoopback
	t.Cleanup(func() { linkLocal = netip.Addr.IsLinkLocalUnicast })
	ca := mustAuthority(t, "cluster")
	data, err := BuildKubeconfig(strings.Replace(ca.serveTLS(t, answerVersion).URL, "127.0.0.1", "localhost", 1), ca.pem, "token", "")
	require.NoError(t, err)
	cfg, err := ForDownstream(data, TLSStrict, kubetest.Timeout)
	require.NoError(t, err)
	require.ErrorIs(t, call(t, cfg), ErrLinkLocal)
}
