package clusterregistration

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/desired"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/kube/revocation"
	"github.com/rancher/fleet/pkg/kube/satoken"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
)

// apply applies the objects of a grant, and runs the steps that cannot be declared: deleting an expired
// ClusterRegistration, counting a use of its token, creating the Cluster, minting the credential and revoking.
func (h *handler) apply(s *state, objs []runtime.Object) error {
	r := s.request
	if end, ends := expiryOf(s.input, s.decision); ends {
		if left := end.Sub(s.now); left > 0 {
			h.Registrations.EnqueueAfter(r.Namespace, r.Name, left)
		} else if done, err := h.deleteExpired(s.input, s.decision); done || err != nil {
			return cmp.Or(err, desired.Keep)
		}
	}
	if s.outcome == create || s.outcome == grant {
		if full, err := h.countUse(s); full || err != nil {
			return err
		}
	}
	switch s.outcome {
	case skip:
		return desired.Keep
	case create:
		return h.createCluster(s)
	case grant:
		return h.applyGrant(s, objs)
	case revoke:
		if err := h.revokeGrant(r); err != nil || !s.forget {
			return err
		}
		return cmp.Or(h.forget(r), desired.Keep)
	case wait:
		left := shortWait - s.now.Sub(r.CreationTimestamp.Time)
		if left <= 0 && s.reason == reasonWaitNamespace && s.now.Sub(r.CreationTimestamp.Time) < backlogWait && h.waiting() >= backlog {
			left = shortWait
		}
		if left > 0 && left <= shortWait && !answered(r) { // a clock that is behind must not hide the wait
			h.Registrations.EnqueueAfter(r.Namespace, r.Name, left)
			return desired.Keep
		}
	}
	return nil
}

// reject replaces the decision with a refusal, which may expire in turn.
func (h *handler) reject(s *state, refusal decision) error {
	s.decision = refusal
	return h.apply(s, nil)
}

func (h *handler) applyGrant(s *state, objs []runtime.Object) error {
	r := s.request
	h.Registrations.EnqueueAfter(r.Namespace, r.Name, sweep)
	if s.pin != nil {
		// A working Cluster must not be revoked because of what a request claims.
		if !inUse(s.cluster) {
			evidence := revocation.Evidence{Key: s.pin.Fingerprint, ClusterUID: s.pin.ClusterUID}
			if inherited, err := h.Revocations.Inherit(s.cluster, evidence); err != nil {
				return err
			} else if inherited {
				return h.reject(s, revoked(s.cluster))
			}
		}
		if err := h.writePin(s.cluster, *s.pin); err != nil {
			return err
		}
	}
	err := h.applyAndMint(s, objs)
	s.now = h.Clock.Now()
	switch {
	case errors.Is(err, desired.Keep):
		return err
	case errors.Is(err, errForeignCredential):
		s.decision = refused(s.cluster, registration.ReasonCredentialConflict, "%s; the agent retries automatically with a new spec.clientRandom", err)
	case errors.Is(err, satoken.ErrTokenPending):
		s.pending = true // the event of its Secret requeues it
	case err != nil:
		return fmt.Errorf("granting: %w", err)
	case isUsed(r):
		return h.cleanUpAfterUse(s.input, s.decision)
	case s.credential == nil:
		return h.withdraw(s.input)
	default: // a Secret that is deleted before the cache has it causes no event
		h.Registrations.EnqueueAfter(r.Namespace, r.Name, kube.RecentLife+time.Second)
	}
	return nil
}

// applyAndMint applies the objects and mints the credential if one is due. The status Role and its binding are a separate
// set, which the agent needs last.
func (h *handler) applyAndMint(s *state, objs []runtime.Object) error {
	var access, reporting []runtime.Object
	for _, obj := range objs {
		_, isRole := obj.(*rbacv1.Role)
		if binding, ok := obj.(*rbacv1.RoleBinding); isRole || ok && binding.RoleRef.Kind == "Role" {
			reporting = append(reporting, obj)
		} else {
			access = append(access, obj)
		}
	}
	err := h.grants.Apply(h.ctx, s.request, access...)
	if err == nil && !isUsed(s.request) && s.importAccountUID != "" {
		var record fleet.CredentialRecord
		if record, err = h.minter.ensure(h.ctx, s.input, s.cluster); err == nil {
			s.credential = &record
		}
	}
	if s.credential != nil && h.yieldToPickup(s.request) {
		return desired.Keep
	}
	return cmp.Or(err, h.reports.Apply(h.ctx, s.request, reporting...))
}

func (h *handler) writePin(cluster *fleet.Cluster, pin registration.Pin) error {
	updated := cluster.DeepCopy()
	if updated.Annotations == nil {
		updated.Annotations = map[string]string{}
	}
	updated.Annotations[names.IdentityAnnotation] = pin.Annotation()
	if _, err := h.Clusters.Update(updated); err != nil {
		return fmt.Errorf("binding cluster %s to its agent's key: %w", cluster.Name, err)
	}
	return nil
}

// cleanUpAfterUse deletes the Secret that delivered a credential once it is in use, and revokes the cluster's older grants.
func (h *handler) cleanUpAfterUse(in input, d decision) error {
	r := in.request
	if err := h.minter.discard(r); err != nil {
		return err
	}
	others, err := h.Registrations.Cache().GetByIndex(requestsByClient, clientKey(r.Namespace, r.Spec.ClientID))
	if err != nil {
		return fmt.Errorf("listing registrations: %w", err)
	}
	for _, other := range others {
		if other.UID == r.UID || !h.firstSeen.older(other, r) || other.Status.ClusterName != "" && other.Status.ClusterName != d.cluster.Name {
			continue
		}
		if err := kube.Deleted(h.Registrations.Delete(other.Namespace, other.Name, kube.ByUID(other.UID))); err != nil {
			return fmt.Errorf("deleting the older registration %s: %w", other.Name, err)
		}
	}
	return nil
}

// answered says that the hub has said something about a request.
func answered(r *fleet.ClusterRegistration) bool {
	return conditions.GetCondition(r.Status.Conditions, fleet.RegistrationConditionGranted) != nil
}

func isUsed(r *fleet.ClusterRegistration) bool {
	return conditions.IsTrue(r.Status.Conditions, fleet.RegistrationConditionCredentialUsed)
}
