package fetch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/repo"
	"sigs.k8s.io/yaml"

	"github.com/rancher/fleet/pkg/userfile"
)

// lookUp finds a chart in the index of a repository.
func lookUp(ctx context.Context, data []byte, source Source) (*repo.ChartVersion, error) {
	if err := parsing.Acquire(ctx, int64(len(data))); err != nil {
		return nil, err
	}
	defer parsing.Release(int64(len(data)))
	index, err := parseIndex(data, source.Chart)
	if errors.Is(err, userfile.ErrTooLarge) {
		return nil, fmt.Errorf("the index of the repository: %w", err)
	}
	if err != nil {
		// The response is not quoted: it may be another server's secret.
		return nil, errors.New("the index of the repository cannot be read: is this the address of a Helm repository?")
	}
	found, err := index.Get(source.Chart, source.Version)
	if err != nil {
		return nil, fmt.Errorf("the index of the repository: %w", err)
	}
	return found, nil
}

// parseIndex reads the usable entries of one chart. Helm's own parser only reads from disk.
func parseIndex(data []byte, name string) (*repo.IndexFile, error) {
	budget := userfile.Budget{LargeDocuments: true}
	err := budget.Check(data)
	if err == nil && !json.Valid(data) {
		data, err = yaml.YAMLToJSON(data)
	}
	if err != nil {
		return nil, err
	}
	var file struct {
		Entries map[string]json.RawMessage `json:"entries"`
	}
	if err := json.Unmarshal(data, &file); err != nil {
		return nil, err
	}
	var entries []json.RawMessage
	if listed, found := file.Entries[name]; found {
		if err := json.Unmarshal(listed, &entries); err != nil {
			return nil, err
		}
	}
	index := repo.NewIndexFile()
	for _, raw := range entries {
		var entry struct {
			Version string   `json:"version"`
			URLs    []string `json:"urls"`
			Digest  string   `json:"digest"`
		}
		if (userfile.Document{JSON: raw}).Unmarshal(&entry) == nil && entry.Version != "" {
			metadata := &chart.Metadata{Name: name, Version: entry.Version}
			index.Entries[name] = append(index.Entries[name], &repo.ChartVersion{Metadata: metadata, URLs: entry.URLs, Digest: entry.Digest})
		}
	}
	index.SortEntries()
	return index, nil
}
