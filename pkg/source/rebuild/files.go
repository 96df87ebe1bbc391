package rebuild

import (
	"bytes"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync"

	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chart/loader"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/bundle/dotfile"
	"github.com/rancher/fleet/pkg/bundle/leftout"
	"github.com/rancher/fleet/pkg/common/lazyregexp"
	"github.com/rancher/fleet/pkg/common/userfile"
	"github.com/rancher/fleet/pkg/source/bundlereader"
)

const chartFile = "Chart.yaml"

var (
	// nestedChart is where upstream Fleet stores a downloaded chart: one level deeper than we do.
	nestedChart = lazyregexp.New(`^(\.chart/[^/]+/)[^/]+/Chart\.yaml$`)
	subchart    = lazyregexp.New(`^((?:.*/)?charts/[^/]+?)-v?\d+\.\d+\.\d+[^/]*\.tgz$`)
	// chartPart matches the paths in a chart that Helm uses whatever they contain.
	chartPart     = lazyregexp.New(`^((templates|crds)/.*|charts/[^/]+\.tgz|Chart\.yaml|requirements\.yaml|values\.yaml|values\.schema\.json)$`)
	overlayPatch  = lazyregexp.New(`[^/]_patch\.(ya?ml|json)$`)
	kustomization = lazyregexp.New(`(^|/)(kustomization\.ya?ml|Kustomization)$`)
	builtinPlugin = lazyregexp.New(`apiVersion"?: *["']?builtin`)
	manifestFile  = lazyregexp.New(`\.(ya?ml|json)$`)
	lockFile      = lazyregexp.New(`(^|/)(Chart|requirements)\.lock$`)
	// incidental files are added or dropped by `helm package`, `helm dependency update` or upstream Fleet, or document CRDs.
	incidental = lazyregexp.New(`(?i)(^|/)((Chart|requirements)\.lock|fleet\.ya?ml|crds/.*\.md)$`)
)

// decode skips names that only upstream Fleet stores, such as those with control characters.
func decode(resources []fleet.BundleResource) ([]content.File, error) {
	manifest, err := content.New(slices.DeleteFunc(slices.Clone(resources), func(r fleet.BundleResource) bool {
		return r.Name != "" && content.CheckName(r.Name) != nil
	}))
	if err != nil {
		return nil, err
	}
	return manifest.Files()
}

// readFiles decodes the resources, and moves downloaded charts to where we store them.
func (s *side) readFiles() error {
	files, err := decode(s.spec.Resources)
	s.files = map[string][]byte{}
	for _, file := range files {
		s.files[file.Name] = file.Data
	}
	for _, metadata := range files {
		match := nestedChart.FindStringSubmatch(metadata.Name)
		if match == nil || s.files[match[1]+chartFile] != nil {
			continue
		}
		for _, file := range files {
			if name, inside := strings.CutPrefix(file.Name, path.Dir(metadata.Name)+"/"); inside {
				delete(s.files, file.Name)
				s.files[match[1]+name] = file.Data
			}
		}
	}
	return err
}

// KeepResources gives want the resources of have if they differ only in layout or encoding, so that nothing is redeployed.
func KeepResources(have, want *fleet.Bundle) {
	old, now := have.Spec.Resources, want.Spec.Resources
	nested := slices.ContainsFunc(old, func(r fleet.BundleResource) bool { return nestedChart.MatchString(r.Name) })
	if !nested && (len(old) != len(now) || slices.EqualFunc(old, now, samePlace)) {
		return
	}
	before, after := side{spec: &have.Spec}, side{spec: &want.Spec}
	if before.readFiles() != nil || after.readFiles() != nil || len(before.files) != len(old) {
		return
	}
	// Upstream Fleet skips hidden files, such as the .helmignore of a downloaded chart. That matters only if the chart reads them.
	isRead := chartReaders(maps.Clone(after.files), after.spec)
	maps.DeleteFunc(after.files, func(name string, _ []byte) bool {
		isHiddenInChart := strings.HasPrefix(name, ".chart/") && strings.Contains(name, "/.")
		wasSkipped := nested && isHiddenInChart && before.files[name] == nil
		return wasSkipped && !isRead(name)
	})
	if maps.EqualFunc(before.files, after.files, bytes.Equal) {
		want.Spec.Resources = slices.Clone(old)
	}
}

