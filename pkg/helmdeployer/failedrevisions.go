package helmdeployer

import (
	"slices"

	"helm.sh/helm/v3/pkg/release"
	"helm.sh/helm/v3/pkg/storage"
	"helm.sh/helm/v3/pkg/storage/driver"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
	"github.com/rancher/fleet/pkg/helmdeployer/history"
	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// maxFailedRevisions limits the history of a chart that renders new object names in every attempt.
const maxFailedRevisions = 10

// failedRevisionKeeper is a Helm storage driver that exempts a failed revision from helm.maxHistory while no other revision
// declares one of its objects. Without the revision, that object would never be pruned.
type failedRevisionKeeper struct {
	driver.Driver
	records *history.Records
	// postponed has the keys of the revisions that Helm wanted to delete.
	postponed []string
}

// keepFailedRevisions wraps the driver of a storage that writes to records.
func keepFailedRevisions(releases *storage.Storage, records *history.Records) *failedRevisionKeeper {
	keeper := &failedRevisionKeeper{Driver: releases.Driver, records: records}
	releases.Driver = keeper
	return keeper
}

// Delete deletes a revision unless it is still needed.
func (k *failedRevisionKeeper) Delete(key string) (*release.Release, error) {
	revision, err := k.Get(key)
	if err != nil {
		return nil, err
	}
	state := stateOf(revisionsOf(k.records))
	if slices.Contains(state.failed, revision) && k.records.HasRoomForRevision() && slices.Contains(neededForPruning(state), revision) {
		k.postponed = append(k.postponed, key)
		return revision, nil
	}
	return k.Driver.Delete(key)
}

// deletePostponed deletes the revisions that an attempt has made unnecessary. After an error, the next attempt deletes them.
func (k *failedRevisionKeeper) deletePostponed() {
	if k.records.Lost() != nil {
		return
	}
	keys := k.postponed
	k.postponed = nil
	for _, key := range keys {
		if _, err := k.Delete(key); err != nil {
			debug("cannot delete the failed revision %s: %v", key, err)
		}
	}
}

// neededForPruning returns the failed revisions with an object that neither the deployed nor a newer revision declares.
func neededForPruning(state releaseState) (needed []*release.Release) {
	declared := sets.New[cluster.ObjectID]()
	// add reports whether the revision may have further objects.
	add := func(revision *release.Release) bool {
		before := declared.Len()
		objects, err := render.Decode([]byte(revision.Manifest))
		for _, object := range objects {
			declared.Insert(cluster.IDOf(object))
		}
		return err != nil || declared.Len() > before
	}
	if state.deployed != nil {
		add(state.deployed)
	}
	for _, revision := range slices.Backward(state.failed) {
		if len(needed) < maxFailedRevisions && add(revision) {
			needed = append(needed, revision)
		}
	}
	return needed
}
