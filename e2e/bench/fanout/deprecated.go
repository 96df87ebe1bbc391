package fanout

import (
	"strings"

	"github.com/rancher/fleet/e2e/bench"
)

// Markdown returns the results as a table.
//
// Deprecated: use bench.ResultsTable.
func (r Report) Markdown() string {
	var out strings.Builder
	bench.ResultsTable(&out, bench.Comparison{Benchmark: "fanout", Head: r.Header(), Results: r.Results()})
	return out.String()
}
