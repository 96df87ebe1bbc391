package helmdeployer

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/shortcause"
	"github.com/rancher/fleet/pkg/kube/kubetest"
)

func TestErrorExplainsARetainedSecret(t *testing.T) {
	const (
		retyped = "{apiVersion: v1, kind: Secret, metadata: {name: key}, type: other}"
		hook    = "{apiVersion: v1, kind: Secret, metadata: {name: key, annotations: {helm.sh/hook: pre-install}}, type: other}"
		want    = "Secret apps/key is retained with claim apps/data: give the new Secret another name; or, if you accept that the claim's data " +
			"may be unreadable without the old one, run `kubectl -n apps delete secret key` on the cluster"
	)
	taking := raw("new", hook)
	taking.Options.Helm = &fleet.HelmOptions{TakeOwnership: true}
	for name, test := range map[string]struct {
		job      Job
		ranHooks bool
	}{
		"another type":            {job: raw("app", retyped)},
		"another release":         {job: raw("new", retyped)},
		"its own hook":            {job: raw("app", hook), ranHooks: true},
		"another release's hook":  {job: raw("new", hook)},
		"hook with takeOwnership": {job: taking, ranHooks: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			d := w.deployer()
			guards, retained := retainingAll()
			mustDeployWith(t, d, guards, raw("app", keySecret, claim))
			require.NoError(t, d.Uninstall(t.Context(), guards, "app"))
			w.breaks(func(rw http.ResponseWriter, r *http.Request) bool {
				changesType := onPath(r, "/secrets/key") && r.Header.Get("Content-Type") == string(types.ApplyPatchType) && w.has("Secret", appNamespace, "key")
				if changesType {
					kubetest.FailWith(rw, apierrors.NewInvalid(schema.GroupKind{Kind: "Secret"}, "key",
						field.ErrorList{field.Invalid(field.NewPath("type"), "other", "field is immutable")}))
				}
				return changesType
			})

			for attempt := range 2 {
				_, err := d.Deploy(t.Context(), guards, test.job)
				require.ErrorContains(t, err, want)
				assert.Contains(t, shortcause.Limit(shortcause.Of(err)), want)
				assert.Equal(t, test.ranHooks, IsDisruptive(err), "attempt %d", attempt)
				assertExpiry(t, d, guards, retained.volumes["key"], VolumeInUse, "")
			}

			w.Remove("Secret", appNamespace, "key")
			mustDeployWith(t, d, guards, test.job)
			assert.True(t, w.has(claimKind, appNamespace, "data"))
		})
	}
}
