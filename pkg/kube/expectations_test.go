package kube_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	"github.com/rancher/fleet/pkg/kube"
)

func TestPendingCountsWritesUntilTheCacheHasReachedThem(t *testing.T) {
	for name, c := range map[string]struct {
		group, cacheVersion string
		after               time.Duration
		want                int
	}{
		"the watch is stalled":           {"team", "90", 4 * time.Minute, 2},
		"the first event has arrived":    {"team", "99", 0, 1},
		"a new list":                     {"team", "500", 0, 0},
		"a new list after a restore":     {"team", "40", 0, 0},
		"the cache never catches up":     {"team", "90", 6 * time.Minute, 0},
		"the cache's version is unknown": {"team", "", 0, 0},
		"another group":                  {"other", "90", 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				recent := kube.NewRecent[*corev1.Secret]()
				recent.Expect("team", "90", versioned("b", "100"), versioned("event-came-first", "90"))
				recent.Expect("team", "90", versioned("a", "99"))
				time.Sleep(c.after)
				assert.Equal(t, c.want, recent.Pending(c.group, c.cacheVersion))
			})
		})
	}
}

func TestALaterWriteDoesNotExtendAnEarlierOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recent := kube.NewRecent[*corev1.Secret]()
		for _, version := range []string{"2", "3"} {
			recent.Expect("team", "1", versioned("a", version))
			time.Sleep(3 * time.Minute)
		}
		assert.Equal(t, 1, recent.Pending("team", "1"))
	})
}
