// Package manual types the commands of the tutorial, the examples and the guides, and compares the output that the pages show.
// The tutorial runs on the clusters of scripts/demo. TestGuides has its own, and is not part of `scripts/test ci`.
package manual

import (
	"cmp"
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/rancher/fleet/e2e/lab"
	"github.com/rancher/fleet/e2e/stage"
)

const (
	// stepLimit allows for building Fleet and Kubernetes in the first step.
	stepLimit   = 45 * time.Minute
	repeatLimit = 3 * time.Minute
)

func TestMain(m *testing.M) { os.Exit(stage.Main(m)) }

func TestTutorialAndExamples(t *testing.T) {
	root, err := lab.FindRoot()
	require.NoError(t, err)
	_, gitPort, err := net.SplitHostPort(stage.FreeAddress(t))
	require.NoError(t, err)
	term := newTerminal(t, root, "9418", gitPort, "https://git.example.com/team/", "git://127.0.0.1:"+gitPort+"/")

	steps := readSteps(t, filepath.Join(root, "docs", "tutorial.md"))
	start, lessons, cleanUp := steps[0], steps[1:len(steps)-1], steps[len(steps)-1]
	term.follow(t, start) // if this fails, a demo that is running is not ours to stop
	t.Cleanup(func() {
		if t.Failed() {
			// The test may have failed before the Git server was started.
			cleanUp.script = `[ -z "${WORK-}" ] || kill "$(cat "$WORK/git.pid")" || true; rm -rf "${WORK-}"; "$CHECKOUT/scripts/demo" --down`
		}
		output, err := term.check(context.Background(), cleanUp)
		assert.NoError(t, err, output)
	})

	if t.Run("tutorial", func(t *testing.T) { term.follow(t, lessons...) }) {
		t.Run("examples", func(t *testing.T) { deployExamples(t, term, root) })
	}
}

// deployExamples uses the Git server of the tutorial.
func deployExamples(t *testing.T, term *terminal, root string) {
	requirePrograms(t, "kubectl")
	term.run(t, `fleet gitrepo remove hello --yes
		git init --quiet --bare --initial-branch main "$WORK/platform.git"
		cp -r "$CHECKOUT/examples" "$WORK/platform"
		cd "$WORK/platform"
		sed -i 's|https://git.example.com/team|git://127.0.0.1:9418|' hub/*.yaml
		git init --quiet --initial-branch main
		git config user.name Test && git config user.email test@example.com
		git add . && git commit --quiet --message "Add the examples"
		git push --quiet --set-upstream "$WORK/platform.git" main`)
	term.follow(t, readSteps(t, filepath.Join(root, "examples", "README.md"))...)

	const workloads = ` get deployments -A -o 'jsonpath={range .items[*]}{.metadata.name} {.spec.replicas} ` +
		`{.spec.template.spec.containers[0].image} {.spec.template.spec.containers[0].env[*].value}{"\n"}{end}'`
	term.prints(t, kubectl("edge-1")+workloads, "hello 1", "shop 1 nginx:1.27 debug edge-1", "catalog 1 nginx:1.28", "checkout 1")
	term.prints(t, kubectl("edge-2")+workloads, "hello 1", "shop 3 nginx:1.27 warning edge-2", "catalog 2 nginx:1.27", "checkout 1")
	term.prints(t, kubectl("edge-2")+" -n snapshots get snapshotpolicies", "nightly")
	term.follow(t, readSection(t, root, "rollouts.md", "Check the result", "")...)

	t.Run("promotion", func(t *testing.T) {
		term.follow(t, readGuide(t, root, "promotion.md")...)
		term.prints(t, kubectl("edge-2")+workloads, "catalog 2 nginx:1.28")
	})

	t.Run("teams", func(t *testing.T) {
		term.follow(t, readGuide(t, root, "teams.md")...)
		term.prints(t, kubectl("edge-1")+" -n team-shop get deployments", "hello 1/1")
	})

	t.Run("pull request", func(t *testing.T) {
		term.run(t, `sed -i 's/replicas: 3/replicas: 4/' apps/shop/values-prod.yaml
			git commit --quiet --all --message "Add a replica"
			export GITHUB_STEP_SUMMARY=$WORK/summary.md`)
		for _, command := range workflowCommands(t, filepath.Join(root, "examples", "workflows", "pull-request.yml")) {
			term.run(t, command)
		}
		term.prints(t, `cat "$GITHUB_STEP_SUMMARY"`, "+ replicas: 4")
	})

	t.Run("SOPS", func(t *testing.T) {
		requirePrograms(t, "sops", "age-keygen")
		term.run(t, "cp secrets/database.yaml.template secrets/database.yaml")
		term.follow(t, readSection(t, root, "secrets.md", "Set up", "")...)
		term.run(t, `test "$(grep -c change-me secrets/database.yaml)" = 0
			fleet validate --strict -f hub/gitrepo-sops.yaml -f hub/clustergroups.yaml
			git add secrets && git commit --quiet --message "Add a Secret" && git push --quiet
			kubectl apply -f hub/gitrepo-sops.yaml
			fleet gitrepo wait credentials`)
		term.prints(t, kubectl("edge-2")+" -n store get secret database -o 'jsonpath={.data.password}' | base64 -d", "change-me")
	})

	t.Run("from Argo CD or Flux", func(t *testing.T) { adoptWorkload(t, term, root) })
	t.Run("everyday tasks", func(t *testing.T) { doEverydayTasks(t, term, root) })
}

