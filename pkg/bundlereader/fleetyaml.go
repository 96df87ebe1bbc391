package bundlereader

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"

	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/userfile"
)

const (
	// maxConfigBytes limits each file that the reader parses.
	maxConfigBytes = 1 << 20
	// maxValuesBytes limits all values files of a bundle together.
	maxValuesBytes = 8 << 20
	// maxListedKeys limits the keys that one warning names.
	maxListedKeys = 5
)

var bundleStates = []fleet.BundleState{
	fleet.Ready, fleet.NotReady, fleet.Pending, fleet.OutOfSync, fleet.Modified, fleet.WaitApplied, fleet.ErrApplied,
}

// fleetYAML is fleet.yaml including the Bundle's annotations, which may be at the top level or under metadata.
type fleetYAML struct {
	fleet.FleetYAML
	Annotations map[string]string `json:"annotations"`
	Metadata    struct {
		Labels      map[string]string `json:"labels"`
		Annotations map[string]string `json:"annotations"`
	} `json:"metadata"`
}

func (b *builder) readConfig() (*fleetYAML, error) {
	config := &fleetYAML{}
	if b.optionsFile == "" {
		return config, nil
	}
	data, err := b.checkout.readFile(b.source(), maxConfigBytes)
	if err != nil {
		return nil, err
	}
	if b.warnings, err = decode(b.source(), data, config); err != nil {
		return nil, err
	}
	config.Labels = labels.Merge(config.Metadata.Labels, config.Labels)
	config.Annotations = labels.Merge(config.Metadata.Annotations, config.Annotations)
	if err := config.validate(); err != nil {
		return nil, fmt.Errorf("%s: %w", b.source(), err)
	}
	return config, nil
}

func (c *fleetYAML) validate() error {
	if c.hasInternalFields() {
		return errors.New("internal keys cannot be set: remove them")
	}
	if len(c.ImageScans) > 0 {
		return errors.New("imageScans is not supported: remove it and update image tags in Git")
	}
	// The name becomes a label value of the BundleDeployments.
	if problems := append(validation.IsDNS1123Subdomain(c.Name), validation.IsValidLabelValue(c.Name)...); c.Name != "" && len(problems) > 0 {
		return fmt.Errorf("name %.100q is invalid: use at most 63 lowercase letters, digits, dashes and dots", c.Name)
	}
	if mode := c.TargetCustomizationMode; mode != "" && mode != fleet.TargetCustomizationModeFirstMatch && mode != fleet.TargetCustomizationModeAllMatches {
		return fmt.Errorf("targetCustomizationMode %.40q is invalid: use FirstMatch or AllMatches", mode)
	}
	for i, dependency := range c.DependsOn {
		if dependency.Name == "" && dependency.Selector == nil {
			return fmt.Errorf("dependsOn[%d] needs a name or a selector", i)
		}
		for _, state := range dependency.AcceptedStates {
			if !slices.Contains(bundleStates, state) {
				return fmt.Errorf("dependsOn[%d].acceptedStates: %.40q is invalid: use one of %v", i, state, bundleStates)
			}
		}
	}
	return metav1validation.ValidateLabels(c.Labels, field.NewPath("labels")).ToAggregate()
}

// hasInternalFields catches internal keys in spellings that only the decoder resolves, such as !!binary.
func (c *fleetYAML) hasInternalFields() bool {
	internal := func(o fleet.BundleDeploymentOptions) bool {
		return o.Overwrites != nil || o.AllowedTargetNamespaceSelector != nil
	}
	return c.Resources != nil || c.Targets != nil || c.TargetRestrictions != nil || c.ContentsID != "" ||
		c.HelmOpOptions != nil || c.ValuesHash != "" || internal(c.BundleDeploymentOptions) ||
		slices.ContainsFunc(c.TargetCustomizations, func(t fleet.BundleTarget) bool { return internal(t.BundleDeploymentOptions) })
}

// inlineValuesFiles merges helm.valuesFiles into helm.values, and removes the files from the resources because they can hold
// secrets.
func (b *builder) inlineValuesFiles(spec *fleet.BundleSpec) error {
	size := 0
	for i, options := range allOptions(spec) {
		helm := options.Helm
		if helm == nil || len(helm.ValuesFiles) == 0 {
			continue
		}
		var merged *fleet.GenericMap
		for _, name := range helm.ValuesFiles {
			file := path.Join(b.dir, name)
			data, err := b.checkout.readFile(file, maxConfigBytes)
			if err != nil {
				return fmt.Errorf("helm.valuesFiles: %w", err)
			}
			if size += len(data); size > maxValuesBytes {
				return fmt.Errorf("helm.valuesFiles: the files exceed the limit of %d MiB", maxValuesBytes>>20)
			}
			if merged, err = mergeValuesFile(merged, data); err != nil {
				return fmt.Errorf("helm.valuesFiles: %s: %w", file, err)
			}
			// Other clusters still need the chart's defaults if only a customization lists them.
			inner := relative(b.dir, file)
			if helm == spec.Helm || path.Base(inner) != "values.yaml" || !b.files.has(path.Join(path.Dir(inner), chartFile)) {
				delete(b.files.data, inner)
			}
		}
		location := "helm"
		if i > 0 {
			location = fmt.Sprintf("targetCustomizations[%d].helm", i-1)
		}
		b.warnOverridden(location, merged, helm.Values)
		helm.Values = mergeValues(merged, helm.Values)
	}
	return nil
}

// warnOverridden names only keys, because values can be secrets and warnings appear in the GitRepo's status.
func (b *builder) warnOverridden(location string, fromFiles, inline *fleet.GenericMap) {
	if fromFiles == nil || inline == nil {
		return
	}
	keys := appendConflicts(nil, "", fromFiles.Data, inline.Data)
	if len(keys) == 0 {
		return
	}
	slices.Sort(keys)
	listed := strings.Join(keys[:min(len(keys), maxListedKeys)], ", ")
	if more := len(keys) - maxListedKeys; more > 0 {
		listed += fmt.Sprintf(" and %d more", more)
	}
	b.warnf("%s.values overrides valuesFiles for %s: set each key in only one of them", location, listed)
}

// appendConflicts appends the quoted paths of the keys that base and over set differently.
func appendConflicts(keys []string, prefix string, base, over map[string]any) []string {
	for key, value := range over {
		previous, found := base[key]
		name := fmt.Sprintf("%.100s", prefix+key)
		previousMap, wasMap := previous.(map[string]any)
		if inner, isMap := value.(map[string]any); isMap && wasMap {
			keys = appendConflicts(keys, name+".", previousMap, inner)
		} else if found && !reflect.DeepEqual(previous, value) {
			keys = append(keys, strconv.Quote(name))
		}
	}
	return keys
}

// mergeValuesFile does not use userfile.Values, whose float64 numbers would round large integers.
func mergeValuesFile(values *fleet.GenericMap, data []byte) (*fleet.GenericMap, error) {
	documents, err := userfile.Documents(data)
	if err != nil {
		return nil, err
	}
	for _, document := range documents {
		next := &fleet.GenericMap{}
		if err := next.UnmarshalJSON(document.JSON); err != nil {
			return nil, fmt.Errorf("line %d: values must be a mapping", document.Line)
		}
		values = mergeValues(values, next)
	}
	return values, nil
}

func mergeValues(base, over *fleet.GenericMap) *fleet.GenericMap {
	if base == nil || over == nil {
		return cmp.Or(base, over)
	}
	return &fleet.GenericMap{Data: userfile.MergeValues(base.Data, over.Data)}
}
