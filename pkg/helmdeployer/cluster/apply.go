package cluster

import (
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	"helm.sh/helm/v3/pkg/kube"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/util/retry"

	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// concurrency limits how many objects of one kind are written at a time.
const concurrency = 16

// Create applies a hook, or the objects of a release when Helm found none of them on the cluster.
func (c *Client) Create(resources kube.ResourceList) (*kube.Result, error) {
	c.hookReads = nil
	result := &kube.Result{Created: resources}
	if slices.ContainsFunc(resources, isHook) {
		c.ranHooks = true
		return result, c.createHooks(resources)
	}
	if err := c.applyAll(resources, without(c.Strays, resources), c.create); err != nil {
		return result, err
	}
	return result, c.prune(nil, resources)
}

// Update applies target server-side, then prunes the objects that only original or a failed attempt declared.
func (c *Client) Update(original, target kube.ResourceList, force bool) (*kube.Result, error) {
	result := &kube.Result{Updated: target}
	c.retainAdopted(original, target)
	c.autoscalers, c.previousAutoscalers = autoscalersOf(target), autoscalersOf(slices.Concat(original, c.Strays))
	previous := byID(slices.Concat(original, c.Strays))
	err := c.applyAll(target, without(slices.Concat(original, c.Strays), target), func(info *resource.Info) error {
		return c.update(info, previous[idOf(info)], nil, force)
	})
	if err != nil {
		return result, err
	}
	return result, c.prune(original, target)
}

// UpdateThreeWayMerge is Update. Helm calls it for an install that takes ownership.
func (c *Client) UpdateThreeWayMerge(original, target kube.ResourceList, force bool) (*kube.Result, error) {
	return c.Update(original, target, force)
}

// Adjust returns what to apply for a declared object, given its live state. It modifies neither.
type Adjust func(declared, live *unstructured.Unstructured) *unstructured.Unstructured

// Restore applies objects again and prunes nothing.
func (c *Client) Restore(target kube.ResourceList, adjust Adjust, force bool) error {
	return c.inOrder(target, func(info *resource.Info) error { return c.update(info, nil, adjust, force) })
}

// failure is the error of one object.
type failure struct {
	info *resource.Info
	err  error
}

// joinFailures returns the first few errors, or nil.
func joinFailures(failures []failure) error {
	var errs []error
	for _, f := range failures[:min(len(failures), maxNamed)] {
		errs = append(errs, f.err)
	}
	if len(failures) > maxNamed {
		errs = append(errs, fmt.Errorf("%d more objects failed", len(failures)-maxNamed))
	}
	return errors.Join(errs...)
}

func (c *Client) inOrder(resources kube.ResourceList, write func(*resource.Info) error) error {
	return joinFailures(c.tryInOrder(resources, write))
}

// tryInOrder writes CRDs, waits until they are served, and then writes the other objects.
func (c *Client) tryInOrder(resources kube.ResourceList, write func(*resource.Info) error) []failure {
	crds := resources.Filter(isDefinition)
	if failures := c.tryByKind(crds, write); len(failures) > 0 {
		return failures
	}
	if err := c.established(crds); err != nil {
		return []failure{{crds[0], err}}
	}
	return c.tryByKind(resources.Filter(func(info *resource.Info) bool { return !isDefinition(info) }), write)
}

func (c *Client) byKind(resources kube.ResourceList, handle func(*resource.Info) error) error {
	return joinFailures(c.tryByKind(resources, handle))
}

// tryByKind handles neighbouring objects of one kind concurrently. Like Helm it continues after an error, because a later
// object, such as a webhook's Deployment, may be what the failed one needs.
func (c *Client) tryByKind(resources kube.ResourceList, handle func(*resource.Info) error) (failures []failure) {
	errs := make([]error, len(resources))
	var group errgroup.Group
	group.SetLimit(concurrency)
	for i, info := range resources {
		if i > 0 && idOf(info).GroupKind != idOf(resources[i-1]).GroupKind {
			_ = group.Wait() // errors are collected in errs
		}
		if errs[i] = c.ctx.Err(); errs[i] != nil {
			break
		}
		group.Go(func() error {
			errs[i] = safely(describe(info), func() error { return handle(info) })
			return nil
		})
	}
	_ = group.Wait()
	for i, err := range errs {
		if err != nil {
			failures = append(failures, failure{resources[i], err})
		}
	}
	return failures
}

func (c *Client) create(info *resource.Info) error {
	if isNamespace(info) {
		return c.installNamespace(info)
	}
	return c.createObject(info, applicable(objectOf(info)))
}

func (c *Client) createObject(info *resource.Info, desired *unstructured.Unstructured) error {
	return failed("creating", info, retry.RetryOnConflict(conflictBackoff, func() error { return c.applyNew(info, desired) }))
}

// update applies one object that may exist. previous holds the forms in which earlier revisions declared it.
func (c *Client) update(info *resource.Info, previous []*unstructured.Unstructured, adjust Adjust, force bool) error {
	recreate := force || c.Recreate || c.RecreateClasses && idOf(info).GroupKind == priorityClass
	replacement, err := c.updateInPlace(info, previous, adjust, recreate)
	switch {
	case c.conflictsWithRetained(info, err):
		return retainedVolumeError(info, err)
	case !isImmutable(err):
		return failed("applying", info, err)
	case recreate && adjust != nil:
		return c.replaceDrifted(info, replacement, adjust, err)
	case recreate:
		return c.replace(info, replacement, err)
	case irreplaceable[idOf(info).GroupKind]:
		return failed("applying", info, err)
	}
	if retained := c.explainRetainedSecret(info, err); retained != nil {
		return retained
	}
	return fmt.Errorf("%w; set helm.force (for drift, correctDrift.force) to delete and recreate it", failed("applying", info, err))
}

// updateInPlace also returns the object to create if the existing one cannot be updated.
func (c *Client) updateInPlace(info *resource.Info, previous []*unstructured.Unstructured, adjust Adjust, recreate bool) (*unstructured.Unstructured, error) {
	declared := applicable(objectOf(info))
	replacement := declared
	err := retry.RetryOnConflict(conflictBackoff, func() error {
		live, err := c.get(info)
		if err != nil {
			return err
		}
		if live == nil && isNamespace(info) {
			return c.createNamespace(info, declared)
		}
		if live == nil {
			return c.applyNew(info, declared)
		}
		ch := change{desired: declared, live: live, previous: previous, recreate: recreate}
		switch {
		case adjust != nil:
			ch.desired = adjust(declared, live)
			ch.desired.SetResourceVersion(live.GetResourceVersion()) // values copied from live must still be current
			replacement = ch.desired
		case live.GetDeletionTimestamp() != nil:
			return errTerminating
		default:
			if err := c.checkHeadless(ch); err != nil {
				return err
			}
			if ch.live, err = c.moveClaimRef(info, declared, live); err != nil {
				return err
			}
			if err := c.preserve(&ch); err != nil {
				return err
			}
			replacement = withReplicasOf(declared, ch.desired)
		}
		if err := checkStaysBound(ch.desired, ch.live); err != nil {
			return err
		}
		return c.applyExisting(info, ch)
	})
	return replacement, err
}

func isDefinition(info *resource.Info) bool { return render.IsCRD(objectOf(info)) }
