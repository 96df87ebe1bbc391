package cli

import (
	"encoding/json"
	"regexp"
	"strings"

	"github.com/rancher/fleet/pkg/safetext"
	"github.com/rancher/fleet/pkg/summary"
)

// Bounds of what is shown of a text that somebody else wrote, in characters.
const (
	maxWord     = 64
	maxName     = 253
	maxSentence = 512
	maxError    = 4096
)

// printable is what may be shown on a terminal of a text that an agent, or who writes to a hub, chose freely.
func printable(text string, max int) string { return safetext.ForTerminal(text, max) }

// shortened is printable for messages: it keeps the cause of a long one.
func shortened(message string, limit int) string {
	return printable(safetext.Shorten(message, limit), limit)
}

// headline is shortened for the message of a Ready condition.
func headline(message string, limit int) string {
	return summary.Headline(printable(message, len(message)), limit)
}

// printableLines keeps the line breaks of joined errors.
func printableLines(text string, limit int) string {
	lines := strings.Split(safetext.Shorten(text, limit), "\n")
	for i, line := range lines {
		lines[i] = printable(line, limit)
	}
	return strings.Join(lines, "\n")
}

// The fields of caBundleKeys hold base64, which cannot be decoded once it is shortened.
var (
	caBundleKeys = map[string]bool{"caBundle": true, "helmOpCABundle": true}
	base64Text   = regexp.MustCompile(`^[A-Za-z0-9+/=]+$`)
)

// shown makes all text in a JSON value safe for a terminal, each in one line.
func shown(value any) any {
	switch v := value.(type) {
	case string:
		return shortened(strings.ReplaceAll(strings.TrimRight(v, "\n"), "\n", "; "), maxError)
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, below := range v {
			if text, _ := below.(string); !caBundleKeys[key] || !base64Text.MatchString(text) {
				below = shown(below)
			}
			out[printable(key, maxError)] = below
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, below := range v {
			out[i] = shown(below)
		}
		return out
	}
	return value
}

// forEyes returns a copy of value with all text made safe for a terminal.
func forEyes[T any](value T) (T, error) {
	var out T
	encoded, err := json.Marshal(value)
	if err != nil {
		return out, err
	}
	var decoded any
	if err := json.Unmarshal(encoded, &decoded); err != nil {
		return out, err
	}
	if encoded, err = json.Marshal(shown(decoded)); err != nil {
		return out, err
	}
	return out, json.Unmarshal(encoded, &out)
}
