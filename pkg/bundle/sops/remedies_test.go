package sops_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/bundle/sops"
	"github.com/rancher/fleet/pkg/bundle/target"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// deliver returns the objects of the cluster dev as text, or the error of the sync or of its agent.
func deliver(t *testing.T, app map[string]string, decryption *fleet.Decryption, keys map[string][]byte) (string, error) {
	t.Helper()
	repository := map[string]string{}
	for name, text := range app {
		repository["app/"+name] = text
	}
	result := read(t, repository, decryption, keys)
	if err := result.Err(); err != nil {
		return "", err
	}
	facts := factsOf(t, result)
	manifest, err := content.New(facts.Bundle.Spec.Resources)
	require.NoError(t, err)
	files, err := manifest.Files()
	require.NoError(t, err)
	targets, refusals := target.Find(facts, manifest.ID())
	require.Empty(t, refusals)
	options := targets[0].Options
	plain, err := sops.Decrypt(files, options)
	require.NoError(t, err)
	options.Helm = plain.Helm
	objects, err := helmdeployer.Render(t.Context(), helmdeployer.RenderInput{Job: helmdeployer.Job{Name: "app", Files: plain.Files, Options: options}})
	var text strings.Builder
	for _, object := range objects {
		fmt.Fprintln(&text, object.Object)
	}
	return text.String(), err
}

// secretWith returns a template for a Secret with the output of an expression.
func secretWith(expression string) string {
	return "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData:\n  key: {{ " + expression + " | quote }}\n"
}

func TestSettingDecryptionDeliversARefusedFile(t *testing.T) {
	t.Parallel()
	tool := sops.NewTool(t)
	values := tool.Encrypt("v.yaml", "password: MARKER")
	for name, app := range map[string]map[string]string{
		"manifest":         {"s.yaml": tool.Encrypt("s.yaml", "{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {key: MARKER}}")},
		"values file":      {"Chart.yaml": appChart, "templates/s.yaml": secretWith(".Values.password"), "v.yaml": values, "fleet.yaml": "helm: {valuesFiles: [v.yaml]}"},
		"chart's defaults": {"Chart.yaml": appChart, "templates/s.yaml": secretWith(".Values.password"), "values.yaml": values},
		"chart's file":     {"Chart.yaml": appChart, "templates/s.yaml": secretWith(`.Files.Get "v.yaml"`), "v.yaml": values},
	} {
		_, err := deliver(t, app, nil, nil)
		require.ErrorContains(t, err, "set spec.decryption", name)

		objects, err := deliver(t, app, settings, map[string][]byte{"a.agekey": []byte(tool.Identity)})
		require.NoError(t, err, name)
		assert.Contains(t, objects, "MARKER", name)
	}
}

func TestTheAdvisedEditDeliversAnEncryptedFile(t *testing.T) {
	t.Parallel()
	tool := sops.NewTool(t)
	keys, encrypted := map[string][]byte{"a.agekey": []byte(tool.Identity)}, tool.Encrypt("v.yaml", "password: MARKER")
	const (
		template   = "templates/s.yaml"
		comment    = `{{/* .Files.Get "files/key.yaml" */}}`
		listsIt    = "helm: {valuesFiles: [files/key.yaml]}"
		byName     = `.Files.Get (print "files/" "key.yaml")`
		byGlob     = `(.Files.Glob "*/*.yaml").AsConfig`
		allOfFiles = ".Files.AsConfig"
	)
	type files = map[string]string
	asValues := files{"fleet.yaml": listsIt, template: secretWith(".Values.password")}
	for name, test := range map[string]struct {
		app, edit    files
		advice, want string
	}{
		"a computed name gets the comment": {files{template: secretWith(byName)}, files{template: secretWith(byName) + comment}, "add " + comment, "MARKER"},
		"a wide glob gets the comment":     {files{template: secretWith(byGlob)}, files{template: secretWith(byGlob) + comment}, "add " + comment, "MARKER"},
		"the chart reads .Values instead":  {files{template: secretWith(byName)}, asValues, "list it in helm.valuesFiles and read .Values", "MARKER"},

		"all of .Files, and it is named":   {files{template: secretWith(allOfFiles)}, files{template: secretWith(allOfFiles) + comment}, "name it in the chart's .Files.Get", "MARKER"},
		"all of .Files, and it is listed":  {files{template: secretWith(allOfFiles)}, files{"fleet.yaml": listsIt}, "list it in helm.valuesFiles", "welcome"},
		"all of .Files, and it is ignored": {files{template: secretWith(allOfFiles)}, files{".fleetignore": "key.yaml"}, "or in .fleetignore", "welcome"},

		"the secrets leave fleet.yaml": {
			files{"fleet.yaml": tool.Encrypt("fleet.yaml", "helm: {values: {password: MARKER}}")}, asValues, "move the secrets to a file in helm.valuesFiles", "MARKER",
		},
		"a template leaves the encrypted file": {
			files{"fleet.yaml": listsIt, template: secretWith(".Values.host"), "files/key.yaml": tool.Encrypt("v.yaml", "host: 'db.${ .ClusterName }'")},
			files{"fleet.yaml": "helm: {valuesFiles: [files/key.yaml], values: {host: 'db.${ .ClusterName }'}}", "files/key.yaml": encrypted},
			"move the template to an unencrypted value", "db.dev",
		},
	} {
		t.Run(name, func(t *testing.T) {
			app := files{"Chart.yaml": appChart, "files/key.yaml": encrypted, "motd": "welcome"}
			maps.Copy(app, test.app)
			_, err := deliver(t, app, settings, keys)
			require.ErrorContains(t, err, test.advice)

			maps.Copy(app, test.edit)
			objects, err := deliver(t, app, settings, keys)
			require.NoError(t, err)
			assert.Contains(t, objects, test.want)
		})
	}
}
