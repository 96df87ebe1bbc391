package render

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/common/diagnostic"
	"github.com/rancher/fleet/pkg/common/lazyregexp"
	"github.com/rancher/fleet/pkg/common/repeatedkey"
	"github.com/rancher/fleet/pkg/common/userfile"
)

// Helm and upstream Fleet silently drop the objects that this file looks for. That is an error if their author is certain to have
// meant them, and can correct them.

var (
	// identifyingKey captures the name and the value of a key that identifies an object.
	identifyingKey = lazyregexp.New(`^["']?(kind|metadata|name|namespace)["']? *:\s*([^#\s][^#\r\n]*)?`)
	// kindKey also matches a file that SOPS has encrypted as a whole, whose keys cannot be seen.
	kindKey      = lazyregexp.New(`\bkind["']? *:|"data": *"ENC\[`)
	errSeparator = errors.New("several objects are in one document, and only the last would be deployed: separate them with ---")
)

// objectStart is an object of a YAML document, judging by the keys at the document's top level.
type objectStart struct {
	// line is that of its kind. identity has the kind, the name and the namespace, as they are written.
	line     int
	identity string
}

// crowdedDocument returns the objects of the document that has the most.
func crowdedDocument(data []byte) (most []objectStart) {
	text, _ := userfile.Text(data) // a file that is not text has no objects
	var kinds []objectStart
	var metadata []string
	number, topLevel, inMetadata := 0, -1, false
	finish := func() {
		if objects := kinds[:min(len(kinds), len(metadata))]; len(objects) > len(most) {
			for i := range objects {
				objects[i].identity += metadata[i]
			}
			most = objects
		}
		kinds, metadata, topLevel = nil, nil, -1
	}
	for line := range bytes.Lines(text) {
		number++
		line = bytes.TrimPrefix(line, []byte("\uFEFF"))
		rest := bytes.TrimLeft(line, " ")
		if bytes.HasPrefix(line, []byte("---")) || bytes.HasPrefix(line, []byte("...")) {
			finish()
			continue
		}
		if len(bytes.TrimSpace(rest)) == 0 || rest[0] == '#' {
			continue
		}
		indentation := len(line) - len(rest)
		if topLevel < 0 || indentation < topLevel {
			topLevel = indentation
		}
		isTopLevel := indentation == topLevel
		if !isTopLevel && !inMetadata {
			continue
		}
		var key, value string
		if match := identifyingKey.FindSubmatch(rest); match != nil {
			key, value = string(match[1]), strings.TrimSpace(string(match[2]))
		}
		inMetadata = !isTopLevel || key == "metadata"
		switch {
		case isTopLevel && key == "kind":
			kinds = append(kinds, objectStart{number, value})
		case isTopLevel && key == "metadata":
			metadata = append(metadata, value)
		case !isTopLevel && len(metadata) > 0 && (key == "name" || key == "namespace"):
			metadata[len(metadata)-1] += " " + value
		}
	}
	finish()
	return most
}

func objectsPerDocument(data []byte) int { return len(crowdedDocument(data)) }

// CheckManifest fails for a plain manifest that has several objects in one document, or a duplicate key that loses entries.
func CheckManifest(data []byte) (line int, _ error) {
	isJSON := bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) // a stream of JSON objects needs no separators
	if objects := crowdedDocument(data); len(objects) > 1 && !isJSON {
		return objects[1].line, errSeparator
	}
	if !MayHaveObjects(data) {
		return 0, nil
	}
	return repeatedkey.Check(data)
}

// MayHaveObjects is false for a file that is certain to be skipped, such as the settings of another tool.
func MayHaveObjects(data []byte) bool {
	text, _ := userfile.Text(data) // a file that is not text has no objects
	return kindKey.Match(text)
}

// checkOutputSeparators accepts a template that only repeats the keys of one object.
func (r *Result) checkOutputSeparators(file, document string) error {
	objects := crowdedDocument([]byte(document))
	if !slices.ContainsFunc(objects, func(o objectStart) bool { return o.identity != objects[0].identity }) {
		return nil
	}
	return r.failOrWarn(file, errSeparator)
}

