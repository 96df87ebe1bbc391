package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/kube"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/cli-runtime/pkg/resource"

	"github.com/rancher/fleet/pkg/helmdeployer/nsorigin"
	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// HookTimeout is how long a hook may take where the bundle sets no time.
const HookTimeout = 5 * time.Minute

// Release is which release a client works for.
type Release struct {
	Namespace, Name string
	// Force is the namespace that all objects must be in, hooks too; empty if they may be anywhere.
	Force string
}

// Client is what Helm's actions use during one operation on one release. Their interface has no contexts: this one is the
// operation's, and ends its waits.
type Client struct {
	*kube.Client
	ctx      context.Context
	identity *Identity
	release  Release
	// defined are the kinds that the bundle itself defines.
	defined map[schema.GroupVersionKind]render.Kind
	// Strays are objects as attempts wanted them that failed since the last good revision, oldest first. Nobody knows how
	// far those came: what they may have made or set is removed with what the release had.
	Strays kube.ResourceList
	// Recreate lets objects be removed and made again that cannot be changed, RecreateClasses PriorityClasses alone: nothing is
	// lost with one, and pods keep what they were given by it.
	Recreate, RecreateClasses bool
	// AllowUnknownFields is for manifests that are already deployed, possibly by an agent that did not reject such fields.
	AllowUnknownFields bool
	// ShareWithHelm leaves the helm command the owner of the fields that it applied.
	ShareWithHelm bool
	// Leftovers are objects that an uninstall deletes besides those of the newest revision.
	Leftovers kube.ResourceList
	// HookClaims are the names of the claims among the hooks of a release that is uninstalled.
	HookClaims []string
	// Receivers, if set, returns the other bundles that declare an object.
	Receivers func(ObjectID) ([]Receiver, error)
	// Retention, if set, must store volumes durably. They are then retained instead of deleted.
	Retention func([]Volume) error
	// ConfigRetention is Retention for the dropped ConfigMaps and Secrets that a Pod still refers to, or that stay with a claim.
	ConfigRetention func([]Volume) error
	// IgnorePods limits ConfigRetention to the Secrets that stay with a claim.
	IgnorePods bool
	// IsRequested is set if a user has named the volume that DeleteVolume deletes.
	IsRequested bool
	// Declares, if set, reports whether the manifests of a release contain an object.
	Declares func(Release, ObjectID) (bool, error)
	// IsLeaving, if set, reports whether a release is about to be uninstalled, so that its objects protect nothing.
	IsLeaving func(Release) (bool, error)
	// Occupant, if set, returns another bundle that has objects in a namespace, or will have them once it is deployed.
	Occupant func(namespace string) (bundle string, pending bool, err error)
	// Bundle decides the origin of the Namespaces that the operation applies.
	Bundle nsorigin.Bundle
	// autoscalers and previousAutoscalers are those of the new and the earlier revisions, by workload.
	autoscalers, previousAutoscalers map[ObjectID]schema.GroupKind
	// resumed holds the hooks that an interrupted attempt has started, by hookID.
	resumed map[ObjectID]*resumedHook
	// hookReads are shared by the hooks that Helm deletes one after the other. Any other change resets them.
	hookReads *sharedReads
	// schedulesSearch is set from the start of a prune or uninstall until its first search, which alone waits for others.
	schedulesSearch *atomic.Bool
	// isPartlyUninstalled is set once an uninstall has deleted one of the release's objects.
	isPartlyUninstalled *atomic.Bool
	// spared holds the hooks that Delete left in place, which WaitForDelete must not wait for.
	spared   map[*resource.Info]bool
	retained map[ObjectID]bool
	// remaining holds what the release declares after the last prune or uninstall. It is nil before the first.
	remaining sets.Set[ObjectID]
	// claimsLeft is the result of findClaimsLeft for the last prune or uninstall.
	claimsLeft []string
	// inUse holds the names of the namespaces that pruning must not delete.
	inUse *sync.Map
	// keptNamespaces holds the result of KeptNamespaces.
	keptNamespaces *sync.Map
	// warnings holds the texts that Warnings returns.
	warnings *sync.Map
	// applied holds the Jobs and Pods of the operation by ObjectID, as the API server last returned them. It has the other
	// objects too if isSmallRelease is set.
	applied        *sync.Map
	isSmallRelease bool
	// disrupted is set once an object was recreated, or a Job failed during the wait.
	disrupted      *atomic.Bool
	ranHooks       bool
	startedPruning bool
	// parsed is the release's new manifest, once Helm has validated it.
	parsed *atomic.Pointer[parsedManifest]
	// troubles are errors that Helm does not pass on.
	troubles []error
	hookErr  *atomic.Pointer[error]
}

