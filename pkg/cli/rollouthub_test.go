package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rancher/wrangler/v3/pkg/generic"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/record"
	"k8s.io/utils/clock"
	"sigs.k8s.io/yaml"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/capability"
	"github.com/rancher/fleet/pkg/bundle/check"
	"github.com/rancher/fleet/pkg/bundle/decision"
	"github.com/rancher/fleet/pkg/bundle/pause"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/common/config"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/common/shortcause"
	"github.com/rancher/fleet/pkg/controllers/controllertest"
	bundlecontroller "github.com/rancher/fleet/pkg/controllers/rollout/bundle"
	bundlehub "github.com/rancher/fleet/pkg/controllers/rollout/bundle/hub"
	"github.com/rancher/fleet/pkg/kube/kubetest"
	"github.com/rancher/fleet/pkg/kube/process"
	"github.com/rancher/fleet/pkg/rollout/agentbundle"
	"github.com/rancher/fleet/pkg/rollout/checkpoint"
	"github.com/rancher/fleet/pkg/rollout/removal"
	"github.com/rancher/fleet/pkg/rollout/restorepause"
	"github.com/rancher/fleet/pkg/status/summary"
)

const testWorkspace = names.DefaultWorkspace

// rolloutHub runs the real bundle controller with simulated agents, so that views read a status that the hub wrote. It needs a
// synctest bubble. Its source is the GitRepo apps or the HelmOp app.
type rolloutHub struct {
	t        *testing.T
	isHelmOp bool
	agents   map[string]*simulatedAgent

	bundles      *manualController[*fleet.Bundle, *fleet.BundleList]
	deployments  *manualController[*fleet.BundleDeployment, *fleet.BundleDeploymentList]
	revisions    *manualController[*fleet.BundleRevision, *fleet.BundleRevisionList]
	clusters     *manualController[*fleet.Cluster, *fleet.ClusterList]
	groups       *manualController[*fleet.ClusterGroup, *fleet.ClusterGroupList]
	policies     *manualController[*fleet.Policy, *fleet.PolicyList]
	restrictions *manualController[*fleet.GitRepoRestriction, *fleet.GitRepoRestrictionList]
	secrets      *manualController[*corev1.Secret, *corev1.SecretList]
	leases       *manualController[*coordinationv1.Lease, *coordinationv1.LeaseList]
	namespaces   manualClusterController[*corev1.Namespace, *corev1.NamespaceList]
	contents     manualClusterController[*fleet.Content, *fleet.ContentList]
	checkpoint   *checkpoint.Store
	settings     *config.Source
}

// simulatedAgent applies every version that it may.
type simulatedAgent struct {
	// isStopped is set while it does nothing. crashing and failing name a bundle whose Pod crashes, or that cannot be applied.
	isStopped         bool
	crashing, failing string
	// unready has the workload of each bundle whose version 2 does not become ready.
	unready map[string]fleet.NonReadyStatus
	// tests is its answer to every request, or nil.
	tests *fleet.TestReport
}

// manualController has no events: the test calls its handler.
type manualController[T generic.RuntimeMetaObject, L runtime.Object] struct {
	*controllertest.Controller[T, L]
	handler generic.ObjectHandler[T]
}

func newManualController[T generic.RuntimeMetaObject, L runtime.Object](resource string) *manualController[T, L] {
	return &manualController[T, L]{Controller: controllertest.New[T, L](fleet.SchemeGroupVersion.Group, resource)}
}

func (c *manualController[T, L]) OnChange(_ context.Context, _ string, handler generic.ObjectHandler[T]) {
	c.handler = handler
}

func (c *manualController[T, L]) Informer() cache.SharedIndexInformer { return idleInformer() }

func (c *manualController[T, L]) all() []T {
	list, _ := c.Cache().List("", labels.Everything()) // a cache cannot fail
	slices.SortFunc(list, func(a, b T) int { return cmp.Compare(a.GetName(), b.GetName()) })
	return list
}

type manualClusterController[T generic.RuntimeMetaObject, L runtime.Object] struct {
	*controllertest.ClusterController[T, L]
}

