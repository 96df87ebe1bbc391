package clusterimport

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rancher/wrangler/v3/pkg/kv"
	"github.com/sirupsen/logrus"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/rancher/fleet/pkg/agentmanifest"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/desired"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/kube/clientfactory"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
)

// staleCacheDelay is when a Cluster is requeued if the cache lacks this controller's last write.
const staleCacheDelay = 500 * time.Millisecond

// errTimeout is the cause of a reconcile that exceeded importTimeout.
var errTimeout = errors.New("the import timed out")

// state is the observed state of a Cluster, with the plan for it. apply updates the plan with what it finds downstream.
type state struct {
	facts
	plan
	// applied is set once all calls to the downstream cluster have succeeded.
	applied bool
}

// reconcile reconciles one Cluster. It runs in the import queue, so that a slow downstream cluster blocks no shared worker.
func (h *handler) reconcile(ctx context.Context, key string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, h.timeout, errTimeout)
	defer cancel()
	cluster, err := h.Clusters.Cache().Get(kv.RSplit(key, "/"))
	if err != nil {
		return kube.IgnoreNotFound(err)
	}
	if h.recent.IsBehind(cluster) {
		h.queue.AddAfter(key, staleCacheDelay) // the event of our own write need not feed the queue
		return nil
	}
	f, err := h.observe(cluster)
	if err != nil {
		return err
	}
	f.lifetimes = lifetimesOf(f)
	p := decide(f)
	if p.action == install && p.reason == whyAccountGone {
		// The cache may not have seen a new account yet, and importing again would revoke it.
		live := func(namespace, name string) (*corev1.ServiceAccount, error) {
			return h.Accounts.Get(namespace, name, metav1.GetOptions{})
		}
		if f.accountLives, err = h.accountLives(cluster, f.record, live); err != nil {
			return err
		}
		p = decide(f)
	}
	for _, wait := range []time.Duration{p.again, nextExpiryChange(f)} {
		if wait > 0 {
			h.queue.AddAfter(key, wait)
		}
	}

	s := &state{facts: f, plan: p}
	generator := desired.Generator[*fleet.Cluster, *state, fleet.ClusterStatus]{
		Owners: h.Clusters, Status: kube.ClusterStatus, Generate: generate,
		Observe: func(*fleet.Cluster) (*state, error) { return s, nil },
	}
	if p.action == nothing || p.action == await || p.action == confirm {
		return generator.Reconcile(ctx, cluster) // only the status changes
	}
	generator.Recent = h.recent
	generator.Apply = func(s *state, objs []runtime.Object) error { return h.apply(ctx, s, objs) }
	if err = generator.Reconcile(ctx, cluster); s.applied && err != nil {
		err = hubError(err)
	} else if s.applied && (s.action == install || s.action == inspect) {
		h.ended("")
	}
	return h.reportFailure(ctx, f, p.action, err)
}

// generate returns the agent's objects for the downstream cluster if an import is due, and the Cluster's status.
func generate(s *state, status fleet.ClusterStatus) (objs []runtime.Object, _ fleet.ClusterStatus, err error) {
	switch s.action {
	case install, inspect:
		objs, err = agentObjects(s.facts)
		status.AgentDeployedGeneration, status.AgentConfigChanged = new(s.cluster.Spec.RedeployAgentGeneration), false
		// Clients of upstream Fleet expect the migration flags.
		status.AgentMigrated, status.CattleNamespaceMigrated, status.AgentNamespaceMigrated = true, true, true
		status.APIServerURL, status.APIServerCAHash = s.target.serverURL, caHash(s.target.serverCA)
		status.AgentTLSMode, status.GarbageCollectionInterval = s.config.AgentTLSMode, nil
		if interval := s.config.GarbageCollectionInterval; interval.Duration != 0 {
			status.GarbageCollectionInterval = &interval
		}
		setImported(&status, s.facts, metav1.ConditionTrue, reasonImported, "")
	case confirm:
		setImported(&status, s.facts, metav1.ConditionTrue, reasonImported, "")
	case await:
		setImported(&status, s.facts, metav1.ConditionFalse, s.reason, s.message)
	case teardown:
		status.Agent, status.AgentDeployedGeneration, status.AgentConfigChanged = fleet.AgentStatus{}, nil, false
		setImported(&status, s.facts, metav1.ConditionFalse, reasonTornDown, "bootstrap.localAgentDisabled is set; "+s.message)
	case nothing:
		// Before the first import, the expiry dates wait for its status write.
		if begun := s.imported || !s.record.Time.IsZero(); begun && s.lifetimes != nil || withoutKubeconfig(s.cluster) {
			setExpiryDates(&status, s.facts)
		}
	}
	return objs, status, err
}

