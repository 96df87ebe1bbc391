package installer

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/cli/setup/join/agentchart"
	"github.com/rancher/fleet/pkg/cli/setup/join/settings"
	"github.com/rancher/fleet/pkg/cli/setup/join/target"
	"github.com/rancher/fleet/pkg/cli/setup/join/valuepath"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/common/userfile"
	"github.com/rancher/fleet/pkg/kube/userclient"
	"github.com/rancher/fleet/pkg/registration"
)

const (
	// Namespace has the objects of enrollment files. It is not the agent's, so that a tool which prunes or replaces them does not
	// harm the agent.
	Namespace = "cattle-fleet-enroll-system"
	// Name is that of a file's ServiceAccount and ClusterRoleBinding, and starts those of its Secret and Job.
	Name = "fleet-enroll"
)

// RunJob installs or reconnects the agent with the values in an enrollment file's Secret.
func RunJob(ctx context.Context, client *userclient.Client, namespace, secretName string, logf userclient.Logf) error {
	secret, err := client.CoreV1().Secrets(namespace).Get(ctx, secretName, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("reading the agent's values: %w", err)
	}
	values, err := userfile.Values(secret.Data[registration.KeyValues])
	if err != nil {
		return fmt.Errorf("Secret %s/%s: %w", namespace, secretName, err)
	}
	expected := cmp.Or(valuepath.Text(values, agentchart.NamespaceValue), names.DefaultSystemNamespace)
	agentNamespace, err := target.FindAgentNamespace(ctx, client, expected, values)
	if err != nil {
		return err
	}
	i, err := New(ctx, client, agentNamespace, values, logf)
	if err != nil {
		return err
	}
	switch i.Decide() {
	case ApplyChart:
		err = i.keepSettings(ctx, settings.FileInstall)
	case Reconnect:
		err = i.keepSettings(ctx, settings.FileReconnect)
	}
	if err != nil {
		return err
	}
	return i.Run(ctx)
}

// keepSettings combines the file's values with the settings of an agent that is already installed.
func (i *Installer) keepSettings(ctx context.Context, way settings.Way) error {
	running, err := settings.ReadRunning(ctx, i.client, i.Namespace, i.Agent)
	if err != nil {
		return err
	}
	if way == settings.FileReconnect && running.LacksRules(i.Values) {
		return i.unappliedRulesError()
	}
	proxy, err := settings.ReadProxySecret(ctx, i.client, i.Namespace)
	if err != nil {
		return err
	}
	result, err := settings.Resolve(settings.Input{Way: way, File: i.Values, AgentNamespace: i.Namespace, Running: running, StoredProxy: proxy})
	if err != nil {
		return err
	}
	if result, err = result.Probed(ctx, nil); err != nil {
		return err
	}
	for _, note := range slices.Concat(result.Notes, result.InstallNotes, []string{result.TLSNote}) {
		if note != "" {
			i.logf("%s", note)
		}
	}
	i.Values = result.Values(nil)
	i.ConfigMap = result.ConfigMap
	return nil
}

// unappliedRulesError is for a file with other agent.rules than the agent has joined with. A reconnect applies no chart.
func (i *Installer) unappliedRulesError() error {
	cluster := valuepath.Text(i.Values, registration.KeyClusterNamespace) + "/" + valuepath.Text(i.Values, agentchart.ClusterNameValue)
	return fmt.Errorf("the agent in namespace %s has registered with other permissions, so this file's agent.rules would have no effect. "+
		"To reconnect it with those, write a file without agent.rules. To apply the rules, remove the agent, which loses its key but keeps the workloads: "+
		"run `fleet cluster remove %s --downstream-only --downstream-context CONTEXT`, and apply a file from `fleet cluster enroll %[2]s --replace --dir DIR` with agent.rules",
		i.Namespace, cluster)
}
