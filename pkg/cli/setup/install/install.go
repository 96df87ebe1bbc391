// Package install installs or upgrades a hub from the embedded charts.
package install

import (
	"context"
	"fmt"
	"time"

	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/release"
	"k8s.io/apimachinery/pkg/util/sets"
	utilversion "k8s.io/apimachinery/pkg/util/version"

	"github.com/rancher/fleet/charts"
	"github.com/rancher/fleet/pkg/cli/view/hubview"
	"github.com/rancher/fleet/pkg/common/userfile"
	"github.com/rancher/fleet/pkg/common/version"
	"github.com/rancher/fleet/pkg/helmdeployer/helmclient"
	"github.com/rancher/fleet/pkg/kube/userclient"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/registration/rbaccheck"
)

// Options configure Run.
type Options struct {
	Namespace string
	// Values are merged over those of the installed release, or replace them with ResetValues.
	Values         chartutil.Values
	ResetValues    bool
	AllowDowngrade bool
	// Wait also waits until the new controllers lead. The CRDs are always waited for.
	Wait    bool
	Timeout time.Duration
	Logf    userclient.Logf
}

// Run installs or upgrades the releases fleet-crd and fleet.
func Run(ctx context.Context, client *userclient.Client, o Options) error {
	crds, crdChart, err := open(client, charts.CRDs, o)
	if err != nil {
		return err
	}
	if err := checkNoCRDIsDeleted(ctx, client, o); err != nil {
		return err
	}
	hub, hubChart, err := open(client, charts.Hub, o)
	if err != nil {
		return err
	}
	values, err := checkedValues(ctx, client, hub, hubChart, o)
	if err != nil {
		return err
	}
	if err := logPlan(client, hubChart, values, o); err != nil {
		return err
	}
	logOtherAgent(ctx, client, userfile.MergeValues(hubChart.Values, values), hub.Current == nil, o)
	if api := client.AuthorizationV1(); rbaccheck.IsOff(ctx, api.SelfSubjectAccessReviews(), api.SubjectAccessReviews()) {
		o.Logf("Warning: %s.", rbaccheck.Warning)
	}
	if err := crds.Apply(ctx, crdChart, nil, o.Logf); err != nil {
		return err
	}
	if err := crds.Wait(ctx, o.Timeout, o.Logf); err != nil {
		return err
	}
	return applyHub(ctx, client, hub, hubChart, values, o)
}

// checkedValues tries the hub's values in a dry run, because invalid ones must not leave new CRDs with an old controller.
func checkedValues(ctx context.Context, client *userclient.Client, hub *helmclient.Release, hubChart *chart.Chart, o Options) (chartutil.Values, error) {
	ca, err := client.CA()
	if err != nil {
		return nil, fmt.Errorf("reading the kubeconfig's CA: %w", err)
	}
	var previous chartutil.Values
	if hub.Current != nil && !o.ResetValues {
		previous = hub.Current.Config
	}
	values := hubValues(previous, o.Values, client.Config.Host, func(address string) []byte { return verifiedCA(ctx, client.Config, ca, address) })
	if err := checkTrust(ctx, hub.Current, values, o.Logf); err != nil {
		return nil, err
	}
	if err := checkImages(hub.Current, hubChart, values); err != nil {
		return nil, err
	}
	return values, hub.DryRun(ctx, hubChart, values)
}

// logPlan names the hub, and warns about its values and its Kubernetes version.
func logPlan(client *userclient.Client, hubChart *chart.Chart, values chartutil.Values, o Options) error {
	o.Logf("Hub: %s, namespace %s. Agents connect to %s.", client.Config.Host, o.Namespace, text(values, registration.KeyAPIServerURL))
	for _, warning := range warnings(hubChart, values) {
		o.Logf("Warning: %s", warning)
	}
	server, err := client.Discovery().ServerVersion()
	if err != nil {
		return fmt.Errorf("reading the hub's Kubernetes version: %w", err)
	}
	if warning := oldKubernetesWarning(server.GitVersion); warning != "" {
		o.Logf("Warning: %s", warning)
	}
	return nil
}

// applyHub installs or upgrades the controllers, and waits until they lead if o.Wait is set.
func applyHub(ctx context.Context, client *userclient.Client, hub *helmclient.Release, hubChart *chart.Chart, values chartutil.Values, o Options) error {
	wasInstalled := hub.Current != nil
	view, err := hubview.New(client.Config, o.Namespace)
	if err != nil {
		return err
	}
	leaders := &leaderWait{client: client, now: view.Now, namespace: o.Namespace, seen: sets.New[string]()}
	if o.Wait {
		if _, err := leaders.replacedPods(ctx); err != nil {
			return err
		}
	}
	if err := hub.Apply(ctx, hubChart, values, o.Logf); err != nil || !o.Wait {
		return err
	}
	if err := hub.Wait(ctx, o.Timeout, o.Logf); err != nil {
		return fmt.Errorf("%w: see `kubectl -n %s describe pods,services`, then run this command again", err, o.Namespace)
	}
	if text(values, "controller.replicas") == "0" {
		o.Logf("controller.replicas is 0, so no pod runs. Start `fleet controller` and `fleet gitjob` yourself.")
		return nil
	}
	if err := userclient.Wait(ctx, o.Timeout, o.Logf, leaders.pending); err != nil {
		return fmt.Errorf("%w: see `fleet status` and the logs of that Deployment in namespace %s", err, o.Namespace)
	}
	o.Logf("The hub is ready. %s", nextStep(wasInstalled))
	return nil
}

func nextStep(wasInstalled bool) string {
	if wasInstalled {
		return "Outdated agents are upgraded next: watch them with `fleet status` or `fleet cluster list -w`."
	}
	return "Add a cluster with `fleet cluster add CONTEXT`."
}

func open(client *userclient.Client, name string, o Options) (*helmclient.Release, *chart.Chart, error) {
	c, err := charts.Load(name, version.Version)
	if err != nil {
		return nil, nil, err
	}
	r, err := helmclient.Open(client, o.Namespace, name)
	if err != nil || o.AllowDowngrade {
		return r, c, err
	}
	return r, c, checkDowngrade(r.Current, c)
}

// checkDowngrade stops an outdated CLI from installing older CRDs, which would drop fields from stored objects.
func checkDowngrade(current *release.Release, c *chart.Chart) error {
	if current == nil || current.Chart == nil || current.Chart.Metadata == nil {
		return nil
	}
	have, haveErr := utilversion.ParseSemantic(current.Chart.Metadata.Version)
	want, wantErr := utilversion.ParseSemantic(c.Metadata.Version)
	if haveErr == nil && wantErr == nil && want.LessThan(have) {
		return fmt.Errorf("release %s has chart version %s, but this CLI has %s: use a newer CLI, "+
			"or pass --allow-downgrade; to switch from upstream Fleet, run `fleet migrate check` first", current.Name, have, want)
	}
	return nil
}
