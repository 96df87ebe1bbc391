package clientfactory

import (
	"context"

	"github.com/rancher/lasso/pkg/cache"
	"github.com/rancher/lasso/pkg/client"
	"k8s.io/apimachinery/pkg/api/meta"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
)

const objectsPerPage = 500

// source lists and watches one kind for its informer.
type source struct {
	client    *client.Client
	emptyList runtime.Object
	// namespace and selectObjects are optional.
	namespace     string
	selectObjects cache.TweakListOptionsFunc
	trim          toolscache.TransformFunc
	freshness     freshness
}

// list reads the current objects in pages, and trims each page before it reads the next. An informer lists if a streaming list
// has failed, which is likely while the API server restarts.
func (s *source) list(ctx context.Context, _ metav1.ListOptions) (runtime.Object, error) {
	all := &metainternalversion.List{}
	options := s.selected(metav1.ListOptions{Limit: objectsPerPage})
	for {
		page := s.emptyList.DeepCopyObject()
		if err := s.client.List(ctx, s.namespace, page, options); err != nil {
			return nil, err
		}
		err := meta.EachListItemWithAlloc(page, func(obj runtime.Object) error {
			trimmed, err := s.trim(obj)
			if err == nil {
				all.Items = append(all.Items, trimmed.(runtime.Object))
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		position, err := meta.ListAccessor(page)
		if err != nil {
			return nil, err
		}
		if options.Continue = position.GetContinue(); options.Continue == "" {
			all.ResourceVersion = position.GetResourceVersion()
			return all, nil
		}
	}
}

func (s *source) watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	w, err := s.client.Watch(ctx, s.namespace, s.selected(options))
	return s.freshness.observe(options, w, err)
}

func (s *source) selected(options metav1.ListOptions) metav1.ListOptions {
	if s.selectObjects != nil {
		s.selectObjects(&options)
	}
	return options
}
