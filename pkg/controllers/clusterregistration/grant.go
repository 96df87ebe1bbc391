package clusterregistration

import (
	"errors"
	"fmt"
	"time"

	"github.com/rancher/wrangler/v3/pkg/relatedresource"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/desired"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
)

// state is the observed state of a ClusterRegistration, with the decision on it. apply replaces the decision if a step
// fails for a reason that the agent should see, and adds the credential that it minted.
type state struct {
	input
	decision
	credential *fleet.CredentialRecord
}

func (h *handler) onChange(key string, r *fleet.ClusterRegistration) (*fleet.ClusterRegistration, error) {
	k := relatedresource.FromString(key)
	if r == nil {
		h.refusals.forget(key)
		h.firstSeen.forget(key)
		h.yielding.Delete(key)
		h.turns.Forget(k.Namespace, k.Name)
		return nil, errors.Join(h.cleanupDeleted(k), h.reportLimitsAfterDeletion(k.Namespace))
	}
	if !h.turns.Enter(k.Namespace, k.Name) {
		return r, nil // requeued when its workspace has a free worker
	}
	defer h.turns.Leave(k.Namespace)
	h.firstSeen.note(r)
	if h.recent.IsBehind(r) {
		h.Registrations.EnqueueAfter(r.Namespace, r.Name, kube.RecentLife)
		return r, nil
	}
	err := desired.Generator[*fleet.ClusterRegistration, *state, fleet.ClusterRegistrationStatus]{
		Owners: h.Registrations, Status: kube.ClusterRegistrationStatus, Recent: h.recent,
		Observe: h.observeState, Generate: generate, Apply: h.apply, Failed: reportFailure,
	}.Reconcile(h.ctx, r)
	if err := errors.Join(err, h.reportLimitOf(r)); err != nil {
		return r, fmt.Errorf("registration %s: %w", key, err)
	}
	return r, nil
}

func (h *handler) observeState(r *fleet.ClusterRegistration) (*state, error) {
	in, err := h.observe(r)
	if err != nil {
		return nil, err
	}
	return &state{input: in, decision: decide(in)}, nil
}

// generate returns the grant of a ClusterRegistration (its ServiceAccount, Role and RoleBindings) and its status.
func generate(s *state, status fleet.ClusterRegistrationStatus) ([]runtime.Object, fleet.ClusterRegistrationStatus, error) {
	var objs []runtime.Object
	granted := metav1.ConditionFalse
	if status.Granted = s.outcome == grant; status.Granted {
		granted = metav1.ConditionTrue
		objs = append(grantObjects(s.input, s.cluster), reportObjects(s.input, s.cluster)...)
	}
	conditions.SetCondition(&status.Conditions, fleet.RegistrationConditionGranted, granted, s.reason, s.message, s.now)
	if s.cluster != nil {
		status.ClusterName = s.cluster.Name
	}
	if s.credential != nil {
		status.Credentials = registration.Remember(status.Credentials, *s.credential)
	}
	reportCredential(&status, s.input, s.decision, s.credential, s.now)
	return objs, status, nil
}

// reportFailure shows that the API server rejects the Cluster while that is retried. Other errors leave the status alone.
func reportFailure(s *state, status *fleet.ClusterRegistrationStatus, _ error) {
	if s.reason == reasonClusterRefused {
		_, *status, _ = generate(s, *status)
	}
}

// grantObjects are the request account and its rights in the cluster's own namespace. What all accounts may read alike is
// bound once to the group of them.
func grantObjects(in input, cluster *fleet.Cluster) []runtime.Object {
	r := in.request
	return []runtime.Object{
		&corev1.ServiceAccount{ObjectMeta: grantMeta(r, cluster, in.namespaces.Agents, account(r))},
		&rbacv1.RoleBinding{
			ObjectMeta: grantMeta(r, cluster, cluster.Status.Namespace, r.Name),
			RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: names.BundleDeploymentClusterRole},
			Subjects:   subjects(in),
		},
	}
}

// reportObjects let the request account report in the status of its own Cluster.
func reportObjects(in input, cluster *fleet.Cluster) []runtime.Object {
	r := in.request
	return []runtime.Object{
		&rbacv1.Role{
			ObjectMeta: grantMeta(r, cluster, r.Namespace, r.Name),
			Rules: []rbacv1.PolicyRule{{
				APIGroups:     []string{fleet.SchemeGroupVersion.Group},
				Resources:     []string{"clusters/status"},
				ResourceNames: []string{cluster.Name},
				Verbs:         []string{"patch"},
			}},
		},
		&rbacv1.RoleBinding{
			ObjectMeta: grantMeta(r, cluster, r.Namespace, r.Name),
			RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: r.Name},
			Subjects:   subjects(in),
		},
	}
}

// grantMeta marks what a grant makes: whose it is, and for which cluster.
func grantMeta(r *fleet.ClusterRegistration, cluster *fleet.Cluster, namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Namespace: namespace,
		Name:      name,
		Labels:    map[string]string{names.ManagedLabel: "true"},
		Annotations: map[string]string{
			names.OwnerAnnotation:                        owner(r),
			names.ClusterAnnotation:                      cluster.Name,
			names.ClusterNamespaceAnnotation:             cluster.Namespace,
			names.ClusterRegistrationAnnotation:          r.Name,
			names.ClusterRegistrationNamespaceAnnotation: r.Namespace,
		},
	}
}

func subjects(in input) []rbacv1.Subject {
	return []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: in.namespaces.Agents, Name: account(in.request)}}
}

func owner(r *fleet.ClusterRegistration) string {
	return names.OwnerRef{Kind: "ClusterRegistration", Namespace: r.Namespace, Name: r.Name, UID: string(r.UID)}.String()
}

func account(r *fleet.ClusterRegistration) string { return names.Account(r.Name, string(r.UID)) }

// importAccountOf is the account behind the token of a request.
func importAccountOf(in input) string { return names.Account(in.token.Name, string(in.token.UID)) }

func reportCredential(status *fleet.ClusterRegistrationStatus, in input, d decision, record *fleet.CredentialRecord, now time.Time) {
	used := conditions.IsTrue(status.Conditions, fleet.RegistrationConditionCredentialUsed)
	set := func(value metav1.ConditionStatus, reason, message string) {
		conditions.SetCondition(&status.Conditions, fleet.RegistrationConditionCredentialReady, value, reason, message, now)
	}
	switch {
	case d.outcome != grant:
		if conditions.GetCondition(status.Conditions, fleet.RegistrationConditionCredentialReady) != nil {
			set(metav1.ConditionFalse, d.reason, "")
		}
	case used:
		registration.SetInUse(status, now)
	case record != nil:
		set(metav1.ConditionTrue, "Ready", "the credential is ready for the agent; it "+endOfRecord(record))
	case d.pending:
		set(metav1.ConditionFalse, reasonTokenPending, "waiting for kube-controller-manager to issue a non-expiring token (agentCredential.onShortLifetime: secret)")
	case in.importAccountUID == "" && in.request.Annotations[names.ReplacesAnnotation] == "":
		set(metav1.ConditionFalse, reasonImportAccountGone, "the import account expired or was deleted before the agent fetched the credential; give the agent the values of a new token")
	}
}

func endOfRecord(record *fleet.CredentialRecord) string {
	if record.Expires == nil {
		return "does not expire"
	}
	return "expires at " + record.Expires.UTC().Format(time.RFC3339)
}
