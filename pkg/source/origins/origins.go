// Package origins records which servers a default Secret is for. Any author can have such a Secret used without naming it, so
// the record is a ConfigMap in the system namespace: authors cannot write it, it outlasts the Secret, and backup tools restore it.
package origins

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	coordination "github.com/rancher/wrangler/v3/pkg/generated/controllers/coordination.k8s.io/v1"
	core "github.com/rancher/wrangler/v3/pkg/generated/controllers/core/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"

	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/rollout/restorepause"
)

// TokenKey has the API token in a Secret.
const TokenKey = "token"

// Record is the part of the ConfigMap for one Secret. The ConfigMap has a key for each workspace, with lines of the form "SECRET ORIGIN".
type Record struct {
	ConfigMaps                         core.ConfigMapController
	SystemNamespace, Workspace, Secret string
	// Leases is needed only by CheckLive.
	Leases coordination.LeaseClient
	// Field is the one in which a user can name a Secret instead.
	Field string

	// key is set if new origins are only for one key of the Secret. Their lines start with "SECRET/KEY".
	key string
}

// OfToken returns the record for the Secret's API token, which may be for another server than its password. The token goes to the
// origins of both, but a server that accepts it does not get the password.
func (r Record) OfToken() Record {
	r.key = TokenKey
	return r
}

func (r Record) name() string { return path.Join(r.Secret, r.key) }

func (r Record) cached() []string {
	stored, _ := kube.Optional(r.ConfigMaps.Cache().Get(r.SystemNamespace, names.CredentialOriginsConfigMap)) // a cache has no other error
	return r.originsIn(stored)
}

// Has reports whether the cache has an origin.
func (r Record) Has(origin string) bool { return slices.Contains(r.cached(), origin) }

// CheckCached returns an error if the Secret has origins, and this is none of them.
func (r Record) CheckCached(origin string) error { return r.check(r.cached(), origin) }

// CheckLive is CheckCached with a read from the API server. A Secret gets no first origin during a restore.
func (r Record) CheckLive(origin string) error {
	stored, err := r.read()
	if err != nil {
		return err
	}
	if recorded := r.originsIn(stored); len(recorded) > 0 {
		return r.check(recorded, origin)
	}
	return r.checkNotRestoring()
}

// checkNotRestoring fails while a backup tool may have restored the Secret, but not yet its origins. On a new cluster, the Lease is
// missing until the controller has looked for a restore.
func (r Record) checkNotRestoring() error {
	lease, err := kube.Optional(r.Leases.Get(r.SystemNamespace, restorepause.Checkpoint, metav1.GetOptions{}))
	switch {
	case err != nil:
		return fmt.Errorf("reading Lease %s/%s: %w", r.SystemNamespace, restorepause.Checkpoint, err)
	case lease == nil:
		return fmt.Errorf("the default Secret %s is sent to no new server until the hub's controller has started", r.Secret)
	case restorepause.Of(lease).Paused:
		return fmt.Errorf("the default Secret %s is sent to no new server while the hub is paused for a restore: resume the hub, or name it in %s", r.Secret, r.Field)
	}
	return nil
}

func (r Record) check(recorded []string, origin string) error {
	if len(recorded) == 0 || slices.Contains(recorded, origin) {
		return nil
	}
	return fmt.Errorf("the default Secret %s is not sent to %s, because it is for %s: name a Secret for this server in %s",
		r.Secret, origin, strings.Join(recorded, " and "), r.Field)
}

// Withheld explains why an anonymous request has failed, if the server has not asked for credentials.
func (r Record) Withheld() error {
	return fmt.Errorf("the default Secret %s is not sent, because the server is not among its origins: to send it, name it in %s", r.Secret, r.Field)
}

// writing keeps the workers of one process from conflicting: after an upgrade, all workspaces record their origins together.
var writing sync.Mutex

// Add records an origin. Unless isInherited is set, it must be the first.
func (r Record) Add(origin string, isInherited bool) error {
	writing.Lock()
	defer writing.Unlock()
	lostRace := func(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }
	return retry.OnError(retry.DefaultBackoff, lostRace, func() error {
		stored, err := r.read()
		recorded := r.originsIn(stored)
		if err != nil || slices.Contains(recorded, origin) {
			return err
		}
		if err := r.check(recorded, origin); err != nil && !isInherited {
			return err
		}
		write := r.ConfigMaps.Update
		if stored == nil {
			stored = &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: r.SystemNamespace, Name: names.CredentialOriginsConfigMap}}
			write = r.ConfigMaps.Create
		}
		if stored.Data == nil {
			stored.Data = map[string]string{}
		}
		stored.Data[r.Workspace] = strings.TrimSpace(strings.TrimSpace(stored.Data[r.Workspace])+"\n"+r.name()+" "+origin) + "\n"
		if _, err := write(stored); err != nil {
			return fmt.Errorf("recording the server of Secret %s in ConfigMap %s/%s: %w", r.Secret, stored.Namespace, stored.Name, err)
		}
		return nil
	})
}

// read returns nil if the ConfigMap does not exist.
func (r Record) read() (*corev1.ConfigMap, error) {
	stored, err := kube.Optional(r.ConfigMaps.Get(r.SystemNamespace, names.CredentialOriginsConfigMap, metav1.GetOptions{}))
	if err != nil {
		return nil, fmt.Errorf("reading ConfigMap %s/%s: %w", r.SystemNamespace, names.CredentialOriginsConfigMap, err)
	}
	return stored, nil
}

func (r Record) originsIn(stored *corev1.ConfigMap) (origins []string) {
	if stored == nil {
		return nil
	}
	for line := range strings.Lines(stored.Data[r.Workspace]) {
		if fields := strings.Fields(line); len(fields) > 1 && (fields[0] == r.Secret || fields[0] == r.name()) {
			origins = append(origins, fields[1:]...)
		}
	}
	return origins
}
