package bundledeployment

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/clock"

	"github.com/rancher/fleet/pkg/agent/drift"
	"github.com/rancher/fleet/pkg/agent/helmrun"
	"github.com/rancher/fleet/pkg/agent/metrics"
	"github.com/rancher/fleet/pkg/agent/pace"
	"github.com/rancher/fleet/pkg/agent/quarantine"
	"github.com/rancher/fleet/pkg/agent/testrunner"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/helmdeployer"
	"github.com/rancher/fleet/pkg/helmdeployer/access"
)

// Config configures a Reconciler. It requires Releases, Monitor and Local. Callbacks must not block.
type Config struct {
	Releases helmdeployer.Interface
	Monitor  Monitor
	Local    Local
	// Access is nil unless the agent is limited to some namespaces.
	Access *access.Access
	// Namespace is the agent's, and holds the deployment records. Without it they are lost at a restart.
	Namespace string
	// Quarantine holds back bundles that crash the agent.
	Quarantine *quarantine.Tracker
	// Workers is the number of concurrent reconciles, excluding those that only wait.
	Workers int
	// Synced is called when a session's cache has synced, and again after each interruption of its watch.
	Synced func()
	// ForgetNames is called when a new session starts, which may be for another Cluster.
	ForgetNames func()
	// Told is called when the result of Bundles should be reported immediately.
	Told func()
	// LeftoversChanged is called when the result of Leftovers has changed.
	LeftoversChanged func()
	// ReleaseUsed receives the release that a bundle has just adopted or tried to deploy.
	ReleaseUsed func(namespace, name string)
	// HelmStarted is called before each install, upgrade, rollback and uninstall.
	HelmStarted func()
	// Wanted receives the objects of the agent's own bundle whenever they are checked.
	Wanted func(objects []*unstructured.Unstructured)
	// TakenBack reports whether the agent that these objects deploy was rolled back. That difference is then not corrected.
	TakenBack func(objects []*unstructured.Unstructured) bool
	// AwaitsOwnPod reports whether the agent's own bundle must wait for its Pod to become ready. It may send requests.
	AwaitsOwnPod func(ctx context.Context) bool

	Clock   clock.WithTicker
	Random  pace.Random
	Metrics *metrics.Metrics
	// Pace is for tests; production uses the zero value.
	Pace Pace
}

// Monitor compares a release with the live objects and then watches them. It must call Reconciler.Drifted when they change.
type Monitor interface {
	Status(ctx context.Context, name string, wanted drift.Wanted) (drift.Result, error)
	Forget(name string)
}

// Local is the agent's own cluster.
type Local interface {
	// Namespace reads from the API server.
	Namespace(ctx context.Context, name string) (*corev1.Namespace, error)
	// As impersonates a ServiceAccount in the agent's namespace. An empty name means the default one, or the agent if there
	// is none.
	As(ctx context.Context, serviceAccount string) (kubernetes.Interface, error)
	// Agent returns the agent's own client.
	Agent() kubernetes.Interface
}

// Hub is a client of the hub.
type Hub interface {
	ListDeployments(ctx context.Context, namespace string, o metav1.ListOptions) (*fleet.BundleDeploymentList, error)
	WatchDeployments(ctx context.Context, namespace string, o metav1.ListOptions) (watch.Interface, error)
	Deployment(ctx context.Context, namespace, name string) (*fleet.BundleDeployment, error)
	PatchDeploymentStatus(ctx context.Context, namespace, name string, patch []byte) (*fleet.BundleDeployment, error)
	Secret(ctx context.Context, namespace, name string) (*corev1.Secret, error)
	ConfigMap(ctx context.Context, namespace, name string) (*corev1.ConfigMap, error)
	Content(ctx context.Context, name string) (*fleet.Content, error)
	Keeps(ctx context.Context, namespace string) error
	Origin(ctx context.Context, namespace string) (string, error)
}

// Session is a connection to the hub with one credential.
type Session struct {
	Hub
	// Namespace is the cluster namespace on the hub. Workspace and Cluster name the Cluster.
	Namespace, Workspace, Cluster string
	// Refused is called when the hub responds with 401. It must not block.
	Refused func()
	// Now reads the hub's clock, to the second. Without it, no retained volume expires.
	Now func(ctx context.Context) (time.Time, error)
}

// Pace holds the delays and timeouts.
type Pace struct {
	// RetryFirst and RetryMax limit the delay after a failure, which doubles.
	RetryFirst, RetryMax time.Duration
	// DisruptiveFirst and DisruptiveMax limit the delay after a failed hook or an atomic rollback, which quadruples.
	DisruptiveFirst, DisruptiveMax time.Duration
	// AmendFirst and AmendMax limit the delay between drift corrections, which doubles. It resets after AmendQuiet.
	AmendFirst, AmendMax, AmendQuiet time.Duration
	// Unwatched is the polling interval for what cannot be watched. Forbidden is the delay after failing to label a namespace.
	Unwatched, Forbidden time.Duration
	// SecondLook is the time between the two checks that a BundleDeployment was deleted.
	SecondLook time.Duration
	// Handover is how long a prune or a release conflict is postponed. An uninstall waits five times as long for the deletion of its
	// dependents.
	Handover time.Duration
	// Patience is how long a Helm operation may wait before another worker replaces it and the status shows the wait.
	Patience time.Duration
	// Reservation is how long a large bundle may keep other large ones waiting.
	Reservation time.Duration
	// Spread is the period over which all bundles are requeued after an interruption. At startup, it is how long the agent
	// waits for the hub before it corrects drift from its records.
	Spread time.Duration
	// Stuck is the timeout of a Helm operation, in addition to the bundle's own. Drain is how long one may continue at
	// shutdown, and Abandon how long to wait for one that was canceled.
	Stuck, Drain, Abandon time.Duration
	// Report is how long a status write may continue at shutdown.
	Report time.Duration
	// Tests has the delays of the tests that the hub requests.
	Tests testrunner.Pace
}

func (p Pace) withDefaults() Pace {
	for value, standard := range map[*time.Duration]time.Duration{
		&p.RetryFirst: 100 * time.Millisecond, &p.RetryMax: 5 * time.Minute,
		&p.DisruptiveFirst: 15 * time.Second, &p.DisruptiveMax: time.Hour,
		&p.AmendFirst: time.Second, &p.AmendMax: 5 * time.Minute, &p.AmendQuiet: 10 * time.Minute,
		&p.Unwatched: time.Minute, &p.Forbidden: 2 * time.Minute,
		&p.SecondLook:  time.Second,
		&p.Handover:    2 * time.Second,
		&p.Patience:    3 * time.Second,
		&p.Reservation: 30 * time.Second,
		&p.Spread:      5 * time.Second,
		&p.Stuck:       15 * time.Minute, &p.Drain: 4 * time.Second, &p.Abandon: 10 * time.Second,
		&p.Report:           10 * time.Second,
		&p.Tests.FirstRetry: 15 * time.Second, &p.Tests.LaterRetries: time.Minute, &p.Tests.MaxRetry: 5 * time.Minute, &p.Tests.Sample: 30 * time.Second,
	} {
		if *value <= 0 {
			*value = standard
		}
	}
	return p
}

func (p Pace) ofHelm() helmrun.Pace {
	return helmrun.Pace{Timeout: p.Stuck, LongWait: p.Patience, Drain: p.Drain, Abandon: p.Abandon, Reservation: p.Reservation}
}
