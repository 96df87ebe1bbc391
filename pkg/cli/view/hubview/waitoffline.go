package hubview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/cli/view/clustergroups"
	"github.com/rancher/fleet/pkg/cli/view/explain/delivery"
	"github.com/rancher/fleet/pkg/cli/view/overview"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/common/plural"
	"github.com/rancher/fleet/pkg/kube/userclient"
	"github.com/rancher/fleet/pkg/registration/enrollment"
	"github.com/rancher/fleet/pkg/status/bdstatus"
	"github.com/rancher/fleet/pkg/status/fromstatus"
	"github.com/rancher/fleet/pkg/status/verdict"
)

// skipOfflineHint follows a reason for waiting that SkipOffline would remove.
const skipOfflineHint = "; to wait only for connected clusters, use --skip-offline"

const skipNeverConnectedHint = "; to skip only clusters that have never connected, use --skip-never-connected"

// listsOnlyOffline reports whether every cluster that a Bundle's status lists as not ready is offline.
func listsOnlyOffline(b *fleet.Bundle) bool {
	return !slices.ContainsFunc(b.Status.Summary.NonReadyResources, func(entry fleet.NonReadyResource) bool {
		return bdstatus.Reason(entry.Reason) != bdstatus.Offline && !entry.NeverConnected
	})
}

// Skipped returns the offline clusters that a successful Run did not wait for, as sorted WORKSPACE/NAME.
func (w *BundleWait) Skipped(b *fleet.Bundle) []string { return w.skipped[b.Namespace+"/"+b.Name] }

// NeverConnected reports whether a cluster that Skipped returns is declared and has never connected.
func (w *BundleWait) NeverConnected(cluster string) bool {
	return !w.SkipOffline || w.neverConnected.Has(cluster)
}

func (w *BundleWait) skipsAny() bool { return w.SkipOffline || w.SkipNeverConnected }

// skips reports whether the wait ignores a cluster.
func (w *BundleWait) skips(c *fleet.Cluster) bool {
	return w.SkipOffline && bdstatus.IsOffline(c) || w.SkipNeverConnected && enrollment.NeverConnected(c)
}

// clustersReady returns a text such as "1/3 clusters ready, 1 offline".
func (w *BundleWait) clustersReady(ctx context.Context, b *fleet.Bundle) string {
	return w.currentVerdict(ctx, b).ClustersReady() + bdstatus.WaitingSuffix(b.Status.Waiting)
}

// currentVerdict leaves the offline clusters out of the ready ones. That does not decide the wait, so it is worth neither an error,
// nor a list of all Clusters for each check. In those cases the verdict says that it has the last reports.
func (w *BundleWait) currentVerdict(ctx context.Context, b *fleet.Bundle) verdict.Verdict {
	alone := verdict.OfBundleAlone(b)
	if alone.Ready == 0 || w.follower.mayNotWatch(Clusters.resource, b.Namespace) {
		return alone
	}
	clusters, err := ListFollowed[fleet.Cluster](ctx, w.follower, Clusters.resource, b.Namespace, metav1.ListOptions{})
	if err != nil {
		return alone
	}
	// The snapshot notices clusters that it cannot identify, because they are in another workspace or their group is unknown.
	groups, _ := ListFollowed[fleet.ClusterGroup](ctx, w.follower, ClusterGroups.resource, b.Namespace, metav1.ListOptions{})
	s := overview.Snapshot{Bundles: []overview.Bundle{overview.BundleOf(b)}, ClusterGroups: clustergroups.ParseAll(groups), MappedUnknown: true}
	s.Clusters = make([]fleet.Cluster, len(clusters))
	for i, c := range clusters {
		s.Clusters[i] = *c
	}
	return s.WithClustersBehind().Bundles[0].Verdict
}

