package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/cli/setup/join/agentchart"
	"github.com/rancher/fleet/pkg/cli/setup/join/valuepath"
	"github.com/rancher/fleet/pkg/common/config"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/common/version"
	"github.com/rancher/fleet/pkg/kube/userclient"
	"github.com/rancher/fleet/pkg/registration"
)

var (
	// ErrNoHub means that the hub's configuration does not exist.
	ErrNoHub = errors.New("no hub is installed")
	// ErrOtherCluster and ErrOtherOwner are the refusals of ObserveDownstream. Their remedy depends on the command.
	ErrOtherCluster = errors.New("points to a different cluster")
	ErrOtherOwner   = errors.New("belongs to")
)

// State is the observed state of both clusters.
type State struct {
	Target
	Config config.Config
	// Cluster is nil if it does not exist.
	Cluster *fleet.Cluster
	// HasFailedImport means that the stored Cluster still names a kubeconfig, until UndoImport.
	HasFailedImport bool

	// The caller sets CustomHubURL, Replace and AgentInitiated before ObserveDownstream. CustomHubURL is the apiServerURL in the user's agent values.
	CustomHubURL string
	// CustomHubCA is the apiServerCA in those values, or nil. add.Observe sets it.
	CustomHubCA *string
	// Replace allows the context to be another cluster than the Cluster's.
	Replace bool
	// AgentInitiated means that the command installs the agent.
	AgentInitiated bool

	Downstream *userclient.Client
	// UID is that of the downstream cluster's kube-system namespace, or of a limited agent's namespace.
	UID   string
	Agent Agent
	// FoundNamespace is the agent's namespace, if it had to be searched for.
	FoundNamespace string
	// OutdatedEvent identifies the agent's last Event before the command gave it a new token, or replaced it.
	OutdatedEvent string
}

// ObserveHub reads the hub's configuration and the Cluster.
func ObserveHub(ctx context.Context, t Target) (*State, error) {
	s, err := ObserveConfig(ctx, t)
	if err == nil {
		s.Cluster, err = userclient.Get[fleet.Cluster](ctx, t.Clusters(), t.Name)
		s.LimitedNamespace = cmp.Or(s.LimitedNamespace, LimitedNamespaceOf(s.Cluster))
	}
	return s, err
}

// ObserveConfig reads only the hub's configuration.
func ObserveConfig(ctx context.Context, t Target) (*State, error) {
	stored, err := t.Hub.CoreV1().ConfigMaps(t.SystemNamespace).Get(ctx, names.ControllerConfigMap, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, t.noHub()
	}
	if err != nil {
		return nil, fmt.Errorf("reading the hub's configuration: %w", err)
	}
	s := &State{Target: t}
	if s.Config, _, err = config.Parse(stored.Data[names.ConfigKey], config.Default(version.Version)); err != nil {
		return nil, fmt.Errorf("reading the hub's configuration: %w", err)
	}
	return s, nil
}

// noHub does not suggest installing one in the downstream cluster, which cloud CLIs make the current context.
func (t Target) noHub() error {
	if t.Context != "" {
		if downstream, err := t.Connect(t.Context); err == nil && downstream.Config.Host == t.Hub.Config.Host {
			return fmt.Errorf("context %s is selected as both the hub and the downstream cluster: name the hub's context with --context", t.Context)
		}
	}
	return fmt.Errorf("%w in namespace %s of %s: select the hub with --context or --system-namespace, or run `fleet install`", ErrNoHub, t.SystemNamespace, t.Hub.Config.Host)
}

// ObserveDownstream connects to the context and verifies that the cluster and its agent are the Target's.
func (s *State) ObserveDownstream(ctx context.Context) (err error) {
	if s.Downstream, err = s.Connect(s.Context); err != nil {
		return err
	}
	if err := s.ReadUID(ctx); err != nil {
		return fmt.Errorf("connecting to context %s: %w", s.Context, err)
	}
	if s.IsLimited() {
		return s.observeLimitedAgent(ctx)
	}
	if known := RecordedUID(s.Cluster); known != "" && known != s.UID && !s.Replace {
		return fmt.Errorf("context %s %w than the existing Cluster %s", s.Context, ErrOtherCluster, s.Key())
	}
	if hub, err := ClusterUID(ctx, s.Hub); err == nil && hub == s.UID {
		return fmt.Errorf("context %s is the hub, which registers itself (chart value bootstrap.enabled): name a downstream cluster's context", s.Context)
	}
	if s.AgentInitiated && !s.ChangesCluster() {
		// A Cluster that was deleted or declared again does not know its agent's namespace.
		// Without a Cluster, the command may add a second agent beside another Cluster's.
		if s.FoundNamespace, err = FindAgentNamespace(ctx, s.Downstream, s.AgentNamespace(), s.identityValues()); err != nil && s.Cluster != nil {
			return fmt.Errorf("context %s: %w", s.Context, err)
		}
	}
	if s.Agent, err = ReadAgent(ctx, s.Downstream, s.AgentNamespace()); err != nil {
		return fmt.Errorf("checking for an agent in context %s: %w", s.Context, err)
	}
	return s.checkOwner()
}

func (s *State) checkOwner() error {
	if owner := s.OtherOwner(); owner != "" {
		return fmt.Errorf("the agent in context %s %w %s", s.Context, ErrOtherOwner, owner)
	}
	return nil
}

