apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: shop
  labels: {app.kubernetes.io/managed-by: Helm, objectset.rio.cattle.io/hash: 46cf28831c23769e4c77405ed05154c0de1e3877}
  annotations: {meta.helm.sh/release-name: web, meta.helm.sh/release-namespace: shop, objectset.rio.cattle.io/id: default-web}
spec:
  replicas: 0
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: web}]
