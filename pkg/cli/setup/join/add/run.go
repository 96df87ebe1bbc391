package add

import (
	"context"
	"errors"
	"fmt"

	"github.com/rancher/fleet/pkg/cli/setup/join/removal"
	"github.com/rancher/fleet/pkg/cli/setup/join/target"
	"github.com/rancher/fleet/pkg/common/names"
)

// Runner runs the steps of a Plan, and keeps what later steps need of earlier ones.
type Runner struct {
	in     Observed
	plan   Plan
	access *hubAccess
	// Agent has the state of an agent-initiated join.
	Agent *AgentJoin
}

// NewRunner returns the Runner for a plan that was made from an observation.
func NewRunner(in Observed, plan Plan) *Runner {
	return &Runner{
		in:     in,
		plan:   plan,
		access: &hubAccess{State: in.State, plan: plan.access, stored: in.kubeconfig},
		Agent:  &AgentJoin{State: in.State, RegistrationTimeout: registrationTimeout(in.Target), options: in.options, plan: plan.agent, issuer: in.issuer},
	}
}

// Run stops at the first step that fails.
func (r *Runner) Run(ctx context.Context, steps []Step) error {
	for _, step := range steps {
		if !r.holds(step.condition) {
			continue
		}
		logAll(r.in.Logf, step.notes)
		if s := r.in.State; r.outdatesEvents(step.Action) {
			s.OutdatedEvent = s.Downstream.LastDeploymentEvent(ctx, s.AgentNamespace(), names.AgentDeployment)
		}
		err := r.handler(step.Action)(ctx)
		if err != nil && step.onFailure != "" {
			err = errors.Join(err, r.handler(step.onFailure)(context.WithoutCancel(ctx)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// outdatesEvents reports whether a step gives an existing agent a new token, or has the hub do that.
func (r *Runner) outdatesEvents(action Action) bool {
	return action == OfferToken || action == ReplaceAgent || action == StoreKubeconfig && r.in.Replace
}

func (r *Runner) holds(c condition) bool {
	switch c {
	case ifUnregistered:
		return r.Agent.isUnregistered
	case ifTLSModeChanges:
		return r.Agent.plan.settings.ChangesTLSMode
	case ifKubeconfigChanged:
		return r.access.hasChangedKubeconfig
	}
	return true
}

func (r *Runner) handler(action Action) func(context.Context) error {
	remover := removal.For(r.in.State)
	return map[Action]func(context.Context) error{
		CreateWorkspace:  r.createWorkspace,
		DeleteToken:      r.in.DeleteToken,
		DeleteHubAccount: remover.DeleteHubAccount,
		StoreProxy:       r.storeProxy,
		Readmit:          r.readmit,
		AwaitAgent:       r.awaitAgent,

		UninstallAgent:      remover.UninstallAgent,
		CheckTemporaryToken: r.access.checkTemporaryToken,
		DeleteRejectedToken: r.access.deleteRejectedToken,
		CreateHubAccount:    r.access.createAccount,
		CheckHubToken:       r.access.checkToken,
		StoreKubeconfig:     r.access.storeKubeconfig,
		CreateCluster:       r.access.createCluster,
		UpdateCluster:       r.access.updateCluster,
		RedeployAgent:       r.access.redeployAgent,
		AwaitImport:         r.access.awaitImport,
		AwaitRenewal:        r.access.awaitRenewal,

		UndoImport:        r.in.UndoImport,
		StoreSiteChanges:  r.Agent.storeSiteChanges,
		StoreIssuer:       r.Agent.storeIssuer,
		CreateToken:       r.Agent.createToken,
		ChooseTLSMode:     r.Agent.chooseTLSMode,
		CheckAgentToken:   r.Agent.checkToken,
		CreateNamespace:   r.Agent.createNamespace,
		CopyPullSecrets:   r.Agent.copyPullSecrets,
		InstallChart:      r.Agent.installChart,
		OfferToken:        r.Agent.offerToken,
		LeaveAgent:        r.Agent.leaveAgent,
		AwaitRegistration: r.Agent.awaitRegistration,
		RefuseRepair:      func(context.Context) error { return r.plan.agent.refusal },
		CheckNewAgent:     r.Agent.checkNewAgent,
		ReplaceAgent:      r.Agent.replaceAgent,
	}[action]
}

func (r *Runner) createWorkspace(ctx context.Context) error {
	return target.EnsureNamespace(ctx, r.in.Hub, r.in.Workspace, false)
}

// awaitAgent also watches the Pods of an agent that was replaced, and restores the previous one if they cannot start.
func (r *Runner) awaitAgent(ctx context.Context) error {
	replaced := r.Agent.reinstaller
	err := r.in.Wait(ctx, func(ctx context.Context) (string, error) {
		if replaced != nil {
			if err := replaced.checkNewPods(ctx); err != nil {
				return "", err
			}
		}
		if err := r.access.tryFallbackTrust(ctx); err != nil {
			return "", err
		}
		return agentProgress(ctx, r.in, r.Agent.hasOfferedToken)
	})
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%w%s: see `fleet cluster explain %s` and the agent's log, then run this command again", err, outdatedProblem(ctx, r.in.State), r.in.Key())
	if replaced != nil {
		return replaced.rollBack(ctx, err)
	}
	return err
}