func setImported(status *fleet.ClusterStatus, f facts, value metav1.ConditionStatus, reason, message string) {
	conditions.SetCondition(&status.Conditions, fleet.ClusterConditionImported, value, reason, message, f.now)
	setExpiryDates(status, f)
}

func agentObjects(f facts) ([]runtime.Object, error) {
	scheduling, err := agentmanifest.Scheduling(f.options)
	if err != nil {
		return nil, err
	}
	cm, err := agentmanifest.ConfigMap(f.options.Namespace, agentmanifest.AgentConfig{
		Labels:                    f.cluster.Labels,
		ClientID:                  f.cluster.Spec.ClientID,
		AgentTLSMode:              f.config.AgentTLSMode,
		GarbageCollectionInterval: f.config.GarbageCollectionInterval.Duration,
	})
	if err != nil {
		return nil, err
	}
	objects, err := agentmanifest.Objects(f.options)
	if err != nil {
		return nil, err
	}
	return append(append(scheduling, cm), objects...), nil
}

// apply carries out the plan on the downstream cluster.
func (h *handler) apply(ctx context.Context, s *state, objs []runtime.Object) error {
	d, err := h.connect(s.facts)
	if err != nil {
		return err
	}
	defer d.Close()
	switch s.action {
	case install:
		err = h.install(ctx, d, s, objs)
	case inspect:
		err = h.inspect(ctx, d, s)
	case refresh:
		err = h.refresh(ctx, d, s)
	case prune:
		err = h.prune(ctx, d, s.facts)
	case teardown:
		s.message, err = h.teardown(ctx, d, s.facts)
	}
	s.applied, s.now = err == nil, h.Clock.Now()
	return err
}

// reinstall turns a check into a full import, because the kubeconfig leads to a cluster without this agent.
func (h *handler) reinstall(ctx context.Context, d *clientfactory.Downstream, s *state) error {
	objs, err := agentObjects(s.facts)
	if err != nil {
		return &importError{reason: reasonBadOptions, final: true, err: err}
	}
	s.action, s.fresh = install, true
	return h.install(ctx, d, s, objs)
}

// install puts the agent there: first its own import account, then the record of this import, by which the agent's
// request will be known, then the mark on the agent's namespace, then the objects, at last the secret that sets the agent
// going. The record comes before the mark: whom a mark names is believed as long as that one's record leads there.
func (h *handler) install(ctx context.Context, d *clientfactory.Downstream, s *state, objs []runtime.Object) error {
	f, p := s.facts, s.plan
	if refused(f.cluster) || h.replacesToken(f, p) {
		// A look costs less than a token, and a cluster that cannot be reached keeps what its agent was given.
		if _, err := h.visit(ctx, d, f); err != nil {
			return err
		}
	}
	bootstrap, token, err := h.bootstrapFor(f, p)
	if err != nil {
		return hubError(err)
	}
	if bootstrap == nil {
		return h.awaitToken(s) // an event of the token requeues the Cluster
	}
	found, err := h.visit(ctx, d, f)
	if err != nil {
		return err
	}
	claims, err := registration.ParseClaims(bootstrap.Token)
	if err != nil {
		return hubError(fmt.Errorf("reading the import token of %s: %w", token.Name, err))
	}
	if f, err = h.begin(f, nextRecord(f, p, string(token.UID), claims.AccountUID, found)); err != nil {
		return hubError(err)
	}
	if err := h.deploy(ctx, d, f, found, objs, *bootstrap); err != nil {
		return err
	}
	h.stopWaiting(f.cluster)
	logrus.WithFields(logrus.Fields{"cluster": f.cluster.Namespace + "/" + f.cluster.Name, "reason": p.reason, "namespace": f.options.Namespace}).Info("Agent deployed")
	return nil
}

// inspect looks where a changed kubeconfig leads. The same cluster with its agent in place needs nothing but the note;
// another cluster, or one without the agent, is imported.
func (h *handler) inspect(ctx context.Context, d *clientfactory.Downstream, s *state) error {
	f := s.facts
	found, err := h.visit(ctx, d, f)
	if err != nil {
		return err
	}
	_, err = d.Clients.AppsV1().Deployments(f.options.Namespace).Get(ctx, names.AgentDeployment, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("reading the agent's Deployment: %w", err)
	}
	if found.place.clusterUID != f.record.ClusterUID || err != nil {
		return h.reinstall(ctx, d, s)
	}
	record := f.record
	record.Kubeconfig = digest(f.secret.Data[keyKubeconfig])
	return hubError(h.writeRecord(f.cluster, record))
}
