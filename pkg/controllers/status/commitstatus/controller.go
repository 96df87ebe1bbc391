// Package commitstatus posts one status for each commit of a GitRepo to its Git host, and owns status.commitStatus. It runs in
// the controller's default shard, which unlike gitjob knows the connection state of all Clusters.
package commitstatus

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	coordination "github.com/rancher/wrangler/v3/pkg/generated/controllers/coordination.k8s.io/v1"
	corecontrollers "github.com/rancher/wrangler/v3/pkg/generated/controllers/core/v1"
	"github.com/sirupsen/logrus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/record"
	"k8s.io/utils/clock"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/policy"
	"github.com/rancher/fleet/pkg/common/backoff"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/common/httptransport"
	"github.com/rancher/fleet/pkg/common/safetext"
	fleetv1 "github.com/rancher/fleet/pkg/generated/controllers/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/source/git"
	"github.com/rancher/fleet/pkg/source/origins"
	"github.com/rancher/fleet/pkg/status/problem"
)

const (
	queueName        = "commit-status"
	reasonPostFailed = "CommitStatusFailed"
	// pace batches changes. recheck finds what no watch reports: timeouts, and changes to Secrets and Policies.
	pace, recheck = time.Second, 10 * time.Second
)

var retryBackoff = backoff.Exponential{First: 5 * time.Second, Max: 15 * time.Minute}

// Deps are the controller's clients and settings.
type Deps struct {
	GitRepos fleetv1.GitRepoController
	Bundles  fleetv1.BundleController
	Secrets  corecontrollers.SecretCache
	// ConfigMaps and Leases are those of SystemNamespace.
	ConfigMaps      corecontrollers.ConfigMapController
	Leases          coordination.LeaseClient
	SystemNamespace string
	Lookup          problem.Lookup
	Rules           func(namespace string) (policy.Rules, error)
	Events          record.EventRecorder
	Clock           clock.PassiveClock
	// HubUID tells this hub's statuses from those of others that deploy the same repository.
	HubUID string
}

type handler struct {
	Deps
	git   git.Client
	queue *kube.Queue
	// states maps keys to a *state, which only the worker of that key uses.
	states sync.Map
}

// state starts from a GitRepo's status and is then ahead of it, so that a stale cache or a failed write repeats no post.
type state struct {
	uid    types.UID
	host   host
	posted fleet.PostedCommitStatus
	// want has had its commit and state since wantedAt.
	want                        result
	wantedAt, postedAt, retryAt time.Time
	failures                    int
	// err is the result of the last post.
	err error
}

// Register adds the watches, and returns the function that runs the workers.
func Register(ctx context.Context, deps Deps) func(context.Context) {
	h := newHandler(deps)
	kube.WatchChanges(ctx, queueName, func(old, now *fleet.GitRepo) { h.enqueue(cmp.Or(now, old)) }, deps.GitRepos)
	kube.WatchChanges(ctx, queueName, func(old, now *fleet.Bundle) {
		b := cmp.Or(now, old)
		if repo, err := deps.GitRepos.Cache().Get(b.Namespace, problem.RepoOf(b)); err == nil {
			h.enqueue(repo)
		}
	}, deps.Bundles)
	return h.queue.Run
}

func newHandler(deps Deps) *handler {
	h := &handler{Deps: deps}
	h.queue = kube.NewQueue(queueName, 1, pace, time.Minute, h.reconcile)
	return h
}

func (h *handler) enqueue(repo *fleet.GitRepo) {
	if repo.Spec.CommitStatus != nil || repo.Status.CommitStatus != nil {
		h.queue.AddAfter(repo.Namespace+"/"+repo.Name, pace)
	}
}

