steps:
- files:
    templates/secret.yaml: |
      apiVersion: v1
      kind: Secret
      metadata:
        name: password
        annotations: {helm.sh/resource-policy: keep}
      data:
        password: {{ lookup "v1" "Secret" .Release.Namespace "password" | dig "data" "password" (b64enc .Values.initial) }}
        cluster: {{ (lookup "v1" "Namespace" "" "kube-system").metadata.uid | b64enc }}
        services: {{ (lookup "v1" "Service" "default" "").items | len | toString | b64enc }}
  values: {initial: first}
  objects: [Secret/password]
- values: {initial: second}
  objects: [Secret/password]
afterUninstall: [Secret/password]
