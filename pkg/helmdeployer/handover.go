package helmdeployer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/sirupsen/logrus"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
	"github.com/rancher/fleet/pkg/helmdeployer/history"
	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// ErrWouldPrune reports that a Job with RefusePruning drops objects. The release was not upgraded.
var ErrWouldPrune = errors.New("the upgrade would prune objects")

// Pending calls visit for each other bundle that may declare objects which it does not own yet. For a bundle whose content is
// unavailable, it passes the error and a Job with only Name and Options.
type Pending func(ctx context.Context, visit func(Job, error)) error

type pendingKey struct{}

// WithPending returns a context in which Deploy and Uninstall hand an object over to a pending bundle that declares it,
// instead of deleting it. pending is called only when there is something to delete.
func WithPending(ctx context.Context, pending Pending) context.Context {
	return context.WithValue(ctx, pendingKey{}, pending)
}

// checkPruning enforces Job.RefusePruning.
func (op *operation) checkPruning() (err error) {
	if !op.job.RefusePruning || op.isNew() {
		return nil
	}
	previous, cached := op.d.loaded.get(history.ID{Namespace: op.namespace, Name: op.name, Revision: op.base().Version}.String())
	if !cached {
		if previous, err = render.Decode([]byte(op.base().Manifest)); err != nil {
			return err
		}
		op.d.place(previous, op.namespace)
	}
	declared := map[cluster.ObjectID]bool{}
	for _, object := range op.rendered.Objects {
		declared[cluster.IDOf(object)] = true
	}
	if slices.ContainsFunc(previous, func(object *unstructured.Unstructured) bool { return !declared[cluster.IDOf(object)] }) {
		return ErrWouldPrune
	}
	return nil
}

// receivers returns the lookup for Client.Receivers. It renders the pending bundles on first use.
func (d *Deployer) receivers(ctx context.Context, bundleID string) func(cluster.ObjectID) ([]cluster.Receiver, error) {
	pending, ok := ctx.Value(pendingKey{}).(Pending)
	if !ok {
		return nil
	}
	index := receiverIndex{declared: map[cluster.ObjectID][]cluster.Receiver{}, unrendered: map[string]string{}}
	fill := sync.OnceValue(func() error {
		return pending(ctx, func(job Job, err error) {
			if job.Name != bundleID && !job.Agent {
				index.add(d.newOperation(ctx, job), err)
			}
		})
	})
	return func(id cluster.ObjectID) ([]cluster.Receiver, error) {
		if err := fill(); err != nil {
			return nil, fmt.Errorf("checking whether another bundle declares it: %w", err)
		}
		return index.lookup(id)
	}
}

// receiverIndex holds what the pending bundles declare.
type receiverIndex struct {
	declared map[cluster.ObjectID][]cluster.Receiver
	// unrendered maps a namespace to a bundle that deploys to it and cannot be rendered.
	unrendered map[string]string
}

func (x receiverIndex) add(op *operation, err error) {
	var objects []*unstructured.Unstructured
	if err == nil {
		objects, err = op.preview()
	}
	if err != nil {
		logrus.WithField("bundle", op.job.Name).Debugf("Cannot render the bundle to find objects that move to it: %v", err)
		x.unrendered[op.namespace] = max(x.unrendered[op.namespace], op.job.Name) // keeps the status stable
		return
	}
	receiver := cluster.Receiver{Release: cluster.Release{Namespace: op.namespace, Name: op.name}, SetID: op.setID(), Identity: op.identity}
	for _, object := range objects {
		id := cluster.IDOf(object)
		x.declared[id] = append(x.declared[id], receiver)
	}
}

// lookup fails if a bundle that cannot be rendered may be the receiver. One broken bundle must not block all pruning, so this
// only covers its own namespace, and only objects whose deletion loses data.
func (x receiverIndex) lookup(id cluster.ObjectID) ([]cluster.Receiver, error) {
	if bundle := x.unrendered[cmp.Or(id.Namespace, id.Name)]; bundle != "" && id.HoldsData() && len(x.declared[id]) == 0 {
		return nil, fmt.Errorf("it may be moving to bundle %s, which cannot be rendered: fix or delete that bundle, or delete the object manually", bundle)
	}
	return x.declared[id], nil
}

// lenientScopes accepts kinds that are not served yet, so that a bundle waiting for a CRD can receive its other objects.
type lenientScopes struct{ render.Scopes }

// Namespaced implements render.Scopes.
func (s lenientScopes) Namespaced(kind schema.GroupVersionKind) (bool, error) {
	namespaced, err := s.Scopes.Namespaced(kind)
	return namespaced || err != nil, nil
}

// preview renders the bundle for this cluster and writes nothing.
func (op *operation) preview() (objects []*unstructured.Unstructured, err error) {
	if err := op.job.check(); err != nil {
		return nil, err
	}
	if err := op.loadBundle(); err != nil {
		return nil, err
	}
	op.config = configure(op.identity, op.client, nil)
	if err := op.readCapabilities(); err != nil {
		return nil, err
	}
	finish := op.finish()
	finish.Scopes, finish.Accept = lenientScopes{finish.Scopes}, nil
	rendered, err := op.render(finish)
	if err != nil {
		return nil, err
	}
	return rendered.Objects, nil
}
