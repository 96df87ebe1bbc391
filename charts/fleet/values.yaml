# Values of the hub. Durations are Go durations such as 90s, 15m or 2160h, or the integer 0.
# Unknown values are ignored. "void" marks a value that is accepted so that existing configurations install
# unchanged, and that does nothing; "void yet" one that is checked and passed on already, and that nothing acts on in this
# version.

# Image of the controller. The tag is also the version for which the configuration is meant.
image:
  repository: rancher/fleet
  tag: dev
  imagePullPolicy: IfNotPresent

# Image of the agents on registered clusters.
agentImage:
  repository: rancher/fleet-agent
  tag: dev
  imagePullPolicy: IfNotPresent

# Address at which agents reach this cluster's API server, such as https://hub.example.com:6443. May be empty at first;
# a cluster whose own secret names no address then waits until there is one.
apiServerURL: ""

# CA of that address, as PEM text. Empty where the system's roots know it.
apiServerCA: ""

# strict: agents trust apiServerCA alone. system-store: they trust the system's roots and apiServerCA.
agentTLSMode: system-store

# How often an agent writes status.agent of its Cluster.
agentCheckinInterval: 15m

# How often an agent renews its Lease. A cluster that stays silent for three intervals shows as not connected.
agentHeartbeatInterval: 60s

# How often an agent looks for Helm releases whose bundle is gone.
garbageCollectionInterval: 15m

# true drops the labels that an agent brings when it registers.
ignoreClusterRegistrationLabels: false

# true, false or null. false makes no agent bundles: agents then stay as they were installed. null is true.
manageAgent: null

# Rendered where other programs look for them (an environment variable, and two keys of the configuration), void
# otherwise.
clusterEnqueueDelay: null
webhookReceiverURL: ""
githubURLPrefix: ""

# Proxy for the controller's outgoing requests, and what bypasses it. A URL with a password stands in clear text in the
# Deployment: set HTTP_PROXY, HTTPS_PROXY and NO_PROXY by extraEnv instead, with a secretKeyRef.
proxy: ""
noProxy: 127.0.0.0/8,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,.svc,.cluster.local

# CA of an https proxy, as PEM text; the system's roots hold beside it. It says nothing of the servers behind the proxy.
proxyCACert: ""

# Time limit for looking up a branch or tag on a Git server.
gitClientTimeout: 30s

# The hub registers itself as cluster "local". Not with Rancher, which makes that Cluster itself.
bootstrap:
  # false makes no local cluster, and none of the rights that it takes.
  enabled: true
  # Workspace of the local cluster. Empty or "-" makes none.
  namespace: fleet-local
  # Namespace of the local cluster's agent. Empty is the release's own.
  agentNamespace: ""
  # true keeps the Cluster, but runs no agent for it.
  localAgentDisabled: false
  # Labels of the local Cluster, beside name=local.
  clusterLabels: {}
  # A GitRepo that is made in the local workspace: its URL, the secret to read it with, a branch, and comma separated
  # paths.
  repo: ""
  secret: ""
  branch: master
  paths: ""

# Credentials that the hub gives to agents.
agentCredential:
  # Lifetime for clusters that the hub can import anew, and for those that only their agent can bring back.
  lifetime: 2160h
  agentInitiatedLifetime: 8760h
  # When the API server grants less than 30 days to the agent of the second kind. secret: it gets a credential without
  # an end instead. renewOnly: it gets what was granted.
  onShortLifetime: secret

# Registration requests.
registration:
  # true grants only to agents that bring a key of their own.
  requireIdentity: false
  # true gives a new Cluster those labels of its agent that its token lists (spec.allowedLabels), and none where it has no
  # such list. false: where it has none, all but the reserved ones.
  strictLabels: false
  # How long a request that leads to nothing is kept: one that is not granted, or whose credential nobody can fetch.
  ttlUngranted: 24h
  # How many requests that lead to nothing are kept of one token. What comes beyond that goes after a minute.
  maxUngranted: 500
  # How many requests a token grants that does not say it itself (spec.maxUses), 1 to 1000; 0 is no limit. It bounds what
  # a token that leaked can bring in. Tokens of the hub's own imports are not bounded by it.
  maxUses: 0

# Policies of the API server that hold agents, and whoever asks for registration, to what is theirs. They are installed
# where the API server has such policies (Kubernetes 1.30). Without them the hub trusts registration requests less: see
# docs/registration.md.
admissionPolicies:
  enabled: true

# Shares of the API server's work for heartbeats and for requests for registration, so that neither waits for the rest.
flowControl:
  enabled: true

