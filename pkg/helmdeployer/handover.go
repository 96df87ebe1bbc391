package helmdeployer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
)

// handoverDelay is how long after its start an upgrade may first prune. Bundles that are changed together reach the agent
// one by one, and the one that receives an object may come second.
const handoverDelay = 2 * time.Second

// Pending returns the other bundles that may declare objects which they do not own yet.
type Pending func(ctx context.Context) ([]Job, error)

type pendingKey struct{}

// WithPending returns a context in which Deploy and Uninstall hand an object over to a pending bundle that declares it,
// instead of deleting it. pending is called only when there is something to delete.
func WithPending(ctx context.Context, pending Pending) context.Context {
	return context.WithValue(ctx, pendingKey{}, pending)
}

// receivers returns the lookup for Client.Receivers. It renders the pending bundles on first use.
func (d *Deployer) receivers(ctx context.Context, bundleID string, delay time.Duration) func(cluster.ObjectID) ([]cluster.Receiver, error) {
	pending, ok := ctx.Value(pendingKey{}).(Pending)
	if !ok {
		return nil
	}
	due := time.After(delay)
	index := sync.OnceValues(func() (map[cluster.ObjectID][]cluster.Receiver, error) {
		select {
		case <-due:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		jobs, err := pending(ctx)
		if err != nil {
			return nil, fmt.Errorf("checking whether another bundle declares it: %w", err)
		}
		return d.indexReceivers(ctx, slices.DeleteFunc(slices.Clone(jobs), func(job Job) bool { return job.Name == bundleID || job.Agent })), nil
	})
	return func(id cluster.ObjectID) ([]cluster.Receiver, error) {
		declared, err := index()
		return declared[id], err
	}
}

// indexReceivers skips bundles that cannot be rendered: one broken bundle must not block pruning for all others.
func (d *Deployer) indexReceivers(ctx context.Context, jobs []Job) map[cluster.ObjectID][]cluster.Receiver {
	index := map[cluster.ObjectID][]cluster.Receiver{}
	for _, job := range jobs {
		op := d.newOperation(ctx, job)
		objects, err := op.preview()
		if err != nil {
			logrus.WithField("bundle", job.Name).Debugf("Cannot render the bundle to find objects that move to it: %v", err)
			continue
		}
		receiver := cluster.Receiver{Release: cluster.Release{Namespace: op.namespace, Name: op.name}, SetID: op.setID(), Identity: op.identity}
		for _, object := range objects {
			id := cluster.IDOf(object)
			index[id] = append(index[id], receiver)
		}
	}
	return index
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
	rendered, err := op.render()
	if err != nil {
		return nil, err
	}
	return rendered.Objects, nil
}
