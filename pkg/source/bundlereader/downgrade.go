package bundlereader

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"helm.sh/helm/v3/pkg/chart"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/chartref"
	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/common/diagnostic"
	"github.com/rancher/fleet/pkg/common/versionrange"
	"github.com/rancher/fleet/pkg/helmdeployer/fetch"
	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// A range never moves down by itself: if a repository offers only lower versions than the Bundle has, the stored chart is kept.

// ErrFilesUnavailable marks an error of Options.SyncedFiles or Options.ReplacedFiles that a retry may end. Until then, the version that
// a range has reached is unknown.
var ErrFilesUnavailable = errors.New("the Bundle's files cannot be read now")

func unknownVersion(field string, cause error) error {
	return requestError{fmt.Errorf("%s is a range, which must not move down: wait, or set an exact version: %w", field, cause)}
}

// addDownloadedChart adds the archive that a repository has returned for a source, or the stored chart if that is higher.
func (b *builder) addDownloadedChart(ctx context.Context, spec *fleet.BundleSpec, source fetch.Source, archive []byte) (chartDir, error) {
	dest := folderOf(source)
	files, err := unpackChart(archive, "")
	if err != nil {
		return chartDir{}, err
	}
	if ref := (chartref.Ref{Repo: source.Repo, Chart: source.Chart}); !ref.HasVersions() || !versionrange.IsRange(source.Version) {
		return b.addFiles(files, dest)
	}
	synced, refusal := b.syncedFiles(ctx)
	if errors.Is(refusal, ErrFilesUnavailable) {
		return chartDir{}, unknownVersion("helm.version", refusal)
	}
	offered, isKept := versionOf(files), false
	for _, dir := range b.earlierFolders(spec, source, synced) {
		if stored := synced.chart(dir); versionrange.MovesDown(versionOf(stored), versionOf(files), source.Version) {
			files, isKept = stored, true
		}
	}
	if isKept {
		if err := b.keepVersion(versionOf(files), offered, source.Version, "helm.version", refusal); err != nil {
			return chartDir{}, err
		}
	}
	return b.addFiles(files, dest)
}

// earlierFolders returns where the Bundle has the chart of a source. After an edit of the range, those are the folders of the same
// repository and chart that are no longer used.
func (b *builder) earlierFolders(spec *fleet.BundleSpec, source fetch.Source, synced *fileSet) (dirs []string) {
	if synced.chart(folderOf(source)) != nil {
		return []string{folderOf(source)}
	}
	if synced == nil || b.opts.Existing == nil {
		return nil
	}
	existing, _ := b.opts.Existing(b.name) // the synced files were read from it
	if existing == nil {
		return nil
	}
	for _, earlier := range chartSources(&existing.Spec) {
		if earlier.Repo == source.Repo && earlier.Chart == source.Chart && !slices.Contains(chartSources(spec), earlier) {
			dirs = append(dirs, folderOf(earlier))
		}
	}
	return dirs
}

// folderOf returns where a Bundle stores a chart from outside its folder.
func folderOf(source fetch.Source) string {
	return path.Clean(render.FetchedFolder(&fleet.HelmOptions{Chart: source.Chart, Repo: source.Repo, Version: source.Version}))
}

// versionOf returns "" if the files are no chart.
func versionOf(files []content.File) string {
	metadata, err := readChartMetadata(fileSetOf(files).data[chartFile])
	if err != nil {
		return ""
	}
	return metadata.Version
}

// higherDependency returns the downloaded archive of a dependency, or the stored one if that is higher.
func (b *builder) higherDependency(ctx context.Context, parent chartDir, dependency *chart.Dependency, archive []byte) ([]byte, error) {
	offered, err := packagedMetadata(archive)
	if err != nil || exactVersion(dependency.Version) != nil {
		return archive, err
	}
	synced, refusal := b.syncedFiles(ctx)
	field := "the version of dependency " + dependency.Name
	if errors.Is(refusal, ErrFilesUnavailable) {
		return nil, unknownVersion(field, refusal)
	}
	files := synced.chart(parent.dest)
	for _, file := range files {
		stored := storedSubchart(file)
		if stored == nil || stored.Name != dependency.Name || !versionrange.MovesDown(stored.Version, offered.Version, dependency.Version) {
			continue
		}
		if declaresDependency(files, dependency, stored.Version) {
			return file.Data, b.keepVersion(stored.Version, offered.Version, dependency.Version, field, refusal)
		}
	}
	return archive, nil
}

// keepVersion warns that a stored chart is used. If refusal forbids that, it returns an error instead.
func (b *builder) keepVersion(stored, offered, wanted, field string, refusal error) error {
	cause := fmt.Sprintf("the repository does not offer version %s, and a range never moves down: publish it or a higher one, "+
		"or to downgrade to %s, set %s to %q", stored, offered, field, versionrange.Without(wanted, stored))
	if refusal != nil {
		return requestError{fmt.Errorf("%s; no stored copy is used, because %w", cause, refusal)}
	}
	about := diagnostic.Diagnostic{Kind: diagnostic.StoredChart}
	b.warnings = append(b.warnings, about.Errorf("%s: the Bundle's stored copy of a chart is used, because %s", b.source(), cause))
	return nil
}
