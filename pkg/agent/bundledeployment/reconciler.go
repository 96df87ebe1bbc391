package bundledeployment

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"k8s.io/utils/clock"

	"github.com/rancher/fleet/pkg/agent/bundledeployment/copies"
	"github.com/rancher/fleet/pkg/agent/helmrun"
	"github.com/rancher/fleet/pkg/agent/pace"
	"github.com/rancher/fleet/pkg/agent/record"
	"github.com/rancher/fleet/pkg/agent/testrunner"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/backoff"
	"github.com/rancher/fleet/pkg/common/fair"
	"github.com/rancher/fleet/pkg/helmdeployer"
	"github.com/rancher/fleet/pkg/kube"
)

// DefaultWorkers is the default of Config.Workers.
const DefaultWorkers = 50

// Reconciler reconciles the BundleDeployments of one cluster.
type Reconciler struct {
	Config
	*shared

	helm       *helmrun.Runner
	limiter    *helmrun.Limiter
	safeguards *safeguardBuilder
	copies     *copies.Manager
	volumes    *volumeExpirer
	tests      *testrunner.Runner

	reporter  *reporter
	counter   *bundleCounter
	crashLogs *crashLogReader

	requeuer        *requeuer
	valuesWatches   *valuesWatches
	webhooks        *webhookWaits
	contents        contentCache
	initialReleases initialReleases
	// mayWorkOffline is set once the hub has had time to connect.
	mayWorkOffline atomic.Bool
	// unreadable has the argument of the last SetUnreadable.
	unreadable atomic.Pointer[[]string]
}

// shared is the state that the Reconciler has in common with its parts.
type shared struct {
	*Config
	queue     *kube.Queue
	records   *record.Store
	states    byName[state]
	leftovers leftovers
	current   atomic.Pointer[connection]
}

// session returns nil while the agent is not connected.
func (s *shared) session() *connection { return s.current.Load() }

// New returns a Reconciler that does nothing before Run.
func New(c Config) *Reconciler {
	c.Pace = c.Pace.withDefaults()
	c.Workers = cmp.Or(max(c.Workers, 0), DefaultWorkers)
	if c.Clock == nil {
		c.Clock = clock.RealClock{}
	}
	if c.Random == nil {
		c.Random = rand.Float64
	}
	for _, callback := range []*func(){&c.Synced, &c.ForgetNames, &c.Told, &c.LeftoversChanged, &c.HelmStarted} {
		if *callback == nil {
			*callback = func() {}
		}
	}
	r := &Reconciler{Config: c}
	r.shared = &shared{Config: &r.Config, records: record.NewStore(nil), leftovers: leftovers{wake: make(chan struct{}, 1)}}
	if c.Namespace != "" {
		r.records = record.NewStore(c.Local.Agent().CoreV1().Secrets(c.Namespace))
	}
	r.queue = kube.NewQueue("bundledeployments", 1, c.Pace.RetryFirst, c.Pace.RetryMax, r.reconcile)
	r.safeguards = &safeguardBuilder{shared: r.shared, contents: &r.contents}
	r.copies = copies.NewManager(c.Local, c.Access, c.Namespace)
	r.volumes = &volumeExpirer{shared: r.shared, safeguards: r.safeguards, spared: sparedVolumes{}}
	r.tests = &testrunner.Runner{Records: r.records, Clock: c.Clock, Pace: c.Pace.Tests, Requeue: r.queue.Add}
	r.reporter = &reporter{shared: r.shared}
	r.counter = &bundleCounter{shared: r.shared}
	r.crashLogs = &crashLogReader{local: c.Local}
	r.requeuer = &requeuer{shared: r.shared, counter: r.counter}
	r.webhooks = &webhookWaits{shared: r.shared}
	r.helm = &helmrun.Runner{Pace: c.Pace.ofHelm(), Clock: c.Clock, OnAbandon: c.Metrics.Stuck, Requeue: r.queue.Add}
	r.limiter = helmrun.NewLimiter(c.Workers, c.Pace.ofHelm(), r.requeuer.enqueueWithoutBackoff)
	r.valuesWatches = &valuesWatches{local: c.Local, enqueue: r.queue.Add, watches: map[helmdeployer.ValuesSource]*valuesWatch{}}
	return r
}

