package bundlereader

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/userfile"
)

// basesDir holds the kustomize bases from outside the bundle's folder, under their paths in the repository.
const basesDir = ".bases"

var (
	kustomizationFiles = []string{"kustomization.yaml", "kustomization.yml", "Kustomization"}
	// baseFields are the fields of a kustomization that can refer to other folders.
	baseFields = []string{"resources", "bases", "components", "generators", "transformers", "validators"}
)

// baseCollector copies bases into the bundle and redirects the references to them, because agents only see the bundle.
type baseCollector struct {
	*builder
	visited map[string]bool
	// rewritten is applied last, so that copying an enclosing folder cannot undo it.
	rewritten map[string][]byte
}

func (b *builder) addKustomizeBases(ctx context.Context, spec *fleet.BundleSpec) error {
	c := baseCollector{b, map[string]bool{}, map[string][]byte{}}
	if spec.Kustomize == nil || spec.Kustomize.Dir == "" {
		if err := c.visit(ctx, b.dir); err != nil {
			return err
		}
	}
	for _, options := range allOptions(spec) {
		if options.Kustomize == nil || options.Kustomize.Dir == "" {
			continue
		}
		dir := path.Join(b.dir, options.Kustomize.Dir)
		if err := c.visit(ctx, dir); err != nil {
			return fmt.Errorf("kustomize.dir: %w", err)
		}
		if escapes(path.Clean(options.Kustomize.Dir)) {
			options.Kustomize.Dir = c.location(dir)
		}
	}
	for name, data := range c.rewritten {
		if err := b.files.add(name, data); err != nil {
			return err
		}
	}
	return nil
}

// location maps a path in the repository to a path in the bundle.
func (c baseCollector) location(name string) string {
	if inner := relative(c.dir, name); !escapes(inner) {
		return inner
	}
	return path.Join(basesDir, name)
}

// visit adds a file or folder of the repository, and everything that its kustomization refers to.
func (c baseCollector) visit(ctx context.Context, name string) error {
	if c.visited[name] {
		return nil
	}
	c.visited[name] = true
	if escapes(relative(c.dir, name)) {
		if err := (copier{c.builder, c.checkout, map[string]bool{}}).copyEntry(ctx, name, c.location(name), nil); err != nil {
			return err
		}
	}
	for _, file := range kustomizationFiles {
		if stored := path.Join(c.location(name), file); c.files.has(stored) {
			if err := c.follow(ctx, name, stored); err != nil {
				return fmt.Errorf("%s: %w", path.Join(name, file), err)
			}
		}
	}
	return nil
}

// follow visits the references of the kustomization of dir, whose name in the bundle is stored.
func (c baseCollector) follow(ctx context.Context, dir, stored string) (err error) {
	data := c.files.data[stored]
	if err := userfile.Check(data); err != nil {
		return err
	}
	var document yaml.Node
	if err := yaml.Unmarshal(data, &document); err != nil {
		return err
	}
	changed := false
	for _, reference := range baseReferences(&document) {
		target := path.Join(dir, reference.Value)
		if err := c.visit(ctx, target); err != nil {
			return fmt.Errorf("line %d: %w", reference.Line, err)
		}
		if path.Join(c.location(dir), reference.Value) != c.location(target) {
			reference.Value, changed = relative(c.location(dir), c.location(target)), true
		}
	}
	if changed {
		c.rewritten[stored], err = encodeNode(&document)
	}
	return err
}

// baseReferences returns the relative paths in baseFields. It skips URLs and inline objects.
func baseReferences(document *yaml.Node) []*yaml.Node {
	var references []*yaml.Node
	for _, root := range document.Content {
		for pair := range slices.Chunk(root.Content, 2) {
			if root.Kind != yaml.MappingNode || !slices.Contains(baseFields, pair[0].Value) {
				continue
			}
			for _, entry := range pair[1].Content {
				if entry.Kind == yaml.ScalarNode && !strings.ContainsAny(entry.Value, ":\n") && !path.IsAbs(entry.Value) {
					references = append(references, entry)
				}
			}
		}
	}
	return references
}
