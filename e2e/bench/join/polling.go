package join

import (
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/rancher/fleet/pkg/agent/pace"
	"github.com/rancher/fleet/pkg/agent/register"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// polling is the schedule of an agent that waits for its credential.
type polling interface {
	Pause(now time.Time) time.Duration
	ReadRegistration(now time.Time) bool
	Observe(*fleet.ClusterRegistration)
}

// pollingOf returns the real agent's schedule, or the earlier one for a baseline from before register.Polling.
func (o order) pollingOf(sent time.Time) polling {
	if o.fixedPolling {
		return &fixedPolling{poll: pace.Poll{First: pollFirst, Max: pollMax, Random: mathrand.Float64}, lastRead: time.Now()}
	}
	return register.NewPolling(register.Pace{}, mathrand.Float64, sent, time.Now())
}

// hasFixedPolling reports whether a baseline's source tree predates register.Polling.
func hasFixedPolling(source string) bool {
	_, err := os.Stat(filepath.Join(source, "pkg/agent/register/polling.go"))
	return source != "" && err != nil
}

// fixedPolling ignores how busy the hub is.
type fixedPolling struct {
	poll     pace.Poll
	lastRead time.Time
}

func (p *fixedPolling) Pause(time.Time) time.Duration { return p.poll.Next() }

func (p *fixedPolling) ReadRegistration(now time.Time) bool {
	due := now.Sub(p.lastRead) >= 3*time.Second
	if due {
		p.lastRead = now
	}
	return due
}

func (p *fixedPolling) Observe(*fleet.ClusterRegistration) {}
