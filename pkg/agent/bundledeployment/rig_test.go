package bundledeployment

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/clock"

	"github.com/rancher/fleet/pkg/agent/apitest"
	"github.com/rancher/fleet/pkg/agent/drift"
	"github.com/rancher/fleet/pkg/agent/gc"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/helmdeployer"
	"github.com/rancher/fleet/pkg/helmdeployer/access"
	"github.com/rancher/fleet/pkg/helmdeployer/access/accesstest"
	"github.com/rancher/fleet/pkg/kube/kubetest"
	"github.com/rancher/fleet/pkg/status/bdstatus"
)

const claimKind = "PersistentVolumeClaim"

// rig runs the reconciler with the real deployer, drift monitor and garbage collector on a fake cluster. The test is the hub.
type rig struct {
	*world
	cluster   *kubetest.Server
	leftovers *gc.Leftovers
	retention time.Duration
	pace      Pace
	// garbageInterval is a second if it is zero.
	garbageInterval time.Duration
	removals        map[string]string
	// clock is the agent's, if it is not the real one.
	clock clock.WithTicker
	// tenant is set for an agent that is limited to namespaces.
	tenant     *accesstest.Tenant
	namespaces []string

	// hubWrites keeps an edit from overwriting the status that the agent patches.
	hubWrites sync.Mutex
	processes int
	// kill ends the agent without letting it finish any request. disconnect is nil while it has no session.
	kill, disconnect func()
}

