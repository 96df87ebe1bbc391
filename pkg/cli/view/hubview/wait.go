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
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/target"
	"github.com/rancher/fleet/pkg/cli/view/explain/delivery"
	"github.com/rancher/fleet/pkg/cli/view/overview"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/registration/enrollment"
	"github.com/rancher/fleet/pkg/status/bdstatus"
	"github.com/rancher/fleet/pkg/status/fromstatus"
	"github.com/rancher/fleet/pkg/status/verdict"
)

const (
	waitInterval = 2 * time.Second
	// rejectionDelay is how long the hub gets to process an edit of a rejected HelmOp.
	rejectionDelay = 3 * time.Second
)

var errNoGitRepo = errors.New("it does not come from a GitRepo; remove --commit")

// BundleWait waits until bundles are ready on all the clusters that they target.
type BundleWait struct {
	Client *Client
	// Names selects the bundles. If it is empty, Workspace and Selector do.
	Names               []types.NamespacedName
	Workspace, Selector string
	// GitRepo or HelmOp selects the bundles of that source in Workspace instead. Such a wait ends early on a final failure,
	// as one with Commit does, and only one of its bundles must target a cluster.
	GitRepo, HelmOp string
	// ChartVersion is the version that HelmOp must have resolved.
	ChartVersion string
	// SkipOffline waits only for connected clusters, of which there must be at least one.
	SkipOffline bool
	// SkipNeverConnected is SkipOffline for only the declared clusters that have never connected.
	SkipNeverConnected bool
	// Commit is a prefix of the commit that the bundles' GitRepos must have synced.
	Commit         string
	AllowNoTargets bool
	// Enough is optional. If it accepts bundles that are synced but not ready, the wait succeeds without ready bundles.
	Enough func([]*fleet.Bundle) bool
	// Facts reads the clusters and BundleDeployments of a bundle.
	Facts func(context.Context, *fleet.Bundle) (delivery.Facts, error)
	// Progress is called when the reason for waiting changes.
	Progress func(reason string)

	follower      *Follower
	plans         map[types.NamespacedName]*plan
	unchecked     []string
	rejectedSince map[string]time.Time
	skipped       map[string][]string
	// neverConnected has those of the skipped clusters that have never connected.
	neverConnected sets.Set[string]
	// controllersUnknown is why the user cannot check that the controllers are running.
	controllersUnknown string
}

// Run returns the ready bundles and the checks that missing permissions prevented. If ctx is done first, the error is the
// last reason for waiting.
func (w *BundleWait) Run(ctx context.Context) (ready []*fleet.Bundle, unchecked []string, err error) {
	w.rejectedSince, w.plans = map[string]time.Time{}, map[types.NamespacedName]*plan{}
	w.follower = w.Client.NewFollower()
	defer w.follower.Stop()
	reason := errors.New("the hub did not respond")
	isOver := func(ctx context.Context) (done bool, err error) {
		ready, err = w.check(ctx)
		switch {
		case err == nil:
			return true, nil
		case isRefusal(err), errors.Is(err, errNoGitRepo), errors.Is(err, errFinal):
			return false, err
		case ctx.Err() == nil:
			if !isSameReason(err, reason) {
				w.Progress(err.Error())
			}
			reason = err
		}
		return false, nil
	}
	// Only success is noticed between two polls, so that a rollout does not print a line for each cluster.
	isReady := func(ctx context.Context) bool {
		var err error
		ready, err = w.check(ctx)
		return err == nil
	}
	err = wait.PollUntilContextCancel(ctx, waitInterval, true, func(ctx context.Context) (bool, error) {
		nextPoll := time.Now().Add(waitInterval)
		if done, err := w.follower.Check(ctx, isOver); done || err != nil {
			return done, err
		}
		return w.follower.CheckChanges(ctx, time.Until(nextPoll), isReady), nil
	})
	if wait.Interrupted(err) {
		err = reason
		if _, isPending := errors.AsType[pendingError](reason); isPending && w.controllersUnknown != "" {
			err = fmt.Errorf("%w; whether the hub's controllers are running is unknown: %s", reason, w.controllersUnknown)
		}
	}
	slices.Sort(w.unchecked)
	return ready, slices.Compact(w.unchecked), err
}

// pendingError is a wait for a sync or a rollout, which a stopped controller would explain.
type pendingError struct{ error }

// controllerDownError has an age in its message, which changes with every poll.
type controllerDownError struct{ overview.Controller }

