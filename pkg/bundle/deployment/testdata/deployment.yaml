metadata:
  finalizers:
  - fleet.cattle.io/bundle-deployment-finalizer
  labels:
    fleet.cattle.io/bundle-name: app
    fleet.cattle.io/bundle-namespace: ws
    fleet.cattle.io/cluster: edge
    fleet.cattle.io/cluster-namespace: ws
    fleet.cattle.io/commit: abc
    fleet.cattle.io/content-name: s-new
    fleet.cattle.io/managed: "true"
    fleet.cattle.io/repo-name: repo
    team: blue
  name: app
  namespace: cluster-ws-edge-0123456789ab
spec:
  correctDrift:
    enabled: true
  dependsOn:
  - name: base
  deploymentID: s-new:2
  downstreamResourcesGeneration: 7
  options:
    correctDrift:
      enabled: true
    defaultNamespace: app
    helm:
      chart: chart
      takeOwnership: true
    namespaceLabels:
      a: b
  stagedDeploymentID: s-new:2
  stagedOptions:
    correctDrift:
      enabled: true
    defaultNamespace: app
    helm:
      chart: chart
      takeOwnership: true
    namespaceLabels:
      a: b
  valuesHash: 09347efebe031f33487b95d3d6e88f28f68f37dd517f162bc3a653c9b1d098b4
status:
  display: {}
  resourceCounts:
    desiredReady: 0
    missing: 0
    modified: 0
    notReady: 0
    orphaned: 0
    ready: 0
    unknown: 0
    waitApplied: 0