// Equivalents is for store.Request.Equivalent. It accepts the stored resources that deploy the same, and differ only in the files
// that an ignore file matches, or in having no leftout.Record. Earlier releases built those from the same folder.
func Equivalents(result bundlereader.Result) map[string]func(stored []fleet.BundleResource) bool {
	tests := map[string]func([]fleet.BundleResource) bool{}
	for _, built := range result.Bundles {
		if ignored := result.Sources[built.Name].Ignored; len(ignored.Listed)+len(ignored.Excepted) > 0 || HasLeftOut(built) {
			tests[built.Name] = func(stored []fleet.BundleResource) bool { return isEquivalent(stored, built, ignored) }
		}
	}
	return tests
}

// HasLeftOut reports whether a Bundle lacks files for which rendering can fail.
func HasLeftOut(bundle *fleet.Bundle) bool {
	return slices.ContainsFunc(bundle.Spec.Resources, func(r fleet.BundleResource) bool { return r.Name == leftout.File })
}

func isEquivalent(stored []fleet.BundleResource, built *fleet.Bundle, ignored bundlereader.Ignored) bool {
	spec := built.Spec
	spec.Resources = stored
	before, after := side{spec: &spec}, side{spec: &built.Spec}
	if len(stored) == 0 || before.readFiles() != nil || after.readFiles() != nil {
		return false
	}
	for name, old := range before.files {
		if now, has := after.files[name]; has && !bytes.Equal(old, now) || !has && ignored.By(name) == "" {
			return false
		}
	}
	for name := range after.files {
		if _, had := before.files[name]; !had && name != leftout.File && !ignored.IsExcepted(name) {
			return false
		}
	}
	return len((&storedBundle{spec: &spec}).compare(built, ignored, bundlereader.Options{})) == 0
}

// samePlace is true for resources that are equal, or that differ because the file does.
func samePlace(a, b fleet.BundleResource) bool {
	return a == b || a.Name == b.Name && a.Encoding == content.EncodingPlain && b.Encoding == content.EncodingPlain
}

// compareFiles names the files that differ and can affect the deployed objects.
func compareFiles(before, after side, ignored bundlereader.Ignored) (differences []string) {
	budget := content.MaxFileBytes
	for before.unpackSubchart(after, &budget) || after.unpackSubchart(before, &budget) {
	}
	before.dropNestedBundles()
	after.dropNestedBundles()
	all := map[string][]byte{}
	maps.Copy(all, before.files)
	maps.Copy(all, after.files)
	if after.defaults != nil {
		all[valuesFile] = after.defaultsText // a chart can pass its values to tpl
	}
	delete(all, leftout.File)
	isKustomized, isRead := kustomizeReaders(all), chartReaders(all, after.spec)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		old, had := before.files[name]
		now, has := after.files[name]
		switch {
		case had == has && (bytes.Equal(old, now) || path.Base(name) == chartFile && sameChartMetadata(old, now)):
		case !has && ignored.By(name) != "" && lockFile.MatchString(name): // the next sync could download newer subcharts
			differences = append(differences, describeRemoved(name, ignored))
		case !isKustomized(name) && !isRead(name) && !hasObjects(name, old) && !hasObjects(name, now):
		case !has:
			differences = append(differences, describeRemoved(name, ignored))
		case !had:
			differences = append(differences, name+" (added)")
		default:
			differences = append(differences, name+" (changed)")
		}
	}
	return differences
}

func describeRemoved(name string, ignored bundlereader.Ignored) string {
	if by := ignored.By(name); by != "" {
		return name + " (listed in " + by + ")"
	}
	return name + " (removed)"
}

// unpackSubchart unpacks one archive that the other side has as a folder or packaged at another time, and reports whether there
// was one. Upstream Fleet packages file:// dependencies, and we copy them.
func (s side) unpackSubchart(other side, budget *int) bool {
	for name, archive := range s.files {
		match := subchart.FindStringSubmatch(name)
		if match == nil || *budget <= 0 || bytes.Equal(archive, other.files[name]) || other.files[name] == nil && other.files[match[1]+"/"+chartFile] == nil {
			continue
		}
		files := unpack(archive, budget)
		if files == nil {
			continue
		}
		delete(s.files, name)
		for _, file := range files {
			s.files[match[1]+"/"+file.Name] = file.Data
		}
		return true
	}
	return false
}