// Run returns when ctx is done and all reconciles have finished.
func (r *Reconciler) Run(ctx context.Context) {
	for failures := 1; !r.records.Loaded(); failures++ {
		if err := r.records.Load(ctx); err != nil {
			logrus.Warnf("No bundle is reconciled yet: %v", err)
			if pace.Sleep(ctx, r.Clock, backoff.Exponential{First: r.Pace.RetryFirst, Max: r.Pace.Unwatched}.Delay(failures)) != nil {
				return
			}
		}
	}
	if session := r.session(); session != nil {
		r.requeuer.enqueueAll(session, 0)
	}
	offline := time.AfterFunc(r.Pace.Spread, func() {
		if r.mayWorkOffline.Store(true); r.session() == nil {
			r.Look(r.records.Bundles(correctsOffline)...)
		}
	})
	defer offline.Stop()
	var running sync.WaitGroup
	running.Go(func() { pace.RepeatOn(ctx, r.Clock, r.leftovers.wake, nil, r.volumes.expireVolumes) })
	r.queue.Run(ctx)
	r.tests.Stop()
	running.Wait()
	r.valuesWatches.running.Wait()
	r.webhooks.running.Wait()
}

// Drifted requeues a bundle whose objects have changed, unless it is backing off after a failure.
func (r *Reconciler) Drifted(name string) {
	if r.states.get(name).failures == 0 {
		r.queue.Add(name)
	}
}

// Look requeues bundles.
func (r *Reconciler) Look(names ...string) {
	for _, name := range names {
		r.queue.Add(name)
	}
}

// Unknown returns the names that have no BundleDeployment in the cache. ok is false until the cache has synced.
func (r *Reconciler) Unknown(names []string) (unknown []string, ok bool) {
	session := r.session()
	if session == nil || !r.records.Loaded() {
		return nil, false
	}
	for _, name := range names {
		if session.get(name) == nil {
			unknown = append(unknown, name)
		}
	}
	return unknown, true
}

// bundle is the input of a step of a reconcile. Each step derives a new one.
type bundle struct {
	name string
	// session is nil while the hub is unreachable.
	session *connection
	// bd is nil if the cache does not have it. It is shared with the cache, and its status may be outdated.
	bd *fleet.BundleDeployment
	// pinned is set if bd was built from the record instead, because the hub is unreachable or its version is held.
	pinned bool
	// valuesSecrets are those of the BundleDeployment that pin has replaced. The record does not name them.
	valuesSecrets []helmdeployer.ValuesSource
	// agent is set for the agent's own bundle.
	agent bool
	// oldHub is set if the hub does not store status.running.
	oldHub bool
	// promised is set if the hub is known to record deletions.
	promised bool
	// origin identifies the current Cluster, if a step has read it.
	origin string
	// checkToken is that of the hub's last request for a check, as of the start of this step.
	checkToken string
	// status is the one to report.
	status fleet.BundleDeploymentStatus
	record record.Record
	state  state
	// applied is the release that an earlier step deployed or corrected.
	applied *helmdeployer.Release
	// done has the actions of the earlier steps.
	done action
}

func (b bundle) log() *logrus.Entry { return logrus.WithField("bundleDeployment", b.name) }

func (b bundle) owner() helmdeployer.Owner {
	owner := helmdeployer.OwnerOf(b.name, b.bd.Spec.Options, b.agent)
	if b.pinned {
		owner.ValuesSecrets = b.valuesSecrets
	}
	return owner
}

// result is the outcome of an action.
type result struct {
	// err is retried with the queue's backoff, unless it is an invalidError.
	err error
	// release is what was applied. With a failure, a later part of the deployment failed.
	release *helmdeployer.Release
	// failure is set if a Helm operation failed or was postponed.
	failure *failure
	// record replaces the bundle's record.
	record *record.Record
	// redeploy is set if the release must be deployed again.
	redeploy bool
	// kept is set if an uninstall has left the release as a leftover.
	kept bool
	// after requeues the bundle.
	after time.Duration
}

