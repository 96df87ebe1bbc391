// Package toollog captures what Helm and kustomize print. They write to the process's log and standard error, and the text can
// come from a pull request.
package toollog

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
)

// maxEntries limits the entries of one Collect, whose caller shows fewer and counts the rest. maxLines and maxStderr limit the
// lines and bytes of standard error.
const maxEntries, maxLines, maxStderr = 1000, 20, 1 << 20

// capture is the state of the process.
var capture struct {
	// running is held for reading while a tool runs, and for writing while one must run alone.
	running sync.RWMutex

	mu      sync.Mutex
	users   int
	restore func() error
	stderr  *os.File
	// written counts all log entries, and entries has the first ones since it was reset.
	written int
	entries []string
}

type recorder struct{}

func (recorder) Write(entry []byte) (int, error) {
	capture.mu.Lock()
	defer capture.mu.Unlock()
	capture.written++
	if text := strings.TrimSpace(string(entry)); len(capture.entries) < maxEntries && !slices.Contains(capture.entries, text) {
		capture.entries = append(capture.entries, text)
	}
	return len(entry), nil
}

// Session is one user of the redirection.
type Session struct {
	// start is the position in the file that replaces standard error.
	start int64
}

// Start redirects the standard logger and os.Stderr until Stop is called. Writers that were taken from os.Stderr before still
// reach the terminal.
func Start() (Session, error) {
	capture.running.Lock()
	defer capture.running.Unlock()
	if capture.users == 0 {
		file, err := os.CreateTemp("", "fleet-stderr-")
		if err != nil {
			return Session{}, fmt.Errorf("capturing the output of Helm and kustomize: %w", err)
		}
		stderr, writer, flags := os.Stderr, log.Writer(), log.Flags()
		os.Stderr, capture.stderr = file, file
		log.SetOutput(recorder{})
		log.SetFlags(0)
		capture.restore = func() error {
			os.Stderr = stderr
			log.SetOutput(writer)
			log.SetFlags(flags)
			return errors.Join(file.Close(), os.Remove(file.Name()))
		}
	}
	capture.users++
	start, _ := capture.stderr.Seek(0, io.SeekCurrent) // otherwise Stderr starts earlier
	return Session{start}, nil
}

// Stop must be called once.
func (Session) Stop() error {
	capture.running.Lock()
	defer capture.running.Unlock()
	if capture.users--; capture.users > 0 {
		return nil
	}
	return capture.restore()
}

func takeEntries() (entries []string) {
	capture.mu.Lock()
	defer capture.mu.Unlock()
	entries, capture.entries = capture.entries, nil
	return entries
}

func written() int {
	capture.mu.Lock()
	defer capture.mu.Unlock()
	return capture.written
}

// Discard runs a tool whose log does not matter. Calls must not be nested.
func Discard(run func()) {
	capture.running.RLock()
	defer capture.running.RUnlock()
	run()
}

// Collect runs a tool and returns what it logged. An entry does not name its goroutine, so if there was any, run is called a
// second time, alone.
func Collect(run func()) []string {
	before := written()
	Discard(run)
	if written() == before {
		return nil
	}
	capture.running.Lock()
	defer capture.running.Unlock()
	takeEntries()
	run()
	return takeEntries()
}

// Stderr returns the distinct lines that were written to standard error since Start.
func (s Session) Stderr() []string {
	capture.running.Lock()
	defer capture.running.Unlock()
	text, _ := io.ReadAll(io.NewSectionReader(capture.stderr, s.start, maxStderr)) // what was read is enough
	lines := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	slices.Sort(lines)
	lines = slices.Compact(lines)
	if more := len(lines) - maxLines; more > 0 {
		return append(lines[:maxLines], fmt.Sprintf("and %d more", more))
	}
	return lines
}
