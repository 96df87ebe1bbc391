package render

import (
	"encoding/base64"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/release"

	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/bundle/leftout"
	"github.com/rancher/fleet/pkg/common/diagnostic"
)

const (
	inLFS        = "version https://git-lfs.github.com/spec/v1\noid sha256:4d7a2146\nsize 12345\n"
	sealedValue  = "ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]"
	sopsMetadata = "sops:\n  lastmodified: '2026-01-01T00:00:00Z'\n  mac: ENC[AES256_GCM,data:BBBB,iv:AAAA,tag:AAAA,type:str]\n"
	sealedFile   = "password: " + sealedValue + "\n" + sopsMetadata
)

func chartOf(template string, more ...content.File) []content.File {
	return append(more, file("Chart.yaml", "{apiVersion: v2, name: c, version: 1.0.0}"), file("templates/a.yaml", template))
}

func objectWith(kind, data string) string {
	return "apiVersion: v1\nkind: " + kind + "\nmetadata: {name: a}\ndata:\n  " + data + "\n"
}

func recordOf(record leftout.Record) content.File {
	return content.File{Name: leftout.File, Data: record.Encode()}
}

func TestRenderingFailsOnlyIfInputIsLost(t *testing.T) {
	a, b := configMap("a", "x"), configMap("b", "x")
	pointer, sealed := file("files/big.txt", inLFS), file("files/s.yaml", sealedFile)
	leftOut := recordOf(leftout.Record{Values: []string{"prod.yaml", "sites/${ .ClusterName }.yaml"}, Hidden: []string{".conf", "charts/db/.env"}})
	unlisted := recordOf(leftout.Record{Encrypted: []string{"files/prod.yaml"}})
	reads := func(call string) string { return objectWith("ConfigMap", "key: {{ "+call+" | toJson }}") }
	subchart := file("charts/db/Chart.yaml", "{apiVersion: v2, name: db, version: 1.0.0}")
	generator := func(kind, name string) content.File {
		return file("kustomization.yaml", kind+"Generator: [{name: a, files: ["+name+"]}]")
	}
	jsonObject := func(name string) string {
		return "{\"apiVersion\": \"v1\",\n\"kind\": \"ConfigMap\",\n\"metadata\": {\"name\": \"" + name + "\"}}\n"
	}
	hook := func(event string) string {
		return "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, annotations: {helm.sh/hook: " + event + "}}}"
	}
	for name, test := range map[string]struct {
		files []content.File
		want  string
	}{
		"two manifests":             {[]content.File{file("a.yaml", a+b)}, "a.yaml: line 8: several objects are in one document"},
		"a manifest repeats a key":  {[]content.File{file("a.yaml", a+"data: {other: y}")}, `line 7: duplicate key "data"`},
		"two objects in a template": {chartOf(a + b), "c/templates/a.yaml, manifest 1: several objects are in one document"},
		"an object declared twice":  {[]content.File{file("a.yaml", a), file("b.yaml", configMap("a", "y"))}, `declared differently in "a.yaml" and "b.yaml"`},
		"a mistyped hook":           {[]content.File{file("a.yaml", hook("pre-instal"))}, "names an unknown hook"},
		"a pointer as a manifest":   {[]content.File{file("a.yaml", inLFS)}, "a.yaml: it is a Git LFS pointer"},
		"a generated pointer":       {[]content.File{generator("configMap", pointer.Name), pointer}, "files/big.txt: it is a Git LFS pointer"},
		"a chart gets a pointer":    {chartOf(reads(`.Files.Get "files/big.txt" | sha256sum`), pointer), `"files/big.txt": it is a Git LFS pointer`},
		"a chart globs a pointer":   {chartOf(objectWith("Secret", `{{ (.Files.Glob "files/*").AsSecrets }}`), pointer), "files/big.txt: it is a Git LFS pointer"},
		"an encrypted manifest":     {[]content.File{file("a.yaml", objectWith("Secret", "key: "+sealedValue)+sopsMetadata)}, "a.yaml: it is encrypted"},
		"a generated Secret":        {[]content.File{generator("secret", sealed.Name), sealed}, "files/s.yaml: it is encrypted"},
		"a value of a file":         {chartOf(reads(`(.Files.Get "files/s.yaml" | fromYaml).password`), sealed), "files/s.yaml: it is encrypted"},
		"a site's file":             {chartOf(reads(`.Files.Get (printf "sites/%s.yaml" "rome")`), leftOut), `add {{ $_ := $.Files.Glob "sites/*.yaml" }}`},
		"through tpl":               {chartOf(reads(`tpl "{{ .Files.Lines \"prod.yaml\" }}" .`), leftOut), "read .Values instead"},
		"with a computed glob":      {chartOf(reads(`.Files.Glob (print "sites/" "*")`), leftOut), "it is in helm.valuesFiles"},
		"an unlisted secret":        {chartOf(reads(`.Files.Get (print "files/prod.yaml")`), unlisted), `add {{/* .Files.Get "files/prod.yaml" */}}`},
		"a glob would match it":     {chartOf(reads(`.Files.Glob (print "files/*")`), unlisted, file("files/a", "")), "another site's values"},
		"a hidden file":             {chartOf(reads(`.Files.GetBytes (print ".conf" "/a")`), leftOut), `add {{/* .Files.Get ".conf/a" */}}`},
		"that of a subchart":        {chartOf(a, leftOut, subchart, file("charts/db/templates/a.yaml", reads(`.Files.Get (print ".env")`))), "it is hidden"},

		"a chart repeats keys":             {chartOf(a + a + "data: {other: y}\n"), ""},
		"another author's two objects":     {chartOf("", subchart, file("charts/db/templates/a.yaml", a+b)), ""},
		"the last declaration has it all":  {[]content.File{file("a.yaml", a), file("b.yaml", a+"  more: z\n")}, ""},
		"files of other tools":             {[]content.File{file("a.yaml", a), file("b.yaml", "a: {b: c}\na: {d: e}"), sealed}, ""},
		"the first is from kubectl create": {[]content.File{file("a.yaml", a+"spec: {}\nstatus: {}\n"), file("b.yaml", a)}, ""},
		"a stream of JSON":                 {[]content.File{file("a.json", jsonObject("a")+jsonObject("b"))}, ""},
		"a hook of Helm 2":                 {chartOf(hook("crd-install")), ""},
		"a pointer is only listed":         {chartOf(reads(`len (.Files.Glob "files/*")`), pointer), ""},
		"a ConfigMap carries a file":       {[]content.File{generator("configMap", sealed.Name), sealed}, ""},
		"a Secret has it as base64":        {[]content.File{file("a.yaml", objectWith("Secret", "key: "+base64.StdEncoding.EncodeToString(sealed.Data)))}, ""},
		"a chart's ConfigMap does":         {chartOf(reads(`.Files.Get "files/s.yaml"`), sealed), ""},
		"a glob for other files":           {chartOf(reads(`.Files.Glob (print "files/*.txt")`), unlisted), ""},
		"a file that never existed":        {chartOf(reads(`.Files.Get (print "other/" "a.yaml")`), leftOut), ""},
		"a left-out file is not asked for": {chartOf(`{{ if .Values.file }}{{ .Files.Get .Values.file }}{{ end }}`, leftOut), ""},
	} {
		_, _, err := renderWith(t, Context{}, "", test.files...)
		if test.want == "" {
			assert.NoError(t, err, name)
			continue
		}
		assert.ErrorContains(t, err, test.want, name)
		assert.Equal(t, diagnostic.LostInput, diagnostic.Of(err).Kind, name)

		bundle, err := Prepare(Input{Name: "app", Files: test.files, Rollback: true})
		if err == nil {
			_, err = (&Finish{Bundle: bundle, Namespace: "apps", Scopes: kinds{}}).Render(t.Context(), Context{Capabilities: chartutil.DefaultCapabilities})
		}
		switch name {
		case "two manifests", "a manifest repeats a key", "two objects in a template", "an object declared twice", "a mistyped hook":
			assert.NoError(t, err, "a rollback to %s", name)
		default:
			assert.ErrorContains(t, err, test.want, "a rollback to %s", name)
		}
	}
}

