package add

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/cli/setup/join/target"
	"github.com/rancher/fleet/pkg/cli/view/explain"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/kube/userclient"
	"github.com/rancher/fleet/pkg/registration"
)

// agentProgress completes the Cluster once it exists, and returns what the registration is waiting for.
func agentProgress(ctx context.Context, in Observed, hasOfferedToken bool) (string, error) {
	s := in.State
	cluster, err := userclient.Get[fleet.Cluster](ctx, s.Clusters(), s.Name)
	if err != nil {
		return "", err
	}
	if cluster == nil {
		return "Waiting for the agent to contact the hub" + agentProblem(ctx, s), nil
	}
	if err := confirmTakeover(ctx, s, cluster); err != nil {
		return "", err
	}
	if in.issuer != nil && hasOfferedToken {
		if problem := proofProblem(ctx, s, cluster); problem != "" {
			return problem, nil
		}
	}
	if s.Replace {
		if pending, err := replacementProgress(ctx, s, cluster); pending != "" || err != nil {
			return pending, err
		}
	}
	if !s.Replace && hasOfferedToken && awaitsReplacementApproval(ctx, s, cluster) {
		return "The agent has a new key, which needs an approval: run this command again with --replace", nil
	}
	if err := completeCluster(ctx, in, cluster); err != nil {
		return "", err
	}
	if err := setRemoveAfterOffline(ctx, s, cluster, in.options.RemoveAfterOffline); err != nil {
		return "", err
	}
	if state, reason := registration.StateOf(cluster); state != registration.StateConnected {
		imported := conditions.GetCondition(cluster.Status.Conditions, fleet.ClusterConditionImported)
		if remedy := importRemedy(s, cluster); remedy != "" && (in.kubeconfig == nil || in.Owns(in.kubeconfig)) {
			reason += "; " + remedy
		}
		problem := agentProblem(ctx, s)
		if imported != nil && imported.Reason == "Imported" && problem != "" { // its message is the hub's older report of the problem
			reason = strings.TrimRight(strings.Replace(reason, imported.Message, "", 1), ";: ")
		}
		return explain.DisplayName(state) + ": " + strings.TrimSuffix(reason, problem) + problem, nil
	}
	// The hub notices a deleted agent only after several missed heartbeats.
	found, err := target.ReadAgent(ctx, s.Downstream, s.AgentNamespace())
	if err != nil || !found.Deployed || found.Cluster == "" {
		return "Waiting for the agent to register again" + agentProblem(ctx, s), err
	}
	if hasOfferedToken && found.Token != "" {
		return "Waiting for the agent to register with the new token" + agentProblem(ctx, s), nil
	}
	return "", nil
}

// agentProblem reports why the agent is not registering, which the hub cannot see.
func agentProblem(ctx context.Context, s *target.State) string {
	return s.Downstream.DeploymentProblemAfter(ctx, s.AgentNamespace(), names.AgentDeployment, s.OutdatedEvent)
}

// outdatedProblem returns what agentProblem leaves out. It may still apply, because an agent reports a lasting problem only once.
func outdatedProblem(ctx context.Context, s *target.State) string {
	if s.OutdatedEvent == "" || agentProblem(ctx, s) != "" {
		return ""
	}
	problem := s.Downstream.DeploymentProblem(ctx, s.AgentNamespace(), names.AgentDeployment)
	if problem == "" {
		return ""
	}
	return "; the agent's last Event is from before this command" + problem
}

// replacementProgress returns what a replacement waits for. Until it is complete, the Cluster's conditions describe the old agent.
func replacementProgress(ctx context.Context, s *target.State, cluster *fleet.Cluster) (string, error) {
	secret, err := readIdentity(ctx, s)
	if err != nil {
		return "", err
	}
	if !hasKey(secret) {
		waiting := "Waiting for the new agent to start"
		if imported := conditions.GetCondition(cluster.Status.Conditions, fleet.ClusterConditionImported); imported != nil && imported.Message != "" {
			waiting += "; the hub's last import: " + imported.Message
		}
		return waiting + agentProblem(ctx, s), nil
	}
	key, err := registration.IdentityFrom(secret.Data[registration.KeyPrivateKey])
	if err != nil {
		return "", fmt.Errorf("reading Secret %s/%s in context %s: %w", secret.Namespace, secret.Name, s.Context, err)
	}
	if target.RecordedUID(cluster) == s.UID && cluster.Status.Agent.PublicKey == key.PublicKey() {
		return "", nil
	}
	const waiting = "Waiting for the new agent to register"
	request, err := readRequest(ctx, s, secret)
	if err != nil || request == nil {
		return waiting + agentProblem(ctx, s), err
	}
	if needsReplacementApproval(request, cluster, key.PublicKey(), s.UID) {
		return waiting, approveReplacement(ctx, s, request)
	}
	granted := conditions.GetCondition(request.Status.Conditions, fleet.RegistrationConditionGranted)
	if granted != nil && !request.Status.Granted && granted.Reason != reasonIdentityConflict {
		return waiting + ": " + granted.Message, nil
	}
	return waiting, nil
}