func (c manualClusterController[T, L]) Informer() cache.SharedIndexInformer { return idleInformer() }

func idleInformer() cache.SharedIndexInformer {
	return cache.NewSharedIndexInformer(&cache.ListWatch{}, &corev1.Namespace{}, 0, nil)
}

type noConfigMaps struct{ bundlehub.Sources }

func (noConfigMaps) OnChange(context.Context, func(namespace, name string)) {}

func newRolloutHub(t *testing.T, isHelmOp bool) *rolloutHub {
	r := &rolloutHub{
		t: t, isHelmOp: isHelmOp, agents: map[string]*simulatedAgent{},
		bundles:      newManualController[*fleet.Bundle, *fleet.BundleList]("bundles"),
		deployments:  newManualController[*fleet.BundleDeployment, *fleet.BundleDeploymentList]("bundledeployments"),
		revisions:    newManualController[*fleet.BundleRevision, *fleet.BundleRevisionList]("bundlerevisions"),
		clusters:     newManualController[*fleet.Cluster, *fleet.ClusterList]("clusters"),
		groups:       newManualController[*fleet.ClusterGroup, *fleet.ClusterGroupList]("clustergroups"),
		policies:     newManualController[*fleet.Policy, *fleet.PolicyList]("policies"),
		restrictions: newManualController[*fleet.GitRepoRestriction, *fleet.GitRepoRestrictionList]("gitreporestrictions"),
		secrets:      newManualController[*corev1.Secret, *corev1.SecretList]("secrets"),
		leases:       newManualController[*coordinationv1.Lease, *coordinationv1.LeaseList]("leases"),
	}
	r.namespaces.ClusterController = controllertest.NewCluster[*corev1.Namespace, *corev1.NamespaceList]("", "namespaces")
	r.contents.ClusterController = controllertest.NewCluster[*fleet.Content, *fleet.ContentList]("", "contents")
	r.namespaces.Add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: testWorkspace}})
	configMaps := newManualController[*corev1.ConfigMap, *corev1.ConfigMapList]("configmaps")
	r.settings = config.NewSource("dev")
	r.checkpoint = checkpoint.NewStore(checkpoint.Deps{
		Leases: r.leases, Contents: r.contents, ConfigMaps: configMaps, Namespace: names.DefaultSystemNamespace, Config: r.settings, Clock: clock.RealClock{},
	})
	isDefined := func(context.Context) (*metav1.PartialObjectMetadata, error) {
		return &metav1.PartialObjectMetadata{}, nil
	}
	bundlecontroller.Register(t.Context(), bundlecontroller.Deps{
		Bundles: r.bundles, Deployments: r.deployments, Revisions: r.revisions, Contents: r.contents, Clusters: r.clusters, Groups: r.groups,
		Mappings:     newManualController[*fleet.BundleNamespaceMapping, *fleet.BundleNamespaceMappingList]("bundlenamespacemappings"),
		Restrictions: r.restrictions, Policies: r.policies, Namespaces: r.namespaces, Secrets: r.secrets, ConfigMaps: configMaps, Sources: noConfigMaps{},
		Definition: isDefined, GroupDefinition: isDefined, MappingDefinition: isDefined, Agents: agentbundle.NewLedger(),
		Clock: clock.RealClock{}, Config: r.settings, Events: &record.FakeRecorder{}, Checkpoint: r.checkpoint,
		Requests:  newManualController[*fleet.RolloutRequest, *fleet.RolloutRequestList]("rolloutrequests"),
		GitRepos:  newManualController[*fleet.GitRepo, *fleet.GitRepoList]("gitrepos"),
		HelmOps:   newManualController[*fleet.HelmOp, *fleet.HelmOpList]("helmops"),
		Schedules: newManualController[*fleet.Schedule, *fleet.ScheduleList]("schedules").Cache(),
		Notifiers: newManualController[*fleet.Notifier, *fleet.NotifierList]("notifiers").Cache(),
		Removals:  removal.NewStore(configMaps), HasOutdatedCaches: func() bool { return false },
		Connectivity: func(time.Time) process.Connectivity { return process.Connectivity{} },
	})
	return r
}