// withoutClusters removes some offline clusters from facts, and returns those that the bundle targets.
func withoutClusters(facts delivery.Facts, isSkipped func(*fleet.Cluster) bool) (connected delivery.Facts, offline []string) {
	skipped := slices.DeleteFunc(slices.Clone(facts.Clusters), func(c *fleet.Cluster) bool { return !isSkipped(c) })
	for _, cluster := range fromstatus.Of(facts.Bundle).Targets(skipped, facts.Groups) {
		offline = append(offline, names.NamespacedName(cluster).String())
	}
	slices.Sort(offline)

	bundle := *facts.Bundle
	bundle.Status.Summary.DesiredReady -= len(offline)
	facts.Bundle, facts.Clusters = &bundle, slices.DeleteFunc(slices.Clone(facts.Clusters), isSkipped)
	return facts, offline
}

// checkListedClusters returns nil if every cluster that a Bundle's status lists as not ready is offline. It needs no
// BundleDeployments, so that those of a large hub are listed only near the end of a rollout.
func (w *BundleWait) checkListedClusters(ctx context.Context, b *fleet.Bundle) error {
	entries := slices.SortedStableFunc(slices.Values(b.Status.Summary.NonReadyResources), verdict.CompareUrgency)
	for _, entry := range entries {
		offline, err := w.isOffline(ctx, entry)
		if err != nil {
			return err
		}
		if !offline {
			if ready := conditions.GetCondition(b.Status.Conditions, fleet.BundleConditionReady); !verdict.ShowsSummary(ready) {
				return w.notReady(ctx, b, ready.Message)
			}
			return w.notReady(ctx, b, cmp.Or(verdict.StageMessage(b, entry), fmt.Sprintf("%s (cluster %s)", verdict.OnCluster(entry).Message, entry.Name)))
		}
	}
	return nil
}

func (w *BundleWait) isOffline(ctx context.Context, entry fleet.NonReadyResource) (bool, error) {
	workspace, name, _ := strings.Cut(entry.Name, "/")
	if name == "" {
		return false, nil
	}
	u, err := GetFollowed(ctx, w.follower, Clusters.resource, workspace, name)
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return entry.NeverConnected || w.SkipOffline && bdstatus.Reason(entry.Reason) == bdstatus.Offline, nil
	} else if err != nil {
		return false, err
	}
	cluster, err := userclient.Decode[fleet.Cluster](u)
	return err == nil && w.skips(cluster), err
}

// skipByStatus is for users who cannot read the BundleDeployments. It adds the clusters that checkListedClusters found
// offline, provided that the status lists or counts as skipped all that are not ready.
func (w *BundleWait) skipByStatus(ctx context.Context, b *fleet.Bundle, offline []string) ([]string, error) {
	summary := b.Status.Summary
	skippable := summary.NeverConnected
	for _, entry := range summary.NonReadyResources {
		offline = append(offline, entry.Name)
		if !entry.NeverConnected {
			skippable++
		}
	}
	if w.SkipOffline {
		skippable = max(skippable, summary.Offline)
	}
	slices.Sort(offline)
	offline = slices.Compact(offline)
	// Fewer clusters are offline than the status counts if one has just connected, or is in a workspace that the user cannot read.
	if unready := summary.DesiredReady - summary.Ready; unready > min(skippable, len(offline)) {
		return nil, w.notReady(ctx, b, "its status does not list all clusters that are not ready, and you lack permission to check them")
	}
	return offline, nil
}

// checkAnyCluster keeps a wait from succeeding without evidence.
func (w *BundleWait) checkAnyCluster(bundles []*fleet.Bundle) error {
	var offline []string
	for _, b := range bundles {
		if b.Status.Summary.DesiredReady > len(w.Skipped(b)) {
			return nil
		}
		offline = append(offline, w.Skipped(b)...)
	}
	slices.Sort(offline)
	switch offline = slices.Compact(offline); {
	case len(offline) > 0 && (!w.SkipOffline || w.neverConnected.HasAll(offline...)):
		return fmt.Errorf("no targeted cluster has ever connected (%s), and at least one must be ready", plural.AndMore(offline[0], len(offline)-1))
	case len(offline) > 0:
		return fmt.Errorf("every targeted cluster is offline (%s), and at least one must be ready", plural.AndMore(offline[0], len(offline)-1))
	case w.AllowNoTargets:
		return nil
	}
	return errors.New("no cluster is targeted; check the targets, or use --allow-no-targets")
}
