# The Bundle by which Rancher up to 2.11 keeps its system agent: objects as plain JSON, in files that are called YAML.
apiVersion: fleet.cattle.io/v1alpha1
kind: Bundle
metadata:
  name: {{ .Name }}
  namespace: {{ .Cluster.Workspace }}
spec:
  defaultNamespace: cattle-system
  correctDrift: {enabled: true}
  helm: {takeOwnership: true}
  resources: {{ json .Files }}
  targets:
  - clusterName: {{ .Cluster.Name }}
    clusterSelector:
      matchExpressions:
      - {key: provisioning.cattle.io/unmanaged-system-agent, operator: DoesNotExist}
