# For `promtool test rules`: synthetic series and the alerts that they must trigger. Run by tests/ops/rules_test.py.
rule_files: [../../ops/prometheus/quorate.rules.yml]
evaluation_interval: 15s

tests:
  # No alert fires for a loaded cluster with one slower disk, a distant node and occasional slow requests.
  - name: healthy
    interval: 15s
    input_series:
      - {series: 'up{job="q", instance="a"}', values: 1x120}
      - {series: 'up{job="q", instance="b"}', values: 1x120}
      - {series: 'quorate_build_info{job="q", instance="a", version="1"}', values: 1x120}
      - {series: 'quorate_build_info{job="q", instance="b", version="1"}', values: 1x120}
      - {series: 'quorate_role{job="q", instance="a", role="leader"}', values: '0x40 1x79'}
      - {series: 'quorate_role{job="q", instance="b", role="leader"}', values: '1x39 0x80'}  # briefly no leader
      - {series: 'quorate_leader_changes_total{job="q", instance="a"}', values: '1x40 2x79'}
      - {series: 'quorate_log_sync_duration_seconds_sum{job="q", instance="a"}', values: 0+45x120}
      - {series: 'quorate_log_sync_duration_seconds_count{job="q", instance="a"}', values: 0+1500x120}  # 30 ms
      - {series: 'quorate_log_sync_duration_seconds_sum{job="q", instance="b"}', values: 0+15x120}
      - {series: 'quorate_log_sync_duration_seconds_count{job="q", instance="b"}', values: 0+3000x120}  # 5 ms
      - {series: 'quorate_peer_round_trip_seconds{job="q", instance="a", peer="2"}', values: '0.08x60 0.5 0.5 0.08x57'}
      - {series: 'quorate_peer_last_contact_seconds{job="q", instance="a", peer="2"}', values: 0.05x120}
      - {series: 'quorate_peer_lost_pings_total{job="q", instance="a", peer="2"}', values: 0+1x120}
      - {series: 'quorate_peer_clock_offset_seconds{job="q", instance="a", peer="2"}', values: -0.04x120}
      - {series: 'quorate_data_age_seconds{job="q", instance="b"}', values: '0.05x60 2 0.05x58'}
      - {series: 'quorate_certificate_ends_seconds{job="q", instance="a"}', values: 1728000x120}  # in 20 days
      - {series: 'quorate_disk_free_bytes{job="q", instance="a"}', values: 80e9-1e8x120}
      - {series: 'quorate_differing_replicas{job="q", instance="a"}', values: 0x120}
      - {series: 'quorate_disk_full{job="q", instance="a"}', values: 0x120}
      - {series: 'quorate_database_full{job="q", instance="a"}', values: 0x120}
      - {series: 'quorate_disk_stuck{job="q", instance="a"}', values: '0x60 1 0x58'}
      - {series: 'quorate_client_memory_bytes{job="q", instance="a"}', values: 1e7x120}
      - {series: 'quorate_client_memory_limit_bytes{job="q", instance="a"}', values: 256e6x120}
      - {series: 'quorate_refusals_total{job="q", instance="a", reason="NOT_LEADER"}', values: 0+1000x120}
      - {series: 'quorate_slow_requests_total{job="q", instance="a", because="sync"}', values: 0+100x120}
      - {series: 'quorate_request_timeouts_total{job="q", instance="a", operation="put", level="commit"}', values: 0+1x120}
      - {series: 'quorate_request_duration_seconds_count{job="q", instance="a", operation="put", level="commit"}', values: 0+15000x120}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 12m, exp_samples: []}
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: []}

  - name: one replica differs from the other two
    interval: 15s
    input_series:
      - {series: 'quorate_differing_replicas{job="q", instance="a"}', values: '0x10 1x10'}
      - {series: 'quorate_differing_replicas{job="q", instance="b"}', values: '0x10 2x10'}
      - {series: 'quorate_differing_replicas{job="q", instance="c"}', values: '0x10 1x10'}
    alert_rule_test:
      - alertname: QuorateReplicaMismatch
        eval_time: 4m
        exp_alerts:
          - exp_labels: {job: q, severity: critical}
            exp_annotations:
              summary: The replicas of q hold different data
              description: Reads may depend on the node that serves them. `quorate verify` names the member and explains the repair.
              runbook: docs/operations/disaster-recovery.md#verify-replica-consistency

  - name: a database is corrupt, and is rebuilt after three minutes
    interval: 1m
    input_series:
      - {series: 'quorate_database_corrupt{job="q", instance="a"}', values: '_ 1 1 1 stale'}
      - {series: 'quorate_database_rebuilt{job="q", instance="a"}', values: '_ _ _ _ 1x30'}
      - {series: 'process_start_time_seconds{job="q", instance="a"}', values: '0x3 240x30'}
    alert_rule_test:
      - alertname: QuorateDatabaseCorrupt
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: q, instance: a, severity: critical}
            exp_annotations:
              summary: The database of a is corrupt
              description: The node serves its intact data, and repairs itself from its own log or from an intact voter. Run `quorate doctor`.
              runbook: docs/operations/disaster-recovery.md#database-corruption
      - {alertname: QuorateDatabaseCorrupt, eval_time: 4m, exp_alerts: []}
      - alertname: QuorateDatabaseRebuilt
        eval_time: 4m
        exp_alerts:
          - exp_labels: {job: q, instance: a, severity: warning}
            exp_annotations:
              summary: a has replaced its database, or has set it aside
              description: The node's log gives the reason. After corruption, check its disk.
              runbook: docs/operations/disaster-recovery.md#database-corruption
      - {alertname: QuorateDatabaseRebuilt, eval_time: 20m, exp_alerts: []}

  - name: a database is replaced without a restart
    interval: 1m
    input_series:
      - {series: 'quorate_database_rebuilt{job="q", instance="a"}', values: '0x29 1x30'}
      - {series: 'process_start_time_seconds{job="q", instance="a"}', values: '0x60'}
    alert_rule_test:
      - alertname: QuorateDatabaseRebuilt
        eval_time: 31m
        exp_alerts:
          - exp_labels: {job: q, instance: a, severity: warning}
            exp_annotations:
              summary: a has replaced its database, or has set it aside
              description: The node's log gives the reason. After corruption, check its disk.
              runbook: docs/operations/disaster-recovery.md#database-corruption
      - {alertname: QuorateDatabaseRebuilt, eval_time: 50m, exp_alerts: []}

  - name: a node is down, and the others have no leader
    interval: 15s
    input_series:
      - {series: 'up{job="q", instance="a"}', values: '1x20 0x40'}
      - {series: 'up{job="q", instance="b"}', values: 1x60}
      - {series: 'up{job="q", instance="c"}', values: 1x60}
      - {series: 'up{job="something else", instance="a"}', values: 0x60}
      - {series: 'quorate_build_info{job="q", instance="a", version="1"}', values: '1x20 stale'}
      - {series: 'quorate_role{job="q", instance="a", role="leader"}', values: '1x20 stale'}
      - {series: 'quorate_role{job="q", instance="b", role="leader"}', values: 0x60}
      - {series: 'quorate_role{job="q", instance="c", role="leader"}', values: 0x60}
      - {series: 'quorate_peer_last_contact_seconds{job="q", instance="b", peer="1"}', values: '0x20 0+15x40'}  # caused by the node that is down
    alert_rule_test:
      - alertname: QuorateNodeDown
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: q, instance: a, severity: warning}
            exp_annotations:
              summary: a is down or unreachable
              description: >-
                2 of 3 nodes respond. If the process has exited, check the end of its log. Otherwise, look for a paused process
                or a network fault.
              runbook: docs/operations/failover.md#node-failures
      - alertname: QuorateNoLeader
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: q, severity: critical}
            exp_annotations:
              summary: "q has no leader, so writes and strong reads fail"
              description: 2 nodes respond, but none is the leader. A majority of voters must be up and able to reach each other.
              runbook: docs/operations/troubleshooting.md#no-leader-or-frequent-elections
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{alertname="QuorateNodeDown"}', value: 1}, {labels: '{alertname="QuorateNoLeader"}', value: 1}]

  - name: a slow disk, and writes that wait for it
    interval: 15s
    input_series:
      - {series: 'quorate_log_sync_duration_seconds_sum{job="q", instance="a"}', values: '0+3x80 240+120x80'}
      - {series: 'quorate_log_sync_duration_seconds_count{job="q", instance="a"}', values: 0+1500x160}  # 2 ms, then 80
      - {series: 'quorate_log_sync_duration_seconds_sum{job="q", instance="b"}', values: 0+3x160}
      - {series: 'quorate_log_sync_duration_seconds_count{job="q", instance="b"}', values: 0+1500x160}
      - {series: 'quorate_request_duration_seconds_bucket{job="q", operation="put", level="commit", le="0.0064"}', values: '0+1500x80 120000x80'}
      - {series: 'quorate_request_duration_seconds_bucket{job="q", operation="put", level="commit", le="0.4096"}', values: 0+1500x160}
      - {series: 'quorate_request_duration_seconds_bucket{job="q", operation="put", level="commit", le="+Inf"}', values: 0+1500x160}
      - {series: 'quorate_request_duration_seconds_count{job="q", operation="put", level="commit"}', values: 0+1500x160}
      - {series: 'quorate_request_stage_seconds_sum{job="q", operation="put", outcome="done", stage="sync"}', values: '0+3x80 240+120x80'}
      - {series: 'quorate_request_stage_seconds_sum{job="q", operation="put", outcome="done", stage="apply"}', values: 0+1.5x160}
    alert_rule_test:
      - alertname: QuorateSlowDisk
        eval_time: 32m
        exp_alerts:
          - exp_labels: {job: q, instance: a, severity: warning}
            exp_annotations:
              summary: The disk of a is much slower than another node's
              description: >-
                A log fsync takes 80ms, compared with 2ms on the fastest node. If this node is the leader, every write is delayed.
              runbook: docs/operations/troubleshooting.md#slow-writes-and-high-latency
      - alertname: QuorateSlowWrites
        eval_time: 32m
        exp_alerts:
          - exp_labels: {job: q, severity: warning}
            exp_annotations:
              summary: Write latency of q is much higher than usual
              description: The p99 latency is 405.6ms. The longest stage of a put is sync.
              runbook: docs/operations/troubleshooting.md#slow-writes-and-high-latency
    promql_expr_test:
      - expr: job_stage:quorate_put_seconds:mean5m
        eval_time: 32m
        exp_samples:
          - {labels: 'job_stage:quorate_put_seconds:mean5m{job="q", stage="apply"}', value: 0.001}
          - {labels: 'job_stage:quorate_put_seconds:mean5m{job="q", stage="sync"}', value: 0.08}

  - name: global writes neither raise the alert for slow writes nor hide others
    interval: 15s
    input_series:
      - {series: 'quorate_request_duration_seconds_bucket{job="planned", level="commit", le="0.0064"}', values: '0+1500x80 120000x80'}
      - {series: 'quorate_request_duration_seconds_bucket{job="planned", level="commit", le="0.1024"}', values: '0+1500x80 120000x80'}
      - {series: 'quorate_request_duration_seconds_bucket{job="planned", level="commit", le="0.4096"}', values: '0+1500x160'}
      - {series: 'quorate_request_duration_seconds_bucket{job="planned", level="commit", le="+Inf"}', values: '0+1500x160'}
      - {series: 'quorate_request_duration_seconds_count{job="planned", level="commit"}', values: '0+1500x160'}
      - {series: 'quorate_long_global_waits_total{job="planned"}', values: '0x80 0+1500x80'}
      - {series: 'quorate_request_duration_seconds_bucket{job="q", level="commit", le="0.0064"}', values: '0+1500x80 120000x80'}
      - {series: 'quorate_request_duration_seconds_bucket{job="q", level="commit", le="0.1024"}', values: '0+1500x80 120000x80'}
      - {series: 'quorate_request_duration_seconds_bucket{job="q", level="commit", le="0.4096"}', values: '0+1500x160'}
      - {series: 'quorate_request_duration_seconds_bucket{job="q", level="commit", le="+Inf"}', values: '0+1500x160'}
      - {series: 'quorate_request_duration_seconds_count{job="q", level="commit"}', values: '0+1500x160'}
      - {series: 'quorate_long_global_waits_total{job="q"}', values: '0x80 0+150x80'}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="QuorateSlowWrites"})
        eval_time: 32m
        exp_samples:
          - {labels: '{job="q"}', value: 1}

  - name: links and clocks
    interval: 15s
    input_series:
      - {series: 'quorate_build_info{job="q", instance="a"}', values: 1x100}
      - {series: 'quorate_role{job="q", instance="a", role="leader"}', values: 1x100}
      - {series: 'up{job="q", instance="a"}', values: 1x100}
      - {series: 'quorate_peer_round_trip_seconds{job="q", instance="a", peer="2"}', values: '0.001x60 0.06x40'}
      - {series: 'quorate_peer_lost_pings_total{job="q", instance="a", peer="3"}', values: '0x60 0+60x40'}
      - {series: 'quorate_peer_pings_total{job="q", instance="a", peer="3"}', values: 0+60x100}
      - {series: 'quorate_peer_last_contact_seconds{job="q", instance="a", peer="3"}', values: 0.05x100}
      - {series: 'quorate_peer_last_contact_seconds{job="q", instance="a", peer="4"}', values: '0.05x60 0+15x40'}
      - {series: 'quorate_peer_clock_offset_seconds{job="q", instance="a", peer="2"}', values: -3x100}
      - {series: 'quorate_peer_clock_offset_seconds{job="q", instance="c", peer="2"}', values: -3x100}
      - {series: 'quorate_peer_clock_offset_seconds{job="q", instance="b", peer="1"}', values: 3x100}  # as seen by node 2
      - {series: 'quorate_peer_clock_offset_seconds{job="q", instance="c", peer="1"}', values: 0x100}
    promql_expr_test:
      - expr: count by (alertname, peer) (ALERTS{alertstate="firing"})
        eval_time: 19m
        exp_samples:
          - {labels: '{alertname="QuorateSlowLink", peer="2"}', value: 1}
          - {labels: '{alertname="QuorateOneWayLink", peer="3"}', value: 1}
          - {labels: '{alertname="QuorateCutLink", peer="4"}', value: 1}
          - {labels: '{alertname="QuorateClockOffset", peer="2"}', value: 1}

  - name: everything else
    interval: 15s
    input_series:
      - {series: 'quorate_build_info{job="q", instance="a"}', values: 1x160}
      - {series: 'quorate_role{job="q", instance="a", role="leader"}', values: 1x160}
      - {series: 'quorate_leader_changes_total{job="q", instance="a"}', values: 0+1x160}
      - {series: 'quorate_data_age_seconds{job="q", instance="b"}', values: 4x160}
      - {series: 'quorate_certificate_ends_seconds{job="q", instance="a"}', values: 864000x160}  # in 10 days
      - {series: 'quorate_authority_ends_seconds{job="q", instance="b"}', values: 1728000x160}  # in 20 days
      - {series: 'quorate_disk_free_bytes{job="q", instance="a"}', values: 20e9-1e8x160}
      - {series: 'quorate_disk_free_bytes{job="q", instance="b"}', values: 1e8x160}
      - {series: 'quorate_disk_full{job="q", instance="b"}', values: 1x160}
      - {series: 'quorate_disk_stuck{job="q", instance="b"}', values: 1x160}
      - {series: 'quorate_thread_stalled_seconds{job="q", instance="a", thread="flush"}', values: 3+15x160}
      - {series: 'quorate_thread_stalled_seconds{job="q", instance="b", thread="log"}', values: 3+15x160}
      - {series: 'quorate_client_memory_bytes{job="q", instance="a"}', values: 250e6x160}
      - {series: 'quorate_client_memory_limit_bytes{job="q", instance="a"}', values: 256e6x160}
      - {series: 'quorate_refusals_total{job="q", instance="a", reason="OVERLOADED"}', values: 0+100x160}
      - {series: 'quorate_slow_requests_total{job="q", instance="a", because="apply"}', values: 0+150x160}
      - {series: 'quorate_request_timeouts_total{job="q", instance="a", operation="put", level="commit"}', values: 0+75x160}
      - {series: 'quorate_request_duration_seconds_count{job="q", instance="a", operation="put", level="commit"}', values: 0+1500x160}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="QuorateCertificateEnds", instance="a"}', value: 1}
          - {labels: '{alertname="QuorateAuthorityEnds", instance="b"}', value: 1}
          - {labels: '{alertname="QuorateLeaderChanges"}', value: 1}
          - {labels: '{alertname="QuorateOldData", instance="b"}', value: 1}
          - {labels: '{alertname="QuorateDiskNearlyFull", instance="a"}', value: 1}
          - {labels: '{alertname="QuorateDiskNearlyFull", instance="b"}', value: 1}
          - {labels: '{alertname="QuorateDiskFull", instance="b"}', value: 1}
          - {labels: '{alertname="QuorateDiskStuck", instance="b"}', value: 1}
          - {labels: '{alertname="QuorateThreadStalled", instance="a"}', value: 1}
          - {labels: '{alertname="QuorateClientMemory", instance="a"}', value: 1}
          - {labels: '{alertname="QuorateRefusals", instance="a"}', value: 1}
          - {labels: '{alertname="QuorateSlowRequests", instance="a"}', value: 1}
          - {labels: '{alertname="QuorateTimeouts"}', value: 1}
