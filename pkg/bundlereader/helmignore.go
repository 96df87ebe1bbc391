package bundlereader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/ignore"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/runtime/lazyregexp"
	"github.com/rancher/fleet/pkg/internal/sources/diagnostic"
	"github.com/rancher/fleet/pkg/userfile"
)

// Upstream Fleet deploys the files that a chart's .helmignore lists, so leaving them out needs helm.applyHelmIgnore. Without the
// option, the reader still notes those files, to name the option wherever they cause trouble.

const setApplyHelmIgnore = "set helm.applyHelmIgnore in fleet.yaml"

// deployedByChart matches the paths in a chart from which Helm can create objects.
var deployedByChart = lazyregexp.New(`^(charts/[^/]+/)*((templates|crds)/(.*/)?[^_/][^/]*|charts/[^_/][^/]*\.tgz)$`)

// helmIgnore is the .helmignore of the chart in the folder dir of a checkout. As in Helm, it covers the unpacked subcharts too.
type helmIgnore struct {
	dir   string
	rules *ignore.Rules
}

// listedFile is a file that is in the bundle although a .helmignore lists it.
type listedFile struct {
	// name is its path in the checkout, and chart is the folder of the .helmignore.
	name, chart string
}

// enterChart returns the copier for the folder dir, with the rules of its .helmignore if it is one of the bundle's charts.
func (c copier) enterChart(dir string) (copier, error) {
	if !slices.Contains(c.charts, dir) || !c.from.exists(path.Join(dir, chartFile)) {
		return c, nil
	}
	chart, err := c.from.readHelmIgnore(dir)
	switch {
	case err != nil && c.appliesHelmIgnore:
		return c, fmt.Errorf("helm.applyHelmIgnore: %w", err)
	case err != nil: // the file has no effect without the option
		chart = nil
	}
	c.helmIgnore = chart
	c.inListedFolder = false
	return c, nil
}

