# Upstream's agent and its workload. The lab runs our binary for any agent image.
apiVersion: v1
kind: Namespace
metadata:
  name: cattle-fleet-system
---
apiVersion: v1
kind: Namespace
metadata:
  name: shop
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: fleet-agent
  namespace: cattle-fleet-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fleet-agent-system-fleet-agent-role-binding
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects:
  - {kind: ServiceAccount, name: fleet-agent, namespace: cattle-fleet-system}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: fleet-agent
  namespace: cattle-fleet-system
data: {config: '{"clientID": "[[.Name]]", "agentTLSMode": "system-store"}'}
---
apiVersion: v1
kind: Secret
metadata:
  name: fleet-agent
  namespace: cattle-fleet-system
stringData:
  kubeconfig: [[kubeconfig (token .Namespace (print "request-old-" (uid "request-old"))) .Namespace]]
  clusterName: [[.Name]]
  clusterNamespace: [[.Workspace]]
  deploymentNamespace: [[.Namespace]]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: fleet-agent
  namespace: cattle-fleet-system
spec:
  selector: {matchLabels: {app: fleet-agent}}
  template:
    metadata: {labels: {app: fleet-agent}}
    spec:
      serviceAccountName: fleet-agent
      containers: [{name: fleet-agent, image: upstream, command: [fleetagent]}]
---
[[workload]]
