package helmdeployer

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"slices"
	"strings"
	"sync"

	"github.com/sirupsen/logrus"
	"helm.sh/helm/v3/pkg/release"

	"github.com/rancher/fleet/pkg/internal/runtime/lazyregexp"
	"github.com/rancher/fleet/pkg/internal/sources/sops"
	"github.com/rancher/fleet/pkg/internal/status/shortcause"
)

// generatedName matches the suffix that kustomize gives a generated Secret or ConfigMap, which is an unkeyed digest of its data.
var generatedName = lazyregexp.New(`(?m)^  name: \S+-([2456789bcdfghkmt]{10})$`)

// redactor hides the decrypted values of a release.
type redactor struct {
	decrypted bool
	secrets   sops.Secrets
	digests   []string
}

func redactorOf(revision *release.Release) (r redactor) {
	var stored [][]byte
	r.decrypted = json.Unmarshal([]byte(chartAnnotations(revision)[secretsAnnotation]), &stored) == nil
	for _, secret := range stored {
		r.secrets = append(r.secrets, string(secret))
	}
	if r.decrypted {
		r.addDigests(revision.Manifest)
	}
	return r
}

// addDigests is safe while the redactor protects an operation.
func (r *redactor) addDigests(manifest string) {
	running.mu.Lock()
	defer running.mu.Unlock()
	for _, match := range generatedName.FindAllStringSubmatch(manifest, -1) {
		if !slices.Contains(r.digests, match[1]) {
			r.digests = append(r.digests, match[1])
		}
	}
}

func (r redactor) withoutDigests(text string) string {
	for _, digest := range r.digests {
		text = strings.ReplaceAll(text, digest, sops.Hidden)
	}
	return text
}

func (r redactor) text(text string) string { return r.secrets.Redact(r.withoutDigests(text)) }

func (r redactor) error(err error) error {
	return redactedError{shortcause.With(err, r.text(shortcause.Of(err))), r.text(err.Error())}
}

// Decrypted reports whether the release has values from encrypted files.
func (r Release) Decrypted() bool { return r.redactor.decrypted }

// Redact hides the values that were decrypted for the release in a message about its objects.
func (r Release) Redact(message string) string { return r.redactor.text(message) }

// RedactError is Redact for an error, which can still be classified.
func (r Release) RedactError(err error) error {
	if !r.Decrypted() {
		return err
	}
	return r.redactor.error(err)
}

// RedactName is Redact for the name of an object. It hides only long values, and digests of values.
func (r Release) RedactName(name string) string {
	return r.redactor.secrets.RedactName(r.redactor.withoutDigests(name))
}

// redactedError can be classified like its cause.
type redactedError struct {
	cause   error
	message string
}

func (e redactedError) Error() string { return e.message }

func (e redactedError) Unwrap() error { return e.cause }

// running has the redactors of the operations in progress. It is global, because Helm writes to the process's logs.
var running runningRedactors

type runningRedactors struct {
	hookLogs sync.Once
	mu       sync.Mutex
	all      []*redactor
}

// protect hides the secrets in logs and progress messages. The caller defers the result, which hides them in its error or panic.
func (r *redactor) protect() func(*error) {
	if !r.decrypted {
		return func(*error) {}
	}
	running.hookLogs.Do(func() {
		logrus.AddHook(&running)
		log.SetOutput(redactingWriter{log.Writer()})
	})
	running.mu.Lock()
	defer running.mu.Unlock()
	running.all = append(running.all, r)
	return func(err *error) {
		running.mu.Lock()
		defer running.mu.Unlock()
		running.all = slices.DeleteFunc(running.all, func(other *redactor) bool { return other == r })
		if cause := recover(); cause != nil {
			panic(r.text(fmt.Sprint(cause)))
		}
		if *err != nil {
			*err = r.error(*err)
		}
	}
}

func (a *runningRedactors) text(text string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.all {
		text = r.text(text)
	}
	return text
}

// Levels implements logrus.Hook.
func (*runningRedactors) Levels() []logrus.Level { return logrus.AllLevels }

// Fire implements logrus.Hook.
func (a *runningRedactors) Fire(entry *logrus.Entry) error {
	entry.Message = a.text(entry.Message)
	return nil
}

type redactingWriter struct{ io.Writer }

func (w redactingWriter) Write(line []byte) (int, error) {
	_, err := io.WriteString(w.Writer, running.text(strings.TrimSuffix(string(line), "\n"))+"\n")
	return len(line), err
}
