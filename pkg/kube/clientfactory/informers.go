package clientfactory

import (
	"context"
	"sync"
	"time"

	"github.com/rancher/lasso/pkg/client"
	"github.com/rancher/lasso/pkg/metrics"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	toolscache "k8s.io/client-go/tools/cache"
)

// This file has the methods of lasso's cache.SharedCacheFactory.

const (
	// resyncPeriod and metricsPeriod are lasso's defaults.
	resyncPeriod  = 10 * time.Hour
	metricsPeriod = time.Minute
)

// ForResourceKind is what controllers call to get their cache. kind may be empty.
func (c *caches) ForResourceKind(gvr schema.GroupVersionResource, kind string, namespaced bool) (toolscache.SharedIndexInformer, error) {
	gvk := gvr.GroupVersion().WithKind(kind)
	if kind == "" {
		var err error
		if gvk, err = c.clients.GVKForResource(gvr); err != nil {
			return nil, err
		}
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	if known, ok := c.known[gvk]; ok {
		return known.informer, nil
	}
	object, emptyList, err := c.clients.NewObjects(gvk)
	if err != nil {
		return nil, err
	}
	indexers := toolscache.Indexers{}
	if namespaced {
		indexers[toolscache.NamespaceIndex] = toolscache.MetaNamespaceIndexFunc
	}
	source := &source{
		client: c.clients.ForResourceKind(gvr, gvk.Kind, namespaced), emptyList: emptyList,
		namespace: c.options.KindNamespace[gvk], selectObjects: c.options.KindTweakList[gvk],
	}
	informer := toolscache.NewSharedIndexInformer(
		&toolscache.ListWatch{ListWithContextFunc: source.list, WatchFuncWithContext: source.watch}, object, resyncPeriod, indexers)
	source.trim = reuseCached(informer.GetStore(), c.trim)
	c.known[gvk] = cached{gvk: gvk, gvr: gvr, namespaced: namespaced, informer: informer, freshness: &source.freshness, started: &sync.Once{}}
	return informer, informer.SetTransform(observeWrites(c.restoreGuard, gvr.GroupResource(), informer.GetStore(), source.trim))
}

func (c *caches) ForResource(gvr schema.GroupVersionResource, namespaced bool) (toolscache.SharedIndexInformer, error) {
	return c.ForResourceKind(gvr, "", namespaced)
}

func (c *caches) ForKind(gvk schema.GroupVersionKind) (toolscache.SharedIndexInformer, error) {
	gvr, namespaced, err := c.clients.ResourceForGVK(gvk)
	if err != nil {
		return nil, err
	}
	return c.ForResourceKind(gvr, gvk.Kind, namespaced)
}

func (c *caches) ForObject(obj runtime.Object) (toolscache.SharedIndexInformer, error) {
	return c.ForKind(obj.GetObjectKind().GroupVersionKind())
}

func (c *caches) SharedClientFactory() client.SharedClientFactory { return c.clients }

// Start runs the informers that do not run yet, until ctx is done.
func (c *caches) Start(ctx context.Context) error {
	for _, kind := range c.all() {
		kind.start(ctx)
	}
	c.metrics.Do(func() { go c.reportSizes(ctx) })
	return nil
}

func (c *caches) StartGVK(ctx context.Context, gvk schema.GroupVersionKind) error {
	c.lock.Lock()
	defer c.lock.Unlock()
	if kind, ok := c.known[gvk]; ok {
		kind.start(ctx)
	}
	return nil
}

func (k cached) start(ctx context.Context) {
	k.started.Do(func() { go k.informer.RunWithContext(ctx) })
}

// WaitForCacheSync starts an informer that was added since Start, because it would wait for that one forever.
func (c *caches) WaitForCacheSync(ctx context.Context) map[schema.GroupVersionKind]bool {
	synced := map[schema.GroupVersionKind]bool{}
	for _, kind := range c.all() {
		kind.start(ctx)
		synced[kind.gvk] = toolscache.WaitForCacheSync(ctx.Done(), kind.informer.HasSynced)
	}
	return synced
}

// reportSizes sets the metric lasso_controller_total_cached_object until ctx is done.
func (c *caches) reportSizes(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		for _, kind := range c.all() {
			metrics.IncTotalCachedObjects(metrics.ContextID(ctx), kind.gvk, len(kind.informer.GetStore().ListKeys()))
		}
	}, metricsPeriod)
}
