package helm_test

import (
	"strings"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/jsonpath"
	"sigs.k8s.io/yaml"

	"github.com/rancher/fleet/pkg/helmdeployer"
)

var (
	configMaps  = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	secrets     = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}
	services    = schema.GroupVersionResource{Version: "v1", Resource: "services"}
	deployments = schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "deployments"}
	jobs        = schema.GroupVersionResource{Group: "batch", Version: "v1", Resource: "jobs"}
)

const envPath = "{.spec.template.spec.containers[0].env[*].value}"

func webService(ports string) string {
	return "apiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {ports: [" + ports + "]}\n"
}

func webSecret(stringData string) string {
	return "apiVersion: v1\nkind: Secret\nmetadata: {name: web}\nstringData: {" + stringData + "}\n"
}

// webDeployment takes extra fields of the spec and of the container.
func webDeployment(spec, container string) string {
	return "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec: {selector: {matchLabels: {app: web}}, " +
		"template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: none, " + container + "}]}}, " + spec + "}\n"
}

func taskJob(annotations, spec, image string) string {
	return "apiVersion: batch/v1\nkind: Job\nmetadata: {name: task, annotations: {" + annotations + "}}\n" +
		"spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: " + image + "}]}}, " + spec + "}\n"
}

func hookMap(name, events string) string {
	return "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + ", annotations: {helm.sh/hook: '" + events + "'}}\ndata: {key: hook}\n"
}

// app is a bundle named after the test.
func (b *bed) app(manifests ...string) helmdeployer.Job { return b.bundle(b.namespace, manifests...) }

// chart is app, packaged as a chart.
func (b *bed) chart(templates ...string) helmdeployer.Job {
	job := b.app(templates...)
	for i := range job.Files {
		job.Files[i].Name = "templates/" + job.Files[i].Name
	}
	job.Files = append(job.Files, file("Chart.yaml", "apiVersion: v2\nname: app\nversion: 1.0.0\n"))
	return job
}

// field evaluates a JSONPath template on a live object.
func (b *bed) field(resource schema.GroupVersionResource, name, template string) string {
	b.t.Helper()
	live, err := b.Dynamic.Resource(resource).Namespace(b.namespace).Get(b.ctx(), name, metav1.GetOptions{})
	require.NoError(b.t, err)
	path := jsonpath.New("").AllowMissingKeys(true)
	require.NoError(b.t, path.Parse(template))
	var out strings.Builder
	require.NoError(b.t, path.Execute(&out, live.Object))
	return out.String()
}

// edit changes an object like kubectl, with a JSON patch or a strategic merge patch.
func (b *bed) edit(resource schema.GroupVersionResource, name, patch string, subresource ...string) {
	b.t.Helper()
	style := types.StrategicMergePatchType
	if strings.HasPrefix(patch, "[") {
		style = types.JSONPatchType
	}
	_, err := b.Dynamic.Resource(resource).Namespace(b.namespace).
		Patch(b.ctx(), name, style, []byte(patch), metav1.PatchOptions{FieldManager: "kubectl-patch"}, subresource...)
	require.NoError(b.t, err)
}

// applyAs applies server-side without forcing conflicts, as Helm 4 does.
func (b *bed) applyAs(manager string, resource schema.GroupVersionResource, manifest string) {
	b.t.Helper()
	b.ensure(b.namespace)
	object := &unstructured.Unstructured{}
	require.NoError(b.t, yaml.Unmarshal([]byte(manifest), object))
	_, err := b.Dynamic.Resource(resource).Namespace(b.namespace).Apply(b.ctx(), object.GetName(), object, metav1.ApplyOptions{FieldManager: manager})
	require.NoError(b.t, err)
}
