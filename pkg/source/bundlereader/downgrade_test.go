package bundlereader

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/content"
)

// offer makes a version the only one of the repository.
func (r *failingRepo) offer(t *testing.T, version string) {
	archive := packApp(t, version)
	r.fail(func(w http.ResponseWriter, request *http.Request) {
		if strings.HasSuffix(request.URL.Path, "/index.yaml") {
			answer(http.StatusOK, "entries: {app: [{version: "+version+", urls: [app.tgz]}]}")(w, request)
			return
		}
		_, _ = w.Write(archive)
	})
}

func storedVersions(t *testing.T, bundle *fleet.Bundle) (versions []string) {
	for _, file := range filesOf(t, bundle) {
		if strings.HasPrefix(file.Name, chartsDir) && strings.HasSuffix(file.Name, chartFile) {
			versions = append(versions, versionOf([]content.File{{Name: chartFile, Data: file.Data}}))
		} else if metadata := storedSubchart(file); metadata != nil {
			versions = append(versions, metadata.Version)
		}
	}
	return versions
}

func TestARangeKeepsTheStoredChartInsteadOfMovingDown(t *testing.T) {
	for name, folder := range map[string]func(repo, version string) tree{
		"helm.version": func(repo, version string) tree {
			return tree{"fleet.yaml": fmt.Sprintf("helm: {chart: app, repo: %q, version: %q}", repo, version)}
		},
		"dependency": func(repo, version string) tree {
			return tree{chartFile: chartYAML("parent", "1.0.0") + fmt.Sprintf("\ndependencies: [{name: app, repository: %q, version: %q}]", repo, version)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			repo := newFailingRepo(t)
			repo.offer(t, "1.5.0")
			stored := readOne(t, folder(repo.URL, "1.x"), Options{})
			opts := afterSyncOf(t, stored)
			opts.Existing = func(string) (*fleet.Bundle, error) { return stored, nil }
			for _, test := range []struct{ offered, path, wanted, want, advice string }{
				{"1.4.0", "", "1.x", "1.5.0", `"1.x, !=1.5.0"`},
				{"1.4.0", "", "^1.2", "1.5.0", `"^1.2, !=1.5.0"`},
				{"1.4.0", "", "1.x, !=1.5.0", "1.4.0", ""},
				{"1.4.0", "", "1.4.0", "1.4.0", ""},
				{"1.4.0", "/other", "1.x", "1.4.0", ""},
				{"1.5.0", "", "1.x", "1.5.0", ""},
				{"1.6.0", "", "1.x", "1.6.0", ""},
			} {
				repo.offer(t, test.offered)
				result := read(t, folder(repo.URL+test.path, test.wanted), opts)
				require.Empty(t, result.Errors, test)
				assert.Equal(t, []string{test.want}, storedVersions(t, result.Bundles[0]), test)
				warnings := strings.Join(result.Warnings, "")
				assert.Contains(t, warnings, test.advice, test)
				assert.Equal(t, test.advice != "", strings.Contains(warnings, "a range never moves down"), test)
			}

			repo.offer(t, "1.4.0")
			applied := Options{Existing: opts.Existing, ReplacedFiles: opts.SyncedFiles}
			assert.Equal(t, []string{"1.5.0"}, storedVersions(t, read(t, folder(repo.URL, "1.x"), applied).Bundles[0]), "fleet apply")

			opts.SyncedFiles = func(context.Context, string) ([]content.File, error) { return nil, ErrFilesUnavailable }
			result := read(t, folder(repo.URL, "1.x"), opts)
			assert.ErrorContains(t, errors.Join(result.Errors...), "wait, or set an exact version")
			assert.True(t, result.DownloadFailed, "it is retried")
			assert.Empty(t, read(t, folder(repo.URL, "1.4.0"), opts).Errors, "the advice works")

			repo.offer(t, "1.6.0")
			opts.SyncedFiles = func(context.Context, string) ([]content.File, error) {
				return filesOf(t, stored), errors.New("it was edited")
			}
			assert.Empty(t, read(t, folder(repo.URL, "1.x"), opts).Errors, "a higher version needs no stored copy")
			repo.offer(t, "1.4.0")
			assert.ErrorContains(t, errors.Join(read(t, folder(repo.URL, "1.x"), opts).Errors...), "no stored copy is used, because it was edited")
		})
	}
}

// A Bundle stores a vendored archive like a downloaded one, so deleting it looks the same as a version that was withdrawn.
func TestDeletingAVendoredDependencyDoesNotDowngradeIt(t *testing.T) {
	repo := newFailingRepo(t)
	folder := func(version string) tree {
		return tree{chartFile: chartYAML("parent", "1.0.0") + fmt.Sprintf("\ndependencies: [{name: app, repository: %q, version: %q}]", repo.URL, version)}
	}
	vendored := folder("1.x")
	vendored["charts/app-1.5.0.tgz"] = string(packApp(t, "1.5.0"))
	opts := afterSyncOf(t, readOne(t, vendored, Options{}))

	repo.offer(t, "1.6.0")
	assert.Equal(t, []string{"1.6.0"}, storedVersions(t, readOne(t, folder("1.x"), opts)))

	repo.offer(t, "1.4.0")
	result := read(t, folder("1.x"), opts)
	require.Empty(t, result.Errors)
	assert.Equal(t, []string{"1.5.0"}, storedVersions(t, result.Bundles[0]))
	require.Len(t, result.Warnings, 1)
	assert.Contains(t, result.Warnings[0], "the repository does not offer version 1.5.0")
	_, advised, _ := strings.Cut(result.Warnings[0], "set the version of dependency app to ")
	assert.Equal(t, []string{"1.4.0"}, storedVersions(t, readOne(t, folder(strings.Trim(advised, `"`)), opts)))
}

func TestFleetYAMLCannotSetADigest(t *testing.T) {
	result := read(t, tree{"fleet.yaml": "helm: {chart: app, digest: 'sha256:ab'}"}, Options{})
	assert.ErrorContains(t, errors.Join(result.Errors...), "helm.digest is an internal key and cannot be set: add @sha256:DIGEST")
}
