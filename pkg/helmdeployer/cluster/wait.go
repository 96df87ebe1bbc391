package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"helm.sh/helm/v3/pkg/kube"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/discovery"

	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

const (
	// establishTimeout is how long a definition may take until its kind is served.
	establishTimeout = time.Minute
	// goneTimeout is how long an object may take to go.
	goneTimeout = time.Minute
	readyPeriod = time.Second
	soonPeriod  = 50 * time.Millisecond
	// maxNamed is how many objects an error names.
	maxNamed = 5
	// notReady is the For of a wait for readiness.
	notReady = "not ready"
)

// goals are what a progress message calls the opposite of a TimedOutError's For.
var goals = map[string]string{notReady: "become ready", "not deleted": "be deleted", "not served": "be served", "not created": "be accepted"}

// TimedOutError says what a wait has not seen in its time.
type TimedOutError struct {
	After time.Duration
	// For is what was waited for, Missing what did not come.
	For     string
	Missing []string
}

func (e *TimedOutError) Error() string {
	return fmt.Sprintf("timed out waiting for the condition: %s after %s: %s", e.For, e.After, joinFirst(e.Missing))
}

func joinFirst(names []string) string {
	if len(names) > maxNamed {
		names = append(slices.Clone(names[:maxNamed]), fmt.Sprintf("%d more", len(names)-maxNamed))
	}
	return strings.Join(names, ", ")
}

// Wait waits until objects are ready.
func (c *Client) Wait(resources kube.ResourceList, timeout time.Duration) error {
	return c.ready(resources, timeout, nil)
}

// WaitWithJobs waits until objects are ready, and Jobs have succeeded or are suspended.
func (c *Client) WaitWithJobs(resources kube.ResourceList, timeout time.Duration) error {
	var watches sync.WaitGroup
	defer watches.Wait()
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	results := map[*resource.Info]chan error{}
	for _, info := range resources {
		if idOf(info).GroupKind != jobKind {
			continue
		}
		job, result := c.newRun(info, true), make(chan error, 1)
		results[info] = result
		if job.finished {
			result <- job.failure
			continue
		}
		watches.Go(func() {
			if job.wait(ctx); !job.finished {
				return
			}
			if job.failure != nil {
				c.disrupted.Store(true) // if the Job is removed, every retry runs it again
			}
			result <- job.failure
		})
	}
	return c.ready(resources, timeout, results)
}

// ready waits for the result of each object in jobs, and for the readiness of the others.
func (c *Client) ready(resources kube.ResourceList, timeout time.Duration, jobs map[*resource.Info]chan error) error {
	checker := kube.NewReadyChecker(c.identity.Kube, c.Log, kube.PausedAsReady(true))
	stuck := map[*resource.Info]error{}
	err := c.await(notReady, resources, timeout, readyPeriod, func(ctx context.Context, info *resource.Info) (bool, error) {
		if result, isJob := jobs[info]; isJob {
			select {
			case err := <-result:
				return err == nil, err
			default:
				return false, nil
			}
		}
		ready, err := checker.IsReady(ctx, info)
		if err != nil && isTransient(err) {
			return false, nil
		}
		if ready {
			delete(stuck, info)
		} else if err == nil && idOf(info).GroupKind == statefulSetKind {
			advice, err := c.replaceStuckPods(info)
			if err == nil && advice != "" {
				err = errors.New(advice)
			}
			stuck[info] = err
		}
		return ready || err == nil && c.isIdle(ctx, info), err
	})
	for _, info := range resources {
		if err != nil && stuck[info] != nil {
			return fmt.Errorf("%w; %w", err, stuck[info])
		}
	}
	return err
}

// WaitForDelete waits until objects are gone.
func (c *Client) WaitForDelete(resources kube.ResourceList, timeout time.Duration) error {
	if timeout <= 0 {
		timeout = HookTimeout
	}
	resources = resources.Filter(func(info *resource.Info) bool { return !c.spared[info] })
	return c.await("not deleted", resources, timeout, 4*soonPeriod, func(_ context.Context, info *resource.Info) (bool, error) {
		object, err := Live(info)
		if err != nil && !isTransient(err) {
			return false, err
		}
		return err == nil && object == nil, nil
	})
}

