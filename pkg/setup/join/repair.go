package join

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/rancher/fleet/pkg/agentmanifest"
	"github.com/rancher/fleet/pkg/internal/registration/agentoptions"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/safetext"
)

const (
	// chartRolePrefix starts the names of the chart's ClusterRole and ClusterRoleBinding.
	chartRolePrefix = "fleet-agent-system-fleet-agent-role"
	// podStopTimeout is longer than the grace period of the agent's Pod.
	podStopTimeout = 45 * time.Second
)

// planRepair is for the offline agent of an existing Cluster. If nothing is wrong with it, it only gets a new token.
func (op *operation) planRepair(ctx context.Context, o AddOptions) (joinPlan, error) {
	running, err := readRunningAgent(ctx, op.downstream, op.agentNamespace())
	if err != nil {
		return joinPlan{}, err
	}
	records, err := op.repairRecords(running)
	if err != nil {
		return joinPlan{}, err
	}
	p := joinPlan{isRepair: true, siteSettings: op.unstoredSettings(running, records)}
	withSite := op.cluster.DeepCopy()
	overruled := agentoptions.Amend(withSite, agentoptions.StillAdopted(withSite).With(p.siteSettings).Options())
	if p.cluster, err = op.clusterWithFlags(withSite, o); err != nil {
		return joinPlan{}, err
	}
	p.isRestricted, p.options = op.repairOptions(running, o)
	if p.settings, err = op.chartValues(p.cluster, p.options); err != nil {
		return joinPlan{}, err
	}
	if p.faults, err = op.findFaults(ctx, running, records, p); err != nil {
		return joinPlan{}, err
	}
	if len(p.faults) == 0 && !equality.Semantic.DeepEqual(withSite, p.cluster) {
		p.faults = []string{"the flags differ from its Cluster"}
	}

	faults := safetext.Printable(strings.Join(p.faults, ", and "), maxSettingsText)
	switch {
	case len(p.faults) == 0:
		return p, nil
	case running.isSubchart && running.deployment != nil:
		op.Logf("Warning: the agent only gets a new token, although %s. It is part of another Helm chart: upgrade that release to repair it.", faults)
		return p, nil
	case running.isSubchart:
		return joinPlan{}, fmt.Errorf("the agent in context %s is part of another Helm chart, and %s: upgrade that release to repair it", op.Context, faults)
	case p.isRestricted && !hasRules(p.options.AgentValues):
		return joinPlan{}, fmt.Errorf("the agent in context %s must be repaired, because %s, but it has restricted permissions that no Helm release records: "+
			"pass agent.rules again with --values", op.Context, faults)
	}
	if len(p.siteSettings) > 0 {
		for _, field := range overruled {
			op.warnAboutOverruledSiteValue(field)
		}
	}
	p.reinstall = repairRelease
	p.additions = cmp.Or(siteAdditions(running.deployment), running.savedAdditions)
	p.keepTLSMode(running, o)
	return p, nil
}

// findFaults returns the reasons for a repair.
func (op *operation) findFaults(ctx context.Context, running runningAgent, records []agentoptions.Record, p joinPlan) (faults []string, _ error) {
	missing, err := op.missingObjects(ctx, running, p.isRestricted)
	if err != nil {
		return nil, fmt.Errorf("checking the agent's objects in context %s: %w", op.Context, err)
	}
	if len(missing) > 0 {
		faults = append(faults, "it lacks its "+strings.Join(missing, ", "))
	}
	if running.savedAdditions != nil {
		faults = append(faults, "an earlier repair did not finish")
	}
	if running.deployment == nil {
		return faults, nil
	}
	cluster := p.cluster.DeepCopy()
	cluster.Spec.AgentSchedulingCustomization = nil // as in chartValues
	effective, _, err := agentmanifest.Effective(cluster, op.hubSettings())
	if err != nil {
		return nil, err
	}
	wanted, err := agentDeployment(effective)
	if err != nil {
		return nil, err
	}
	if outdated := slices.Concat(outdatedSettings(running.deployment, wanted, records), running.changedBy(p.options.AgentValues)); len(outdated) > 0 {
		faults = append(faults, "its settings differ in "+strings.Join(outdated, ", "))
	}
	if ptr.Deref(running.deployment.Spec.Replicas, 1) == 0 {
		faults = append(faults, "it is scaled to zero")
	}
	return faults, nil
}

// outdatedSettings compares an agent with the Deployment that its hub would write. A change of the hub's own settings waits for an
// upgrade wave, unless it may be the reason why no Pod runs.
func outdatedSettings(live, wanted *appsv1.Deployment, records []agentoptions.Record) (outdated []string) {
	have, want := deploymentSettings(live).Digests(), deploymentSettings(wanted).Digests()
	wantedRecord := agentoptions.ParseRecord(wanted.Annotations[agentoptions.RecordAnnotation])
	isDown := live.Status.AvailableReplicas == 0
	for _, name := range namesIn(have, want) {
		source, recorded := wantedRecord.Entry(name)
		if have[name] == want[name] || (source != "" && have[name] == recorded) { // the record also has the API server's default
			continue
		}
		wasInherited := have[name] == "" || agentoptions.SourceOf(name, have[name], records...) == agentoptions.Hub
		isInherited := source != agentoptions.Cluster
		if !wasInherited || !isInherited || (isDown && affectsPodStart(name)) {
			outdated = append(outdated, name)
		}
	}
	return outdated
}

