{{/*
matchLabels of a Deployment: dict "root", "name" (of the Deployment), "default" (labels for a new one). Selectors are
immutable and upstream Fleet's differ from ours, so an existing one is kept. Pod labels must include the result.
*/}}
{{- define "fleet.matchLabels" -}}
{{- $labels := get (default dict .root.Values.deploymentSelectors) .name -}}
{{- if not $labels -}}
{{- $live := lookup "apps/v1" "Deployment" .root.Release.Namespace .name -}}
{{- $labels = (($live.spec).selector).matchLabels -}}
{{- end -}}
{{- toYaml (default .default $labels) -}}
{{- end -}}
