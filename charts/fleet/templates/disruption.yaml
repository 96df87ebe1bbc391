{{- /* With one pod a budget would only keep its node from being drained. */ -}}
{{- if gt (int (include "fleet.count" (list (.Values.controller).replicas 1))) 1 }}
{{- range include "fleet.shards" . | fromJsonArray }}
{{- with set (omit $) "shard" . }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: fleet-controller{{ .shard.suffix }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "fleet.podLabels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "fleet.selectorLabels" . | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}
