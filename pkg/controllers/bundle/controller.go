package bundle

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	core "github.com/rancher/wrangler/v3/pkg/generated/controllers/core/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/client-go/tools/record"
	"k8s.io/utils/clock"

	"github.com/rancher/fleet/pkg/agentbundle"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/config"
	fleetv1 "github.com/rancher/fleet/pkg/generated/controllers/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/removal"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/shard"
)

const handlerName = "fleet-bundle"

const (
	// maxWrites bounds how many deployments are written at once, for all bundles together, and bundleWrites for one.
	maxWrites, bundleWrites = 32, 16
	// remembered bounds how many of them are known before the cache shows them.
	remembered = 16384
	// rememberedFor is how long the cache may be behind with them.
	rememberedFor = 2 * time.Minute
	// rememberedIDs bounds for how many bundles the digest of their resources is known.
	rememberedIDs = 1024
	// rememberIDs is for how long.
	rememberIDs = time.Hour
)

// Deps is what this controller works with.
type Deps struct {
	Bundles      fleetv1.BundleController
	Deployments  fleetv1.BundleDeploymentController
	Contents     fleetv1.ContentController
	Clusters     fleetv1.ClusterController
	Groups       fleetv1.ClusterGroupController
	Mappings     fleetv1.BundleNamespaceMappingController
	Restrictions fleetv1.GitRepoRestrictionController
	Namespaces   core.NamespaceController
	Secrets      core.SecretController
	ConfigMaps   core.ConfigMapClient
	Sources      Sources
	// Definition is that of Bundles, the others are those of ClusterGroups and BundleNamespaceMappings.
	Definition, GroupDefinition, MappingDefinition Definition
	// Agents knows which specs of agents' bundles are the hub's own.
	Agents *agentbundle.Ledger
	Clock  clock.PassiveClock

	// The fields below are optional.

	Revisions fleetv1.BundleRevisionController
	Policies  fleetv1.PolicyController
	GitRepos  fleetv1.GitRepoClient
	Schedules fleetv1.ScheduleCache
	Config    *config.Source
	Events    record.EventRecorder
	Shard     shard.Shard
}

type handler struct {
	Deps
	deployments *kube.Recent[*fleet.BundleDeployment]
	secrets     *kube.Recent[*corev1.Secret]
	revisions   *kube.Recent[*fleet.BundleRevision]
	// contents are remembered without what is in them.
	contents  *kube.Recent[*fleet.Content]
	manifests *cache.LRUExpireCache
	slots     chan struct{}
	writes    writeQueue
	waker     *kube.Waker
	removals  *removal.Store
	state     state
	// coverage is nil in the default shard, which caches all BundleDeployments.
	coverage *shard.Coverage
}

func newHandler(deps Deps) *handler {
	var coverage *shard.Coverage
	if !deps.Shard.IsDefault() {
		coverage = shard.NewCoverage(deps.Shard, deps.Deployments)
	}
	if deps.Config == nil {
		deps.Config = config.NewSource("")
	}
	if deps.Events == nil {
		deps.Events = &record.FakeRecorder{} // discards Events
	}
	return &handler{
		removals:    removal.NewStore(deps.ConfigMaps),
		coverage:    coverage,
		Deps:        deps,
		deployments: kube.NewRecentOf[*fleet.BundleDeployment](remembered, rememberedFor),
		secrets:     kube.NewRecentOf[*corev1.Secret](remembered, rememberedFor),
		revisions:   kube.NewRecentOf[*fleet.BundleRevision](remembered, kube.RecentLife),
		contents:    kube.NewRecent[*fleet.Content](),
		manifests:   cache.NewLRUExpireCache(rememberedIDs),
		slots:       make(chan struct{}, maxWrites),
		waker:       kube.NewWaker(deps.Bundles.EnqueueAfter),
	}
}

// Register starts the controller with the factories behind deps.
func Register(ctx context.Context, deps Deps) {
	h := newHandler(deps)
	h.addIndexers()
	deps.Agents.OnWritten(h.wakeAgentBundle)
	deps.Bundles.OnChange(ctx, handlerName, h.onChange)
	h.watch(ctx)
	kube.Sweep(ctx, kube.SweepInterval, deps.Bundles.Cache().List, deps.Bundles.EnqueueAfter)
}

func (h *handler) onChange(key string, bundle *fleet.Bundle) (*fleet.Bundle, error) {
	h.waker.Started()
	defer h.enqueueDependents(key)
	defer h.releaseWrites(key)
	if claimed, err := h.claim(key, bundle); !claimed {
		return bundle, err
	}
	if bundle == nil {
		return nil, h.bury(key)
	}
	if bundle.DeletionTimestamp != nil {
		if err := h.leave(bundle); err != nil {
			return bundle, fmt.Errorf("deleting bundle %s: %w", key, err)
		}
		return bundle, nil
	}
	h.state.bundles.update(key, func(s *bundleState) { s.missingSince, s.kept = time.Time{}, verdict{} })
	if !slices.Contains(bundle.Finalizers, names.BundleFinalizer) {
		// An update could rewrite the spec and raise the generation, which would end a hold after a restore.
		finalizers, _ := json.Marshal(append(slices.Clone(bundle.Finalizers), names.BundleFinalizer)) // strings always encode
		patch := fmt.Appendf(nil, `{"metadata":{"resourceVersion":%q,"finalizers":%s}}`, bundle.ResourceVersion, finalizers)
		if _, err := h.Bundles.Patch(bundle.Namespace, bundle.Name, types.MergePatchType, patch); err != nil {
			if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
				return bundle, nil // somebody else's write, whose event brings it back
			}
			return bundle, fmt.Errorf("adding the finalizer to bundle %s: %w", key, err)
		}
		return bundle, nil // its own event goes on with it
	}
	if outdated, err := h.migrateDoNotDeploy(bundle); outdated || err != nil {
		return bundle, err
	}
	if err := h.deploy(bundle); err != nil {
		return bundle, fmt.Errorf("bundle %s: %w", key, err)
	}
	return bundle, nil
}

// found turns "not found" into nil.
func found[T any](obj *T, err error) (*T, error) {
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	return obj, err
}

func gone(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