func (h *handler) reconcile(ctx context.Context, key string) error {
	namespace, name, _ := strings.Cut(key, "/")
	repo, err := kube.Optional(h.GitRepos.Cache().Get(namespace, name))
	if repo == nil || repo.DeletionTimestamp != nil {
		h.states.Delete(key)
		return err
	}
	if repo.Spec.CommitStatus == nil {
		h.states.Delete(key)
		return h.writeStatus(repo, nil)
	}
	s, message := h.stateOf(key, repo), ""
	wait, err := h.sync(ctx, s, repo)
	if err != nil {
		message = safetext.StableError(safetext.ReplaceURLCredentials(err.Error(), ""), conditions.MaxMessage)
	}
	if message != "" && message != s.posted.Error {
		h.Events.Event(repo, corev1.EventTypeWarning, reasonPostFailed, message)
	}
	s.posted.Error = message
	h.queue.AddAfter(key, wait)
	if s.posted == (fleet.PostedCommitStatus{}) {
		return h.writeStatus(repo, nil)
	}
	return h.writeStatus(repo, new(s.posted))
}

func (h *handler) stateOf(key string, repo *fleet.GitRepo) *state {
	if stored, ok := h.states.Load(key); ok && stored.(*state).uid == repo.UID {
		return stored.(*state)
	}
	s := &state{uid: repo.UID, posted: *cmp.Or(repo.Status.CommitStatus, &fleet.PostedCommitStatus{}), postedAt: h.Clock.Now()}
	h.states.Store(key, s)
	return s
}

// sync posts the current result if it is due. It returns when to check again, and why the Git host is not up to date.
func (h *handler) sync(ctx context.Context, s *state, repo *fleet.GitRepo) (time.Duration, error) {
	if err := h.configure(s, repo); err != nil {
		return recheck, err
	}
	selector, now := labels.SelectorFromSet(labels.Set{fleet.RepoLabel: repo.Name}), h.Clock.Now()
	bundles, err := h.Bundles.Cache().List(repo.Namespace, selector)
	if err != nil {
		return recheck, err
	}
	want := h.evaluate(repo, bundles, s.posted, now)
	if want.commit != s.want.commit || want.state != s.want.state {
		s.wantedAt = now
	}
	if want.commit != "" && want.commit != s.want.commit && httptransport.RetryAfter(s.err) == 0 {
		s.failures, s.retryAt = 0, time.Time{} // the host may have rejected only the previous commit
	}
	s.want = want
	name, posted := cmp.Or(repo.Spec.CommitStatus.Context, fmt.Sprintf("fleet/%.8s/%s/%s", h.HubUID, repo.Namespace, repo.Name)), s.posted
	if posted.Context != name {
		posted = fleet.PostedCommitStatus{}
	}
	at, needed := postAt(want, s.wantedAt, posted, s.postedAt)
	if !needed {
		s.err = nil
		return recheck, nil
	}
	if left := max(at.Sub(now), s.retryAt.Sub(now)); left > 0 {
		return min(left, recheck), s.err
	}
	defer h.queue.Lend()() // a slow Git host delays no other GitRepo
	if want.state != statePending && (want.commit != posted.Commit || want.state != posted.State) {
		// The cache may still have the Bundles of the previous commit.
		if live, err := h.liveBundles(repo, selector); err != nil || h.evaluate(repo, live, s.posted, now).state != want.state {
			return pace, cmp.Or(err, s.err)
		}
	}
	if s.err = h.postToOrigin(ctx, s, repo.Namespace, name); s.err != nil {
		s.failures++
		s.retryAt = h.Clock.Now().Add(max(retryBackoff.Delay(s.failures), httptransport.RetryAfter(s.err)))
		return pace, s.err
	}
	s.failures = 0
	return recheck, nil
}

func (h *handler) configure(s *state, repo *fleet.GitRepo) error {
	rules, err := h.Rules(repo.Namespace)
	if err != nil {
		return err
	}
	to, err := resolve(repo.Spec, rules, func(name string) *corev1.Secret {
		secret, _ := kube.Optional(h.Secrets.Get(repo.Namespace, name)) // a cache has no other error
		return secret
	}, kube.RancherCA(h.Secrets))
	if err == nil && to.defaultSecret != "" {
		err = h.originsOf(repo.Namespace, to).CheckCached(to.origin)
	}
	if err != nil || reflect.DeepEqual(to, s.host) {
		return err
	}
	if s.host.statuses != "" && s.host.statuses != to.statuses {
		s.posted = fleet.PostedCommitStatus{}
	}
	s.host, s.err, s.failures, s.retryAt = to, nil, 0, time.Time{}
	return nil
}

