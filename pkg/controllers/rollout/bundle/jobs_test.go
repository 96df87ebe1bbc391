package bundle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/rancher/fleet/pkg/agent/readiness"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/revision"
)

func (l *lab) editStatus(cluster string, change func(*fleet.BundleDeploymentStatus)) {
	bd := l.deployment(cluster).DeepCopy()
	change(&bd.Status)
	l.deployments.Add(bd)
}

// createJob starts the application's Job, or recreates it.
func (l *lab) createJob(cluster string) {
	l.setJob(cluster, true)
	l.editStatus(cluster, func(status *fleet.BundleDeploymentStatus) {
		status.Resources = []fleet.BundleDeploymentResource{
			{APIVersion: "batch/v1", Kind: "Job", Namespace: "shop", Name: "migrate", CreatedAt: metav1.NewTime(l.clock.Now())},
		}
	})
}

// failJob reports a failed attempt, which may be the last.
func (l *lab) failJob(cluster string, isLastAttempt bool) {
	job := fleet.NonReadyStatus{APIVersion: "batch/v1", Kind: "Job", Namespace: "shop", Name: "migrate", PodReason: "Error"}
	if isLastAttempt {
		job.Summary = readiness.Of(&unstructured.Unstructured{Object: map[string]any{
			"apiVersion": job.APIVersion, "kind": job.Kind,
			"status": map[string]any{"conditions": []any{map[string]any{"type": "Failed", "status": "True", "reason": "BackoffLimitExceeded"}}},
		}})
	}
	l.setJob(cluster, false)
	l.editStatus(cluster, func(status *fleet.BundleDeploymentStatus) { status.NonReadyStatus = []fleet.NonReadyStatus{job} })
	l.agent(cluster).broken = true
	l.run(l.agent(cluster)) // the hub must not see it ready without a Job
	l.settle()
}

func (l *lab) expectRollback(versions string) {
	l.t.Helper()
	require.True(l.t, l.rollBack(0, false))
	l.settle()
	l.expect(versions)
}

func TestJobThatFailsAfterItsVersionWasReplaced(t *testing.T) {
	replace := func(l *lab, strategy string) {
		l.createJob("canary")
		l.push("v2", strategy)
		l.push("v3", strategy)
	}
	runRules(t, map[string]func(*lab){
		"a command skips that version": func(l *lab) {
			replace(l, "")
			l.failJob("canary", true)
			assert.Equal(l.t, fleet.RevisionFailed, l.revisions.Live(workspace, revision.Name(app, 2)).Spec.Outcome)
			l.expectRollback("v1 v1")
		},
		"an automatic rollback skips it": func(l *lab) {
			replace(l, rollBackOnFailure+ungated)
			l.failJob("canary", true)
			l.wait(deadline + time.Minute)
			l.expect("v1 v1")
		},
		"also after the Job's TTL": func(l *lab) {
			replace(l, rollBackOnFailure+ungated)
			l.failJob("canary", true)
			l.editStatus("canary", func(status *fleet.BundleDeploymentStatus) { status.Resources = nil })
			l.wait(deadline + time.Minute)
			l.expect("v1 v1")
		},
		"a cluster on which it has completed returns to that version": func(l *lab) {
			l.createJob("prod")
			replace(l, rollBackOnFailure)
			l.setJob("prod", false)
			l.failJob("canary", true)
			l.wait(deadline + time.Minute)
			l.expect("v1 v2")
		},
		"a failed attempt does not count": func(l *lab) {
			replace(l, "")
			l.failJob("canary", false)
			l.expectRollback("v2 v2")
		},
		"the next version's Job of the same name does not count": func(l *lab) {
			replace(l, rollBackOnFailure)
			l.createJob("canary")
			l.failJob("canary", true)
			l.wait(deadline + time.Minute)
			l.expect("v2 v2")
		},
		"nor does it on a cluster where the first one has completed": func(l *lab) {
			l.createJob("prod")
			replace(l, rollBackOnFailure)
			l.createJob("prod")
			l.failJob("prod", true)
			l.failJob("canary", true)
			l.wait(deadline + time.Minute)
			l.expect("v1 v2")
		},
		"maxFailures tolerates it": func(l *lab) {
			replace(l, "maxFailures: 1")
			l.failJob("canary", true)
			l.expectRollback("v2 v2")
		},
		"a Job that has outlasted several versions counts only against the first": func(l *lab) {
			replace(l, "")
			l.push("v4", "")
			l.failJob("canary", true)
			l.expectRollback("v3 v3")
		},
		"a version that was good before a new cluster ran its Job stays good": func(l *lab) {
			l.push("v2", "")
			replace(l, "")
			l.failJob("canary", true)
			l.expectRollback("v2 v2")
		},
		"during a rollback to that version, production still waits": func(l *lab) {
			replace(l, ungated)
			l.expectRollback("v2 v1")
			l.failJob("canary", true)
			l.wait(time.Hour)
			l.expect("v2 v1")
		},
	})
}

