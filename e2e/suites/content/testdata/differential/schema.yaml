steps:
- files:
    values.schema.json: |
      {"required": ["replicas"], "properties": {"replicas": {"$ref": "#/$defs/count"}}, "$defs": {"count": {"type": "integer"}}}
    charts/inner/Chart.yaml: "{apiVersion: v2, name: inner, version: 1.0.0}"
    charts/inner/values.schema.json: '{"properties": {"port": {"maximum": 100}}}'
    templates/app.yaml: |
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: app}
      data: {replicas: "{{ .Values.replicas }}"}
  error: missing property 'replicas'
- values: {replicas: 2}
  objects: [ConfigMap/app]
- values: {replicas: 3, inner: {port: 101}}
  error: "maximum: got 101, want 100"
  objects: [ConfigMap/app]
