package render

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/rancher/fleet/pkg/content"
)

func TestOverlookedObjectsAreReported(t *testing.T) {
	a, b := configMap("a", "x"), configMap("b", "x")
	metadata := file("Chart.yaml", "{apiVersion: v2, name: c, version: 1.0.0}")
	for name, test := range map[string]struct {
		files []content.File
		want  string
	}{
		"separated":         {[]content.File{file("a.yaml", a+"---\n"+b)}, ""},
		"not separated":     {[]content.File{file("a.yaml", a+b)}, `"a.yaml" has several objects`},
		"in a template":     {[]content.File{metadata, file("templates/a.yaml", a+b)}, `"c/templates/a.yaml" has several objects`},
		"beside a chart":    {[]content.File{metadata, file("b.yaml", b)}, `skipped "b.yaml"`},
		"read by the chart": {[]content.File{metadata, file("b.yaml", b), file("templates/a.yaml", `{{ .Files.Get "b.yaml" }}`)}, ""},
		"values file":       {[]content.File{metadata, file("prod.yaml", "kind: DaemonSet\n")}, ""},
	} {
		result, _ := nextRevision(t, nil, test.files...)
		if test.want == "" {
			assert.Empty(t, result.Warnings, name)
		} else if assert.Len(t, result.Warnings, 1, name) {
			assert.Contains(t, result.Warnings[0], test.want, name)
		}
	}
}