func (e controllerDownError) Error() string { return e.Warning() }

func isSameReason(a, b error) bool {
	first, isDown := errors.AsType[controllerDownError](a)
	second, _ := errors.AsType[controllerDownError](b)
	return a.Error() == b.Error() || isDown && first.Name == second.Name
}

// check returns the bundles if all are ready, and otherwise the reason as an error. The expensive checks come last.
func (w *BundleWait) check(ctx context.Context) ([]*fleet.Bundle, error) {
	w.unchecked, w.skipped = nil, map[string][]string{}
	w.neverConnected = sets.New[string]()
	bundles, err := w.read(ctx)
	if err == nil && len(bundles) == 0 {
		err = w.checkWithoutBundles(ctx)
	}
	if err != nil {
		return nil, err
	}
	if err := w.checkControllers(ctx, bundles); err != nil {
		return nil, err
	}
	if err := checkEach(ctx, bundles, w.checkHelmOp, w.checkGitRepo, w.checkRollback, w.checkFailure); err != nil {
		return nil, err
	}
	if w.Enough != nil && w.Enough(bundles) {
		return nil, nil
	}
	if err := checkEach(ctx, bundles, w.checkStatus, checkJobsAndTests, w.checkClusters); err != nil {
		return nil, err
	}
	if err := w.checkAnyCluster(bundles); err != nil {
		return nil, err
	}
	// A sync may have finished between reading the Bundles and reading their GitRepo.
	again, err := w.readAgain(ctx)
	if err == nil && !slices.EqualFunc(bundles, again, func(a, b *fleet.Bundle) bool { return a.ResourceVersion == b.ResourceVersion }) {
		err = errors.New("the bundles changed while they were checked")
	}
	return bundles, err
}

func checkEach(ctx context.Context, bundles []*fleet.Bundle, steps ...func(context.Context, *fleet.Bundle) error) error {
	for _, step := range steps {
		for _, b := range bundles {
			if err := step(ctx, b); err != nil {
				return fmt.Errorf("bundle %s: %w", names.NamespacedName(b), err)
			}
		}
	}
	return nil
}

func (w *BundleWait) hasSource() bool { return w.GitRepo != "" || w.HelmOp != "" }

func (w *BundleWait) failsEarly() bool { return w.Commit != "" || w.hasSource() }

// checkWithoutBundles returns why no bundle is selected. It is nil for a GitRepo that was synced and has none.
func (w *BundleWait) checkWithoutBundles(ctx context.Context) error {
	placeholder := &fleet.Bundle{ObjectMeta: metav1.ObjectMeta{Namespace: w.Workspace}}
	switch {
	case w.GitRepo != "":
		placeholder.Labels = map[string]string{fleet.RepoLabel: names.LabelValue(w.GitRepo)}
		return w.checkGitRepo(ctx, placeholder)
	case w.HelmOp != "":
		placeholder.Labels, placeholder.Spec.HelmOpOptions = map[string]string{fleet.HelmOpLabel: w.HelmOp}, &fleet.BundleHelmOptions{}
		return cmp.Or(w.checkHelmOp(ctx, placeholder), fmt.Errorf("HelmOp %s has no Bundle yet", w.HelmOp))
	}
	return fmt.Errorf("no bundle in workspace %s matches %s", w.Workspace, w.Selector)
}

func (w *BundleWait) checkControllers(ctx context.Context, bundles []*fleet.Bundle) error {
	controllers, err := w.Client.Controllers(ctx)
	for _, c := range controllers {
		if c.State == overview.Unknown {
			w.controllersUnknown = c.Message
			w.unchecked = append(w.unchecked, c.Message+": whether the controllers are running, so the status may be out of date")
		}
		if c.State == overview.Down && slices.ContainsFunc(bundles, c.Serves) {
			return controllerDownError{c}
		}
	}
	return err
}

func (w *BundleWait) checkStatus(ctx context.Context, b *fleet.Bundle) error {
	reason := delivery.WhyNotReady(b)
	switch {
	case reason == "" && b.Status.Summary.DesiredReady == 0 && !w.AllowNoTargets && !w.hasSource():
		return errors.New("it targets no cluster; check its targets, or use --allow-no-targets")
	case reason == "":
		return nil
	case w.skipsAny() && isWaitingForClusters(b):
		return w.checkListedClusters(ctx, b)
	case b.DeletionTimestamp == nil && b.Status.ObservedGeneration == b.Generation:
		reason += "; " + w.clustersReady(ctx, b)
	}
	switch {
	case isWaitingForClusters(b) && b.Status.Summary.Ready > 0 && waitsOnlyForFirstJoins(b):
		reason += skipNeverConnectedHint
	case isWaitingForClusters(b) && listsOnlyOffline(b):
		reason += skipOfflineHint
	case isInProgress(b):
		return pendingError{errors.New(reason)}
	}
	return errors.New(reason)
}

