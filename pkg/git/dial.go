package git

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/net/proxy"
)

var direct = &net.Dialer{Control: func(_, address string, _ syscall.RawConn) error { return checkAddress(address) }}

// checkAddress rejects link-local addresses, where clouds serve the credentials of the hub's nodes.
func checkAddress(address string) error {
	if parsed, err := netip.ParseAddrPort(address); err == nil && parsed.Addr().Unmap().IsLinkLocalUnicast() {
		return errors.New("link-local addresses are not allowed")
	}
	return nil
}

func (c *Client) proxyFor(request *http.Request) (*url.URL, error) {
	if c.Proxy != nil {
		return c.Proxy(request.URL)
	}
	return http.ProxyFromEnvironment(request)
}

// dial connects to address, through the HTTPS proxy if one applies. The connection is closed when ctx is done, which
// interrupts the SSH library too.
func (c *Client) dial(ctx context.Context, address string) (net.Conn, error) {
	if err := checkAddress(address); err != nil {
		return nil, err
	}
	via, err := c.proxyFor(&http.Request{URL: &url.URL{Scheme: "https", Host: address}})
	if err != nil {
		return nil, errors.New("HTTPS_PROXY is not a valid URL")
	}
	dialer := boundDialer{ctx}
	switch {
	case via == nil:
		return dialer.Dial("tcp", address)
	case strings.HasPrefix(via.Scheme, "socks5"):
		socks, err := proxy.FromURL(via, dialer)
		if err != nil {
			return nil, err
		}
		return socks.Dial("tcp", address)
	}
	conn, err := dialer.Dial("tcp", net.JoinHostPort(via.Hostname(), cmp.Or(via.Port(), strconv.Itoa(defaultPorts[via.Scheme]))))
	if err != nil {
		return nil, err
	}
	return c.tunnel(conn, via, address)
}

// boundDialer opens connections that live no longer than its context.
type boundDialer struct{ ctx context.Context }

func (d boundDialer) Dial(network, address string) (net.Conn, error) {
	conn, err := direct.DialContext(d.ctx, network, address)
	if err == nil {
		context.AfterFunc(d.ctx, func() { _ = conn.Close() })
	}
	return conn, err
}

// tunnel asks an HTTP proxy to CONNECT. net/http cannot do that for SSH, or with separate trust for proxy and server.
func (c *Client) tunnel(conn net.Conn, via *url.URL, address string) (net.Conn, error) {
	if via.Scheme == "https" {
		config, err := tlsConfig(c.ProxyCA)
		if err != nil {
			return nil, fmt.Errorf("proxy: %w", err)
		}
		config.ServerName = via.Hostname()
		conn = tls.Client(conn, config)
	}
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{}}
	if via.User != nil {
		password, _ := via.User.Password()
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(via.User.Username()+":"+password)))
	}
	if err := request.Write(conn); err != nil {
		return nil, err
	}
	buffered := bufio.NewReader(conn)
	response, err := http.ReadResponse(buffered, request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%w: proxy %s returned HTTP %d", ErrUnavailable, via.Host, response.StatusCode)
	}
	return bufferedConn{conn, buffered}, nil
}

// bufferedConn keeps what arrived with the proxy's response: an SSH server speaks first.
type bufferedConn struct {
	net.Conn
	reader io.Reader
}

func (c bufferedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }

func tlsConfig(caBundle []byte) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(caBundle) == 0 {
		return config, nil
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, fmt.Errorf("reading the system's root certificates: %w", err)
	}
	if !roots.AppendCertsFromPEM(caBundle) {
		return nil, errors.New("the CA bundle contains no PEM certificate")
	}
	config.RootCAs = roots
	return config, nil
}
