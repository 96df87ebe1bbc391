# The token that CAAPF makes beside such a Cluster, of the same name.
apiVersion: fleet.cattle.io/v1alpha1
kind: ClusterRegistrationToken
metadata:
  name: {{ .Name }}
  namespace: {{ .Namespace }}
spec:
  ttl: 1h
