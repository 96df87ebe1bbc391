package helmdeployer

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func TestSuccessorIsRefusedOnlyIfAClaimChangesItsName(t *testing.T) {
	const (
		namedClaim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: '{{ .Release.Name }}-data'}}"
		stateless  = "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: '{{ .Release.Name }}'}}"
		stateful   = "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: '{{ .Release.Name }}'}, spec: {volumeClaimTemplates: [{metadata: {name: data}}]}}"
	)
	for name, test := range map[string]struct {
		before, after string
		change        func(*Job)
		// want is empty if the successor is installed.
		want string
	}{
		"a claim":                      {before: namedClaim, after: namedClaim, want: "app-data would become a new, empty shop-data: set helm.releaseName to app "},
		"a StatefulSet's claim":        {before: stateful, after: stateful, want: "data-app-0 would become a new, empty data-shop-0"},
		"no claims":                    {before: stateless, after: stateless},
		"the claim is removed":         {before: namedClaim, after: stateless},
		"a claim is added":             {before: stateless, after: namedClaim},
		"a second instance":            {before: namedClaim, after: namedClaim, change: func(job *Job) { job.Replaces = nil }},
		"it names a release":           {before: namedClaim, after: namedClaim, change: func(job *Job) { job.Options.Helm = &fleet.HelmOptions{ReleaseName: "shop"} }},
		"it moves to a new namespace":  {before: namedClaim, after: namedClaim, change: func(job *Job) { job.Options.DefaultNamespace = "other" }},
		"the predecessor is not there": {before: namedClaim, after: namedClaim, change: func(job *Job) { job.Replaces = []string{"other"} }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			d := w.deployer()
			mustDeploy(t.Context(), t, d, chart("app", map[string]string{"templates/a.yaml": test.before}))
			job := chart("shop", map[string]string{"templates/a.yaml": test.after})
			job.Replaces = []string{"app"}
			if test.change != nil {
				test.change(&job)
			}

			_, err := d.Deploy(t.Context(), deleting, job)

			if test.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, test.want)
			assert.NotErrorAs(t, err, new(*ReleaseConflictError), "the hub would uninstall the predecessor")
			assert.Empty(t, w.states(appNamespace, "shop"))
		})
	}
}

func TestAcceptedSuccessorReportsAFailureAsAConflict(t *testing.T) {
	w := newWorld(t)
	d := w.deployer()
	mustDeploy(t.Context(), t, d, raw("app", configMap("a", "one")))
	job := raw("shop", widget)
	job.Replaces = []string{"app"}
	w.refuses()

	_, err := d.Deploy(t.Context(), deleting, job)

	var conflict *ReleaseConflictError
	require.ErrorAs(t, err, &conflict)
	assert.Equal(t, "app", conflict.BundleID)
	assert.ErrorContains(t, err, "a webhook says no")
}

func TestRollbackTakesBackItsObjects(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	d, first := w.deployer(), raw("app", configMap("a", "one"), configMap("db", "first"))
	mustDeploy(ctx, t, d, first)
	for _, value := range []string{"two", "three", "four"} { // until the release no longer stores the first revision
		mustDeploy(ctx, t, d, raw("app", configMap("a", value)))
	}
	w.putSiteConfig(nil, nil)

	_, err := d.Deploy(ctx, deleting, first)
	require.ErrorContains(t, err, "helm.takeOwnership")
	install := raw("new", configMap("db", "first"))
	install.Rollback = true
	_, err = d.Deploy(ctx, deleting, install)
	require.ErrorContains(t, err, "helm.takeOwnership", "a first install is no rollback")

	first.Rollback = true
	mustDeploy(ctx, t, d, first)
	assert.Equal(t, "first", w.data("db")["key"])
}

func TestRollbackAcceptsAnObjectThatIsDeclaredTwice(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	d, twice := w.deployer(), raw("app", configMap("a", "first"), configMap("a", "last"))
	mustDeploy(ctx, t, d, raw("app", configMap("a", "bad")))
	_, err := d.Deploy(ctx, deleting, twice)
	require.ErrorContains(t, err, "declared differently")

	twice.Rollback = true
	mustDeploy(ctx, t, d, twice)
	assert.Equal(t, "last", w.data("a")["key"])
}
