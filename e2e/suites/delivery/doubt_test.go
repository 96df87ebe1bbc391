package delivery_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rancher/fleet/e2e/shim"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// valued is a chart for the first cluster whose ConfigMap "cm" has a Helm value, "a" at first. It renders nothing for "none",
// and for "stuck" it has a hook after the upgrade that never ends.
func valued(name string) *fleet.Bundle {
	bundle := newBundle(name, fleet.BundleTarget{ClusterName: one}, chart(name, "data: {value: {{ .Values.value }} }")...)
	cm := &bundle.Spec.Resources[1]
	cm.Content = `{{ if ne .Values.value "none" }}` + cm.Content + "{{ end }}"
	bundle.Spec.Resources = append(bundle.Spec.Resources, file("templates/hook.yaml", `{{ if eq .Values.value "stuck" }}
apiVersion: batch/v1
kind: Job
metadata: {name: never, annotations: {helm.sh/hook: post-upgrade}}
spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [{name: c, image: none}]}}}
{{ end }}`))
	bundle.Spec.Helm = &fleet.HelmOptions{Values: &fleet.GenericMap{Data: map[string]any{"value": "a"}}}
	return bundle
}

// helmValue is a patch of what valued makes.
func helmValue(value string) string {
	return fmt.Sprintf(`{"spec":{"helm":{"values":{"value":%q}}}}`, value)
}

// B18: a Content that is emptied is filled again, and a chart that renders nothing is refused.
func TestEmptyContentAndEmptyRenderTakeNothingAway(t *testing.T) {
	b := theBed(t)
	const name = "emptied"
	b.create(t, valued(name))
	bd := b.awaitDeployment(t, name, one, "is applied", applied)
	uid := b.uid(t, one, name)

	manifest, _, _ := strings.Cut(bd.Spec.DeploymentID, ":")
	_, err := b.Hub.Dynamic.Resource(contents).Patch(t.Context(), manifest, types.MergePatchType, []byte(`{"content":null}`), metav1.PatchOptions{})
	require.NoError(t, err)
	b.change(t, name, helmValue("b"))
	b.awaitValue(t, one, name, "cm", "b")

	b.change(t, name, helmValue("none"))
	b.awaitBundle(t, name, "says that it is empty", func(bundle *fleet.Bundle) bool {
		ready := stage.Condition(bundle.Status.Conditions, "Ready")
		return ready != nil && strings.Contains(ready.Message, "renders no objects")
	})
	b.awaitIntact(t, one, name, uid)
}

// A18, H01: an agent that is asked to end amid an upgrade ends cleanly. The next one undoes that upgrade, although the bundle
// was set back meanwhile to what its status says.
func TestUpgradeEndedMidwayIsUndoneWhereTheBundleWasSetBack(t *testing.T) {
	b := theBed(t)
	const name = "set-back"
	b.create(t, valued(name))
	first := b.awaitDeployment(t, name, one, "is applied", applied)
	uid := b.uid(t, one, name)
	b.change(t, name, helmValue("stuck"))
	b.awaitValue(t, one, name, "cm", "stuck")
	b.change(t, name, helmValue("a"))
	b.awaitDeployment(t, name, one, "is set back", func(bd *fleet.BundleDeployment) bool { return bd.Spec.DeploymentID == first.Spec.DeploymentID })

	for _, agent := range b.nodes[one].Agents(stage.SystemNamespace) {
		code, err := agent.Stop(patience)
		require.NoError(t, err)
		require.Zero(t, code)
	}
	b.awaitValue(t, one, name, "cm", "a")
	b.awaitReady(t, name, 1)
	b.awaitIntact(t, one, name, uid)
}

// B18: a hub that knows its bundles before it knows the groups that they target removes nothing.
func TestHubRestartedWithSlowListsTakesNothingAway(t *testing.T) {
	b := theBed(t)
	const name, late = "slow-lists", 2 * time.Second
	require.NoError(t, stage.Create(t.Context(), b.Hub, groups, "ClusterGroup", stage.Workspace, &fleet.ClusterGroup{
		ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: fleet.ClusterGroupSpec{Selector: to("name", one).ClusterSelector},
	}))
	t.Cleanup(func() {
		require.NoError(t, b.Hub.Dynamic.Resource(groups).Namespace(stage.Workspace).Delete(context.Background(), name, metav1.DeleteOptions{}))
	})
	b.create(t, newBundle(name, fleet.BundleTarget{ClusterGroup: name}, configMap("cm", "a")))
	before := b.awaitDeployment(t, name, one, "is applied", applied)
	uid := b.uid(t, one, name)

	slow := b.line.Inject(shim.Rule{
		Match:  func(r shim.Request) bool { return r.Resource == groups.Resource && r.Namespace == "" },
		Before: func(shim.Request) { time.Sleep(late) }, // the observation window
	})
	defer slow.Remove()
	b.restartHub(t)
	b.change(t, name, valueOf("b"))
	b.awaitValue(t, one, name, "cm", "b")
	require.NotEmpty(t, slow.Hits())
	require.Equal(t, before.UID, b.awaitDeployment(t, name, one, "is applied", applied).UID)
	b.awaitIntact(t, one, name, uid)
}

// B08: a hub whose cache does not show what it has made goes on with that, and the values stay with it.
func TestFrozenCacheLosesNeitherDeploymentNorValues(t *testing.T) {
	b := theBed(t)
	const name = "frozen"
	frozen := b.line.Inject(shim.Rule{Fault: shim.HangBefore, Match: func(r shim.Request) bool {
		return r.Verb == "watch" && r.Resource == deployments.Resource && r.Namespace == ""
	}})
	defer frozen.Remove()
	b.line.Cut()
	awaitHits(t, "the hub's watch hangs", frozen, 1)
	b.create(t, valued(name))
	before := b.awaitDeployment(t, name, one, "is applied", applied)
	uid := b.uid(t, one, name)

	again := b.line.Inject(shim.Rule{Match: func(r shim.Request) bool {
		return r.Write() && r.Name == name && r.Namespace == before.Namespace && r.Subresource == ""
	}})
	defer again.Remove()
	b.change(t, name, helmValue("b"))
	awaitHits(t, "the hub works on it a second time", again, 1)
	frozen.Remove()
	b.awaitValue(t, one, name, "cm", "b")
	b.awaitReady(t, name, 1)
	require.Equal(t, before.UID, b.awaitDeployment(t, name, one, "is applied", applied).UID)
	b.awaitIntact(t, one, name, uid)
}

func (b *bed) restartHub(t *testing.T) {
	t.Helper()
	_, err := b.controller.Stop(patience)
	require.NoError(t, err)
	b.controller, err = b.StartController(stage.Until(t, patience))
	require.NoError(t, err)
}
