package stage

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/proc"
)

// StartDeployment runs a controller or gitjob Deployment of any shard with its arguments, environment and ServiceAccount.
func (s *Stage) StartDeployment(ctx context.Context, name string, args ...string) (*proc.Process, error) {
	deployment, err := s.Hub.Kube.AppsV1().Deployments(SystemNamespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("reading Deployment %s: %w", name, err)
	}
	pod := deployment.Spec.Template.Spec
	kubeconfig, err := s.accountKubeconfig(ctx, s.Hub, SystemNamespace, pod.ServiceAccountName, Front{URL: s.HubURL, CA: s.HubCA})
	if err != nil {
		return nil, err
	}
	args = slices.Concat(pod.Containers[0].Args, []string{"--kubeconfig", kubeconfig}, args)
	if pod.Containers[0].Name == controllerDeployment {
		args = slices.Insert(args, 0, "controller")
	}
	return s.start(ctx, s.Hub, name, append(podEnv(deployment, SystemNamespace, name), "TMPDIR="+s.Hub.Dir), args...)
}
