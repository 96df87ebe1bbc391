steps:
- files:
    templates/app.yaml: |
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: app}
    templates/hooks.yaml: |
      {{- range list "pre-install" "post-install" "pre-upgrade,post-upgrade" "pre-delete" "post-delete" "pre-rollback" "test" }}
      ---
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: {{ splitList "," . | last }}
        annotations: {helm.sh/hook: "{{ . }}"}
      data: {revision: "{{ $.Release.Revision }}"}
      {{- end }}
    templates/job.yaml: |
      apiVersion: batch/v1
      kind: Job
      metadata:
        name: migrate
        annotations: {helm.sh/hook: pre-install, helm.sh/hook-weight: "-1", helm.sh/hook-delete-policy: hook-succeeded}
      spec:
        template:
          spec: {restartPolicy: Never, containers: [{name: main, image: "migrate:1"}]}
  objects: [ConfigMap/app, ConfigMap/pre-install, ConfigMap/post-install]
- values: {version: 2}
  objects: [ConfigMap/app, ConfigMap/pre-install, ConfigMap/post-install, ConfigMap/post-upgrade]
afterUninstall: [ConfigMap/pre-install, ConfigMap/post-install, ConfigMap/post-upgrade, ConfigMap/pre-delete, ConfigMap/post-delete]