// declare adds a cluster that has never connected.
func (r *rolloutHub) declare(name string) {
	c := aCluster(testWorkspace, name)
	c.Labels = map[string]string{"role": strings.TrimRight(name, "-0123456789")}
	c.Status.Namespace = names.ClusterNamespace(testWorkspace, name)
	conditions.SetCondition(&c.Status.Conditions, fleet.ClusterConditionAgentConnected, corev1.ConditionFalse, "WaitingForAgent", "", time.Now())
	r.clusters.Add(c)
	r.namespaces.Add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
		Name: c.Status.Namespace, Annotations: map[string]string{names.ClusterNamespaceAnnotation: testWorkspace, names.ClusterAnnotation: name},
	}})
	r.agents[name] = &simulatedAgent{isStopped: true}
}

func (r *rolloutHub) join(clusters ...string) {
	for _, name := range clusters {
		r.declare(name)
		r.agents[name].isStopped = false
		r.editCluster(name, func(c *fleet.Cluster) {
			c.Status.Agent.LastSeen = metav1.Now()
			c.Status.Agent.Capabilities = &[]string{capability.Checks}
			conditions.SetCondition(&c.Status.Conditions, fleet.ClusterConditionRegistered, corev1.ConditionTrue, "", "", time.Now())
			conditions.SetCondition(&c.Status.Conditions, fleet.ClusterConditionAgentConnected, corev1.ConditionTrue, "Heartbeat", "", time.Now())
		})
	}
}

func (r *rolloutHub) disconnect(name string) {
	r.agents[name].isStopped = true
	r.editCluster(name, func(c *fleet.Cluster) {
		conditions.SetCondition(&c.Status.Conditions, fleet.ClusterConditionAgentConnected, corev1.ConditionFalse, "Silent", "", time.Now())
	})
}

func (r *rolloutHub) editCluster(name string, change func(*fleet.Cluster)) {
	c := r.clusters.Live(testWorkspace, name)
	change(c)
	r.clusters.Add(c)
}

func (r *rolloutHub) app() *fleet.Bundle { return r.bundles.Live(testWorkspace, "app") }

func (r *rolloutHub) appOn(cluster string) *fleet.BundleDeployment {
	return r.deployments.Live(names.ClusterNamespace(testWorkspace, cluster), "app")
}

// define writes a version of a Bundle, as its source would. spec has further fields, as YAML. Only app and app-* belong to the source.
func (r *rolloutHub) define(name string, version int, spec string) {
	b := cmp.Or(r.bundles.Live(testWorkspace, name), &fleet.Bundle{ObjectMeta: metav1.ObjectMeta{
		Namespace: testWorkspace, Name: name, Finalizers: []string{names.BundleFinalizer}, CreationTimestamp: metav1.Now(),
	}})
	b.Generation++
	b.Spec = fleet.BundleSpec{}
	require.NoError(r.t, yaml.UnmarshalStrict([]byte("{"+spec+"}"), &b.Spec))
	if b.Spec.Targets == nil {
		b.Spec.Targets = []fleet.BundleTarget{{ClusterSelector: &metav1.LabelSelector{}}}
	}
	if name == "app" && r.isHelmOp {
		b.Labels = map[string]string{fleet.HelmOpLabel: "app"}
		b.Spec.HelmOpOptions = &fleet.BundleHelmOptions{}
		b.Spec.Helm = cmp.Or(b.Spec.Helm, &fleet.HelmOptions{})
		b.Spec.Helm.Chart = "oci://registry.example.com/app"
		b.Spec.Helm.Version = fmt.Sprintf("%d.0.0", version)
	} else {
		b.Spec.Resources = []fleet.BundleResource{{Name: "app.yaml", Content: fmt.Sprint(configMapYAML, "# ", version)}}
	}
	if belongsToSource(name) && !r.isHelmOp {
		b.Labels = map[string]string{fleet.RepoLabel: "apps", fleet.CommitLabel: strings.Repeat(fmt.Sprint(version), 40)}
	}
	r.bundles.Add(b)
}