func newRig(t *testing.T, retention time.Duration) *rig {
	kubetest.Quiet(t)
	served := func(group, kind string, namespaced bool) kubetest.Kind {
		return kubetest.Kind{
			GroupVersionKind: schema.GroupVersionKind{Group: group, Version: "v1", Kind: kind}, Resource: strings.ToLower(kind) + "s", Namespaced: namespaced,
		}
	}
	r := &rig{world: newWorld(t), retention: retention, pace: quick, removals: map[string]string{}, cluster: kubetest.New(t, append(kubetest.HubKinds(),
		served("", claimKind, true), served("", "PersistentVolume", false), served("", "Pod", true), served("apps", "StatefulSet", true),
		served("batch", "Job", true),
	)...)}
	r.pace.Stuck, r.pace.Abandon, r.pace.Handover, r.pace.RetryFirst, r.pace.RetryMax = time.Minute, time.Minute, 10*time.Millisecond, 10*time.Millisecond, 300*time.Millisecond
	r.pace.Patience, r.pace.Unwatched = 50*time.Millisecond, 300*time.Millisecond
	for _, name := range []string{agentNamespace, "default"} {
		r.cluster.Put(&corev1.Namespace{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"}, ObjectMeta: metav1.ObjectMeta{Name: name}})
	}
	t.Cleanup(r.cluster.Disconnect)
	r.wrapHub = func(h Hub) Hub { return lockedHub{h, &r.hubWrites} }
	return r
}

type lockedHub struct {
	Hub
	writes *sync.Mutex
}

func (h lockedHub) PatchDeploymentStatus(ctx context.Context, namespace, name string, patch []byte) (*fleet.BundleDeployment, error) {
	h.writes.Lock()
	defer h.writes.Unlock()
	return h.Hub.PatchDeploymentStatus(ctx, namespace, name, patch)
}

func (r *rig) edit(name string, change func(*fleet.BundleDeployment)) {
	r.hubWrites.Lock()
	defer r.hubWrites.Unlock()
	r.world.edit(name, change)
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// metadataEvents converts a watch of the fake cluster, which sends whole objects.
type metadataEvents struct {
	io.ReadCloser
	events  *json.Decoder
	pending bytes.Buffer
}

func (m *metadataEvents) Read(to []byte) (int, error) {
	if m.pending.Len() == 0 {
		var event struct {
			Type   string                       `json:"type"`
			Object metav1.PartialObjectMetadata `json:"object"`
		}
		if err := m.events.Decode(&event); err != nil {
			return 0, err
		}
		event.Object.TypeMeta = metav1.TypeMeta{APIVersion: "meta.k8s.io/v1", Kind: "PartialObjectMetadata"}
		if err := json.NewEncoder(&m.pending).Encode(event); err != nil {
			return 0, err
		}
	}
	return m.pending.Read(to)
}

// alwaysReady stands in for the controllers that would bind claims. Missing objects still count as modified, and those that a limited
// agent cannot read as not ready.
type alwaysReady struct {
	Monitor
	isLimited bool
}

func (m alwaysReady) Status(ctx context.Context, name string, wanted drift.Wanted) (drift.Result, error) {
	found, err := m.Monitor.Status(ctx, name, wanted)
	_, unreadable := bdstatus.SplitUnreadable(found.NonReadyStatus)
	found.Ready, found.NonReadyStatus = true, nil
	if m.isLimited && len(unreadable) > 0 {
		found.Ready, found.NonReadyStatus = false, unreadable
	}
	return found, err
}

// boot starts an agent without a session, after killing the previous one.
func (r *rig) boot() *rig {
	if r.kill != nil {
		r.kill()
	}
	r.processes++
	var dead atomic.Bool
	process, cfg := fmt.Sprint(r.processes), r.cluster.Config()
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(request *http.Request) (*http.Response, error) {
			if dead.Load() {
				return nil, errors.New("the process was killed")
			}
			response, err := next.RoundTrip(request)
			if err == nil && kubetest.IsWatch(request) && strings.Contains(request.Header.Get("Accept"), "PartialObjectMetadata") {
				response.Body = &metadataEvents{ReadCloser: response.Body, events: json.NewDecoder(response.Body)}
			}
			return response, err
		})
	})
	var within *access.Access
	if r.tenant != nil {
		cfg, within = r.tenant.Connect(cfg, r.namespaces...)
	}
	r.hub.Guard("process "+process, func(c apitest.Call) int {
		if c.Token == process && dead.Load() {
			return unreachable
		}
		return 0
	})
	deployer, err := helmdeployer.New(helmdeployer.Config{
		REST: cfg, Access: within, Namespace: agentNamespace, Key: func(context.Context) ([]byte, error) { return []byte("key"), nil },
	})
	require.NoError(r.t, err)
	mapper, err := deployer.Mapper()
	require.NoError(r.t, err)
	live, err := drift.Connect(cfg, mapper)
	require.NoError(r.t, err)

	ctx, cancel := context.WithCancel(context.Background())
	var reconciler *Reconciler
	var leftovers *gc.Leftovers
	random, wake := func() float64 { return 0.5 }, make(chan struct{}, 1)
	collect := func() {
		select {
		case wake <- struct{}{}:
		default:
		}
	}
	watches := drift.Start(ctx, drift.Config{Cluster: live, Access: within, Clock: clock.RealClock{}, Random: random, Notify: func(name string) { reconciler.Drifted(name) }})
	config := Config{
		Releases: deployer, Monitor: alwaysReady{watches, within.IsLimited()}, Local: NewLocal(cfg, kubernetes.NewForConfigOrDie(cfg), agentNamespace), Namespace: agentNamespace,
		Access: within, Workers: 4, Pace: r.pace, Clock: r.clock, Synced: collect, ForgetNames: deployer.ForgetNames,
		ReleaseUsed: func(namespace, name string) { leftovers.NoteUse(namespace, name) },
	}
	reconciler = New(config)
	r.Reconciler = reconciler
	leftovers = &gc.Leftovers{Deployer: deployer, Bundles: reconciler, Recorded: reconciler.Leftovers, Wake: collect, Changed: func() {}}
	r.leftovers = leftovers
	garbage := gc.Config{
		List: deployer.List, Unknown: reconciler.Unknown, Look: reconciler.Look, Wake: wake, Leftovers: r.leftovers,
		Interval: func(context.Context) time.Duration { return cmp.Or(r.garbageInterval, time.Second) }, Clock: clock.RealClock{}, Random: random,
	}
	var running sync.WaitGroup
	running.Go(func() { reconciler.Run(ctx) })
	running.Go(func() { gc.Run(ctx, garbage) })
	r.kill = sync.OnceFunc(func() {
		dead.Store(true)
		r.offline()
		cancel()
		running.Wait()
		watches.Wait()
	})
	r.t.Cleanup(r.kill)
	return r
}

