{{- range $app := list "fleet-controller" "gitjob" "helmops" }}
{{- range $shard := prepend $.Values.shards (dict "id" "") }}
{{- $name := ternary $app (print $app "-shard-" $shard.id) (empty $shard.id) }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }}}
spec:
  replicas: 1
  selector:
    matchLabels: {app: {{ $app }}}
  template:
    metadata:
      labels: {app: {{ $app }}, fleet.cattle.io/shard-id: {{ quote $shard.id }}}
    spec:
      serviceAccountName: {{ $app }}
      containers:
        - name: {{ $app }}
          image: upstream
          command: [fleetcontroller]
          ports: [{name: metrics, containerPort: {{ ternary 8080 8081 (eq $app "fleet-controller") }}}]
        {{- if eq $name "fleet-controller" }}
        - {name: fleet-cleanup, image: upstream}
        - {name: fleet-agentmanagement, image: upstream}
        {{- end }}
{{- end }}
{{- end }}
{{- range $name := list "fleet-controller" "fleet-controller-bootstrap" "gitjob" "helmops" }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ $name }}}
{{- range list "Role" "ClusterRole" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ . }}
metadata: {name: {{ $name }}}
rules: [{apiGroups: ["*"], resources: ["*"], verbs: ["*"]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ . }}Binding
metadata: {name: {{ $name }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ . }}, name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace }}}]
{{- end }}
{{- end }}
{{- range $name, $port := dict "monitoring-fleet-controller" 8080 "monitoring-gitjob" 8081 "gitjob" 80 }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}}
spec:
  selector: {app: {{ trimPrefix "monitoring-" $name }}}
  ports: [{name: {{ ternary "http-80" "metrics" (eq $port 80) }}, port: {{ $port }}, targetPort: {{ max $port 8080 }}}]
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: fleet-controller}
data: {config: "{}"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: known-hosts}
data: {known_hosts: ""}
