package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube/userclient"
)

const (
	pageSize = 500
	// maxObjects limits a list. A hub has far fewer objects of one kind.
	maxObjects = 200_000
)

// kind is a kind of the Fleet API. verb is its command, if it has a list command.
type kind struct{ name, resource, verb string }

func (k kind) String() string { return k.name }

// noun is what messages call an object of the kind.
func (k kind) noun() string {
	if k == kindBundle {
		return k.verb
	}
	return k.name
}

var (
	kindCluster     = kind{"Cluster", fleet.ClusterResourceName, "cluster"}
	kindToken       = kind{"ClusterRegistrationToken", fleet.ClusterRegistrationTokenResourceName, "token"}
	kindRequest     = kind{"ClusterRegistration", fleet.ClusterRegistrationResourceName, "registration"}
	kindBundle      = kind{"Bundle", fleet.BundleResourceName, "bundle"}
	kindGitRepo     = kind{"GitRepo", fleet.GitRepoResourceName, "gitrepo"}
	kindHelmOp      = kind{"HelmOp", fleet.HelmOpResourceName, "helmop"}
	kindGroup       = kind{name: "ClusterGroup", resource: fleet.ClusterGroupResourceName}
	kindMapping     = kind{name: "BundleNamespaceMapping", resource: fleet.BundleNamespaceMappingResourceName}
	kindRestriction = kind{name: "GitRepoRestriction", resource: fleet.GitRepoRestrictionResourceName}
	kindPolicy      = kind{name: "Policy", resource: fleet.PolicyResourceName}
	kindDeployment  = kind{name: "BundleDeployment", resource: fleet.BundleDeploymentResourceName}
	kindContent     = kind{name: "Content", resource: fleet.ContentResourceName}
	kindRevision    = kind{name: "BundleRevision", resource: "bundlerevisions"}
	kindNotifier    = kind{name: "Notifier", resource: "notifiers"}
)

// raw returns a client that reads objects unchanged, as digests and templates need them. Otherwise all their text is made
// safe for a terminal. Print what it reads only through forEyes.
func (h *hub) raw() *hub { return &hub{clients: h.clients, chosen: h.chosen, unchanged: true} }

func decodeFrom[T any](h *hub, u *unstructured.Unstructured) (*T, error) {
	if h.unchanged {
		return userclient.Decode[T](u)
	}
	return convert[T](u)
}

// convert decodes an object, with all text made safe for a terminal.
func convert[T any](u *unstructured.Unstructured) (*T, error) {
	content, _ := shown(u.Object).(map[string]any)
	return userclient.Decode[T](&unstructured.Unstructured{Object: content})
}

// each visits the objects of a kind, page by page.
func each[T any](ctx context.Context, h *hub, what kind, namespace string, options metav1.ListOptions, visit func(*T) error) error {
	count := 0
	options.Limit = cmp.Or(options.Limit, pageSize)
	return notServed(userclient.Each(ctx, h.resource(what).Namespace(namespace), options, func(u *unstructured.Unstructured) error {
		if count++; count > maxObjects {
			return fmt.Errorf("there are more than %d; name a workspace with -n", maxObjects)
		}
		obj, err := decodeFrom[T](h, u)
		if err != nil {
			return err
		}
		return visit(obj)
	}))
}

// readAll lists the objects of a kind.
func readAll[T any](ctx context.Context, h *hub, what kind, namespace string, options metav1.ListOptions) (all []*T, err error) {
	err = each(ctx, h, what, namespace, options, func(obj *T) error {
		all = append(all, obj)
		return nil
	})
	return all, err
}

// readOne gets an object, and returns the API server's error.
func readOne[T any](ctx context.Context, h *hub, what kind, o object) (*T, error) {
	u, err := h.resource(what).Namespace(o.workspace).Get(ctx, o.name, metav1.GetOptions{})
	if err != nil {
		return nil, notServed(err)
	}
	return decodeFrom[T](h, u)
}

