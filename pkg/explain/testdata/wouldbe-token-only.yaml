exists: false
expiries: []
joinedBy: agent
name: edge-1
next: 'Install the agent''s chart on the cluster with the values of the token: `fleet
  token values edge -n fleet-default`. If it is installed, it has not reached the
  hub: check the agent''s pod, Events and log there.'
requests: []
state: Requested
steps:
- detail: the hub creates the Cluster and its namespace when it grants a request
  state: ahead
  step: place on the hub
- detail: edge, expires 2026-03-02T00:00:00Z
  since: "2026-03-01T12:00:03Z"
  state: done
  step: registration token
- detail: the hub cannot detect the agent until it requests registration
  state: waits
  step: agent on its cluster
- detail: no ClusterRegistration received
  state: waits
  step: request
- state: ahead
  step: grant
- state: ahead
  step: credential
- state: ahead
  step: first heartbeat
- state: ahead
  step: afterwards
unknown: []
warnings: []
workspace: fleet-default
