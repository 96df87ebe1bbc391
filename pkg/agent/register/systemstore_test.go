//go:debug x509usefallbackroots=1

package register

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/util/cert"

	"github.com/rancher/fleet/pkg/agent/hubtest"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/registration/hubaddress"
	"github.com/rancher/fleet/pkg/registration/recovery"
)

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

// publicAddress returns that of a load balancer which only the system's roots verify, together with the hub's own CA.
func publicAddress(t *testing.T, h *hubtest.Hub) *hubaddress.Address {
	certificate, err := publicCertificate()
	require.NoError(t, err)
	target, err := url.Parse(h.URL())
	require.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(h.CA())
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	server := httptest.NewUnstartedServer(proxy)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return &hubaddress.Address{URL: server.URL, CA: string(h.CA())}
}

// announceUntil repeats an announcement as heartbeats do, because each session needs its own.
func (w *world) announceUntil(a *agent, announcement hubaddress.Announcement, why string, check func() bool) {
	w.t.Helper()
	w.eventually(why, func() bool {
		a.announce(announcement)
		return check()
	})
}

func joinedWith(t *testing.T, config string) (*hubtest.Hub, *world, *agent) {
	h, w := newHub(t, hubtest.Options{}), newWorld(t)
	w.putConfig(map[string]string{names.ConfigKey: config})
	w.putBootstrap(h.Bootstrap())
	a := w.start(brisk)
	w.registered(a)
	return h, w, a
}

func TestAgentWithoutAModeFollowsTheHubToAPublicCertificateAndBack(t *testing.T) {
	h, w, a := joinedWith(t, `{}`)
	public, private := publicAddress(t, h), &hubaddress.Address{URL: h.URL(), CA: string(h.CA())}

	w.announceUntil(a, hubaddress.Announcement{SystemStore: true, MoveTo: public}, "it moves", func() bool { return w.stored().server == public.URL })
	a.stop()
	state, err := Examine(t.Context(), Config{Client: w.client, Namespace: agentNamespace})
	require.NoError(t, err)
	assert.Equal(t, CredentialWorks, state)
	a = w.start(brisk)
	w.registered(a)

	w.announceUntil(a, hubaddress.Announcement{CAOnly: true, MoveTo: private}, "it tightens", func() bool { return !w.stored().followsSystemStore })
	assert.Equal(t, private.URL, w.stored().server, "it tightens only where its CA is enough")

	w.announceUntil(a, hubaddress.Announcement{SystemStore: true, MoveTo: public}, "it moves again", func() bool { return w.stored().server == public.URL })
}

func TestAgentTrustsNoPublicCertificateUnlessItFollowsAnExplicitSystemStore(t *testing.T) {
	for name, test := range map[string]struct {
		config       string
		announcement hubaddress.Announcement
	}{
		"a hub without a mode": {`{}`, hubaddress.Announcement{CAOnly: true}},
		"an older hub":         {`{}`, hubaddress.Announcement{}},
		"a strict agent":       {`{"agentTLSMode":"strict"}`, hubaddress.Announcement{SystemStore: true}},
	} {
		t.Run(name, func(t *testing.T) {
			h, w, a := joinedWith(t, test.config)
			test.announcement.MoveTo = publicAddress(t, h)

			w.announceUntil(a, test.announcement, "the move fails", func() bool { return w.events.count(EventHubAddressFailed) > 0 })

			assert.Equal(t, h.URL(), w.stored().server)
			assert.False(t, w.stored().followsSystemStore)
		})
	}
}

func TestTheSystemStoreOfOneHubDoesNotApplyToAnother(t *testing.T) {
	_, w, a := joinedWith(t, `{}`)
	other := newHub(t, hubtest.Options{})
	untrusted := other.Bootstrap()
	untrusted.APIServerURL = publicAddress(t, other).URL
	w.announceUntil(a, hubaddress.Announcement{SystemStore: true}, "it follows", func() bool { return w.stored().followsSystemStore })

	w.putBootstrap(untrusted)
	w.eventually("the certificate is refused", func() bool { return w.events.count(EventHubUnreachable) > 0 })
	assert.Empty(t, other.Calls(anyCall))

	w.putBootstrap(other.Bootstrap())
	w.eventually("it joins the other hub", func() bool { return w.stored().server == other.URL() })
	assert.False(t, w.stored().followsSystemStore)
}

func TestAgentRejoinsAtThePublicAddressThatItUses(t *testing.T) {
	h, w, a := joinedWith(t, `{}`)
	public, token := publicAddress(t, h), w.stored().token
	w.announceUntil(a, hubaddress.Announcement{SystemStore: true, MoveTo: public}, "it moves", func() bool { return w.stored().server == public.URL })
	bootstrap := h.Bootstrap()
	bootstrap.APIServerURL = public.URL

	w.putBootstrap(bootstrap)

	w.eventually("it registers again", func() bool { return w.stored().token != token })
	assert.True(t, w.registered(a).followsSystemStore)
}

func TestAgentRecoversWithTheHubsSystemStore(t *testing.T) {
	old, w, a := joinedWith(t, `{}`)
	next, c := newHub(t, hubtest.Options{}), w.stored()
	bootstrap := next.Bootstrap()
	bootstrap.APIServerURL = publicAddress(t, next).URL
	hubKey, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	id, err := registration.IdentityFrom(w.secret(names.AgentIdentitySecret).Data[registration.KeyPrivateKey])
	require.NoError(t, err)
	file, err := recovery.Seal(private, recovery.Recipient{Workspace: c.workspace, Cluster: c.cluster, PublicKey: id.PublicKey()},
		recovery.Grant{Bootstrap: bootstrap, Issued: time.Now(), Expires: time.Now().Add(time.Hour)})
	require.NoError(t, err)
	files := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) { _, _ = out.Write(file) }))
	defer files.Close()
	w.announceUntil(a, hubaddress.Announcement{SystemStore: true, RecoveryURL: files.URL, HubKey: hubKey}, "it follows", func() bool {
		stored := w.stored()
		return stored.followsSystemStore && stored.fallback.RecoveryURL != ""
	})
	a.stop()
	old.Revoke(c.token)

	recovered := w.registered(w.start(brisk))

	assert.Equal(t, bootstrap.APIServerURL, recovered.server)
	assert.True(t, recovered.followsSystemStore)
}