// find gets an object that the user named.
func find[T any](ctx context.Context, h *hub, what kind, o object) (*T, error) {
	obj, err := readOne[T](ctx, h, what, o)
	switch {
	case errors.Is(err, errNoHub):
		return nil, err
	case apierrors.IsNotFound(err):
		return nil, h.missing(ctx, what, o)
	case err != nil:
		return nil, fmt.Errorf("reading %s %s: %w", what.name, o, err)
	}
	return obj, nil
}

// findNamed connects to the hub, and reads the object that the command's argument names, unchanged.
func findNamed[T any](c *cli.Context, what kind) (*hub, *T, error) {
	args, err := typedNames(c, 1, 1, "the NAME of one "+what.noun())
	if err == nil && c.IsSet(flagTimeout) {
		err = checkTimeout(c)
	}
	if err != nil {
		return nil, nil, err
	}
	h, err := connect(c)
	if err != nil {
		return nil, nil, err
	}
	obj, err := find[T](c.Context, h.raw(), what, h.in(c, args[0]))
	return h, obj, err
}

// withNamed passes the result of findNamed to action, and names the object in its error.
func withNamed[T any](what kind, action func(*cli.Context, *hub, *T) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		h, obj, err := findNamed[T](c, what)
		if err != nil {
			return err
		}
		if err := action(c, h, obj); err != nil {
			meta := any(obj).(metav1.Object)
			return fmt.Errorf("%s %s/%s: %w", what.noun(), meta.GetNamespace(), meta.GetName(), err)
		}
		return nil
	}
}

func withGitRepo(action func(*cli.Context, *hub, *fleet.GitRepo) error) cli.ActionFunc {
	return withNamed(kindGitRepo, action)
}

func withBundle(action func(*cli.Context, *hub, *fleet.Bundle) error) cli.ActionFunc {
	return withNamed(kindBundle, action)
}

// missing reports that an object does not exist, and which other workspaces have one of its name.
func (h *hub) missing(ctx context.Context, what kind, o object) error {
	text := fmt.Sprintf("there is no %s %s in workspace %s", what.name, o.name, o.workspace)
	hint := ""
	if what == kindToken {
		hint = "; expired tokens are deleted: create a new one with `fleet token create`"
	}
	var found []string
	options := metav1.ListOptions{FieldSelector: "metadata.name=" + o.name}
	err := each(ctx, h, what, metav1.NamespaceAll, options, func(obj *metav1.PartialObjectMetadata) error {
		found = append(found, "-n "+obj.Namespace)
		return nil
	})
	switch {
	case err == nil && len(found) > 0:
		slices.Sort(found)
		return fmt.Errorf("%s; try %s", text, strings.Join(found[:min(len(found), 8)], ", "))
	case err == nil && what.verb == "":
		return fmt.Errorf("%s or any other", text)
	case err == nil:
		return fmt.Errorf("%s or any other; see `fleet %s list`%s", text, what.verb, hint)
	}
	return fmt.Errorf("%s; select another with -n%s", text, hint)
}

// patch merges a change into obj. It fails if obj was deleted and recreated. The change's metadata must be a map[string]any.
func (h *hub) patch(ctx context.Context, what kind, obj metav1.Object, change map[string]any) error {
	metadata := map[string]any{"uid": obj.GetUID()}
	if given, ok := change["metadata"].(map[string]any); ok {
		maps.Copy(metadata, given)
	}
	change = maps.Clone(change)
	change["metadata"] = metadata
	body, err := json.Marshal(change)
	if err == nil {
		_, err = h.resource(what).Namespace(obj.GetNamespace()).Patch(ctx, obj.GetName(), types.MergePatchType, body, metav1.PatchOptions{})
	}
	return err
}

var errNoHub = errors.New("this cluster is not a hub: the fleet.cattle.io CRDs are missing; choose another --context, or run `fleet install`")

// notServed tells a missing CRD from a missing object.
func notServed(err error) error {
	if apierrors.IsNotFound(err) && (apierrors.HasStatusCause(err, metav1.CauseTypeUnexpectedServerResponse) || strings.Contains(err.Error(), noSuchPath)) {
		return errNoHub
	}
	return err
}

// noSuchPath is the message of API servers and client-go for an unknown path.
const noSuchPath = "could not find the requested resource"
