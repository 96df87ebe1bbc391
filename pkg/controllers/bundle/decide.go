package bundle

import (
	"cmp"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/deployment"
	"github.com/rancher/fleet/pkg/internal/bdstatus"
	"github.com/rancher/fleet/pkg/internal/handoff"
	"github.com/rancher/fleet/pkg/internal/revision"
	"github.com/rancher/fleet/pkg/target"
)

// decision is what is to be written in one round.
type decision struct {
	plan    target.Plan
	changes []change
	// problems say of single clusters why they cannot be served. They stop nobody else.
	problems map[types.NamespacedName]string
}

// change is what has to be written for one cluster: the Secret first, then the deployment that names its digest, and a
// Secret that is no longer needed last.
type change struct {
	key   types.NamespacedName
	place *place
	out   deployment.Output
	// create says that there is no deployment yet. write and secret say what differs; drop is a Secret without use.
	create, write, secret, drop bool
}

// decide makes the next round of a bundle's rollout.
func decide(in *input) (decision, error) {
	d := decision{problems: map[types.NamespacedName]string{}}
	var err error
	if d.plan, err = in.stages.Plan(in.bundle, placements(in)); err != nil {
		return d, err
	}
	for i := range in.targets {
		key := in.targets[i].Key()
		p := in.places[key]
		if p.blocked != "" || p.keepsGood {
			continue
		}
		step := repairsFirst(in, &in.targets[i], d.plan.Place[key])
		if wait := cmp.Or(p.unsupported, p.dependency); wait != "" && step.Promote {
			step.Create, step.Promote = false, false
			d.problems[key] = wait
		}
		c, needed, err := decideOne(in, in.targets[i], step, p)
		if err != nil {
			d.problems[key] = err.Error()
			continue
		}
		if c.out.Waiting {
			d.problems[key] = fmt.Sprintf("values Secret %s/%s for the deployed version is missing or changed; the agent is waiting for the next version to be rolled out",
				p.namespace, in.bundle.Name)
		}
		switch {
		case needed && in.still:
			d.problems[key] = unwritten
		case needed:
			d.changes = append(d.changes, c)
		}
	}
	return d, nil
}

// placements are the targets that take part in the rollout: a cluster without a place would only use up its limits.
func placements(in *input) []target.Placement {
	list := make([]target.Placement, 0, len(in.targets))
	for i := range in.targets {
		p := in.places[in.targets[i].Key()]
		if p.deployment == nil && p.blocked != "" {
			continue
		}
		list = append(list, target.Placement{
			Target: in.targets[i], Deployment: bdstatus.ForRollout(p.deployment),
			Offline: isOffline(in.targets[i].Cluster) || isHeld(in.targets[i].Cluster) || p.unsupported != "",
		})
	}
	return list
}

func decideOne(in *input, t target.Target, step target.Step, p *place) (change, bool, error) {
	if p.deployment == nil && !step.Create {
		return change{}, false, nil
	}
	seen := seenAs(in, t, step, p)
	if seen != 0 && seen == p.settled {
		return change{}, false, nil
	}
	build := deployment.Input{
		Bundle: in.bundle, Target: t, Step: step, Namespace: p.namespace, Content: in.content, Existing: p.deployment,
		Copies: p.copies.generation(),
	}
	if p.secret != nil {
		values := deployment.ValuesIn(p.secret)
		build.Values = &values
	}
	out, err := deployment.Build(build)
	if err != nil {
		return change{}, false, err
	}
	if access := p.copies.access; access != nil && !deployment.Copies(out.Deployment)[deployment.Copy{Kind: deployment.SecretKind, Name: access.Name}] {
		p.copies.access = nil // the rollout has not reached this cluster
	}
	c := change{key: t.Key(), place: p, out: out}
	c.create = p.deployment == nil
	c.write = c.create || !deployment.Same(p.deployment, out.Deployment)
	if c.create || p.deployment.Spec.DeploymentID != out.Deployment.Spec.DeploymentID {
		metav1.SetMetaDataAnnotation(&out.Deployment.ObjectMeta, handoff.SourceAnnotation, sourceOf(in.bundle).String())
		if in.revision > 0 {
			revision.Annotate(out.Deployment, in.revision, runningID(out.Deployment))
		}
	}
	if p.mayConfirm && (step.Promote || step.Sync) && bdstatus.Held(p.deployment) {
		metav1.SetMetaDataAnnotation(&out.Deployment.ObjectMeta, handoff.ConfirmAnnotation, handoff.Confirmation(*p.deployment.Status.Running))
		c.write = true
	}
	c.secret = out.Secret != nil && (p.secret == nil || !deployment.SameSecret(p.secret, out.Secret))
	c.drop = out.Secret == nil && !out.Waiting && p.secret != nil
	needed := c.write || c.secret || c.drop || p.copies.due
	if !needed && !out.Waiting {
		p.settled = seen
	}
	return c, needed, nil
}

// sourceOf identifies the Bundle's current state. A HelmOp's Bundle may inherit the commit of a GitRepo that deploys the HelmOp.
func sourceOf(bundle *fleet.Bundle) handoff.Source {
	source := handoff.Source{BundleUID: bundle.UID, Generation: bundle.Generation}
	if bundle.Spec.HelmOpOptions == nil {
		source.Commit = bundle.Labels[fleet.CommitLabel]
	}
	return source
}
