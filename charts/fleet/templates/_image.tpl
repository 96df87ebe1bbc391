{{/* The mirror of all images, without a scheme and with a trailing slash; empty if there is none. */}}
{{- define "fleet.registry" -}}
{{- with ((.Values.global).cattle).systemDefaultRegistry -}}
{{ regexReplaceAll `^https?://|/+$` . "" }}/
{{- end -}}
{{- end -}}

{{/* An image: dict "root" the chart's context, "image" a value with repository and tag. A mirror replaces its registry.
An upgrade must not change a repository in a mirror, so the hub keeps a name that an earlier release gave it there,
also if the mirror has a new address. */}}
{{- define "fleet.image" -}}
{{- $mirror := include "fleet.registry" .root -}}
{{- $repository := .image.repository -}}
{{- $path := regexReplaceAll `^([^/]*[.:][^/]*|localhost)/` $repository "" -}}
{{- if and $mirror (ne $path $repository) -}}
{{- $namespace := .root.Release.Namespace -}}
{{- $config := dig "data" "config" "" (lookup "v1" "ConfigMap" $namespace "fleet-controller") | fromYaml -}}
{{- $deployed := print " " (default "" $config.agentImage) -}}
{{- range dig "spec" "template" "spec" "containers" list (lookup "apps/v1" "Deployment" $namespace "fleet-controller") -}}
{{- $deployed = print $deployed " " .image -}}
{{- else -}}
{{- /* A restore has only the ConfigMap. */ -}}
{{- $deployed = print $deployed (replace "-agent:" ":" $deployed) -}}
{{- end -}}
{{- $usesPrefix := eq (toString .root.Values.prefixRegistry) "true" -}}
{{- if kindIs "invalid" .root.Values.prefixRegistry -}}
{{- $usesPrefix = contains (print " " $mirror $repository ":") $deployed -}}
{{- end -}}
{{- /* The path of this mirror, or of the previous one, may itself end in /rancher. */ -}}
{{- $previousMirror := default "" $config.systemDefaultRegistry -}}
{{- $hasNewName := or (contains (print " " $mirror $path ":") $deployed) (contains (print " " $previousMirror $path ":") $deployed) -}}
{{- /* Upstream Fleet has no heartbeats. Its repository has its own images, so a switch must leave it. */ -}}
{{- $hadFormerDefault := and $config.agentHeartbeatInterval (contains (print "/rancher/" $path ":") $deployed) (not $hasNewName) -}}
{{- if and (hasPrefix "localhost/" $repository) $hadFormerDefault -}}
{{- $repository = print "rancher/" $path -}}
{{- else if not $usesPrefix -}}
{{- $repository = ternary (trimPrefix $mirror $repository) $path (hasPrefix $mirror $repository) -}}
{{- end -}}
{{- end -}}
{{ $mirror }}{{ $repository }}:{{ .image.tag }}
{{- end -}}
