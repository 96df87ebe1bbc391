//go:debug x509usefallbackroots=1

package install

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/release"
	"helm.sh/helm/v3/pkg/strvals"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"

	"github.com/rancher/fleet/pkg/kube/clientconfig"
)

// newServer returns the address of a server whose certificate is for 127.0.0.1, and its CA.
func newServer(t *testing.T) (server *httptest.Server, ca []byte) {
	ca, key, err := cert.GenerateSelfSignedCertKey("127.0.0.1", nil, nil)
	require.NoError(t, err)
	pair, err := tls.X509KeyPair(ca, key)
	require.NoError(t, err)
	return serve(t, pair), ca
}

func serve(t *testing.T, certificate tls.Certificate) *httptest.Server {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server
}

// publicCertificate replaces the system's roots of this process with its CA.
var publicCertificate = sync.OnceValues(func() (tls.Certificate, error) {
	chain, key, err := cert.GenerateSelfSignedCertKey("127.0.0.1", nil, nil)
	if err != nil {
		return tls.Certificate{}, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(chain)
	x509.SetFallbackRoots(roots)
	return tls.X509KeyPair(chain, key)
})

func TestRemediesForAnAddressThatOnlyTheSystemsRootsVerify(t *testing.T) {
	certificate, err := publicCertificate()
	require.NoError(t, err)
	public := serve(t, certificate)
	apiServer, ca := newServer(t)
	for name, test := range map[string]struct {
		// defaults are those of the installed chart, and cause starts the message's advice.
		defaults, cause string
		isRefused       bool
		// seen is the server that agents find at the new address. They must not trust the other one.
		seen, other *httptest.Server
	}{
		"a public certificate": {cause: "if its certificate is a public one", isRefused: true, seen: public, other: apiServer},
		"an inspecting proxy":  {cause: "if a proxy inspects", isRefused: true, seen: apiServer, other: public},
		"the former default":   {defaults: "agentTLSMode: system-store", cause: "If its certificate is a public one", seen: public, other: apiServer},
	} {
		t.Run(name, func(t *testing.T) {
			current := &release.Release{
				Chart:  &chart.Chart{Values: parse(t, test.defaults)},
				Config: chartutil.Values{"apiServerURL": apiServer.URL, "apiServerCA": string(ca)},
			}
			install := func(set string) (message string, isRefused bool) {
				given := chartutil.Values{"apiServerURL": public.URL}
				require.NoError(t, strvals.ParseInto(set, given))
				values := hubValues(current.Config, given, apiServer.URL, func(string) []byte { return ca })
				if err := checkTrust(t.Context(), current, values, func(format string, args ...any) { message = fmt.Sprintf(format, args...) }); err != nil {
					return err.Error(), true
				}
				current = &release.Release{Chart: &chart.Chart{}, Config: values}
				return message, false
			}
			connect := func(server *httptest.Server) error {
				return clientconfig.Probe{Address: server.URL}.Run(t.Context(), text(current.Config, tlsModeValue), []byte(text(current.Config, "apiServerCA")))
			}

			message, isRefused := install("")
			require.Equal(t, test.isRefused, isRefused, message)
			remedy := regexp.MustCompile(test.cause + `.*? --set ([\w=,-]+)`).FindStringSubmatch(message)
			require.NotNil(t, remedy, message)

			for _, set := range []string{remedy[1], ""} { // a later upgrade needs no flag
				message, _ = install(set)
				require.Empty(t, message)
				assert.Equal(t, public.URL, text(current.Config, "apiServerURL"))
				assert.NoError(t, connect(test.seen))
				assert.True(t, clientconfig.IsUntrusted(connect(test.other)))
			}
		})
	}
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
