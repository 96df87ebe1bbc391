package bundle

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/bdstatus"
	"github.com/rancher/fleet/pkg/internal/commitinfo"
	"github.com/rancher/fleet/pkg/internal/problem"
	"github.com/rancher/fleet/pkg/internal/revision"
	"github.com/rancher/fleet/pkg/shard"
	"github.com/rancher/fleet/pkg/summary"
)

const defaultHistoryLimit = 10

// history is what is recorded about the versions of a Bundle.
type history struct {
	// stored is the Bundle as the API server has it. input.bundle differs from it during a rollback.
	stored *fleet.Bundle
	// enabled is false for agent bundles.
	enabled bool
	// version is the digest of the stored spec.
	version string
	// revisions are sorted, newest first.
	revisions []*fleet.BundleRevision
	// rollback is the annotation if it applies to the version, and ended is the annotation otherwise.
	rollback, ended revision.Rollback
	// toGood is set during a rollback to a good revision.
	toGood bool
}

func (h *handler) observeHistory(bundle *fleet.Bundle) (hist history, err error) {
	hist = history{stored: bundle}
	cluster, err := h.agentsCluster(bundle)
	if err != nil || cluster != nil || shard.IsPinned(bundle) {
		return hist, err
	}
	res, _ := h.resourcesOf(bundle) // invalid resources have a version too, and can be rolled back
	hist.version = revision.Version(&bundle.Spec, res.id)
	if hist.enabled = h.Revisions != nil; !hist.enabled {
		return hist, nil
	}
	rollback, err := revision.RollbackOf(bundle)
	if err != nil {
		return hist, &finalError{reason: fleet.BundleReasonRollbackRefused, err: err}
	}
	if rollback.Rejected == hist.version {
		hist.rollback = rollback
	} else {
		hist.ended = rollback
	}
	hist.revisions, err = h.revisionsOf(bundle.Namespace, bundle.Name)
	hist.toGood = hist.isGood(hist.rollback.To)
	return hist, err
}

// current returns the revision of the stored spec, or 0 if that is not recorded.
func (hist history) current() int64 {
	if len(hist.revisions) == 0 || hist.revisions[0].Spec.Version != hist.version {
		return 0
	}
	return hist.revisions[0].Spec.Revision
}

func (hist history) entries() []fleet.RevisionStatus {
	return revision.Entries(hist.revisions, hist.stored.Status.History)
}

func (hist history) isGood(number int64) bool {
	entry := revision.Entry(hist.entries(), number)
	return entry != nil && entry.Outcome == fleet.RevisionReady
}

// lastGood returns the newest good revision before the stored spec, or nil.
func (hist history) lastGood() *fleet.RevisionStatus {
	return revision.LastGood(hist.entries(), hist.current(), hist.version)
}

// undone reports whether a user has undone a rollback of the version, which must then not be rolled back automatically.
func (hist history) undone() bool { return hist.rollback.Rejected != "" && hist.rollback.To == 0 }

// revisionsOf returns the revisions of a Bundle, including recent writes.
func (h *handler) revisionsOf(namespace, name string) ([]*fleet.BundleRevision, error) {
	if h.Revisions == nil {
		return nil, nil
	}
	all, err := h.Revisions.Cache().GetByIndex(revisionsByBundle, namespace+"/"+name)
	if err != nil {
		return nil, fmt.Errorf("listing BundleRevisions: %w", err)
	}
	all = slices.DeleteFunc(all, h.revisions.IsDeleted)
	for i, cached := range all {
		if written, ok := h.revisions.Find(namespace, cached.Name); ok && h.revisions.IsBehind(cached) {
			all[i] = written
		}
	}
	revision.Sort(all)
	for {
		written, ok := h.revisions.Find(namespace, revision.Name(name, nextNumber(all)))
		if !ok || written.Spec.Revision != nextNumber(all) {
			return all, nil
		}
		all = slices.Insert(all, 0, written)
	}
}

func nextNumber(sorted []*fleet.BundleRevision) int64 {
	if len(sorted) == 0 {
		return 1
	}
	return sorted[0].Spec.Revision + 1
}

// record creates the revision of the stored spec, and its Secret, if they are missing.
func (h *handler) record(in *input) error {
	hist := &in.history
	if !hist.enabled || hist.rollback.To > 0 {
		return nil
	}
	info := fleet.RevisionInfo{
		Revision: cmp.Or(in.revision, nextNumber(hist.revisions)), Version: hist.version, Outcome: fleet.RevisionProgressing,
		RecordedAt: metav1.NewTime(h.Clock.Now().Truncate(time.Second)),
	}
	if in.bundle.Spec.HelmOpOptions == nil {
		info.CommitInfo = commitinfo.Of(in.bundle)
	}
	if in.revision > 0 {
		rev := hist.revisions[0]
		// A commit that left the Bundle unchanged may be the first one with a trusted signature.
		if info.SignerKey != "" && info.SignerKey != rev.Spec.SignerKey {
			rev = rev.DeepCopy()
			rev.Spec.CommitInfo = info.CommitInfo
			if err := h.updateRevision(hist.revisions, rev); err != nil {
				return err
			}
		}
		if rev.Spec.ValuesHash == "" {
			return nil
		}
	}
	have, err := h.knownSecret(in.bundle.Namespace, revision.Name(in.bundle.Name, info.Revision))
	if err != nil || have != nil && in.revision > 0 {
		return err
	}
	rev, secret, err := revision.New(in.bundle, info, in.content, in.facts.Values)
	if err != nil {
		return err
	}
	if in.revision == 0 {
		if rev, err = h.Revisions.Create(rev); apierrors.IsAlreadyExists(err) {
			rev, err = h.Revisions.Get(in.bundle.Namespace, revision.Name(in.bundle.Name, info.Revision), metav1.GetOptions{})
		}
		if err != nil {
			return err
		}
		h.revisions.Created(rev)
		if rev.Spec.Version != hist.version || rev.Spec.Revision != info.Revision {
			return fmt.Errorf("BundleRevision %s exists with another version", rev.Name)
		}
		hist.revisions, in.revision = slices.Insert(hist.revisions, 0, rev), info.Revision
	}
	if secret == nil {
		return nil
	}
	if have != nil && have.Type == secret.Type { // left by a revision that was deleted manually
		if err := h.dropSecret(have); err != nil {
			return err
		}
	}
	return h.writeSecret(nil, secret)
}

