steps:
- files:
    templates/web.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: web
        annotations:
      spec:
        selector: {matchLabels: {app: web}}
        template:
          metadata: {creationTimestamp: null, labels: {app: web}}
          spec:
            nodeSelector: {}
            tolerations:
            containers:
            - name: web
              image: web:1
              env: {{ toJson .Values.env }}
              resources: {{ toJson .Values.resources }}
              readinessProbe: {{ toJson .Values.probe }}
      ---
      apiVersion: v1
      kind: List
      items:
      - apiVersion: v1
        kind: Service
        metadata: {name: web}
        spec: {clusterIP: "", selector: {app: web}, ports: {{ toJson .Values.ports }}}
  values:
    env: [{name: A, value: "1"}, {name: B, value: "2"}, {name: EMPTY, value: ""}]
    resources: {limits: {cpu: 0.5, memory: 1024Mi}}
    probe: {httpGet: {port: 80}}
    ports: [{name: http, port: 80}, {name: admin, port: 81}]
  objects: [Deployment/web, Service/web]
- values:
    env: [{name: C, value: "3"}, {name: A, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
    probe: {tcpSocket: {port: 80}}
    ports: [{name: http, port: 8080}]
  objects: [Deployment/web, Service/web]
