package bundledeployment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/sirupsen/logrus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/rancher/fleet/pkg/agent/bundledeployment/removal"
	"github.com/rancher/fleet/pkg/agent/record"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/common/safetext"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// volumeOrder deletes a claim before its volume and its namespace.
var volumeOrder = []string{"PersistentVolumeClaim", "PersistentVolume", "Namespace"}

// SetDataRetention receives the hub's dataRetention with every heartbeat. No volume expires before the first.
func (r *Reconciler) SetDataRetention(retention time.Duration) {
	if last := r.leftovers.retention.Swap(&retention); last == nil || *last != retention {
		r.leftovers.wakeVolumes()
	}
}

// volumeExpirer deletes the retained volumes and configuration, independently of any bundle's reconcile.
type volumeExpirer struct {
	*shared
	safeguards *safeguardBuilder
	// spared are the volumes whose retention has recently ended without a deletion.
	spared []sparedVolume
}

type sparedVolume struct {
	entry fleet.RetainedVolume
	since time.Time
}

// sparedMemory outlasts a prune command.
const sparedMemory = time.Hour

// expireVolumes deletes the retained volumes that are due or requested, and lists the others. It returns when to run again.
func (e *volumeExpirer) expireVolumes(ctx context.Context) time.Duration {
	retention, request, next := e.leftovers.retention.Load(), e.leftovers.currentRequest(), 5*e.Pace.Unwatched
	volumes, hubNow := e.startRetentions(ctx)
	slices.SortFunc(volumes, func(a, b record.Volume) int {
		return cmp.Or(slices.Index(volumeOrder, a.Kind)-slices.Index(volumeOrder, b.Kind), cmp.Compare(a.UID, b.UID))
	})
	var listed, stranded, config []fleet.RetainedVolume
	for _, volume := range volumes {
		id := removal.VolumeID(volume)
		deadline, overdue, isKnown := e.deadlineOf(volume, ptr.Deref(retention, handoff.DefaultRetention), hubNow)
		hasExpired := retention != nil && isKnown && overdue >= 0
		isRequested := removal.IsRequested(request, id)
		due := isRequested || volume.IsConfig() || hasExpired
		state, err := e.expireVolume(ctx, volume, due, isRequested)
		entry := fleet.RetainedVolume{
			ID: id, Kind: volume.Kind, Namespace: volume.Namespace, Name: volume.Name,
			Bundle: safetext.Printable(volume.BundleID, maxBundleName), Deadline: metav1.Unix(deadline.Unix(), 0),
		}
		e.spared = slices.DeleteFunc(e.spared, func(s sparedVolume) bool { // it is retained again
			return s.entry.Kind == entry.Kind && s.entry.Namespace == entry.Namespace && s.entry.Name == entry.Name
		})
		if state == helmdeployer.VolumeAdopted && !volume.IsConfig() {
			e.spare(entry, err, due)
		}
		if state == helmdeployer.VolumeGone || state == helmdeployer.VolumeAdopted {
			if err := e.records.Release(ctx, volume); err != nil {
				logrus.Warn(err) // the next process finds the volume resolved too
			}
			continue
		}
		if due {
			entry.Error = removal.ShortenError(err.Error())
			next = min(next, max(overdue/4, e.Pace.Patience), e.Pace.Unwatched)
		} else if !isKnown && !volume.Stranded {
			next = min(next, e.Pace.Unwatched)
		} else if overdue < 0 {
			next = min(next, -overdue)
		}
		switch {
		case volume.IsConfig():
			config = append(config, entry)
		case volume.Stranded:
			stranded = append(stranded, entry)
		default:
			listed = append(listed, entry)
		}
	}
	slices.SortStableFunc(listed, func(a, b fleet.RetainedVolume) int { return a.Deadline.Compare(b.Deadline.Time) })
	listed = slices.Concat(e.refusedRequests(), listed, stranded, config) // the status has room for only some, and the last lose no data
	e.leftovers.mu.Lock()
	changed := !e.leftovers.hasListed || !slices.Equal(e.leftovers.volumes, listed)
	e.leftovers.volumes = listed
	e.leftovers.hasListed = true
	e.leftovers.mu.Unlock()
	if changed {
		e.LeftoversChanged()
	}
	return next
}

func (e *volumeExpirer) spare(entry fleet.RetainedVolume, reason error, wasDue bool) {
	if wasDue {
		logrus.WithField("bundleDeployment", entry.Bundle).Warnf("%s %s stays, and is no longer retained: %v", entry.Kind, path.Join(entry.Namespace, entry.Name), reason)
	}
	entry.Deadline = metav1.Time{}
	entry.Error = removal.ShortenError("it stays, and is no longer retained: " + reason.Error())
	e.spared = append(e.spared, sparedVolume{entry: entry, since: e.Clock.Now()})
}

