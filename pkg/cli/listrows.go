package cli

import (
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// rowLister is a list command that prints one row R for each object T. It keeps only the rows in memory.
type rowLister[T, R any] struct {
	kind   kind
	plural string
	// pageSize is zero for the default.
	pageSize int64
	rowOf    func(*T) R
	sort     func([]R)
	print    func(out io.Writer, rows []R, namespace string, now time.Time) error
}

func (l rowLister[T, R]) run(c *cli.Context) error {
	if err := checkFlags(c); err != nil {
		return err
	}
	h, err := connect(c)
	if err != nil {
		return err
	}
	var rows []R
	namespace, err := h.listed(c, func(namespace string) error {
		rows = nil
		return notServed(each(c.Context, h, l.kind, namespace, metav1.ListOptions{Limit: l.pageSize}, func(obj *T) error {
			rows = append(rows, l.rowOf(obj))
			return nil
		}))
	})
	if err != nil {
		return fmt.Errorf("listing %s: %w", l.plural, err)
	}
	l.sort(rows)
	if len(rows) == 0 {
		h.noteMissing(c, namespace)
	}
	return present(c, newItems(rows), func(out io.Writer) error { return l.print(out, rows, namespace, time.Now()) })
}
