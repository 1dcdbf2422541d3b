# Run with: promtool test rules alerts.test.yaml
# Each rule must fire on its fault, and stay quiet on a healthy server or a brief disturbance.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: RaftchartServerDown fires
    interval: 1m
    input_series:
      - series: up{job="raftchart",instance="a"}
        values: 0x30
      - series: up{job="raftchart",instance="b"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartServerDown",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartServerDown is quiet
    interval: 1m
    input_series:
      - series: up{job="raftchart",instance="a"}
        values: 1x28 0 1
      - series: up{job="raftchart",instance="b"}
        values: 1x30
      - series: up{job="kubernetes-pods",app_kubernetes_io_name="shop",instance="c"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartServerDown",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartAllServersDown fires
    interval: 1m
    input_series:
      - series: up{job="kubernetes-pods",app_kubernetes_io_name="raftchart",instance="a"}
        values: 0x30
      - series: up{job="kubernetes-pods",app_kubernetes_io_name="raftchart",instance="b"}
        values: 0x30
      - series: up{job="kubernetes-pods",app_kubernetes_io_name="shop",instance="c"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartAllServersDown",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartAllServersDown is quiet
    interval: 1m
    input_series:
      - series: up{job="raftchart",instance="a"}
        values: 0x30
      - series: up{job="raftchart",instance="b"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartAllServersDown",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartNoTargets fires
    interval: 1m
    input_series:
      - series: up{job="raftchart",instance="a"}
        values: 1x9 stale
      - series: up{job="other",instance="b"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartNoTargets",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartNoTargets is quiet
    interval: 1m
    input_series:
      - series: up{job="raftchart",instance="a"}
        values: 1x9 stale
      - series: up{job="kubernetes-pods",app_kubernetes_io_name="raftchart",instance="b"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartNoTargets",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartGroupDown fires
    interval: 1m
    input_series:
      - series: raftchart_has_leader{server="s1",group="main"}
        values: 1x30
      - series: raftchart_shards{server="s1",group="main"}
        values: 8192x30
      - series: raftchart_has_leader{server="s1",group="main/2"}
        values: 1x9 stale
      - series: raftchart_shards{server="s1",group="main/2"}
        values: 8192x9 stale
      - series: raftchart_shards{server="s1",group="south"}
        values: 16384x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartGroupDown",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartGroupDown is quiet
    interval: 1m
    input_series:
      - series: raftchart_has_leader{server="s1",group="main"}
        values: 1x30
      - series: raftchart_shards{server="s1",group="main"}
        values: 8192x9 16384x20
      - series: raftchart_has_leader{server="s1",group="main/2"}
        values: 1x9 stale
      - series: raftchart_shards{server="s1",group="main/2"}
        values: 8192x9 stale
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartGroupDown",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartNoLeader fires
    interval: 1m
    input_series:
      - series: raftchart_has_leader{server="s1",group="main"}
        values: 0x30
      - series: raftchart_has_leader{server="s2",group="main"}
        values: 0x30
      - series: raftchart_has_leader{server="s1",group="main/2"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartNoLeader",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartNoLeader is quiet
    interval: 1m
    input_series:
      - series: raftchart_has_leader{server="s1",group="main"}
        values: 0x30
      - series: raftchart_has_leader{server="s2",group="main"}
        values: 1x30
      - series: raftchart_has_leader{server="s1",group="main/2"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartNoLeader",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartServerNotReady fires
    interval: 1m
    input_series:
      - series: raftchart_ready{server="s1",group="main"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartServerNotReady",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartServerNotReady is quiet
    interval: 1m
    input_series:
      - series: raftchart_ready{server="s1",group="main"}
        values: 1x27 0 0 0
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartServerNotReady",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartFollowerSilent fires
    interval: 1m
    input_series:
      - series: raftchart_follower_silent_seconds{server="s1",group="main",follower="s2"}
        values: 0+60x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartFollowerSilent",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartFollowerSilent is quiet
    interval: 1m
    input_series:
      - series: raftchart_follower_silent_seconds{server="s1",group="main",follower="s2"}
        values: 0.05x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartFollowerSilent",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartFrequentElections fires
    interval: 1m
    input_series:
      - series: raftchart_leader_changes_total{server="s1",group="main"}
        values: 0+1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartFrequentElections",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartFrequentElections is quiet
    interval: 1m
    input_series:
      - series: raftchart_leader_changes_total{server="s1",group="main"}
        values: 1x20 2 3 4x7
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartFrequentElections",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartCommitStalled fires
    interval: 1m
    input_series:
      - series: raftchart_commit_lag_entries{server="s1",group="main"}
        values: 5x30
      - series: raftchart_commit_index{server="s1",group="main"}
        values: 7x30
      - series: raftchart_is_leader{server="s1",group="main"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartCommitStalled",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartCommitStalled is quiet
    interval: 1m
    input_series:
      - series: raftchart_commit_lag_entries{server="s1",group="main"}
        values: 5x30
      - series: raftchart_commit_index{server="s1",group="main"}
        values: 0+9x30
      - series: raftchart_is_leader{server="s1",group="main"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartCommitStalled",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartFollowerLagging fires
    interval: 1m
    input_series:
      - series: raftchart_follower_lag_seconds{server="s1",group="main",follower="s2"}
        values: 30x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartFollowerLagging",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartFollowerLagging is quiet
    interval: 1m
    input_series:
      - series: raftchart_follower_lag_seconds{server="s1",group="main",follower="s2"}
        values: 0.1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartFollowerLagging",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartApplyLagging fires
    interval: 1m
    input_series:
      - series: raftchart_apply_lag_entries{server="s1",group="main"}
        values: 50000x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartApplyLagging",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartApplyLagging is quiet
    interval: 1m
    input_series:
      - series: raftchart_apply_lag_entries{server="s1",group="main"}
        values: 500x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartApplyLagging",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartSlowDisk fires
    interval: 1m
    input_series:
      - series: raftchart_sync_duration_seconds_bucket{server="s1",group="main",le="0.01"}
        values: 0x30
      - series: raftchart_sync_duration_seconds_bucket{server="s1",group="main",le="1"}
        values: 0+100x30
      - series: raftchart_sync_duration_seconds_bucket{server="s1",group="main",le="+Inf"}
        values: 0+100x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartSlowDisk",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartSlowDisk is quiet
    interval: 1m
    input_series:
      - series: raftchart_sync_duration_seconds_bucket{server="s1",group="main",le="0.01"}
        values: 0+100x30
      - series: raftchart_sync_duration_seconds_bucket{server="s1",group="main",le="1"}
        values: 0+100x30
      - series: raftchart_sync_duration_seconds_bucket{server="s1",group="main",le="+Inf"}
        values: 0+100x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartSlowDisk",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartSlowCommands fires
    interval: 1m
    input_series:
      - series: raftchart_command_duration_seconds_bucket{server="s1",group="main",kind="write",le="0.1"}
        values: 0x30
      - series: raftchart_command_duration_seconds_bucket{server="s1",group="main",kind="write",le="2.5"}
        values: 0+100x30
      - series: raftchart_command_duration_seconds_bucket{server="s1",group="main",kind="write",le="+Inf"}
        values: 0+100x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartSlowCommands",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartSlowCommands is quiet
    interval: 1m
    input_series:
      - series: raftchart_command_duration_seconds_bucket{server="s1",group="main",kind="write",le="0.1"}
        values: 0+100x30
      - series: raftchart_command_duration_seconds_bucket{server="s1",group="main",kind="write",le="2.5"}
        values: 0+100x30
      - series: raftchart_command_duration_seconds_bucket{server="s1",group="main",kind="write",le="+Inf"}
        values: 0+100x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartSlowCommands",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartCommandsFailing fires
    interval: 1m
    input_series:
      - series: raftchart_command_failures_total{server="s1",group="main",outcome="not_done"}
        values: 0+5x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartCommandsFailing",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartCommandsFailing is quiet
    interval: 1m
    input_series:
      - series: raftchart_command_failures_total{server="s1",group="main",outcome="not_done"}
        values: 0x27 9 9 9
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartCommandsFailing",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartOverloaded fires
    interval: 1m
    input_series:
      - series: raftchart_requests_refused_total{server="s1",group="main"}
        values: 0+5x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartOverloaded",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartOverloaded is quiet
    interval: 1m
    input_series:
      - series: raftchart_requests_refused_total{server="s1",group="main"}
        values: 0x27 9 9 9
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartOverloaded",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartDiskSpaceLow fires
    interval: 1m
    input_series:
      - series: raftchart_disk_free_bytes{server="s1",group="main"}
        values: 10x30
      - series: raftchart_disk_size_bytes{server="s1",group="main"}
        values: 100x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartDiskSpaceLow",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartDiskSpaceLow is quiet
    interval: 1m
    input_series:
      - series: raftchart_disk_free_bytes{server="s1",group="main"}
        values: 20x30
      - series: raftchart_disk_size_bytes{server="s1",group="main"}
        values: 100x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartDiskSpaceLow",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartDiskFull fires
    interval: 1m
    input_series:
      - series: raftchart_disk_full{server="s1",group="main"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartDiskFull",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartDiskFull is quiet
    interval: 1m
    input_series:
      - series: raftchart_disk_full{server="s1",group="main"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartDiskFull",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartDiskStalled fires
    interval: 1m
    input_series:
      - series: raftchart_disk_stalled{server="s1",group="main"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartDiskStalled",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartDiskStalled is quiet
    interval: 1m
    input_series:
      - series: raftchart_disk_stalled{server="s1",group="main"}
        values: 0x29 1
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartDiskStalled",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartSnapshotsFailing fires
    interval: 1m
    input_series:
      - series: raftchart_snapshot_failures_total{server="s1",group="main"}
        values: 0+1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartSnapshotsFailing",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartSnapshotsFailing is quiet
    interval: 1m
    input_series:
      - series: raftchart_snapshot_failures_total{server="s1",group="main"}
        values: 0x25 1x4
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartSnapshotsFailing",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartDataNearLimit fires
    interval: 1m
    input_series:
      - series: raftchart_data_memory_bytes{server="s1",group="main"}
        values: 90x30
      - series: raftchart_data_memory_limit_bytes{server="s1",group="main"}
        values: 100x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartDataNearLimit",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartDataNearLimit is quiet
    interval: 1m
    input_series:
      - series: raftchart_data_memory_bytes{server="s1",group="main"}
        values: 90x30
      - series: raftchart_data_memory_limit_bytes{server="s1",group="main"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartDataNearLimit",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartMemoryFull fires
    interval: 1m
    input_series:
      - series: raftchart_memory_full{server="s1",group="main"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartMemoryFull",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartMemoryFull is quiet
    interval: 1m
    input_series:
      - series: raftchart_memory_full{server="s1",group="main"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartMemoryFull",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartProcessMemoryHigh fires
    interval: 1m
    input_series:
      - series: raftchart_process_resident_memory_bytes{instance="a"}
        values: 95x30
      - series: raftchart_process_memory_limit_bytes{instance="a"}
        values: 100x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartProcessMemoryHigh",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartProcessMemoryHigh is quiet
    interval: 1m
    input_series:
      - series: raftchart_process_resident_memory_bytes{instance="a"}
        values: 50x30
      - series: raftchart_process_memory_limit_bytes{instance="a"}
        values: 100x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartProcessMemoryHigh",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartCertificateExpiring fires
    interval: 1m
    input_series:
      - series: raftchart_certificate_expiry_timestamp_seconds{server="s1",group="main",certificate="server"}
        values: 1123200x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartCertificateExpiring",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartCertificateExpiring is quiet
    interval: 1m
    input_series:
      - series: raftchart_certificate_expiry_timestamp_seconds{server="s1",group="main",certificate="server"}
        values: 1296000x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartCertificateExpiring",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartClientsRejected fires
    interval: 1m
    input_series:
      - series: raftchart_rejected_clients_total{server="s1",group="main",reason="redis_login"}
        values: 0+3x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartClientsRejected",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartClientsRejected is quiet
    interval: 1m
    input_series:
      - series: raftchart_rejected_clients_total{server="s1",group="main",reason="redis_login"}
        values: 0x26 1x3
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartClientsRejected",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartMoveStuck fires
    interval: 1m
    input_series:
      - series: raftchart_oldest_move_age_seconds{server="s1",group="main"}
        values: 0+60x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartMoveStuck",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartMoveStuck is quiet
    interval: 1m
    input_series:
      - series: raftchart_oldest_move_age_seconds{server="s1",group="main"}
        values: 2x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartMoveStuck",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartMovesBlocked fires
    interval: 1m
    input_series:
      - series: raftchart_moves_blocked{server="s1",group="main"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartMovesBlocked",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartMovesBlocked is quiet
    interval: 1m
    input_series:
      - series: raftchart_moves_blocked{server="s1",group="main"}
        values: 0x25 1x4
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartMovesBlocked",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartTransactionStuck fires
    interval: 1m
    input_series:
      - series: raftchart_oldest_transaction_age_seconds{server="s1",group="main"}
        values: 0+60x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartTransactionStuck",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartTransactionStuck is quiet
    interval: 1m
    input_series:
      - series: raftchart_oldest_transaction_age_seconds{server="s1",group="main"}
        values: 0.1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartTransactionStuck",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartFailedInstances fires
    interval: 1m
    input_series:
      - series: raftchart_failed_instances{server="s1",group="main"}
        values: 2x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartFailedInstances",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartFailedInstances is quiet
    interval: 1m
    input_series:
      - series: raftchart_failed_instances{server="s1",group="main"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartFailedInstances",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartDeadLetters fires
    interval: 1m
    input_series:
      - series: raftchart_dead_letters{server="s1",group="main"}
        values: 2x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartDeadLetters",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartDeadLetters is quiet
    interval: 1m
    input_series:
      - series: raftchart_dead_letters{server="s1",group="main"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartDeadLetters",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartEndlessRetries fires
    interval: 1m
    input_series:
      - series: raftchart_activity_failures_max{server="s1",group="main"}
        values: 5+1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartEndlessRetries",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartEndlessRetries is quiet
    interval: 1m
    input_series:
      - series: raftchart_activity_failures_max{server="s1",group="main"}
        values: 3x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartEndlessRetries",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartActivitiesNotTaken fires
    interval: 1m
    input_series:
      - series: raftchart_activity_wait_seconds{server="s1",group="main"}
        values: 0+60x30
      - series: raftchart_activity_wait_seconds{server="s2",group="main"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartActivitiesNotTaken",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartActivitiesNotTaken is quiet
    interval: 1m
    input_series:
      - series: raftchart_activity_wait_seconds{server="s1",group="main"}
        values: 3x30
      - series: raftchart_activity_wait_seconds{server="s2",group="main"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartActivitiesNotTaken",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartTimersLate fires
    interval: 1m
    input_series:
      - series: raftchart_timer_lag_seconds{server="s1",group="main"}
        values: 60x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartTimersLate",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartTimersLate is quiet
    interval: 1m
    input_series:
      - series: raftchart_timer_lag_seconds{server="s1",group="main"}
        values: 0.1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartTimersLate",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartStepInterrupted fires
    interval: 1m
    input_series:
      - series: raftchart_interrupted_steps{server="s1",group="main"}
        values: 1x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartStepInterrupted",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartStepInterrupted is quiet
    interval: 1m
    input_series:
      - series: raftchart_interrupted_steps{server="s1",group="main"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartStepInterrupted",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: RaftchartIdsWillFillMemory fires
    interval: 1m
    input_series:
      - series: raftchart_event_id_bytes{instance="a",group="main"}
        values: 0+50x240
      - series: raftchart_event_id_retention_seconds{instance="a",group="main"}
        values: 604800x240
      - series: raftchart_data_memory_bytes{instance="a",group="main"}
        values: 30000+50x240
      - series: raftchart_data_memory_limit_bytes{instance="a",group="main"}
        values: 100000x240
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartIdsWillFillMemory",alertstate="firing"})
        eval_time: 4h
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartIdsWillFillMemory is quiet
    interval: 1m
    input_series:
      - series: raftchart_event_id_bytes{instance="a",group="main"}
        values: 0+5x240
      - series: raftchart_event_id_retention_seconds{instance="a",group="main"}
        values: 604800x240
      - series: raftchart_data_memory_bytes{instance="a",group="main"}
        values: 30000+5x240
      - series: raftchart_data_memory_limit_bytes{instance="a",group="main"}
        values: 100000x240
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartIdsWillFillMemory",alertstate="firing"})
        eval_time: 4h
        exp_samples: []
  - name: RaftchartClockOffset fires
    interval: 1m
    input_series:
      - series: raftchart_clock_offset_seconds{server="s1",group="main"}
        values: -60x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartClockOffset",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: RaftchartClockOffset is quiet
    interval: 1m
    input_series:
      - series: raftchart_clock_offset_seconds{server="s1",group="main"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS{alertname="RaftchartClockOffset",alertstate="firing"})
        eval_time: 30m
        exp_samples: []
