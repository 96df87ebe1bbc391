package bundle

import (
	"hash/maphash"

	"github.com/rancher/fleet/pkg/target"
)

// settled is all that a deployment is made of, in short. One that was found to be in order is not built and compared again
// until something of that is another: that is most of what a look costs, and nearly all looks are for one deployment of
// many whose agent has reported.
type settled struct {
	// deployment and secret are the versions of what exists.
	deployment, secret string
	// id and step are what the rollout wants.
	id   string
	step target.Step
	// generation and labels are the bundle's; the rest of the options is in the ID.
	generation      int64
	revision        int64
	labels          string
	paused, outside bool
	mayConfirm      bool
	copies          int64
	copiesDue       bool
}

var settledSeed = maphash.MakeSeed()

// seenAs returns the hash of a deployment's settled inputs, which takes a twentieth of their memory.
func seenAs(in *input, t target.Target, step target.Step, p *place) uint64 {
	if p.deployment == nil {
		return 0
	}
	step.Wait = ""
	s := settled{
		deployment: p.deployment.ResourceVersion, id: t.DeploymentID, step: step,
		generation: in.bundle.Generation, revision: in.revision, labels: in.labels,
		paused: t.Cluster.Spec.Paused, outside: target.OffSchedule(t.Cluster),
		copies: p.copies.generation(), copiesDue: p.copies.due, mayConfirm: p.mayConfirm,
	}
	if p.secret != nil {
		s.secret = p.secret.ResourceVersion
	}
	return maphash.Comparable(settledSeed, s)
}

// remember keeps what was found to be in order.
func (h *handler) remember(in *input) {
	for _, p := range in.places {
		if p.deployment != nil && p.settled != 0 {
			h.state.settled.set(p.deployment.UID, p.settled)
		}
	}
}