// WatchUntilReady waits until the Jobs and Pods of a hook were seen to succeed.
func (c *Client) WatchUntilReady(resources kube.ResourceList, timeout time.Duration) (err error) {
	defer func() { c.hookErr.Store(new(err)) }()
	if timeout <= 0 {
		timeout = HookTimeout
	}
	defer Waiting(c.ctx)()
	report := progress(c.ctx)
	message := "waiting for hook " + joinFirst(named(resources))
	report(message)
	defer report("")
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	for _, info := range resources.Filter(runsOnce) {
		hook, causes := c.newRun(info, false), c.newCauses()
		hookCtx, stopReports := context.WithCancel(ctx)
		var reports sync.WaitGroup
		reports.Go(func() { causes.reportUntil(hookCtx, report, message, kube.ResourceList{info}) })
		hook.wait(hookCtx)
		stopReports()
		reports.Wait()
		switch {
		case hook.failure != nil:
			return causes.addToFailure(hook.failure, info)
		case hook.finished:
			continue
		case c.ctx.Err() != nil:
			return c.ctx.Err()
		}
		timedOut := &TimedOutError{After: timeout, For: "hook not done", Missing: []string{describe(info)}}
		if hook.readErr != nil {
			return fmt.Errorf("%w; it cannot be read: %s", timedOut, hook.readErr.Error())
		}
		return causes.addToTimeout(timedOut, kube.ResourceList{info})
	}
	return c.ctx.Err()
}

// await looks at all objects until each was as wanted once; which are not yet is known at every moment.
func (c *Client) await(what string, resources kube.ResourceList, timeout, period time.Duration, done func(context.Context, *resource.Info) (bool, error)) error {
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	defer Waiting(c.ctx)()
	report := progress(c.ctx)
	defer report("")
	var causes *causes
	if what == notReady {
		causes = c.newCauses()
	}
	left := resources
	err := wait.PollUntilContextCancel(ctx, period, true, func(ctx context.Context) (bool, error) {
		var missing kube.ResourceList
		for _, info := range left {
			ok, err := done(ctx, info)
			if err != nil && ctx.Err() == nil {
				return false, causes.addToFailure(fmt.Errorf("%s: %w", describe(info), err), info)
			}
			if !ok {
				missing.Append(info)
			}
		}
		if left = missing; len(left) > 0 {
			message := fmt.Sprintf("waiting for %s to %s", joinFirst(named(left)), goals[what])
			report(causes.addToProgress(ctx, message, left))
		}
		return len(left) == 0, nil
	})
	switch {
	case err == nil:
		return nil
	case c.ctx.Err() != nil:
		return c.ctx.Err()
	case ctx.Err() != nil:
		return causes.addToTimeout(&TimedOutError{After: timeout, For: what, Missing: named(left)}, left)
	}
	return err
}

func named(resources kube.ResourceList) []string {
	var all []string
	for _, info := range resources {
		all = append(all, describe(info))
	}
	return all
}

// isTransient says whether an API server may answer otherwise in a moment.
func isTransient(err error) bool {
	var unanswered *url.Error
	return apierrors.IsTooManyRequests(err) || apierrors.IsInternalError(err) || apierrors.IsServiceUnavailable(err) ||
		apierrors.IsServerTimeout(err) || apierrors.IsTimeout(err) || apierrors.IsNotFound(err) || errors.As(err, &unanswered)
}

// established waits until the kinds of definitions are served, and makes them known.
func (c *Client) established(definitions kube.ResourceList) error {
	served := c.identity.cluster.served
	isUnknown := func(info *resource.Info) bool {
		return slices.ContainsFunc(defined(info), func(kind render.Kind) bool { return !served.knows(kind.Kind) })
	}
	unknown := definitions.Filter(isUnknown)
	if len(unknown) == 0 {
		return nil
	}
	client := c.identity.Kube.Discovery()
	err := c.await("not served", unknown, establishTimeout, soonPeriod, func(_ context.Context, info *resource.Info) (bool, error) {
		return !slices.ContainsFunc(defined(info), func(kind render.Kind) bool { return !isServed(client, kind) }), nil
	})
	if err != nil {
		return err
	}
	// The aggregated discovery document that fills the cache can lag behind the document of the group.
	return c.await("not served", unknown, establishTimeout, 4*soonPeriod, func(_ context.Context, info *resource.Info) (bool, error) {
		if isUnknown(info) {
			served.refresh(0)
		}
		return !isUnknown(info), nil
	})
}

func defined(info *resource.Info) []render.Kind {
	object, ok := info.Object.(*unstructured.Unstructured)
	if !ok {
		return nil
	}
	return render.Defined(object)
}

func isServed(client discovery.DiscoveryInterface, kind render.Kind) bool {
	list, err := client.ServerResourcesForGroupVersion(kind.Kind.GroupVersion().String())
	if err != nil {
		return false
	}
	for _, resource := range list.APIResources {
		if resource.Name == kind.Resource.Resource {
			return true
		}
	}
	return false
}
