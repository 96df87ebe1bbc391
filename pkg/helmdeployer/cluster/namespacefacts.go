package cluster

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/helmdeployer/nsorigin"
)

// namespaceFactsOf returns what a Namespace itself shows.
func (c *Client) namespaceFactsOf(live metav1.Object) namespaceFacts {
	return namespaceFacts{isNamespace: true, origin: nsorigin.Of(live), protected: c.isSystemNamespace(live.GetName())}
}

func (c *Client) isSystemNamespace(name string) bool {
	return nsorigin.IsProtected(name) || name == c.Bundle.AgentNamespace
}

// observeOccupants finds a bundle that needs a namespace.
func (c *Client) observeOccupants(s *step) (err error) {
	f := &s.facts
	if !f.isNamespace {
		return nil
	}
	holdsRunningRelease := f.cause == causeHookPolicy && s.info.Name == c.release.Namespace
	f.inUse = holdsRunningRelease || c.NamespaceInUse(s.info.Name)
	if !f.inUse && c.Occupant != nil {
		f.occupant, f.occupantIsPending, err = c.Occupant(s.info.Name)
	}
	return err
}

// checkNamespace decides again about a retained Namespace: for the cause that it was dropped for, unless a user has named it.
func (c *Client) checkNamespace(live metav1.Object, v Volume) (verdict, error) {
	s := &step{info: coreInfo(v.Kind, "", v.Name), facts: objectFacts{exists: true, ours: true, namespaceFacts: c.namespaceFactsOf(live)}}
	if c.IsRequested {
		s.facts.cause = causePrune
	} else if v.DeleteNamespace {
		s.facts.cause = causeDeleteNamespace
	}
	switch err := c.decide(s, c.observeOccupants, c.observeContents); {
	case err != nil, s.action == actionDelete:
		return verdict{}, err
	case s.facts.contents.isData():
		return inUse("it holds %s", s.facts.contents.example), nil
	case s.facts.occupantIsPending, s.facts.contents.class == classUninstalling, s.facts.contents.unchecked != nil:
		return verdict{VolumeInUse, s.reason}, nil
	}
	return verdict{VolumeAdopted, s.reason}, nil
}
