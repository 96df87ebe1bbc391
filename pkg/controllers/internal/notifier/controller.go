// Package notifier sends the problems of a namespace to its Notifiers. It compares what is wrong now with what each receiver
// was told, so a restart repeats nothing. It runs only in the default shard, which caches the objects of all shards.
package notifier

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	corecontrollers "github.com/rancher/wrangler/v3/pkg/generated/controllers/core/v1"
	"github.com/sirupsen/logrus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	fleetv1 "github.com/rancher/fleet/pkg/generated/controllers/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/backoff"
	"github.com/rancher/fleet/pkg/internal/httptransport"
	"github.com/rancher/fleet/pkg/internal/problem"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/policy"
)

const queueName = "notifier"

// Reasons of a Notifier's Ready condition.
const (
	reasonConfigured    = "Configured"
	reasonInvalidSpec   = "InvalidSpec"
	reasonInvalidSecret = "InvalidSecret"
	reasonSendFailed    = "SendFailed"
)

const (
	// pace batches changes, and is the shortest time between two messages of a Notifier.
	pace = time.Second
	// recheck finds what no watch reports: timeouts, and changes to Secrets, Policies and BundleDeployments. Watching those
	// would cost every hub, with or without a Notifier.
	recheck    = 10 * time.Second
	maxRequest = 64
)

var retryBackoff = backoff.Exponential{First: 2 * time.Second, Max: 5 * time.Minute}

// Deps are the controller's clients and settings.
type Deps struct {
	Notifiers fleetv1.NotifierController
	GitRepos  fleetv1.GitRepoController
	HelmOps   fleetv1.HelmOpController
	Bundles   fleetv1.BundleController
	Clusters  fleetv1.ClusterController
	Secrets   corecontrollers.SecretCache
	Lookup    problem.Lookup
	Rules     func(namespace string) (policy.Rules, error)
	Heartbeat func() time.Duration
	Clock     clock.PassiveClock
}

type handler struct {
	Deps
	queue *kube.Queue
	// states maps keys to a *state, which only the worker of that key uses.
	states sync.Map
}

// state starts from a Notifier's status and is then ahead of it, so that a stale cache or a failed write repeats no message.
type state struct {
	*tracker
	uid      types.UID
	receiver receiver
	lastSent *metav1.Time
	lastTest *fleet.NotifierTest
	// outbox is retried until the receiver accepts it, even if its problem ends meanwhile.
	outbox   *batch
	message  message
	err      error
	failures int
	sendAt   time.Time
}

// Register adds the watches, and returns the function that runs the workers.
func Register(ctx context.Context, deps Deps) func(context.Context) {
	h := newHandler(deps)
	// Bundles and Clusters change often, so a hub that has no Notifier does not watch them.
	watchFleet := sync.OnceFunc(func() {
		kube.WatchChanges(ctx, queueName, func(old, now *fleet.Bundle) { h.enqueue(cmp.Or(now, old).Namespace) }, deps.Bundles)
		kube.WatchChanges(ctx, queueName, func(old, now *fleet.Cluster) {
			if old != nil && now != nil && (!maps.Equal(old.Labels, now.Labels) || !slices.Equal(problem.Cluster(old).Problems, problem.Cluster(now).Problems)) {
				h.enqueue(now.Namespace)
			}
		}, deps.Clusters)
	})
	kube.WatchChanges(ctx, queueName, func(old, now *fleet.Notifier) {
		watchFleet()
		n := cmp.Or(now, old)
		h.queue.Add(n.Namespace + "/" + n.Name)
	}, deps.Notifiers)
	kube.WatchChanges(ctx, queueName, func(old, now *fleet.GitRepo) { h.enqueue(cmp.Or(now, old).Namespace) }, deps.GitRepos)
	kube.WatchChanges(ctx, queueName, func(old, now *fleet.HelmOp) { h.enqueue(cmp.Or(now, old).Namespace) }, deps.HelmOps)
	return h.queue.Run
}

func newHandler(deps Deps) *handler {
	h := &handler{Deps: deps}
	h.queue = kube.NewQueue(queueName, 1, pace, time.Minute, h.reconcile)
	return h
}

func (h *handler) enqueue(namespace string) {
	notifiers, _ := h.Notifiers.Cache().List(namespace, labels.Everything()) // a cache cannot fail to list everything
	for _, n := range notifiers {
		h.queue.AddAfter(n.Namespace+"/"+n.Name, pace)
	}
}

