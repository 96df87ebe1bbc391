package fanout

import "github.com/rancher/fleet/e2e/bench"

// Report is the content of the JSON file.
type Report struct {
	bench.Head
	Cells []Cell `json:"cells"`
}

// Cell is one combination of options, and its runs, each on a new hub.
type Cell struct {
	Clusters int                     `json:"clusters"`
	Bundles  int                     `json:"bundles"`
	Runs     []Run                   `json:"runs"`
	Figures  map[string]bench.Spread `json:"figures"`
}

// NewCell puts runs together.
func NewCell(clusters, bundles int, runs []Run) Cell {
	return Cell{Clusters: clusters, Bundles: bundles, Runs: runs, Figures: bench.Figures(figures, runs)}
}