// affectsPodStart is true for those of the hub's settings without which a registry or an admission policy may refuse the Pod.
func affectsPodStart(setting string) bool {
	switch setting {
	case agentoptions.ImageRepository, agentoptions.ImagePullPolicy, agentoptions.PullSecrets:
		return true
	}
	return strings.HasPrefix(setting, agentoptions.PodLabel("")) || strings.HasPrefix(setting, agentoptions.PodAnnotation(""))
}

// changedBy returns the values that no Cluster stores, and that differ from the agent's.
func (r runningAgent) changedBy(values map[string]any) (changed []string) {
	_, tag := splitAtTag(r.container().Image)
	current := map[string]any{
		"image.tag": tag, rulesValue: r.rules(), agentoptions.TLSMode: r.config[agentoptions.TLSMode], gcIntervalValue: r.config[gcIntervalValue],
	}
	for _, path := range slices.Sorted(maps.Keys(current)) {
		if given := value(values, path); !isEmpty(given) && !isSameJSON(given, current[path]) {
			changed = append(changed, path)
		}
	}
	return changed
}

// missingObjects returns the kinds of the objects that the agent needs and lacks.
func (op *operation) missingObjects(ctx context.Context, running runningAgent, isRestricted bool) (missing []string, _ error) {
	client, namespace, get := op.downstream, op.agentNamespace(), metav1.GetOptions{}
	results := map[string]error{}
	_, results["ServiceAccount"] = client.CoreV1().ServiceAccounts(namespace).Get(ctx, names.AgentAccount, get)
	_, results["ConfigMap"] = client.CoreV1().ConfigMaps(namespace).Get(ctx, names.AgentConfigMap, get)
	if isRestricted {
		_, results["Role"] = client.RbacV1().Roles(namespace).Get(ctx, names.AgentAccount, get)
		_, results["RoleBinding"] = client.RbacV1().RoleBindings(namespace).Get(ctx, names.AgentAccount, get)
	}
	if running.values != nil { // a site that applies the manifests itself may have left it out
		_, results["NetworkPolicy"] = client.NetworkingV1().NetworkPolicies(namespace).Get(ctx, names.AgentNetworkPolicy, get)
	}
	bindings, err := client.RbacV1().ClusterRoleBindings().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	own := slices.DeleteFunc(bindings.Items, func(b rbacv1.ClusterRoleBinding) bool { return !isAgentBinding(b, namespace) })
	if len(own) == 0 {
		missing = append(missing, "ClusterRoleBinding")
	}
	for _, binding := range own { // the chart and the bundle each have one, and either is enough
		if _, results["ClusterRole"] = client.RbacV1().ClusterRoles().Get(ctx, binding.RoleRef.Name, get); results["ClusterRole"] == nil {
			break
		}
	}
	if running.deployment == nil || running.deployment.DeletionTimestamp != nil {
		missing = append(missing, "Deployment")
	}
	for kind, err := range results {
		if apierrors.IsNotFound(err) {
			missing = append(missing, kind)
		} else if err != nil {
			return nil, err
		}
	}
	slices.Sort(missing)
	return missing, nil
}

func isAgentBinding(binding rbacv1.ClusterRoleBinding, namespace string) bool {
	hasName := binding.Name == names.AgentRoleBinding(namespace) || strings.HasPrefix(binding.Name, chartRolePrefix)
	return hasName && slices.Contains(binding.Subjects, rbacv1.Subject{Kind: rbacv1.ServiceAccountKind, Namespace: namespace, Name: names.AgentAccount})
}

// startRepair stores the settings first. The next run needs them after an interruption, and the agent's bundle would undo them.
func (op *operation) startRepair(ctx context.Context, plan joinPlan, i *installer) error {
	if _, err := renderAgent(agentSettings{site: i.values}); err != nil {
		return err
	}
	op.Logf("Repairing the agent, because %s.", safetext.Printable(strings.Join(plan.faults, ", and "), maxSettingsText))
	stored := agentoptions.StillAdopted(plan.cluster).Digests()
	logKept(op.Logf, plan.siteSettings.Filter(func(s agentoptions.Setting) bool { return stored[s.Name] == s.Digest() }).Names())
	if err := op.patchCluster(ctx, plan.cluster); err != nil {
		return err
	}
	if plan.additions != nil {
		if err := op.saveAdditions(ctx, plan.additions); err != nil {
			return err
		}
	}
	return op.stopForRepair(ctx)
}

func (op *operation) stopForRepair(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, min(podStopTimeout, cmp.Or(op.Timeout/2, podStopTimeout)))
	defer cancel()
	err := op.stopAgent(limited)
	if err == nil {
		// An agent without permissions could not release its Lease, and the new one would wait for it to expire.
		return kube.Deleted(op.downstream.CoordinationV1().Leases(op.agentNamespace()).Delete(ctx, names.AgentElectionLease, metav1.DeleteOptions{}))
	}
	if !errors.Is(limited.Err(), context.DeadlineExceeded) {
		return err
	}
	// A Pod on a node that is down never stops, and the cluster must not be left without an agent.
	background := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}
	if err := kube.Deleted(op.downstream.AppsV1().Deployments(op.agentNamespace()).Delete(ctx, names.AgentDeployment, background)); err != nil {
		return err
	}
	return op.stopAgent(ctx)
}