// awaitsReplacementApproval is for an agent that has lost its key. It is false if the user may not read the request.
func awaitsReplacementApproval(ctx context.Context, s *target.State, cluster *fleet.Cluster) bool {
	if cluster.Annotations[names.IdentityAnnotation] == "" {
		return false
	}
	secret, _ := readIdentity(ctx, s)
	if secret == nil {
		return false
	}
	key, err := registration.IdentityFrom(secret.Data[registration.KeyPrivateKey])
	if err != nil {
		return false
	}
	request, _ := readRequest(ctx, s, secret)
	return request != nil && needsReplacementApproval(request, cluster, key.PublicKey(), s.UID)
}

const reasonIdentityConflict = "IdentityConflict"

// needsReplacementApproval is true only for a ClusterRegistration for this Cluster, with the key that was read in the new
// cluster. It never overrules a user's decision.
func needsReplacementApproval(r *fleet.ClusterRegistration, cluster *fleet.Cluster, publicKey, clusterUID string) bool {
	id := r.Spec.Identity
	isNewAgent := id != nil && id.PublicKey == publicKey && id.ClusterUID == clusterUID && r.Spec.ClientID == cluster.Spec.ClientID
	granted := conditions.GetCondition(r.Status.Conditions, fleet.RegistrationConditionGranted)
	return isNewAgent && r.Status.Approval == nil && granted != nil && granted.Reason == reasonIdentityConflict
}

func approveReplacement(ctx context.Context, s *target.State, r *fleet.ClusterRegistration) error {
	approval := fleet.RegistrationApproval{Decision: "replace", Reason: "fleet cluster add --replace", Time: new(metav1.Now())}
	// Older API servers cannot name the user, and the approval is valid without a name.
	if review, err := s.Hub.AuthenticationV1().SelfSubjectReviews().Create(ctx, &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{}); err == nil {
		approval.By = review.Status.UserInfo.Username
	}
	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"resourceVersion": r.ResourceVersion},
		"status":   map[string]any{"approval": approval},
	})
	if err != nil {
		return err
	}
	requests := s.Hub.Fleet(fleet.ClusterRegistrationResourceName, s.Workspace)
	if _, err := requests.Patch(ctx, r.Name, types.MergePatchType, patch, metav1.PatchOptions{}, "status"); err != nil {
		return fmt.Errorf("approving the new agent, as `fleet registration approve --replace %s -n %s` does: %w", r.Name, r.Namespace, err)
	}
	s.Logf("Approved ClusterRegistration %s, which has the key of the agent in context %s.", r.Name, s.Context)
	return nil
}

// readIdentity returns the Secret with the agent's key, or nil.
func readIdentity(ctx context.Context, s *target.State) (*corev1.Secret, error) {
	return kube.Optional(s.Downstream.CoreV1().Secrets(s.AgentNamespace()).Get(ctx, names.AgentIdentitySecret, metav1.GetOptions{}))
}

// hasKey is false for nil, and for the Secret of a limited agent that has lost its key and stored only its default namespace.
func hasKey(identity *corev1.Secret) bool {
	return identity != nil && len(identity.Data[registration.KeyPrivateKey]) > 0
}

// readRequest returns the agent's last ClusterRegistration, or nil.
func readRequest(ctx context.Context, s *target.State, identity *corev1.Secret) (*fleet.ClusterRegistration, error) {
	name := string(identity.Data[registration.KeyRequest])
	if name == "" {
		return nil, nil
	}
	return userclient.Get[fleet.ClusterRegistration](ctx, s.Hub.Fleet(fleet.ClusterRegistrationResourceName, s.Workspace), name)
}
