package cli

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube/kubetest"
)

func TestSuggestionsForNames(t *testing.T) {
	runWithHub(t, map[string]func(*testing.T, *rolloutHub){
		"every command that takes a name": func(t *testing.T, r *rolloutHub) {
			h := r.serve()
			h.AddKinds(kubetest.Kind{GroupVersionKind: fleet.SchemeGroupVersion.WithKind("Notifier"), Resource: "notifiers", Namespaced: true})
			meta := metav1.ObjectMeta{Namespace: testWorkspace, Name: "store"}
			for _, kind := range []string{"Bundle", "GitRepo", "HelmOp", "Cluster", "ClusterRegistration", "ClusterRegistrationToken", "Notifier"} {
				h.put(kind, &metav1.PartialObjectMetadata{ObjectMeta: meta})
			}
			arguments := map[string]string{
				"bundle wait": "--timeout 1s", "cluster label": "a=b", "cluster enroll": "--dir " + t.TempDir(), "cluster remove": "--hub-only",
				"cluster set-token-ttl": "--ttl 1h",
			}
			for _, group := range newApp(io.Discard, io.Discard).Commands {
				for _, verb := range group.Subcommands {
					command := group.Name + " " + verb.Name
					// The first takes a new name, and the second needs a hub that has recovery enabled.
					isExempt := command == "token create" || command == "cluster recover"
					if strings.Contains(verb.ArgsUsage, "NAME") && !isExempt {
						_, _, errOut := typed(strings.Fields(command + " stroe " + arguments[command])...)
						assert.Contains(t, errOut, "did you mean store?", command)
					}
				}
			}
		},
		"flags and workspaces": func(t *testing.T, r *rolloutHub) {
			r.push(2, "rolloutStrategy: {partitions: [{name: first, clusterName: canary, soak: 1h}, {name: rest, clusterName: edge, requireApproval: true}]}")
			h := r.serve()
			h.put("Cluster", aCluster("lab", "bench"))
			for line, c := range map[string]struct {
				code int
				want string
			}{
				"bundle list --cluster egde":                                               {1, "edge"},
				"changes --cluster egde":                                                   {1, "edge"},
				"bundle resources app --cluster egde":                                      {1, "fleet-default/edge"},
				"bundle skip-soak app --partition frist":                                   {1, "first"},
				"migrate accept apps --bundle ap":                                          {1, "app"},
				"gitrepo approve apps --partition rets":                                    {1, "rest"},
				"bundlediff --bundle ap":                                                   {1, "app"},
				"dump -n fleet-default --gitrepo aps -p -":                                 {1, "apps"},
				"cluster explain bnech":                                                    {1, "lab/bench"},
				"bundle list -n fleet-dfeault":                                             {0, "fleet-default"},
				"pause -n fleet-dfeault":                                                   {1, "fleet-default"},
				"bundle list --context hbu":                                                {1, "hub"},
				"gitrepo add https://127.0.0.1/new --branch main --cluster egde --dry-run": {0, "edge"},
			} {
				assert.Contains(t, commandOutput(t, c.code, line), "did you mean "+c.want+"?", line)
			}
			assert.NotContains(t, commandOutput(t, 1, "bundle explain monitoring"), "did you mean")
		},
		"users who may not list": func(t *testing.T, r *rolloutHub) {
			h := r.serve()
			h.identify("jane", forbids("/v1alpha1/bundles"))
			assert.Contains(t, commandOutput(t, 1, "bundle explain ap"), "did you mean app?")

			h.identify("jane", func(w http.ResponseWriter, r *http.Request) bool {
				return strings.HasSuffix(r.URL.Path, "/bundles") && forbids("/bundles")(w, r)
			})
			assert.Regexp(t, "there is no Bundle ap in workspace fleet-default; select another with -n$", commandOutput(t, 1, "bundle explain ap"))
		},
	})
}
