package target

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/foldertemplate"
)

// bundleWithFolders gives the cluster dev and the cluster prod their own options.
func bundleWithFolders(t *testing.T, dev, prod string, files map[string]string) *fleet.Bundle {
	b := bundle()
	require.NoError(t, yaml.UnmarshalStrict([]byte("targets: [{clusterName: dev, "+dev+"}, {clusterName: prod, "+prod+"}]"), &b.Spec))
	for name, text := range files {
		b.Spec.Resources = append(b.Spec.Resources, fleet.BundleResource{Name: name, Content: text})
	}
	return b
}

func TestAMistypedFolderFailsOnlyItsClusters(t *testing.T) {
	overlays := func(name string) string { return "yaml: {overlays: ['" + name + "']}" }
	dir := func(name string) string { return "kustomize: {dir: '" + name + "'}" }
	plain := map[string]string{"cm.yaml": "", "overlays/dev/cm.yaml": "", "overlays/prod/sub/cm.yaml": ""}
	kustomized := map[string]string{
		"base/kustomization.yaml": "resources: [cm.yaml]", "base/cm.yaml": "", "tls/kustomization.yaml": "kind: Component",
		"overlays/dev/kustomization.yaml":  "resources: [../../base]",
		"overlays/prod/kustomization.yaml": "resources: [../../base, cm.yaml]", "overlays/prod/cm.yaml": "",
	}
	for name, test := range map[string]struct {
		dev, prod, problem string
		files              map[string]string
	}{
		"overlay": {overlays("dev"), overlays("production"),
			`yaml.overlays "production" has no files in overlays/, and nothing uses the folder "overlays/prod": correct the option`, plain},
		"nested overlay": {overlays("eu/berlin"), overlays("eu/pariss"), `"overlays/eu/paris"`, map[string]string{"overlays/eu/berlin/a": "", "overlays/eu/paris/a": ""}},
		"kustomization":  {dir("overlays/dev"), dir("overlays/production"), `nothing uses the folder "overlays/prod"`, kustomized},
		"unused base":    {"", dir("overlays/production"), `nothing uses the folder "overlays/prod"`, kustomized},
		"chart":          {"helm: {chart: a}", "helm: {chart: b}", `"b/app"`, map[string]string{"a/Chart.yaml": "", "b/app/Chart.yaml": ""}},

		"correct":                        {overlays("dev"), overlays("./prod/"), "", plain},
		"unused, but none is missing":    {overlays("dev"), "", "", plain},
		"only some overlays exist":       {overlays("dev"), overlays("prod"), "", map[string]string{"cm.yaml": "", "overlays/dev/sub/cm.yaml": ""}},
		"only some kustomizations exist": {dir("overlays/dev") + ", " + overlays("prod"), dir("overlays/qa"), "", kustomized},
		"a template names the others":    {overlays("${ .ClusterName }"), overlays("qa"), "", plain},
		"the other is a bundle":          {"", overlays("qa"), "", map[string]string{"overlays/dev/fleet.yaml": ""}},
		"an overlay adds the kustomization": {"", dir("app") + ", " + overlays("prod"), "",
			map[string]string{"overlays/prod/app/kustomization.yaml": ""}},
	} {
		t.Run(name, func(t *testing.T) {
			facts := Facts{Bundle: bundleWithFolders(t, test.dev, test.prod, test.files), Clusters: []*fleet.Cluster{cluster("dev"), cluster("prod")}}
			_, refusals := Find(facts, "s-1")
			if test.problem == "" {
				assert.Empty(t, refusals)
				return
			}
			require.Len(t, refusals, 1)
			assert.Equal(t, "prod", refusals[0].Cluster.Name)
			assert.ErrorContains(t, refusals[0], test.problem)
		})
	}
}

func TestAMissingFolderIsJudgedOnce(t *testing.T) {
	written := func(overlay string) *fleet.Bundle {
		return bundleWithFolders(t, "", "yaml: {overlays: ["+overlay+"]}", map[string]string{"cm.yaml": "", "overlays/prod/cm.yaml": ""})
	}
	refusals := func(b *fleet.Bundle, earlier *fleet.BundleSpec) []Refusal {
		_, refusals := Find(Facts{Bundle: b, Earlier: earlier, Clusters: []*fleet.Cluster{cluster("prod")}}, "s-1")
		return refusals
	}
	synced, applied := written("empty"), written("empty")
	synced.Labels = map[string]string{fleet.RepoLabel: "shop"}
	applied.Annotations = map[string]string{foldertemplate.AbsentAnnotation: "empty,other"}
	assert.Empty(t, refusals(synced, nil))
	assert.Empty(t, refusals(applied, nil))
	assert.Empty(t, refusals(written("production"), &written("prod").Spec), "a rollback of the mistake")
	assert.Len(t, refusals(written("prod"), &written("production").Spec), 1, "a rollback to the mistake")
}

func TestAClusterCanReturnToAMistypedFolder(t *testing.T) {
	b := bundleWithFolders(t, "", "yaml: {overlays: [production]}", map[string]string{"cm.yaml": "", "overlays/prod/cm.yaml": ""})
	hasHad := func(c *fleet.Cluster, _ string) bool { return c.Name == "prod" }
	targets, _ := Find(Facts{Bundle: b, Earlier: &b.Spec, Clusters: []*fleet.Cluster{cluster("prod"), cluster("new")}, HasHad: hasHad}, "")
	require.Len(t, targets, 1)
	assert.Equal(t, "prod", targets[0].Cluster.Name)
}
