package preview

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPreviewsFailForALabelThatParsingChanges(t *testing.T) {
	before := files{
		".hub.yaml":             gitRepo("") + cluster("a", `"010"`) + cluster("b", `"3"`),
		"web/Chart.yaml":        chartYAML,
		"web/templates/cm.yaml": object("ConfigMap", "web", "data:\n  till: {{ .Values.till | quote }}\n"),
		"web/fleet.yaml":        "helm:\n  values:\n    till: fixed\n",
	}
	after := files{"web/fleet.yaml": "helm:\n  values:\n    till: ${ .ClusterLabels.env }\n"}
	const refusal = "web/fleet.yaml:3: error: helm.values.till: the template's output is parsed as YAML, which changes \"010\" to 8: " +
		"to keep the text, end the expression with `| quote`; for a number, use `| float64`, or `| toDecimal` if it is octal"

	p := load(t, Request{Dir: changed(t, before, after)})
	assert.Equal(t, refusal+" (on a)\n", ProblemsText(p.Validate(t.Context()).Problems))
	assert.Contains(t, ProblemsText(diff(t, before, after).Problems), refusal+" (on a)\n")
	_, problems, err := p.Render(t.Context(), "a")
	require.NoError(t, err)
	assert.Contains(t, ProblemsText(problems), refusal+" (on a)\n")
}

func TestAMissingKeyInATextFailsOnlyARealCluster(t *testing.T) {
	app := files{
		"Chart.yaml": chartYAML, "templates/cm.yaml": object("ConfigMap", "web", "data:\n  db: {{ .Values.db | quote }}\n"),
		"fleet.yaml": "helm:\n  values:\n    db: db.${ index .ClusterValues \"zone-name\" }\n",
	}
	invented := load(t, Request{Dir: folder(t, app)}).Validate(t.Context())
	assert.Zero(t, Count(invented.Problems, Error)+Count(invented.Problems, Warning), invented.Text())

	app[".hub.yaml"] = gitRepo("") + cluster("a", "prod")
	assert.Regexp(t, `(?m)^fleet.yaml:3: error: helm.values.db: .*\| default`, load(t, Request{Dir: folder(t, app)}).Validate(t.Context()).Text())
}
