// Package detail reduces hub objects to what the dashboard shows about them. It keeps no files, Helm values or drift patches.
package detail

import (
	"cmp"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/explain/delivery"
	"github.com/rancher/fleet/pkg/internal/status/change"
	"github.com/rancher/fleet/pkg/internal/status/fromstatus"
	"github.com/rancher/fleet/pkg/internal/status/verdict"
)

// GitRepo is a GitRepo with its history.
type GitRepo struct {
	delivery.GitRepoRow
	// Ref is the revision or branch, and RemoteCommit the newest commit that polling found there.
	Ref, RemoteCommit string
	History           []fleet.SyncedCommit
	// Synced is set if all Bundles are those of Commit.
	Synced  bool
	Changes []change.Change
}

// GitRepoOf reduces a GitRepo.
func GitRepoOf(repo *fleet.GitRepo) GitRepo {
	status := &repo.Status
	return GitRepo{
		GitRepoRow: delivery.GitRepoRowOf(repo), Ref: cmp.Or(repo.Spec.Revision, status.DefaultBranch, repo.Spec.Branch),
		RemoteCommit: status.PollingCommit, History: status.History, Synced: status.Commit != "" && delivery.IsSynced(repo),
		Changes: change.OfGitRepo(repo),
	}
}

// Bundle is the source, history and rollout of a Bundle.
type Bundle struct {
	GitRepo, HelmOp, Commit string
	// Digest is the SHA-256 of the files that are being rolled out.
	Digest     string
	History    []fleet.RevisionStatus
	Rollout    fleet.RolloutStatus
	Partitions []fleet.PartitionStatus
	CrashLog   *fleet.ClusterCrashLog
	Changes    []change.Change
	// Rollback is nil without one. Reached has the clusters that the status shows to have received the version that it rejects.
	Rollback *verdict.Rollback
	Reached  []string
	// Status replaces the BundleDeployments for a user who may not list them.
	Status *fromstatus.Bundle
}

// BundleOf reduces a Bundle.
func BundleOf(b *fleet.Bundle) *Bundle {
	d := &Bundle{
		GitRepo: b.Labels[fleet.RepoLabel], HelmOp: b.Labels[fleet.HelmOpLabel], Commit: b.Labels[fleet.CommitLabel],
		Digest: b.Status.ResourcesSHA256Sum, History: b.Status.History, Changes: change.OfBundle(b), Status: fromstatus.Of(b),
	}
	d.CrashLog = b.Status.CrashLog
	d.Rollback = verdict.RollbackOf(b)
	if d.Rollback != nil && b.Status.Rollout != nil {
		for _, c := range b.Status.Rollout.Unready {
			d.Reached = append(d.Reached, c.Name)
		}
		for _, c := range b.Status.Rollout.RecentlyReady {
			d.Reached = append(d.Reached, c.Name)
		}
	}
	if b.Status.Rollout != nil {
		d.Rollout, d.Partitions = *b.Status.Rollout, b.Status.PartitionStatus
		d.Rollout.Unready, d.Rollout.RecentlyReady = nil, nil
	}
	return d
}