func TestRollbackToAFirstVersionWhoseJobHasFailedSince(t *testing.T) {
	l := newLab(t, false)
	l.join("canary")
	l.agent("canary").frozen = true
	l.push("v1", "")
	l.createJob("canary")
	l.agent("canary").frozen = false
	l.settle()
	l.push("bad", rollBackOnFailure)
	l.failJob("canary", true)
	l.wait(deadline + time.Minute)
	l.expect("v1")
}

func TestRollbackOfACommitWhoseDependentsWaitedForAJob(t *testing.T) {
	const indirect = "frontend"
	specs := map[string]string{dependent: "dependsOn: [{name: " + app + "}]", indirect: "dependsOn: [{name: " + dependent + "}]"}
	commit := func(l *lab, id, version string, bundles ...string) {
		for _, name := range bundles {
			l.define(name, version, specs[name], func(b *fleet.Bundle) { b.Labels[fleet.CommitLabel] = id })
		}
		l.settle()
	}
	for name, test := range map[string]struct {
		steps          func(*lab)
		want           string
		addsDependents bool
	}{
		"all bundles change again": {want: "v2 v2", steps: func(l *lab) {
			l.createJob("canary")
			commit(l, "c2", "v2", app, dependent, indirect)
			commit(l, "c3", "bad", app, dependent, indirect)
		}},
		"the dependents change again, and the Job completes": {want: "v2 v2", steps: func(l *lab) {
			l.createJob("canary")
			commit(l, "c2", "v2", app, dependent, indirect)
			commit(l, "c3", "bad", dependent, indirect)
			l.setJob("canary", false)
		}},
		"the Job's commit adds the dependents": {want: "v2 v2", addsDependents: true, steps: func(l *lab) {
			l.createJob("canary")
			commit(l, "c2", "v2", app)
			commit(l, "c2", "v1", dependent, indirect)
			commit(l, "c3", "bad", app, dependent, indirect)
			l.setJob("canary", false)
		}},
		"the Job fails": {want: "v1 v1", steps: func(l *lab) {
			l.createJob("canary")
			commit(l, "c2", "v2", app, dependent, indirect)
			commit(l, "c3", "v3", app, dependent, indirect)
			l.failJob("canary", true)
		}},
		"a dependent is not ready after the Job": {want: "v1 v1", steps: func(l *lab) {
			l.createJob("canary")
			l.define(app, "v2", "", func(b *fleet.Bundle) { b.Labels[fleet.CommitLabel] = "c2" })
			commit(l, "c2", "bad", dependent)
			l.setJob("canary", false)
			l.settle()
			commit(l, "c3", "bad2", dependent)
		}},
		"they waited for something else": {want: "v1 v1", steps: func(l *lab) {
			l.agent("canary").frozen = true
			commit(l, "c2", "v2", app, dependent, indirect)
			commit(l, "c3", "bad", dependent, indirect)
			l.agent("canary").frozen = false
		}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, false)
			l.join("canary")
			l.join("prod")
			commit(l, "c1", "v1", app)
			if !test.addsDependents {
				commit(l, "c1", "v1", dependent, indirect)
			}
			l.settle()
			test.steps(l)
			l.settle()

			var histories []revision.History
			for _, b := range l.source {
				revisions, err := l.h.RevisionsOf(workspace, b.Name)
				require.NoError(t, err)
				histories = append(histories, revision.NewHistory(b.Name, l.bundles.Live(workspace, b.Name), revisions))
			}
			timeline := revision.NewTimeline(&fleet.GitRepo{}, histories)
			require.Len(t, timeline.Commits, 3)
			at, err := timeline.LastGood()
			require.NoError(t, err)
			steps, err := timeline.ToGood(at)
			require.NoError(t, err)
			for _, step := range steps {
				if step.Bundle == dependent && test.addsDependents {
					assert.Contains(t, step.Notes, "its revision 1 was still waiting for a Job when it was replaced, and no earlier one is good")
				}
				if b := step.History.Bundle; step.Action == revision.RollBack {
					metav1.SetMetaDataAnnotation(&b.ObjectMeta, revision.RollbackAnnotation, step.Annotation(b).String())
					l.bundles.Add(b)
				}
			}
			l.agent("canary").broken = false
			l.settle()
			l.expect(test.want)
			assert.Equal(t, "v1 v1", l.versions(dependent))
			assert.Equal(t, "v1 v1", l.versions(indirect))
		})
	}
}
