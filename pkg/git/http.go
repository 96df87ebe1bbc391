package git

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/go-git/go-git/v5/plumbing/protocol/packp/capability"
	"github.com/go-git/go-git/v5/plumbing/transport"
	githttp "github.com/go-git/go-git/v5/plumbing/transport/http"
)

func init() {
	// Azure DevOps requires multi_ack, which go-git hides by default. It is safe here: we never send "have" lines.
	transport.UnsupportedCapabilities = []capability.Capability{capability.ThinPack}
}

func (c *Client) openHTTP(ctx context.Context, remote Remote, endpoint *transport.Endpoint) (session, error) {
	roundTripper, err := c.roundTripper(ctx, remote)
	if err != nil {
		return nil, err
	}
	auth := &githttp.BasicAuth{Username: remote.Username, Password: remote.Password}
	switch {
	case remote.GitHubApp != GitHubApp{}:
		auth.Username = "x-access-token"
		if auth.Password, err = c.tokens.get(ctx, roundTripper, remote, endpoint); err != nil {
			return nil, fmt.Errorf("GitHub App %s: %w", remote.GitHubApp.ID, err)
		}
	case auth.Username == "" && auth.Password == "":
		auth.Username, auth.Password = endpoint.User, endpoint.Password
	case auth.Username == "":
		auth.Username, auth.Password = auth.Password, ""
	}
	endpoint.User, endpoint.Password = "", ""
	// go-git drops the credentials when a redirect leaves the origin.
	client := githttp.NewClient(&http.Client{Transport: roundTripper})
	if *auth == (githttp.BasicAuth{}) {
		return client.NewUploadPackSession(endpoint, nil)
	}
	return client.NewUploadPackSession(endpoint, auth)
}

// limitedTransport limits response bodies, and keeps the proxy's CA apart from the server's.
type limitedTransport struct {
	plain, secure http.RoundTripper
	maxPackBytes  int64
}

// roundTripper returns a transport whose connections are closed when ctx is done.
func (c *Client) roundTripper(ctx context.Context, remote Remote) (http.RoundTripper, error) {
	serverTLS, err := tlsConfig(remote.CABundle)
	if err != nil {
		return nil, err
	}
	serverTLS.InsecureSkipVerify = remote.InsecureSkipTLSVerify
	proxyTLS, err := tlsConfig(c.ProxyCA)
	if err != nil {
		return nil, fmt.Errorf("proxy: %w", err)
	}
	return limitedTransport{
		plain: &http.Transport{Proxy: c.proxyFor, TLSClientConfig: proxyTLS, DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
			return boundDialer{ctx}.Dial(network, address)
		}},
		secure: &http.Transport{TLSClientConfig: serverTLS, DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			return c.dial(ctx, address)
		}},
		maxPackBytes: c.maxBytes(),
	}, nil
}

func (t limitedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	// A proxy would dial the address for us, out of the dialer's sight.
	if err := checkAddress(net.JoinHostPort(request.URL.Hostname(), "0")); err != nil {
		return nil, err
	}
	next := t.secure
	if request.URL.Scheme == "http" {
		next = t.plain
	}
	response, err := next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	limit := int64(maxRefsBytes)
	if request.Method == http.MethodPost && response.StatusCode == http.StatusOK {
		limit = t.maxPackBytes
	}
	response.Body = struct {
		io.Reader
		io.Closer
	}{&limitedReader{Reader: response.Body, limit: limit}, response.Body}
	return response, nil
}
