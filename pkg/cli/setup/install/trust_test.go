package install

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/release"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
)

// newServer returns the address of a server whose certificate is for 127.0.0.1, and its CA.
func newServer(t *testing.T) (server *httptest.Server, ca []byte) {
	ca, key, err := cert.GenerateSelfSignedCertKey("127.0.0.1", nil, nil)
	require.NoError(t, err)
	pair, err := tls.X509KeyPair(ca, key)
	require.NoError(t, err)
	server = httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server, ca
}

func TestTheKubeconfigsCAIsSuppliedOnlyIfItVerifiesTheAddress(t *testing.T) {
	apiServer, ca := newServer(t)
	balancer, _ := newServer(t)
	closed, _ := newServer(t)
	closed.Close()
	for name, test := range map[string]struct {
		address string
		want    []byte
	}{
		"the kubeconfig's address":                {apiServer.URL, ca},
		"another address of the API server":       {apiServer.URL + "/", ca},
		"a load balancer with another CA":         {balancer.URL, nil},
		"no answer, but the certificate names it": {closed.URL, ca},
		"no answer, and another name":             {strings.Replace(closed.URL, "127.0.0.1", "localhost", 1), nil},
	} {
		assert.Equal(t, test.want, verifiedCA(t.Context(), &rest.Config{Host: apiServer.URL}, ca, test.address), name)
	}
}

func TestAnExistingHubIsProbedIfItsCAMayNoLongerSuffice(t *testing.T) {
	const installed = "apiServerURL: old, apiServerCA: ca"
	for name, test := range map[string]struct {
		defaults, values string
		want             bool
	}{
		"the former default":        {"agentTLSMode: system-store", installed, true},
		"a new address":             {"", "apiServerURL: new, apiServerCA: ca", true},
		"the new default":           {"agentTLSMode: system-store", installed + ", agentTLSMode: ''", false},
		"a new address, empty mode": {"", "apiServerURL: new, apiServerCA: ca, agentTLSMode: ''", true},
		"no change":                 {"", installed, false},
		"a new address with its CA": {"", "apiServerURL: new, apiServerCA: other", false},
		"a new address with a mode": {"", "apiServerURL: new, apiServerCA: ca, agentTLSMode: strict", false},
	} {
		current := &release.Release{Chart: &chart.Chart{Values: parse(t, test.defaults)}, Config: parse(t, installed)}
		assert.Equal(t, test.want, needsProbe(current, parse(t, test.values)), name)
	}
}
