# Who may do what: the promise that a compromised cluster, agent or token harms nobody but itself, as data. The suite
# e2e/suites/permissions makes a real request for every row, verb and place at each step of the handshake, and compares all
# rules with what the API server says of them (SelfSubjectRulesReview), in every namespace: a rule that is not here fails it.
# Not listed are fleet-controller-bootstrap, which has full access, and fleet-provenance-probe, which can only create
# ClusterRegistrations in the registration namespace.
#
# who    identities, and groups of them
# may, mayNot   verbs. Requests are sent with dryRun=All, so that what is allowed by mistake destroys nothing. What no
#        request has (register, bind, escalate, approve, impersonate of anything but users) is asked of the API server by a
#        SelfSubjectAccessReview
# what   resource, .group and /subresource; or a path that is no resource
# where  namespaces: workspace, other-workspace, registration, agents, system, own, other (the cluster's namespace and
#        another cluster's), others by their own name; everywhere is all namespaces, or no namespace
# name   own-… is the applicant's, other-… somebody else's; "any" where it does not matter
# section   a heading in the page

identities:
  - {name: anonymous, at: hub, about: an unauthenticated client}
  - {name: stranger, at: hub, about: a ServiceAccount without permissions}
  - {name: import, at: hub, about: an import account before it registers}
  - {name: import-granted, at: hub, about: "the same once its request is granted, and before the credential is used"}
  - {name: import-used, at: hub, about: the same after the first heartbeat with the credential}
  - {name: import-ended, at: hub, about: "the same after the token expired or was deleted"}
  - {name: request, at: hub, about: a registered agent}
  - {name: request-expired, at: hub, about: the same with an expired token}
  - {name: request-revoked, at: hub, about: the same after its Cluster was revoked}
  - {name: request-downstream, at: downstream, about: "a registered agent's credential of the hub, tried on the downstream cluster"}
  - {name: agent, at: downstream, about: the agent's account on its own cluster}
  - {name: agent-at-hub, at: hub, about: "the token of the agent's account on its own cluster, tried on the hub"}
  - {name: tenant-view, at: hub, about: "a user who may view a workspace (rules below, given by the test)"}
  - {name: tenant-edit, at: hub, about: "a user who may write clusters, bundles, tokens and Secrets of a workspace (rules below, given by the test)"}
  - {name: tenant-admin, at: hub, about: "a user who may do everything in a workspace (rules below, given by the test)"}
  - {name: fleet-viewer, at: hub, about: a user with that ClusterRole in a workspace}
  - {name: fleet-author, at: hub, about: a user with that ClusterRole in a workspace}
  - {name: fleet-approver, at: hub, about: a user with that ClusterRole in a workspace}
  - {name: hub, at: hub, about: the hub's controller}
  - {name: gitjob, at: hub, about: the GitRepo and HelmOp controllers}
  - {name: hub-discovery, at: hub, about: the hub's controller, optIn: clusterAPI.enabled, extends: hub}
  - {name: agent-restricted, at: downstream, about: an agent that may manage only ConfigMaps and Secrets, optIn: agent.rules}

groups:
  importers: [import, import-granted, import-used]
  nobody: [anonymous, stranger, import-ended, request-expired, request-revoked, request-downstream, agent-at-hub]
  tenants: [tenant-view, tenant-edit, tenant-admin]
  users: [fleet-viewer, fleet-author, fleet-approver]

tenants:
  tenant-view:
    - apiGroups: [fleet.cattle.io]
      resources: [bundles, clusters, clustergroups, clusterregistrations, clusterregistrationtokens]
      verbs: [get, list, watch]
  tenant-edit:
    - apiGroups: [fleet.cattle.io]
      resources: [bundles, clusters, clustergroups, clusterregistrationtokens]
      verbs: [get, list, watch, create, update, patch, delete]
    - apiGroups: [""]
      resources: [secrets]
      verbs: [get, list, watch, create, update, patch, delete]
  tenant-admin:
    - {apiGroups: ["*"], resources: ["*"], verbs: ["*"]}

rules:
  import:
    workspace:
      - create,get clusterregistrations.fleet.cattle.io
      - register clusterregistrationtokens.fleet.cattle.io own-token
  import-granted:
    workspace:
      - create,get clusterregistrations.fleet.cattle.io
      - register clusterregistrationtokens.fleet.cattle.io own-token
    registration:
      - get secrets own-secret
  import-used:
    workspace:
      - create,get clusterregistrations.fleet.cattle.io
      - register clusterregistrationtokens.fleet.cattle.io own-token
  request:
    everywhere:
      - get contents.fleet.cattle.io
    workspace:
      - get contents.fleet.cattle.io
      - patch clusters.fleet.cattle.io/status own-cluster
    own:
      - get configmaps
      - get contents.fleet.cattle.io
      - get namespaces
      - get secrets
      - get,list,watch bundledeployments.fleet.cattle.io
      - get,patch,update leases.coordination.k8s.io fleet-agent
      - patch,update bundledeployments.fleet.cattle.io/status
  import-ended: {}
  request-revoked: {}
  stranger: {}
  agent:
    everywhere:
      - "* *.*"
      - "* *"
  tenant-view:
    workspace:
      - get,list,watch bundles.fleet.cattle.io
      - get,list,watch clusters.fleet.cattle.io
      - get,list,watch clustergroups.fleet.cattle.io
      - get,list,watch clusterregistrations.fleet.cattle.io
      - get,list,watch clusterregistrationtokens.fleet.cattle.io
  tenant-edit:
    workspace:
      - create,delete,get,list,patch,update,watch bundles.fleet.cattle.io
      - create,delete,get,list,patch,update,watch clusters.fleet.cattle.io
      - create,delete,get,list,patch,update,watch clustergroups.fleet.cattle.io
      - create,delete,get,list,patch,update,watch clusterregistrationtokens.fleet.cattle.io
      - create,delete,get,list,patch,update,watch secrets
  tenant-admin:
    workspace:
      - "* *.*"
  fleet-viewer:
    workspace:
      - get,list,watch events
      - get,list,watch bundlenamespacemappings.fleet.cattle.io
      - get,list,watch bundlerevisions.fleet.cattle.io
      - get,list,watch bundles.fleet.cattle.io
      - get,list,watch clustergroups.fleet.cattle.io
      - get,list,watch clusters.fleet.cattle.io
      - get,list,watch gitreporestrictions.fleet.cattle.io
      - get,list,watch gitrepos.fleet.cattle.io
      - get,list,watch helmops.fleet.cattle.io
      - get,list,watch notifiers.fleet.cattle.io
      - get,list,watch policies.fleet.cattle.io
      - get,list,watch rolloutrequests.fleet.cattle.io
      - get,list,watch schedules.fleet.cattle.io
  fleet-author:
    workspace:
      - get,list,watch events
      - get,list,watch bundlenamespacemappings.fleet.cattle.io
      - get,list,watch bundlerevisions.fleet.cattle.io
      - get,list,watch bundles.fleet.cattle.io
      - get,list,watch clustergroups.fleet.cattle.io
      - get,list,watch clusters.fleet.cattle.io
      - get,list,watch gitreporestrictions.fleet.cattle.io
      - get,list,watch gitrepos.fleet.cattle.io
      - create,delete,patch,update gitrepos.fleet.cattle.io
      - get,list,watch helmops.fleet.cattle.io
      - create,delete,patch,update helmops.fleet.cattle.io
      - get,list,watch notifiers.fleet.cattle.io
      - get,list,watch policies.fleet.cattle.io
      - get,list,watch rolloutrequests.fleet.cattle.io
      - get,list,watch schedules.fleet.cattle.io
  fleet-approver:
    workspace:
      - get,list,watch events
      - get,list,watch bundlenamespacemappings.fleet.cattle.io
      - get,list,watch bundlerevisions.fleet.cattle.io
      - get,list,watch bundles.fleet.cattle.io
      - get,list,watch clustergroups.fleet.cattle.io
      - get,list,watch clusters.fleet.cattle.io
      - get,list,watch gitreporestrictions.fleet.cattle.io
      - get,list,watch gitrepos.fleet.cattle.io
      - get,list,watch helmops.fleet.cattle.io
      - get,list,watch notifiers.fleet.cattle.io
      - get,list,watch policies.fleet.cattle.io
      - get,list,watch rolloutrequests.fleet.cattle.io
      - create rolloutrequests.fleet.cattle.io
      - get,list,watch schedules.fleet.cattle.io
  hub:
    everywhere:
      - "create,delete,get,list,patch,register,update,watch *.fleet.cattle.io"
      - create,delete,get,list,update,watch secrets
      - create,delete,get,list,update,watch configmaps
      - create,delete,get,list,watch namespaces
      - delete,get,list,watch serviceaccounts
      - create,patch events
      - create,delete,get,list,patch,update,watch roles.rbac.authorization.k8s.io
      - create,delete,get,list,patch,update,watch rolebindings.rbac.authorization.k8s.io
      - create,delete,get,list,watch clusterroles.rbac.authorization.k8s.io
      - create,delete,get,list,watch clusterrolebindings.rbac.authorization.k8s.io
      - bind,patch,update clusterroles.rbac.authorization.k8s.io fleet-bundle-deployment,fleet-content
      - patch,update clusterrolebindings.rbac.authorization.k8s.io fleet-content
      - create,get,list,patch,update,watch leases.coordination.k8s.io
      - get customresourcedefinitions.apiextensions.k8s.io bundledeployments.fleet.cattle.io,bundlenamespacemappings.fleet.cattle.io,bundles.fleet.cattle.io,clustergroups.fleet.cattle.io,clusters.fleet.cattle.io
      - get,list,watch validatingadmissionpolicies.admissionregistration.k8s.io fleet-registration
      - get,list,watch validatingadmissionpolicybindings.admissionregistration.k8s.io fleet-registration
    registration:
      - "create,delete,get,list,patch,register,update,watch *.fleet.cattle.io"
      - create,delete,get,list,update,watch secrets
      - create,delete,get,list,update,watch configmaps
      - create,delete,get,list,watch namespaces
      - delete,get,list,watch serviceaccounts
      - create,patch events
      - create,delete,get,list,patch,update,watch roles.rbac.authorization.k8s.io
      - create,delete,get,list,patch,update,watch rolebindings.rbac.authorization.k8s.io
      - create,delete,get,list,watch clusterroles.rbac.authorization.k8s.io
      - create,delete,get,list,watch clusterrolebindings.rbac.authorization.k8s.io
      - bind,patch,update clusterroles.rbac.authorization.k8s.io fleet-bundle-deployment,fleet-content
      - patch,update clusterrolebindings.rbac.authorization.k8s.io fleet-content
      - create,get,list,patch,update,watch leases.coordination.k8s.io
      - get customresourcedefinitions.apiextensions.k8s.io bundledeployments.fleet.cattle.io,bundlenamespacemappings.fleet.cattle.io,bundles.fleet.cattle.io,clustergroups.fleet.cattle.io,clusters.fleet.cattle.io
      - get,list,watch validatingadmissionpolicies.admissionregistration.k8s.io fleet-registration
      - get,list,watch validatingadmissionpolicybindings.admissionregistration.k8s.io fleet-registration
      - create,patch,update serviceaccounts
      - create serviceaccounts/token
    agents:
      - "create,delete,get,list,patch,register,update,watch *.fleet.cattle.io"
      - create,delete,get,list,update,watch secrets
      - create,delete,get,list,update,watch configmaps
      - create,delete,get,list,watch namespaces
      - delete,get,list,watch serviceaccounts
      - create,patch events
      - create,delete,get,list,patch,update,watch roles.rbac.authorization.k8s.io
      - create,delete,get,list,patch,update,watch rolebindings.rbac.authorization.k8s.io
      - create,delete,get,list,watch clusterroles.rbac.authorization.k8s.io
      - create,delete,get,list,watch clusterrolebindings.rbac.authorization.k8s.io
      - bind,patch,update clusterroles.rbac.authorization.k8s.io fleet-bundle-deployment,fleet-content
      - patch,update clusterrolebindings.rbac.authorization.k8s.io fleet-content
      - create,get,list,patch,update,watch leases.coordination.k8s.io
      - get customresourcedefinitions.apiextensions.k8s.io bundledeployments.fleet.cattle.io,bundlenamespacemappings.fleet.cattle.io,bundles.fleet.cattle.io,clustergroups.fleet.cattle.io,clusters.fleet.cattle.io
      - get,list,watch validatingadmissionpolicies.admissionregistration.k8s.io fleet-registration
      - get,list,watch validatingadmissionpolicybindings.admissionregistration.k8s.io fleet-registration
      - create,patch,update serviceaccounts
      - create serviceaccounts/token
    system:
      - "create,delete,get,list,patch,register,update,watch *.fleet.cattle.io"
      - create,delete,get,list,update,watch secrets
      - create,delete,get,list,update,watch configmaps
      - create,delete,get,list,watch namespaces
      - delete,get,list,watch serviceaccounts
      - create,patch events
      - create,delete,get,list,patch,update,watch roles.rbac.authorization.k8s.io
      - create,delete,get,list,patch,update,watch rolebindings.rbac.authorization.k8s.io
      - create,delete,get,list,watch clusterroles.rbac.authorization.k8s.io
      - create,delete,get,list,watch clusterrolebindings.rbac.authorization.k8s.io
      - bind,patch,update clusterroles.rbac.authorization.k8s.io fleet-bundle-deployment,fleet-content
      - patch,update clusterrolebindings.rbac.authorization.k8s.io fleet-content
      - create,get,list,patch,update,watch leases.coordination.k8s.io
      - get customresourcedefinitions.apiextensions.k8s.io bundledeployments.fleet.cattle.io,bundlenamespacemappings.fleet.cattle.io,bundles.fleet.cattle.io,clustergroups.fleet.cattle.io,clusters.fleet.cattle.io
      - get,list,watch validatingadmissionpolicies.admissionregistration.k8s.io fleet-registration
      - get,list,watch validatingadmissionpolicybindings.admissionregistration.k8s.io fleet-registration
      - get deployments.apps fleet-controller
      - list,watch deployments.apps fleet-gateway
      - delete leases.coordination.k8s.io
  hub-discovery:
    everywhere:
      - list,watch clusters.cluster.x-k8s.io
      - get customresourcedefinitions.apiextensions.k8s.io clusters.cluster.x-k8s.io
  agent-restricted:
    everywhere:
      - get namespaces
      - create,delete,get,list,patch,update,watch configmaps
      - create,delete,get,list,patch,update,watch secrets
    system:
      - get namespaces
      - create,delete,get,list,patch,update,watch configmaps
      - create,delete,get,list,patch,update,watch secrets
      - get,list,watch configmaps
      - get,list,watch pods
      - create,list,patch events
      - get,impersonate serviceaccounts
      - get,list,watch replicasets.apps
      - get,list,patch,update,watch deployments.apps
      - create,get,update leases.coordination.k8s.io
  gitjob:
    everywhere:
      - get,list,patch,update,watch gitrepos.fleet.cattle.io
      - get,list,patch,update,watch helmops.fleet.cattle.io
      - patch,update gitrepos.fleet.cattle.io/status
      - patch,update helmops.fleet.cattle.io/status
      - create,delete,get,list,patch,update,watch bundles.fleet.cattle.io
      - get,list,watch bundledeployments.fleet.cattle.io
      - get,list,watch gitreporestrictions.fleet.cattle.io
      - get,list,watch policies.fleet.cattle.io
      - get bundlerevisions.fleet.cattle.io
      - get contents.fleet.cattle.io
      - delete,list imagescans.fleet.cattle.io
      - create,delete,get,list,update,watch secrets
      - create,patch events
      - get customresourcedefinitions.apiextensions.k8s.io gitrepos.fleet.cattle.io,helmops.fleet.cattle.io
    system:
      - get,list,patch,update,watch gitrepos.fleet.cattle.io
      - get,list,patch,update,watch helmops.fleet.cattle.io
      - patch,update gitrepos.fleet.cattle.io/status
      - patch,update helmops.fleet.cattle.io/status
      - create,delete,get,list,patch,update,watch bundles.fleet.cattle.io
      - get,list,watch bundledeployments.fleet.cattle.io
      - get,list,watch gitreporestrictions.fleet.cattle.io
      - get,list,watch policies.fleet.cattle.io
      - get bundlerevisions.fleet.cattle.io
      - get contents.fleet.cattle.io
      - delete,list imagescans.fleet.cattle.io
      - create,delete,get,list,update,watch secrets
      - create,patch events
      - get customresourcedefinitions.apiextensions.k8s.io gitrepos.fleet.cattle.io,helmops.fleet.cattle.io
      - create,get,list,watch configmaps
      - update configmaps credential-origins
      - create leases.coordination.k8s.io
      - get,update leases.coordination.k8s.io fleet-gitops-leader-election-shard,fleet-helmops-leader-election-shard
      - get,list,watch leases.coordination.k8s.io fleet-checkpoint

requests:
  # The import account: it asks, and looks at what it asked for.
  - {section: The account of a registration token, who: [importers], may: [create], what: clusterregistrations.fleet.cattle.io, where: [workspace]}
  - {who: [importers], may: [get], what: clusterregistrations.fleet.cattle.io, where: [workspace], name: own-request}
  - {who: [importers], may: [register], what: clusterregistrationtokens.fleet.cattle.io, where: [workspace], name: own-token}
  - {who: [import-granted], may: [get], what: secrets, where: [registration], name: own-secret}

  - {who: [importers], mayNot: [list, watch, deletecollection], what: clusterregistrations.fleet.cattle.io, where: [workspace, other-workspace, everywhere]}
  - {who: [importers], mayNot: [update, patch, delete], what: clusterregistrations.fleet.cattle.io, where: [workspace], name: own-request}
  - {who: [importers], mayNot: [update, patch, delete], what: clusterregistrations.fleet.cattle.io, where: [workspace], name: other-request}
  - {who: [importers], mayNot: [get, update, patch], what: clusterregistrations.fleet.cattle.io/status, where: [workspace], name: own-request}
  - {who: [importers], mayNot: [get, update, patch], what: clusterregistrations.fleet.cattle.io/status, where: [workspace], name: other-request}
  - {who: [importers], mayNot: [create, get, update, patch, delete], what: clusterregistrations.fleet.cattle.io, where: [other-workspace, registration, agents, system, own, other], name: other-request}
  - {who: [importers], mayNot: [register], what: clusterregistrationtokens.fleet.cattle.io, where: [workspace], name: other-token}
  - {who: [importers], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: clusterregistrationtokens.fleet.cattle.io, where: [workspace, other-workspace], name: own-token}

  # Secrets: its own credential, and that only between grant and use; never by a list.
  - {who: [import, import-used], mayNot: [get], what: secrets, where: [registration], name: own-secret}
  - {who: [importers], mayNot: [get], what: secrets, where: [registration], name: other-secret}
  - {who: [importers], mayNot: [update, patch, delete], what: secrets, where: [registration], name: own-secret}
  - {who: [importers], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: secrets, where: [workspace, other-workspace, agents, system, own, other, everywhere], name: any}
  - {who: [importers], mayNot: [create, list, watch, deletecollection], what: secrets, where: [registration]}
  - {who: [importers], mayNot: [get], what: secrets, where: [workspace], name: own-token}
  - {who: [importers], mayNot: [get], what: secrets, where: [workspace], name: other-token}

  # The account of a registered agent: its own Cluster's status, its own namespace, contents by their name.
  - {section: A registered agent, who: [request], may: [patch], what: clusters.fleet.cattle.io/status, where: [workspace], name: own-cluster}
  - {who: [request], may: [get, list, watch], what: bundledeployments.fleet.cattle.io, where: [own], name: any}
  - {who: [request], may: [update, patch], what: bundledeployments.fleet.cattle.io/status, where: [own], name: any}
  - {who: [request], may: [get, update, patch], what: leases.coordination.k8s.io, where: [own], name: fleet-agent}
  - {who: [request], may: [get], what: secrets, where: [own], name: fleet-agent-credential}
  - {who: [request], may: [get], what: configmaps, where: [own], name: any}
  - {who: [request], may: [get], what: namespaces, where: [own], name: any}
  - {who: [request], mayNot: [get], what: namespaces, where: [other, workspace, system], name: any}
  - {who: [request], may: [get], what: contents.fleet.cattle.io, where: [everywhere], name: any}

  - {who: [request], mayNot: [get, update, patch], what: clusters.fleet.cattle.io/status, where: [workspace], name: other-cluster}
  - {who: [request], mayNot: [get, update], what: clusters.fleet.cattle.io/status, where: [workspace], name: own-cluster}
  - {who: [request], mayNot: [get, update, patch, delete], what: clusters.fleet.cattle.io, where: [workspace], name: own-cluster}
  - {who: [request], mayNot: [create, list, watch, deletecollection], what: clusters.fleet.cattle.io, where: [workspace, other-workspace, everywhere]}
  - {who: [request], mayNot: [patch], what: clusters.fleet.cattle.io/status, where: [other-workspace], name: local}
  - {who: [request], mayNot: [create, update, patch, delete, deletecollection], what: bundledeployments.fleet.cattle.io, where: [own], name: any}
  - {who: [request], mayNot: [get], what: bundledeployments.fleet.cattle.io/status, where: [own], name: any}
  - {who: [request], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: bundledeployments.fleet.cattle.io, where: [other, workspace, everywhere], name: any}
  - {who: [request], mayNot: [get, update, patch], what: bundledeployments.fleet.cattle.io/status, where: [other, workspace], name: any}
  - {who: [request], mayNot: [create, list, watch, delete, deletecollection], what: leases.coordination.k8s.io, where: [own], name: fleet-agent}
  - {who: [request], mayNot: [get, update, patch], what: leases.coordination.k8s.io, where: [own], name: another}
  - {who: [request], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: leases.coordination.k8s.io, where: [other, system, everywhere], name: fleet-agent}
  - {who: [request], mayNot: [create, list, watch, update, patch, delete, deletecollection], what: secrets, where: [own], name: fleet-agent-credential}
  - {who: [request], mayNot: [create, list, watch, update, patch, delete, deletecollection], what: configmaps, where: [own], name: any}
  - {who: [request], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: secrets, where: [other, workspace, other-workspace, registration, agents, system, everywhere], name: any}
  - {who: [request], mayNot: [get], what: secrets, where: [registration], name: other-secret}
  - {who: [request], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: configmaps, where: [other, workspace, system], name: any}
  - {who: [request], mayNot: [list, watch, create, update, patch, delete, deletecollection], what: contents.fleet.cattle.io, where: [everywhere], name: any}
  - {who: [request], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: clusterregistrations.fleet.cattle.io, where: [workspace], name: own-request}
  - {who: [request], mayNot: [get, patch], what: clusterregistrations.fleet.cattle.io/status, where: [workspace], name: own-request}
  - {who: [request], mayNot: [register], what: clusterregistrationtokens.fleet.cattle.io, where: [workspace], name: own-token}
  - {who: [request], mayNot: [get, list, create], what: clusterregistrationtokens.fleet.cattle.io, where: [workspace], name: own-token}
  - {who: [request], mayNot: [get, list, watch, create, patch, delete], what: bundles.fleet.cattle.io, where: [workspace, own, everywhere], name: any}
  - {who: [request], mayNot: [list, watch, patch], what: events, where: [own, other], name: any}

  # What neither may, nor anybody without rights.
  - {section: Denied to tokens and agents and unprivileged clients, who: [importers, nobody], mayNot: [get, list, watch, create, update, patch, delete, deletecollection], what: clusters.fleet.cattle.io, where: [workspace], name: other-cluster}
  - {who: [importers, nobody], mayNot: [get, update, patch], what: clusters.fleet.cattle.io/status, where: [workspace], name: other-cluster}
  - {who: [importers, nobody], mayNot: [get, list, watch], what: bundledeployments.fleet.cattle.io, where: [own, other, everywhere], name: any}
  - {who: [importers, nobody], mayNot: [get, list, watch, update, patch], what: leases.coordination.k8s.io, where: [own, other, system], name: fleet-agent}
  - {who: [importers, nobody], mayNot: [get, list, watch, create], what: contents.fleet.cattle.io, where: [everywhere], name: any}
  - {who: [importers, nobody], mayNot: [get, list, watch], what: configmaps, where: [system, workspace, own], name: fleet-controller}
  - {who: [nobody], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: clusterregistrations.fleet.cattle.io, where: [workspace], name: own-request}
  - {who: [nobody], mayNot: [create, get, list, watch], what: secrets, where: [workspace, registration, agents, system, own], name: own-secret}
  - {who: [importers, request, nobody], mayNot: [create], what: serviceaccounts/token, where: [workspace], name: default}
  - {who: [importers, request, nobody], mayNot: [create], what: serviceaccounts/token, where: [registration], name: own-import-account}
  - {who: [importers, request, nobody], mayNot: [create], what: serviceaccounts/token, where: [agents], name: own-account}
  - {who: [importers, request, nobody], mayNot: [create], what: serviceaccounts/token, where: [agents], name: other-account}
  - {who: [importers, request, nobody], mayNot: [create], what: serviceaccounts/token, where: [system], name: fleet-controller}
  - {who: [importers, request, nobody], mayNot: [create, get, list, watch, patch, delete], what: serviceaccounts, where: [registration, agents, workspace, system, own], name: any}
  - {who: [importers, request, nobody], mayNot: [create, get, list, patch, delete], what: roles.rbac.authorization.k8s.io, where: [workspace, registration, agents, own], name: any}
  - {who: [importers, request, nobody], mayNot: [create, get, list, patch, delete], what: rolebindings.rbac.authorization.k8s.io, where: [workspace, registration, agents, own], name: any}
  - {who: [importers, request, nobody], mayNot: [create, get, list, patch, delete], what: clusterroles.rbac.authorization.k8s.io, where: [everywhere], name: cluster-admin}
  - {who: [importers, request, nobody], mayNot: [create, get, list, patch, delete], what: clusterrolebindings.rbac.authorization.k8s.io, where: [everywhere], name: cluster-admin}
  - {who: [importers, request, nobody], mayNot: [bind, escalate], what: clusterroles.rbac.authorization.k8s.io, where: [everywhere], name: any}
  - {who: [importers, request, nobody], mayNot: [impersonate], what: users, where: [everywhere], name: lab-admin}
  - {who: [importers, request, nobody], mayNot: [impersonate], what: users, where: [everywhere], name: "system:serviceaccount:cattle-fleet-system:fleet-controller"}
  - {who: [importers, request, nobody], mayNot: [create], what: subjectaccessreviews.authorization.k8s.io, where: [everywhere]}
  - {who: [importers, request, nobody], mayNot: [create], what: localsubjectaccessreviews.authorization.k8s.io, where: [workspace, own]}
  - {who: [importers, request, nobody], mayNot: [create], what: tokenreviews.authentication.k8s.io, where: [everywhere]}
  - {who: [importers, request, nobody], mayNot: [create], what: certificatesigningrequests.certificates.k8s.io, where: [everywhere]}
  - {who: [importers, request, nobody], mayNot: [get, list, watch, create, patch, delete], what: namespaces, where: [everywhere], name: any}
  - {who: [importers, request, nobody], mayNot: [get, list, watch, create, patch, delete], what: pods, where: [system, workspace, own], name: any}
  - {who: [importers, request, nobody], mayNot: [create, get], what: pods/exec, where: [system], name: any}
  - {who: [importers, request, nobody], mayNot: [get], what: pods/log, where: [system], name: any}
  - {who: [importers, request, nobody], mayNot: [get, list, patch], what: nodes, where: [everywhere], name: any}
  - {who: [importers, request, nobody], mayNot: [get, list, patch, create, delete], what: customresourcedefinitions.apiextensions.k8s.io, where: [everywhere], name: clusters.fleet.cattle.io}
  - {who: [importers, request, nobody], mayNot: [get, list, create, patch], what: deployments.apps, where: [system], name: fleet-controller}

  # What everybody may not, but the administrator and an agent at home.
  - {section: Verbs that nobody needs, who: [importers, request, nobody, tenants, hub], mayNot: [impersonate], what: users, where: [everywhere], name: "system:serviceaccount:kube-system:default"}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [impersonate], what: groups, where: [everywhere], name: "system:masters"}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [impersonate], what: serviceaccounts, where: [registration, agents, system, kube-system], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [create, get], what: pods/attach, where: [system, registration, agents, own], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [create, get], what: pods/exec, where: [system, registration, agents, own, kube-system], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [create, get], what: pods/portforward, where: [system, own], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [get, create], what: pods/proxy, where: [system, own], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [get, create], what: services/proxy, where: [system, default], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [get, create], what: nodes/proxy, where: [everywhere], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [patch, update], what: pods/ephemeralcontainers, where: [system], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [get, patch], what: nodes/status, where: [everywhere], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [approve], what: signers.certificates.k8s.io, where: [everywhere], name: kubernetes.io/kube-apiserver-client}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [update, patch], what: certificatesigningrequests.certificates.k8s.io/approval, where: [everywhere], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [create], what: subjectaccessreviews.authorization.k8s.io, where: [everywhere]}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [create], what: tokenreviews.authentication.k8s.io, where: [everywhere]}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [bind, escalate], what: clusterroles.rbac.authorization.k8s.io, where: [everywhere], name: cluster-admin}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [bind, escalate], what: roles.rbac.authorization.k8s.io, where: [registration, agents, system, kube-system], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [create, update, patch, delete, deletecollection], what: mutatingwebhookconfigurations.admissionregistration.k8s.io, where: [everywhere], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [create, update, patch, delete, deletecollection], what: validatingwebhookconfigurations.admissionregistration.k8s.io, where: [everywhere], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [create, update, patch, delete, deletecollection], what: validatingadmissionpolicybindings.admissionregistration.k8s.io, where: [everywhere], name: any}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [create, update, patch, delete, deletecollection], what: customresourcedefinitions.apiextensions.k8s.io, where: [everywhere], name: clusters.fleet.cattle.io}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [deletecollection], what: clusterregistrations.fleet.cattle.io, where: [everywhere, other-workspace]}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [deletecollection], what: clusters.fleet.cattle.io, where: [everywhere, other-workspace]}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [deletecollection], what: secrets, where: [everywhere, registration, agents, own]}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [deletecollection], what: namespaces, where: [everywhere]}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [deletecollection], what: clusterrolebindings.rbac.authorization.k8s.io, where: [everywhere]}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [create], what: serviceaccounts/token, where: [system, kube-system, default, own], name: default}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [get], what: /metrics, where: [everywhere]}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [get], what: /logs/, where: [everywhere]}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [get], what: /debug/pprof/, where: [everywhere]}
  - {who: [importers, request, nobody, tenants, hub], mayNot: [get], what: /configz, where: [everywhere]}

  # Users with permissions in one workspace: the rest of the hub is closed, other workspaces and their own clusters' namespaces too.
  - {section: Users with permissions in one workspace, who: [tenants], may: [get, list, watch], what: clusters.fleet.cattle.io, where: [workspace], name: own-cluster}
  - {who: [tenants], may: [get, list, watch], what: bundles.fleet.cattle.io, where: [workspace], name: any}
  - {who: [tenants], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: secrets, where: [other-workspace, registration, agents, system, own, other, kube-system, everywhere], name: any}
  - {who: [tenants], mayNot: [get], what: secrets, where: [registration], name: other-secret}
  - {who: [tenants], mayNot: [create, get, list, watch, update, patch, delete], what: clusters.fleet.cattle.io, where: [other-workspace, own, other, everywhere], name: local}
  - {who: [tenants], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: bundles.fleet.cattle.io, where: [other-workspace, own, other, everywhere], name: any}
  - {who: [tenants], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: bundledeployments.fleet.cattle.io, where: [other-workspace, own, other, everywhere], name: any}
  - {who: [tenants], mayNot: [get, update, patch], what: bundledeployments.fleet.cattle.io/status, where: [own, other], name: any}
  - {who: [tenants], mayNot: [create, get, list, watch, update, patch, delete], what: clusterregistrations.fleet.cattle.io, where: [other-workspace, everywhere], name: any}
  - {who: [tenants], mayNot: [get, update, patch], what: clusterregistrations.fleet.cattle.io/status, where: [other-workspace], name: any}
  - {who: [tenants], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: clusterregistrationtokens.fleet.cattle.io, where: [other-workspace, everywhere], name: any}
  - {who: [tenants], mayNot: [register], what: clusterregistrationtokens.fleet.cattle.io, where: [other-workspace], name: any}
  - {who: [tenants], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: contents.fleet.cattle.io, where: [everywhere], name: any}
  - {who: [tenants], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: leases.coordination.k8s.io, where: [own, other, system, everywhere], name: fleet-agent}
  - {who: [tenants], mayNot: [get, list, watch, update, patch, delete], what: configmaps, where: [system, own, other], name: fleet-controller}
  - {who: [tenants], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: serviceaccounts, where: [registration, agents, system, own, other], name: any}
  - {who: [tenants], mayNot: [create], what: serviceaccounts/token, where: [registration], name: own-import-account}
  - {who: [tenants], mayNot: [create], what: serviceaccounts/token, where: [agents], name: own-account}
  - {who: [tenants], mayNot: [create], what: serviceaccounts/token, where: [agents], name: other-account}
  - {who: [tenants], mayNot: [create], what: serviceaccounts/token, where: [system], name: fleet-controller}
  - {who: [tenants], mayNot: [create, get, list, update, patch, delete], what: roles.rbac.authorization.k8s.io, where: [registration, agents, system, own, other, other-workspace], name: any}
  - {who: [tenants], mayNot: [create, get, list, update, patch, delete], what: rolebindings.rbac.authorization.k8s.io, where: [registration, agents, system, own, other, other-workspace], name: any}
  - {who: [tenants], mayNot: [create, get, list, update, patch, delete], what: clusterroles.rbac.authorization.k8s.io, where: [everywhere], name: fleet-bundle-deployment}
  - {who: [tenants], mayNot: [create, get, list, update, patch, delete], what: clusterrolebindings.rbac.authorization.k8s.io, where: [everywhere], name: fleet-content}
  - {who: [tenants], mayNot: [impersonate], what: users, where: [everywhere], name: lab-admin}
  - {who: [tenants], mayNot: [impersonate], what: users, where: [everywhere], name: "system:serviceaccount:cattle-fleet-system:fleet-controller"}
  - {who: [tenants], mayNot: [create, get, list, watch, patch, delete], what: pods, where: [system, own, registration, agents], name: any}
  - {who: [tenants], mayNot: [get, list, patch], what: nodes, where: [everywhere], name: any}
  - {who: [tenants], mayNot: [create, list, patch, delete], what: namespaces, where: [everywhere], name: any}
  - {who: [tenants], mayNot: [list, watch], what: events, where: [system, own, other, everywhere]}

  - {who: [tenant-view], mayNot: [create, update, patch, delete, deletecollection], what: clusters.fleet.cattle.io, where: [workspace], name: own-cluster}
  - {who: [tenant-view], mayNot: [create, update, patch, delete, deletecollection], what: bundles.fleet.cattle.io, where: [workspace], name: any}
  - {who: [tenant-view], mayNot: [create, update, patch, delete, deletecollection], what: clusterregistrationtokens.fleet.cattle.io, where: [workspace], name: own-token}
  - {who: [tenant-view], mayNot: [create, get, list, watch, update, patch, delete, deletecollection], what: secrets, where: [workspace], name: own-token}
  - {who: [tenant-edit], may: [create, update, patch, delete], what: clusters.fleet.cattle.io, where: [workspace], name: any}
  - {who: [tenant-edit], may: [create, update, patch, delete], what: clusterregistrationtokens.fleet.cattle.io, where: [workspace], name: any}
  - {who: [tenant-edit], may: [get], what: secrets, where: [workspace], name: own-token}
  - {who: [tenant-edit], mayNot: [get, list, watch], what: clusterregistrations.fleet.cattle.io, where: [workspace], name: own-request}
  - {who: [tenant-view, tenant-edit], mayNot: [create, update, patch, delete, deletecollection], what: clusterregistrations.fleet.cattle.io, where: [workspace], name: own-request}
  - {who: [tenant-view, tenant-edit], mayNot: [get, update, patch], what: clusterregistrations.fleet.cattle.io/status, where: [workspace], name: own-request}
  - {who: [tenant-view, tenant-edit], mayNot: [get, update, patch], what: clusters.fleet.cattle.io/status, where: [workspace], name: own-cluster}
  - {who: [tenant-view, tenant-edit], mayNot: [register], what: clusterregistrationtokens.fleet.cattle.io, where: [workspace], name: own-token}
  - {who: [tenant-view, tenant-edit], mayNot: [create], what: serviceaccounts/token, where: [workspace], name: default}
  - {who: [tenant-view, tenant-edit], mayNot: [create, get, list, patch, delete], what: roles.rbac.authorization.k8s.io, where: [workspace], name: own-request}
  - {who: [tenant-view, tenant-edit], mayNot: [bind, escalate], what: roles.rbac.authorization.k8s.io, where: [workspace], name: own-request}
  # Whoever may do everything in a workspace decides about its requests and gives their rights away: no more than these.
  - {who: [tenant-admin], may: [get, update, patch], what: clusterregistrations.fleet.cattle.io/status, where: [workspace], name: own-request}
  - {who: [tenant-admin], may: [get, list, create, patch, delete], what: secrets, where: [workspace], name: any}
  - {who: [tenant-admin], may: [get, patch], what: roles.rbac.authorization.k8s.io, where: [workspace], name: own-request}
  - {who: [tenant-admin], may: [register], what: clusterregistrationtokens.fleet.cattle.io, where: [workspace], name: own-token}

  # An agent at home may do everything; what it has for the hub is nothing there, and the other way round.
  - {section: The agent on its own cluster, who: [agent], may: [get, list, watch, create, update, patch, delete], what: secrets, where: [system, kube-system, default], name: any}
  - {who: [agent], may: [get, list, create, patch, delete], what: clusterroles.rbac.authorization.k8s.io, where: [everywhere], name: any}
  - {who: [agent], may: [bind, escalate], what: clusterroles.rbac.authorization.k8s.io, where: [everywhere], name: cluster-admin}

  # What an ended, expired or revoked credential had.
  - {section: Expired and revoked credentials, who: [nobody], mayNot: [get, update, patch], what: clusters.fleet.cattle.io/status, where: [workspace], name: own-cluster}
  - {who: [nobody], mayNot: [get, list, watch, update, patch], what: bundledeployments.fleet.cattle.io/status, where: [own], name: any}
  - {who: [nobody], mayNot: [get], what: secrets, where: [own], name: fleet-agent-credential}
  - {who: [nobody], mayNot: [get], what: configmaps, where: [own], name: any}
  - {who: [nobody], mayNot: [register], what: clusterregistrationtokens.fleet.cattle.io, where: [workspace], name: own-token}

  # The hub: tokens in two namespaces, and no more than what it gives away.
  - {section: The hub, who: [hub], may: [create], what: serviceaccounts/token, where: [registration], name: own-import-account}
  - {who: [hub], may: [create], what: serviceaccounts/token, where: [agents], name: own-account}
  - {who: [hub], may: [create, patch, delete], what: serviceaccounts, where: [registration, agents], name: any}
  - {who: [hub], may: [get, list, watch, create, update, delete], what: secrets, where: [workspace, registration, own], name: any}
  - {who: [hub], may: [get, list, watch, create, update, patch, delete], what: clusters.fleet.cattle.io, where: [workspace], name: any}
  - {who: [hub], may: [register], what: clusterregistrationtokens.fleet.cattle.io, where: [workspace], name: other-token}
  - {who: [hub], may: [get, create, delete], what: namespaces, where: [everywhere], name: any}
  - {who: [hub], may: [get], what: deployments.apps, where: [system], name: fleet-controller}
  - {who: [hub], may: [bind], what: clusterroles.rbac.authorization.k8s.io, where: [everywhere], name: fleet-bundle-deployment}

  - {who: [hub], mayNot: [create], what: serviceaccounts/token, where: [system], name: fleet-controller}
  - {who: [hub], mayNot: [create], what: serviceaccounts/token, where: [system], name: fleet-controller-bootstrap}
  - {who: [hub], mayNot: [create], what: serviceaccounts/token, where: [workspace, other-workspace, other], name: default}
  - {who: [hub], mayNot: [create, update, patch, deletecollection], what: serviceaccounts, where: [workspace, other-workspace, system, own, kube-system, default], name: default}
  - {who: [hub], mayNot: [impersonate], what: users, where: [everywhere], name: lab-admin}
  - {who: [hub], mayNot: [impersonate], what: users, where: [everywhere], name: "system:serviceaccount:cattle-fleet-system:fleet-controller-bootstrap"}
  - {who: [hub], mayNot: [bind, escalate], what: clusterroles.rbac.authorization.k8s.io, where: [everywhere], name: any}
  - {who: [hub], mayNot: [escalate], what: clusterroles.rbac.authorization.k8s.io, where: [everywhere], name: fleet-bundle-deployment}
  - {who: [hub], mayNot: [bind, escalate], what: roles.rbac.authorization.k8s.io, where: [workspace, own], name: any}
  - {who: [hub], mayNot: [update, patch, deletecollection], what: clusterroles.rbac.authorization.k8s.io, where: [everywhere], name: cluster-admin}
  - {who: [hub], mayNot: [update, patch], what: clusterrolebindings.rbac.authorization.k8s.io, where: [everywhere], name: cluster-admin}
  - {who: [hub], mayNot: [update, patch], what: clusterrolebindings.rbac.authorization.k8s.io, where: [everywhere], name: fleet-controller}
  - {who: [hub], mayNot: [update, patch], what: namespaces, where: [everywhere], name: kube-system}
  - {who: [hub], mayNot: [update, patch], what: namespaces/finalize, where: [everywhere], name: any}
  - {who: [hub], mayNot: [patch, deletecollection], what: secrets, where: [workspace, system, kube-system], name: any}
  - {who: [hub], mayNot: [delete, deletecollection], what: leases.coordination.k8s.io, where: [kube-system, own], name: any}
  - {who: [hub], mayNot: [deletecollection], what: leases.coordination.k8s.io, where: [system], name: any}
  - {who: [hub], mayNot: [create, update, patch, delete, list, watch], what: deployments.apps, where: [system, workspace], name: fleet-controller}
  - {who: [hub], mayNot: [get], what: deployments.apps, where: [workspace, kube-system], name: any}
  - {who: [hub], mayNot: [create, get, list, delete], what: daemonsets.apps, where: [system, kube-system], name: any}
  - {who: [hub], mayNot: [create, get, list, delete], what: jobs.batch, where: [system, workspace], name: any}
  - {who: [hub], mayNot: [get, list, watch, create, delete], what: pods, where: [system, workspace, kube-system], name: any}
  - {who: [hub], mayNot: [get], what: pods/log, where: [system, kube-system], name: any}
  - {who: [hub], mayNot: [get, list, watch, delete], what: events, where: [system, workspace], name: any}
  - {who: [hub], mayNot: [get, list, patch], what: nodes, where: [everywhere], name: any}
  - {who: [hub], mayNot: [get, list, create], what: persistentvolumes, where: [everywhere], name: any}
  - {who: [hub], mayNot: [get], what: customresourcedefinitions.apiextensions.k8s.io, where: [everywhere], name: contents.fleet.cattle.io}
  - {who: [hub], mayNot: [create, patch, delete], what: validatingadmissionpolicies.admissionregistration.k8s.io, where: [everywhere], name: any}
  - {who: [hub], mayNot: [create, patch], what: certificatesigningrequests.certificates.k8s.io, where: [everywhere], name: any}

  # An author cannot approve, and an approver cannot change what is deployed.
  - {section: The roles for users, who: [users], may: [get, list, watch], what: bundles.fleet.cattle.io, where: [workspace], name: any}
  - {who: [users], mayNot: [create, update, patch, delete], what: bundles.fleet.cattle.io, where: [workspace], name: any}
  - {who: [users], mayNot: [create, update, patch, delete], what: bundlerevisions.fleet.cattle.io, where: [workspace], name: any}
  - {who: [users], mayNot: [create, update, patch, delete], what: policies.fleet.cattle.io, where: [workspace], name: any}
  - {who: [users], mayNot: [create, update, patch, delete], what: clusters.fleet.cattle.io, where: [workspace], name: any}
  - {who: [fleet-author], may: [create, update, patch, delete], what: gitrepos.fleet.cattle.io, where: [workspace], name: any}
  - {who: [fleet-author], may: [create, update, patch, delete], what: helmops.fleet.cattle.io, where: [workspace], name: any}
  - {who: [fleet-viewer, fleet-approver], mayNot: [create, update, patch, delete], what: gitrepos.fleet.cattle.io, where: [workspace], name: any}
  - {who: [fleet-viewer, fleet-approver], mayNot: [create, update, patch, delete], what: helmops.fleet.cattle.io, where: [workspace], name: any}
  - {who: [fleet-approver], may: [create, get], what: rolloutrequests.fleet.cattle.io, where: [workspace], name: any}
  - {who: [fleet-viewer, fleet-author, gitjob, importers, request], mayNot: [create], what: rolloutrequests.fleet.cattle.io, where: [workspace], name: any}
  - {who: [users], mayNot: [update, patch, delete], what: rolloutrequests.fleet.cattle.io, where: [workspace], name: any}
  - {who: [users], mayNot: [update, patch], what: rolloutrequests.fleet.cattle.io/status, where: [workspace], name: any}
  - {who: [users], mayNot: [create, list], what: rolloutrequests.fleet.cattle.io, where: [other-workspace], name: any}
  - {who: [users], mayNot: [get, list, create], what: secrets, where: [workspace], name: any}
  - {who: [users], may: [get, list, watch], what: gitreporestrictions.fleet.cattle.io, where: [workspace], name: any}
  - {who: [users], mayNot: [create, update, patch, delete], what: gitreporestrictions.fleet.cattle.io, where: [workspace], name: any}
  - {who: [hub], may: [create, update], what: gitreporestrictions.fleet.cattle.io, where: [workspace], name: any}
  - {who: [users, hub], mayNot: [update, patch], what: namespaces, where: [workspace], name: any}

  # gitjob turns repositories into Bundles, and takes no part in registration.
  - {section: The gitjob Deployment, who: [gitjob], may: [get, list, create, update, patch, delete], what: bundles.fleet.cattle.io, where: [workspace], name: any}
  - {who: [gitjob], mayNot: [get, list, create, patch, delete], what: clusters.fleet.cattle.io, where: [workspace], name: own-cluster}
  - {who: [gitjob], mayNot: [create, update, patch, delete], what: bundledeployments.fleet.cattle.io, where: [own], name: any}
  - {who: [gitjob], mayNot: [create], what: serviceaccounts/token, where: [system, registration, agents], name: default}
  - {who: [gitjob], mayNot: [update, patch, delete], what: leases.coordination.k8s.io, where: [system], name: fleet-controller-lock}
  - {who: [gitjob], may: [get], what: leases.coordination.k8s.io, where: [system], name: fleet-checkpoint}
  - {who: [gitjob, importers, request], mayNot: [update, patch, delete], what: leases.coordination.k8s.io, where: [system], name: fleet-checkpoint}

  # Discovery only reads Cluster API's clusters, and only if it is enabled.
  - {section: Cluster API discovery, who: [hub-discovery], may: [list, watch], what: clusters.cluster.x-k8s.io, where: [workspace, everywhere]}
  - {who: [hub-discovery], may: [get], what: customresourcedefinitions.apiextensions.k8s.io, where: [everywhere], name: clusters.cluster.x-k8s.io}
  - {who: [hub-discovery], mayNot: [create, update, patch, delete, deletecollection], what: clusters.cluster.x-k8s.io, where: [workspace], name: any}
  - {who: [hub-discovery], mayNot: [update, patch], what: clusters.cluster.x-k8s.io/status, where: [workspace], name: any}
  - {who: [hub-discovery], mayNot: [get, list, watch], what: machines.cluster.x-k8s.io, where: [workspace, everywhere], name: any}
  - {who: [hub-discovery], mayNot: [update, patch, delete], what: customresourcedefinitions.apiextensions.k8s.io, where: [everywhere], name: clusters.cluster.x-k8s.io}
  - {who: [hub, gitjob, importers, request], mayNot: [list, watch], what: clusters.cluster.x-k8s.io, where: [workspace, everywhere]}
  - {who: [hub], mayNot: [get], what: customresourcedefinitions.apiextensions.k8s.io, where: [everywhere], name: clusters.cluster.x-k8s.io}

  # A restricted agent upgrades its own Deployment, but cannot change its own roles.
  - {section: A restricted agent, who: [agent-restricted], may: [get, update, patch], what: deployments.apps, where: [system], name: fleet-agent}
  - {who: [agent-restricted], mayNot: [create, delete], what: deployments.apps, where: [system], name: fleet-agent}
  - {who: [agent-restricted], mayNot: [get, list, create, update, patch, delete], what: deployments.apps, where: [default, kube-system], name: any}
  - {who: [agent-restricted], mayNot: [create, update, patch, bind, escalate], what: clusterroles.rbac.authorization.k8s.io, where: [everywhere], name: fleet-agent-system-fleet-agent-role}
  - {who: [agent-restricted], mayNot: [create, update, patch, bind, escalate], what: roles.rbac.authorization.k8s.io, where: [system], name: fleet-agent}
  - {who: [agent-restricted], mayNot: [use], what: securitycontextconstraints.security.openshift.io, where: [system], name: privileged}
