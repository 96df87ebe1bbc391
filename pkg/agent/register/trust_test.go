package register

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/rancher/fleet/pkg/agent/hubtest"
	"github.com/rancher/fleet/pkg/common/config"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/registration/agentoptions"
	"github.com/rancher/fleet/pkg/registration/hubaddress"
)

const systemStoreConfig = `{"agentTLSMode":"system-store"}`

func TestOnlyADefaultSystemStoreIsGivenUp(t *testing.T) {
	recorded := func(source agentoptions.Source, mode string) string {
		return agentoptions.RecordOf(source, agentoptions.Digests{agentoptions.TLSMode: agentoptions.Digest(mode)}).String()
	}
	const chart = `"chart":{"values":{"agentTLSMode":"system-store"}}`
	for name, test := range map[string]struct {
		record, release string
		isExplicit      bool
		want            bool
	}{
		"the hub's":                {record: recorded(agentoptions.Hub, config.TLSSystemStore), want: true},
		"a flag":                   {record: recorded(agentoptions.Flag, config.TLSSystemStore)},
		"an edit":                  {record: recorded(agentoptions.Hub, "")},
		"the chart's default":      {release: `{` + chart + `,"config":{"token":"x"}}`, want: true},
		"a Helm value":             {release: `{` + chart + `,"config":` + systemStoreConfig + `}`},
		"a subchart's value":       {release: `{"config":{"agent":` + systemStoreConfig + `}}`},
		"an unreadable release":    {release: `{`},
		"an earlier helm template": {want: true},
		"a value of helm template": {isExplicit: true},
	} {
		cm := &corev1.ConfigMap{Data: map[string]string{names.ConfigKey: systemStoreConfig, agentoptions.RecordKey: test.record}}
		if test.isExplicit {
			metav1.SetMetaDataAnnotation(&cm.ObjectMeta, registration.ExplicitTLSModeAnnotation, "true")
		}
		if test.release != "" {
			metav1.SetMetaDataAnnotation(&cm.ObjectMeta, releaseNameAnnotation, "agent")
		}
		var zipped bytes.Buffer
		writer := gzip.NewWriter(&zipped)
		_, err := writer.Write([]byte(test.release))
		require.NoError(t, err)
		require.NoError(t, writer.Close())
		s := &store{namespace: agentNamespace, client: fake.NewClientset(&corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: agentNamespace, Name: "v1", Labels: map[string]string{"owner": "helm", "name": "agent", "version": "1"}},
			Data:       map[string][]byte{"release": base64.StdEncoding.AppendEncode(nil, zipped.Bytes())},
		})}

		got, err := s.hasSystemStoreByDefault(t.Context(), cm)

		require.NoError(t, err, name)
		assert.Equal(t, test.want, got, name)
	}
}

func TestAgentTightensItsTrustWhenTheHubAllowsIt(t *testing.T) {
	h, w := newHub(t, hubtest.Options{}), newWorld(t)
	w.putConfig(map[string]string{names.ConfigKey: systemStoreConfig})
	w.putBootstrap(h.Bootstrap())
	a := w.start(brisk)
	w.registered(a)
	isTightened := func() bool {
		snap, err := (&store{client: w.client, namespace: agentNamespace}).read(t.Context())
		return err == nil && snap.isTightened()
	}

	a.announce(hubaddress.Announcement{RecoveryURL: "https://127.0.0.1:1"})
	w.eventually("the announcement is read", func() bool { return w.stored().fallback.RecoveryURL != "" })
	assert.False(t, isTightened(), "the hub asks for system-store")

	a.announce(hubaddress.Announcement{CAOnly: true})
	w.eventually("the agent trusts only its CA", isTightened)
	w.eventually("it connects again", func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		return len(a.sessions) == 2 && a.working
	})

	a.announce(hubaddress.Announcement{})
	w.eventually("it follows the hub back to system-store", func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		return len(a.sessions) == 3 && a.working
	})
	assert.False(t, isTightened())
}

func TestAgentReportsNoProxyPassword(t *testing.T) {
	const url = "http://shop:hunter2@proxy"
	h, w := newHub(t, hubtest.Options{}), newWorld(t)
	w.putConfig(map[string]string{optionsKey: `{"envVars":[{"name":"https_proxy","value":"` + url + `"},` +
		`{"name":"HTTP_PROXY","value":"http://shop:$(PASSWORD)@proxy"},{"name":"HTTPS_PROXY","value":"` + url + `"}]}`})
	w.putSecret(agentoptions.ProxySecret, map[string][]byte{"HTTPS_PROXY": []byte("changed since")})
	w.putBootstrap(h.Bootstrap())

	w.registered(w.start(brisk))

	reported := h.Requests()[0].Spec.Agent.Options.EnvVars
	assert.Equal(t, []string{"https_proxy", "HTTPS_PROXY"}, agentoptions.ProxyKeys(reported))
	assert.Empty(t, reported[0].Value)
	assert.Equal(t, "http://shop:$(PASSWORD)@proxy", reported[1].Value)
	assert.Equal(t, map[string][]byte{"https_proxy": []byte(url), "HTTPS_PROXY": []byte("changed since")}, w.secret(agentoptions.ProxySecret).Data)
}
