# Written by scripts/generate from pkg/apis. Changes belong there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: contents.fleet.cattle.io
spec:
  group: fleet.cattle.io
  names:
    kind: Content
    listKind: ContentList
    plural: contents
    singular: content
  scope: Cluster
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Content holds the compressed resources of a bundle. Its name is a digest of the data, and any agent that knows the
          name can read it.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          content:
            description: The resources, as compressed JSON.
            format: byte
            maxItems: 0
            minItems: 1
            nullable: true
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          sha256sum:
            description: The SHA-256 of the content.
            type: string
          status:
            description: The usage of the Content.
            properties:
              referenceCount:
                description: How many BundleDeployments refer to the content.
                type: integer
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
