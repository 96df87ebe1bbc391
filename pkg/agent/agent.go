package agent

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"github.com/rancher/fleet/pkg/agent/facts"
	"github.com/rancher/fleet/pkg/agent/heartbeat"
	"github.com/rancher/fleet/pkg/agent/hub"
	"github.com/rancher/fleet/pkg/agent/metrics"
	"github.com/rancher/fleet/pkg/agent/pace"
	"github.com/rancher/fleet/pkg/agent/ready"
	"github.com/rancher/fleet/pkg/agent/register"
	"github.com/rancher/fleet/pkg/agent/tokensupply"
	"github.com/rancher/fleet/pkg/agent/upgrade"
	"github.com/rancher/fleet/pkg/common/heapgrowth"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/common/transfer"
	"github.com/rancher/fleet/pkg/helmdeployer/access"
	"github.com/rancher/fleet/pkg/helmdeployer/webhookprobe"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/kube/process"
	"github.com/rancher/fleet/pkg/registration"
)

// agent is the state of the process.
type agent struct {
	Options
	processMetrics
	// unlimited ignores agent.namespaces. Only the leader uses the fields after it, which follow that list.
	unlimited clients
	clients
	namespaces []string
	access     *access.Access
	// lacksDefault is set until a limited agent has stored its default namespace.
	lacksDefault bool

	userAgent, instance string
	// statusChanged makes the heartbeat report status.agent immediately.
	statusChanged notifier
	helmStarted   notifier
	syncError     atomic.Pointer[string]
}

// clients are those of the agent's own cluster.
type clients struct {
	config *rest.Config
	client kubernetes.Interface
}

func newClients(config *rest.Config) (clients, error) {
	recorded := rest.CopyConfig(config)
	recorded.Wrap(webhookprobe.Transport) // for the copies of downstreamResources
	client, err := kubernetes.NewForConfig(recorded)
	return clients{config, client}, err
}

// Run connects to the agent's own cluster, and waits until it leads. It then registers with the hub, sends heartbeats and deploys
// bundles. It releases the Lease and returns nil when ctx ends. After process.ErrLeadershipLost, the process must exit.
func Run(ctx context.Context, o Options) error {
	if err := o.Validate(); err != nil {
		return err
	}
	a, err := connect(o)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(transfer.WithLink(ctx))
	var background sync.WaitGroup
	defer background.Wait()
	defer cancel()
	background.Go(func() { a.serveEndpoints(ctx) })
	if os.Getenv("GOGC") == "" {
		background.Go(func() { limitHeapGrowth(ctx, a.helmStarted, heapgrowth.LiveBytes, setGCPercent) })
	}
	if o.ReadyDir != "" {
		background.Go(func() { a.reportReadiness(ctx) })
	}

	logrus.WithFields(logrus.Fields{"namespace": o.Namespace, "version": o.Version, "instance": a.instance}).Info("Starting the agent")
	if a.namespaces, err = awaitNamespaces(ctx, a.unlimited.client, a.Options); err != nil {
		return nil
	}
	if !o.LeaderElect {
		return a.lead(ctx)
	}
	o.Election.Namespace, o.Election.Name, o.Election.Identity = o.Namespace, names.AgentElectionLease, a.instance
	return process.Lead(ctx, a.unlimited.client, o.Election, a.lead)
}

// connect builds the clients. It sends no request.
func connect(o Options) (a *agent, err error) {
	if o.Clock == nil {
		o.Clock = clock.RealClock{}
	}
	a = &agent{Options: o, userAgent: "fleet-agent/" + o.Version, instance: process.Identity(o.PodName)}
	a.statusChanged, a.helmStarted = newNotifier(), newNotifier()
	config, err := clientconfig.ForProcess(o.Kubeconfig, o.Context, a.userAgent)
	if err == nil {
		a.unlimited, err = newClients(config)
	}
	if err != nil {
		return nil, fmt.Errorf("connecting to the downstream cluster: %w", err)
	}
	if a.processMetrics, err = sharedMetrics(); err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	return a, nil
}

// lead calls work again after each change of agent.namespaces.
func (a *agent) lead(ctx context.Context) error {
	for {
		working, restart := context.WithCancelCause(ctx)
		err := a.work(working, restart)
		restart(nil)
		if ctx.Err() != nil {
			return nil
		}
		if !errors.Is(context.Cause(working), errNamespacesChanged) {
			return err
		}
	}
}

