package advice_test

import (
	"strings"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/source/git/gittest"
)

const retainedSecretCause = "Cause: .*Secret NAME/key is retained with claim NAME/data.*data may be unreadable.*kubectl"

// scenariosOfARetainedSecret run concurrently, like scenariosOfOneBundle.
var scenariosOfARetainedSecret = []deliveryScenario{
	{
		name: "retyped-key", named: retainedSecretCause, ends: "v2", heading: "Cause", verify: (*application).requireNewKeyAndOldClaim,
		cause: func(a *application) {
			a.retainKey("")
			a.push("v2", "", "{apiVersion: v1, kind: Secret, metadata: {name: key}, type: example.com/key, stringData: {key: new}}")
		},
	},
	{
		name: "immutable-key", named: retainedSecretCause, ends: "v2", heading: "Cause", verify: (*application).requireNewKeyAndOldClaim,
		cause: func(a *application) {
			a.retainKey("immutable: true")
			a.push("v2", "", "{apiVersion: v1, kind: Secret, metadata: {name: key}, immutable: true, stringData: {key: new}}")
		},
	},
	{
		name: "hook-key", named: retainedSecretCause, ends: "v2", heading: "Cause", verify: (*application).requireNewKeyAndOldClaim,
		cause: func(a *application) {
			a.retainKey("")
			a.push("v2", "", "{apiVersion: v1, kind: Secret, metadata: {name: key, annotations: {helm.sh/hook: pre-upgrade}}, stringData: {key: new}}")
		},
	},
	{
		name: "copied-key", named: retainedSecretCause, ends: "v2", heading: "Cause", verify: (*application).requireNewKeyAndOldClaim,
		cause: func(a *application) {
			a.retainKey("")
			a.mustRun(a.t, "kubectl -n "+stage.Workspace+" create secret generic key --from-literal key=new")
			a.patch(stage.GitRepos, `{"metadata": {"annotations": {"fleet.cattle.io/allow-secret-copies": "true"}}}`)
			a.push("v2", "downstreamResources: [{kind: Secret, name: key}]")
		},
	},
}

// scenariosOfARecreatedBundle pause a cluster, like scenariosOfTheHub.
var scenariosOfARecreatedBundle = []deliveryScenario{
	{
		name: "recreated", named: "Cause: .*field is immutable.*set helm.force", ends: "v2", heading: "  last error",
		cause: func(a *application) {
			a.fleet("cluster pause %s", production)
			a.recreateWithAnotherSelector(func() {})
			a.fleet("cluster resume %s", production)
		},
	},
	{ // the upgrade guide's way to uninstall during the pause
		name: "recreated-later", named: "Cause: .*paused", ends: "v2",
		cause: func(a *application) {
			a.fleet("cluster pause %s", production)
			a.recreateWithAnotherSelector(func() {
				require.Contains(a.t, a.fleet("bundle list --cluster %s", production), a.name)
				a.mustRun(a.t, "kubectl delete bundledeployment "+a.name+" -n "+a.GetCluster(a.t, stage.Workspace, production).Status.Namespace)
				stage.AwaitDeleted(a.t, a.clusters[production], deployments, a.name, "web")
			})
		},
	},
}

var deployments = appsv1.SchemeGroupVersion.WithResource("deployments")

// retainKey uninstalls another bundle, which leaves the claim data and the Secret key in the application's namespace on production.
func (a *application) retainKey(fields string) {
	old := fleet.NewBundle(stage.Workspace, a.name+"-old", fleet.Bundle{})
	old.Spec.DefaultNamespace = a.name
	old.Spec.Targets = []fleet.BundleTarget{{ClusterName: production}}
	old.Spec.Resources = []fleet.BundleResource{
		{Name: "key.yaml", Content: "apiVersion: v1\nkind: Secret\nmetadata: {name: key}\nstringData: {key: old}\n" + fields},
		{Name: "data.yaml", Content: "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}\n" +
			"spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}"},
	}
	require.NoError(a.t, stage.Create(a.t.Context(), a.Hub, stage.Bundles, "Bundle", stage.Workspace, old))
	stage.AwaitObject(a.t, a.Hub, stage.BundleDeployments, a.GetCluster(a.t, stage.Workspace, production).Status.Namespace, old.Name, "is applied",
		func(bd *fleet.BundleDeployment) bool { return bd.Status.AppliedDeploymentID != "" })
	a.remove(a.t, stage.Bundles, old.Name)
	stage.AwaitDeleted(a.t, a.clusters[production], stage.Secrets, a.name, "sh.helm.release.v1."+old.Name+".v1")
}

func (a *application) requireNewKeyAndOldClaim() {
	stage.AwaitObject(a.t, a.clusters[production], stage.Secrets, a.name, "key", "is new", func(s *corev1.Secret) bool { return string(s.Data["key"]) == "new" })
	claim, err := a.clusters[production].Kube.CoreV1().PersistentVolumeClaims(a.name).Get(a.t.Context(), "data", metav1.GetOptions{})
	require.NoError(a.t, err)
	require.Nil(a.t, claim.DeletionTimestamp)
	require.Contains(a.t, claim.Annotations, names.RetainedFromAnnotation)
}

// recreateWithAnotherSelector deletes the GitRepo, and creates it again with a v2 that cannot be applied over v1.
func (a *application) recreateWithAnotherSelector(meanwhile func()) {
	repo := stage.AwaitObject(a.t, a.Hub, stage.GitRepos, stage.Workspace, a.name, "exists", func(*fleet.GitRepo) bool { return true })
	stage.DeleteAndAwait(a.t, a.Hub, stage.GitRepos, stage.Workspace, a.name)
	stage.AwaitDeleted(a.t, a.Hub, stage.Bundles, stage.Workspace, a.name)
	stage.AwaitDeleted(a.t, a.clusters[canary], deployments, a.name, "web")
	meanwhile()
	a.commit = stage.Push(a.t, a.repo, gittest.Files{"web.yaml": strings.ReplaceAll(webDeployment("v2"), "app: web", "app: shop")})
	require.NoError(a.t, stage.Create(a.t.Context(), a.Hub, stage.GitRepos, "GitRepo", stage.Workspace, fleet.NewGitRepo(stage.Workspace, a.name, fleet.GitRepo{Spec: repo.Spec})))
	a.awaitLastPush()
}

func (a *application) setHelmForce() {
	a.commit = stage.Push(a.t, a.repo, gittest.Files{"fleet.yaml": "name: " + a.name + "\ndefaultNamespace: " + a.name + "\nhelm: {force: true}\n"})
}
