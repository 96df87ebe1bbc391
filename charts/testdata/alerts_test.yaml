# Input for promtool test rules. alerts.yaml is the spec of the rendered PrometheusRule. fleet_alerts_test.go generates more cases.
rule_files: [alerts.yaml]
tests:
  - name: a healthy hub with a standby and short interruptions
    interval: 1m
    input_series:
      - {series: 'fleet_leader{role="controller", pod="a"}', values: 1x10 0x110}
      - {series: 'fleet_leader{role="controller", pod="b"}', values: 0x12 1x108}
      - {series: 'fleet_leader{role="gitjob"}', values: 1x120}
      - {series: 'fleet_leader{role="gitjob", shard_id="a"}', values: 0x2 1x118}
      - {series: 'fleet_shard_configured{role="gitjob", shard_id="a"}', values: 1x120}
      - {series: 'fleet_clusters{state="Connected", joined_by="agent"}', values: 5x120}
      - {series: 'fleet_clusters{state="Silent", joined_by="agent"}', values: 2x10 0x110}
      - {series: fleet_registration_provenance_enforced, values: 0x2 1x118}
      - {series: fleet_restore_paused, values: 0x120}
      - {series: fleet_gateway_ready_replicas, values: 0x3 1x117}
      - {series: fleet_gateway_certificate_expiration_timestamp_seconds, values: 2592000x120}
      - {series: fleet_gateway_certificate_untrusted, values: 0x120}
      - {series: 'fleet_problems{kind="Cluster", name="a", reason="Offline"}', values: 1x10 stale}
      - {series: 'fleet_problems{kind="Cluster", name="a", reason="UninstallFailed"}', values: 1x8 stale}
      - {series: 'fleet_problems{kind="ClusterRegistration", name="a", reason="WaitingForApproval"}', values: 1x50 stale}
      - {series: 'fleet_problems{kind="GitRepo", name="a", reason="Stalled"}', values: 1x10 stale}
      - {series: 'fleet_problems{kind="HelmOp", name="a", reason="Stalled"}', values: 1x8 stale}
      - {series: 'fleet_problems{kind="Bundle", name="a", reason="Refused"}', values: 1x10 stale}
      - {series: 'fleet_problems{kind="Bundle", name="a", reason="ErrApplied", of="user"}', values: 1x10 stale}
      - {series: 'fleet_problems{kind="Bundle", name="a", reason="InvalidTarget"}', values: 1x8 stale}
      - {series: 'fleet_problems{kind="Bundle", name="a", reason="InstallFailed"}', values: 1x8 stale}
      - {series: 'fleet_problems{kind="Bundle", name="a", reason="RolledBack"}', values: 1x8 stale}
      # This alert bridges gaps of three minutes, so seven are the most that stay silent.
      - {series: 'fleet_problems{kind="Bundle", name="a", reason="WorkloadNotReady"}', values: 1x6 stale}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[2h])
        eval_time: 2h
        exp_samples: []

  - name: the alerts for a missing leader fire
    interval: 1m
    input_series:
      - {series: 'fleet_leader{role="controller"}', values: 0x10}
      - {series: 'fleet_leader{role="controller", shard_id="a"}', values: 1x10}
      - {series: 'fleet_leader{role="gitjob", shard_id="b"}', values: 1x10}
      - {series: 'fleet_shard_configured{role="controller", shard_id="a"}', values: 1x10}
      - {series: 'fleet_shard_configured{role="gitjob", shard_id="a"}', values: 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="FleetControllerDown"}', value: 1}
          - {labels: '{alertname="FleetGitJobDown"}', value: 1}
          - {labels: '{alertname="FleetShardDown"}', value: 1}
    alert_rule_test:
      - alertname: FleetShardDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, role: gitjob, shard_id: a}
            exp_annotations:
              summary: The gitjob of shard a has no working leader. Check its Pods, or move its objects to another shard.

  - name: each offline cluster has its own alert, and one more stands for the rest
    interval: 1m
    input_series:
      - {series: fleet_clusters, values: 1x40}
      - {series: 'fleet_problems{workspace="shop", kind="Cluster", name="first", reason="Offline"}', values: 1x20 stale}
      - {series: 'fleet_problems{workspace="lab", kind="Cluster", name="second", reason="Offline"}', values: _x10 1x30}
      - {series: 'fleet_problems{workspace="lab", kind="Cluster", reason="Offline"}', values: _x10 980x30}
    alert_rule_test:
      - alertname: FleetClustersOffline
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, workspace: shop, name: first}
            exp_annotations:
              summary: Cluster shop/first is not connected. Run fleet cluster explain first -n shop.
      - alertname: FleetClustersOffline
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, workspace: lab, name: second}
            exp_annotations:
              summary: Cluster lab/second is not connected. Run fleet cluster explain second -n lab.
          - exp_labels: {severity: warning, workspace: lab}
            exp_annotations:
              summary: At least 980 more clusters in lab are not connected. Run fleet cluster list -n lab.

  - name: a pause alerts after a day, although the leader changed in between
    interval: 5m
    input_series:
      - {series: 'fleet_workspace_paused_timestamp_seconds{workspace="shop", pod="a"}', values: 0x140 stale}
      - {series: 'fleet_workspace_paused_timestamp_seconds{workspace="shop", pod="b"}', values: _x145 0x145}
    alert_rule_test:
      - {alertname: FleetWorkspacePaused, eval_time: 23h59m, exp_alerts: []}
      - alertname: FleetWorkspacePaused
        eval_time: 24h
        exp_alerts:
          - exp_labels: {severity: warning, workspace: shop}
            exp_annotations:
              summary: Workspace shop has been paused for over a day, so no change is deployed. Run fleet status -n shop.
