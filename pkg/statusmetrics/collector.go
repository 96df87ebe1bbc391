// Package statusmetrics exports the status that GitRepos and HelmOps have in common, under upstream Fleet's metric names.
package statusmetrics

import (
	"github.com/prometheus/client_golang/prometheus"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// Object is a GitRepo or HelmOp: its label values and its status.
type Object struct {
	Labels []string
	Status *fleet.StatusBase
}

type gauge struct {
	name, help string
	value      int
}

func gaugesOf(s *fleet.StatusBase) []gauge {
	counts := s.ResourceCounts
	return []gauge{
		{"desired_ready_clusters", "Targeted clusters.", s.DesiredReadyClusters},
		{"ready_clusters", "Clusters on which all bundles are ready.", s.ReadyClusters},
		{"resources_desired_ready", "Resources that should be ready.", counts.DesiredReady},
		{"resources_missing", "Resources that are missing.", counts.Missing},
		{"resources_modified", "Resources that have drifted.", counts.Modified},
		{"resources_not_ready", "Resources that are not ready.", counts.NotReady},
		{"resources_orphaned", "Resources that are no longer part of a bundle.", counts.Orphaned},
		{"resources_ready", "Resources that are ready.", counts.Ready},
		{"resources_unknown", "Resources in an unknown state.", counts.Unknown},
		{"resources_wait_applied", "Resources that are waiting to be applied.", counts.WaitApplied},
	}
}

type collector struct {
	descriptions []*prometheus.Desc
	list         func() []Object
}

// NewCollector exports fleet_<kind>_* gauges. It calls list on every scrape, so deleted objects leave no series behind.
func NewCollector(kind string, labels []string, list func() []Object) prometheus.Collector {
	c := &collector{list: list}
	for _, g := range gaugesOf(&fleet.StatusBase{}) {
		c.descriptions = append(c.descriptions, prometheus.NewDesc(prometheus.BuildFQName("fleet", kind, g.name), g.help, labels, nil))
	}
	return c
}

func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, description := range c.descriptions {
		out <- description
	}
}

func (c *collector) Collect(out chan<- prometheus.Metric) {
	for _, object := range c.list() {
		for i, g := range gaugesOf(object.Status) {
			out <- prometheus.MustNewConstMetric(c.descriptions[i], prometheus.GaugeValue, float64(g.value), object.Labels...)
		}
	}
}
