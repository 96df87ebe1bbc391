package registration

import (
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
)

// GrantedByUpstream reports whether upstream Fleet granted a ClusterRegistration. It records no conditions or credentials.
func GrantedByUpstream(r *fleet.ClusterRegistration) bool {
	return r.Status.Granted && len(r.Status.Credentials) == 0 &&
		conditions.GetCondition(r.Status.Conditions, fleet.RegistrationConditionGranted) == nil
}