func belongsToSource(bundle string) bool { return strings.HasPrefix(bundle+"-", "app-") }

// push defines a version of app, and lets the hub and the agents react.
func (r *rolloutHub) push(version int, spec string) {
	r.define("app", version, spec)
	r.settle()
}

func (r *rolloutHub) pauseWorkspace() {
	store := pause.NewStore(testWorkspace)
	store.Annotations = map[string]string{pause.Annotation: "incident"}
	r.restrictions.Add(store)
}

func (r *rolloutHub) pauseForRestore() {
	lease := restorepause.NewLease(names.DefaultSystemNamespace)
	restorepause.State{Paused: true}.WriteTo(lease)
	r.leases.Add(lease)
	_, err := r.checkpoint.Read()
	require.NoError(r.t, err)
}

func (r *rolloutHub) allowOnlyAccount(name string) {
	r.policies.Add(fleet.NewPolicy(testWorkspace, "accounts", fleet.Policy{AllowedServiceAccounts: []string{name}}))
}

func (r *rolloutHub) closeSchedule(cluster string) {
	r.editCluster(cluster, func(c *fleet.Cluster) { c.Status.Scheduled = true })
}

func (r *rolloutHub) settle() {
	for range 4 {
		r.reconcile()
		for _, name := range slices.Sorted(maps.Keys(r.agents)) {
			r.runAgent(name)
		}
	}
	r.reconcile()
}

func (r *rolloutHub) reconcile() {
	time.Sleep(3 * time.Second) // longer than the hub spaces out its status writes
	for _, b := range r.bundles.all() {
		_, err := r.bundles.handler(testWorkspace+"/"+b.Name, b)
		require.NoError(r.t, err)
	}
}

func (r *rolloutHub) runAgent(cluster string) {
	agent := r.agents[cluster]
	for _, bd := range r.deployments.all() {
		if agent.isStopped || bd.Namespace != names.ClusterNamespace(testWorkspace, cluster) {
			continue
		}
		bd = bd.DeepCopy()
		agent.report(bd)
		agent.reportTests(bd)
		check.Answer(&bd.Status, check.Token(bd), nil, time.Now())
		r.deployments.Add(bd)
	}
}

func (a *simulatedAgent) report(bd *fleet.BundleDeployment) {
	status := &bd.Status
	if _, isHeld := decision.Lost(bd); isHeld {
		return
	}
	status.LostDecision = ""
	mayApply := !bd.Spec.Paused && !bd.Spec.OffSchedule && bd.Spec.DeploymentID != "" && bd.Spec.DeploymentID != status.AppliedDeploymentID
	switch {
	case mayApply && a.failing == bd.Name:
		status.Attempt = &fleet.DeploymentAttempt{DeploymentID: bd.Spec.DeploymentID, Final: true}
		conditions.SetCondition(&status.Conditions, fleet.BundleDeploymentConditionDeployed, corev1.ConditionFalse, "", "no such kind", time.Now())
		status.ShortError = shortcause.Report(errors.New("no such kind"), "no such kind")
	case mayApply:
		status.Attempt, status.Conditions = nil, nil
		status.AppliedDeploymentID = bd.Spec.DeploymentID
		status.Running = &fleet.RunningVersion{DeploymentID: bd.Spec.DeploymentID, Commit: bd.Labels[fleet.CommitLabel]}
	}
	if status.AppliedDeploymentID == "" {
		return
	}
	status.Ready, status.NonModified, status.NonReadyStatus = true, true, nil
	if workload, found := a.unready[bd.Name]; found && revision.Of(bd, status.AppliedDeploymentID, nil) == 2 {
		status.Ready, status.NonReadyStatus = false, []fleet.NonReadyStatus{workload}
	}
	if a.crashing == bd.Name {
		workload := fleet.NonReadyStatus{Kind: "Deployment", Name: "web", PodReason: "CrashLoopBackOff", ShortCause: "web is in CrashLoopBackOff"}
		workload.Summary.Message = []string{"Pod web-1: CrashLoopBackOff"}
		status.Ready, status.NonReadyStatus = false, []fleet.NonReadyStatus{workload}
	}
}

