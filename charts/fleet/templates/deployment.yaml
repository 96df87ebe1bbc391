{{- range include "fleet.shards" . | fromJsonArray }}
{{- with set (omit $) "shard" . }}
{{- $selector := include "fleet.matchLabels" (dict "root" $ "name" (print "fleet-controller" .shard.suffix) "default" (include "fleet.selectorLabels" . | fromYaml)) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: fleet-controller{{ .shard.suffix }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "fleet.podLabels" . | nindent 4 }}
  {{- with (.Values.extraAnnotations).fleetController }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  replicas: {{ include "fleet.count" (list (.Values.controller).replicas 1) }}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        {{- merge (fromYaml $selector) (include "fleet.podLabels" . | fromYaml) | toYaml | nindent 8 }}
      {{- with (.Values.extraAnnotations).fleetController }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: fleet-controller
      {{- include "fleet.podSettings" . | trim | nindent 6 }}
      containers:
        - {{ include "fleet.container" . | nindent 10 | trim }}
{{- end }}
{{- end }}
