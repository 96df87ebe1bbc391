{{/* Not empty if the gitjob Deployment has a controller to run. */}}
{{- define "fleet.gitjob.enabled" -}}
{{- if or (ne (toString (.Values.gitops).enabled) "false") (ne (toString (.Values.helmops).enabled) "false") -}}
true
{{- end -}}
{{- end -}}

{{/* controller.replicas=0 installs the chart without any Pod. */}}
{{- define "fleet.gitjob.replicas" -}}
{{- if eq (include "fleet.count" (list (.Values.controller).replicas 1)) "0" -}}
0
{{- else -}}
{{ include "fleet.count" (list (.Values.gitjob).replicas 1) }}
{{- end -}}
{{- end -}}

{{- define "fleet.gitjob.labels" -}}
{{- $own := merge (dict "app" "gitjob" "fleet.cattle.io/shard-id" (default "" (.shard).id)) (include "fleet.shardLabel" . | fromYaml) -}}
{{- toYaml (merge $own (deepCopy (default dict (.Values.extraLabels).gitjob))) -}}
{{- end -}}

{{- define "fleet.gitjob.args" -}}
- gitjob
{{- range include "fleet.sharedArgs" . | fromJsonArray }}
- {{ . }}
{{- end }}
{{- range list "gitops" "helmops" "metrics" }}
{{- if eq (toString (default dict (index $.Values .)).enabled) "false" }}
- --disable-{{ . }}
{{- end }}
{{- end }}
{{- if eq (toString .Values.insecureSkipHostKeyChecks) "true" }}
- --insecure-skip-host-key-checks
{{- end }}
{{- with .Values.gitClientTimeout }}
- --git-client-timeout={{ . }}
{{- end }}
{{- with (.Values.gitjob).syncTimeout }}
- --sync-timeout={{ . }}
{{- end }}
{{- with (.Values.gitjob).maxRepoSize }}
- --max-repo-size={{ . }}
{{- end }}
{{- with (.Values.gitjob).maxRepoFiles }}
- --max-repo-files={{ int . }}
{{- end }}
{{- if eq (toString .Values.debug) "true" }}
- --debug
- --debug-level={{ int .Values.debugLevel }}
{{- end }}
{{- end -}}
