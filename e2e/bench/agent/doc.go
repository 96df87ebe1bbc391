// Package agent measures a real agent: how soon its cluster is registered, how soon a bundle is applied and Ready, how
// much memory it needs with few and many releases, and what it asks of hub and cluster while nothing changes. Hub, cluster
// and agent are processes of this machine.
//
// It imports the bench package, the stage, the lab and the product's API types.
//
// # The end of a soak
//
// Eleven real agents share one control plane. A bundle of one ConfigMap is changed without stages, and then with a soak of 30 s on ten of
// them.
//
//   - end of a soak → production: From the end of the soak's time until the hub writes the BundleDeployment of the eleventh cluster, by the
//     audit log.
//   - writes for each canary's check: Writes of the ten canaries' BundleDeployments after that end, divided by ten.
//   - requests for each cluster, without stages: Requests for BundleDeployments and Contents during the first change, except watches,
//     divided by eleven.
//
// # One agent
//
// One cluster with its own control plane and the lab's limits joins by manager-initiated registration. Its agent is a process with the
// chart's permissions and settings. After its own bundle it gets --timed bundles of one ConfigMap in sequence, then the rest of --releases
// concurrently.
//
//   - Cluster → registered: From the create of the kubeconfig Secret until the Cluster is Registered; one sample per run.
//   - bundle → applied, → Ready: From the create of the Bundle until its object exists, and until the Bundle is Ready, checked every 10 ms.
//   - RSS, peak: With that many releases besides the agent's own, after 10 s without writes on hub or cluster.
//   - requests at rest: The agent's requests per minute in both audit logs during --rest (2 minutes), after 10 s without writes. Heartbeat
//     and election Leases and clusters/status are counted separately. A watch counts when it starts.
//
// --scenario measures load instead, and is stored as agent-load, or as lifecycle, agent-requests, agent-pods or agent-metrics for those
// scenarios alone:
//
//   - releases: 500 Bundles, each a chart of a ServiceAccount, Secret, ConfigMap and Service in one of 10 namespaces, from the first create
//     until all are Ready.
//   - lifecycle: Installs 200 of those, upgrades them, and deletes them; the last step ends when no release Secret is left. It repeats that
//     on a new hub and cluster with 20 releases of a chart that has those objects 25 times. Private memory is sampled as in kustomization.
//     Its targets need --baseline c279fbde.
//   - requests: Does the same with 100 small releases in one namespace. It then adds 150 CRDs without objects and 2,000 ConfigMaps, and
//     uninstalls 20 releases of one ConfigMap together. The agent's requests are those to the hub and the cluster, without Leases. Its CPU
//     time excludes the render processes. The targets for that need --baseline 77aa7be3.
//   - charts: Installs 60 of those and 11 generated charts with 0.3 to 4 MB of CRDs each (16 MB in total), then upgrades the 11
//     concurrently. Peak RSS covers the installs too.
//   - pods: Upgrades a Deployment from one Pod to 1,000, which the agent lists and watches. RSS and peak are compared with those before,
//     each after 30 s without writes.
//   - metrics: Installs 200 small Bundles, and upgrades them with a test of one metric each, which a stand-in for Prometheus answers.
//     RSS after the third sample of each is compared with that of the idle agent before the upgrade.
//   - kustomization: Installs one kustomization of 4 MB: ten CRDs with 1,500 fields each. The private memory (RssAnon) of the agent and its
//     children is added up every 10 ms.
//
// After each step, the driver waits until the hub has written nothing for 7 s. That wait is not timed, but its requests are counted.
//
// With a scenario, --profile replaces bin/profiles with profiles of the agent, the controller and both API servers. It leaves out the
// render processes. Each file is named after the number of Bundles, the step and the process: go tool pprof -top
// bin/profiles/200-install-fleet-agent.*.cpu.
//
//   - hub requests, cluster requests per Bundle: All requests in that API server's audit log, divided by the number of Bundles: those of
//     the controllers, the agent and Kubernetes' own components such as the garbage collector, including reads, discovery, watches and
//     failures. The driver's requests (such as the delete of the Bundle), Leases and access reviews are excluded. The output and the JSON
//     file list them by client, verb and resource. Each Bundle that lifecycle deletes has two revisions. Bundles that change together share
//     some reads, so a single one needs more.
//   - watches of the idle agent: Its open watches on the hub and the cluster after the upgrade.
//
// # What limits the results
//
// In an install, the two API servers use more CPU time than the agent and the controller together. Besides the release, it costs a
// BundleRevision, a read of the BundleDeployment before Helm runs, and the agent's deployment record. The agent's profile is flat:
// garbage collection, converting YAML, and decoding the API server's answers are its largest parts. About three quarters of an idle agent's RSS are pages of its binary, which includes
// Helm and the clients of all Kubernetes API groups.
package agent
