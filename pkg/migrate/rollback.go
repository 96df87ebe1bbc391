package migrate

import (
	coordinationv1 "k8s.io/api/coordination/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
)

// SurvivesRollback reports whether a ClusterRegistration leaves its agent with no credential that needs renewing. lease is
// the heartbeat Lease of its Cluster, or nil.
func SurvivesRollback(r *fleet.ClusterRegistration, lease *coordinationv1.Lease) bool {
	if !r.Status.Granted || registration.GrantedByUpstream(r) {
		return true
	}
	if lease == nil || lease.Spec.HolderIdentity == nil {
		return false
	}
	holder, _ := registration.ParseHolder(*lease.Spec.HolderIdentity)
	record := registration.RecordByDigest(r.Status.Credentials, holder.Digest)
	offer := lease.Annotations[names.CredentialOfferAnnotation]
	return record != nil && record.Expires == nil && (offer == "" || offer == record.Digest)
}
