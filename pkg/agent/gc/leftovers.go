package gc

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/sirupsen/logrus"
	"k8s.io/apimachinery/pkg/util/sets"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/safetext"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// Limits of status.agent.leftovers.
const maxListed, maxName, maxError = 50, 64, 256

// skipHooksSuffix turns the ID of a leftover into its skipHooksID.
const skipHooksSuffix = "-nohooks"

// Deployer is the part of helmdeployer.Deployer that Leftovers uses.
type Deployer interface {
	Leftover(ctx context.Context, of helmdeployer.Deployed, origin string) (*helmdeployer.Leftover, error)
}

// Bundles is the part of bundledeployment.Reconciler that Leftovers uses.
type Bundles interface {
	Unknown(names []string) (unknown []string, ok bool)
	CurrentOrigin(ctx context.Context) (string, error)
	UninstallLeftover(ctx context.Context, leftover helmdeployer.Leftover, origin string, skipHooks bool) error
}

// Leftovers lists the releases that garbage collection keeps, and prunes those that the hub requests.
type Leftovers struct {
	Deployer Deployer
	Bundles  Bundles
	// Recorded returns the leftovers that the reconciler tracks and prunes itself. It may be nil.
	Recorded func() (releases []fleet.LeftoverRelease, volumes []fleet.RetainedVolume, isComplete bool)
	// IsUnreadable reports whether the last list of releases lacks a namespace that could not be read. It may be nil.
	IsUnreadable func(namespace string) bool
	// Wake starts a garbage collection, and Changed a status report. Neither may block.
	Wake, Changed func()

	mu      sync.Mutex
	request string
	status  *fleet.AgentLeftovers
	// synced is set once status is known.
	synced  bool
	bundles []string
	// listed has the releases of the last sync, and used those that a bundle has used since the current list began.
	listed, used sets.Set[string]
	// last is the result of the last sync, which alone uses it.
	last []helmdeployer.Leftover
	// failures holds the errors of the current request by ID. Retrying would repeat hooks, so it takes a new request.
	failures map[string]string
	// lastRecorded has the reconciler's last entry for each release. The reconciler may prune it at any time, so that entry is
	// reported instead of the one in status until a list has begun without the record.
	lastRecorded map[string]fleet.LeftoverRelease
	// unrecorded are the keys of lastRecorded that had no record when the current list began.
	unrecorded sets.Set[string]
}

func releaseKey(r fleet.LeftoverRelease) string { return r.Namespace + "/" + r.Name }

func releaseKeys(releases []fleet.LeftoverRelease) sets.Set[string] {
	keys := sets.New[string]()
	for _, r := range releases {
		keys.Insert(releaseKey(r))
	}
	return keys
}

// beginList is called before the releases for the next sync are listed.
func (l *Leftovers) beginList() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.used = nil; l.Recorded == nil {
		return
	}
	recorded, _, _ := l.Recorded()
	l.unrecorded = sets.KeySet(l.lastRecorded).Difference(releaseKeys(recorded))
}

// Status returns the value of status.agent.leftovers.
func (l *Leftovers) Status() *fleet.AgentLeftovers {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := l.status
	if l.Recorded == nil || !l.synced {
		return found
	}
	releases, volumes, isComplete := l.Recorded()
	if !isComplete {
		return nil // a waiting prune command would take its volumes for deleted
	}
	recorded := releaseKeys(releases)
	if l.lastRecorded == nil {
		l.lastRecorded = map[string]fleet.LeftoverRelease{}
	}
	for _, release := range releases {
		l.lastRecorded[releaseKey(release)] = release
	}
	if found == nil && len(releases)+len(volumes) == 0 {
		return nil
	}
	status := &fleet.AgentLeftovers{Count: len(releases), VolumeCount: len(volumes), Volumes: volumes[:min(len(volumes), maxListed)]}
	if found != nil {
		status.Count += found.Count
		for _, release := range found.Releases {
			switch last, wasRecorded := l.lastRecorded[releaseKey(release)]; {
			case recorded.Has(releaseKey(release)):
				status.Count--
			case wasRecorded:
				releases = append(releases, last)
				l.Wake() // the next list shows whether it is still installed
			default:
				releases = append(releases, release)
			}
		}
	}
	status.Releases = releases[:min(len(releases), maxListed)]
	return status
}

// Request receives names.PruneAnnotation with every heartbeat. It also notices bundles that have taken over a leftover.
func (l *Leftovers) Request(request string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if request != l.request {
		l.request, l.failures = request, map[string]string{}
		l.Wake()
	} else if unknown, ok := l.Bundles.Unknown(l.bundles); ok && len(unknown) < len(l.bundles) {
		l.Wake()
	}
}

