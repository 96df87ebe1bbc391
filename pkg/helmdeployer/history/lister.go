package history

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
	"k8s.io/client-go/metadata"
)

// Lister lets concurrent callers of Newest share requests. Every first install lists all releases, which would otherwise take
// quadratic time on a new cluster.
type Lister struct {
	started atomic.Uint64
	// running guards the last successful request's number and result.
	running *semaphore.Weighted
	number  uint64
	entries []Entry
}

// NewLister returns a Lister for one cluster.
func NewLister() *Lister { return &Lister{running: semaphore.NewWeighted(1)} }

// Newest returns the result of a request that started after the call, so it is never stale. Do not modify it.
func (l *Lister) Newest(ctx context.Context, client metadata.Interface) ([]Entry, error) {
	before := l.started.Load()
	if err := l.running.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer l.running.Release(1)
	if l.number <= before {
		number := l.started.Add(1)
		entries, err := Newest(ctx, client)
		if err != nil {
			return nil, err
		}
		l.number, l.entries = number, entries
	}
	return l.entries, nil
}