func (r *Reconciler) reconcile(ctx context.Context, name string) error {
	defer r.queue.Lend()() // the limiter decides how many run
	ctx, slot := r.limiter.NewSlot(fair.WithWorkspace(ctx, r.workspaceOf(name)))
	if err := slot.AwaitWorker(ctx); err != nil {
		return err
	}
	defer slot.ReleaseWorker()
	defer slot.Close()
	b := r.load(name)
	if b.session == nil && b.bd == nil {
		return nil // the next session requeues all bundles
	}
	b.state.workspace = fair.Workspace(ctx)
	finished, hold := r.beginQuarantine(b)
	defer finished()

	var errs []error
	for more := true; more; {
		b.checkToken = b.requestedCheck()
		o := r.observe(ctx, b, hold)
		tests := r.syncTests(ctx, o)
		d := decide(o)
		res := r.act(ctx, o, d)
		b = o.bundle
		b.status, b.state, b.done = nextStatus(o, d, res), nextState(o, d, res), o.done|d.action
		setTests(&b.status, o, tests)
		b.applied, b.record = cmp.Or(res.release, b.applied), *cmp.Or(res.record, &b.record)
		for _, after := range []time.Duration{o.pollAfter(), d.after, res.after} {
			if after > 0 {
				r.queue.AddAfter(name, after)
			}
		}
		errs = append(errs, o.driftErr, d.err)
		if !isInvalid(res.err) {
			errs = append(errs, res.err)
		}
		more = d.action&(correct|replacePods) != 0 || d.action&(adopt|copyResources|install|upgrade) != 0 && res.err == nil && res.failure == nil
		if !more {
			b.status.CrashLog = r.crashLogs.nextCrashLog(ctx, o, &b.status)
			r.startTests(&b.status, o)
			answerCheck(&b.status, o, cmp.Or(d.err, res.err))
		}
	}
	if b.checkIsDue() {
		r.queue.AddAfter(name, r.Pace.Unwatched)
	}
	slot.Close()
	return r.finish(ctx, b, errors.Join(errs...))
}

// workspaceOf returns the workspace of a bundle, or "" if this process has never seen its BundleDeployment.
func (r *Reconciler) workspaceOf(name string) string {
	if session := r.session(); session != nil {
		if bd := session.get(name); bd != nil {
			return bd.Labels[fleet.BundleNamespaceLabel]
		}
	}
	return r.states.get(name).workspace
}

// load returns the input of the first step.
func (r *Reconciler) load(name string) bundle {
	b := bundle{name: name, session: r.session(), record: r.records.Get(name), state: r.states.get(name)}
	if b.session == nil {
		if r.mayWorkOffline.Load() && correctsOffline(&b.record) {
			b = b.pin()
			b.status.AppliedDeploymentID, b.status.Release = b.record.Running.DeploymentID, b.record.Running.Release
		}
		return b
	}
	bd, reported := b.session.latest(name)
	if r.webhooks.hasReturned(name, bd) {
		b.state.failure.retryAt = time.Time{}
	}
	if bd == nil {
		return b
	}
	if reported != &bd.Status {
		r.queue.AddAfter(name, kube.RecentLife) // the hub may have lost that write
	}
	if b.state.uid != bd.UID {
		b.state = state{uid: bd.UID}
	}
	b.bd, b.agent, b.state.removal = bd, isAgent(bd, b.session), removalState{}
	b.status, b.oldHub = *cmp.Or(b.state.unsent, reported), b.session.dropsRunning.Load()
	b.status.ReportedFailure = reported.ReportedFailure
	b.promised = b.session.promises.Load()
	return b
}

// correctsOffline reports whether drift would be corrected if the hub were reachable. The agent's own bundle is redeployed
// instead, which needs the hub.
func correctsOffline(r *record.Record) bool {
	return r.Wanted.CorrectDrift.Enabled && !r.Wanted.Suspended && (r.Wanted.Held || r.Wanted.DeploymentID == r.Running.DeploymentID) &&
		r.Wanted.Attempted == "" && r.Running.Release != "" && !r.Running.Agent && !r.Running.Deleted && r.Removal.Cause == ""
}

