steps:
- files:
    crds/widget.yaml: |
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: widgets.NAMESPACE.example.com}
      spec:
        group: NAMESPACE.example.com
        scope: Namespaced
        names: {kind: Widget, plural: widgets}
        versions:
        - name: v1
          served: true
          storage: true
          schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    templates/widget.yaml: |
      {{- if .Capabilities.APIVersions.Has "NAMESPACE.example.com/v1/Widget" }}
      apiVersion: NAMESPACE.example.com/v1
      kind: Widget
      metadata: {name: first}
      spec: {{ toJson .Values.spec }}
      {{- end }}
  values: {spec: {colour: red, sizes: [1, 2]}}
  objects: [CustomResourceDefinition/widgets.NAMESPACE.example.com, Widget/first]
# An upgrade does not change an installed CRD.
- files:
    crds/widget.yaml: |
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: widgets.NAMESPACE.example.com}
      spec:
        group: NAMESPACE.example.com
        scope: Namespaced
        names: {kind: Widget, plural: widgets}
        versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
  values: {spec: {sizes: [3]}}
  objects: [CustomResourceDefinition/widgets.NAMESPACE.example.com, Widget/first]
afterUninstall: [CustomResourceDefinition/widgets.NAMESPACE.example.com]
