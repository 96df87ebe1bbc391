package bench

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
)

// Markdown writes the title and how the benchmark was run. others is the most cores that other programs used.
//
// Deprecated: use MethodTable.
func (h Head) Markdown(out io.Writer, title string, others float64) {
	fmt.Fprintf(out, "## %s\n\n", title)
	MethodTable(out, Comparison{Benchmark: title, Head: h, Results: []Result{{OtherLoad: others}}})
}

// Table begins a table under a title.
//
// Deprecated: use TableHeader.
func Table(out io.Writer, title string, columns ...string) {
	fmt.Fprintf(out, "\n### %s\n\n", title)
	TableHeader(out, columns...)
}

// LinesTable writes request counts under a title. per names their unit.
//
// Deprecated: use TableHeader and Row.
func LinesTable(out io.Writer, title, per string, lines []Line) {
	Table(out, title, "by", "verb", "resource", "per "+per, "of them failed")
	for _, line := range lines {
		Row(out, line.UserAgent, line.Verb, line.Resource, fmt.Sprintf("%.2f", line.Per), fmt.Sprint(line.Failed))
	}
}

// UpdateSection replaces a section of a file. It creates the file or the section if it is missing.
//
// Deprecated: use ReplaceSection.
func UpdateSection(path, name, text string) error {
	old, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	content, begin := string(old), "<!-- "+name+":begin -->"
	if !strings.Contains(content, begin) {
		content = strings.TrimLeft(strings.TrimRight(content, "\n")+"\n\n", "\n") + begin + "<!-- " + name + ":end -->\n"
	}
	if content, err = ReplaceSection(content, name, text); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return os.WriteFile(path, []byte(content), 0o644)
}