// FindOwnAgent returns the observed agent, or else this Cluster's agent in another namespace.
func (s *State) FindOwnAgent(ctx context.Context) (_ Agent, namespace string, err error) {
	if s.Agent.Exists() {
		return s.Agent, s.AgentNamespace(), nil
	}
	namespace, err = FindAgentNamespace(ctx, s.Downstream, s.AgentNamespace(), s.identityValues())
	switch namespace {
	case "":
		return Agent{}, "", err
	case s.AgentNamespace(): // an error is about another Cluster's agent, which may stay where it is
		return Agent{}, "", nil
	}
	agent, err := ReadAgent(ctx, s.Downstream, namespace)
	return agent, namespace, err
}

// identityValues are the values of the chart that identify this Cluster's agent.
func (s *State) identityValues() map[string]any {
	values := map[string]any{
		registration.KeyClusterNamespace: s.Workspace,
		registration.KeyAPIServerURL:     cmp.Or(s.CustomHubURL, s.Config.APIServerURL),
	}
	valuepath.Set(values, agentchart.ClusterNameValue, s.Name)
	if s.Cluster != nil {
		values[agentchart.ClientIDValue] = s.Cluster.Spec.ClientID
	}
	return values
}

// OtherOwner describes the observed agent's owner, unless that is the Target or there is no agent.
func (s *State) OtherOwner() string {
	if s.agentLostCredential() {
		return ""
	}
	return s.Agent.OtherOwner(s.Target, s.HubURLs())
}

// agentLostCredential reports whether the agent is the Cluster's, although it has no credential or token that names it.
func (s *State) agentLostCredential() bool {
	namesOwner := s.Agent.Cluster != "" || s.Agent.ImportedAs != "" || s.Agent.Token != ""
	return !namesOwner && s.Cluster != nil && s.Agent.HasClientID(s.Cluster.Spec.ClientID)
}

// RecordedUID returns the UID of the Cluster's kube-system namespace, if the hub knows it.
func RecordedUID(cluster *fleet.Cluster) string {
	if cluster == nil {
		return ""
	}
	if pin, err := registration.PinOf(cluster.Annotations); err == nil && pin != nil && pin.ClusterUID != "" {
		return pin.ClusterUID
	}
	imported, _ := registration.ImportOf(cluster.Annotations)
	return cmp.Or(imported.ClusterUID, cluster.Annotations[UIDAnnotation])
}

// AgentNamespace returns the namespace in which the agent is installed, or will be.
func (s *State) AgentNamespace() string {
	if s.IsLimited() {
		return s.LimitedNamespace
	}
	if s.Cluster == nil || s.FoundNamespace != "" {
		return cmp.Or(s.FoundNamespace, s.SystemNamespace)
	}
	if s.ChangesCluster() && s.Cluster.Spec.KubeConfigSecret == "" {
		return cmp.Or(s.Cluster.Spec.AgentNamespace, s.SystemNamespace) // the status describes the old agent
	}
	return cmp.Or(s.Cluster.Status.Agent.Namespace, s.Cluster.Spec.AgentNamespace, s.SystemNamespace)
}

// HubURLs are the addresses at which this Cluster's agent may know the hub.
func (s *State) HubURLs() []string {
	urls := []string{s.Config.APIServerURL, s.Hub.Config.Host, s.CustomHubURL}
	if s.Cluster != nil {
		urls = append(urls, s.Cluster.Status.APIServerURL, s.Cluster.Annotations[HubURLAnnotation])
	}
	if s.Replace && !s.ChangesCluster() {
		// A hub that has moved does not know its previous URL. Only the user can tell that from the URL of another hub.
		urls = append(urls, s.Agent.HubURL, s.Agent.TokenHubURL)
	}
	return urls
}

// KnowsAgentAtOtherURL reports whether only its address of the hub makes the agent another owner's, so that Replace accepts it.
func (s *State) KnowsAgentAtOtherURL() bool {
	return s.Agent.Cluster == s.Key() && s.Agent.HubURL != "" && RecordedUID(s.Cluster) == s.UID && s.OtherOwner() != ""
}

// ChangesHubURL reports whether Replace gives a registered agent another address of the hub. The address at which this
// command reaches the hub is no former one, and may be the site's own route, so only the user's values replace it.
func (s *State) ChangesHubURL() bool {
	if !s.Replace || s.Cluster == nil {
		return false
	}
	wanted := s.AgentHubURL()
	hasOtherToken := s.Agent.Token != "" && !IsSameURL(s.Agent.TokenHubURL, wanted)
	hasWorkingURL := s.CustomHubURL == "" && IsSameURL(s.Agent.HubURL, s.Hub.Config.Host)
	keepsURL := hasWorkingURL || IsSameURL(s.Agent.HubURL, wanted)
	return hasOtherToken || !keepsURL
}

// ChangesCluster reports whether the Cluster is still bound to the cluster that is being replaced.
func (s *State) ChangesCluster() bool { return s.Replace && RecordedUID(s.Cluster) != s.UID }

// ReplacesAgent reports whether Replace must uninstall the agent that it finds. That was copied from the replaced cluster and has
// its key, or a hub has imported it, so that it takes no token.
func (s *State) ReplacesAgent() bool {
	return (s.ChangesCluster() && s.Agent.Cluster != "") || (s.Replace && s.Agent.ImportedAs != "")
}

// CheckAdmin fails unless the user is an administrator of the downstream cluster, or of a limited agent's namespace.
func (s *State) CheckAdmin(ctx context.Context) error {
	if s.IsLimited() {
		return s.checkNamespaceAdmin(ctx)
	}
	admin, err := IsAdmin(ctx, s.Downstream)
	if err != nil {
		return fmt.Errorf("checking permissions in context %s: %w", s.Context, err)
	}
	if !admin {
		return fmt.Errorf("context %s lacks permission to manage an agent: bind its user to the ClusterRole cluster-admin; %s", s.Context, tenantAdvice)
	}
	return nil
}
