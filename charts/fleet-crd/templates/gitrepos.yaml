# Written by scripts/generate from pkg/apis. Changes belong there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: gitrepos.fleet.cattle.io
spec:
  group: fleet.cattle.io
  names:
    categories:
    - fleet
    kind: GitRepo
    listKind: GitRepoList
    plural: gitrepos
    singular: gitrepo
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.repo
      name: Repo
      type: string
    - jsonPath: .status.commit
      name: Commit
      type: string
    - jsonPath: .status.display.readyBundleDeployments
      name: BundleDeployments-Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Status
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: GitRepo is a Git repository that bundles are made from.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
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
          spec:
            description: Which repository, which part of it, and for which clusters.
            properties:
              branch:
                description: The branch that is followed.
                nullable: true
                type: string
              bundles:
                description: Bundles that are made from a directory and a file of
                  options, instead of paths.
                items:
                  description: BundlePath is a directory that a bundle is made from.
                  properties:
                    base:
                      description: The directory.
                      type: string
                    options:
                      description: The file of options, relative to the directory.
                        It is fleet.yaml if empty.
                      nullable: true
                      type: string
                  type: object
                type: array
              caBundle:
                description: Certificates, in PEM, that the repository is trusted
                  by.
                format: byte
                maxItems: 0
                minItems: 1
                nullable: true
                type: string
              clientSecretName:
                description: The secret with the credentials of the repository.
                nullable: true
                type: string
              correctDrift:
                description: What is done about changes that others make to the resources.
                properties:
                  enabled:
                    description: Reverts such changes.
                    type: boolean
                  force:
                    description: Replaces resources that cannot be changed in place.
                      This may delete and make them again.
                    type: boolean
                  keepFailHistory:
                    description: Keeps the Helm history of attempts that failed.
                    type: boolean
                type: object
              deleteNamespace:
                description: Removes the namespaces of the releases when the repository
                  is removed.
                type: boolean
              disablePolling:
                description: Does not ask the repository for changes. Only webhooks
                  announce them then.
                type: boolean
              forceSyncGeneration:
                description: Reads the repository again whenever it changes.
                format: int64
                type: integer
              helmRepoURLRegex:
                description: |-
                  The Helm repositories that get those credentials, as a regular expression for their URLs. Without it, none
                  does.
                nullable: true
                type: string
              helmSecretName:
                description: The secret with the credentials of Helm repositories
                  that bundles refer to.
                nullable: true
                type: string
              helmSecretNameForPaths:
                description: The secret with credentials of Helm repositories for
                  each path.
                nullable: true
                type: string
              imageScanCommit:
                description: How results of image scans are committed.
                properties:
                  authorEmail:
                    description: The e-mail address of the author.
                    type: string
                  authorName:
                    description: The name of the author.
                    type: string
                  messageTemplate:
                    description: The message, as a template.
                    type: string
                type: object
              imageScanInterval:
                description: How often results of image scans are committed.
                maxLength: 32
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: must be "0" or a sequence of numbers with units (ns, us,
                    µs, ms, s, m, h), at most 2562047h
                  rule: self == '0' || (self.matches('^(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+$')
                    && duration(self) <= duration('2562047h'))
              insecureSkipTLSVerify:
                description: Accepts any certificate of the repository.
                type: boolean
              keepResources:
                description: Leaves the resources on the clusters when the repository
                  is removed.
                type: boolean
              ociRegistrySecret:
                description: The secret with the address and credentials of an OCI
                  registry that stores the bundles.
                type: string
              paths:
                description: The directories that bundles are made from. Without any,
                  it is the root of the repository.
                items:
                  type: string
                nullable: true
                type: array
              paused:
                description: Stops changes of the repository from reaching bundles.
                type: boolean
              pollingInterval:
                description: How often the repository is asked for changes.
                maxLength: 32
                minLength: 1
                nullable: true
                type: string
                x-kubernetes-validations:
                - message: must be "0" or a sequence of numbers with units (ns, us,
                    µs, ms, s, m, h), at most 2562047h
                  rule: self == '0' || (self.matches('^(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+$')
                    && duration(self) <= duration('2562047h'))
              repo:
                description: The URL of the repository.
                minLength: 1
                type: string
              revision:
                description: A commit or a tag, instead of a branch.
                nullable: true
                type: string
              serviceAccount:
                description: The service account on whose behalf the bundles are deployed.
                nullable: true
                type: string
              targetNamespace:
                description: The namespace of all resources. Cluster-scoped resources
                  are then refused.
                nullable: true
                type: string
              targets:
                description: The clusters that get the bundles.
                items:
                  description: |-
                    GitTarget chooses clusters. If several criteria are given, a cluster must match all of them; without any,
                    none matches.
                  properties:
                    clusterGroup:
                      description: The name of a ClusterGroup.
                      nullable: true
                      type: string
                    clusterGroupSelector:
                      description: Selects ClusterGroups by their labels.
                      nullable: true
                      properties:
                        matchExpressions:
                          description: matchExpressions is a list of label selector
                            requirements. The requirements are ANDed.
                          items:
                            description: |-
                              A label selector requirement is a selector that contains values, a key, and an operator that
                              relates the key and values.
                            properties:
                              key:
                                description: key is the label key that the selector
                                  applies to.
                                type: string
                              operator:
                                description: |-
                                  operator represents a key's relationship to a set of values.
                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                type: string
                              values:
                                description: |-
                                  values is an array of string values. If the operator is In or NotIn,
                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                  the values array must be empty. This array is replaced during a strategic
                                  merge patch.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        matchLabels:
                          additionalProperties:
                            type: string
                          description: |-
                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                          type: object
                      type: object
                      x-kubernetes-map-type: atomic
                    clusterName:
                      description: The name of a Cluster, or its label management.cattle.io/cluster-display-name.
                      nullable: true
                      type: string
                    clusterSelector:
                      description: Selects Clusters by their labels.
                      nullable: true
                      properties:
                        matchExpressions:
                          description: matchExpressions is a list of label selector
                            requirements. The requirements are ANDed.
                          items:
                            description: |-
                              A label selector requirement is a selector that contains values, a key, and an operator that
                              relates the key and values.
                            properties:
                              key:
                                description: key is the label key that the selector
                                  applies to.
                                type: string
                              operator:
                                description: |-
                                  operator represents a key's relationship to a set of values.
                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                type: string
                              values:
                                description: |-
                                  values is an array of string values. If the operator is In or NotIn,
                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                  the values array must be empty. This array is replaced during a strategic
                                  merge patch.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        matchLabels:
                          additionalProperties:
                            type: string
                          description: |-
                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                          type: object
                      type: object
                      x-kubernetes-map-type: atomic
                    name:
                      description: A name for people. It has no effect.
                      nullable: true
                      type: string
                  type: object
                type: array
              webhookSecret:
                description: The secret that webhooks for this repository are verified
                  with.
                type: string
            required:
            - repo
            type: object
          status:
            description: What has come of it.
            properties:
              commit:
                description: The commit that the bundles were made from.
                type: string
              conditions:
                description: Ready, and what the kind adds.
                items:
                  properties:
                    lastTransitionTime:
                      description: Last time the condition transitioned from one status
                        to another.
                      type: string
                    lastUpdateTime:
                      description: The last time this condition was updated.
                      type: string
                    message:
                      description: Human-readable message indicating details about
                        last transition
                      type: string
                    reason:
                      description: The reason for the condition's last transition.
                      type: string
                    status:
                      description: Status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: Type of cluster condition.
                      type: string
                  required:
                  - status
                  - type
                  type: object
                type: array
              desiredReadyClusters:
                description: How many clusters there are.
                type: integer
              display:
                description: What lists and user interfaces show.
                properties:
                  error:
                    description: The message is an error.
                    type: boolean
                  message:
                    description: What is wrong.
                    type: string
                  readyBundleDeployments:
                    description: Ready deployments of all deployments, as "x/y".
                    type: string
                  state:
                    description: The worst state of a deployment.
                    type: string
                type: object
              gitJobStatus:
                description: The state of the job that makes the bundles.
                type: string
              lastPollingTriggered:
                description: When the repository was asked for changes last.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?Z$
                type: string
              lastSyncedImageScanTime:
                description: When results of image scans were committed last.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?Z$
                type: string
              lastWebhookTime:
                description: When a webhook announced it.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?Z$
                type: string
              observedGeneration:
                description: The generation of the spec that this status is about.
                format: int64
                type: integer
              perClusterResourceCounts:
                additionalProperties:
                  description: ResourceCounts counts resources on clusters by their
                    state.
                  properties:
                    desiredReady:
                      description: All that should be there.
                      type: integer
                    missing:
                      description: Not there.
                      type: integer
                    modified:
                      description: Changed by others.
                      type: integer
                    notReady:
                      description: There, but not ready.
                      type: integer
                    orphaned:
                      description: There, but no longer wanted.
                      type: integer
                    ready:
                      description: Ready and unchanged.
                      type: integer
                    unknown:
                      description: In a state that is not known.
                      type: integer
                    waitApplied:
                      description: Not applied yet.
                      type: integer
                  type: object
                description: The same for each cluster, by "namespace/name".
                type: object
              pollingCommit:
                description: The commit that was found last by asking the repository.
                type: string
              readyClusters:
                description: How many clusters are ready.
                type: integer
              resourceCounts:
                description: How many resources are in which state.
                properties:
                  desiredReady:
                    description: All that should be there.
                    type: integer
                  missing:
                    description: Not there.
                    type: integer
                  modified:
                    description: Changed by others.
                    type: integer
                  notReady:
                    description: There, but not ready.
                    type: integer
                  orphaned:
                    description: There, but no longer wanted.
                    type: integer
                  ready:
                    description: Ready and unchanged.
                    type: integer
                  unknown:
                    description: In a state that is not known.
                    type: integer
                  waitApplied:
                    description: Not applied yet.
                    type: integer
                type: object
              resources:
                description: The resources on all clusters.
                items:
                  description: Resource is a resource as it is on all clusters.
                  properties:
                    apiVersion:
                      description: The group and version of the resource.
                      nullable: true
                      type: string
                    error:
                      description: The state is an error.
                      type: boolean
                    id:
                      description: The namespace and name of the resource.
                      nullable: true
                      type: string
                    incompleteState:
                      description: Not everything is known about the resource.
                      type: boolean
                    kind:
                      description: The kind of the resource.
                      nullable: true
                      type: string
                    message:
                      description: What is wrong.
                      nullable: true
                      type: string
                    name:
                      description: The name of the resource.
                      nullable: true
                      type: string
                    namespace:
                      description: The namespace of the resource.
                      nullable: true
                      type: string
                    perClusterState:
                      description: The clusters by the state of the resource there.
                      nullable: true
                      properties:
                        missing:
                          description: Not there.
                          items:
                            type: string
                          type: array
                        modified:
                          description: Changed by others.
                          items:
                            type: string
                          type: array
                        notReady:
                          description: There, but not ready.
                          items:
                            type: string
                          type: array
                        orphaned:
                          description: There, but no longer wanted.
                          items:
                            type: string
                          type: array
                        pending:
                          description: Waiting for their turn in the rollout.
                          items:
                            type: string
                          type: array
                        ready:
                          description: Ready and unchanged.
                          items:
                            type: string
                          type: array
                        unknown:
                          description: In a state that is not known.
                          items:
                            type: string
                          type: array
                        waitApplied:
                          description: Not applied yet.
                          items:
                            type: string
                          type: array
                      type: object
                    state:
                      description: The worst state that the resource has on a cluster.
                      type: string
                    transitioning:
                      description: The state is about to change.
                      type: boolean
                    type:
                      description: Group and kind in lower case, as user interfaces
                        name them.
                      type: string
                  required:
                  - perClusterState
                  type: object
                type: array
              summary:
                description: How many deployments are in which state.
                properties:
                  desiredReady:
                    description: All of them.
                    type: integer
                  errApplied:
                    description: Failed to apply.
                    type: integer
                  modified:
                    description: Applied and ready, but changed by others.
                    type: integer
                  nonReadyResources:
                    description: Those that are not ready, at most ten.
                    items:
                      description: 'NonReadyResource is something that is not ready:
                        a deployment, or a bundle.'
                      properties:
                        bundleState:
                          description: Its state.
                          type: string
                        message:
                          description: What is wrong, as far as it is known.
                          type: string
                        modifiedStatus:
                          description: Its resources that differ from what was applied.
                          items:
                            description: ModifiedStatus is a resource that differs
                              from what was applied.
                            properties:
                              apiVersion:
                                description: The group and version of the resource.
                                maxLength: 1024
                                nullable: true
                                type: string
                              delete:
                                description: The resource should not be there.
                                type: boolean
                              exist:
                                description: A resource of that name is there, and
                                  belongs to somebody else.
                                type: boolean
                              kind:
                                description: The kind of the resource.
                                maxLength: 1024
                                nullable: true
                                type: string
                              missing:
                                description: The resource is missing.
                                type: boolean
                              name:
                                description: The name of the resource.
                                maxLength: 1024
                                nullable: true
                                type: string
                              namespace:
                                description: The namespace of the resource.
                                maxLength: 1024
                                nullable: true
                                type: string
                              patch:
                                description: The change that would make the resource
                                  what it should be, as a JSON patch.
                                nullable: true
                                type: string
                            type: object
                          type: array
                        name:
                          description: Its name.
                          type: string
                        nonReadyStatus:
                          description: Its resources that are not ready.
                          items:
                            description: NonReadyStatus is a resource that is not
                              ready.
                            properties:
                              apiVersion:
                                description: The group and version of the resource.
                                maxLength: 1024
                                nullable: true
                                type: string
                              kind:
                                description: The kind of the resource.
                                maxLength: 1024
                                nullable: true
                                type: string
                              name:
                                description: The name of the resource.
                                maxLength: 1024
                                nullable: true
                                type: string
                              namespace:
                                description: The namespace of the resource.
                                maxLength: 1024
                                nullable: true
                                type: string
                              summary:
                                description: Its state and why.
                                properties:
                                  error:
                                    type: boolean
                                  message:
                                    items:
                                      type: string
                                    type: array
                                  state:
                                    type: string
                                  transitioning:
                                    type: boolean
                                type: object
                              uid:
                                description: The UID of the resource.
                                nullable: true
                                type: string
                            type: object
                          type: array
                      type: object
                    type: array
                  notReady:
                    description: Applied, but some resource is not ready.
                    type: integer
                  outOfSync:
                    description: A newer version is staged and not released.
                    type: integer
                  pending:
                    description: Waiting for their turn in the rollout.
                    type: integer
                  ready:
                    description: Applied, ready and unchanged.
                    type: integer
                  waitApplied:
                    description: Told to the agent, but not applied yet.
                    type: integer
                type: object
              syncedInputs:
                description: A digest of the inputs of the last successful sync.
                type: string
              updateGeneration:
                description: The forceSyncGeneration that was read last.
                format: int64
                type: integer
              webhookCommit:
                description: The commit that a webhook announced last.
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
