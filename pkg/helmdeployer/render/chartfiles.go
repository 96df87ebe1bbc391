package render

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/engine"

	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/bundle/foldertemplate"
	"github.com/rancher/fleet/pkg/bundle/leftout"
	"github.com/rancher/fleet/pkg/common/lazyregexp"
)

// Helm gives a template empty text for a file that its chart lacks. If a sync has left that file out, rendering must fail instead.
// Helm's engine has no hook for that, so a template that runs first replaces .Files.

const guardFunction = "fleetGuardFiles"

var valuesAction = lazyregexp.New(`\$\{.*?\}`)

// guardTemplate runs first, because Helm starts with the template that has the deepest path.
var guardTemplate = "templates/" + strings.Repeat("z/", 128) + "guard"

// fileGuard is set for a bundle that lacks files which its chart may read, or that has LFS pointers.
type fileGuard struct {
	LeftOut leftout.Record
	// Folder is that of the chart in the bundle.
	Folder string
	// refused is set once a template has failed for a file.
	refused bool
	// addresses are its keys in fileGuards.
	addresses []any
}

// guardedFiles is .Files. Charts also use that as a map, so it cannot be a struct that holds its fileGuard.
type guardedFiles map[string][]byte

// helmFiles has the methods of Helm's own type, which is not exported.
type helmFiles interface {
	GetBytes(name string) []byte
	Lines(name string) []string
	AsConfig() string
	AsSecrets() string
}

var (
	// helmFilesType is the reflect.Type of Helm's .Files.
	helmFilesType atomic.Value
	// fileGuards maps the address of each guardedFiles in use to its guardedChart.
	fileGuards sync.Map
)

// fileGuard returns nil if the bundle needs none.
func (b *Bundle) fileGuard() *fileGuard {
	hasPointer := slices.ContainsFunc(b.files, func(file content.File) bool { return IsLFSPointer(file.Data) })
	if b.generatedChart || b.Chart.Metadata.Type == "library" || !hasPointer && len(b.leftOut.Values)+len(b.leftOut.Hidden)+len(b.leftOut.Encrypted) == 0 {
		return nil
	}
	return &fileGuard{LeftOut: b.leftOut, Folder: b.chartFolder}
}

// render is renderAsHelm4 with a guarded .Files.
func (g *fileGuard) render(e engine.Engine, c *chart.Chart, values func() (chartutil.Values, error)) (map[string]string, error) {
	template := &chart.File{Name: guardTemplate, Data: []byte("{{ call .Release." + guardFunction + " . }}")}
	c.Templates = append(c.Templates, template)
	defer func() {
		c.Templates = slices.DeleteFunc(c.Templates, func(file *chart.File) bool { return file == template })
		for _, address := range g.addresses {
			fileGuards.Delete(address)
		}
	}()
	output, err := renderAsHelm4(e, c, func() (chartutil.Values, error) {
		top, err := values()
		if release := table(top, "Release"); release != nil {
			release[guardFunction] = func(context map[string]any) string {
				delete(release, guardFunction)
				g.replaceFiles(context, g.Folder)
				return ""
			}
		}
		return top, err
	})
	if err != nil && g.refused {
		return nil, lostInput("").Errorf("%w", err)
	}
	maps.DeleteFunc(output, func(name, _ string) bool { return strings.HasSuffix(name, guardTemplate) })
	return output, err
}

// replaceFiles changes the context that the templates of a chart share, and those of its subcharts.
func (g *fileGuard) replaceFiles(context map[string]any, folder string) {
	original := reflect.ValueOf(context["Files"])
	helmFilesType.Store(original.Type())
	context["Files"] = original.Convert(reflect.TypeFor[guardedFiles]()).Interface()
	g.addresses = append(g.addresses, original.UnsafePointer())
	fileGuards.Store(original.UnsafePointer(), guardedChart{g, folder})
	subcharts := table(context, "Subcharts")
	for name := range subcharts {
		g.replaceFiles(table(subcharts, name), path.Join(folder, "charts", name))
	}
}

// guardedChart is a chart or a subchart, with its folder in the bundle.
type guardedChart struct {
	*fileGuard
	folder string
}

