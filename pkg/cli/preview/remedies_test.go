package preview

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const lfsPointer = "version https://git-lfs.github.com/spec/v1\noid sha256:4d7a2146\nsize 12345\n"

// repositoryWith puts files into the only bundle of a repository, which targets the cluster a.
func repositoryWith(app files) files {
	repository := files{".hub.yaml": gitRepo("") + cluster("a", "prod"), "app/fleet.yaml": "{}"}
	for name, text := range app {
		repository["app/"+name] = text
	}
	return repository
}

// refusalOf returns the errors of fleet validate.
func refusalOf(t *testing.T, repository files) string {
	t.Helper()
	problems := load(t, Request{Dir: folder(t, repository)}).Validate(t.Context()).Problems
	require.NotZero(t, Count(problems, Error), ProblemsText(problems))
	return ProblemsText(problems)
}

// assertDelivers expects no error, and a text in the objects of the cluster a.
func assertDelivers(t *testing.T, repository files, want string) {
	t.Helper()
	p := load(t, Request{Dir: folder(t, repository)})
	problems := p.Validate(t.Context()).Problems
	require.Zero(t, Count(problems, Error), ProblemsText(problems))
	objects, _, err := p.Render(t.Context(), "a")
	require.NoError(t, err)
	var rendered strings.Builder
	for _, object := range objects {
		fmt.Fprintln(&rendered, object.Object)
	}
	assert.Contains(t, rendered.String(), want)
}

