package clientconfig

import (
	"net/http"
	"sync"
	"time"
)

// An API server closes a watch whose buffer of 10 to 100 events is full, which is common during a large rollout. Listing again
// would add to its load, and leave the cache outdated for up to a minute. A watch is therefore resumed if the server closes it
// during a burst of events, and accepts the next one within resumeWindow. Restoring etcd takes longer than that.
const (
	resumeWindow = 3 * time.Second
	// minBurstBytes is about one full buffer.
	minBurstBytes = 32 << 10
)

// burst counts the bytes that a watch has delivered since its last pause of resumeWindow.
type burst struct {
	bytes    int
	lastRead time.Time
}

func (b *burst) add(bytes int) {
	if time.Since(b.lastRead) >= resumeWindow {
		b.bytes = 0
	}
	b.bytes, b.lastRead = b.bytes+bytes, time.Now()
}

// pendingResumes has the deadlines of the watches that were closed during a burst.
type pendingResumes struct {
	mu        sync.Mutex
	deadlines map[collection]time.Time
}

// collection identifies the objects that a list or a watch asks for.
type collection struct{ path, labelSelector, fieldSelector string }

func collectionOf(req *http.Request) collection {
	query := req.URL.Query()
	return collection{req.URL.Path, query.Get("labelSelector"), query.Get("fieldSelector")}
}

// add returns false if another watch of the collection is pending, because the two could not be told apart.
func (p *pendingResumes) add(c collection) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, pending := p.deadlines[c]; pending {
		return false
	}
	if p.deadlines == nil {
		p.deadlines = map[collection]time.Time{}
	}
	p.deadlines[c] = time.Now().Add(resumeWindow)
	return true
}

func (p *pendingResumes) take(c collection) (deadline time.Time, pending bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	deadline, pending = p.deadlines[c]
	delete(p.deadlines, c)
	return deadline, pending
}
