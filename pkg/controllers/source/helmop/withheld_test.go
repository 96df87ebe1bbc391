package helmop

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/controllers/controllertest"
	"github.com/rancher/fleet/pkg/source/bundlereader"
)

// The poller does not run, so no server is contacted.
func TestNamingAWithheldDefaultSecretSendsIt(t *testing.T) {
	for advice, isPlainHTTP := range map[string]bool{"to send it, name it in spec.helmSecretName": false, "name a Secret with basicHTTP in spec.helmSecretName": true} {
		t.Run(advice, func(t *testing.T) {
			h := &handler{
				Deps:   Deps{ConfigMaps: controllertest.New[*corev1.ConfigMap, *corev1.ConfigMapList]("", "configmaps"), SystemNamespace: "system"},
				probes: newPoller(probeServer, func(string) {}),
			}
			op := fleet.NewHelmOp("ws", "app", fleet.HelmOp{})
			op.Spec.Helm = &fleet.HelmOptions{Repo: "oci://registry.invalid/app"}
			auth := bundlereader.Auth{Username: "user", Password: "right", BasicHTTP: isPlainHTTP}
			bind := func() (sent bundlereader.Auth, secretName, message string) {
				o := &observed{op: op, spec: op.Spec}
				o.spec.HelmSecretName = "default-auth"
				sent, refusal := h.bindDefaultSecret(o, auth)
				switch {
				case refusal != nil:
					message = refusal.message
				case o.withheld != nil:
					message = o.withheld.Error()
				}
				return sent, o.spec.HelmSecretName, message
			}
			bind()
			h.probes.tracked["ws/app"].result = &pollResult{} // the server has not asked for credentials
			_, _, message := bind()
			require.Contains(t, message, advice)

			op.Spec.HelmSecretName = "default-auth"
			sent, secretName, message := bind()
			assert.Empty(t, message)
			assert.Equal(t, "default-auth", secretName)
			assert.Equal(t, auth, sent)
		})
	}
}
