package rebuild

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/userfile/userfiletest"
	"github.com/rancher/fleet/pkg/source/bundlereader"
)

func with(base, more files) files {
	all := maps.Clone(base)
	maps.Copy(all, more)
	return all
}

func chartReading(expression string, more files) files {
	return with(files{"Chart.yaml": appChart, "templates/a.yaml": "{{ " + expression + " }}"}, more)
}

func keeps(t *testing.T, repo files, stored *fleet.Bundle) bool {
	t.Helper()
	result := build(t, repo, bundlereader.Options{Name: "app"})
	require.Empty(t, result.Errors)
	isEquivalent := Equivalents(result)["app"]
	return isEquivalent != nil && isEquivalent(stored.Spec.Resources)
}

func TestANewlyIgnoredFileFreezesTheBundleOrChangesNothing(t *testing.T) {
	library := userfiletest.Archive(t, files{
		"lib/Chart.yaml": "{name: lib, version: 1.0.0}", "lib/templates/_a.tpl": `{{ .Files.Get "a.txt" }}`, "lib/templates/b.yaml": "{{ .Files.Get .Values.b }}",
	})
	for name, test := range map[string]struct {
		stored           files
		ignoreFile, text string
		want             string
	}{
		"README":                  {chartReading(".Files.Get .Values.f", files{"README.md": "a"}), ".helmignore", "*.md", ""},
		"README in a value":       {chartReading(".Files.Get .Values.f", files{"values.yaml": "f: README.md", "README.md": "a"}), ".helmignore", "*.md", "README.md (listed in .helmignore)"},
		"README in a format":      {chartReading(`.Files.Get (printf "README.%s.md" .Values.f)`, files{"README.de.md": "a"}), ".helmignore", "*.md", "README.de.md (listed in .helmignore)"},
		"README in a glob":        {chartReading(".Files.Glob .Values.f", files{"values.yaml": "f: '*.md'", "README.md": "a"}), ".helmignore", "*.md", "README.md (listed in .helmignore)"},
		"README in a comment":     {chartReading(".Files.Get .Values.f", files{"values.yaml": "f: a # see: README.md", "README.md": "a"}), ".helmignore", "*.md", ""},
		"README in the notes":     {chartReading(".Files.Get .Values.f", files{"templates/NOTES.txt": "See: README.md", "README.md": "a"}), ".helmignore", "*.md", ""},
		"folder of documents":     {files{"a.yaml": configMap, "notes/a.md": "a"}, ".fleetignore", "notes/", ""},
		"tests of a chart":        {chartReading(`.Files.Get "a.txt"`, files{"a.txt": "a", "tests/values.yaml": "a: b"}), ".helmignore", "tests/", ""},
		"empty defaults":          {chartReading("1", files{"values.yaml": "# none"}), ".helmignore", "values*.yaml", ""},
		"defaults":                {chartReading("1", files{"values.yaml": "a: b"}), ".helmignore", "values*.yaml", "values.yaml (listed in .helmignore), helm.values.a"},
		"a license":               {chartReading(".Files.Get .Values.f", files{"license.txt": "a"}), ".helmignore", "*.txt", "license.txt (listed in .helmignore)"},
		"read by name":            {chartReading(`.Files.Get "README.md"`, files{"README.md": "a"}), ".helmignore", "*.md", "README.md (listed in .helmignore)"},
		"read by a computed name": {chartReading(".Files.Get .Values.f", files{"files/a.md": "a"}), ".helmignore", "*.md", "files/a.md (listed in .helmignore)"},
		"read by the defaults":    {chartReading("tpl .Values.a .", files{"values.yaml": `a: '{{ .Files.Get "a.txt" }}'`, "a.txt": "a"}), ".helmignore", "*.txt", "a.txt (listed in .helmignore)"},
		"read by a library":       {chartReading("1", files{"charts/lib-1.0.0.tgz": library, "a.txt": "a", "b.txt": "b"}), ".helmignore", "*.txt", "a.txt (listed in .helmignore)"},
		"file of an overlay":      {chartReading(`.Files.Get "a.txt"`, files{"overlays/eu/prod/a.txt": "a"}), ".fleetignore", "prod/", "overlays/eu/prod/a.txt (listed in .fleetignore)"},
		"list of exceptions":      {chartReading("1", nil), ".helmignore", "*\n!Chart.yaml\n!templates/", "templates/a.yaml (listed in .helmignore)"},
	} {
		t.Run(name, func(t *testing.T) {
			repo, stored := with(test.stored, files{test.ignoreFile: test.text}), storedAs(t, "", test.stored)
			assert.Equal(t, test.want, differences(t, repo, stored, nil))
			assert.Equal(t, test.want == "", keeps(t, repo, stored))
		})
	}
}