func TestTheAdvisedEditDeliversLostInput(t *testing.T) {
	meant, other := configMap("cm", "meant"), configMap("other", "other")
	chart := func(config string, more ...string) files {
		return chartWith(settings(`key: {{ .Values.key | default "none" | quote }}`), append(more, "fleet.yaml", config)...)
	}
	config := func(text string) files { return files{"fleet.yaml": text} }
	hook := func(event string) string {
		return object("ConfigMap", "cm", "  annotations: {helm.sh/hook: "+event+"}\ndata: {key: meant}\n")
	}
	parentOf := func(dependency string) string { return chartYAML + "dependencies: [{name: db, " + dependency + "}]" }
	subchart := func(version string) string { return "{apiVersion: v2, name: db, version: " + version + "}" }
	const lists = "resources: [cm.yaml]"

	missingValues := chart("helm: {values: {key: meant}, valuesFiles: [prod.yml]}", "prod.yaml", "key: meant too")
	mistypedOverlay := files{"fleet.yaml": "yaml: {overlays: [production]}", "cm.yaml": meant, "overlays/prod/cm.yaml": configMap("cm", "meant too")}
	declaredTwice := files{"a.yaml": meant, "b.yaml": configMap("cm", "other")}
	mixedSites := files{
		"fleet.yaml": "kustomize: {dir: sites/c}\ntargetCustomizations: [{clusterName: x, kustomize: {dir: sites/x}}, {clusterName: z, kustomize: {dir: sites/z}}]",

		"sites/x/kustomization.yaml": lists, "sites/x/cm.yaml": other, "sites/z/kustomization.yaml": lists, "sites/z/cm.yaml": configMap("third", "other"),
		"sites/c/cm.yaml": meant,
	}
	for name, test := range map[string]struct {
		app, edit    files
		advice, want string
	}{
		"misspelled key": {
			chart("helm: {valueFiles: [prod.yaml]}", "prod.yaml", "key: meant"), config("helm: {valuesFiles: [prod.yaml]}"),
			`"valuesFiles"; correct the key`, "meant",
		},
		"needless key":  {chart("helm: {valueFiles: [prod.yaml]}", "prod.yaml", "key: meant"), config("helm: {}"), "remove it to deploy without that setting", "none"},
		"misplaced key": {chart("values: {key: meant}"), config("helm: {values: {key: meant}}"), "it belongs under helm", "meant"},
		"duplicate key": {
			chart("helm: {values: {key: meant}}\nhelm: {atomic: true}"), config("helm: {values: {key: meant}, atomic: true}"), "merge them", "meant",
		},
		"duplicate key in a values file": {
			chart("helm: {valuesFiles: [v.yaml]}", "v.yaml", "key: {a: meant}\nkey: {b: other}"), files{"v.yaml": "key: {a: meant, b: other}"}, "merge them", "meant",
		},
		"duplicate key in a manifest": {
			files{"cm.yaml": object("ConfigMap", "cm", "data: {a: meant}\ndata: {b: other}")}, files{"cm.yaml": object("ConfigMap", "cm", "data: {a: meant, b: other}")},
			"merge them", "meant",
		},
		"second document": {
			chart("name: app\n---\nhelm: {values: {key: meant}}"), config("name: app\nhelm: {values: {key: meant}}"), "remove the separator", "meant",
		},
		"mistyped values file": {missingValues, config("helm: {valuesFiles: [prod.yaml]}"), "name a file relative to this folder", "meant too"},
		"needless values file": {missingValues, config("helm: {values: {key: meant}}"), "remove the entry", "meant"},

		"mistyped overlay":          {mistypedOverlay, config("yaml: {overlays: [prod]}"), `"overlays/prod": correct the option`, "meant too"},
		"unused overlay is deleted": {mistypedOverlay, files{"overlays/prod/cm.yaml": ""}, "delete that folder", "meant"},
		"unused overlay is ignored": {mistypedOverlay, files{".fleetignore": "overlays/prod"}, "list it in .fleetignore", "meant"},
		"mistyped kustomization": {
			files{"fleet.yaml": "kustomize: {dir: production}", "prod/kustomization.yaml": lists, "prod/cm.yaml": meant}, config("kustomize: {dir: prod}"),
			`"prod": correct the option`, "meant",
		},
		"mistyped chart": {
			files{"fleet.yaml": "helm: {chart: .}", "web/Chart.yaml": chartYAML, "web/templates/cm.yaml": meant}, config("helm: {chart: web}"),
			`"web": correct the option`, "meant",
		},
		"missing kustomization": {mixedSites, files{"sites/c/kustomization.yaml": lists}, "add the kustomization", "meant"},

		"Git LFS pointer": {
			files{"kustomization.yaml": "configMapGenerator: [{name: cm, files: [key]}]", "key": lfsPointer}, files{"key": "meant"}, "commit the file without LFS", "meant",
		},
		"missing separator":            {files{"a.yaml": meant + other}, files{"a.yaml": meant + "---\n" + other}, "separate them with ---", "meant"},
		"missing separator in a chart": {chartWith(meant + other), chartWith(meant + "---\n" + other), "separate them with ---", "meant"},
		"second object is renamed":     {declaredTwice, files{"b.yaml": other}, "rename or remove one", "meant"},
		"second object is removed":     {declaredTwice, files{"b.yaml": ""}, "rename or remove one", "meant"},
		"unknown hook":                 {chartWith(hook("pre-instal")), chartWith(hook("pre-install")), "use an event such as pre-install", "meant"},

		"invalid .helmignore":             {chartWith(meant, ".helmignore", "[a"), files{".helmignore": "[a]"}, "correct the pattern", "meant"},
		".helmignore excludes Chart.yaml": {chartWith(meant, ".helmignore", "*.yaml"), files{".helmignore": "/ci.yaml"}, "correct its patterns", "meant"},
		"outdated copy of a subchart": {
			files{
				"Chart.yaml": parentOf("version: 2.0.0, repository: 'file://db'"), "db/Chart.yaml": subchart("2.0.0"), "db/templates/cm.yaml": meant,
				"charts/db/Chart.yaml": subchart("1.0.0"),
			},
			files{"charts/db/Chart.yaml": ""}, "delete the outdated copy", "meant",
		},
		"alias of another version": {
			files{"Chart.yaml": parentOf("version: 2.0.0, alias: store"), "charts/db/Chart.yaml": subchart("1.0.0"), "charts/db/templates/cm.yaml": meant},
			files{"Chart.yaml": parentOf("version: 1.0.0, alias: store")}, "correct the dependency's version", "meant",
		},
		"values file in .Files": {
			chartWith(settings(`key: {{ .Files.Get "v.yaml" | quote }}`), "fleet.yaml", "helm: {valuesFiles: [v.yaml]}", "v.yaml", "key: meant"),
			chartWith(settings("key: {{ .Values.key }}")), "read .Values instead", "meant",
		},
		"site's file that no glob would keep": {
			chartWith(settings(`key: {{ .Files.Get (print "a/v.yaml") | quote }}`), "fleet.yaml", "helm: {valuesFiles: ['${ .ClusterName }/v.yaml']}", "a/v.yaml", "key: meant"),
			chartWith(settings("key: {{ .Values.key }}")), "read .Values instead (on a)", "meant",
		},
	} {
		t.Run(name, func(t *testing.T) {
			require.Contains(t, refusalOf(t, repositoryWith(test.app)), test.advice)
			assertDelivers(t, repositoryWith(merged(test.app, test.edit)), test.want)
		})
	}
}