// adoptWorkload lets kubectl stand in for the other tool. The Deployment must be neither recreated nor restarted.
func adoptWorkload(t *testing.T, term *terminal, root string) {
	inCluster := kubectl("edge-1") + " -n web "
	identity := `"$(` + inCluster + `get deployment hello -o 'jsonpath={.metadata.uid} {.spec.template}')"`
	term.run(t, `git init --quiet --bare --initial-branch main "$WORK/web.git"
		mkdir -p "$WORK/web/apps/web"
		cd "$WORK/web"
		cp "$CHECKOUT/examples/apps/hello/deployment.yaml" apps/web
		git init --quiet --initial-branch main
		git config user.name Test && git config user.email test@example.com
		git add . && git commit --quiet --message "Add web"
		git push --quiet --set-upstream "$WORK/web.git" main`)
	term.run(t, inCluster+"create namespace web")
	term.run(t, inCluster+"apply --server-side --field-manager kustomize-controller -f apps/web")
	term.run(t, "BEFORE="+identity+" && export BEFORE")

	term.follow(t, readGuide(t, root, "from-argo-cd-or-flux.md")...)
	term.run(t, `test "$BEFORE" = `+identity)
	term.prints(t, inCluster+"get deployment hello -o yaml", "meta.helm.sh/release-name: web")
}

func readGuide(t *testing.T, root, name string) []step {
	t.Helper()
	return readSteps(t, filepath.Join(root, "docs", "guides", name))
}

func kubectl(cluster string) string {
	return `kubectl --kubeconfig "$CHECKOUT/.lab/demo-` + cluster + `/kubeconfig"`
}

func requirePrograms(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed", program)
		}
	}
}

func findHelm(t *testing.T) string {
	t.Helper()
	helm := cmp.Or(os.Getenv("FLEET_HELM4"), "helm")
	requirePrograms(t, helm)
	return helm
}

func workflowCommands(t *testing.T, file string) []string {
	t.Helper()
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	var workflow struct {
		Jobs map[string]struct{ Steps []struct{ Run string } }
	}
	require.NoError(t, yaml.Unmarshal(content, &workflow))
	var commands []string
	for _, s := range workflow.Jobs["preview"].Steps {
		commands = append(commands, s.Run)
	}
	commands = slices.DeleteFunc(commands, func(command string) bool { return command == "" })
	require.NotEmpty(t, commands)
	return commands
}
