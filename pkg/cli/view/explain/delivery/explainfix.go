package delivery

// This file has the advice for a version that needs a fix.

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/chartref"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/rollout/bundleplan"
	"github.com/rancher/fleet/pkg/status/bdstatus"
	"github.com/rancher/fleet/pkg/status/problem"
)

// gitRepo returns an empty string if the bundle has none.
func (a advisor) gitRepo() string {
	if a.repo != nil { // the label abbreviates a long name
		return a.repo.Name
	}
	return problem.RepoOf(a.bundle)
}

// fix says where the bundle's next version comes from.
func (a advisor) fix() string {
	switch {
	case problem.IsAgentBundle(a.bundle):
		i := slices.IndexFunc(a.bundle.OwnerReferences, func(ref metav1.OwnerReference) bool { return names.AgentBundle(ref.Name) == a.bundle.Name })
		return fmt.Sprintf("Check the agent's upgrade with `fleet cluster explain %s/%s`.", a.Workspace, a.bundle.OwnerReferences[i].Name)
	case a.bundle.Spec.HelmOpOptions != nil && a.awaitsMirror():
		return fmt.Sprintf("If the mirror of cluster %s lacks the version, copy the chart there. Otherwise fix the chart or the settings of HelmOp %s.", a.cluster, a.Name)
	case a.bundle.Spec.HelmOpOptions != nil && a.mayLackChart():
		return fmt.Sprintf("If the repository lacks the chart's version, publish it or choose another one. Otherwise fix the chart or the settings of HelmOp %s.", a.Name)
	case a.bundle.Spec.HelmOpOptions != nil:
		return fmt.Sprintf("Fix the chart or the settings of HelmOp %s.", a.Name)
	case a.gitRepo() != "":
		return a.pushFix()
	}
	return "Fix the Bundle, and apply it again."
}

// pushFix also names what else a fix needs, unless the GitRepo follows a branch.
func (a advisor) pushFix() string {
	var newest fleet.CommitInfo
	if history := a.bundle.Status.History; len(history) > 0 {
		newest = history[0].CommitInfo
	}
	push := "Push a fix to the repository of GitRepo " + a.gitRepo()
	switch {
	case newest.Digest != "":
		return push + ", as a new artifact. Change the GitRepo's revision unless it selects that artifact."
	case newest.Tag != "":
		return push + ", with a new tag. Change the GitRepo's revision unless it selects that tag."
	case a.repo != nil && a.repo.Spec.Revision != "":
		return push + ", and change the GitRepo's revision so that it selects the fix."
	}
	return push + "."
}

// mayLackChart reports whether the cluster fails to apply a version of the chart that it does not run yet. No field tells a failed
// download from other errors.
func (a advisor) mayLackChart() bool {
	bd := a.deployment
	if bd == nil || a.causes.Problem.Reason != bdstatus.ApplyError {
		return false
	}
	wanted := chartref.Of(bd.Spec.Options.Helm).DisplayVersion()
	return wanted != "" && (bd.Status.Running == nil || bd.Status.Running.ChartVersion != wanted)
}

// awaitsMirror reports whether the cluster has not applied a version that it downloads from its target's own repository.
func (a advisor) awaitsMirror() bool {
	bd := a.deployment
	return bd != nil && bd.Status.AppliedDeploymentID != bd.Spec.DeploymentID && chartref.Of(bd.Spec.Options.Helm).Repo != chartref.Of(a.bundle.Spec.Helm).Repo
}

// fixOrRollBack offers a rollback only if an earlier version has worked, and is still allowed.
func (a advisor) fixOrRollBack() string {
	if a.Rollout.RolledBack != "" {
		return a.fix() + " The rollback lasts until a new version changes this bundle."
	}
	history := a.bundle.Status.History
	current := revision.Entry(history, a.Revision)
	if current == nil {
		return a.fix()
	}
	target := revision.LastGood(history, current.Revision, current.Version)
	if target == nil {
		return a.fix()
	}
	if err := a.facts.rollbackRefusal(target.Revision); err != nil {
		return fmt.Sprintf("%s A rollback to revision %d would be refused: %v.", a.fix(), target.Revision, err)
	}
	if bundleplan.HasLostPrevious(a.deployment) {
		return fmt.Sprintf("%s A restore has lost the version that cluster %s ran before. Only if a downgrade to %s is safe, run `fleet bundle rollback %s`.",
			a.fix(), a.cluster, revision.Describe(target.RevisionInfo), a.ref())
	}
	allowed := slices.DeleteFunc(slices.Clone(history), func(e fleet.RevisionStatus) bool {
		return e.Revision < target.Revision && a.facts.rollbackRefusal(e.Revision) != nil
	})
	if warning := revision.EarlierFailure(a.bundle, allowed, target.Revision, current.Version); warning != "" {
		return fmt.Sprintf("%s `fleet bundle rollback %s` may not help, because %s.", a.fix(), a.ref(), warning)
	}
	return fmt.Sprintf("%s To return to the last good version first, run `fleet bundle rollback %s`.", a.fix(), a.ref())
}
