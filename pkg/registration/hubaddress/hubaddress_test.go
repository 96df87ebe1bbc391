package hubaddress

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/config"
	"github.com/rancher/fleet/pkg/common/names"
)

func TestAnnounce(t *testing.T) {
	annotation := ""
	for _, step := range []struct {
		name, configured, used, choice string
		moves                          bool
	}{
		{"an upgrade keeps a site's own address", "a", "site", "", false},
		{"follow overrides that", "a", "site", Follow, true},
		{"an empty URL is no change", "", "site", "", false},
		{"nor is its return", "a", "site", "", false},
		{"changed", "b", "site", "", true},
		{"opted out", "b", "site", Keep, false},
		{"a mistyped choice", "b", "site", "Keep", false},
		{"moved", "b", "b/", "", false},
		{"fell back", "b", "site", "", true},
	} {
		var c fleet.Cluster
		c.Annotations = map[string]string{names.HubAddressAnnotation: step.choice}
		c.Status.Agent.HubAddress = Address{URL: step.used}.Digest()
		annotation = Announce(annotation, &c, config.Config{APIServerURL: step.configured}, nil)
		a, ok := Parse(annotation)
		require.True(t, ok)
		assert.Equal(t, step.moves, a.MoveTo != nil, step.name)
	}
}

func TestSiteWithItsOwnURLGetsOnlyTheCA(t *testing.T) {
	var c fleet.Cluster
	c.Annotations = map[string]string{names.HubAddressAnnotation: KeepURL}
	for used, want := range map[string]*Address{"old": {CA: "new"}, "new\n": nil} {
		c.Status.Agent.HubAddress = Address{URL: "site", CA: used}.Digest()
		a, _ := Parse(Announce("", &c, config.Config{APIServerURL: "hub", APIServerCA: []byte("new")}, nil))
		assert.Equal(t, want, a.MoveTo, used)
	}
}

func TestOnlyAChangeToSystemStoreIsAnnounced(t *testing.T) {
	imported := &fleet.Cluster{Spec: fleet.ClusterSpec{KubeConfigSecret: "kubeconfig"}, Status: fleet.ClusterStatus{AgentTLSMode: config.TLSSystemStore}}
	for name, c := range map[string]*fleet.Cluster{"token": {}, "import": imported} {
		annotation := ""
		for _, step := range []struct {
			name, mode string
			want       Announcement
		}{
			{"the former default", config.TLSSystemStore, Announcement{}},
			{"still the former default", config.TLSSystemStore, Announcement{}},
			{"no mode", "", Announcement{CAOnly: true}},
			{"a change", config.TLSSystemStore, Announcement{SystemStore: true}},
			{"it stays for an agent that is offline", config.TLSSystemStore, Announcement{SystemStore: true}},
			{"no mode again", "", Announcement{CAOnly: true}},
		} {
			annotation = Announce(annotation, c, config.Config{AgentTLSMode: step.mode}, nil)
			a, _ := Parse(annotation)
			assert.Equal(t, step.want, a, "%s: %s", name, step.name)
		}
	}
}
