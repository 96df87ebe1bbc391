// Package statusmetrics exports the status of each Fleet object under upstream Fleet's metric names. The collectors read
// a cache on every scrape, so deleted or changed objects leave no series behind.
package statusmetrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// Cache holds the objects of one kind.
type Cache[T metav1.Object] interface {
	List(namespace string, selector labels.Selector) ([]T, error)
}

// All lists every object of a cache.
func All[T metav1.Object](cache Cache[T]) func() []T {
	return func() []T {
		objects, _ := cache.List(metav1.NamespaceAll, labels.Everything()) // a cache cannot fail to list everything
		return objects
	}
}

// Owned lists the objects of one shard, so that a sum over all shards counts each once.
func Owned[T metav1.Object](cache Cache[T], owns func(metav1.Object) bool) func() []T {
	return func() []T { return slices.DeleteFunc(All(cache)(), func(obj T) bool { return !owns(obj) }) }
}

type gauge struct {
	name, help string
	value      int
}

// collector exports fleet_<kind>_* gauges.
type collector[T any] struct {
	kind   string
	labels []string
	// states, if set, adds fleet_<kind>_state with one series for each. The last label is then the object's state.
	states []string
	list   func() []T
	// sample returns an object's label values, and the same gauges for every object.
	sample func(T) ([]string, []gauge)

	gauges []*prometheus.Desc
	state  *prometheus.Desc
}

// describedBy takes the names of the gauges from an empty object.
func (c collector[T]) describedBy(empty T) prometheus.Collector {
	describe := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc(prometheus.BuildFQName("fleet", c.kind, name), help, c.labels, nil)
	}
	_, gauges := c.sample(empty)
	for _, g := range gauges {
		c.gauges = append(c.gauges, describe(g.name, g.help))
	}
	c.state = describe("state", "1 for the object's current state, 0 for the others.")
	return c
}

func (c collector[T]) Describe(out chan<- *prometheus.Desc) {
	for _, description := range c.gauges {
		out <- description
	}
	if len(c.states) > 0 {
		out <- c.state
	}
}

func (c collector[T]) Collect(out chan<- prometheus.Metric) {
	for _, object := range c.list() {
		values, gauges := c.sample(object)
		for i, g := range gauges {
			out <- prometheus.MustNewConstMetric(c.gauges[i], prometheus.GaugeValue, float64(g.value), values...)
		}
		last := len(values) - 1
		for _, state := range c.states {
			value := 0.0
			if state == values[last] {
				value = 1
			}
			out <- prometheus.MustNewConstMetric(c.state, prometheus.GaugeValue, value, append(values[:last:last], state)...)
		}
	}
}