// NoteUse lists the releases again if a bundle may have taken one of the leftovers over.
func (l *Leftovers) NoteUse(namespace, name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := namespace + "/" + name
	if l.used == nil {
		l.used = sets.New[string]()
	}
	if l.used.Insert(key); l.listed.Has(key) {
		l.Wake()
	}
}

// missingFrom returns the bundles of the recorded leftovers that have no release any more. A user may have uninstalled them.
func (l *Leftovers) missingFrom(releases []helmdeployer.Deployed) (bundles []string) {
	if l.Recorded == nil {
		return nil
	}
	recorded, _, _ := l.Recorded()
	for _, leftover := range recorded {
		if !slices.ContainsFunc(releases, func(r helmdeployer.Deployed) bool { return r.BundleID == leftover.Bundle }) {
			bundles = append(bundles, leftover.Bundle)
		}
	}
	return bundles
}

// sync updates the list from the releases whose bundles the hub does not have. It returns those that were not pruned.
func (l *Leftovers) sync(ctx context.Context, orphans []helmdeployer.Deployed) (remaining []helmdeployer.Deployed, err error) {
	var origin string
	if len(orphans) > 0 {
		if origin, err = l.Bundles.CurrentOrigin(ctx); err != nil {
			return orphans, err
		}
	}
	var sealed, unsealed []helmdeployer.Leftover
	for i, release := range orphans {
		leftover, err := l.Deployer.Leftover(ctx, release, origin)
		switch {
		case err != nil:
			return append(remaining, orphans[i:]...), err
		case leftover == nil:
		case l.prune(ctx, *leftover, origin):
			continue
		case leftover.Sealed:
			sealed = append(sealed, *leftover)
		default:
			unsealed = append(unsealed, *leftover)
		}
		remaining = append(remaining, release)
	}
	// One that can no longer be read stays listed, because a waiting prune command would take it for removed.
	unread := slices.DeleteFunc(l.last, func(r helmdeployer.Leftover) bool { return l.IsUnreadable == nil || !l.IsUnreadable(r.Namespace) })
	l.last = slices.Concat(sealed, unread, unsealed) // anyone who can write Secrets could fill the list with unsealed ones
	l.publish(l.last)
	return remaining, nil
}

// prune uninstalls a leftover if that is requested, and reports whether it did.
func (l *Leftovers) prune(ctx context.Context, leftover helmdeployer.Leftover, origin string) bool {
	l.mu.Lock()
	skipHooks := slices.Contains(strings.Fields(l.request), leftover.ID+skipHooksSuffix)
	due := (skipHooks || slices.Contains(strings.Fields(l.request), leftover.ID)) && l.failures[leftover.ID] == ""
	l.mu.Unlock()
	if !due {
		return false
	}
	log := logrus.WithField("release", leftover.Namespace+"/"+leftover.Name)
	err := l.Bundles.UninstallLeftover(ctx, leftover, origin, skipHooks)
	if err == nil {
		log.Info("Pruned a leftover release")
		return true
	}
	log.Warnf("Failed to prune a leftover release: %v", err)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failures[leftover.ID] = safetext.Printable(safetext.Shorten(err.Error(), maxError), maxError)
	return false
}

func (l *Leftovers) publish(leftovers []helmdeployer.Leftover) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var status *fleet.AgentLeftovers
	if len(leftovers) > 0 || l.request != "" { // the requester must be able to tell "none" from "not listed yet"
		status = &fleet.AgentLeftovers{Count: len(leftovers)}
	}
	l.bundles, l.listed = nil, sets.New[string]()
	for i, r := range leftovers {
		l.bundles = append(l.bundles, r.BundleID)
		l.listed.Insert(r.Namespace + "/" + r.Name)
		if i < maxListed {
			status.Releases = append(status.Releases, fleet.LeftoverRelease{
				ID: r.ID, Namespace: r.Namespace, Name: r.Name, Bundle: safetext.Printable(r.BundleID, maxName),
				Sealed: r.Sealed, KeepResources: r.KeepResources, Error: l.failures[r.ID],
			})
			if r.Sealed {
				status.Releases[i].Reason, status.Releases[i].SkipHooksID = fleet.LeftoverReasonUnknownToHub, r.ID+skipHooksSuffix
			}
		}
	}
	if l.listed.Intersection(l.used).Len() > 0 { // this list may be outdated already
		l.Wake()
	}
	changed := !reflect.DeepEqual(status, l.status)
	for key := range l.unrecorded {
		delete(l.lastRecorded, key)
		isStillInstalled := status != nil && releaseKeys(status.Releases).Has(key)
		changed = changed || isStillInstalled // it is now reported with another ID
	}
	if !l.synced && l.Recorded != nil {
		releases, volumes, _ := l.Recorded()
		changed = changed || len(releases)+len(volumes) > 0
	}
	if l.status, l.synced = status, true; changed {
		l.Changed()
	}
}