// readHelmIgnore returns nil if the chart has none.
func (c checkout) readHelmIgnore(dir string) (*helmIgnore, error) {
	file := path.Join(dir, ignore.HelmIgnore)
	data, err := c.readFile(file, maxIgnoreBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	about := diagnostic.Diagnostic{File: file}
	rules, err := parseHelmIgnore(data)
	if err != nil {
		return nil, about.Errorf("%s: %w: correct the pattern, which Helm rejects too", file, err)
	}
	if _, info, err := c.stat(path.Join(dir, chartFile)); err == nil && rules.Ignore(chartFile, info) {
		return nil, about.Errorf("%s excludes %s, so Helm cannot load the chart: correct its patterns", file, chartFile)
	}
	return &helmIgnore{dir: dir, rules: rules}, nil
}

func parseHelmIgnore(data []byte) (*ignore.Rules, error) {
	if text, err := userfile.Text(data); err == nil {
		data = text
	}
	rules := string(data)
	if filepath.Separator != '/' {
		rules = windowsHelmIgnore(rules)
	}
	return ignore.Parse(strings.NewReader(rules))
}

// windowsHelmIgnore converts rules for paths with backslashes. Helm uses filepath.Match, whose * would match a slash on Windows,
// and so list more files than on the hub. A leading slash makes Helm compare the whole path, and a trailing one means a folder.
func windowsHelmIgnore(rules string) string {
	lines := strings.Split(rules, "\n")
	for i, line := range lines {
		pattern := strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(line), "!"), "/")
		if strings.Contains(pattern, "/") && !strings.HasPrefix(pattern, "#") {
			converted := "/" + strings.ReplaceAll(strings.TrimPrefix(pattern, "/"), "/", `\`)
			lines[i] = strings.Replace(line, pattern, converted, 1)
		}
	}
	return strings.Join(lines, "\n")
}

// isListedByHelm reports whether the .helmignore in effect lists an entry, or a folder above it.
func (c copier) isListedByHelm(name, dest string, entry fs.DirEntry) bool {
	switch {
	case c.inListedFolder:
		return true
	case c.helmIgnore == nil:
		return false
	case c.usesOverlays && strings.HasPrefix(dest+"/", "overlays/"): // they belong to the bundle, not to the chart
		return false
	}
	info, err := entry.Info()
	if isLink(entry) && !isHidden(entry.Name()) {
		if _, target, err := c.from.stat(name); err == nil { // a pattern for folders also matches a link to one
			info = target
		}
	}
	return err == nil && c.helmIgnore.rules.Ignore(filepath.FromSlash(relative(c.helmIgnore.dir, name)), info)
}

// localCharts returns the folders in the checkout of the charts that may be inside the bundle's folder.
func (b *builder) localCharts(spec *fleet.BundleSpec) (dirs []string) {
	for _, source := range chartSources(spec) {
		if source.Repo == "" {
			dirs = append(dirs, path.Join(b.dir, source.Chart))
		}
	}
	return dirs
}

// readHelmIgnoreOption takes the option from the top level only, because all clusters share the files of a bundle.
func (b *builder) readHelmIgnoreOption(spec *fleet.BundleSpec) {
	b.appliesHelmIgnore = spec.Helm != nil && spec.Helm.ApplyHelmIgnore
	for i, target := range spec.Targets {
		if target.Helm != nil && target.Helm.ApplyHelmIgnore && !b.appliesHelmIgnore {
			b.warnf("targetCustomizations[%d].helm.applyHelmIgnore is ignored, because all clusters share the bundle's files: move it under the top-level helm", i)
		}
	}
	b.usesOverlays = slices.ContainsFunc(allOptions(spec), func(options *fleet.BundleDeploymentOptions) bool {
		return options.YAML != nil && len(options.YAML.Overlays) > 0
	})
}

// reportListedFiles warns about the listed files that create objects. Agents cannot, because a Bundle has no .helmignore.
func (b *builder) reportListedFiles(spec *fleet.BundleSpec) {
	inspectors := map[string]chartInspector{}
	values := valuesOf(spec)
	size := 0
	for _, dest := range slices.Sorted(maps.Keys(b.listed)) {
		file := b.listed[dest]
		size += len(b.files.data[dest])
		inner := relative(file.chart, file.name)
		if !b.files.has(dest) || !deployedByChart.MatchString(inner) {
			continue
		}
		b.listedTemplates = append(b.listedTemplates, file.name)
		chart := path.Clean(strings.TrimSuffix(dest, inner))
		if _, found := inspectors[chart]; !found {
			inspectors[chart] = chartInspector{files: b.files, charts: map[string]inspectedChart{}, named: readNamedTemplates(b.files, chart)}
		}
		if len(b.warnings) < maxWarnings && inspectors[chart].createsObjects(chart, inner, values) {
			b.warnAbout(diagnostic.Diagnostic{File: file.name},
				"%.200q is deployed although the chart's .helmignore lists it: to leave it out, %s", file.name, setApplyHelmIgnore)
		}
	}
	if size > 0 {
		b.sizeAdvice = fmt.Sprintf("to leave out the %d KiB that the chart's .helmignore lists, %s", (size+1023)>>10, setApplyHelmIgnore)
	}
}

// withHelmIgnoreAdvice names the option in an error of collectFiles if that succeeds with the option.
func (b *builder) withHelmIgnoreAdvice(ctx context.Context, err error) error {
	if !b.foundListed || b.appliesHelmIgnore {
		return err
	}
	trial := &builder{reader: b.reader, folder: b.folder}
	config, configErr := trial.readConfig()
	if configErr != nil {
		return err
	}
	bundle := trial.newBundle(config)
	bundle.Spec.Helm = cmp.Or(bundle.Spec.Helm, &fleet.HelmOptions{})
	bundle.Spec.Helm.ApplyHelmIgnore = true
	trial.loadStored(bundle.Name)
	if trial.collectFiles(ctx, &bundle.Spec) != nil {
		return err
	}
	return fmt.Errorf("%w; or %s, which leaves out the files that the chart's .helmignore lists", err, setApplyHelmIgnore)
}