// refusedRequests returns the spared volumes that a prune request names. The CLI treats an unlisted volume as deleted.
func (e *volumeExpirer) refusedRequests() (refused []fleet.RetainedVolume) {
	e.spared = slices.DeleteFunc(e.spared, func(s sparedVolume) bool { return e.Clock.Since(s.since) > sparedMemory })
	for _, s := range e.spared {
		if removal.IsRequested(e.leftovers.currentRequest(), s.entry.ID) {
			refused = append(refused, s.entry)
		}
	}
	return refused
}

// startRetentions returns the retained volumes and the hub's time, which is zero if it is unknown or not needed. A site's clock
// may be days off or jump, so a retention starts when the agent first reads the hub's clock after the drop.
func (e *volumeExpirer) startRetentions(ctx context.Context) (volumes []record.Volume, hubNow time.Time) {
	volumes, session := e.records.Volumes(), e.session()
	expires := func(v record.Volume) bool { return !v.IsConfig() && !v.Stranded }
	if session == nil || session.Now == nil || !slices.ContainsFunc(volumes, expires) {
		return volumes, time.Time{}
	}
	hubNow, err := session.Now(ctx)
	if err != nil {
		logrus.Warnf("No retained volume expires: %v", err)
		return volumes, time.Time{}
	}
	for i, volume := range volumes {
		if expires(volume) && volume.HubTime.IsZero() {
			volumes[i].HubTime = hubNow.Add(time.Second).UTC() // rounded up
			if err := e.records.StartRetention(ctx, volume, volumes[i].HubTime); err != nil {
				logrus.Warn(err) // the retention starts again in the next process
			}
		}
	}
	return volumes, hubNow
}

// deadlineOf returns when a volume expires, and how long ago that was. Without the hub's time or a deadline, isKnown is false.
func (e *volumeExpirer) deadlineOf(volume record.Volume, retention time.Duration, hubNow time.Time) (deadline time.Time, overdue time.Duration, isKnown bool) {
	if volume.Stranded {
		return time.Time{}, 0, false
	}
	if volume.IsConfig() { // it is deleted once it is unused, so the time only paces the checks
		return volume.RetainedAt, e.Clock.Since(volume.RetainedAt), true
	}
	if volume.HubTime.IsZero() {
		return volume.RetainedAt.Add(retention), 0, false
	}
	deadline = volume.HubTime.Add(retention)
	if hubNow.IsZero() {
		return deadline, 0, false
	}
	return deadline, hubNow.Sub(deadline), true
}

// expireVolume returns the state of a volume, or none if that is unknown. If it was adopted, or is due and remains, the error is
// the reason.
func (e *volumeExpirer) expireVolume(ctx context.Context, volume record.Volume, due, isRequested bool) (helmdeployer.VolumeState, error) {
	ctx, cancel := context.WithTimeout(ctx, e.Pace.Stuck)
	defer cancel()
	session := e.session()
	state, reason, err := e.Releases.CheckVolume(ctx, e.safeguards.forCheck(ctx, operation{session: session}), volume.Volume)
	if err == nil && due && state == helmdeployer.VolumeUnused {
		if err := confirmCache(ctx, session); err != nil {
			return "", err
		}
		if !slices.Contains(e.records.Volumes(), volume) {
			return "", errors.New("a bundle adopted and dropped it again")
		}
		err = e.safeguards.run(ctx, operation{session: session}, func(ctx context.Context, s helmdeployer.Safeguards) (err error) {
			if !isRequested {
				s.RetainedSince = volume.RetainedAt
			}
			state, reason, err = e.Releases.DeleteVolume(ctx, s, volume.Volume)
			return err
		})
		if err == nil && state == helmdeployer.VolumeGone {
			logrus.WithField("bundleDeployment", volume.BundleID).Infof("Deleted the retained %s %s", volume.Kind, path.Join(volume.Namespace, volume.Name))
		}
	}
	if err != nil {
		return "", err
	}
	return state, errors.New(reason)
}

// confirmCache returns nil if the hub is reachable and has no version that the cache lacks, which might declare a volume.
func confirmCache(ctx context.Context, session *connection) error {
	if session == nil {
		return errNoSession
	}
	if err := session.Keeps(ctx, session.Namespace); err != nil {
		return err
	}
	live, err := session.ListDeployments(ctx, session.Namespace, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("listing the BundleDeployments: %w", err)
	}
	for _, bd := range live.Items {
		if cached := session.get(bd.Name); cached == nil || cached.UID != bd.UID || cached.Generation != bd.Generation {
			return fmt.Errorf("the agent has not received the latest version of bundle %s yet", bd.Name)
		}
	}
	return nil
}
