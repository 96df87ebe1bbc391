package convergence_test

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

const (
	withoutNote = "properties: {size: {type: integer, nullable: false}, color: {type: string}}"
	withNote    = "properties: {size: {type: integer, nullable: false}, color: {type: string}, note: {type: string}}"
)

func widgetCRD(conversion string, versions ...string) string {
	return "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: widgets.SITE.example.com}, " +
		"status: {storedVersions: []}, spec: {group: SITE.example.com, scope: Namespaced, names: {kind: Widget, plural: widgets}, " +
		"preserveUnknownFields: false, versions: [" + strings.Join(versions, ", ") + "], " + conversion + "}}"
}

func crdVersion(name, spec string) string {
	return fmt.Sprintf("{name: %s, served: true, storage: %t, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, %s}}}}}",
		name, name == "v1", spec)
}

func widget(version, spec string) string {
	return "{apiVersion: SITE.example.com/" + version + ", kind: Widget, metadata: {name: web, namespace: SITE}, spec: {" + spec + "}}"
}

// startConversionWebhook returns the conversion settings of a CRD. The webhook changes only the apiVersion.
func startConversionWebhook(t *testing.T) (conversion string, isDown *atomic.Bool) {
	isDown = &atomic.Bool{}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review apiextensionsv1.ConversionReview
		if isDown.Load() || json.NewDecoder(r.Body).Decode(&review) != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		review.Response = &apiextensionsv1.ConversionResponse{UID: review.Request.UID, Result: metav1.Status{Status: metav1.StatusSuccess}}
		for _, raw := range review.Request.Objects {
			object := &unstructured.Unstructured{}
			assert.NoError(t, object.UnmarshalJSON(raw.Raw))
			object.SetAPIVersion(review.Request.DesiredAPIVersion)
			review.Response.ConvertedObjects = append(review.Response.ConvertedObjects, runtime.RawExtension{Object: object})
		}
		w.Header().Set("Content-Type", "application/json")
		assert.NoError(t, json.NewEncoder(w).Encode(review))
	}))
	t.Cleanup(server.Close)
	ca := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	return fmt.Sprintf("conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {url: %q, caBundle: %s}}}", server.URL, ca), isDown
}

func TestNewAPIVersion(t *testing.T) {
	webhook, _ := startConversionWebhook(t)
	before, after := widget("v1beta1", "size: 1, color: red"), widget("v1", "size: 2, note: new")
	for name, test := range map[string]struct {
		conversion             string
		dropsVersion, takeover bool
	}{
		"served":                   {},
		"served with a webhook":    {conversion: webhook},
		"dropped":                  {dropsVersion: true},
		"dropped with a webhook":   {dropsVersion: true, conversion: webhook},
		"dropped after a takeover": {dropsVersion: true, takeover: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			crd := widgetCRD(test.conversion, crdVersion("v1", withNote), crdVersion("v1beta1", withoutNote))
			s.deploy(crd, before)
			if test.takeover {
				fromFlux.install(s, before)
			}
			s.patchAs("operator", before, "{metadata: {labels: {first: a}}}")
			s.patchAs("operator", after, "{metadata: {labels: {second: b}}}")
			if test.dropsVersion {
				crd = widgetCRD(test.conversion, crdVersion("v1", withNote))
				s.patchAs("test", crd, crd)
				s.awaitAccepted(before, false)
			}
			s.deploy(crd, after)
			assert.JSONEq(t, `{"size": 2, "note": "new"}`, s.field(after, "{.spec}"))
			assert.Regexp(t, "f:first.*f:second", s.field(after, `{.metadata.managedFields[?(@.manager=="operator")].fieldsV1}`))
		})
	}
}

func TestOtherErrorsRelabelNothing(t *testing.T) {
	s := newSite(t)
	webhook, isDown := startConversionWebhook(t)
	crd := widgetCRD(webhook, crdVersion("v1", withNote), crdVersion("v1beta1", withoutNote))
	before, after := widget("v1beta1", "size: 1, color: red"), widget("v1", "size: 2")
	s.deploy(crd, before)
	fromFlux.install(s, before)
	entries := s.live(after).GetManagedFields()

	_, err := s.tryDeploy(crd, widget("v1", "size: 1, color: red, unknown: 1"))
	require.ErrorContains(t, err, "field not declared in schema")
	assert.Equal(t, entries, s.live(after).GetManagedFields())

	isDown.Store(true)
	for _, manifest := range []string{widget("v1", "size: 2, color: red"), after} {
		_, err = s.tryDeploy(crd, manifest)
		require.ErrorContains(t, err, "conversion webhook")
		assert.Equal(t, entries, s.live(after).GetManagedFields())
	}

	isDown.Store(false)
	s.deploy(crd, after)
	assert.JSONEq(t, `{"size": 2}`, s.field(after, "{.spec}"))
}

