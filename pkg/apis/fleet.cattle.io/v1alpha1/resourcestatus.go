package v1alpha1

import (
	"github.com/rancher/wrangler/v3/pkg/summary"

	"k8s.io/apimachinery/pkg/types"
)

// ModifiedStatus is a resource that differs from what was applied.
type ModifiedStatus struct {
	// The kind of the resource.
	// +nullable
	// +kubebuilder:validation:MaxLength=1024
	Kind string `json:"kind,omitempty"`
	// The group and version of the resource.
	// +nullable
	// +kubebuilder:validation:MaxLength=1024
	APIVersion string `json:"apiVersion,omitempty"`
	// The namespace of the resource.
	// +nullable
	// +kubebuilder:validation:MaxLength=1024
	Namespace string `json:"namespace,omitempty"`
	// The name of the resource.
	// +nullable
	// +kubebuilder:validation:MaxLength=1024
	Name string `json:"name,omitempty"`
	// The resource is missing.
	Create bool `json:"missing,omitempty"`
	// A resource with this name exists but has another owner.
	Exist bool `json:"exist,omitempty"`
	// The resource is orphaned: it exists but is no longer desired.
	Delete bool `json:"delete,omitempty"`
	// The JSON patch that would restore the desired state.
	// +nullable
	Patch string `json:"patch,omitempty"`
}

// NonReadyStatus is a resource that is not ready.
type NonReadyStatus struct {
	// The UID of the resource.
	// +nullable
	UID types.UID `json:"uid,omitempty"`
	// The kind of the resource.
	// +nullable
	// +kubebuilder:validation:MaxLength=1024
	Kind string `json:"kind,omitempty"`
	// The group and version of the resource.
	// +nullable
	// +kubebuilder:validation:MaxLength=1024
	APIVersion string `json:"apiVersion,omitempty"`
	// The namespace of the resource.
	// +nullable
	// +kubebuilder:validation:MaxLength=1024
	Namespace string `json:"namespace,omitempty"`
	// The name of the resource.
	// +nullable
	// +kubebuilder:validation:MaxLength=1024
	Name string `json:"name,omitempty"`
	// The resource's state and the reason for it.
	Summary summary.Summary `json:"summary,omitempty"`
	// Why a Pod of the resource is not ready, such as ImagePullBackOff. The last message of the summary describes that Pod.
	// +kubebuilder:validation:MaxLength=256
	PodReason string `json:"podReason,omitempty"`
	// The cause in a few words, for lists, such as "cannot pull example.com/app:2". Only a BundleDeployment has it.
	// +kubebuilder:validation:MaxLength=512
	ShortCause string `json:"shortCause,omitempty"`
}
