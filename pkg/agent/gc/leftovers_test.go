package gc

import (
	"context"
	"errors"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// allLeftovers treats every release as a leftover, of which only "last" is sealed.
type allLeftovers struct{}

func (allLeftovers) Leftover(_ context.Context, of helmdeployer.Deployed, _ string) (*helmdeployer.Leftover, error) {
	return &helmdeployer.Leftover{Deployed: of, ID: "id-" + of.Name, Sealed: of.Name == "last"}, nil
}

type countedPrunes struct{ attempts int }

func (*countedPrunes) Unknown(names []string) ([]string, bool)       { return names, true }
func (*countedPrunes) CurrentOrigin(context.Context) (string, error) { return "new", nil }
func (c *countedPrunes) UninstallLeftover(context.Context, helmdeployer.Leftover, string, bool) error {
	c.attempts++
	return errors.New("the hook failed")
}

func TestFailedPruneIsReportedAndTriedOncePerRequest(t *testing.T) {
	var releases []helmdeployer.Deployed
	for i := range maxListed {
		releases = append(releases, helmdeployer.Deployed{Name: strconv.Itoa(i)})
	}
	releases = append(releases, helmdeployer.Deployed{Name: "last"})
	bundles, reports := &countedPrunes{}, 0
	l := &Leftovers{Deployer: allLeftovers{}, Bundles: bundles, Wake: func() {}, Changed: func() { reports++ }}
	for _, request := range []string{"", "1 id-last", "1 id-last", "2 id-last"} {
		l.Request(request)
		_, err := l.sync(t.Context(), releases)
		require.NoError(t, err)
	}
	assert.Equal(t, 2, bundles.attempts)
	assert.Equal(t, 2, reports)
	assert.Equal(t, maxListed+1, l.Status().Count)
	require.Len(t, l.Status().Releases, maxListed)
	assert.Equal(t, "the hook failed", l.Status().Releases[0].Error, "sealed releases come first")
}

func TestRecordedLeftoverKeepsItsIDUntilTheNextList(t *testing.T) {
	app := helmdeployer.Leftover{ID: "listed"}
	app.Namespace = "shop"
	app.Name = "app"
	for name, nextList := range map[string][]helmdeployer.Leftover{"it was pruned": nil, "it only lost its record": {app}} {
		t.Run(name, func(t *testing.T) {
			recorded := []fleet.LeftoverRelease{{ID: "recorded", Namespace: "shop", Name: "app"}}
			var isWoken, isChanged bool
			l := &Leftovers{
				Recorded: func() ([]fleet.LeftoverRelease, []fleet.RetainedVolume, bool) { return recorded, nil, true },
				Wake:     func() { isWoken = true },
				Changed:  func() { isChanged = true },
				request:  "recorded",
			}
			l.publish([]helmdeployer.Leftover{app})
			previewed := &fleet.AgentLeftovers{Count: 1, Releases: recorded}
			assert.Equal(t, previewed, l.Status())
			assert.False(t, isWoken)

			l.beginList()
			recorded = nil
			l.publish([]helmdeployer.Leftover{app})
			assert.Equal(t, previewed, l.Status(), "this list began before the record ended")
			assert.True(t, isWoken)

			isChanged = false
			l.beginList()
			l.publish(nextList)
			assert.True(t, isChanged)
			assert.Len(t, l.Status().Releases, len(nextList))
			assert.NotContains(t, l.Status().Releases, previewed.Releases[0])
		})
	}
}

func TestCollectionListsAReleaseThatHasLostItsRecord(t *testing.T) {
	recorded := []fleet.LeftoverRelease{{ID: "recorded", Name: "app"}}
	bundles := &countedPrunes{}
	l := &Leftovers{
		Deployer: allLeftovers{}, Bundles: bundles, Wake: func() {}, Changed: func() {},
		Recorded: func() ([]fleet.LeftoverRelease, []fleet.RetainedVolume, bool) { return recorded, nil, true },
	}
	installed := []helmdeployer.Deployed{{Name: "app"}}
	c := Config{
		Leftovers: l, Unknown: bundles.Unknown, Look: func(...string) {},
		List: func(context.Context) ([]helmdeployer.Deployed, error) { return installed, nil },
	}
	require.NoError(t, c.once(t.Context()))
	assert.Equal(t, recorded, l.Status().Releases)

	recorded = nil
	require.NoError(t, c.once(t.Context()))
	require.Len(t, l.Status().Releases, 1)
	assert.Equal(t, "id-app", l.Status().Releases[0].ID)
}

func TestRestartedAgentReportsNoLeftoversUntilItHasListedItsVolumes(t *testing.T) {
	var volumes []fleet.RetainedVolume
	hasListed := false
	bundles := &countedPrunes{}
	l := &Leftovers{
		Deployer: allLeftovers{}, Bundles: bundles, Wake: func() {}, Changed: func() {},
		Recorded: func() ([]fleet.LeftoverRelease, []fleet.RetainedVolume, bool) { return nil, volumes, hasListed },
	}
	c := Config{
		Leftovers: l, Unknown: bundles.Unknown, Look: func(...string) {},
		List: func(context.Context) ([]helmdeployer.Deployed, error) { return nil, nil },
	}
	l.Request("data")
	require.NoError(t, c.once(t.Context()))
	assert.Nil(t, l.Status(), "an empty list would mean that the volume was deleted")

	volumes, hasListed = []fleet.RetainedVolume{{ID: "data"}}, true
	assert.Equal(t, volumes, l.Status().Volumes)
}

func TestLeftoverInAnUnreadableNamespaceStaysListed(t *testing.T) {
	isUnreadable := false
	l := &Leftovers{
		Deployer: allLeftovers{}, Bundles: &countedPrunes{}, Wake: func() {}, Changed: func() {},
		IsUnreadable: func(namespace string) bool { return isUnreadable && namespace == "billing" },
	}
	sync := func(releases ...helmdeployer.Deployed) *fleet.AgentLeftovers {
		_, err := l.sync(t.Context(), releases)
		require.NoError(t, err)
		return l.Status()
	}
	assert.Equal(t, 2, sync(helmdeployer.Deployed{Namespace: "billing", Name: "a"}, helmdeployer.Deployed{Namespace: "shop", Name: "b"}).Count)
	isUnreadable = true
	assert.Equal(t, &fleet.AgentLeftovers{Count: 1, Releases: []fleet.LeftoverRelease{{ID: "id-a", Namespace: "billing", Name: "a"}}}, sync())
	isUnreadable = false
	assert.Nil(t, sync())
}

func TestUseOfALeftoverStartsAnotherList(t *testing.T) {
	wakes := 0
	l := &Leftovers{Wake: func() { wakes++ }, Changed: func() {}}
	listed := []helmdeployer.Leftover{{Deployed: helmdeployer.Deployed{Namespace: "shop", Name: "app"}}}

	l.beginList()
	l.NoteUse("shop", "app")
	l.publish(listed)
	assert.Equal(t, 1, wakes, "it was used during the list")

	l.beginList()
	l.NoteUse("shop", "other")
	l.publish(listed)
	assert.Equal(t, 1, wakes)

	l.NoteUse("shop", "app")
	assert.Equal(t, 2, wakes)
}
