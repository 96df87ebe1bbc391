package helmdeployer

import (
	"slices"

	"helm.sh/helm/v3/pkg/kube"
	"helm.sh/helm/v3/pkg/release"

	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
)

// deleteReusableHooks lets the next installation run its hooks, although the release's Namespace has stayed. It follows the uninstall,
// because an interrupted one resumes its hooks. A failure is only logged: the release is gone, so no retry would know them.
func deleteReusableHooks(client *cluster.Client, owner Owner, uninstalled *release.Release) {
	var hooks kube.ResourceList
	for _, hook := range uninstalled.Hooks {
		if isReusable(hook) {
			infos, _ := servedObjects(client, hook.Manifest) // an invalid hook has never run
			hooks = append(hooks, infos...)
		}
	}
	if len(hooks) == 0 {
		return
	}
	objects, err := servedObjects(client, uninstalled.Manifest)
	if err == nil {
		err = client.DeleteSucceededHooks(hooks, objects)
	}
	if err != nil {
		releaseLog(owner).WithError(err).Warn("Cannot delete the hooks that have succeeded; they do not run again until you delete them")
	}
}

// isReusable reports whether a hook takes an existing Job or Pod for its own run. The default policy is before-hook-creation.
func isReusable(hook *release.Hook) bool {
	isDeletedFirst := len(hook.DeletePolicies) == 0 || slices.Contains(hook.DeletePolicies, release.HookBeforeHookCreation)
	return (hook.Kind == "Job" || hook.Kind == "Pod") && !isDeletedFirst
}
