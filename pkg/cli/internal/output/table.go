package output

import (
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/mattn/go-runewidth"
)

const (
	columnGap = 3
	// minMessageWidth is the narrowest column in which a message is cut or wrapped.
	minMessageWidth = 40
	// maxMessageLines limits a message below its row, if messages are cut.
	maxMessageLines = 2
	// continuationIndent starts each line of a row after the first.
	continuationIndent = "  "
	cutNotice          = "Use -o wide to see whole messages."
)

// messageHeaders are the columns whose text needs no label if it is printed below its row.
var messageHeaders = []string{"MESSAGE", "DETAIL", "DETAILS", "FOUND", "NOTE", "SUBJECT", "WAITING FOR"}

// Table aligns rows whose cells are separated by tabs, and fits them to a terminal. Only the last column may hold a
// message. A line without tabs, such as a heading, starts a new set of columns.
func Table(out io.Writer, rows func(io.Writer)) error {
	terminal := terminalOf(out)
	width := terminal.Width()
	if width == 0 {
		table := tabwriter.NewWriter(out, 0, 8, columnGap, ' ', 0)
		rows(table)
		return table.Flush()
	}
	var text strings.Builder
	rows(Redirect(out, &text))
	fitted := fittedTable{width: width, cutsMessages: terminal.cutsMessages}
	fitted.addText(text.String())
	_, err := io.WriteString(out, fitted.text.String())
	return err
}

// WrapCell breaks the last cell of a row into lines. On a terminal it returns one line, which Table wraps.
func WrapCell(table io.Writer, text string, width int) []string {
	if terminalOf(table).Width() > 0 {
		return []string{text}
	}
	return Wrap(text, width)
}

// SplitRows returns the header and the rows of a printed list, each with all its lines.
func SplitRows(table string) []string {
	var rows []string
	for line := range strings.Lines(table) {
		if len(rows) > 0 && strings.HasPrefix(line, continuationIndent) {
			rows[len(rows)-1] += line
		} else {
			rows = append(rows, line)
		}
	}
	return rows
}

// fittedTable collects the lines of a table for a terminal.
type fittedTable struct {
	width        int
	cutsMessages bool

	text   strings.Builder
	hasCut bool
}

// layout is how consecutive rows share a line.
type layout struct {
	// header is nil if the rows have none.
	header []string
	// widths are those of the leading columns that fit in one line. They never include the last column.
	widths []int
	// room is the width that remains for the last column.
	room int
	// movesMessages is set if a message that is wider than room is printed below its row.
	movesMessages bool
}

func (t *fittedTable) addText(text string) {
	var rows [][]string
	for line := range strings.Lines(text) {
		cells := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(rows) > 0 && len(cells) != len(rows[0]) {
			t.addRows(rows)
			rows = nil
		}
		if len(cells) == 1 {
			t.addParagraph(cells[0])
		} else {
			rows = append(rows, cells)
		}
	}
	if len(rows) > 0 {
		t.addRows(rows)
	}
	if t.hasCut {
		t.addParagraph("")
		t.addParagraph(cutNotice)
	}
}

func (t *fittedTable) addRows(rows [][]string) {
	l := t.layoutOf(rows)
	if l.header != nil {
		line := l.align(l.header)
		if last := lastCell(l.header); runewidth.StringWidth(last) <= l.room {
			line += last
		}
		t.addLine(line)
		rows = rows[1:]
	}
	for _, row := range rows {
		t.addRow(l, row)
	}
}

func (t *fittedTable) layoutOf(rows [][]string) layout {
	l := layout{room: t.width}
	if isHeader(rows[0]) {
		l.header = rows[0]
	}
	for column := range len(rows[0]) - 1 {
		width := 0
		for _, row := range rows {
			width = max(width, runewidth.StringWidth(row[column]))
		}
		if column > 0 && width > l.room {
			l.room = 0
			break
		}
		l.widths = append(l.widths, width)
		l.room -= width + columnGap
	}
	if l.header != nil && runewidth.StringWidth(lastCell(l.header)) > l.room {
		l.room = 0
	}
	l.movesMessages = l.room <= 0 || slices.ContainsFunc(rows, func(row []string) bool { return !t.isReadable(lastCell(row), l.room) })
	return l
}