func TestTheAdvisedActionGivesAChartItsFile(t *testing.T) {
	advisedAction := regexp.MustCompile(`add (\{\{.*?\}\}) to a template`)
	for name, test := range map[string]struct{ file, valuesFile, reads string }{
		"hidden file":               {".env", "", `.Files.Get (print ".env")`},
		"file in a hidden folder":   {".conf/a", "", `.Files.Get (print ".conf/" "a")`},
		"glob of a hidden folder":   {".conf/a", "", `(.Files.Glob (print ".conf/" "*")).AsConfig`},
		"site's file":               {"sites/a.yaml", "sites/${ .ClusterName }.yaml", `.Files.Get (print "sites/a.yaml")`},
		"site's file in its folder": {"sites/a/v.yaml", "sites/${ .ClusterName }/v.yaml", `.Files.Get (print "sites/a/v.yaml")`},
		"glob of the sites' files":  {"sites/a.yaml", "sites/${ .ClusterName }.yaml", `(.Files.Glob (print "sites/" "*")).AsConfig`},
	} {
		t.Run(name, func(t *testing.T) {
			app := chartWith(settings("key: {{ "+test.reads+" | quote }}"), test.file, "key: meant")
			if test.valuesFile != "" {
				app["fleet.yaml"] = "helm: {valuesFiles: ['" + test.valuesFile + "']}"
			}
			refusal := refusalOf(t, repositoryWith(app))
			advice := advisedAction.FindStringSubmatch(refusal)
			require.NotNil(t, advice, refusal)

			app["templates/t.yaml"] += advice[1]
			assertDelivers(t, repositoryWith(app), "meant")
		})
	}
}

func TestTheAdvisedSelectorMatchesOnlyItsClusters(t *testing.T) {
	advisedSelector := regexp.MustCompile("write `(.*?)`")
	for _, selector := range []string{"{env: %s}", "{matchLabel: {env: %s}}", "{env: [%s, lab]}", "{matchExpression: [{key: env, operator: In, values: [%s]}]}"} {
		for env, want := range map[string]string{"prod": "customized", "dev": "base"} {
			app := func(entry string) files {
				return repositoryWith(chartWith(settings("key: {{ .Values.key }}"), "values.yaml", "key: base",
					"fleet.yaml", "targetCustomizations: [{"+entry+", helm: {values: {key: customized}}}]"))
			}
			refusal := refusalOf(t, app("clusterSelector: "+fmt.Sprintf(selector, env)))
			advice := advisedSelector.FindStringSubmatch(refusal)
			require.NotNil(t, advice, refusal)
			assertDelivers(t, app(advice[1]), want)
		}
	}
}

func TestTheAdvisedKeyOrDefaultFillsAGap(t *testing.T) {
	const key = `index .ClusterLabels "zone"`
	repository := func(value string) files {
		return repositoryWith(chartWith(settings("db: {{ .Values.db }}"), "fleet.yaml", "helm: {values: {db: '"+value+"'}}"))
	}
	for _, value := range []string{"db.${ " + key + " }", `${ printf "db.%s" (` + key + ") }"} {
		require.Contains(t, refusalOf(t, repository(value)), "add the key to the Cluster, or put `| default \"VALUE\"` directly after the key")

		assertDelivers(t, merged(repository(value), files{".hub.yaml": gitRepo("") + cluster("a", "prod, zone: north")}), "db.north")
		assertDelivers(t, repository(strings.Replace(value, key, key+` | default "local"`, 1)), "db.local")
	}
}

// partlyDeclared has a GitRepo that targets a cluster for which the repository has no manifest.
func partlyDeclared() files {
	return merged(monorepo(), files{"hub/repos.yaml": tillRepo, "hub/menu.yaml": appRepo("menu", "{clusterName: elsewhere}")})
}

func TestValidateAcceptsATargetOnceItsClusterIsDeclaredOrInvented(t *testing.T) {
	runValidations(t, map[string]repoCase{
		"undeclared": {files: partlyDeclared(), want: []string{"targets no cluster", "matches no cluster.*has no manifest in this repository, add one"}},
		"declared":   {files: merged(partlyDeclared(), files{"hub/elsewhere.yaml": cluster("elsewhere", "dev")})},
		"invented":   {files: partlyDeclared(), request: Request{Files: []string{"hub/menu.yaml"}}},
	})
}

func TestDiffFollowsAChangeOnceItsClusterIsDeclared(t *testing.T) {
	before, change := partlyDeclared(), files{"apps/menu/cm.yaml": configMap("apps-menu", "2")}
	report := diff(t, before, change)
	require.Len(t, report.Consequences, 1)
	require.Contains(t, report.Consequences[0].Message, "declare its Clusters")

	before["hub/elsewhere.yaml"] = cluster("elsewhere", "dev")
	assert.Equal(t, []string{"upgrade menu-apps-menu [elsewhere]"}, effects(diff(t, before, change)))
}
