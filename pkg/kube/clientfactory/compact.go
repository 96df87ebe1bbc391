package clientfactory

import (
	"reflect"
	"unique"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// compact makes a BundleDeployment smaller without changing its value. They are most of a large hub's memory, and those of
// one Bundle repeat the same strings. Sharing is safe because cached objects are never modified.
func compact(bd *fleet.BundleDeployment) {
	spec, status := &bd.Spec, &bd.Status
	if reflect.DeepEqual(&spec.StagedOptions, &spec.Options) {
		spec.StagedOptions = spec.Options
	}
	intern(&bd.Name, &bd.Namespace, &spec.DeploymentID, &spec.StagedDeploymentID, &status.AppliedDeploymentID, &status.Release)
	if bd.Labels != nil {
		labels := make(map[string]string, len(bd.Labels))
		for key, value := range bd.Labels {
			intern(&key, &value)
			labels[key] = value
		}
		bd.Labels = labels
	}
	for i := range bd.Finalizers {
		intern(&bd.Finalizers[i])
	}
	for i := range status.Conditions {
		c := &status.Conditions[i]
		intern(&c.Type, &c.LastUpdateTime, &c.LastTransitionTime)
	}
	for i := range status.Resources {
		r := &status.Resources[i]
		intern(&r.APIVersion, &r.Kind, &r.Namespace, &r.Name)
	}
}

// intern replaces each string with the copy that equal strings got since the last garbage collection.
func intern(strings ...*string) {
	for _, s := range strings {
		*s = unique.Make(*s).Value()
	}
}