// sourceStatus returns the status that the GitRepo's and the HelmOp's controllers have in common.
func (r *rolloutHub) sourceStatus() (status fleet.StatusBase) {
	bundles := slices.DeleteFunc(r.bundles.all(), func(b *fleet.Bundle) bool { return !belongsToSource(b.Name) })
	deployments := slices.DeleteFunc(r.deployments.all(), func(bd *fleet.BundleDeployment) bool { return !belongsToSource(bd.Name) })
	value := corev1.ConditionFalse
	isReady, message := summary.Aggregate(&status, bundles, deployments)
	if isReady {
		value = corev1.ConditionTrue
	}
	conditions.SetCondition(&status.Conditions, "Ready", value, summary.RolloutReason(bundles), message, time.Now())
	conditions.SetCondition(&status.Conditions, "Accepted", corev1.ConditionTrue, "", "", time.Now())
	revision.SetSourceCondition(&status.Conditions, bundles, time.Now())
	return status
}

// serve copies the objects to an API server for the commands, with the status of the source and of the Clusters.
func (r *rolloutHub) serve() *testHub {
	h := newSourceHub(r.t)
	h.AddKinds(
		kubetest.Kind{GroupVersionKind: fleet.SchemeGroupVersion.WithKind("Policy"), Resource: "policies", Namespaced: true},
		kubetest.Kind{GroupVersionKind: fleet.SchemeGroupVersion.WithKind("BundleRevision"), Resource: "bundlerevisions", Namespaced: true},
		kubetest.Kind{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("Event"), Resource: "events", Namespaced: true},
	)
	putAll(h, "Bundle", r.bundles.all())
	putAll(h, "BundleDeployment", r.deployments.all())
	putAll(h, "BundleRevision", r.revisions.all())
	putAll(h, "ClusterGroup", r.groups.all())
	putAll(h, "Policy", r.policies.all())
	putAll(h, "GitRepoRestriction", r.restrictions.all())
	putAll(h, "Secret", r.secrets.all())
	putAll(h, "Lease", r.leases.all())
	contents, _ := r.contents.Cache().List(labels.Everything())
	putAll(h, "Content", contents)
	namespaces, _ := r.namespaces.Cache().List(labels.Everything())
	for _, ns := range namespaces {
		ns = ns.DeepCopy()
		ns.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))
		h.Put(ns)
	}
	for _, c := range r.clusters.all() {
		c = c.DeepCopy()
		for _, bd := range r.deployments.all() {
			if bd.Namespace == c.Status.Namespace {
				summary.Add(&c.Status.Summary, summary.EntryOf(bd.Name, bd, bd.Spec.DeploymentID))
			}
		}
		h.put("Cluster", c)
	}
	if r.isHelmOp {
		op := fleet.NewHelmOp(testWorkspace, "app", fleet.HelmOp{})
		op.Spec.Paused, op.Status.StatusBase = r.app().Spec.Paused, r.sourceStatus()
		h.put("HelmOp", op)
		return h
	}
	repo := fleet.NewGitRepo(testWorkspace, "apps", fleet.GitRepo{})
	repo.Generation, repo.Spec.Paused = 1, r.app().Spec.Paused
	repo.Status = fleet.GitRepoStatus{StatusBase: r.sourceStatus(), ObservedGeneration: 1, Commit: r.app().Labels[fleet.CommitLabel]}
	h.put("GitRepo", repo)
	return h
}

func putAll[T generic.RuntimeMetaObject](h *testHub, kind string, objects []T) {
	for _, obj := range objects {
		h.PutWithUID(withKind(kind, obj.DeepCopyObject()), obj.GetUID())
	}
}

func withKind(kind string, obj runtime.Object) runtime.Object {
	version := fleet.SchemeGroupVersion
	switch kind {
	case "Secret":
		version = corev1.SchemeGroupVersion
	case "Lease":
		version = coordinationv1.SchemeGroupVersion
	}
	obj.GetObjectKind().SetGroupVersionKind(version.WithKind(kind))
	return obj
}