func (r *rig) online() *rig {
	if r.disconnect == nil {
		r.disconnect = r.attach(fmt.Sprint(r.processes))
		r.SetDataRetention(r.retention)
	}
	return r
}

func (r *rig) offline() {
	if r.disconnect != nil {
		r.disconnect()
		r.disconnect = nil
	}
}

// prune is a heartbeat that carries a prune request.
func (r *rig) prune(id string) {
	request := string(uuid.NewUUID()) + " " + id
	r.RequestPrune(request)
	r.leftovers.Request(request)
}

func kindOf(object string) string {
	if strings.HasPrefix(object, "claim") {
		return claimKind
	}
	return "ConfigMap"
}

// manifests renders ConfigMaps, and claims for names that start with "claim". A name with a colon is a manifest itself.
func manifests(version string, objects ...string) (all []string) {
	for _, object := range objects {
		if !strings.Contains(object, ":") {
			object = fmt.Sprintf("{apiVersion: v1, kind: %s, metadata: {name: %s, labels: {version: %q}}}", kindOf(object), object, version)
		}
		all = append(all, object)
	}
	return all
}

// want creates or updates a BundleDeployment as the hub does. The version is also its commit.
func (r *rig) want(name, version string, objects []string, changes ...func(*fleet.BundleDeployment)) {
	id := r.putContent(manifests(version, objects...)...).ID() + ":options"
	bd := r.bundle(name, func(bd *fleet.BundleDeployment) { bd.CreationTimestamp, bd.Generation = metav1.Now(), 0 })
	r.hubWrites.Lock()
	defer r.hubWrites.Unlock()
	r.hub.Get(deployments, clusterNamespace, name, bd)
	source, ok := handoff.SourceOf(bd)
	if !ok {
		source.BundleUID = uuid.NewUUID()
	}
	source.Generation, source.Commit = source.Generation+1, version
	metav1.SetMetaDataAnnotation(&bd.ObjectMeta, handoff.SourceAnnotation, source.String())
	bd.Spec.DeploymentID, bd.Spec.StagedDeploymentID = id, id
	bd.Generation++
	for _, change := range changes {
		change(bd)
	}
	r.hub.Put(deployments, bd)
}

// deploy wants a version and waits for it.
func (r *rig) deploy(name, version string, objects ...string) {
	r.t.Helper()
	r.want(name, version, objects)
	r.isDeployed(name)
}

// remove deletes a BundleDeployment as the hub does.
func (r *rig) remove(name string, cause handoff.Cause) {
	r.removals[name] = handoff.Removal{UID: r.get(name).UID, Cause: cause, Time: time.Now().Unix()}.String()
	r.storeRemovals()
	r.hub.Remove(deployments, clusterNamespace, name)
}

func (r *rig) storeRemovals() {
	r.hub.Put("/configmaps", &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: clusterNamespace, Name: handoff.RemovalsConfigMap}, Data: r.removals})
}

func (r *rig) backup() (all []*fleet.BundleDeployment) {
	for _, name := range r.hub.Names(deployments, clusterNamespace) {
		all = append(all, r.get(name))
	}
	return all
}

// restoreKind is what a restore preserves.
type restoreKind string

const (
	fromSnapshot    restoreKind = "etcd snapshot"
	fromObjects     restoreKind = "objects"
	withoutStatus   restoreKind = "objects without status"
	fromBundlesOnly restoreKind = "only Bundles"
)

var restoreKinds = []restoreKind{fromSnapshot, fromObjects, withoutStatus, fromBundlesOnly}

