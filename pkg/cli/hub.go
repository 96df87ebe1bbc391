package cli

import (
	"time"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/explain"
	"github.com/rancher/fleet/pkg/overview"
)

// hubState is what a hub knows of its clusters, as far as the person who asks may read it.
type hubState struct {
	clusters []fleet.Cluster
	// beats are the times of the last heartbeats, by the cluster's namespace.
	beats map[string]time.Time
	// requests are those that concern a cluster, by its workspace and name, as far as the person may read them.
	requests map[string][]*fleet.ClusterRegistration
}

func hubStateOf(s overview.Snapshot) hubState {
	state := hubState{clusters: s.Clusters, requests: explain.RequestsByCluster(s.Clusters, s.Registrations), beats: map[string]time.Time{}}
	for _, lease := range s.Heartbeats {
		if lease.Spec.RenewTime != nil {
			state.beats[lease.Namespace] = lease.Spec.RenewTime.Time
		}
	}
	return state
}
