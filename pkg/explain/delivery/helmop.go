package delivery

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
)

// HelmOpRowOf summarizes a HelmOp by the earliest step that has a problem.
func HelmOpRowOf(op *fleet.HelmOp) Row {
	row := Row{Workspace: op.Namespace, Name: op.Name, State: string(fleet.Pending)}
	for _, step := range []struct{ condition, state string }{
		{fleet.HelmOpAcceptedCondition, "Rejected"},
		{fleet.HelmOpPolledCondition, "PollingFailed"},
		{"Ready", cmp.Or(op.Status.Display.State, string(fleet.NotReady))},
	} {
		if c := conditions.GetCondition(op.Status.Conditions, step.condition); c != nil && c.Status == corev1.ConditionFalse {
			row.State, row.Message = step.state, redact(c.Message)
			return row
		}
	}
	if conditions.IsTrue(op.Status.Conditions, "Ready") {
		row.State = string(fleet.Ready)
	}
	return row
}
