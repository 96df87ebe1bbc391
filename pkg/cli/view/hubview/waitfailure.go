package hubview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/policy"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/cli/view/explain/delivery"
	"github.com/rancher/fleet/pkg/cli/view/rolledback"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/common/plural"
	"github.com/rancher/fleet/pkg/common/safetext"
	"github.com/rancher/fleet/pkg/status/verdict"
)

// denialDelay is how long a Policy must reject a version, because a change of that Policy may be on its way.
const denialDelay = 2 * time.Minute

// errFinal marks an error of the awaited version that waiting cannot fix.
var errFinal = errors.New("it will not become ready without a change")

// final returns errFinal with its cause, which comes first.
func final(cause string) error {
	return fmt.Errorf("%s; %w", safetext.ForTerminal(strings.TrimSuffix(cause, "."), len(cause)), errFinal)
}

// checkRollback returns errFinal if the awaited version was rolled back. Without a commit, it is possible to wait for a
// rollback that a user requested.
func (w *BundleWait) checkRollback(ctx context.Context, b *fleet.Bundle) error {
	rollback := revision.Active(b)
	if rollback.To == 0 || w.Commit+w.ChartVersion == "" && rollback.Reason != fleet.BundleReasonRolloutFailed {
		return nil
	}
	// The Bundle was read before its source, which may have changed it since.
	now, err := w.readAgain(ctx)
	if err != nil || !slices.ContainsFunc(now, func(n *fleet.Bundle) bool { return n.UID == b.UID && revision.Active(n) == rollback }) {
		return cmp.Or(err, errors.New("it changed while it was checked"))
	}
	reason := fmt.Sprintf("it was rolled back to revision %d", rollback.To)
	if rollback.Message != "" {
		reason += ": " + rollback.Message
	}
	err = final(reason)
	broken := slices.DeleteFunc(slices.Clone(now), func(other *fleet.Bundle) bool { return other.Name == b.Name || !verdict.IsBroken(other) })
	if len(broken) > 0 {
		err = fmt.Errorf("%w\nNot ready now: %s (see `fleet bundle list`)", err, plural.AndMore(broken[0].Name, len(broken)-1))
	}
	for _, group := range rolledback.Of(now, w.GitRepo) {
		err = fmt.Errorf("%w\n%s", err, group)
	}
	return err
}

// checkFailure returns errFinal if the awaited version has failed for good.
func (w *BundleWait) checkFailure(ctx context.Context, b *fleet.Bundle) error {
	if !w.failsEarly() {
		return nil
	}
	reason, err := w.whyFailed(ctx, b)
	if reason == "" {
		return err
	}
	// The Bundle was read before its source, so it may be that of the previous commit.
	now, err := w.readAgain(ctx)
	if err == nil && slices.ContainsFunc(now, func(n *fleet.Bundle) bool { return n.UID == b.UID && n.Generation == b.Generation }) {
		return final(reason)
	}
	return err
}

func (w *BundleWait) whyFailed(ctx context.Context, b *fleet.Bundle) (string, error) {
	row, summary := delivery.RowOf(b), b.Status.Summary
	// The wait continues if a Policy rejects only an earlier revision, such as the one that a new cluster needs before an approval.
	isDenied := b.Status.SpecDenied && row.State == policy.ReasonViolation && b.Status.ObservedGeneration == b.Generation && revision.Active(b).To == 0
	if w.hasLasted(b, isDenied, denialDelay) {
		return row.State + ": " + row.Message, nil
	}
	// Requesting a rollback changes no generation, so the status may still show the failure that it repairs.
	rollbackPending := revision.Active(b).To > 0 && row.RolledBack == ""
	switch {
	case row.Rollout == fleet.BundleReasonRolloutFailed && rollbackPending:
		return "", nil
	case row.Rollout == fleet.BundleReasonRolloutFailed && row.RolledBack == "" && b.Status.ObservedGeneration == b.Generation:
		return row.Message, nil
	case row.State == string(fleet.Ready), row.State == string(fleet.WaitApplied) && summary.NotReady == 0 && !verdict.HasFailure(summary):
		return "", nil
	}
	facts, err := w.Facts(ctx, b)
	if apierrors.IsForbidden(err) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	if w.skipsAny() {
		facts, _ = withoutClusters(facts, w.skips)
	}
	look := w.plan(facts).look
	if reason := look.WhyFailed(); reason != "" {
		return reason, nil
	}
	return w.lastingConflict(ctx, facts, look)
}

// hasLasted reports whether the current generation of an object has been rejected at every check for some time.
func (w *BundleWait) hasLasted(obj metav1.Object, isRejected bool, delay time.Duration) bool {
	key := fmt.Sprintf("%T/%s/%s/%d/%s", obj, names.NamespacedName(obj), obj.GetUID(), obj.GetGeneration(), delay)
	if !isRejected {
		delete(w.rejectedSince, key)
		return false
	}
	if w.rejectedSince[key].IsZero() {
		w.rejectedSince[key] = time.Now()
	}
	return time.Since(w.rejectedSince[key]) >= delay
}
