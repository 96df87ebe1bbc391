package bundlereader

import (
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	listedPod   = "apiVersion: v1\nkind: Pod\nmetadata:\n  name: \"{{ include \"app.fullname\" . }}\"\n  labels:\n    {{- include \"app.labels\" . | nindent 4 }}\n"
	listedTest  = listedPod + "  annotations:\n    \"helm.sh/hook\": test\n"
	optionalPod = "{{- if .Values.debug.enabled -}}\n" + listedPod + "{{- end }}\n"
)

func TestOnlyListedFilesThatAreDeployedAreReported(t *testing.T) {
	const file, enabled, disabled = "templates/tests/a.yaml", "debug: {enabled: true}", "debug: {enabled: false}"
	withSubchart := func(dependency, values, template string) tree {
		return tree{
			"Chart.yaml": chartYAML("app", "1.0.0") + "\ndependencies: [{name: db, " + dependency + "}]", "values.yaml": values,
			"charts/db/Chart.yaml": chartYAML("db", "1.0.0"), "charts/db/" + file: template,
		}
	}
	const include = `{{ include "a" . }}`
	calling := func(call, body string) tree {
		return tree{file: call, "templates/_helpers.tpl": `{{ define "a" }}` + body + "{{ end }}", "values.yaml": enabled}
	}
	for name, test := range map[string]struct {
		files    tree
		warnings int
	}{
		"test hook":              {tree{file: listedTest}, 0},
		"test hook with CRLF":    {tree{file: strings.ReplaceAll(listedTest, "\n", "\r\n")}, 0},
		"test hook of Helm 2":    {tree{file: listedPod + "  annotations: {helm.sh/hook: test-success}"}, 0},
		"notes":                  {tree{"templates/tests/NOTES.txt": listedPod}, 0},
		"empty template":         {tree{file: ""}, 0},
		"comments":               {tree{file: "# kind: Pod\n{{/*\nkind: Pod\n*/}}"}, 0},
		"definitions":            {tree{file: `{{ define "a" }}` + listedPod + "{{ end }}"}, 0},
		"README of CRDs":         {tree{"crds/tests/README.md": "kind: Pod"}, 0},
		"disabled by default":    {tree{file: optionalPod, "values.yaml": disabled}, 0},
		"disabled in fleet.yaml": {tree{file: optionalPod, "values.yaml": enabled, "fleet.yaml": "helm: {values: {" + disabled + "}}"}, 0},
		"unknown condition":      {tree{file: `{{ if .Capabilities.APIVersions.Has "a/v1" }}` + listedPod + "{{ end }}"}, 0},
		"subchart's test":        {withSubchart("", "", listedTest), 0},
		"subchart's condition":   {withSubchart("condition: debug.enabled", disabled, listedPod), 0},
		"subchart's tag":         {withSubchart("tags: [a]", "tags: {a: false}", listedPod), 0},

		"included object":             {calling(include, optionalPod), 1},
		"indented include":            {calling(`---{{ include "a" (list . 1) | nindent 0 }}`, listedPod), 1},
		"template action":             {calling(`{{ template "a" $ }}`, optionalPod), 1},
		"included from a library":     {tree{file: include, "charts/lib/Chart.yaml": chartYAML("lib", "1.0.0"), "charts/lib/templates/_a.tpl": `{{ define "a" }}` + listedPod + "{{ end }}"}, 1},
		"included test":               {calling(include, listedTest), 0},
		"included hook annotation":    {calling(listedPod+`  annotations: {{- include "a" . | nindent 4 }}`, "helm.sh/hook: test"), 0},
		"include with other values":   {calling(`{{ include "a" (dict "Values" .Values.other) }}`, optionalPod), 0},
		"include that is not printed": {calling(`{{ $a := include "a" . }}# {{ include "a" . | sha256sum }}`, listedPod), 0},
		"recursive include":           {calling(include, include+include), 0},

		"object":                   {tree{file: listedPod}, 1},
		"JSON":                     {tree{file: `{"apiVersion": "v1", "kind": "Pod"}`}, 1},
		"object beside a test":     {tree{file: listedTest + "---\n" + listedPod}, 1},
		"test and install hook":    {tree{file: listedPod + "  annotations: {helm.sh/hook: 'test,post-install'}"}, 1},
		"CRD":                      {tree{"crds/tests/a.yaml": "kind: CustomResourceDefinition"}, 1},
		"enabled by default":       {tree{file: optionalPod, "values.yaml": enabled}, 1},
		"enabled for one target":   {tree{file: optionalPod, "values.yaml": disabled, "fleet.yaml": "targetCustomizations: [{clusterName: a, helm: {values: {" + enabled + "}}}]"}, 1},
		"enabled subchart":         {withSubchart("condition: debug.enabled", enabled, listedPod), 1},
		"enabled through an alias": {withSubchart("alias: main", "main: {"+enabled+"}", optionalPod), 1},
		"chart in a subfolder":     {tree{"fleet.yaml": "helm: {chart: web}", "web/Chart.yaml": chartYAML("web", "1.0.0"), "web/.helmignore": "tests", "web/" + file: listedPod}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			files := tree{"Chart.yaml": chartYAML("app", "1.0.0"), ".helmignore": "tests\n"}
			maps.Copy(files, test.files)
			result := read(t, files, Options{})
			require.Empty(t, result.Errors)
			assert.Len(t, result.Warnings, test.warnings)
			assert.Len(t, result.ListedInHelmIgnore, 1, "an error in the file must still name the option")
		})
	}
}

func TestATemplateCreatesObjectsIfAnyOfItsDocumentsDoes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	parts := []string{listedPod, listedTest, optionalPod, "", "# kind: Pod\n", "{{ range .Values.none }}" + listedPod + "{{ end }}"}
	for range 200 {
		text, want := "", false
		for range random.IntN(5) {
			part := parts[random.IntN(len(parts))]
			text += part + "\n---\n"
			want = want || part == listedPod
		}
		require.Equal(t, want, templateCreatesObjects([]byte(text), chartValues{}, &namedTemplates{}), text)
	}
}

func FuzzTemplateCreatesObjects(f *testing.F) {
	f.Add(optionalPod)
	f.Add(listedTest)
	f.Add(`{{ define "a" }}{{ template "a" }}{{ end }}{{ include "a" . }}`)
	f.Fuzz(func(t *testing.T, text string) {
		values := chartValues{shared: []map[string]any{{"debug": true}}}
		named := readNamedTemplates(&fileSet{data: map[string][]byte{"templates/a.yaml": []byte(text)}}, ".")
		if templateCreatesObjects([]byte(text), values, named) {
			assert.Regexp(t, `kind|\{\{`, textOf([]byte(text)))
		}
	})
}
