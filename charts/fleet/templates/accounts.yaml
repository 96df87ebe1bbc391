{{- /*
The two namespaces in which the controller may make accounts and mint tokens: cluster-wide, the verb for tokens would be
cluster-admin. They outlive the release, as registered clusters do. One that exists and is not this release's (a controller
made it, or another chart) is used as it is: Helm would refuse to take it over.
*/}}
{{- /* Upstream's cleanup container still runs during an upgrade, and deletes managed namespaces that have no Cluster. */}}
{{- $upstream := false }}
{{- range dig "spec" "template" "spec" "containers" list (lookup "apps/v1" "Deployment" .Release.Namespace "fleet-controller") }}
{{- $upstream = or $upstream (eq .name "fleet-cleanup") }}
{{- end }}
{{- range list (include "fleet.registrationNamespace" .) (include "fleet.agentsNamespace" .) }}
{{- $live := lookup "v1" "Namespace" "" . }}
{{- $marks := default dict ($live.metadata).annotations }}
{{- $owner := printf "%v/%v" (get $marks "meta.helm.sh/release-namespace") (get $marks "meta.helm.sh/release-name") }}
{{- if or (not $live) (eq $owner (printf "%s/%s" $.Release.Namespace $.Release.Name)) }}
---
apiVersion: v1
kind: Namespace
metadata:
  name: {{ . }}
  {{- if and (not $upstream) (eq . (include "fleet.agentsNamespace" $)) }}
  # Rancher treats it as a system namespace by this label. It knows the other one by name.
  labels:
    fleet.cattle.io/managed: "true"
  {{- end }}
  annotations:
    helm.sh/resource-policy: keep
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fleet-controller-mint
  namespace: {{ . }}
rules:
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [create, update, patch]
  - apiGroups: [""]
    resources: [serviceaccounts/token]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fleet-controller-mint
  namespace: {{ . }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: fleet-controller-mint
subjects:
  - kind: ServiceAccount
    name: fleet-controller
    namespace: {{ $.Release.Namespace }}
{{- end }}
---
# By this account the hub proves that policy fleet-registration is in force: it may ask for a registration, and is nobody
# whom a token belongs to.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: fleet-provenance-probe
  namespace: {{ include "fleet.registrationNamespace" . }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fleet-provenance-probe
  namespace: {{ include "fleet.registrationNamespace" . }}
rules:
  - apiGroups: [fleet.cattle.io]
    resources: [clusterregistrations]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fleet-provenance-probe
  namespace: {{ include "fleet.registrationNamespace" . }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: fleet-provenance-probe
subjects:
  - kind: ServiceAccount
    name: fleet-provenance-probe
    namespace: {{ include "fleet.registrationNamespace" . }}