// dropNestedBundles removes the folders that a bundle of plain manifests leaves to other bundles.
func (s side) dropNestedBundles() {
	options := []fleet.BundleDeploymentOptions{s.spec.BundleDeploymentOptions}
	for _, t := range s.spec.Targets {
		options = append(options, t.BundleDeploymentOptions)
	}
	if slices.ContainsFunc(options, func(o fleet.BundleDeploymentOptions) bool {
		return o.Helm != nil && o.Helm.Chart != "" || o.Kustomize != nil && o.Kustomize.Dir != "" || o.YAML != nil
	}) {
		return
	}
	var nested []string
	for name := range s.files {
		switch dir, base := path.Split(name); {
		case dir == "" && (base == chartFile || kustomization.MatchString(base)):
			return
		case dir != "" && (base == "fleet.yaml" || base == "fleet.yml"):
			nested = append(nested, dir)
		}
	}
	maps.DeleteFunc(s.files, func(name string, _ []byte) bool {
		return slices.ContainsFunc(nested, func(dir string) bool { return strings.HasPrefix(name, dir) })
	})
}

// kustomizeReaders returns a function that reports whether kustomize or an overlay may use a file.
func kustomizeReaders(files map[string][]byte) func(name string) bool {
	var kustomizations []byte
	for name, data := range files {
		if kustomization.MatchString(name) || builtinPlugin.Match(data) {
			kustomizations = append(kustomizations, data...)
		}
	}
	return func(name string) bool {
		return kustomization.MatchString(name) || overlayPatch.MatchString(name) || bytes.Contains(kustomizations, []byte(path.Base(name)))
	}
}

// chartReaders returns a function that reports whether a chart that contains a file may use it.
func chartReaders(files map[string][]byte, spec *fleet.BundleSpec) func(name string) bool {
	charts, texts := map[string]*dotfile.References{}, sync.OnceValue(func() map[string][]byte { return withPackagedHelpers(files) })
	isRead := func(name string) bool {
		for dir := name; dir != "." && dir != "/"; {
			dir = path.Dir(dir)
			inner := strings.TrimPrefix(name, dir+"/")
			// A bundle without a chart gets one, which has its templates.
			if _, isChart := files[path.Join(dir, chartFile)]; !isChart && (dir != "." || !strings.HasPrefix(inner, "templates/")) {
				continue
			}
			if charts[dir] == nil {
				charts[dir] = dotfile.ReadBy(texts(), dir, spec)
			}
			if chartPart.MatchString(inner) && !strings.HasPrefix(path.Base(inner), ".") || charts[dir].DependsOn(inner) {
				return true
			}
		}
		return false
	}
	return func(name string) bool {
		// A file of an overlay takes the place of another. The overlay's name may have slashes.
		inOverlay := strings.HasPrefix(name, "overlays/")
		for inOverlay && !isRead(name) {
			if _, name, inOverlay = strings.Cut(name, "/"); !inOverlay {
				return false
			}
		}
		return !incidental.MatchString(name) && isRead(name)
	}
}

// withPackagedHelpers adds the helpers of packaged subcharts, which can read the files of the parent chart.
func withPackagedHelpers(files map[string][]byte) map[string][]byte {
	texts, budget := maps.Clone(files), content.MaxFileBytes
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if budget <= 0 || !subchart.MatchString(name) {
			continue
		}
		for _, file := range unpack(files[name], &budget) {
			if strings.HasPrefix(path.Base(file.Name), "_") {
				texts[name+"/"+file.Name] = file.Data
			}
		}
	}
	return texts
}

// unpack returns nil for an invalid archive. It subtracts the size of the files from budget.
func unpack(archive []byte, budget *int) []*loader.BufferedFile {
	files, err := loader.LoadArchiveFiles(bytes.NewReader(archive))
	if err != nil {
		*budget -= content.MaxFileBytes / 8 // it may have been too large
		return nil
	}
	for _, file := range files {
		*budget -= len(file.Data) + 1
	}
	return files
}

func hasObjects(name string, data []byte) bool {
	if !manifestFile.MatchString(name) {
		return false
	}
	objects, _, err := userfile.Objects(data)
	return err != nil || len(objects) > 0
}

// sameChartMetadata ignores the formatting, which `helm package` changes.
func sameChartMetadata(a, b []byte) bool {
	var first, second chart.Metadata
	return userfile.Unmarshal(a, &first) == nil && userfile.Unmarshal(b, &second) == nil && reflect.DeepEqual(first, second)
}