// pin replaces the BundleDeployment by one that wants the running version.
func (b bundle) pin() bundle {
	if b.bd != nil && !b.pinned {
		b.valuesSecrets = helmdeployer.ValuesSecrets(b.bd.Spec.Options)
	}
	b.pinned, b.bd = true, &fleet.BundleDeployment{Spec: fleet.BundleDeploymentSpec{
		DeploymentID: b.record.Running.DeploymentID, Options: b.record.Running.Options, CorrectDrift: new(b.record.Wanted.CorrectDrift),
	}}
	b.bd.UID = b.record.Wanted.UID
	return b
}

func (r *Reconciler) act(ctx context.Context, o observation, d decision) result {
	if d.action != none {
		o.log().Debugf("%s: %s %s", d.action, d.reason, d.message)
	}
	switch d.action {
	case adopt:
		return r.adopt(ctx, o)
	case copyResources:
		return r.webhooks.attempt(ctx, o, func(ctx context.Context) result { return r.copyResources(ctx, o) })
	case install, upgrade:
		return r.webhooks.attempt(ctx, o, func(ctx context.Context) result { return r.deploy(ctx, o, d) })
	case correct:
		return r.correct(ctx, o)
	case pruneCopies:
		return r.pruneCopies(ctx, o)
	case uninstall:
		return r.uninstall(ctx, o, d)
	case keep:
		return r.keep(o, d)
	case replacePods:
		return r.replacePods(ctx, o)
	case awaitDependents, awaitSuccessor:
		return r.postponeUninstall(o, d)
	case awaitObjects:
		return awaitTermination(o)
	case quarantined:
		o.log().Warn(d.message)
	case suspend:
		if o.drift == nil && o.driftErr == nil {
			r.Monitor.Forget(o.name)
		}
	}
	return result{}
}

// finish reports the status, and stores the record and the state. The record comes second, so that one write also notes that
// the hub has the status. After a crash in between, the status leads to the release.
func (r *Reconciler) finish(ctx context.Context, b bundle, err error) error {
	if b.bd != nil && b.session != nil {
		var reportErr error
		b.state.unsent, reportErr = r.reporter.report(ctx, b)
		err = errors.Join(err, reportErr)
		if running := &b.record.Running; b.state.unsent == nil && running.DeploymentID != "" && !b.statusIsBehind(*running) {
			running.Reported = !b.session.dropsRunning.Load()
		}
		if b.record.Wanted.UID != "" {
			b.record.DependsOn = recordedDependencies(r.records, b.session, b.name)
		}
	}
	before := r.records.Get(b.name)
	recordErr := r.records.Save(ctx, b.name, b.record)
	if recordErr == nil && b.state.recordErr != nil {
		r.queue.Add(b.name) // removes the warning
	}
	b.state.recordErr, err = recordErr, errors.Join(err, recordErr)
	if before.Removal != b.record.Removal {
		r.LeftoversChanged()
	}
	if b.bd != nil && before.Wanted.UID != b.record.Wanted.UID {
		r.requeuer.enqueueDependents(b.bd)
	}
	b.state.lastErr = err
	if b.state.failures++; err == nil {
		b.state.failures = 0
	}
	if b.bd == nil && b.state.removal.finished && err == nil {
		r.states.delete(b.name)
		r.contents.setRunning(b.name, "")
	} else {
		r.states.set(b.name, b.state)
	}
	if b.bd == nil && (b.done&(uninstall|keep) != 0 || len(before.Terminating) != len(b.record.Terminating)) {
		r.Look(beingRemoved(r.records, b.session, before.DependsOn)...) // they may be waiting for this one
	}
	r.requeueHandovers(b, before)
	if b.bd == nil && b.done&(uninstall|keep) != 0 && err == nil {
		r.counter.notifyRemoved(ctx, b.session)
	}
	return err
}