func TestEncryptedValuesFailOnlyIfAnObjectGetsThem(t *testing.T) {
	in := Context{Values: map[string]any{"password": sealedValue, "sops": map[string]any{"mac": "ENC[AES256_GCM,data:BBBB]"}}}
	_, _, err := renderWith(t, in, "", chartOf(objectWith("Secret", "key: {{ b64enc .Values.password }}"))...)
	assert.ErrorContains(t, err, "the Helm values are encrypted with SOPS")
	_, _, err = renderWith(t, in, "", chartOf(configMap("a", "x"))...)
	assert.NoError(t, err)
}

func TestGuardedFilesWorkLikeHelms(t *testing.T) {
	template := objectWith("ConfigMap", `key: {{ list (.Files.Get "f/a") (.Files.GetBytes "f/a") (.Files.Lines "f/a") (.Files.Get "none") (.Files.Glob "f/*").AsConfig
		.Files.AsConfig .Files.AsSecrets (len .Files) (index .Files "f/a") ((deepCopy .).Files.Glob "f/a") (keys .Release | sortAlpha) (mustToYaml .Files) | toJson | quote }}`)
	render := func(more ...content.File) (*Result, *release.Release) {
		return nextRevision(t, nil, chartOf(template, append(more, file("f/a", "one\ntwo\n"))...)...)
	}
	_, plain := render()
	_, guarded := render(recordOf(leftout.Record{Hidden: []string{".env"}}))
	assert.Contains(t, plain.Manifest, "two")
	assert.Equal(t, plain.Manifest, guarded.Manifest)
	assert.Equal(t, plain.Chart.Templates, guarded.Chart.Templates)
}

func TestObjectsOfNewlyIgnoredFilesAreRetained(t *testing.T) {
	a, b, c := configMap("a", "x"), configMap("b", "x"), configMap("c", "x")
	retained := func(previous *release.Release, files ...content.File) (names []string, next *release.Release) {
		result, next := nextRevision(t, previous, files...)
		objects, err := result.Retained(previous.Manifest)
		require.NoError(t, err)
		for _, object := range objects {
			names = append(names, object.GetName())
		}
		return names, next
	}
	_, installed := nextRevision(t, nil, file("a.yaml", a), file("tests/b.yaml", b), file("c.yaml", c))
	names, _ := retained(installed, file("a.yaml", a), recordOf(leftout.Record{Ignored: []string{"tests/b.yaml"}}))
	assert.Equal(t, []string{"b"}, names, "a deleted file is still pruned")

	record := recordOf(leftout.Record{Ignored: []string{"templates/b.yaml"}})
	_, installed = nextRevision(t, nil, chartOf(a+"---\n"+c, file("templates/b.yaml", b))...)
	names, upgraded := retained(installed, chartOf(a+"---\n"+c, record)...)
	assert.Equal(t, []string{"b"}, names)
	names, _ = retained(upgraded, chartOf(a, record)...)
	assert.Empty(t, names, "the next upgrade prunes as usual")
}