func TestAnIgnoredREADMEThatFleetYAMLNamesFreezesTheBundle(t *testing.T) {
	const spec = `helm: {values: {color: "#fff", file: README.md}}`
	chart := chartReading(".Files.Get .Values.file", files{"README.md": "a"})
	repo := with(chart, files{"fleet.yaml": spec, ".helmignore": "*.md"})
	assert.Equal(t, "README.md (listed in .helmignore)", differences(t, repo, storedAs(t, spec, chart), nil))
}

func TestOnlyWhatAnEarlierReleaseBuiltDifferentlyIsEquivalent(t *testing.T) {
	before := files{"a.yaml": configMap, "a.txt": "a", "notes/a.md": "a"}
	repo, stored := with(before, files{".fleetignore": "notes/\n*.md\n!README.md"}), storedAs(t, "", before)
	assert.True(t, keeps(t, with(repo, files{"README.md": "a"}), stored), "an exception")
	assert.False(t, keeps(t, with(repo, files{"a.txt": "b"}), stored), "a changed file")
	assert.False(t, keeps(t, with(repo, files{"b.txt": "b"}), stored), "an added file")
	delete(repo, "a.txt")
	assert.False(t, keeps(t, repo, stored), "a deleted file")

	const spec = "helm: {valuesFiles: [prod.yaml], values: {a: b}}"
	for _, expression := range []string{".Files.Get .Values.f", `.Files.Glob "**"`} {
		repo, stored := chartReading(expression, files{"fleet.yaml": spec, "prod.yaml": "a: b"}), storedAs(t, spec, chartReading(expression, nil))
		assert.Empty(t, differences(t, repo, stored, nil), expression)
		assert.True(t, keeps(t, repo, stored), expression)
	}
}

func TestIgnoringWhatPinsASubchart(t *testing.T) {
	chart := func(version string) files {
		return files{
			"Chart.yaml":           "{apiVersion: v2, name: app, version: 1.0.0, dependencies: [{name: sub, version: " + version + ", repository: 'http://127.0.0.1:1'}]}",
			"charts/sub-1.2.0.tgz": userfiletest.Archive(t, files{"sub/Chart.yaml": "{name: sub, version: 1.2.0}"}),
		}
	}
	locked := with(chart("1.x"), files{"Chart.lock": "dependencies: [{name: sub, version: 1.2.0}]"})
	for name, test := range map[string]struct {
		stored       files
		ignore, want string
	}{
		"the archive":                     {chart("1.x"), "charts/", "charts/sub-1.2.0.tgz (listed in .fleetignore)"},
		"the archive of an exact version": {chart("1.2.0"), "charts/", ""},
		"the archive of a locked version": {locked, "charts/", ""},
		"the lock":                        {locked, "/Chart.lock", "Chart.lock (listed in .fleetignore)"},
	} {
		stored := storedAs(t, "", test.stored)
		assert.Equal(t, test.want, differences(t, with(test.stored, files{".fleetignore": test.ignore}), stored, nil), name)
		assert.Empty(t, differences(t, with(test.stored, files{".helmignore": test.ignore}), stored, nil), name)
	}
}
