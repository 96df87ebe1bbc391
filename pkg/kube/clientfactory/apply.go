package clientfactory

import (
	"errors"
	"fmt"
	"strings"

	"github.com/rancher/wrangler/v3/pkg/merr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// IgnoreGone takes out of an error of the apply engine what only says that an object that had to be deleted was gone
// already. That happens whenever the cache is a moment behind, and is what was wanted.
func IgnoreGone(err error) error {
	var many merr.Errors
	if !errors.As(err, &many) {
		if deletedAlready(err) {
			return nil
		}
		return err
	}
	var rest []error
	for _, one := range many {
		if !deletedAlready(one) {
			rest = append(rest, one)
		}
	}
	return merr.NewErrors(rest...)
}

// deletedAlready knows a failed delete by the engine's words for it: a NotFound of a patch or of a create (whose
// namespace is missing) is a real failure.
func deletedAlready(err error) bool {
	return err != nil && apierrors.IsNotFound(err) && strings.HasPrefix(err.Error(), "failed to delete ")
}

// ErrSecret says that a Secret with data was given to an apply set.
var ErrSecret = errors.New("a Secret with data must be written directly: an apply set repeats the first bytes of every value in an annotation")

// RefuseSecret returns an error for a Secret that carries data, nil for everything else.
func RefuseSecret(obj runtime.Object) error {
	switch typed := obj.(type) {
	case *corev1.Secret:
		if len(typed.Data)+len(typed.StringData) > 0 {
			return fmt.Errorf("secret %s/%s: %w", typed.Namespace, typed.Name, ErrSecret)
		}
	case *unstructured.Unstructured:
		if typed.GetAPIVersion() == "v1" && typed.GetKind() == "Secret" && (typed.Object["data"] != nil || typed.Object["stringData"] != nil) {
			return fmt.Errorf("secret %s/%s: %w", typed.GetNamespace(), typed.GetName(), ErrSecret)
		}
	}
	return nil
}

// objectSetPrefix begins every label and annotation of the apply engine.
const objectSetPrefix = "objectset.rio.cattle.io/"

// DropObjectSet takes the apply engine's labels and annotations off an object that is no longer part of a set. On a
// Secret they repeat the beginning of every value, for everyone who may read metadata; earlier versions left them there.
func DropObjectSet(obj metav1.Object) {
	for _, notes := range []map[string]string{obj.GetLabels(), obj.GetAnnotations()} {
		for key := range notes {
			if strings.HasPrefix(key, objectSetPrefix) {
				delete(notes, key)
			}
		}
	}
}
