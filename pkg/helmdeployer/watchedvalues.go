package helmdeployer

import (
	"context"

	"k8s.io/client-go/kubernetes"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// ValuesSource is a key of a ConfigMap or Secret that helm.valuesFrom refers to.
type ValuesSource struct {
	// Kind is "configmap" or "secret".
	Kind, Namespace, Name, Key string
}

// ValuesSources returns the sources that Deploy reads, in order and with defaults applied.
func ValuesSources(options fleet.BundleDeploymentOptions) []ValuesSource {
	if options.Helm == nil {
		return nil
	}
	var all []ValuesSource
	for _, from := range options.Helm.ValuesFrom {
		for _, s := range sources(from, options) {
			all = append(all, ValuesSource{s.kind, s.namespace, s.name, s.key})
		}
	}
	return all
}

// Read returns the data stored under the key.
func (s ValuesSource) Read(ctx context.Context, client kubernetes.Interface) (string, error) {
	return source{s.Kind, s.Namespace, s.Name, s.Key}.read(ctx, client)
}
