package bundledeployment

import (
	"context"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// uninstallVersion is the version under which an uninstall is tracked: delete hooks can crash the agent too.
const uninstallVersion = "uninstall"

// runUnlessQuarantined tracks the whole reconcile, since loading and monitoring a release can also exhaust memory. The
// agent's own bundle is exempt: it delivers the fix.
func (p *pass) runUnlessQuarantined(ctx context.Context) error {
	if isAgent(p.bd, p.session) {
		return p.run(ctx)
	}
	done, hold := p.Quarantine.Begin(p.bd.Name, string(p.bd.UID)+"/"+p.bd.Spec.DeploymentID)
	if hold == nil {
		defer done()
		return p.run(ctx)
	}
	p.again(p.bd.Name, hold.RetryAfter)
	setFailed(&p.status, fleet.BundleDeploymentConditionDeployed, hold.Reason, hold.Message, p.Clock.Now())
	if hold.Reason == fleet.BundleDeploymentReasonQuarantined {
		p.log.Warn(hold.Message)
		p.status.Ready = false
		setFailed(&p.status, fleet.BundleDeploymentConditionReady, hold.Reason, hold.Message, p.Clock.Now())
	}
	return p.report(ctx)
}
