package helmdeployer

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube/kubetest"
)

// newReinstallWorld has the Job of a hook that an uninstalled release has left.
func newReinstallWorld(t *testing.T, event string) (*hookWorld, Job) {
	w, job := newHookWorld(t), chartWithHooks("1", hookOf("Job", "task", event, 0, "hook-failed"))
	_, err := w.deploy(job, 0)
	require.NoError(t, err)
	_, err = w.uninstall(0)
	require.NoError(t, err)
	require.True(t, w.has("Job", appNamespace, "task"))
	return w, job
}

func TestEachInstallationRunsItsHooks(t *testing.T) {
	for _, event := range []string{"pre-install", "post-install", "pre-upgrade", "post-upgrade", "pre-delete", "post-delete"} {
		t.Run(event, func(t *testing.T) {
			w := newHookWorld(t)
			var runs []any
			for _, takeOwnership := range []bool{false, false, true} {
				for _, version := range []string{"1", "2"} {
					job := chartWithHooks(version, hookOf("Job", "task", event, 0, "hook-failed"))
					job.Options.Helm = &fleet.HelmOptions{TakeOwnership: takeOwnership}
					_, err := w.deploy(job, 0)
					require.NoError(t, err)
				}
				_, err := w.uninstall(0)
				require.NoError(t, err)
				uid := w.Object("Job", appNamespace, "task").GetUID()
				assert.NotContains(t, runs, uid)
				runs = append(runs, uid)
			}
		})
	}
}

func TestReinstallRunsAHookOnceWhereverTheAgentIsKilled(t *testing.T) {
	for writes, wasKilled := 0, true; wasKilled; writes++ {
		w, job := newReinstallWorld(t, "post-install")
		earlier := w.Object("Job", appNamespace, "task").GetUID()

		wasKilled = w.deployUntilKilled(job, writes)
		started := w.Object("Job", appNamespace, "task")
		if wasKilled {
			_, err := w.deploy(job, 0)
			require.NoError(t, err)
		}

		uid := w.Object("Job", appNamespace, "task").GetUID()
		assert.NotEqual(t, earlier, uid, "killed after %d writes", writes)
		if started != nil {
			assert.Equal(t, started.GetUID(), uid, "killed after %d writes", writes)
		}
	}
}

func TestReinstallFailsIfItCannotDeleteAnEarlierHook(t *testing.T) {
	w, job := newReinstallWorld(t, "post-install")
	w.breaks(func(rw http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodDelete {
			kubetest.Fail(rw, http.StatusForbidden, metav1.StatusReasonForbidden, "no permission")
		}
		return r.Method == http.MethodDelete
	})
	for range 2 {
		_, err := w.deploy(job, 0)
		require.ErrorContains(t, err, `Job "task"`)
		assert.False(t, w.has("ConfigMap", appNamespace, "a"))
	}
}

func TestHookThatIsNoEarlierInstallationsStays(t *testing.T) {
	hook := hookOf("Job", "task", "pre-install,pre-upgrade", 0, "hook-failed")
	other := chartWithHooks("1", hook)
	other.Name = "other"
	for name, test := range map[string]struct {
		// stopAt interrupts the first deployment.
		stopAt  int
		next    Job
		wantErr string
	}{
		"upgrade":                           {next: chartWithHooks("2", hook)},
		"install that is refused":           {next: other, wantErr: "belongs to bundle app"},
		"install while another's hook runs": {next: other, stopAt: 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newHookWorld(t)
			if _, err := w.deploy(chartWithHooks("1", hook), test.stopAt); err != nil {
				require.ErrorIs(t, err, context.Canceled)
			}
			uid := w.Object("Job", appNamespace, "task").GetUID()

			if _, err := w.deploy(test.next, 0); test.wantErr == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, test.wantErr)
			}

			assert.Equal(t, uid, w.Object("Job", appNamespace, "task").GetUID())
		})
	}
}
