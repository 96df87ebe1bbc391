package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/cli/flags"
	"github.com/rancher/fleet/pkg/cli/hub"
	"github.com/rancher/fleet/pkg/cli/output"
	"github.com/rancher/fleet/pkg/registration"
)

// uninstallDelay is how long an uninstall may take to be reported, and its Pods to terminate. A slower one is listed as a leftover.
const uninstallDelay = time.Minute

func clusterPruneCommand() *cli.Command {
	return &cli.Command{
		Name:      "prune",
		Usage:     "Uninstall leftover releases and delete retained volumes",
		ArgsUsage: "NAME",
		Description: "Lists the cluster's leftover releases, asks for confirmation, and has the agent uninstall them. Unsealed releases,\n" +
			"which the agent cannot verify as its own, must be named with --release and run no hooks. A retained volume is\n" +
			"deleted only if you name it with --volume.\n\n" +
			"Examples:\n\n" +
			"   fleet cluster prune edge-1 -n fleet-default --dry-run\n" +
			"   fleet cluster prune edge-1 -n fleet-default --release shop/web --skip-hooks\n" +
			"   fleet cluster prune edge-1 -n fleet-default --volume shop/data",
		Flags: append(flags.Workspace(), output.Flag(),
			&cli.StringSliceFlag{Name: "release", Usage: "prune only this `NAMESPACE/NAME`; repeatable"},
			&cli.StringSliceFlag{Name: "volume", Usage: "delete the retained claim `NAMESPACE/NAME`, or the PersistentVolume or Namespace NAME, with its data; repeatable"},
			&cli.BoolFlag{Name: "skip-hooks", Usage: "uninstall without running the releases' hooks"},
			output.YesFlag(),
			&cli.BoolFlag{Name: flags.DryRun, Usage: "preview the result without changing anything"},
			&cli.DurationFlag{Name: flags.Timeout, Value: 10 * time.Minute, Usage: "how long to wait for the agent"}),
		Action: pruneCluster,
	}
}

func pruneCluster(c *cli.Context) error {
	typed, err := hub.ParseArgs(c, 1, 1, "the NAME of one cluster")
	if err != nil {
		return err
	}
	if err := flags.CheckTimeout(c); err != nil {
		return err
	}
	h, err := hub.Connect(c)
	if err != nil {
		return err
	}
	o := h.Resolve(c, typed[0])
	cluster, err := hub.Find[fleet.Cluster](c.Context, h, hub.Clusters, o)
	if err != nil {
		return err
	}
	selection := pruneSelection{c.StringSlice("release"), c.StringSlice("volume"), c.Bool("skip-hooks")}
	if !c.Bool(flags.DryRun) {
		if cluster, err = awaitRetained(c, h, cluster, selection); err != nil {
			return err
		}
	}
	plan, err := planPrune(leftoversOf(cluster), selection)
	if err != nil {
		return fmt.Errorf("cluster %s: %w", o, err)
	}
	ids := plan.ids()
	if err := output.Print(c, plan, plan.print); err != nil || len(ids) == 0 || c.Bool(flags.DryRun) {
		return err
	}
	if err := checkConnected(cluster); err != nil {
		return err
	}
	if !c.Bool("yes") && !output.Confirm(c, fmt.Sprintf("Prune %s from cluster %s?", plan.selection(), o)) {
		return errors.New("nothing was pruned: answer yes, or pass --yes")
	}
	if err := requestPrune(c.Context, h, cluster, ids, true); err != nil {
		return err
	}
	_, _ = fmt.Fprintln(c.App.ErrWriter, "Waiting for the agent, which receives the request with its next heartbeat.")
	ids, err = awaitPrune(c, h, cluster, ids)
	// Withdraw the request after an interrupt too, so that it does not run unexpectedly later.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Context), 15*time.Second)
	defer cancel()
	if err = errors.Join(err, requestPrune(ctx, h, cluster, ids, false)); err != nil {
		return fmt.Errorf("pruning cluster %s: %w", o, err)
	}
	_, err = fmt.Fprintf(c.App.ErrWriter, "Done: %s are no longer left over.\n", plan.selection())
	return err
}

func checkConnected(cluster *fleet.Cluster) error {
	state, _ := registration.StateOf(cluster)
	if state == registration.StateConnected && registration.IsReconnecting(cluster) {
		state = registration.ReasonReconnecting
	}
	if state != registration.StateConnected {
		return fmt.Errorf("cluster %s is %s, and pruning needs a connected agent: see `fleet cluster explain`", hub.RefOf(cluster), state)
	}
	return nil
}