// restore replaces the hub's state, and leaves the agent offline.
func (r *rig) restore(backup []*fleet.BundleDeployment, kind restoreKind) {
	r.offline()
	for _, name := range r.hub.Names(deployments, clusterNamespace) {
		r.hub.Remove(deployments, clusterNamespace, name)
	}
	clear(r.removals)
	r.storeRemovals()
	if kind != fromSnapshot {
		r.hub.Remove("/namespaces", "", clusterNamespace)
		r.hub.Put("/namespaces", placeOf(uuid.NewUUID()))
	}
	for _, bd := range backup {
		bd = bd.DeepCopy()
		switch kind {
		case fromBundlesOnly:
			source, _ := handoff.SourceOf(bd)
			bd.Annotations = map[string]string{handoff.SourceAnnotation: handoff.Source{BundleUID: uuid.NewUUID(), Generation: 1, Commit: source.Commit}.String()}
			fallthrough
		case withoutStatus:
			bd.Status = fleet.BundleDeploymentStatus{}
			fallthrough
		case fromObjects:
			bd.UID, bd.Generation, bd.CreationTimestamp = "", 1, metav1.Now()
		}
		r.hub.Put(deployments, bd)
	}
}

func confirmed(bd *fleet.BundleDeployment) {
	metav1.SetMetaDataAnnotation(&bd.ObjectMeta, handoff.ConfirmAnnotation, handoff.Confirmation(*bd.Status.Running))
}

func (r *rig) object(name string) *unstructured.Unstructured {
	return r.cluster.Object(kindOf(name), "default", name)
}

// versionOf returns "" for a missing object.
func (r *rig) versionOf(name string) string {
	if found := r.object(name); found != nil {
		return found.GetLabels()["version"]
	}
	return ""
}

func (r *rig) uidOf(name string) types.UID {
	if found := r.object(name); found != nil {
		return found.GetUID()
	}
	return ""
}

func (r *rig) isDeleted(name string) {
	r.t.Helper()
	r.eventually(name+" is deleted", func() bool { return r.object(name) == nil })
}

func (r *rig) secrets(prefix string) (found []string) {
	for _, name := range r.cluster.Names("Secret") {
		if strings.HasPrefix(name, prefix) {
			found = append(found, name)
		}
	}
	return found
}

// Prefixes for secrets.
const releaseSecrets, recordSecrets = "default/sh.helm.release.v1.", agentNamespace + "/fleet-record-"

// lists waits for a state of status.agent.leftovers.
func (r *rig) lists(why string, check func(fleet.AgentLeftovers) bool) (found fleet.AgentLeftovers) {
	r.t.Helper()
	r.eventually(why, func() bool {
		found = fleet.AgentLeftovers{}
		if status := r.leftovers.Status(); status != nil {
			found = *status
		}
		return check(found)
	})
	return found
}

func (r *rig) listsRelease(reason string) fleet.LeftoverRelease {
	r.t.Helper()
	return r.lists("a leftover is "+reason, func(l fleet.AgentLeftovers) bool { return l.Count == 1 && l.Releases[0].Reason == reason }).Releases[0]
}

func (r *rig) listsVolume(problem string) fleet.RetainedVolume {
	r.t.Helper()
	return r.lists("a volume is retained "+problem, func(l fleet.AgentLeftovers) bool {
		return l.VolumeCount == 1 && strings.Contains(l.Volumes[0].Error, problem)
	}).Volumes[0]
}

func (r *rig) listsNothing() {
	r.t.Helper()
	r.lists("nothing is left over", func(l fleet.AgentLeftovers) bool { return l.Count+l.VolumeCount == 0 })
}

// isRecorded waits for the record, which is written after the status.
func (r *rig) isRecorded(name string) {
	r.t.Helper()
	r.eventually(name+" is recorded", func() bool {
		bd, found := r.get(name), r.records.Get(name)
		return found.Running.Reported && found.Running.Release == bd.Status.Release && found.Wanted.UID == bd.UID && found.Wanted.Generation == bd.Generation
	})
}
