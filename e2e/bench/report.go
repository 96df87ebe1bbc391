package bench

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
)

// QuietMachine is how many cores may be busy with other things in figures that are to be trusted.
const QuietMachine = 0.1

// Head is what every report begins with.
type Head struct {
	Date    time.Time `json:"date"`
	Command string    `json:"command"`
	Machine Machine   `json:"machine"`
	// Baseline is the report of the commit that was measured for comparison.
	Baseline json.RawMessage `json:"baseline,omitempty"`
}

// Header returns the head of the report that embeds it.
func (h Head) Header() Head { return h }

// Report is the content of a benchmark's JSON file.
type Report interface {
	Header() Head
	Results() []Result
}

// Warning says that the figures of a run are not those of this machine; it is empty where they are.
func Warning(others float64) string {
	if others <= QuietMachine {
		return ""
	}
	return fmt.Sprintf("WARNING: other programs kept %.2f cores busy meanwhile, more than %.1f: rates and durations are unreliable, request counts are mostly unaffected",
		others, QuietMachine)
}

// TableHeader begins a table.
func TableHeader(out io.Writer, columns ...string) {
	Row(out, columns...)
	fmt.Fprintln(out, strings.Repeat("|---", len(columns))+"|")
}

// Row is a line of a table.
func Row(out io.Writer, cells ...string) {
	fmt.Fprintf(out, "| %s |\n", strings.Join(cells, " | "))
}

// Text is the median, with the lowest and the highest of several runs in brackets.
func (s Spread) Text(runs int) string {
	if runs < 2 {
		return Number(s.Median)
	}
	return fmt.Sprintf("%s (%s–%s)", Number(s.Median), Number(s.Min), Number(s.Max))
}

// Number has three digits that say something.
func Number(f float64) string {
	switch {
	case f == 0:
		return "0"
	case f >= 100:
		return fmt.Sprintf("%.0f", f)
	case f >= 10:
		return fmt.Sprintf("%.1f", f)
	case f >= 1:
		return fmt.Sprintf("%.2f", f)
	default:
		return fmt.Sprintf("%.3f", f)
	}
}
