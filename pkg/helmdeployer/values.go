package helmdeployer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/userfile"
)

// defaultValuesKey is where values are in a ConfigMap or Secret.
const defaultValuesKey = "values.yaml"

// values are those of the bundle, and over them those of the ConfigMaps and Secrets of the cluster that it names. They are
// read on the bundle's behalf.
func values(ctx context.Context, client kubernetes.Interface, options fleet.BundleDeploymentOptions) (map[string]any, error) {
	merged, err := inlineValues(options.Helm)
	if err != nil || options.Helm == nil {
		return merged, err
	}
	for i, from := range options.Helm.ValuesFrom {
		for _, source := range sources(from, options) {
			text, err := source.read(ctx, client)
			if err != nil {
				return nil, fmt.Errorf("helm.valuesFrom[%d]: %w", i, err)
			}
			more, err := userfile.Values([]byte(text))
			if errors.Is(err, userfile.ErrTooLarge) {
				// Not wrapped: unlike a bundle that is too large, this can be fixed on the cluster.
				return nil, fmt.Errorf("helm.valuesFrom[%d]: key %s of %s is %s", i, source.key, source, err.Error())
			}
			if err != nil {
				// The decoder's message repeats what it read.
				return nil, fmt.Errorf("helm.valuesFrom[%d]: key %s of %s is not a YAML mapping", i, source.key, source)
			}
			merged = userfile.MergeValues(merged, more)
		}
	}
	return merged, nil
}

// inlineValues returns a copy of helm.values in which all numbers are float64, as Helm reads them from a values file.
func inlineValues(helm *fleet.HelmOptions) (map[string]any, error) {
	values := map[string]any{}
	if helm == nil || helm.Values == nil || helm.Values.Data == nil {
		return values, nil
	}
	encoded, err := json.Marshal(helm.Values.Data)
	if err == nil {
		err = json.Unmarshal(encoded, &values)
	}
	if err != nil {
		return nil, fmt.Errorf("helm.values: %w", err)
	}
	return values, nil
}

// source is a key of a ConfigMap or Secret.
type source struct{ kind, namespace, name, key string }

func (s source) String() string { return fmt.Sprintf("%s %s/%s", s.kind, s.namespace, s.name) }

func sources(from fleet.ValuesFrom, options fleet.BundleDeploymentOptions) []source {
	var found []source
	if ref := from.ConfigMapKeyRef; ref != nil {
		found = append(found, source{"configmap", ref.Namespace, ref.Name, ref.Key})
	}
	if ref := from.SecretKeyRef; ref != nil {
		found = append(found, source{"secret", ref.Namespace, ref.Name, ref.Key})
	}
	for i := range found {
		if found[i].key == "" {
			found[i].key = defaultValuesKey
		}
		if found[i].namespace == "" || isCopied(found[i], options.DownstreamResources) {
			found[i].namespace = Namespace(options)
		}
	}
	return found
}

// isCopied says whether an object is one of those that come with the bundle, into its own namespace.
func isCopied(s source, copied []fleet.DownstreamResource) bool {
	for _, resource := range copied {
		if strings.EqualFold(resource.Kind, s.kind) && resource.Name == s.name {
			return true
		}
	}
	return false
}

func (s source) read(ctx context.Context, client kubernetes.Interface) (string, error) {
	if s.kind == "secret" {
		secret, err := client.CoreV1().Secrets(s.namespace).Get(ctx, s.name, metav1.GetOptions{})
		if err != nil {
			return "", fmt.Errorf("%s: %w", s, err)
		}
		if data, ok := secret.Data[s.key]; ok {
			return string(data), nil
		}
		return "", fmt.Errorf("%s has no key %s", s, s.key)
	}
	object, err := client.CoreV1().ConfigMaps(s.namespace).Get(ctx, s.name, metav1.GetOptions{})
	if err != nil {
		return "", fmt.Errorf("%s: %w", s, err)
	}
	if text, ok := object.Data[s.key]; ok {
		return text, nil
	}
	if data, ok := object.BinaryData[s.key]; ok {
		return string(data), nil
	}
	return "", fmt.Errorf("%s has no key %s", s, s.key)
}