func (h *handler) evaluate(repo *fleet.GitRepo, bundles []*fleet.Bundle, posted fleet.PostedCommitStatus, now time.Time) result {
	return evaluate(repo, slices.DeleteFunc(bundles, func(b *fleet.Bundle) bool {
		return b.DeletionTimestamp != nil || problem.RepoOf(b) != repo.Name
	}), h.Lookup, posted, now)
}

func (h *handler) liveBundles(repo *fleet.GitRepo, selector labels.Selector) (bundles []*fleet.Bundle, err error) {
	list, err := h.Bundles.List(repo.Namespace, metav1.ListOptions{LabelSelector: selector.String()})
	if err != nil {
		return nil, fmt.Errorf("listing the Bundles: %w", err)
	}
	for i := range list.Items {
		bundles = append(bundles, &list.Items[i])
	}
	return bundles, nil
}

func (h *handler) originsOf(workspace string, to host) origins.Record {
	record := origins.Record{
		ConfigMaps: h.ConfigMaps, Leases: h.Leases, SystemNamespace: h.SystemNamespace, Workspace: workspace, Secret: to.defaultSecret,
		Field: "spec.commitStatus.secretRef",
	}
	if to.usesToken {
		return record.OfToken()
	}
	return record
}

// postToOrigin makes the first server that accepts a default Secret its origin, as a sync does. No sync of a public repository would.
func (h *handler) postToOrigin(ctx context.Context, s *state, workspace, name string) error {
	known := h.originsOf(workspace, s.host)
	if s.host.defaultSecret == "" || known.Has(s.host.origin) {
		return h.post(ctx, s, name)
	}
	if err := known.CheckLive(s.host.origin); err != nil {
		return err
	}
	if err := h.post(ctx, s, name); err != nil {
		return err
	}
	// Another attempt would repeat the status. The next post records the origin instead.
	if err := known.Add(s.host.origin, false); err != nil {
		logrus.Warnf("Failed to record the server of a commit status in workspace %s: %v", workspace, err)
	}
	return nil
}

// post also closes a pending status that will get no result. It tries that only once the new status is accepted, and ignores
// a failure: after a forced push, the host may no longer have the commit.
func (h *handler) post(ctx context.Context, s *state, name string) error {
	if err := s.host.post(ctx, &h.git, name, s.want); err != nil {
		return err
	}
	if old := s.posted; old.Commit != s.want.commit || old.Context != name {
		s.posted.Posts = 0
		if old.State == statePending {
			if err := s.host.post(ctx, &h.git, old.Context, result{old.Commit, stateError, fmt.Sprintf("superseded by %.12s", s.want.commit)}); err != nil {
				logrus.Warnf("Failed to close the pending status %s of commit %s: %v", old.Context, old.Commit, err)
			}
		}
	}
	s.posted = fleet.PostedCommitStatus{Commit: s.want.commit, State: s.want.state, Description: s.want.description, Context: name, Posts: s.posted.Posts + 1}
	s.postedAt = h.Clock.Now()
	return nil
}

func (h *handler) writeStatus(repo *fleet.GitRepo, posted *fleet.PostedCommitStatus) error {
	if reflect.DeepEqual(repo.Status.CommitStatus, posted) {
		return nil // saves copying a large status
	}
	_, err := kube.UpdateStatus(h.GitRepos, repo, func(r *fleet.GitRepo) *fleet.GitRepoStatus { return &r.Status },
		func(status *fleet.GitRepoStatus) { status.CommitStatus = posted })
	return err
}