// whyLeftOut returns nil unless a sync has left out a file of the chart.
func (c guardedChart) whyLeftOut(name string) error {
	dest := path.Join(c.folder, name)
	for _, entry := range c.LeftOut.Values {
		if !foldertemplate.Parse(entry).Matches(dest) {
			continue
		}
		advice := "read .Values instead"
		glob := strings.TrimPrefix(valuesAction.ReplaceAllString(entry, "*"), slashed(path.Clean(c.folder)))
		searchesAllFolders := strings.HasPrefix(glob, "*") && strings.Contains(glob, "/") // such a glob keeps no values file
		if valuesAction.MatchString(entry) && !searchesAllFolders {
			advice += ", or add " + actionThatReads(glob) + " to a template, which gives the unencrypted files to all clusters"
		}
		return errors.New("the file is left out of the bundle, because it is in helm.valuesFiles: " + advice)
	}
	if slices.Contains(c.LeftOut.Encrypted, dest) {
		return fmt.Errorf("the encrypted file is left out of the bundle, because it may have another site's values: "+
			"list it in helm.valuesFiles and read .Values, or add {{/* .Files.Get %.200q */}} to a template, which gives its key to all clusters", name)
	}
	if slices.ContainsFunc(c.LeftOut.Hidden, func(entry string) bool { return strings.HasPrefix(dest+"/", entry+"/") }) {
		return fmt.Errorf("the file is left out of the bundle, because it is hidden: add %s to a template", actionThatReads(name))
	}
	return nil
}

// actionThatReads returns a template action that prints nothing, and from which a sync learns that the chart needs a file or a glob.
func actionThatReads(name string) string {
	if strings.ContainsAny(name, "*?[{") {
		return fmt.Sprintf("{{ $_ := $.Files.Glob %.200q }}", name) // the */ of a glob would end a comment
	}
	return fmt.Sprintf("{{/* .Files.Get %.200q */}}", name)
}

func (f guardedFiles) chart() (c guardedChart, isGuarded bool) {
	entry, _ := fileGuards.Load(reflect.ValueOf(f).UnsafePointer())
	c, isGuarded = entry.(guardedChart) // a template may have copied the map
	return c, isGuarded
}

// check fails for a pointer, and for a missing file that was left out.
func (f guardedFiles) check(name string) (err error) {
	c, isGuarded := f.chart()
	switch data, found := f[name]; {
	case !isGuarded:
	case IsLFSPointer(data):
		err = ErrLFSPointer
	case !found:
		err = c.whyLeftOut(name)
	}
	if err != nil {
		c.refused = true
		return fmt.Errorf("%.200q: %w", name, err)
	}
	return nil
}

func (f guardedFiles) original() reflect.Value {
	return reflect.ValueOf(f).Convert(helmFilesType.Load().(reflect.Type))
}

func (f guardedFiles) helm() helmFiles { return f.original().Interface().(helmFiles) }

// Get is that of Helm's .Files.
func (f guardedFiles) Get(name string) (string, error) { return string(f[name]), f.check(name) }

// GetBytes is that of Helm's .Files.
func (f guardedFiles) GetBytes(name string) ([]byte, error) {
	return f.helm().GetBytes(name), f.check(name)
}

// Lines is that of Helm's .Files.
func (f guardedFiles) Lines(name string) ([]string, error) {
	return f.helm().Lines(name), f.check(name)
}

// AsConfig is that of Helm's .Files.
func (f guardedFiles) AsConfig() string { return f.helm().AsConfig() }

// AsSecrets is that of Helm's .Files.
func (f guardedFiles) AsSecrets() string { return f.helm().AsSecrets() }

func (f guardedFiles) glob(pattern string) reflect.Value {
	return f.original().MethodByName("Glob").Call([]reflect.Value{reflect.ValueOf(pattern)})[0]
}

// checkEncrypted fails if a pattern would have matched an encrypted file that was left out.
func (f guardedFiles) checkEncrypted(pattern string) error {
	c, isGuarded := f.chart()
	if !isGuarded {
		return nil
	}
	for _, dest := range c.LeftOut.Encrypted {
		name, isOwn := strings.CutPrefix(dest, slashed(path.Clean(c.folder)))
		if _, found := f[name]; isOwn && !found && (guardedFiles{name: nil}).glob(pattern).Len() > 0 {
			return f.check(name)
		}
	}
	return nil
}

// Glob is that of Helm's .Files. It fails if it finds nothing, and the pattern itself stands for files that were left out.
func (f guardedFiles) Glob(pattern string) (any, error) {
	if err := f.checkEncrypted(pattern); err != nil {
		return nil, err
	}
	matches := f.glob(pattern)
	if matches.Len() > 0 {
		return matches.Interface(), nil
	}
	return matches.Interface(), cmp.Or(f.check(pattern), f.check(pattern+".yaml"))
}
