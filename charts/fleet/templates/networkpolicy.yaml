{{- /*
The policy of an older agent allows all traffic in its namespace, and that of the upgraded agent only its own. If this
namespace denies by default, the hub would be cut off. So it keeps what it had, until a user deletes this policy.
*/}}
{{- $name := "fleet-allow-all" }}
{{- $wasAllowed := false }}
{{- $denied := list }}
{{- range (lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace "").items }}
{{- if or (.spec.podSelector).matchLabels (.spec.podSelector).matchExpressions }}
{{- else if has .metadata.name (list "default-allow-all" $name) }}
{{- $wasAllowed = true }}
{{- else }}
{{- $denied = concat $denied (default list .spec.policyTypes) }}
{{- end }}
{{- end }}
{{- if and $wasAllowed $denied }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  annotations:
    # After a rollback or a reinstall, the agent's policy no longer covers the hub.
    helm.sh/resource-policy: keep
    kubernetes.io/description: Keeps the hub connected in a namespace that denies by default. Delete it once your own policies allow the hub's traffic.
spec:
  podSelector: {}
  {{- range $denied | uniq | sortAlpha }}
  {{ lower . }}:
    - {}
  {{- end }}
  policyTypes: {{ $denied | uniq | sortAlpha | toJson }}
{{- end }}
