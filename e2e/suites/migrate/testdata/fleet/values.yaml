# Upstream's values. The tests also pass this file to our chart.
image: {repository: rancher/fleet, tag: dev, imagePullPolicy: IfNotPresent}
agentImage: {repository: rancher/fleet-agent, tag: dev, imagePullPolicy: IfNotPresent}
apiServerURL: ""
apiServerCA: ""
agentTLSMode: system-store
agentCheckinInterval: 15m
garbageCollectionInterval: 15m
ignoreClusterRegistrationLabels: false
clusterEnqueueDelay: 120s
noProxy: 127.0.0.0/8,.svc
gitClientTimeout: 30s
bootstrap: {enabled: true, namespace: fleet-local, agentNamespace: "", localAgentDisabled: false, clusterLabels: {}, repo: "", secret: "", branch: master, paths: ""}
global: {cattle: {imagePullSecrets: [], systemDefaultRegistry: ""}}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
resources: {fleetCleanup: {}, fleetAgentmanagement: {}, helmops: {}}
insecureSkipHostKeyChecks: false
additionalKnownHosts: []
gitops: {enabled: true, syncPeriod: 2h}
metrics: {enabled: true}
debug: false
debugLevel: 0
propagateDebugSettingsToAgents: true
disableSecurityContext: false
migrations: {clusterRegistrationCleanup: true, gitrepoJobsCleanup: true, gitrepoHelmURLRegexMigration: true}
leaderElection: {leaseDuration: 30s, retryPeriod: 10s, renewDeadline: 25s}
controller:
  replicas: 1
  registrationTokenTTL: {required: false}
  reconciler:
    workers: {gitrepo: "50", bundle: "50", bundledeployment: "50", cluster: "50", clustergroup: "50", imagescan: "50", schedule: "50", content: "50"}
gitjob: {replicas: 1}
helmops: {enabled: true, replicas: 1}
imagescan: {enabled: false}
agent:
  replicas: 1
  reconciler: {workers: {bundledeployment: "50", drift: "50"}}
  leaderElection: {leaseDuration: 30s, retryPeriod: 10s, renewDeadline: 25s}
extraEnv: [{name: EXPERIMENTAL_SCHEDULES, value: "true"}]
extraLabels: {helmops: {team: a}}
extraAnnotations: {helmops: {team: a}}
shards: [{id: east, nodeSelector: {zone: east}}]