func checkJobsAndTests(_ context.Context, b *fleet.Bundle) error {
	if wait := cmp.Or(delivery.RunningJob(b), delivery.UnfinishedTests(b)); wait != "" {
		return errors.New(wait)
	}
	return nil
}

func waitsOnlyForFirstJoins(b *fleet.Bundle) bool {
	v := verdict.OfBundle(b)
	return v.NeverConnected > 0 && v.Ready == v.Joined
}

// isInProgress reports whether the status of a Bundle that is not ready names nothing that a user has to fix or approve.
func isInProgress(b *fleet.Bundle) bool {
	ready := conditions.GetCondition(b.Status.Conditions, fleet.BundleConditionReady)
	if ready == nil || b.Status.ObservedGeneration != b.Generation {
		return true
	}
	endsByItself := verdict.ShowsSummary(ready) || ready.Reason == fleet.BundleReasonSoaking || ready.Reason == fleet.BundleReasonTesting
	return endsByItself && !verdict.HasFailure(b.Status.Summary) && !listsOnlyOffline(b)
}

// isWaitingForClusters reports whether a Bundle is not ready only because some clusters are not, as opposed to an error of
// the Bundle itself. A soak or an approval may be left for clusters that are all offline.
func isWaitingForClusters(b *fleet.Bundle) bool {
	ready := conditions.GetCondition(b.Status.Conditions, fleet.BundleConditionReady)
	if ready == nil || b.DeletionTimestamp != nil || b.Status.ObservedGeneration != b.Generation || len(b.Status.Summary.NonReadyResources) == 0 {
		return false
	}
	return verdict.ShowsSummary(ready) || ready.Reason == fleet.BundleReasonSoaking || ready.Reason == fleet.BundleReasonWaitingForApproval
}

func (w *BundleWait) notReady(ctx context.Context, b *fleet.Bundle, cause string) error {
	err := fmt.Errorf("%s; %s", strings.TrimSuffix(cause, "."), w.clustersReady(ctx, b))
	if isInProgress(b) {
		return pendingError{err}
	}
	return err
}

func (w *BundleWait) checkClusters(ctx context.Context, b *fleet.Bundle) error {
	facts, err := w.Facts(ctx, b)
	switch {
	case apierrors.IsForbidden(err):
		w.unchecked = append(w.unchecked, "no permission to list clusters: the state of each cluster")
		facts = delivery.Facts{Facts: target.Facts{Bundle: b}, Unknown: []string{err.Error()}}
	case err != nil:
		return err
	case len(facts.Unknown) > 0 && len(fromstatus.Of(facts.Bundle).Targets(facts.Clusters, facts.Groups)) != b.Status.Summary.DesiredReady:
		// Otherwise the status counts exactly the clusters that the user can check.
		w.unchecked = append(w.unchecked, "the BundleDeployments; `fleet bundle explain` lists the missing permissions")
	}
	if len(facts.Unknown) > 0 && delivery.IsRollbackUnreported(b) {
		return pendingError{errors.New("the hub has not reconciled its latest rollback or undo yet")}
	}
	if w.skipsAny() {
		_, declared := withoutClusters(facts, bdstatus.NeverConnected)
		w.neverConnected.Insert(declared...)
		var offline []string
		if facts, offline = withoutClusters(facts, w.skips); len(facts.Unknown) > 0 {
			if offline, err = w.skipByStatus(ctx, b, offline); err != nil {
				return err
			}
		}
		w.skipped[b.Namespace+"/"+b.Name] = offline
	}
	reason := w.plan(facts).whyStale()
	if reason == "" {
		return nil
	}
	if _, offline := withoutClusters(facts, bdstatus.IsOffline); len(offline) > 0 {
		reason += skipOfflineHint
	}
	if _, declared := withoutClusters(facts, enrollment.NeverConnected); len(declared) > 0 {
		reason += skipNeverConnectedHint
	}
	return errors.New(reason)
}
