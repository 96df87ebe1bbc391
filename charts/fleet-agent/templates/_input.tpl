{{/* A label value as a string: list of the value's path and the value. Helm reads numbers in values files as floats, which
toString would print with an exponent. */}}
{{- define "fleet-agent.labelValue" -}}
{{- $value := last . -}}
{{- if not (kindIs "float64" $value) -}}
{{- toString $value -}}
{{- else if ge $value 9007199254740992.0 -}}
{{- fail (printf "value %s is too large a number for Helm to read exactly: put it in quotes" (first .)) -}}
{{- else -}}
{{- toJson $value -}}
{{- end -}}
{{- end -}}

{{/* Fails for a hub address or CA that no agent could use. The messages do not quote them: a URL may contain a password. */}}
{{- define "fleet-agent.validateAPIServer" -}}
{{- with trim (toString (default "" .Values.apiServerURL)) -}}
{{- if not (regexMatch `^(?i:https)://([\w.~-]+|\[[\w:.%]+\])(:\d*)?(/[^\s?#]*)?$` .) -}}
{{- fail "value apiServerURL is malformed: use an https URL without user, query or fragment, such as https://hub.example.com:6443" -}}
{{- end -}}
{{- end -}}
{{- with trim (toString (default "" .Values.apiServerCA)) -}}
{{- if not (regexMatch `(?m)^-----BEGIN CERTIFICATE-----\s*\n[\sA-Za-z0-9+/=]+\n-----END CERTIFICATE-----` .) -}}
{{- fail "value apiServerCA is malformed: use a PEM certificate with its line breaks, not base64 or a file name, for example with --set-file apiServerCA=ca.pem" -}}
{{- end -}}
{{- end -}}
{{- end -}}