# How a change for all agents, such as a new version, goes out.
agentUpgrade:
  # A label selector of the Clusters that come first; null: none do.
  canary: null
  # How many clusters may be upgrading at once: a number or a percentage.
  maxUnavailable: 10%
  # How long the agents of those that come first are watched before the others follow.
  soak: 2m

# What a deleted Cluster leaves on the cluster itself: keep what bundles deployed, or remove it first. A Cluster's
# spec.onDelete goes before it.
clusterOnDelete: keep
# How long a deleted Cluster waits until what is to be removed is; it goes then in any case, and the rest stays.
clusterOnDeleteTimeout: 5m

# How many clusters a targeting change may uninstall a bundle from without confirmation: a number or a percentage; null is
# unlimited. A Bundle's rolloutStrategy.maxRemoved overrides it.
maxRemoved: null

global:
  cattle:
    # Names of Secrets in the release's namespace, as a list of {name: …}: for the controller's own image, and for
    # agents that are not told otherwise.
    imagePullSecrets: []
    # Registry to put before every image.
    systemDefaultRegistry: ""

# Where pods run. Linux nodes are always selected, and the taint cattle.io/os=linux:NoSchedule always tolerated.
# The local cluster's agent gets the same tolerations.
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""

# limits and requests hold for every container; a key named like a container (fleetController, gitjob) replaces them for it,
# and {} there means none. fleetCleanup, fleetAgentmanagement and helmops are void: we have no such containers.
resources: {}

# Labels and annotations for a Deployment and its pods, by Deployment: fleetController, gitjob. Others are void. The labels
# that the chart sets itself cannot be changed.
extraLabels:
  fleetController: {}
extraAnnotations:
  fleetController: {}

# Environment variables for the controller and gitjob, as in a pod. One that the chart sets too replaces the chart's.
extraEnv: []

# Metrics on port 8080, with Service monitoring-fleet-controller, and on port 8081 with Service monitoring-gitjob.
metrics:
  enabled: true

# true has the controller say more in its log; debugLevel how much more: 0 to 9.
debug: false
debugLevel: 0
# With debug: agents get the same settings.
propagateDebugSettingsToAgents: true
# true leaves out the pods' security contexts: the controller's, and with the two settings above the agents' too.
disableSecurityContext: false

# Leader election among the controller's replicas.
leaderElection:
  leaseDuration: 30s
  retryPeriod: 10s
  renewDeadline: 25s

controller:
  # How many controllers there are, of which one works. 0 where it runs by other means; gitjob then has no Pods either.
  replicas: 1
  registrationTokenTTL:
    # true refuses ClusterRegistrationTokens without a TTL.
    required: false
  reconciler:
    # How many objects of a kind are worked on at once.
    workers:
      gitrepo: "50"
      bundle: "50"
      bundledeployment: "50"
      cluster: "50"
      clustergroup: "50"
      # Void yet.
      imagescan: "50"
      # Void yet.
      schedule: "50"
      content: "50"

# The agents on registered clusters.
agent:
  # Less than 1 is 1: without an agent no cluster could register.
  replicas: 1
  reconciler:
    # How many bundles an agent handles at once.
    workers:
      bundledeployment: "50"
      # Void yet: drift is handled by the same workers.
      drift: "50"
  # Leader election among an agent's replicas.
  leaderElection:
    leaseDuration: 30s
    retryPeriod: 10s
    renewDeadline: 25s

gitops:
  # false stops reconciling GitRepos and receiving webhooks. Their Bundles stay.
  enabled: true
  # Void: GitRepos need no periodic resync.
  syncPeriod: 2h

helmops:
  # false stops reconciling HelmOps. Their Bundles stay.
  enabled: true
  # Void: the HelmOp controller runs in the gitjob Deployment.
  replicas: 1

# The Deployment that reads Git and Helm repositories. It exists if gitops or helmops is enabled.
gitjob:
  # One replica syncs; all of them receive webhooks.
  replicas: 1
  # Limit for the uncompressed size of a commit, including submodules.
  maxRepoSize: 1Gi
  # Limit for the files and directories of a commit.
  maxRepoFiles: 100000
  # Time limit for each of downloading a commit, building its Bundles and storing them.
  syncTimeout: 5m

# true accepts any SSH host key, unless a GitRepo's Secret has known_hosts.
insecureSkipHostKeyChecks: false
# known_hosts lines, in addition to those for GitHub, GitLab, Bitbucket and Azure DevOps.
additionalKnownHosts: []

# Void: there is no such Deployment, Job or container.
imagescan:
  enabled: false
shards: []
migrations:
  clusterRegistrationCleanup: true
  gitrepoJobsCleanup: true
  gitrepoHelmURLRegexMigration: true