// isReadable reports whether a column is wide enough for a message. A cut that hides most of it probably hides the cause.
func (t *fittedTable) isReadable(message string, room int) bool {
	if room < minMessageWidth {
		return runewidth.StringWidth(message) <= room
	}
	lines := wrapToColumns(message, room)
	if slices.ContainsFunc(lines, func(line string) bool { return runewidth.StringWidth(line) > room }) {
		return false
	}
	return !t.cutsMessages || 2*runewidth.StringWidth(cutToColumns(message, room)) >= runewidth.StringWidth(message)
}

func (t *fittedTable) addRow(l layout, row []string) {
	start, message := l.align(row), lastCell(row)
	fits := l.room > 0 && runewidth.StringWidth(message) <= l.room
	followsOthers := t.cutsMessages && message != "-" // an overview is easier to scan if all messages start in one column
	if !l.movesMessages || (fits && !followsOthers) {
		for _, line := range t.messageLines(message, l.room, 1) {
			t.addLine(start + line)
			start = strings.Repeat(" ", t.width-l.room)
		}
		return
	}
	if strings.TrimSpace(start) != "" { // otherwise the row continues the previous one
		t.addLine(start)
	}
	t.addMovedCells(l, row)
}

// addMovedCells prints the cells that do not fit in the first line of their row.
func (t *fittedTable) addMovedCells(l layout, row []string) {
	var fields []string
	var message string
	for column := len(l.widths); column < len(row); column++ {
		isMessage := column == len(row)-1 && (l.header == nil || slices.Contains(messageHeaders, l.header[column]))
		switch cell := row[column]; {
		case cell == "" || cell == "-":
		case isMessage:
			message = cell
		case l.header == nil:
			fields = append(fields, cell)
		default:
			fields = append(fields, l.header[column]+": "+cell)
		}
	}
	indent := indentOf(row[0]) + continuationIndent
	room := t.width - len(indent)
	if len(fields) > 0 {
		for _, line := range fill(fields, strings.Repeat(" ", columnGap), room, runewidth.StringWidth) {
			t.addParagraph(indent + line)
		}
	}
	if message != "" {
		for _, line := range t.messageLines(message, room, maxMessageLines) {
			t.addLine(indent + line)
		}
	}
}

// messageLines wraps a message. maxLines applies only if messages are cut.
func (t *fittedTable) messageLines(message string, room, maxLines int) []string {
	lines := wrapToColumns(message, room)
	if !t.cutsMessages {
		return lines
	}
	if last := maxLines - 1; len(lines) > maxLines {
		lines[last] = strings.Join(lines[last:], " ")
		lines = lines[:maxLines]
	}
	for i, line := range lines {
		lines[i] = cutToColumns(line, room)
		t.hasCut = t.hasCut || lines[i] != line
	}
	return lines
}

// addParagraph wraps a line that has no columns.
func (t *fittedTable) addParagraph(text string) {
	if runewidth.StringWidth(text) <= t.width {
		t.addLine(text)
		return
	}
	indent := indentOf(text)
	hanging := indent + continuationIndent
	for _, line := range wrapToColumns(strings.TrimSpace(text), t.width-len(hanging)) {
		t.addLine(indent + line)
		indent = hanging
	}
}

func (t *fittedTable) addLine(line string) {
	t.text.WriteString(strings.TrimRight(line, " ") + "\n")
}

// align pads the leading cells of a row.
func (l layout) align(row []string) string {
	var line strings.Builder
	for column, width := range l.widths {
		line.WriteString(runewidth.FillRight(row[column], width+columnGap))
	}
	return line.String()
}

// isHeader reports whether every cell is a title in capital letters.
func isHeader(row []string) bool {
	return !slices.ContainsFunc(row, func(cell string) bool { return cell != strings.ToUpper(cell) || cell == strings.ToLower(cell) })
}

func lastCell(row []string) string { return row[len(row)-1] }

func indentOf(text string) string { return text[:len(text)-len(strings.TrimLeft(text, " "))] }
