package agent

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/rancher/fleet/pkg/agent/bundledeployment"
	"github.com/rancher/fleet/pkg/agent/drift"
	"github.com/rancher/fleet/pkg/agent/gc"
	"github.com/rancher/fleet/pkg/agent/hub"
	"github.com/rancher/fleet/pkg/agent/quarantine"
	"github.com/rancher/fleet/pkg/agent/upgrade"
	"github.com/rancher/fleet/pkg/common/config"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/helmdeployer"
	"github.com/rancher/fleet/pkg/registration"
)

// searchInterval is the least time between the searches of uninstalls, which makes them share one.
const searchInterval = time.Second

// delivery deploys and removes bundles. It runs as long as the agent leads, and gets BundleDeployments while it has a session.
type delivery struct {
	deployer   *helmdeployer.Deployer
	reconciler *bundledeployment.Reconciler
	watches    *drift.Watches
	garbage    gc.Config
	mover      *mover
}

// newDelivery builds the parts. Its drift watches run until ctx ends.
func (a *agent) newDelivery(ctx context.Context, upgrades *upgrade.Report) (*delivery, error) {
	d, collectGarbage := &delivery{}, newNotifier()
	deployer, err := helmdeployer.New(helmdeployer.Config{
		REST: a.config, Access: a.access, Namespace: a.Namespace, Scope: a.Scope, Now: a.Clock.Now, SearchInterval: searchInterval,
		Key:    func(ctx context.Context) ([]byte, error) { return recordKey(ctx, a.client, a.Namespace) },
		Origin: func(ctx context.Context) (string, error) { return d.reconciler.CurrentOrigin(ctx) },
	})
	if err != nil {
		return nil, fmt.Errorf("bundles cannot be deployed: %w", err)
	}
	mapper, err := deployer.Mapper()
	if err != nil {
		return nil, fmt.Errorf("bundles cannot be deployed: %w", err)
	}
	cluster, err := drift.Connect(a.config, mapper)
	if err != nil {
		return nil, fmt.Errorf("bundles cannot be watched: %w", err)
	}
	gate := &upgrade.Gate{Config: upgrade.Config{Client: a.client, Namespace: a.Namespace, Pod: a.PodName, Clock: a.Clock}}
	d.watches = drift.Start(ctx, drift.Config{
		Cluster: cluster, Access: a.access, Clock: a.Clock, Random: rand.Float64,
		Notify: func(bundle string) { d.reconciler.Drifted(bundle) },
	})
	d.reconciler = bundledeployment.New(bundledeployment.Config{
		Releases: deployer, Monitor: d.watches, Local: bundledeployment.NewLocal(a.config, a.client, a.Namespace),
		Quarantine: quarantine.Start(ctx, a.config.Host+" "+a.Namespace+" "+a.Version, a.client.CoreV1().Pods(a.Namespace), a.PodName, a.Clock),
		Access:     a.access, Namespace: a.Namespace, Workers: a.Workers, Clock: a.Clock, Metrics: a.metrics,
		Wanted: upgrades.Want, TakenBack: upgrades.IsTakenBack, AwaitsOwnPod: gate.IsClosed, ForgetNames: deployer.ForgetNames,
		Synced: collectGarbage.notify, Told: a.statusChanged.notify, LeftoversChanged: a.statusChanged.notify, HelmStarted: a.helmStarted.notify,
		ReleaseUsed: func(namespace, name string) { d.garbage.Leftovers.NoteUse(namespace, name) },
	})
	d.deployer = deployer
	d.mover = newMover(ctx, a.client, a.Namespace, deployer, d.reconciler)
	d.garbage = gc.Config{
		List: d.mover.listReleases, Unknown: d.reconciler.Unknown, Look: d.reconciler.Look, Wake: collectGarbage, Clock: a.Clock, Random: rand.Float64,
		Interval: func(ctx context.Context) time.Duration { return garbageInterval(ctx, a.client, a.Namespace) },
		Leftovers: &gc.Leftovers{
			Deployer: deployer, Bundles: d.reconciler, Recorded: d.reconciler.Leftovers, IsUnreadable: deployer.IsUnreadable,
			Wake: collectGarbage.notify, Changed: a.statusChanged.notify,
		},
	}
	return d, nil
}

// prune passes on a request of "fleet cluster prune".
func (d *delivery) prune(request string) {
	d.reconciler.RequestPrune(request)
	d.garbage.Leftovers.Request(request)
}

// setUnreadable checks the bundles again, and repeats what may have failed for a missing permission.
func (d *delivery) setUnreadable(namespaces []string) {
	d.reconciler.SetUnreadable(namespaces)
	d.garbage.Leftovers.Wake()
}

// recordKey derives the key of the deployment records from the agent's private key. It returns nil until the agent has one.
func recordKey(ctx context.Context, client kubernetes.Interface, namespace string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, askingTimeout)
	defer cancel()
	secret, err := client.CoreV1().Secrets(namespace).Get(ctx, names.AgentIdentitySecret, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("Secret %s/%s: %w", namespace, names.AgentIdentitySecret, err)
	}
	private := secret.Data[registration.KeyPrivateKey]
	if len(private) == 0 {
		return nil, nil
	}
	return hkdf.Key(sha256.New, private, nil, "fleet/v1 release records", sha256.Size)
}

// run returns once ctx has ended and all operations have finished.
func (d *delivery) run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { d.reconciler.Run(ctx) })
	all.Go(func() { gc.Run(ctx, d.garbage) })
	all.Wait()
	d.watches.Wait()
	d.reconciler.Quarantine.Stop()
}

// attach receives BundleDeployments through a session until ctx ends.
func (d *delivery) attach(ctx context.Context, session hub.Session, refused func()) {
	d.mover.takeFromPredecessors(ctx)
	d.reconciler.Attach(ctx, bundledeployment.Session{
		Hub: session.Client, Namespace: session.DeploymentNamespace, Workspace: session.Workspace, Cluster: session.Cluster,
		Refused: refused, Now: session.Now,
	})
}

// garbageInterval returns the interval in the agent's ConfigMap, or zero if it cannot be read.
func garbageInterval(ctx context.Context, client kubernetes.Interface, namespace string) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, askingTimeout)
	defer cancel()
	found, err := client.CoreV1().ConfigMaps(namespace).Get(ctx, names.AgentConfigMap, metav1.GetOptions{})
	if err != nil {
		return 0
	}
	parsed, _, err := config.Parse(found.Data[names.ConfigKey], config.Default(""))
	if err != nil {
		return 0
	}
	return parsed.GarbageCollectionInterval.Duration
}