// revisionSecret returns nil if a revision has no values, or its Secret is missing.
func (h *handler) revisionSecret(rev *fleet.BundleRevision) (*corev1.Secret, error) {
	if rev.Spec.ValuesHash == "" {
		return nil, nil
	}
	if secret, err := h.knownSecret(rev.Namespace, rev.Name); secret != nil || err != nil {
		return secret, err
	}
	return found(h.Secrets.Get(rev.Namespace, rev.Name, metav1.GetOptions{}))
}

// updateRevision writes a revision, and replaces it in the list.
func (h *handler) updateRevision(revisions []*fleet.BundleRevision, rev *fleet.BundleRevision) error {
	written, err := h.Revisions.Update(rev)
	if err != nil {
		return fmt.Errorf("updating BundleRevision %s: %w", rev.Name, err)
	}
	h.revisions.Created(written)
	revisions[slices.IndexFunc(revisions, func(r *fleet.BundleRevision) bool { return r.Name == rev.Name })] = written
	return nil
}

// progressOf counts the clusters that run each revision, and finds the one that is Ready on all connected targets.
func progressOf(in *input) revision.Progress {
	hist := in.history
	p := revision.Progress{Deployed: in.revision, Clusters: map[int64]int{}}
	if rollback := cmp.Or(hist.rollback, hist.ended); rollback.To > 0 {
		p.Rejected = rollback.Rejected
	}
	connected, ready := 0, map[int64]int{}
	count := func(cluster *fleet.Cluster, bd *fleet.BundleDeployment, wanted string) {
		online := !isOffline(cluster)
		if online {
			connected++
		}
		if bd == nil {
			return
		}
		state, running := summary.State(bd), runningID(bd)
		p.Failed = p.Failed || online && bd.Spec.DeploymentID == wanted && problem.DeployFailure(bd) != nil
		number := in.revision
		if running != wanted || running == "" {
			number = revision.Of(bd, running, hist.revisions)
		}
		p.Clusters[number]++
		if online && state == fleet.Ready && running == bd.Spec.DeploymentID {
			ready[number]++
		}
	}
	for i := range in.targets {
		t := &in.targets[i]
		count(t.Cluster, in.places[t.Key()].deployment, t.DeploymentID)
	}
	for _, r := range in.refusals {
		if !r.Quiet {
			p.Failed = true
			count(r.Cluster, in.places[r.Key()].deployment, "")
		}
	}
	for number, n := range ready {
		if n == connected {
			p.Good = number
		}
	}
	return p
}

func runningID(bd *fleet.BundleDeployment) string {
	return cmp.Or(bdstatus.Running(bd), &fleet.RunningVersion{}).DeploymentID
}

// historyOf returns status.history. A version in a staged rollout is good only once that has finished.
func (h *handler) historyOf(in *input, p revision.Progress, previous []fleet.RevisionStatus, rollout *fleet.RolloutStatus) []fleet.RevisionStatus {
	entries := revision.Entries(in.history.revisions, previous)
	if deployed := revision.Entry(entries, in.revision); deployed != nil && rollout != nil && rollout.Version == deployed.Version {
		p.Failed = p.Failed || rollout.Reason == fleet.BundleReasonRolloutFailed
		if !rollout.Finished && p.Good == in.revision {
			p.Good = 0
		}
	}
	p.Update(entries)
	return revision.Trim(entries, cmp.Or(max(0, h.Config.Get().RevisionHistoryLimit), defaultHistoryLimit), in.revision)
}

// maintainHistory follows a status write. It saves the outcomes of replaced revisions, because a restore may drop the
// status, deletes the revisions beyond the limit, and drops a rollback that has ended.
func (h *handler) maintainHistory(in *input, entries []fleet.RevisionStatus) (err error) {
	hist := in.history
	for _, rev := range hist.revisions {
		entry := revision.Entry(entries, rev.Spec.Revision)
		if entry == nil {
			err = errors.Join(err, h.deleteRevision(rev))
			continue
		}
		outdated := entry.Revision != in.revision && entry.Outcome != rev.Spec.Outcome
		if outdated || rev.Annotations[revision.DeletedAnnotation] != "" && !hist.rollback.Recreated {
			rev = rev.DeepCopy()
			rev.Spec.Outcome = entry.Outcome
			delete(rev.Annotations, revision.DeletedAnnotation)
			err = errors.Join(err, h.updateRevision(hist.revisions, rev))
		}
	}
	if err == nil && hist.ended.Rejected != "" {
		err = h.patchRollback(hist.stored, nil)
	}
	return err
}