// awaitRetained returns the Cluster once it lists the selected volumes, or when no uninstall can add them any more. Deleting a
// bundle does not wait for the agent.
func awaitRetained(c *cli.Context, h *hub.Client, cluster *fleet.Cluster, selection pruneSelection) (*fleet.Cluster, error) {
	isListed := func() bool {
		_, err := planPrune(leftoversOf(cluster), selection)
		return !errors.Is(err, errNotRetained)
	}
	if isListed() {
		return cluster, nil
	}
	if err := checkConnected(cluster); err != nil {
		return nil, err
	}
	output.Note(c, "Waiting for the agent to list the volumes as retained. If no uninstall is in progress, this takes a minute.")
	lastBusy := time.Now()
	err := h.Poll(c.Context, c.Duration(flags.Timeout), func(ctx context.Context) (bool, error) {
		now, err := reloadCluster(ctx, h, cluster)
		if err != nil {
			return false, err
		}
		if cluster = now; slices.ContainsFunc(leftoversOf(now).Releases, isUninstalling) {
			lastBusy = time.Now()
		}
		return isListed() || time.Since(lastBusy) > uninstallDelay, nil
	})
	if errors.Is(err, context.DeadlineExceeded) { // the plan names the missing volume
		err = nil
	}
	return cluster, err
}

func isUninstalling(r fleet.LeftoverRelease) bool {
	return r.Reason == fleet.LeftoverReasonUninstallFailed || r.Reason == fleet.LeftoverReasonWaitingForDependents
}

func reloadCluster(ctx context.Context, h *hub.Client, cluster *fleet.Cluster) (*fleet.Cluster, error) {
	now, err := hub.Get[fleet.Cluster](ctx, h, hub.Clusters, hub.RefOf(cluster))
	if err == nil && now.UID != cluster.UID {
		return nil, errors.New("the Cluster was deleted and recreated")
	}
	return now, err
}

func leftoversOf(c *fleet.Cluster) fleet.AgentLeftovers {
	if c.Status.Agent.Leftovers == nil {
		return fleet.AgentLeftovers{}
	}
	return *c.Status.Agent.Leftovers
}

// requestPrune adds IDs to spec.pruneReleases, or withdraws them. It keeps those of other commands, which may be waiting too.
func requestPrune(ctx context.Context, h *hub.Client, cluster *fleet.Cluster, ids []string, add bool) error {
	spec := map[string][]string{}
	merge := func(now *fleet.Cluster) error {
		requested := slices.DeleteFunc(slices.Clone(now.Spec.PruneReleases), func(id string) bool {
			return slices.Contains(ids, id) || add && isObsolete(now.Status.Agent.Leftovers, id)
		})
		if add {
			requested = append(requested, ids...)
		}
		if len(requested) > maxPruneIDs {
			return fmt.Errorf("at most %d releases and volumes can be pruned at a time: wait for the others in spec.pruneReleases", maxPruneIDs)
		}
		spec["pruneReleases"] = append([]string(nil), requested...) // null removes the field
		return nil
	}
	if err := merge(cluster); err != nil {
		return err
	}
	return patchCluster(ctx, h, cluster, "spec.pruneReleases", map[string]any{"spec": spec}, merge)
}

// isObsolete reports whether the agent no longer lists an ID. A command that was killed does not withdraw its request.
func isObsolete(listed *fleet.AgentLeftovers, id string) bool {
	return listed != nil &&
		!slices.ContainsFunc(listed.Releases, func(r fleet.LeftoverRelease) bool { return r.ID == id || r.SkipHooksID == id }) &&
		!slices.ContainsFunc(listed.Volumes, func(v fleet.RetainedVolume) bool { return v.ID == id })
}

// awaitPrune waits until each requested release and volume is no longer listed, or has failed. It returns all IDs that were requested.
func awaitPrune(c *cli.Context, h *hub.Client, cluster *fleet.Cluster, ids []string) ([]string, error) {
	var problems error
	volumes := slices.Clone(leftoversOf(cluster).Volumes)
	wasUnlisted := make([]bool, len(volumes)) // its name may now be another volume's
	lastPending := time.Now()
	err := h.Poll(c.Context, c.Duration(flags.Timeout), func(ctx context.Context) (done bool, _ error) {
		now, err := reloadCluster(ctx, h, cluster)
		if err != nil || now.Status.Agent.Leftovers == nil { // a restarted agent has not listed its releases yet
			return false, err
		}
		for i, was := range volumes {
			id := currentID(was, leftoversOf(now).Volumes)
			wasUnlisted[i] = wasUnlisted[i] || id == ""
			wasDroppedAgain := id != was.ID && !wasUnlisted[i]
			if wasDroppedAgain && c.Bool("yes") && slices.Contains(ids, was.ID) { // --yes confirms a name, not a preview
				ids = append(ids, id)
				if err := requestPrune(c.Context, h, now, []string{id}, true); err != nil {
					return false, err
				}
				volumes[i].ID = id
			}
		}
		releasesDone, releaseProblems := pruneProgress(leftoversOf(cluster).Releases, leftoversOf(now).Releases, ids)
		volumesDone, volumeProblems := volumeProgress(volumes, leftoversOf(now).Volumes, ids)
		problems = errors.Join(releaseProblems, volumeProblems)
		if !volumesDone {
			lastPending = time.Now()
		}
		// The agent retries a volume, which a terminating Pod may still mount.
		return releasesDone && volumesDone && (volumeProblems == nil || time.Since(lastPending) > uninstallDelay), nil
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("timed out after %s; an uninstall that has started continues", c.Duration(flags.Timeout))
	}
	return ids, errors.Join(err, problems)
}