func TestConvertibleEntryKeepsItsVersion(t *testing.T) {
	s := newSite(t)
	webhook, _ := startConversionWebhook(t)
	crd := widgetCRD(webhook, crdVersion("v1", withNote), crdVersion("v1beta1", withNote))
	before, after := widget("v1beta1", "size: 1"), widget("v1", "note: new")
	s.deploy(crd, before)
	s.patchAs("operator", before, "{metadata: {labels: {first: a}}}")
	s.deploy(crd, after)
	assert.Equal(t, 1, s.patches["widgets"])
	assert.Contains(t, s.field(after, "{.metadata.managedFields[*].apiVersion}"), "v1beta1")
}

func TestUpgradeCRDs(t *testing.T) {
	webhook, _ := startConversionWebhook(t)
	const required = ", required: [note]"
	for name, test := range map[string]struct {
		before, after, warning string
		takeover               bool
		patches                int
	}{
		"unchanged":             {before: withNote, after: withNote},
		"rule":                  {before: withNote + required, after: withNote, patches: 1},
		"rule after a takeover": {before: withNote + required, after: withNote, patches: 1, takeover: true},
		"property":              {before: withNote, after: withoutNote, warning: "spec.note"},
		"property and rule":     {before: withNote + required, after: withoutNote, warning: "spec.note", patches: 1},
		"unknown fields":        {before: withoutNote + ", x-kubernetes-preserve-unknown-fields: true", after: withoutNote, warning: "preserve-unknown-fields"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.options.UpgradeCRDs = true
			s.crd = widgetCRD("", crdVersion("v1", test.before))
			if test.takeover {
				fromFlux.install(s, s.crd)
			}
			s.deploy(configMap)
			stored := widget("v1", "note: stored")
			s.applyAs("user", stored)
			s.patchAs("operator", s.crd, "{spec: {"+webhook+"}}")
			conversion := s.field(s.crd, "{.spec.conversion}")

			s.crd = widgetCRD("", crdVersion("v1", test.after))
			for _, patches := range []int{test.patches, 0} {
				warnings := strings.Join(s.deploy(configMap), "\n")
				assert.Equal(t, test.warning == "", warnings == "", warnings)
				assert.Contains(t, warnings, test.warning)
				require.Equal(t, patches, s.patches["customresourcedefinitions"])
			}
			s.awaitAccepted(widget("v1", "size: 1"), true)
			assert.Equal(t, "stored", s.field(stored, "{.spec.note}"))
			assert.Equal(t, conversion, s.field(s.crd, "{.spec.conversion}"))
		})
	}
}

func TestUpgradeCRDsWithClientSettings(t *testing.T) {
	const (
		size  = "{name: Size, type: integer, jsonPath: .spec.size}"
		color = "{name: Color, type: string, jsonPath: .spec.color}"
		scale = "specReplicasPath: .spec.size, statusReplicasPath: .status.size"
	)
	// An empty warning means that the chart's settings are applied.
	for name, test := range map[string]struct{ live, chart, warning, path, want string }{
		"a site's column": {
			live:    "additionalPrinterColumns: [" + size + "], ",
			warning: "the additionalPrinterColumns of v1",
			path:    "additionalPrinterColumns[*].name",
			want:    "Size",
		},
		"a column that the chart drops": {
			live:  "additionalPrinterColumns: [" + size + ", " + color + "], ",
			chart: "additionalPrinterColumns: [" + size + "], ",
			path:  "additionalPrinterColumns[*].name",
			want:  "Size",
		},
		"a site's selector for an autoscaler": {
			live:    "subresources: {scale: {" + scale + ", labelSelectorPath: .status.selector}}, ",
			chart:   "subresources: {scale: {" + scale + "}}, ",
			warning: "the scale settings of v1",
			path:    "subresources.scale.labelSelectorPath",
			want:    ".status.selector",
		},
	} {
		t.Run(name, func(t *testing.T) {
			crdWith := func(settings string) string {
				return widgetCRD("", strings.Replace(crdVersion("v1", withNote), "{", "{"+settings, 1))
			}
			s := newSite(t)
			s.options.UpgradeCRDs = true
			s.crd = crdWith(test.chart)
			s.deploy(configMap)
			s.applyAs("site", crdWith(test.live))

			warnings := strings.Join(s.deploy(configMap), "\n")
			if test.warning == "" {
				assert.Empty(t, warnings)
			} else {
				assert.Contains(t, warnings, test.warning)
				assert.Zero(t, s.patches["customresourcedefinitions"])
			}
			assert.Equal(t, test.want, s.field(s.crd, "{.spec.versions[0]."+test.path+"}"))
		})
	}
}

func TestMisspelledCRDKeywordIsRejected(t *testing.T) {
	s := newSite(t)
	s.options.UpgradeCRDs = true
	s.crd = widgetCRD("", crdVersion("v1", withNote))
	s.deploy(configMap)
	s.crd = widgetCRD("", crdVersion("v1", withNote+", requires: [note]"))
	_, err := s.tryDeploy(configMap)
	require.ErrorContains(t, err, "requires")
}
