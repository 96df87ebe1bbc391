// Package join measures how fast clusters join: synthetic agents go through the handshake of an agent-initiated
// registration against a hub of the lab, each with its own key and its own connections, by the product's own code where
// that stands apart from a downstream API server.
//
// A join lasts from the first create of the ClusterRegistration to the first authenticated list of BundleDeployments.
// The package imports bench, stage, count and of the product what an agent is made of.
//
// # Method
//
// N simulated agents register with one token, concurrently or at --rate per second. Each has its own key, kube-system UID, client ID and
// two TLS connections, one for the token and one for the credential. They use the product's client, encryption, names, trust and polling
// code, but store nothing on a cluster and deploy nothing. Against a baseline that predates the current polling code, they poll and test
// their credential as its agent did.
//
// A join lasts from the first create of the ClusterRegistration to the first list of BundleDeployments with the credential. The agent then
// writes status.agent and renews its Lease. A run ends when all Clusters are Registered, no credential Secret is left, every agent Bundle
// exists and the hub is idle. Two joins warm up the hub first. -n 1 measures 20 joins (--singles) in sequence, each after 0.5 s without
// writes.
//
//   - joins per second: N divided by the time from the first create to the last authenticated list.
//
//   - hub writes up to the agent's Bundle: Hub writes without Contents, BundleDeployments and updates of that Bundle.
//
//   - hub reads, agent reads, agent writes: Requests for API resources by the hub and by the agents.
//
//   - watch events: Events that the API server sent to all watchers.
//
//   - busy afterwards: From the last heartbeat to the last hub write.
//
//   - steps: When joins reached each step, from the arrival of their request, by the audit log.
//
//   - --rtt delays each direction between agents and hub by half the round trip, and a new connection by a whole one. The controller has no
//     delay.
//
//   - --flood sends that many ClusterRegistrations per second during the joins, each with a new name, from another token of the workspace
//     that requires approval. At most 64 are in flight; the excess is dropped. Their creates are not counted, but the hub's writes about
//     them are. The results are stored as flood.
//
//   - --gateway repeats each run on a new hub whose agents connect through one replica of fleet gateway, and reports the ratio of the two
//     rates. The gateway shares the machine's cores. A baseline is measured only directly. The results are stored as gateway.
//
//   - --proof declares the Clusters before the joins, and repeats each run on a new hub where each Cluster has its own issuer and ES256 key.
//     It reports the ratio of the two medians. The hub has read all keys, and each agent has its proof, before the joins start. Both
//     runs also wait until Kubernetes' garbage collector watches Fleet's kinds. The results are stored as proof.
//
//   - --trace prints the steps and every request of the median join, which the JSON file also has.
//
//   - --cpuprofile FILE profiles the API server.
//
// # The writes of a join
//
// A single agent-initiated join causes 21 writes on the hub, not counting Leases, Events and the agent's own. The reference count
// of the agents' Content adds one at most every 5 seconds.
//
//   - 2 for the Cluster and its namespace, which the Fleet API requires.
//   - 2 for the namespace's default ServiceAccount and CA ConfigMap, which Kubernetes creates.
//   - 3 for the request account, its token and its RoleBinding, because each cluster has its own identity.
//   - 2 for the status Role and its binding. With one binding for all agents, only an admission policy would keep an agent from
//     patching other Clusters.
//   - 2 to create and delete the credential Secret, where released agents and upstream Fleet's read their credential.
//   - 2 as the token's Role gains and loses that Secret's name. Concurrent joins share these.
//   - 2 for the ClusterRegistration's status. The first records the credential, and the second its use, which retires the Secret
//     and older grants.
//   - 3 for the Cluster's status. The grant waits for the namespace, the agent's Bundle waits for Registered, and the summary
//     counts that Bundle.
//   - 3 for the agent's Bundle, its status and its BundleDeployment, through which the hub upgrades the agent.
//
// # What limits the results
//
// The API server saturates two cores. Joins get slower as the fleet grows, partly because it scans all RoleBindings of the workspace to
// authorize requests. The rate of 200 concurrent joins varies by a factor of up to two.
package join
