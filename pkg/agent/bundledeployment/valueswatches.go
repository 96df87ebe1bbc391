package bundledeployment

import (
	"context"
	"slices"
	"sync"

	"github.com/sirupsen/logrus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	coreinformers "k8s.io/client-go/informers/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/rancher/fleet/pkg/helmdeployer"
)

// valuesWatches requeues bundles when one of their helm.valuesFrom sources changes. Each source is watched by name, so the
// agent never lists all Secrets of a cluster.
type valuesWatches struct {
	local   Local
	enqueue func(bundle string)
	running sync.WaitGroup

	mu      sync.Mutex
	watches map[helmdeployer.ValuesSource]*valuesWatch
}

type valuesWatch struct {
	bundles map[string]bool
	stop    context.CancelFunc
}

func newValuesWatches(local Local, enqueue func(bundle string)) *valuesWatches {
	return &valuesWatches{local: local, enqueue: enqueue, watches: map[helmdeployer.ValuesSource]*valuesWatch{}}
}

// set replaces the sources of a bundle. A watch runs until no bundle needs it or ctx is done.
func (v *valuesWatches) set(ctx context.Context, bundle string, sources []helmdeployer.ValuesSource) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, source := range sources {
		if v.watches[source] == nil {
			ctx, stop := context.WithCancel(ctx)
			v.watches[source] = &valuesWatch{bundles: map[string]bool{}, stop: stop}
			v.running.Go(func() { v.run(ctx, source) })
		}
		v.watches[source].bundles[bundle] = true
	}
	for source, watch := range v.watches {
		if !slices.Contains(sources, source) {
			delete(watch.bundles, bundle)
		}
		if len(watch.bundles) == 0 {
			watch.stop()
			delete(v.watches, source)
		}
	}
}

func (v *valuesWatches) run(ctx context.Context, source helmdeployer.ValuesSource) {
	newInformer := coreinformers.NewFilteredConfigMapInformer
	if source.Kind == "secret" {
		newInformer = coreinformers.NewFilteredSecretInformer
	}
	informer := newInformer(v.local.Agent(), source.Namespace, 0, nil, func(o *metav1.ListOptions) {
		o.FieldSelector = fields.OneTermEqualSelector(metav1.ObjectNameField, source.Name).String()
	})
	_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(any) { v.notify(source) },
		UpdateFunc: func(any, any) { v.notify(source) },
		DeleteFunc: func(any) { v.notify(source) },
	})
	if err != nil {
		logrus.Errorf("Cannot watch %s %s/%s: %v", source.Kind, source.Namespace, source.Name, err)
		return
	}
	informer.RunWithContext(ctx)
}

func (v *valuesWatches) notify(source helmdeployer.ValuesSource) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if watch := v.watches[source]; watch != nil {
		for bundle := range watch.bundles {
			v.enqueue(bundle)
		}
	}
}
