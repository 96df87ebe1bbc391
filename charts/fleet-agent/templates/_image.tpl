{{/* The agent's repository. A mirror replaces its registry, unless it is asked or known to have the image under the
prefixed name or the former default: an upgrade must not change the repository of an agent that is already deployed. */}}
{{- define "fleet-agent.repository" -}}
{{- $repository := .Values.image.repository -}}
{{- with regexReplaceAll `^https?://|/+$` (default "" ((.Values.global).cattle).systemDefaultRegistry) "" -}}
{{- $prefixed := printf "%s/%s" . $repository -}}
{{- $usePrefix := eq (toString $.Values.prefixRegistry) "true" -}}
{{- $path := regexReplaceAll `^([^/]*[.:][^/]*|localhost)/` $repository "" -}}
{{- $formerDefault := printf "%s/rancher/%s" . $path -}}
{{- $replaced := printf "%s/%s:" . $path -}}
{{- if ne $path $repository -}}
{{- range dig "spec" "template" "spec" "containers" list (lookup "apps/v1" "Deployment" $.Release.Namespace "fleet-agent") -}}
{{- if and (hasPrefix "localhost/" $repository) (contains (print "/rancher/" $path ":") .image) (not (hasPrefix $replaced .image)) -}}
{{- $prefixed = $formerDefault -}}
{{- $usePrefix = true -}}
{{- else if kindIs "invalid" $.Values.prefixRegistry -}}
{{- $usePrefix = or $usePrefix (hasPrefix (print $prefixed ":") .image) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if $usePrefix -}}
{{- $repository = $prefixed -}}
{{- else if not (hasPrefix (print . "/") $repository) -}}
{{- $repository = printf "%s/%s" . $path -}}
{{- end -}}
{{- end -}}
{{- $repository -}}
{{- end -}}

{{- define "fleet-agent.image" -}}
{{ include "fleet-agent.repository" . }}:{{ .Values.image.tag }}
{{- end -}}
