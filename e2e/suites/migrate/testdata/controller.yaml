# What upstream's controller creates when it starts.
apiVersion: v1
kind: Namespace
metadata: {name: cattle-fleet-clusters-system}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: fleet-controller-bootstrap-token
  namespace: cattle-fleet-system
  annotations: {kubernetes.io/service-account.name: fleet-controller-bootstrap}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: fleet-bundle-deployment}
rules:
  - {apiGroups: [fleet.cattle.io], resources: [bundledeployments], verbs: [get, list, watch]}
  - {apiGroups: [fleet.cattle.io], resources: [bundledeployments/status], verbs: [update, patch]}
  - {apiGroups: [""], resources: [secrets, configmaps], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: fleet-content}
rules: [{apiGroups: [fleet.cattle.io], resources: [contents], verbs: [get]}]
