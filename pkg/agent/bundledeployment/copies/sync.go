package copies

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/deployment"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
	"github.com/rancher/fleet/pkg/helmdeployer/nsorigin"
)

// Hub has the originals.
type Hub interface {
	Secret(ctx context.Context, namespace, name string) (*corev1.Secret, error)
	ConfigMap(ctx context.Context, namespace, name string) (*corev1.ConfigMap, error)
}

// HubError reports that an original could not be read.
type HubError struct{ error }

func (e HubError) Unwrap() error { return e.error }

// InvalidError reports an entry of downstreamResources that must not be copied.
type InvalidError struct{ error }

func invalidf(format string, args ...any) error { return InvalidError{fmt.Errorf(format, args...)} }

// Sync creates or updates the copies of a bundle. It reports whether the data of an existing one has changed, also with an error.
func (m *Manager) Sync(ctx context.Context, hub Hub, bd *fleet.BundleDeployment) (changed bool, _ error) {
	return m.sync(ctx, hub, bd, 0)
}

// Repair is Sync for a bundle whose data the hub has not changed. It updates no copy from originals that differ from what the hub
// has decided on, because a restore may have overwritten them.
func (m *Manager) Repair(ctx context.Context, hub Hub, bd *fleet.BundleDeployment) (changed bool, _ error) {
	return m.sync(ctx, hub, bd, deployment.DecidedCopies(bd))
}

// sync accepts any data if decided is 0.
func (m *Manager) sync(ctx context.Context, hub Hub, bd *fleet.BundleDeployment, decided int64) (changed bool, _ error) {
	client, err := m.cluster.As(ctx, bd.Spec.Options.ServiceAccount)
	if err != nil {
		return false, err
	}
	if err := m.ensureNamespace(ctx, client, bd); err != nil {
		return false, err
	}
	m.owners.add(bd.Name)
	wanted, readErr := ReadOriginals(ctx, hub, bd)
	onlyMissing := decided != 0 && deployment.CopiesGeneration(wanted) != decided
	for i, object := range wanted {
		var updated bool
		switch want := object.(type) {
		case *corev1.Secret:
			updated, err = copySecret(ctx, client, want, onlyMissing)
		case *corev1.ConfigMap:
			updated, err = copyConfigMap(ctx, client, want, onlyMissing)
		}
		changed = changed || updated
		if err != nil {
			return changed, copyError(bd.Spec.Options.DownstreamResources[i], err)
		}
	}
	return changed, readErr
}

func copyError(resource fleet.DownstreamResource, err error) error {
	return fmt.Errorf("copying %s %s from the hub: %w", resource.Kind, resource.Name, err)
}

// ReadOriginals returns the wanted copies, up to the first error.
func ReadOriginals(ctx context.Context, hub Hub, bd *fleet.BundleDeployment) (wanted []runtime.Object, _ error) {
	for _, resource := range bd.Spec.Options.DownstreamResources {
		object, err := readOriginal(ctx, hub, bd, resource)
		if err != nil {
			return wanted, copyError(resource, err)
		}
		wanted = append(wanted, object)
	}
	return wanted, nil
}

// Generation returns the CopiesGeneration of the copies that the cluster has for a version, or 0 if it has none. One that the
// bundle's ServiceAccount cannot read counts as missing.
func (m *Manager) Generation(ctx context.Context, options fleet.BundleDeploymentOptions) (int64, error) {
	client, err := m.cluster.As(ctx, options.ServiceAccount)
	if err != nil {
		return 0, err
	}
	var found []runtime.Object
	namespace := handoff.ReleaseNamespace(options)
	for _, resource := range options.DownstreamResources {
		var object runtime.Object
		if deployment.CopyOf(resource).Kind == deployment.SecretKind {
			object, err = client.CoreV1().Secrets(namespace).Get(ctx, resource.Name, metav1.GetOptions{})
		} else {
			object, err = client.CoreV1().ConfigMaps(namespace).Get(ctx, resource.Name, metav1.GetOptions{})
		}
		if err == nil {
			found = append(found, object)
		} else if !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err) {
			return 0, fmt.Errorf("reading the copy of %s %s: %w", resource.Kind, resource.Name, err)
		}
	}
	return deployment.CopiesGeneration(found), nil
}

// ensureNamespace creates the release namespace before the deployer would, and so with the same record.
func (m *Manager) ensureNamespace(ctx context.Context, client kubernetes.Interface, bd *fleet.BundleDeployment) error {
	options := bd.Spec.Options
	name := handoff.ReleaseNamespace(options)
	if _, err := m.cluster.Namespace(ctx, name); !apierrors.IsNotFound(err) {
		return err
	}
	if create := options.CreateNamespace; create != nil && !*create {
		return fmt.Errorf("namespace %s does not exist, and createNamespace is false", name)
	}
	creator := nsorigin.Bundle{AgentNamespace: m.agentNamespace, Name: bd.Name, UID: string(bd.UID)}
	annotations := maps.Clone(options.NamespaceAnnotations)
	nsorigin.RemoveRecord(annotations)
	metadata := metav1.ObjectMeta{Name: name, Labels: options.NamespaceLabels, Annotations: labels.Merge(annotations, creator.Creator())}
	var how metav1.CreateOptions
	if len(options.NamespaceLabels)+len(annotations) > 0 {
		how.FieldManager = creator.FieldManager()
	}
	_, err := client.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metadata}, how)
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("namespace %s: %w", name, err)
	}
	return nil
}

