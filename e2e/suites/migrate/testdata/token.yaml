# A registration token as upstream stores it.
apiVersion: fleet.cattle.io/v1alpha1
kind: ClusterRegistrationToken
metadata:
  name: join
  namespace: [[.Workspace]]
spec: {ttl: 24h}
status: {secretName: join}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: join-[[uid "join"]]
  namespace: [[.Workspace]]
  [[.Owner "cluster-group-token" "ClusterRegistrationToken" "join"]]
---
apiVersion: v1
kind: Secret
metadata:
  name: join-[[uid "join"]]-token
  namespace: [[.Workspace]]
  annotations: {kubernetes.io/service-account.name: join-[[uid "join"]]}
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: join-[[uid "join"]]-role
  namespace: [[.Workspace]]
  [[.Owner "cluster-group-token" "ClusterRegistrationToken" "join"]]
rules: [{apiGroups: [fleet.cattle.io], resources: [clusterregistrations], verbs: [create]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: join-[[uid "join"]]-to-role
  namespace: [[.Workspace]]
  [[.Owner "cluster-group-token" "ClusterRegistrationToken" "join"]]
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: join-[[uid "join"]]-role}
subjects:
  - {kind: ServiceAccount, name: join-[[uid "join"]], namespace: [[.Workspace]]}
---
# Before 0.16, the account can read every Secret in the registration namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: join-[[uid "join"]]-creds
  namespace: cattle-fleet-clusters-system
  [[.Owner "cluster-group-token" "ClusterRegistrationToken" "join"]]
rules: [{apiGroups: [""], resources: [secrets], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: join-[[uid "join"]]-creds
  namespace: cattle-fleet-clusters-system
  [[.Owner "cluster-group-token" "ClusterRegistrationToken" "join"]]
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: join-[[uid "join"]]-creds}
subjects:
  - {kind: ServiceAccount, name: join-[[uid "join"]], namespace: [[.Workspace]]}
