package hubview

import (
	"cmp"
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/overview"
)

// Controllers reports which of the hub's controllers are running. Missing permissions give the state Unknown.
func (c *Client) Controllers(ctx context.Context) ([]overview.Controller, error) {
	list, err := c.controllersIn(ctx, cmp.Or(c.system, names.DefaultSystemNamespace))
	if err != nil || c.system != "" || list[0].State != overview.Down {
		return list, err
	}
	// The hub may be installed in another namespace.
	found, err := c.kube.AppsV1().Deployments(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + names.ControllerDeployment})
	if err == nil && len(found.Items) == 1 && found.Items[0].Namespace != names.DefaultSystemNamespace {
		return c.controllersIn(ctx, found.Items[0].Namespace)
	}
	return list, nil
}

func (c *Client) controllersIn(ctx context.Context, namespace string) ([]overview.Controller, error) {
	unknown := func(app, resource string) overview.Controller {
		return overview.Controller{Name: app, App: app, State: overview.Unknown, Message: fmt.Sprintf("no permission to list %s in %s", resource, namespace)}
	}
	leases, err := c.kube.CoordinationV1().Leases(namespace).List(ctx, metav1.ListOptions{})
	if apierrors.IsForbidden(err) {
		return []overview.Controller{unknown(names.ControllerDeployment, "leases")}, nil
	} else if err != nil {
		return nil, fmt.Errorf("listing Leases: %w", err)
	}
	now := c.now()
	deployments, err := c.kube.AppsV1().Deployments(namespace).List(ctx, metav1.ListOptions{})
	if apierrors.IsForbidden(err) {
		return append(overview.Controllers(namespace, nil, leases.Items, now), unknown(names.GitJob, "deployments")), nil
	} else if err != nil {
		return nil, fmt.Errorf("listing Deployments: %w", err)
	}
	return overview.Controllers(namespace, deployments.Items, leases.Items, now), nil
}

// Warnings describes the controllers that are down, including gitjob if asked. It returns nothing if the cluster is
// unreachable or not a hub, which the caller's own requests report.
func (c *Client) Warnings(ctx context.Context, gitJob bool) (warnings []string) {
	controllers, _ := c.Controllers(ctx)
	for _, controller := range controllers {
		if controller.State == overview.Down && (gitJob || controller.App != names.GitJob) {
			warnings = append(warnings, controller.Warning())
		}
	}
	if len(warnings) > 0 {
		if _, err := c.dynamic.Resource(Clusters.resource).List(ctx, metav1.ListOptions{Limit: 1}); apierrors.IsNotFound(err) {
			return nil
		}
	}
	return warnings
}