// NewClient is for one operation.
func (i *Identity) NewClient(ctx context.Context, release Release, log func(string, ...any)) *Client {
	inner := &kube.Client{Factory: factory{identity: i}, Log: log, Namespace: release.Namespace}
	return &Client{
		Client: inner, ctx: ctx, identity: i, release: release,
		defined: map[schema.GroupVersionKind]render.Kind{}, spared: map[*resource.Info]bool{}, retained: map[ObjectID]bool{},
		inUse: &sync.Map{}, keptNamespaces: &sync.Map{}, warnings: &sync.Map{}, applied: &sync.Map{}, disrupted: &atomic.Bool{},
		hookErr: &atomic.Pointer[error]{}, resumed: map[ObjectID]*resumedHook{}, schedulesSearch: &atomic.Bool{}, parsed: &atomic.Pointer[parsedManifest]{},
		isPartlyUninstalled: &atomic.Bool{},
	}
}

// warn adds a warning about a check that was skipped. It also logs it, because an uninstall has no status to show it in.
func (c *Client) warn(format string, args ...any) {
	warning := fmt.Sprintf(format, args...)
	if _, known := c.warnings.LoadOrStore(warning, true); !known {
		logrus.WithField("release", c.release.Namespace+"/"+c.release.Name).Warn(warning)
	}
}

// Warnings returns the declared values that could not be applied and the checks that were skipped, sorted.
func (c *Client) Warnings() (warnings []string) {
	for warning := range c.warnings.Range {
		warnings = append(warnings, warning.(string))
	}
	slices.Sort(warnings)
	return warnings
}

// Disrupted reports whether the operation did something that a retry may repeat, and that should be rare: it ran a hook or a
// Job that failed, or it recreated an object.
func (c *Client) Disrupted() bool { return c.ranHooks || c.disrupted.Load() }

// Identity returns the ServiceAccount that the client acts as.
func (c *Client) Identity() *Identity { return c.identity }

var (
	_ kube.Interface                    = (*Client)(nil)
	_ kube.InterfaceLogs                = Client{} // released API: the value has these methods too
	_ kube.InterfaceExt                 = (*Client)(nil)
	_ kube.InterfaceThreeWayMerge       = (*Client)(nil)
	_ kube.InterfaceDeletionPropagation = (*Client)(nil)
)

// Define makes the kinds known that definitions are given for, before the API server serves them.
func (c *Client) Define(objects []*unstructured.Unstructured) {
	for _, object := range objects {
		for _, kind := range render.Defined(object) {
			c.defined[kind.Kind] = kind
		}
	}
}

// Capabilities are what a chart can ask for; fresh ones where it does.
func (c *Client) Capabilities(fresh bool) (*chartutil.Capabilities, error) {
	return c.identity.cluster.served.capabilities(fresh)
}

// IsReachable does nothing: the release's history was just read.
func (c *Client) IsReachable() error { return c.ctx.Err() }

// HookError returns the error of the last wait for a hook, or nil. Helm passes on only its text.
func (c *Client) HookError() error {
	if err := c.hookErr.Load(); err != nil {
		return *err
	}
	return nil
}

// Trouble is what went wrong in detail where Helm says only that something did.
func (c *Client) Trouble() error {
	if len(c.troubles) == 0 {
		return nil
	}
	return fmt.Errorf("%w", c.troubles[0])
}

// Build makes the objects of a manifest ready to be applied. What Helm wants validated is about to be applied; what it does
// not was applied earlier, and kinds that are gone by now are left out of that: their objects are gone with them.
func (c *Client) Build(reader io.Reader, validate bool) (kube.ResourceList, error) {
	data, err := io.ReadAll(reader)
	if err != nil {
		return nil, err
	}
	objects, err := c.Decode(data)
	if err != nil {
		return nil, err
	}
	if validate {
		c.rememberParsed(data, objects)
		c.Define(objects)
	}
	return c.Infos(objects, !validate)
}

func (c *Client) trouble(errs ...error) []error {
	c.troubles = append(c.troubles, errs...)
	return errs
}
