# The Cluster that CAAPF makes where agents join by themselves: a client's ID in place of a kubeconfig.
apiVersion: fleet.cattle.io/v1alpha1
kind: Cluster
metadata:
  name: {{ .Name }}
  namespace: {{ .Namespace }}
spec:
  clientID: {{ json .ClientID }}
