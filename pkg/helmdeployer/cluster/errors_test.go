package cluster

import (
	"testing"

	"github.com/stretchr/testify/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/cli-runtime/pkg/resource"
)

func TestShortRejectionNamesTheFirstInvalidField(t *testing.T) {
	kind := schema.GroupVersionKind{Kind: "Deployment"}
	info := &resource.Info{Name: "web", Mapping: &meta.RESTMapping{GroupVersionKind: kind}}
	name := field.Invalid(field.NewPath("spec.template.spec.hostname"), "A_b", validation.IsDNS1123Label("A_b")[0])
	replicas := field.Invalid(field.NewPath("spec.replicas"), -1, "must not be negative")
	for want, list := range map[string]field.ErrorList{
		`hostname: "A_b"`: {name},
		"spec.replicas: -1: must not be negative, and 1 more error": {replicas, name},
	} {
		assert.Equal(t, `Deployment "web" is invalid (`+want+")", shortRejection(info, apierrors.NewInvalid(kind.GroupKind(), "web", list)))
	}
}
