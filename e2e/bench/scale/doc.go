// Package scale measures one hub with thousands of simulated agents: they register, deploy and update bundles, and reconnect
// after the API server or the gateway restarts.
//
// # An overloaded hub
//
// scripts/bench scale --overload uses 1,000 clusters to cause the overload of a much larger hub. It needs root, uses the gateway, and
// deploys enough bundles for 17,000 BundleDeployments, which is more writes than the controller remembers. Compare the repeated creates,
// the update's requests and conflicts, and the time and the lists after each restart.
//
// When three quarters are deployed, a cgroup limits the API server to 0.35 cores (--apiserver-cores) for the rest of the run. A relay also
// resets the controller's connections once, so that it has to list again. At this size, the CPU limit alone would not cause that list.
//
// On a slow machine, the idle load alone can use up that limit. The controller may then lose its Lease, and the idle phase includes delayed
// work. Raise --apiserver-cores, or compare each phase's most frequent responses instead of the figures that subtract the idle load. Those
// are omitted if they are negative.
//
// When you run it:
//   - The driver and the server that it connects to each need more than N file descriptors; check ulimit -Hn.
//   - --profile builds fleet with a profiler. It replaces bin/profiles with CPU and heap profiles of the controller, the gateway
//     and the API server, which costs CPU time. A heap profile is taken every 10 s. Each CPU profile covers 10 s, so merge them: go
//     tool pprof -top bin/profiles/1000-deploy-fleet-controller.*.cpu.
//
// # What limits the results
//
// Each BundleDeployment needs a create, a Content read and a status patch. The API server's time goes mainly to storage updates, decoding
// and garbage collection. Heartbeats, new watches and its periodic check of its cache add a load that grows with the number of clusters. A
// rollout that lasts more than five minutes also writes each Cluster's summary more than once.
//
// With large charts, the API server uses about 60% of the CPU time, and over a quarter of that for patches. During the commit, the
// controller's live heap is about half of its peak memory. Most of that is its caches, and about a fifth is plans and writes.
//
// A restarted API server fills its caches on the same two cores, while the gateway paces the agents. The controller's memory peaks then,
// because it lists every kind again. With 10,000 clusters, a single replica keeps its Lease. With several, the renew deadline is 25 seconds,
// and the server can take longer to answer, so the controller exits.
//
// # Measures that bench/RESULTS.md does not show
//
//   - Controller CPU per join or per BundleDeployment is all its CPU time in the phase, divided by N, or by N × bundles. Heartbeats are not
//     subtracted.
//   - Without the idle load, it is the same, minus the controller's cores in the idle phase times the phase's duration, or half of that for
//     joins. Work that continues into the idle phase makes it subtract too much.
//   - The idle CPU of all hub processes is that of the controller, the gateway, the API server, etcd and the controller manager.
//
// The simulated agents do not report which version of the agent's Deployment they run. Ten minutes after a cluster joins, the hub therefore
// reports its agent's upgrade as stalled, with one status write and one Event. Only runs that last that long include these writes. Real agents
// do not cause them.
package scale