func (h *handler) reconcile(ctx context.Context, key string) error {
	namespace, name, _ := strings.Cut(key, "/")
	n, err := kube.Optional(h.Notifiers.Cache().Get(namespace, name))
	if n == nil || n.DeletionTimestamp != nil {
		h.states.Delete(key)
		return err
	}
	s := h.stateOf(key, n)
	to, selector, reason, invalid := h.configure(n)
	if to != s.receiver {
		s.receiver, s.err, s.failures, s.sendAt = to, nil, 0, time.Time{}
	}
	if request := n.Annotations[fleet.NotifierTestAnnotation]; request != "" && len(request) <= maxRequest && (s.lastTest == nil || s.lastTest.Request != request) {
		h.test(ctx, s, n, request, invalid)
	}
	if invalid == nil {
		now := h.Clock.Now()
		objects, err := h.observe(namespace, selector, now)
		if err != nil {
			return err
		}
		s.update(objects, h.Heartbeat(), now)
		h.deliver(ctx, s, n, now)
		reason = reasonSendFailed
	}
	h.queue.AddAfter(key, s.wait(h.Clock.Now()))
	return h.writeStatus(n, s, reason, cmp.Or(invalid, s.err))
}

func (h *handler) stateOf(key string, n *fleet.Notifier) *state {
	if stored, ok := h.states.Load(key); ok && stored.(*state).uid == n.UID {
		return stored.(*state)
	}
	s := &state{tracker: newTracker(n.Status.Reported), uid: n.UID, lastSent: n.Status.LastSentTime, lastTest: n.Status.LastTest}
	h.states.Store(key, s)
	return s
}

func (h *handler) test(ctx context.Context, s *state, n *fleet.Notifier, request string, err error) {
	if err == nil {
		err = h.send(ctx, s, sample(n, h.Clock.Now()))
	}
	s.lastTest = &fleet.NotifierTest{Request: request}
	if err != nil {
		s.lastTest.Error = printable(err.Error())
	} else {
		s.sendAt = time.Time{} // the receiver works, so the outbox need not wait
	}
}

// deliver sends at most one message.
func (h *handler) deliver(ctx context.Context, s *state, n *fleet.Notifier, now time.Time) {
	for s.outbox == nil {
		b := s.next(now)
		if b == nil {
			return
		}
		if s.message = compose(b, n.Namespace, now); n.Spec.Severity == severityError && s.message.Severity != severityError {
			s.done(b, now)
		} else {
			s.outbox = b
		}
	}
	if now.Before(s.sendAt) {
		return
	}
	if err := h.send(ctx, s, s.message); err != nil {
		s.failures++
		s.sendAt = h.Clock.Now().Add(max(retryBackoff.Delay(s.failures), httptransport.RetryAfter(err)))
		logrus.WithField("notifier", n.Namespace+"/"+n.Name).Warnf("Failed to send a notification, retrying: %v", err)
		return
	}
	s.done(s.outbox, now)
	s.outbox, s.sendAt = nil, h.Clock.Now().Add(pace)
}

// send gives its worker back to the queue while it waits, so that a slow receiver delays no other Notifier.
func (h *handler) send(ctx context.Context, s *state, m message) error {
	defer h.queue.Lend()()
	if s.err = s.receiver.send(ctx, m); s.err == nil {
		s.failures, s.lastSent = 0, new(metav1.NewTime(h.Clock.Now()).Rfc3339Copy())
	}
	return s.err
}

// wait returns the time until the next reconcile.
func (s *state) wait(now time.Time) time.Duration {
	wait := recheck
	if s.outbox != nil {
		return max(min(wait, s.sendAt.Sub(now)), pace)
	}
	for _, b := range s.batches {
		if !b.held {
			wait = min(wait, b.last.Add(b.quiet).Sub(now))
		}
	}
	return max(wait, pace)
}

func (h *handler) writeStatus(n *fleet.Notifier, s *state, reason string, failure error) error {
	reported := s.stored()
	_, err := kube.UpdateStatusOf(h.Notifiers, n, func(n *fleet.Notifier) *fleet.NotifierStatus { return &n.Status }, func(status *fleet.NotifierStatus) {
		status.ObservedGeneration, status.Reported, status.LastSentTime, status.LastTest = n.Generation, reported, s.lastSent, s.lastTest
		if failure != nil {
			conditions.SetCondition(&status.Conditions, "Ready", corev1.ConditionFalse, reason, failure.Error(), h.Clock.Now())
		} else {
			conditions.SetCondition(&status.Conditions, "Ready", corev1.ConditionTrue, reasonConfigured, "", h.Clock.Now())
		}
	})
	return err
}