// canCorrect reports whether the authors of a bundle can correct one of its manifests or templates.
func (b *Bundle) canCorrect(file string) bool {
	return !b.isRollback && (b.generatedChart || !b.downloadedChart && !strings.Contains(file, "/charts/"))
}

// failOrWarn only warns in a rollback, and about the chart of other authors, which works as it does with Helm.
func (r *Result) failOrWarn(file string, err error) error {
	if r.finish != nil && r.finish.Bundle.canCorrect(file) { // serveOutput has no Finish, and must parse all of the output
		return diagnostic.Diagnostic{Kind: diagnostic.LostInput, Err: err}
	}
	r.Warnings = append(r.Warnings, fmt.Sprintf("%.120q: %v", file, err))
	return nil
}

// skipManifestsBesideChart reports the manifests of a bundle that deploys only a chart.
func (b *Bundle) skipManifestsBesideChart(files []content.File) {
	if b.generatedChart || b.kustomize != nil {
		return
	}
	used := b.foldersInUse(files)
	for _, file := range files {
		if isBelow(file.Name, used) || !isYAML(file.Name) || file.Name == "values.yaml" || objectsPerDocument(file.Data) == 0 {
			continue
		}
		if !Mentions(b.Chart, `"`+file.Name+`"`) { // read with .Files.Get
			b.skipped = append(b.skipped, file)
			b.warnAbout(skippedFile(file), "skipped %.120q: the bundle deploys only its chart; to deploy the file too, list it under resources in a kustomization.yaml "+
				"beside fleet.yaml, or move it to the chart's templates or to another bundle; otherwise list it in .fleetignore", file.Name)
		}
	}
}

// foldersInUse returns the subfolders that belong to a chart, a kustomization, an overlay or another bundle. Other targets
// may deploy them even if this one does not.
func (b *Bundle) foldersInUse(files []content.File) []string {
	folders := slices.Concat(nestedFolders(files))
	_, chartAtRoot := chartFolder(files, nil)
	if chartAtRoot {
		folders = append(folders, "templates/", "crds/", "charts/")
	}
	readsAnyFolder := chartAtRoot && Mentions(b.Chart, ".Files") // with a glob or a computed name
	for _, file := range files {
		if folder, name := path.Split(file.Name); folder != "" && (readsAnyFolder || isKustomization(name)) && !isBelow(folder, folders) {
			folders = append(folders, folder)
		}
	}
	return folders
}

// unlistedManifests warns about manifests in the folder of a kustomization that ran, if no kustomization lists them. They do
// not count as skipped: removing an entry is how kustomize users delete objects.
func (b *Bundle) unlistedManifests() (warnings []string) {
	k := b.kustomize
	if k == nil {
		return nil
	}
	kustomizations := map[string]string{}
	for _, file := range k.files {
		if isKustomization(path.Base(file.Name)) {
			kustomizations[path.Dir(file.Name)] = file.Name
		}
	}
	others := slices.Concat(nestedFolders(k.files))
	if !b.generatedChart {
		others = append(others, "templates/", "crds/", "charts/")
	}
	for _, file := range k.files {
		if k.used[file.Name] || k.manifests[file.Name] || !isYAML(file.Name) || isKustomization(path.Base(file.Name)) || objectsPerDocument(file.Data) == 0 {
			continue
		}
		folder := path.Dir(file.Name)
		for folder != "." && kustomizations[folder] == "" {
			folder = path.Dir(folder)
		}
		// Only a folder below the kustomization's hides the file: the kustomization itself may be in overlays/.
		hidden := slices.ContainsFunc(others, func(other string) bool {
			return strings.HasPrefix(file.Name, other) && len(other) > len(slashed(folder))
		})
		if k.used[kustomizations[folder]] && !hidden && !Mentions(b.Chart, `"`+file.Name+`"`) {
			warnings = append(warnings, b.describe(skippedFile(file), "skipped %.120q: add it to %.120q, or list it in .fleetignore", file.Name, kustomizations[folder]))
		}
	}
	return warnings
}
