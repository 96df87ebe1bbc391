package settings

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/cli/setup/join/agentchart"
	"github.com/rancher/fleet/pkg/cli/setup/join/valuepath"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/kube/userclient"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/registration/agentoptions"
)

// This file is for proxy URLs with a password. Settings only refer to those, so their digests do not show a new password.

// ReadProxySecret returns the data of the agent's agentoptions.ProxySecret, or nil.
func ReadProxySecret(ctx context.Context, client *userclient.Client, namespace string) (map[string][]byte, error) {
	secret, err := kube.Optional(client.CoreV1().Secrets(namespace).Get(ctx, agentoptions.ProxySecret, metav1.GetOptions{}))
	if err != nil {
		return nil, fmt.Errorf("reading the agent's Secret %s/%s: %w", namespace, agentoptions.ProxySecret, err)
	}
	if secret == nil {
		return nil, nil
	}
	return secret.Data, nil
}

// addProxyURLs keeps those that were added before, because the flags are decided first.
func (r *resolution) addProxyURLs(data map[string][]byte) {
	merged := map[string][]byte{}
	maps.Copy(merged, data)
	maps.Copy(merged, r.ProxySecret)
	r.ProxySecret = merged
}

// checkProxy notices a new password, and one that the Cluster refers to although the machine lacks it.
func (r *resolution) checkProxy() error {
	if r.Agent.Deployment == nil {
		return nil
	}
	r.addProxyURLs(r.Agent.ProxySecret)
	for _, name := range agentoptions.ProxyKeys(AgentContainer(r.Agent.Deployment).Env) {
		current, wanted := r.in.currentProxyURL(name), r.ProxySecret[name]
		mayHaveIt := r.in.StoredProxy[name] != nil || (r.in.Way == EnrollmentFile && !r.in.Replace)
		switch {
		case wanted == nil && !mayHaveIt && r.InstallError == nil:
			r.InstallError = r.in.missingProxyError()
		case wanted != nil && !bytes.Equal(current, wanted) && isSetBy(r.in.Flags, agentoptions.EnvVar(name)):
			r.FlagsChangeAgent = true
			r.noteChangedProxy(agentoptions.EnvVar(name))
		}
	}
	return nil
}

func (in Input) missingProxyError() error {
	return fmt.Errorf("the proxy of Cluster %s has a password, which the hub does not store: "+
		"pass it again with --set proxy=URL, or remove the proxy with --set proxy=null", in.Key())
}

// LacksProxyURL reports whether an agent refers to a proxy URL that is neither in its values nor stored. Its Pod could not start.
func LacksProxyURL(agent agentchart.Rendered, stored map[string][]byte) bool {
	return slices.ContainsFunc(agentoptions.ProxyKeys(AgentContainer(agent.Deployment).Env), func(name string) bool {
		return agent.ProxySecret[name] == nil && stored[name] == nil
	})
}

// checkFileProxy is checkProxy on the machine, of which the hub knew nothing when it wrote the file.
func (r *resolution) checkFileProxy() error {
	agent, err := r.in.render(r.values)
	if err != nil || !LacksProxyURL(agent, r.in.StoredProxy) {
		return err
	}
	return fmt.Errorf("the agent's proxy has a password, which is neither in this file nor in Secret %s/%s: "+
		"apply a new file from `fleet cluster enroll %s -n %s --dir DIR --set proxy=URL`", r.in.AgentNamespace, agentoptions.ProxySecret,
		valuepath.Text(r.values, agentchart.ClusterNameValue), valuepath.Text(r.values, registration.KeyClusterNamespace))
}

func (r *resolution) noteChangedProxy(setting string) {
	if r.in.Way == Repair && !slices.Contains(r.Outdated, setting) {
		r.Outdated = append(r.Outdated, setting)
	}
	if !slices.ContainsFunc(r.Changes, func(c Change) bool { return c.Name == setting }) {
		r.Changes = append(r.Changes, Change{Name: setting, Source: agentoptions.Flag})
	}
}

// currentProxyURL returns the running agent's, whether that is in its Deployment or in the Secret.
func (in Input) currentProxyURL(name string) []byte {
	if container := in.Running.container(); container != nil {
		if _, plain := agentoptions.HideProxyPasswords(container.Env); plain[name] != nil {
			return plain[name]
		}
	}
	return in.StoredProxy[name]
}

// checkImportedProxy fails if the password is nowhere, and asks the hub for a new Pod if only the password changes.
func (r *resolution) checkImportedProxy() error {
	r.ProxySecret = r.Agent.ProxySecret
	adopted, _ := agentoptions.Of(r.Cluster) // the hub reports an invalid annotation
	for _, name := range agentoptions.ProxyKeys(slices.Concat(r.Cluster.Spec.AgentEnvVars, adopted.ExtraEnvVars)) {
		if r.ProxySecret[name] == nil && r.in.StoredProxy[name] == nil && r.in.KubeconfigData[agentoptions.ProxyKeyPrefix+name] == nil {
			return r.in.missingProxyError()
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.ProxySecret)) {
		if stored := r.in.StoredProxy[name]; stored != nil && !bytes.Equal(stored, r.ProxySecret[name]) {
			r.FlagsChangeAgent = true
			r.noteChangedProxy(agentoptions.EnvVar(name))
		}
	}
	return nil
}

// CheckedValues are Values with the proxy's URLs in place of references, which the preflight checks cannot follow.
func (r Result) CheckedValues(token map[string]any) map[string]any {
	values := r.Values(token)
	extraEnv, _ := values[extraEnvValue].([]any)
	extraEnv = slices.Clone(extraEnv)
	if r.Agent.Deployment == nil || len(extraEnv) == 0 {
		return values
	}
	for _, name := range agentoptions.ProxyKeys(AgentContainer(r.Agent.Deployment).Env) {
		url := r.ProxySecret[name]
		if url == nil {
			url = r.input.StoredProxy[name]
		}
		if at := extraEnvIndex(values, agentoptions.EnvVar(name)); at >= 0 && url != nil {
			extraEnv[at] = corev1.EnvVar{Name: name, Value: string(url)}
		}
	}
	return valuepath.With(values, []string{extraEnvValue}, extraEnv)
}