func readOriginal(ctx context.Context, hub Hub, bd *fleet.BundleDeployment, resource fleet.DownstreamResource) (runtime.Object, error) {
	namespace := handoff.ReleaseNamespace(bd.Spec.Options)
	switch strings.ToLower(resource.Kind) {
	case "secret":
		source, err := hub.Secret(ctx, bd.Namespace, resource.Name)
		if err != nil {
			return nil, HubError{err}
		}
		if strings.HasPrefix(string(source.Type), names.Prefix) { // another bundle's values, or the agent's credential
			return nil, invalidf("downstreamResources: Secret %s is internal to Fleet (type %.80q)", resource.Name, source.Type)
		}
		return &corev1.Secret{ObjectMeta: copiedMeta(source.ObjectMeta, namespace, bd.Name), Type: source.Type, Data: source.Data}, nil
	case "configmap":
		source, err := hub.ConfigMap(ctx, bd.Namespace, resource.Name)
		if err != nil {
			return nil, HubError{err}
		}
		return &corev1.ConfigMap{ObjectMeta: copiedMeta(source.ObjectMeta, namespace, bd.Name), Data: source.Data, BinaryData: source.BinaryData}, nil
	}
	return nil, invalidf("downstreamResources: %.40q is neither Secret nor ConfigMap", resource.Kind)
}

// copiedMeta omits the hub's own labels and annotations, and kubectl's, which repeats the whole object.
func copiedMeta(source metav1.ObjectMeta, namespace, owner string) metav1.ObjectMeta {
	internal := func(key, _ string) bool {
		return key == names.ManagedLabel || key == names.CopiedFromAnnotation || key == corev1.LastAppliedConfigAnnotation || strings.HasPrefix(key, names.ApplyPrefix)
	}
	meta := metav1.ObjectMeta{
		Namespace: namespace, Name: source.Name,
		Labels: maps.Clone(source.Labels), Annotations: maps.Clone(source.Annotations),
	}
	maps.DeleteFunc(meta.Labels, internal)
	maps.DeleteFunc(meta.Annotations, internal)
	if meta.Labels == nil {
		meta.Labels = map[string]string{}
	}
	meta.Labels[fleet.BundleDeploymentOwnershipLabel] = names.LabelValue(owner)
	metav1.SetMetaDataAnnotation(&meta, names.CopiedToAnnotation, namespace+"/"+source.Name)
	return meta
}

// needsUpdate prepares the update of an existing object. Bundles may share a copy, which keeps its first owner. An object that
// is not a copy is never changed.
func needsUpdate(kind string, have, want *metav1.ObjectMeta, sameData bool) (change bool, err error) {
	owner := have.Labels[fleet.BundleDeploymentOwnershipLabel]
	switch {
	case owner == "" && sameData:
		return false, nil
	case owner == "":
		return false, cmp.Or(cluster.RetainedSecretError(have),
			fmt.Errorf("%s %s/%s exists with different data and is not a copy created by Fleet: rename one of them, or delete it", kind, have.Namespace, have.Name))
	}
	want.Labels[fleet.BundleDeploymentOwnershipLabel] = owner
	same := sameData && equality.Semantic.DeepEqual(have.Labels, want.Labels) && equality.Semantic.DeepEqual(have.Annotations, want.Annotations)
	want.UID, want.ResourceVersion = have.UID, have.ResourceVersion
	return !same, nil
}

func copySecret(ctx context.Context, client kubernetes.Interface, want *corev1.Secret, onlyMissing bool) (bool, error) {
	secrets := client.CoreV1().Secrets(want.Namespace)
	have, err := secrets.Get(ctx, want.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		_, err = secrets.Create(ctx, want, metav1.CreateOptions{})
		return false, err
	}
	if err != nil || onlyMissing {
		return false, err
	}
	same := have.Type == want.Type && equality.Semantic.DeepEqual(have.Data, want.Data)
	change, err := needsUpdate("Secret", &have.ObjectMeta, &want.ObjectMeta, same)
	if err != nil || !change {
		return false, err
	}
	if have.Type == want.Type {
		_, err = secrets.Update(ctx, want, metav1.UpdateOptions{})
		return !same, err
	}
	// The type of a Secret cannot be changed.
	if err := secrets.Delete(ctx, have.Name, metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(have.UID))}); err != nil {
		return false, err
	}
	want.UID, want.ResourceVersion = "", ""
	_, err = secrets.Create(ctx, want, metav1.CreateOptions{})
	return true, err
}

func copyConfigMap(ctx context.Context, client kubernetes.Interface, want *corev1.ConfigMap, onlyMissing bool) (bool, error) {
	configMaps := client.CoreV1().ConfigMaps(want.Namespace)
	have, err := configMaps.Get(ctx, want.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		_, err = configMaps.Create(ctx, want, metav1.CreateOptions{})
		return false, err
	}
	if err != nil || onlyMissing {
		return false, err
	}
	same := equality.Semantic.DeepEqual(have.Data, want.Data) && equality.Semantic.DeepEqual(have.BinaryData, want.BinaryData)
	change, err := needsUpdate("ConfigMap", &have.ObjectMeta, &want.ObjectMeta, same)
	if err != nil || !change {
		return false, err
	}
	_, err = configMaps.Update(ctx, want, metav1.UpdateOptions{})
	return !same, err
}
