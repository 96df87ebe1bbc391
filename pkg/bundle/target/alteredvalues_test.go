package target

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func TestAClusterFailsIfParsingChangesItsText(t *testing.T) {
	const plain = "${ .ClusterValues.till }"
	for _, test := range []struct {
		template, cell string
		deployed       any
		refusal        string
	}{
		{plain, "010", int64(8), `changes "010" to 8: to keep the text, end the expression with ` + "`| quote`"},
		{plain, "008", int64(8), `"008" to 8`},
		{plain, "NO", false, `"NO" to false`},
		{plain, "1.10", 1.1, `"1.10" to 1.1`},
		{plain, "off", false, "a chart treats any text as true, so for a boolean write ${ has"},
		{plain, "0.50", 0.5, "for a number, use `| float64`"},
		{plain, "+4912", int64(4912), `"+4912" to 4912`},
		{plain, "null", nil, `"null" to null`},
		{plain, "#12", nil, `"#12" to null`},
		{plain, "Store #12", "Store", `"Store #12" to "Store"`},
		{"hunter2 " + plain, "Store #12", "hunter2 Store", `changes "Store #12": to keep the text`},
		{`${ index .ClusterLabels "country" }`, "", false, `"no" to false`},
		{"${ .ClusterValues.password }", "hunter2 #1", "hunter2", "changes the cluster's value"},
		{"${ .ClusterName }", "", int64(7), `"007" to 7`},
		{`${ .ClusterName | trimPrefix "0" }`, "", nil, `"07" to 7`},
		{"1.${ .ClusterValues.till }", "30", nil, `"1.30" to 1.3`},
		{`${ .ClusterValues.till | default "1.30" }`, "1.30", nil, `"1.30" to 1.3`},
		{`db.${ index .ClusterValues "absent" }`, "", nil, "`| default"},
		{`${ printf "db.%s" (index .ClusterLabels "absent") }`, "", nil, "`| default"},

		{plain, "3", int64(3), ""},
		{plain, "123456789012", int64(123456789012), ""},
		{plain, "true", true, ""},
		{plain, "False", false, ""},
		{`${ has .ClusterValues.till (list "on" "yes" "true") }`, "off", false, ""},
		{`${ has .ClusterValues.till (list "on" "yes" "true") }`, "on", true, ""},
		{"${ .ClusterValues.till | float64 }", "0.50", 0.5, ""},
		{"${ .ClusterValues.till | float64 }", "0042", int64(42), ""},
		{"${ .ClusterValues.till | toDecimal }", "0644", int64(420), ""},
		{plain, "north", "north", ""},
		{plain, "2026-01-02", "2026-01-02", ""},
		{plain, "[1, 2]", []any{int64(1), int64(2)}, ""},
		{`${ index .ClusterValues "absent" }`, "", noValue, ""},
		{`db.${ index .ClusterValues "absent" | default "local" }`, "", "db.local", ""},
		{`db${ get .ClusterValues "absent" }`, "", "db", ""},
		{`${ index .ClusterValues "absent" | toJson }`, "", nil, ""},
		{`${ index .ClusterValues "absent" | default "0644" }`, "", int64(420), ""},
		{`${ if eq .ClusterValues.till "on" }on${ end }`, "on", true, ""},
		{"${ mulf 1000 1000 }", "", int64(1000000), ""},
		{"till-" + plain, "010", "till-010", ""},
		{"1" + plain, "010", int64(1010), ""},
		{"${ .ClusterValues.till | quote }", "010", "010", ""},
		{"${ .ClusterValues.till | quote }", `"A" #1`, `"A" #1`, ""},
		{`${ printf "shop %s" .ClusterValues.till | quote }`, "#12", "shop #12", ""},
		{"${ .ClusterValues.till | atoi }", "010", int64(10), ""},
		{"${ list .ClusterValues.till | toJson }", "010", []any{"010"}, ""},
	} {
		t.Run(test.template+" of "+test.cell, func(t *testing.T) {
			shop, b := cluster("007", "country", "no"), bundle(everyone())
			shop.Spec.TemplateValues = &fleet.GenericMap{Data: map[string]any{"till": test.cell, "password": test.cell}}
			nested := func(value any) any { return []any{map[string]any{"id": value}} }
			for field, helm := range map[string]*fleet.HelmOptions{
				"spec.helm.values.tills[0].id":   {Values: &fleet.GenericMap{Data: map[string]any{"tills": nested(test.template)}}},
				"spec.helm.templateValues[till]": {TemplateValues: map[string]string{"till": test.template}},
			} {
				b.Spec.Helm = helm
				facts := Facts{Bundle: b, Clusters: []*fleet.Cluster{shop}}
				if test.refusal == "" {
					assert.Contains(t, []any{map[string]any{"tills": nested(test.deployed)}, map[string]any{"till": test.deployed}}, one(t, facts).Options.Helm.Values.Data)
					continue
				}
				_, refusals := Find(facts, "")
				require.Len(t, refusals, 1)
				assert.Equal(t, field, refusals[0].Field)
				assert.ErrorContains(t, refusals[0].Err, test.refusal)
				assert.NotContains(t, refusals[0].Err.Error(), "hunter2")

				helm.DisablePreProcess = true
				one(t, facts)
			}
		})
	}
}

func TestOnlyTheClusterWithAnAlteredLabelFails(t *testing.T) {
	b := bundle(everyone())
	b.Spec.Helm = &fleet.HelmOptions{TemplateValues: map[string]string{"shop": "id: ${ .ClusterLabels.store }\nport: ${ add 100 (atoi .ClusterLabels.till) }"}}
	clusters := []*fleet.Cluster{cluster("a", "store", "0042", "till", "01"), cluster("b", "store", "42", "till", "01")}
	targets, refusals := Find(Facts{Bundle: b, Clusters: clusters}, "")
	require.Len(t, targets, 1)
	require.Len(t, refusals, 1)
	assert.Equal(t, "a", refusals[0].Cluster.Name)
	assert.ErrorIs(t, refusals[0].Err, ErrAlteredValue)
}

func TestAClusterReturnsOnlyToAnAlteredValueThatItHasHad(t *testing.T) {
	b := bundle(everyone())
	b.Spec.Helm = &fleet.HelmOptions{TemplateValues: map[string]string{"monitoring": "${ .ClusterLabels.monitoring }"}}
	before := one(t, Facts{Bundle: b, Clusters: []*fleet.Cluster{cluster("old", "monitoring", "false")}})
	_, options, _ := strings.Cut(before.DeploymentID, ":")
	facts := Facts{
		Bundle:   b,
		Clusters: []*fleet.Cluster{cluster("old", "monitoring", "off"), cluster("relabeled", "monitoring", "on"), cluster("new", "monitoring", "off")},
		HasHad:   func(c *fleet.Cluster, id string) bool { return c.Name != "new" && strings.HasSuffix(id, ":"+options) },
	}
	targets, _ := Find(facts, "")
	assert.Empty(t, targets, "a new version")

	facts.Earlier = &b.Spec
	targets, _ = Find(facts, "")
	require.Len(t, targets, 1)
	assert.Equal(t, "old", targets[0].Cluster.Name)
	assert.Equal(t, map[string]any{"monitoring": false}, targets[0].Options.Helm.Values.Data)
}
