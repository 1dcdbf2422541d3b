# Alert rules for Prometheus. They expect a scrape job whose name contains "raftchart", or the
# pod label of kubernetes.yaml, and one cluster of each name in a job and namespace. "runbook" is a
# section of the manual.
groups:
  - name: raftchart
    rules:
      - alert: RaftchartServerDown
        expr: (up{job=~".*raftchart.*"} or up{app_kubernetes_io_name="raftchart"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook: docs/2-guides/operations/troubleshooting.md#a-server-is-down
      - alert: RaftchartAllServersDown
        expr: max by (job, namespace) (up{job=~".*raftchart.*"} or up{app_kubernetes_io_name="raftchart"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No server of {{ $labels.job }} answers"
          runbook: docs/2-guides/operations/troubleshooting.md#no-leader
      - alert: RaftchartNoTargets
        expr: absent(up{job=~".*raftchart.*"} or up{app_kubernetes_io_name="raftchart"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus has no raftchart server to scrape"
          runbook: docs/2-guides/operations/troubleshooting.md#no-leader
      # A group that reported within a day is silent. It was removed on purpose if the other groups
      # of its cluster have all 16,384 slots. A shard of actors, whose servers report timers, counts
      # as 64 slots.
      - alert: RaftchartGroupDown
        expr: >-
          label_replace(
            max by (job, namespace, group) (max_over_time(raftchart_has_leader[1d]))
            unless max by (job, namespace, group) (raftchart_has_leader),
            "first_group", "$1", "group", "([^/]*).*")
          unless on (job, namespace, first_group)
          sum by (job, namespace, first_group) (label_replace(
            max by (job, namespace, group) (
              (raftchart_shards * 64 and raftchart_timers) or raftchart_shards),
            "first_group", "$1", "group", "([^/]*).*")) >= 16384
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No server of {{ $labels.group }} answers"
          runbook: docs/2-guides/operations/troubleshooting.md#no-leader
      - alert: RaftchartNoLeader
        expr: max by (job, namespace, group) (raftchart_has_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.group }} has no leader"
          runbook: docs/2-guides/operations/troubleshooting.md#no-leader
      - alert: RaftchartServerNotReady
        expr: raftchart_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Server {{ $labels.server }} of {{ $labels.group }} is not ready"
          runbook: docs/2-guides/operations/troubleshooting.md#a-server-is-down
      - alert: RaftchartFollowerSilent
        expr: raftchart_follower_silent_seconds > 10
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The leader of {{ $labels.group }} does not hear from {{ $labels.follower }}"
          runbook: docs/2-guides/operations/troubleshooting.md#a-server-is-down
      - alert: RaftchartFrequentElections
        expr: max by (job, namespace, group) (increase(raftchart_leader_changes_total[15m])) > 6
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }} changes its leader often"
          runbook: docs/2-guides/operations/troubleshooting.md#frequent-elections
      - alert: RaftchartCommitStalled
        expr: >-
          raftchart_commit_lag_entries > 0
          and changes(raftchart_commit_index[2m]) == 0
          and raftchart_is_leader == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The leader of {{ $labels.group }} commits nothing"
          runbook: docs/2-guides/operations/troubleshooting.md#slow-commands
      - alert: RaftchartFollowerLagging
        expr: raftchart_follower_lag_seconds > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.follower }} of {{ $labels.group }} is behind its leader"
          runbook: docs/2-guides/operations/troubleshooting.md#a-server-lags
      - alert: RaftchartApplyLagging
        expr: raftchart_apply_lag_entries > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Server {{ $labels.server }} of {{ $labels.group }} is slow to apply its log"
          runbook: docs/2-guides/operations/troubleshooting.md#a-server-lags
      - alert: RaftchartSlowDisk
        expr: histogram_quantile(0.99, rate(raftchart_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Server {{ $labels.server }} of {{ $labels.group }} has a slow disk"
          runbook: docs/2-guides/operations/troubleshooting.md#slow-commands
      - alert: RaftchartSlowCommands
        expr: histogram_quantile(0.99, rate(raftchart_command_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Server {{ $labels.server }} of {{ $labels.group }} is slow to serve commands"
          runbook: docs/2-guides/operations/troubleshooting.md#slow-commands
      - alert: RaftchartCommandsFailing
        expr: rate(raftchart_command_failures_total[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Server {{ $labels.server }} of {{ $labels.group }} fails commands"
          runbook: docs/2-guides/operations/troubleshooting.md#no-leader
      # Clients refuse calls in their own queues too, so a lasting queue counts without refusals.
      - alert: RaftchartOverloaded
        expr: >-
          max by (job, namespace, group) (
            rate(raftchart_requests_refused_total[2m]) > 0 or raftchart_requests_waiting > 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The leader of {{ $labels.group }} gets more calls than it can finish"
          runbook: docs/2-guides/operations/troubleshooting.md#slow-commands
      - alert: RaftchartDiskSpaceLow
        expr: raftchart_disk_free_bytes / raftchart_disk_size_bytes < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Server {{ $labels.server }} of {{ $labels.group }} has little disk space"
          runbook: docs/2-guides/operations/troubleshooting.md#disks
      - alert: RaftchartDiskFull
        expr: raftchart_disk_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Server {{ $labels.server }} of {{ $labels.group }} has a full disk"
          runbook: docs/2-guides/operations/troubleshooting.md#disks
      - alert: RaftchartDiskStalled
        expr: raftchart_disk_stalled == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Server {{ $labels.server }} of {{ $labels.group }} has a disk that hangs"
          runbook: docs/2-guides/operations/troubleshooting.md#disks
      - alert: RaftchartSnapshotsFailing
        expr: increase(raftchart_snapshot_failures_total[10m]) > 2
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            Server {{ $labels.server }} of {{ $labels.group }} fails to write or transfer
            snapshots
          runbook: docs/2-guides/operations/troubleshooting.md#disks
      - alert: RaftchartDataNearLimit
        expr: raftchart_data_memory_bytes / (raftchart_data_memory_limit_bytes > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Server {{ $labels.server }} of {{ $labels.group }} is near maxmemory"
          runbook: docs/2-guides/operations/troubleshooting.md#memory
      - alert: RaftchartMemoryFull
        expr: max by (job, namespace, group) (raftchart_memory_full) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.group }} rejects writes: free what its log names, or raise --maxmemory"
          runbook: docs/2-guides/operations/troubleshooting.md#memory
      - alert: RaftchartProcessMemoryHigh
        expr: >-
          raftchart_process_resident_memory_bytes / raftchart_process_memory_limit_bytes > 0.9
          or raftchart_process_heap_bytes / raftchart_process_heap_limit_bytes > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is about to run out of memory"
          runbook: docs/2-guides/operations/troubleshooting.md#memory
      - alert: RaftchartCertificateExpiring
        expr: raftchart_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The certificate "{{ $labels.certificate }}" of {{ $labels.server }} expires within 14
            days
          runbook: docs/2-guides/operations/troubleshooting.md#a-certificate-expires
      - alert: RaftchartClientsRejected
        expr: rate(raftchart_rejected_clients_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            Server {{ $labels.server }} of {{ $labels.group }} rejects clients ({{ $labels.reason
            }})
          runbook: docs/2-guides/operations/troubleshooting.md#clients-are-rejected
      - alert: RaftchartMoveStuck
        expr: max by (job, namespace, group) (raftchart_oldest_move_age_seconds) > 60
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Slots of {{ $labels.group }} are unavailable because their move does not end"
          runbook: docs/2-guides/operations/troubleshooting.md#a-move-or-a-transaction-is-stuck
      - alert: RaftchartMovesBlocked
        expr: raftchart_moves_blocked > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }} cannot move slots to another group"
          runbook: docs/2-guides/operations/troubleshooting.md#a-move-or-a-transaction-is-stuck
      - alert: RaftchartTransactionStuck
        expr: max by (job, namespace, group) (raftchart_oldest_transaction_age_seconds) > 30
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A transaction keeps slots of {{ $labels.group }} locked"
          runbook: docs/2-guides/operations/troubleshooting.md#a-move-or-a-transaction-is-stuck
      - alert: RaftchartFailedInstances
        expr: max by (job, namespace, group) (raftchart_failed_instances) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Replicated actors of {{ $labels.group }} have failed"
          runbook: docs/2-guides/operations/troubleshooting.md#instances-have-failed
      - alert: RaftchartDeadLetters
        expr: max by (job, namespace, group) (raftchart_dead_letters) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Replicated actors of {{ $labels.group }} keep messages that they have not applied"
          runbook: docs/2-guides/operations/troubleshooting.md#dead-letters-wait
      - alert: RaftchartEndlessRetries
        expr: max by (job, namespace, group) (raftchart_activity_failures_max) >= 10
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "An activity of {{ $labels.group }} keeps failing"
          runbook: docs/2-guides/operations/troubleshooting.md#an-activity-keeps-failing
      - alert: RaftchartActivitiesNotTaken
        expr: max by (job, namespace, group) (raftchart_activity_wait_seconds) > 30
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Activities of {{ $labels.group }} wait to start"
          runbook: docs/2-guides/operations/troubleshooting.md#activities-wait
      - alert: RaftchartTimersLate
        expr: min by (job, namespace, group) (raftchart_timer_lag_seconds) > 30
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Timers of replicated actors in {{ $labels.group }} fire late"
          runbook: docs/2-guides/operations/troubleshooting.md#timers-are-late
      - alert: RaftchartStepInterrupted
        expr: max by (job, namespace, server) (raftchart_interrupted_steps) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Server {{ $labels.server }} has interrupted a step, and needs a restart"
          runbook: docs/2-guides/operations/troubleshooting.md#a-step-was-interrupted
      # Compares the free memory of a process with three forecasts for the ids of all its groups.
      # The first two extend the growth of the last hour and of the last day, so that neither a past
      # burst nor a daily peak counts; their 27 hours include those of "for". The third is the growth
      # that is left until ids expire as fast as they come, one retention after they began to grow.
      # It does not apply if they have grown for longer than that. Its hourly maximums hide restarts.
      - alert: RaftchartIdsWillFillMemory
        expr: >-
          min by (job, namespace, instance) (raftchart_data_memory_limit_bytes - raftchart_data_memory_bytes > 0)
          < 27 * 3600 * sum by (job, namespace, instance) (deriv(raftchart_event_id_bytes[1h]))
          < 27 * 3600 * sum by (job, namespace, instance) (deriv(raftchart_event_id_bytes[1d]))
          < (
            sum by (job, namespace, instance) (
              deriv(max_over_time(raftchart_event_id_bytes[1h])[1d:15m]) * raftchart_event_id_retention_seconds
              - (raftchart_event_id_bytes - min_over_time(max_over_time(raftchart_event_id_bytes[1h])[8d:1h]))) >= 0
            or sum by (job, namespace, instance) (raftchart_event_id_bytes) + Inf)
        for: 3h
        labels: { severity: warning }
        annotations:
          summary: "Ids and keys will fill {{ $labels.instance }} within a day: lower idKeptMs, or raise --maxmemory"
          runbook: docs/2-guides/operations/troubleshooting.md#ids-will-fill-the-memory
      - alert: RaftchartClockOffset
        expr: abs(raftchart_clock_offset_seconds) > 5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Server {{ $labels.server }} of {{ $labels.group }} has a wrong clock"
          runbook: docs/2-guides/operations/troubleshooting.md#a-clock-is-wrong
