package cluster

import (
	"cmp"
	"slices"

	"helm.sh/helm/v3/pkg/kube"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/helmdeployer/history"
	"github.com/rancher/fleet/pkg/kube/notfound"
)

// contentClass classifies an object in a Namespace. The highest class that counts decides what happens to the Namespace.
type contentClass int

const (
	classNone contentClass = iota
	classOther
	classClaim
	// classRetained is a retained claim or Secret, or a claim in use.
	classRetained
	// classUninstalling is the Secret of a release that is being uninstalled too.
	classUninstalling
	classProtected
)

// keepsNamespace has the classes that count for each cause.
var keepsNamespace = map[deletionCause][]contentClass{
	causeDropped:         {classProtected, classRetained, classClaim, classOther},
	causeHookPolicy:      {classProtected, classRetained, classClaim, classOther},
	causeDeleteNamespace: {classProtected, classUninstalling, classRetained, classClaim},
	causePrune:           {classProtected, classUninstalling, classRetained},
}

// contents is what keeps a Namespace or a CRD from being deleted.
type contents struct {
	class contentClass
	// example is an object of that class. unchecked is the error that left the inventory incomplete.
	example   string
	unchecked error
	// succeededHooks are the Jobs and Pods that did not count.
	succeededHooks kube.ResourceList
}

func (c contents) isData() bool { return c.class == classClaim || c.class == classRetained }

func (c *Client) observeContents(s *step) (err error) {
	switch f := &s.facts; {
	case f.isNamespace:
		f.contents, err = c.inventory(query{namespace: s.info.Name}, f.cause, keepsNamespace[f.cause])
		f.holdsData = f.contents.isData() && c.Retention != nil
	case !s.defines.Empty():
		f.contents, err = c.inventory(query{kind: s.defines}, f.cause, []contentClass{classProtected})
	}
	return err
}

// inventory finds the highest of the counted classes. It fails only for an error that a retry may fix.
func (c *Client) inventory(q query, cause deletionCause, counted []contentClass) (found contents, _ error) {
	listed, err := c.search(q)
	if err != nil {
		return found, err
	}
	if len(listed.unlisted) > 0 {
		found.unchecked = listed.unlisted[0].err
	}
	if cause == causeDropped && q.namespace != "" {
		if found.succeededHooks, err = c.findSucceededHooks(listed.objects); err != nil {
			return found, err
		}
	}
	graph := c.newDeletionGraph(noStep)
	graph.isUninstalled = func(o liveObject) (bool, error) {
		if found.succeededHooks.Contains(o.info) {
			return true, nil
		}
		return c.isUninstalled(o)
	}
	for _, o := range listed.objects {
		class, why, err := c.classify(o, cause, listed)
		if err == nil && class > found.class && slices.Contains(counted, class) {
			var remains bool
			if remains, err = c.remains(o, class, graph); remains {
				found.class, found.example = class, o.String()+why
			}
		}
		if gotNoAnswer(err) {
			return found, err
		}
		found.unchecked = cmp.Or(found.unchecked, err)
	}
	return found, c.ctx.Err()
}

// classify also returns the end of a sentence that names the object.
func (c *Client) classify(o liveObject, cause deletionCause, all listing) (contentClass, string, error) {
	if why, err := c.whyProtected(o, cause); why != "" || err != nil {
		return classProtected, ", " + why, err
	}
	switch stored := o.storedRelease(); {
	case isCreatedByPlatform(o, all):
		return classNone, "", nil
	case stored.Name != "" && stored != c.ownRelease():
		if leaving, err := c.isLeaving(stored); leaving || err != nil {
			return classUninstalling, ", whose release is being uninstalled", err
		}
		return classProtected, ", which stores the Helm release " + stored.Name, nil
	case isRetained(o) && (o.is(claimKind) || o.is(secretKind)):
		return classRetained, ", which is retained", nil
	case !o.is(claimKind):
		return classOther, "", nil
	case cause == causePrune:
		if use, err := c.checkClaim(o.Namespace, o.Name); use.state != "" || err != nil {
			return classRetained, ": " + use.reason, err
		}
	}
	return classClaim, "", nil
}

// remains is false for an object that is gone. A claim or a protected object counts until then, unless the agent itself deletes it:
// it was pruned, or retention is off.
func (c *Client) remains(o liveObject, class contentClass, graph *ownerGraph) (bool, error) {
	isExpendable := class == classOther || class == classClaim && c.Retention == nil
	if isExpendable && o.DeletionTimestamp != nil {
		return false, nil
	}
	if isExpendable {
		if found, err := graph.fateOfObject(o); found.collected || err != nil {
			return false, err
		}
	}
	// Another uninstall may have finished since the list.
	live, err := c.agent().Metadata.Resource(o.info.Mapping.Resource).Namespace(o.Namespace).Get(c.ctx, o.Name, metav1.GetOptions{})
	if err == nil && live.DeletionTimestamp != nil {
		return !isExpendable && !isRetained(o), nil
	}
	return !notfound.IsGone(err), nil
}

// isUninstalled reports whether an uninstall that is in progress or due deletes an object.
func (c *Client) isUninstalled(o liveObject) (bool, error) {
	switch stored := o.storedRelease(); {
	case names.HasKeepPolicy(o):
		return false, nil
	case stored.Name != "" && stored == c.ownRelease():
		return true, nil
	case stored.Name != "":
		return c.isLeaving(stored)
	case o.Labels[fleet.BundleDeploymentOwnershipLabel] != "" && o.Annotations[names.CopiedToAnnotation] == o.Namespace+"/"+o.Name:
		// It is a copy of downstreamResources. A bundle that still needs it occupies the namespace.
		return o.Annotations[names.KeptCopyAnnotation] == "", nil
	}
	if declared, err := c.isDeclared(idOf(o.info), o); !declared || releaseOf(o) == c.ownRelease() {
		return false, err
	}
	return c.isLeaving(releaseOf(o))
}

// storedRelease returns the Helm release of which the object is a revision, if any.
func (o liveObject) storedRelease() Release {
	if !o.is(secretKind) || o.Labels[history.OwnerLabel] != history.Owner {
		return Release{}
	}
	return Release{Namespace: o.Namespace, Name: o.Labels[history.NameLabel]}
}

func (c *Client) ownRelease() Release {
	return Release{Namespace: c.release.Namespace, Name: c.release.Name}
}

// whyContentsStay is empty if a Namespace is retained for its data, which takes a complete inventory.
func whyContentsStay(f objectFacts) string {
	switch found := f.contents; {
	case found.class != classNone && !f.holdsData:
		return "it holds " + found.example
	case found.unchecked == nil:
		return ""
	case f.isNamespace && apierrors.IsForbidden(found.unchecked): // the error names only the first
		return "the agent cannot check what it holds: it needs list on every namespaced kind: " + found.unchecked.Error() + deleteManually
	}
	return "the agent cannot check what it holds: " + f.contents.unchecked.Error() + deleteManually
}

const deleteManually = "; delete it manually if you need nothing in it"
