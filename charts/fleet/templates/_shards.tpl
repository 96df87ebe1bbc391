{{/* All shards as a JSON list, the default first. suffix ends the names of a shard's objects. Templates pass an entry to
the helpers as .shard, beside the chart's context. */}}
{{- define "fleet.shards" -}}
{{- $named := list -}}
{{- $ids := list -}}
{{- range $i, $shard := .Values.shards -}}
{{- $path := printf "shards[%d].id" $i -}}
{{- $id := include "fleet.labelValue" (list $path $shard.id) -}}
{{- if not (regexMatch "^[a-z0-9]([-a-z0-9]{0,27}[a-z0-9])?$" $id) -}}
{{- fail (printf "value %s is %q: use 1 to 29 lowercase letters, digits and inner hyphens" $path $id) -}}
{{- end -}}
{{- if not (has $id $ids) -}}
{{- $ids = append $ids $id -}}
{{- $nodes := dict -}}
{{- range $key, $value := $shard.nodeSelector -}}
{{- $_ := set $nodes $key (include "fleet.labelValue" (list (printf "shards[%d].nodeSelector.%s" $i $key) $value)) -}}
{{- end -}}
{{- $named = append $named (dict "id" $id "suffix" (print "-shard-" $id) "nodeSelector" $nodes "arg" (print "--shard-id=" $id)) -}}
{{- end -}}
{{- end -}}
{{- $default := dict "id" "" "suffix" "" -}}
{{- with $ids -}}
{{- $_ := set $default "arg" (print "--shards=" (join "," (sortAlpha .))) -}}
{{- end -}}
{{- toJson (prepend $named $default) -}}
{{- end -}}

{{/* The label by which a Service selects the Pods of one shard. */}}
{{- define "fleet.shardLabel" -}}
{{- with (.shard).id -}}
fleet.cattle.io/shard-id: {{ quote . }}
{{- else -}}
fleet.cattle.io/shard-default: "true"
{{- end -}}
{{- end -}}

{{/* Arguments that the controller and gitjob share, as a JSON list. */}}
{{- define "fleet.sharedArgs" -}}
{{- $args := compact (list (default "" (.shard).arg)) -}}
{{- if eq (toString (.Values.metrics).perObject) "false" -}}
{{- $args = append $args "--disable-per-object-metrics" -}}
{{- end -}}
{{- if eq (toString .Values.logFormat) "json" -}}
{{- $args = append $args "--log-format=json" -}}
{{- end -}}
{{- toJson $args -}}
{{- end -}}