// work starts what outlives a session with the hub, and then registers. Each working credential gets a call of runSession.
func (a *agent) work(ctx context.Context, restart context.CancelCauseFunc) error {
	if err := a.limitClients(ctx); err != nil {
		return err
	}
	recorder := newRecorder(ctx, a.client, a.Namespace)
	defer recorder.stop()
	ctx, cancel := context.WithCancel(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer cancel()
	upgrades := upgrade.NewReport()
	bundles, err := a.newDelivery(ctx, upgrades)
	if err != nil {
		return err
	}
	collector := &facts.Collector{Client: a.client, Changed: a.statusChanged.notify}
	tokens := tokensupply.New(a.client.CoreV1(), a.statusChanged.notify)
	background.Go(func() { bundles.run(ctx) })
	background.Go(func() { pace.Repeat(ctx, a.Clock, collector.Poll) })
	background.Go(func() { tokens.Run(ctx) })
	background.Go(func() {
		upgrade.Run(ctx, upgrade.Config{Client: a.client, Namespace: a.Namespace, Pod: a.PodName, Report: upgrades, Clock: a.Clock})
	})
	heartbeats := a.heartbeatOptions(upgrades, bundles, collector, tokens)
	if a.access.IsLimited() {
		monitor := &namespaceMonitor{access: a.access, changed: func(unreadable []string) {
			a.statusChanged.notify()
			bundles.setUnreadable(unreadable)
		}}
		background.Go(func() { pace.Repeat(ctx, a.Clock, monitor.poll) })
		heartbeats.Namespaces = monitor.report
	}
	return register.NewSupervisor(register.Config{
		IsLimited: a.access.IsLimited(), ConfigRead: a.followNamespaces(restart),
		Client: a.client, Namespace: a.Namespace, Hostname: a.Hostname, Version: a.Version, UserAgent: a.userAgent,
		Recorder: recorder, About: recorder.about, Pace: a.Pace, Clock: a.Clock, Metrics: a.metrics, StatusChanged: a.statusChanged.notify,
		Work: func(ctx context.Context, session hub.Session, events register.Events) {
			if a.settleDefault(ctx, session, events, heartbeats, bundles, restart) {
				a.runSession(ctx, session, events, heartbeats, bundles)
			}
		},
	}).Run(ctx)
}

// runSession sends heartbeats and receives BundleDeployments with one credential, until ctx ends.
func (a *agent) runSession(ctx context.Context, session hub.Session, events register.Events, heartbeats heartbeat.Options, bundles *delivery) {
	a.syncError.Store(nil)
	var running sync.WaitGroup
	running.Go(func() { heartbeat.Run(ctx, session, heartbeats, heartbeat.Listener(events)) })
	running.Go(func() { bundles.attach(ctx, session, events.Refused) })
	running.Wait()
}

// heartbeatOptions connects the heartbeat to the sources of status.agent, and to the receivers of the hub's requests.
func (a *agent) heartbeatOptions(upgrades *upgrade.Report, bundles *delivery, collector *facts.Collector, tokens *tokensupply.Supplier) heartbeat.Options {
	return heartbeat.Options{
		Interval: a.HeartbeatInterval, CheckinInterval: a.CheckinInterval, Clock: a.Clock, Random: rand.Float64, Metrics: a.metrics,
		Instance: a.instance, Process: fmt.Sprintf("%012x", rand.Uint64N(1<<48)), Namespace: a.Namespace, Version: a.Version, Generation: a.Generation,
		Upgrade: upgrades.Status, Bundles: bundles.reconciler.Bundles, Leftovers: bundles.garbage.Leftovers.Status,
		Facts: collector.Facts, SigningKey: a.signingKey, KubeconfigToken: tokens.Response,
		UpgradeChanged: upgrades.Changed(), BundlesChanged: a.statusChanged, ReportLost: a.statusChanged.notify, SyncErrorChanged: a.setSyncError,
		Prune: bundles.prune, DataRetention: bundles.reconciler.SetDataRetention, CrashLogs: bundles.reconciler.SetCrashLogs, TokenRequest: tokens.Request,
	}
}

func (a *agent) setSyncError(message string) {
	a.syncError.Store(&message)
	a.statusChanged.notify()
}

// signingKey returns the key of the Pod's token. The kubelet replaces that token about every hour, so it is the current key.
func (a *agent) signingKey() string {
	token, err := os.ReadFile(a.unlimited.config.BearerTokenFile)
	if err != nil {
		return "" // a token that is not in a file is not replaced
	}
	return registration.SigningKeyOf(string(token))
}

func (a *agent) serveEndpoints(ctx context.Context) {
	synced := func() error {
		if message := a.syncError.Load(); message != nil && *message != "" {
			return errors.New("BundleDeployments are not synced; see status.agent.syncError of the Cluster")
		}
		return nil
	}
	process.Endpoints{
		MetricsAddress: a.MetricsAddr, Metrics: process.MetricsHandler(a.registry),
		HealthAddress: a.HealthAddr, Health: process.HealthHandler(nil, process.Checks{"caches": synced}),
	}.Serve(ctx)
}

// reportReadiness marks the Pod as ready as soon as it could take over, whether it leads or not.
func (a *agent) reportReadiness(ctx context.Context) {
	ready.Await(ctx, ready.Config{
		Latch: ready.At(a.ReadyDir), Clock: a.Clock, Random: rand.Float64,
		Ask: func(ctx context.Context) (register.CredentialState, error) {
			return register.Examine(ctx, register.Config{Client: a.unlimited.client, Namespace: a.Namespace, UserAgent: a.userAgent, Pace: a.Pace, Clock: a.Clock})
		},
	})
}

type processMetrics struct {
	registry *prometheus.Registry
	metrics  *metrics.Metrics
}

// sharedMetrics are created once for each process, because lasso's can be registered only once.
var sharedMetrics = sync.OnceValues(func() (processMetrics, error) {
	registry := process.NewRegistry()
	m, err := metrics.New(registry)
	return processMetrics{registry, m}, err
})

// notifier wakes one loop. Notifications that arrive while the loop is busy are merged, so notify never blocks.
type notifier chan struct{}

func newNotifier() notifier { return make(notifier, 1) }

func (n notifier) notify() {
	select {
	case n <- struct{}{}:
	default:
	}
}
