{{- if ne (toString (.Values.bootstrap).enabled) "false" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: fleet-controller-bootstrap
  namespace: {{ .Release.Namespace }}
---
# The account by which the hub installs its own agent. The agent deploys anything, so does whoever installs it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fleet-controller-bootstrap
rules:
  - apiGroups: ["*"]
    resources: ["*"]
    verbs: ["*"]
  - nonResourceURLs: ["*"]
    verbs: ["*"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fleet-controller-bootstrap
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: fleet-controller-bootstrap
subjects:
  - kind: ServiceAccount
    name: fleet-controller-bootstrap
    namespace: {{ .Release.Namespace }}
{{- /* Upstream Fleet's controller creates this Secret itself, and Helm refuses to adopt it. */}}
{{- $live := lookup "v1" "Secret" .Release.Namespace "fleet-controller-bootstrap-token" }}
{{- if or (not $live) (hasKey (default dict $live.metadata.annotations) "meta.helm.sh/release-name") }}
---
# Kubernetes fills in the token. There is no data here, so that an upgrade leaves it alone.
apiVersion: v1
kind: Secret
metadata:
  name: fleet-controller-bootstrap-token
  namespace: {{ .Release.Namespace }}
  annotations:
    kubernetes.io/service-account.name: fleet-controller-bootstrap
type: kubernetes.io/service-account-token
{{- end }}
{{- end }}
