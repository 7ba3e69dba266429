# Recording and alerting rules for Prometheus 2.42 and later. Give each cluster its own `job_name`, and scrape it at least
# every 15 seconds. See docs/operations/monitoring.md for the setup and docs/reference/metrics.md for the metrics.
# Each `runbook` is a page and heading in this repository. tests/ops/ tests the rules with synthetic series.
groups:
  - name: quorate-recorded
    rules:
      # Server-side p99 latency of all writes.
      - record: job:quorate_write_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, le) (rate(quorate_request_duration_seconds_bucket{level="commit"}[5m])))
      # p99 latency of each stage of a put.
      - record: job_stage:quorate_put_seconds:p99_5m
        expr: |
          histogram_quantile(0.99, sum by (job, stage, le) (
            rate(quorate_request_stage_seconds_bucket{operation="put", outcome!="refused"}[5m])))
      # Mean latency of each stage of a put. Unlike quantiles, the means add up to the total.
      - record: job_stage:quorate_put_seconds:mean5m
        expr: |
          sum by (job, stage) (rate(quorate_request_stage_seconds_sum{operation="put", outcome!="refused"}[5m]))
            / on (job) group_left ()
          (sum by (job) (rate(quorate_request_duration_seconds_count{operation="put"}[5m])) > 0)
      - record: instance:quorate_log_sync_seconds:mean5m
        expr: rate(quorate_log_sync_duration_seconds_sum[5m]) / (rate(quorate_log_sync_duration_seconds_count[5m]) > 0)

  - name: quorate-nodes
    rules:
      # Each job in which a node has ever responded. The series renews itself, so it outlasts the nodes' series and their
      # targets, and a stop of Prometheus for up to a day. To forget a retired cluster, put its job between the quotes.
      - record: job:quorate_seen
        expr: group by (job) (quorate_build_info or last_over_time(job:quorate_seen{job!~""}[1d]))
      # Until a node responds, only the name of its job identifies a cluster.
      - record: job:quorate_expected
        expr: job:quorate_seen or group by (job) (max by (job) (up{job=~"(?i).*quorate.*"}) == 0)
      - alert: QuorateNoCluster
        expr: absent(job:quorate_expected)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus has not reached any Quorate node
          description: "All nodes are down, or the scrape job is missing or wrong. Check the targets of Prometheus."
          runbook: docs/operations/monitoring.md#total-outages
      - alert: QuorateNoLeader
        expr: |
          (count by (job) (quorate_role{role="leader"}) or 0 * job:quorate_expected)
            unless sum by (job) (quorate_role{role="leader"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader, so writes and strong reads fail"
          description: "{{ $value }} nodes respond, but none is the leader. A majority of voters must be up and able to reach each other."
          runbook: docs/operations/troubleshooting.md#no-leader-or-frequent-elections
      - alert: QuorateNodeDown
        expr: up == 0 and on (job) job:quorate_expected
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down or unreachable"
          description: >-
            {{ with printf "sum(up{job='%s'})" $labels.job | query }}{{ . | first | value }}{{ end }} of
            {{ with printf "count(up{job='%s'})" $labels.job | query }}{{ . | first | value }}{{ end }} nodes respond.
            If the process has exited, check the end of its log. Otherwise, look for a paused process or a network fault.
          runbook: docs/operations/failover.md#node-failures
      - alert: QuorateReplicaMismatch
        expr: max by (job) (quorate_differing_replicas) > 0
        labels: {severity: critical}
        annotations:
          summary: "The replicas of {{ $labels.job }} hold different data"
          description: "Reads may depend on the node that serves them. `quorate verify` names the member and explains the repair."
          runbook: docs/operations/disaster-recovery.md#verify-replica-consistency
      - alert: QuorateDatabaseCorrupt
        expr: quorate_database_corrupt == 1
        labels: {severity: critical}
        annotations:
          summary: "The database of {{ $labels.instance }} is corrupt"
          description: "The node serves its intact data, and repairs itself from its own log or from an intact voter. Run `quorate doctor`."
          runbook: docs/operations/disaster-recovery.md#database-corruption
      # A repair can begin and end between two scrapes.
      - alert: QuorateDatabaseRebuilt
        expr: >
          quorate_database_rebuilt == 1 and on (job, instance)
            (time() - process_start_time_seconds < 900 or changes(quorate_database_rebuilt[15m]) > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has replaced its database, or has set it aside"
          description: "The node's log gives the reason. After corruption, check its disk."
          runbook: docs/operations/disaster-recovery.md#database-corruption
      # Only the leader is certain to know the last backup.
      - alert: QuorateBackupOverdue
        expr: max by (job) (quorate_backup_overdue and on (job, instance) quorate_role{role="leader"} == 1) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A backup of {{ $labels.job }} is overdue"
          description: "Read the log of the backup job, and run the job again. `quorate status` shows the last complete backup."
          runbook: docs/operations/backup-restore.md#when-a-backup-is-overdue
      # A short-lived certificate alerts only in its warning period.
      - alert: QuorateCertificateEnds
        expr: quorate_certificate_ends_seconds - time() < 14 * 86400 unless quorate_certificate_warning_seconds > time()
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "New connections will fail after it expires. Renew the certificate that the node's log names. No restart is needed."
          runbook: docs/operations/tls.md#certificate-rotation
      - alert: QuorateAuthorityEnds
        expr: quorate_authority_ends_seconds - time() < 30 * 86400 unless quorate_authority_warning_seconds > time()
        labels: {severity: warning}
        annotations:
          summary: "A CA certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Certificates issued by this CA will be rejected. The node's log names it. Replace the CA, or remove it if it is unused."
          runbook: docs/operations/tls.md#rotate-the-ca
      - alert: QuorateLeaderChanges
        expr: max by (job) (increase(quorate_leader_changes_total[10m])) > 3.5
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.job }} changes frequently"
          description: >-
            The leader changed {{ $value | printf "%.0f" }} times in 10 minutes, and writes wait during each change. The logs give
            the reason for each election. Look for paused processes, slow disks and slow-leader transfers.
          runbook: docs/operations/troubleshooting.md#no-leader-or-frequent-elections
      - alert: QuorateClockOffset
        # The minimum selects a node whose clock differs from those of all its peers.
        expr: min by (job, peer) (abs(quorate_peer_clock_offset_seconds)) > 0.5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} has clock skew"
          description: >-
            Its clock differs from the other nodes' by {{ $value | humanizeDuration }}. This affects log timestamps and
            restores, but not reads or writes. Check NTP.
          runbook: docs/operations/troubleshooting.md#clock-skew

  - name: quorate-disks
    rules:
      - alert: QuorateSlowDisk
        expr: |
          instance:quorate_log_sync_seconds:mean5m > 0.01
            and instance:quorate_log_sync_seconds:mean5m
              > on (job) group_left () 8 * min by (job) (instance:quorate_log_sync_seconds:mean5m)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is much slower than another node's"
          description: >-
            A log fsync takes {{ $value | humanizeDuration }}, compared with
            {{ with printf "min(instance:quorate_log_sync_seconds:mean5m{job='%s'})" $labels.job | query }}{{ . | first | value | humanizeDuration }}{{ end }}
            on the fastest node. If this node is the leader, every write is delayed.
          runbook: docs/operations/troubleshooting.md#slow-writes-and-high-latency
      - alert: QuorateDiskStuck
        expr: quorate_disk_stuck == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "A disk write on {{ $labels.instance }} is stuck"
          description: "The write has been pending for at least 30 seconds. The node resumes when the disk responds."
          runbook: docs/operations/failover.md#disk-failures
      - alert: QuorateThreadStalled
        expr: quorate_thread_stalled_seconds{thread!="log"} > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.thread }} thread of {{ $labels.instance }} has stalled"
          description: "It has made no progress for at least 30 seconds. Check the node's disk, and restart the node if the disk works."
          runbook: docs/operations/failover.md#disk-failures
      - alert: QuorateDiskFull
        expr: quorate_disk_free_bytes and (quorate_disk_full == 1 or quorate_database_full == 1)
        labels: {severity: critical}
        annotations:
          summary: "The disk or database of {{ $labels.instance }} is full"
          description: "The disk has {{ $value | humanize1024 }}B free. Free some space or inodes, or raise --max-database-bytes if the database has reached it."
          runbook: docs/operations/capacity-planning.md#full-disk
      - alert: QuorateDatabaseNearlyFull
        # The size drops at each flush, and its peaks reach the limit first.
        expr: max_over_time(quorate_database_bytes[2m]) / (quorate_max_database_bytes > 0) > 0.8 unless quorate_database_full == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The database of {{ $labels.instance }} is near its size limit"
          description: "It uses {{ $value | humanizePercentage }} of --max-database-bytes. Delete keys or raise the limit before writes are rejected."
          runbook: docs/operations/capacity-planning.md#early-warnings
      - alert: QuorateResultsNearlyFull
        # With access control, one user is rejected at 75% of the limit. This is 80% of that share.
        expr: max by (job) (quorate_idempotency_bytes / (quorate_max_idempotency_bytes > 0)) > 0.6
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The stored results of idempotency keys in {{ $labels.job }} are near their limit"
          description: "They use {{ $value | humanizePercentage }} of their limit. Raise --max-idempotency-bytes, and any --max-database-bytes to four times that, before new keys are rejected."
          runbook: docs/operations/capacity-planning.md#stored-results
      - alert: QuorateDiskNearlyFull
        # Extrapolates the last hour. The delay ignores short bursts, such as an import or a log growing to --log-max.
        expr: quorate_disk_free_bytes < 1e9 or (quorate_disk_free_bytes and predict_linear(quorate_disk_free_bytes[1h], 4 * 3600) < 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          description: "The disk has {{ $value | humanize1024 }}B free. That is under 1 GB, or will run out within four hours at the last hour's rate."
          runbook: docs/operations/capacity-planning.md#full-disk

  - name: quorate-history
    rules:
      - alert: QuorateHistoryBacklog
        # The removal has not reached the floor of five minutes ago. A freeze pauses it.
        expr: |
          max by (job) (quorate_history_removed_index) < max by (job) (quorate_history_floor_index offset 5m)
            and max by (job) (quorate_history_changes) > 0
            unless max by (job) (max_over_time(quorate_frozen[5m])) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The removal of old versions in {{ $labels.job }} is falling behind"
          description: "The history can outgrow its size limit. Reduce the writes under its prefix, and check for slow disks."
          runbook: docs/operations/capacity-planning.md#history
      - alert: QuorateHistoryLimit
        expr: |
          max by (job) (quorate_history_bytes / (quorate_history_max_bytes > 0)
            and quorate_history_retention_seconds > 0
            and changes(quorate_history_floor_index[5m]) > 0) > 0.95
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The history of {{ $labels.job }} is at its size limit"
          description: "It may keep less than its retention. Raise the limit or shorten the retention with `quorate history on`."
          runbook: docs/operations/capacity-planning.md#history

  - name: quorate-links
    rules:
      - alert: QuorateSlowLink
        # Compares a link with its own past, because nodes may be far apart by design.
        expr: |
          min_over_time(quorate_peer_round_trip_seconds[2m]) > 0.025
            and min_over_time(quorate_peer_round_trip_seconds[2m])
              > 8 * quantile_over_time(0.5, quorate_peer_round_trip_seconds[1d] offset 5m)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The link from {{ $labels.instance }} to node {{ $labels.peer }} has become slow"
          description: "The round-trip time is at least {{ $value | humanizeDuration }}, over eight times its usual value."
          runbook: docs/operations/troubleshooting.md#network-partitions-and-unresponsive-nodes
      - alert: QuorateOneWayLink
        expr: |
          increase(quorate_peer_lost_pings_total[1m]) / increase(quorate_peer_pings_total[1m]) > 0.5
            and max_over_time(quorate_peer_last_contact_seconds[1m]) < 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Traffic from {{ $labels.instance }} to node {{ $labels.peer }} is lost in one direction"
          description: >-
            {{ $value | humanizePercentage }} of pings were unanswered in the last minute, although messages from that node
            still arrive.
          runbook: docs/operations/troubleshooting.md#network-partitions-and-unresponsive-nodes
      - alert: QuorateCutLink
        expr: min_over_time(quorate_peer_last_contact_seconds[1m]) > 10 unless on (job) up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} receives no messages from node {{ $labels.peer }}, although all nodes are up"
          description: >-
            The last message arrived at least {{ $value | humanizeDuration }} ago. If QuorateOneWayLink is also firing, only
            this direction is broken.
          runbook: docs/operations/troubleshooting.md#network-partitions-and-unresponsive-nodes

  - name: quorate-requests
    rules:
      - alert: QuorateSlowWrites
        # Global writes wait by design, so over 1% of the writes must be slow without them.
        expr: |
          job:quorate_write_seconds:p99_5m > 0.1
            and job:quorate_write_seconds:p99_5m > 8 * quantile_over_time(0.5, job:quorate_write_seconds:p99_5m[1d] offset 10m)
            unless
              0.99 * sum by (job) (rate(quorate_request_duration_seconds_count{level="commit"}[5m]))
                - sum by (job) (rate(quorate_request_duration_seconds_bucket{level="commit", le="0.1024"}[5m]))
              < (sum by (job) (rate(quorate_long_global_waits_total[5m])) > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Write latency of {{ $labels.job }} is much higher than usual"
          description: >-
            The p99 latency is {{ $value | humanizeDuration }}. The longest stage of a put is
            {{ with printf "topk(1, job_stage:quorate_put_seconds:mean5m{job='%s'})" $labels.job | query }}{{ . | first | label "stage" }}{{ end }}.
          runbook: docs/operations/troubleshooting.md#slow-writes-and-high-latency
      - alert: QuorateSlowRequests
        # A request is slow above --slow-request. The default is ten times the usual latency, and at least 20 ms.
        expr: |
          sum by (job, instance, because) (rate(quorate_slow_requests_total[5m]))
            / on (job, instance) group_left ()
          (sum by (job, instance) (rate(quorate_request_duration_seconds_count[5m])) > 1) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Many requests to {{ $labels.instance }} are slow in the {{ $labels.because }} stage"
          description: "{{ $value | humanizePercentage }} of its requests are affected. `quorate trace` lists recent ones with their client and key."
          runbook: docs/operations/troubleshooting.md#slow-writes-and-high-latency
      - alert: QuorateTimeouts
        expr: |
          sum by (job, operation, level) (rate(quorate_request_timeouts_total[5m]))
            / (sum by (job, operation, level) (rate(quorate_request_duration_seconds_count[5m])) > 0) > 0.01
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Requests to {{ $labels.job }} are timing out: {{ $labels.operation }}, {{ $labels.level }}"
          description: "{{ $value | humanizePercentage }} of these requests time out. `quorate trace` lists recent ones with their client and key."
          runbook: docs/operations/troubleshooting.md#request-timeouts
      - alert: QuorateRefusals
        # Excludes client errors and routine rejections, such as NOT_LEADER and COMPARE_FAILED.
        expr: |
          sum by (job, instance, reason) (
            rate(quorate_refusals_total{reason=~"OVERLOADED|NO_LEADER|NO_QUORUM|NOT_CAUGHT_UP|DISK_FULL|TOO_MANY|INTERNAL"}[5m])) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is rejecting requests with {{ $labels.reason }}"
          description: "It rejects {{ $value | humanize }} requests per second. Search its log for error={{ $labels.reason }} to find the clients."
          runbook: docs/operations/troubleshooting.md#overload-and-rejected-requests
      - alert: QuorateHighMemory
        expr: process_resident_memory_bytes / (quorate_memory_budget_bytes > 0) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its memory budget"
          description: "Resident memory is {{ $value | humanizePercentage }} of --memory. Find the largest purpose in quorate_memory_bytes."
          runbook: docs/operations/capacity-planning.md#early-warnings
      - alert: QuorateClientMemory
        expr: quorate_client_memory_bytes / quorate_client_memory_limit_bytes > 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Client buffers on {{ $labels.instance }} are nearly full"
          description: "{{ $value | humanizePercentage }} of the memory for clients is in use. The largest holders get OVERLOADED."
          runbook: docs/operations/troubleshooting.md#overload-and-rejected-requests
      - alert: QuorateOldData
        expr: min_over_time(quorate_data_age_seconds[1m]) > 1 and on (job) sum by (job) (quorate_role{role="leader"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has stale data, although the cluster has a leader"
          description: >-
            Its eventual reads may be {{ $value | humanizeDuration }} stale or more. Check its disk and network links, and
            whether it is fetching a snapshot.
          runbook: docs/operations/troubleshooting.md#stale-reads-and-replication-lag

  # docs/reference/diagnostics.md lists each state in which the cluster rejects requests, with its alert.
  - name: quorate-rejections
    rules:
      - alert: QuorateFrozen
        expr: max by (job) (quorate_frozen) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} is frozen and rejects all writes"
          description: "Run `quorate freeze off`, unless the cluster was frozen to move its data to a new cluster."
          runbook: docs/operations/backup-restore.md#move-a-cluster
      - alert: QuorateNotReady
        expr: |
          max_over_time(quorate_ready[1m]) == 0
            and on (job) sum by (job) (quorate_role{role="leader"}) > 0
            unless quorate_state_lost == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready, although the cluster has a leader"
          description: "Its /readyz and `quorate status` give the reason, and the progress if it is catching up."
          runbook: docs/operations/troubleshooting.md#stale-reads-and-replication-lag
      - alert: QuorateStateLost
        expr: quorate_state_lost == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost its database"
          description: "It rebuilds the database from another member's snapshot. Check its disk, and keep the other members running."
          runbook: docs/operations/disaster-recovery.md#database-corruption
      - alert: QuorateMemberNeverStarted
        # The minimum ignores a lagging node that does not know yet that the member has joined.
        expr: min by (job, peer) (quorate_peer_never_reached) == 1 unless max by (job, peer) (quorate_peer_rejected) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.peer }} of {{ $labels.job }} has never been reached"
          description: "Start the node, or check its address and firewall. `quorate member remove {{ $labels.peer }}` cancels the join."
          runbook: docs/operations/membership.md#failed-joins
      - alert: QuoratePeerRejected
        expr: max by (job, peer, because) (quorate_peer_rejected) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Handshakes with member {{ $labels.peer }} of {{ $labels.job }} fail: {{ $labels.because }}"
          description: "A process answers at the member's address, but the handshake fails. `quorate doctor` gives the reason."
          runbook: docs/operations/membership.md#failed-joins
      - alert: QuorateMembershipChangeStuck
        expr: min by (job) (quorate_joint_configuration) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A change of voters in {{ $labels.job }} has not finished"
          description: "Writes need a majority of both the old and the new voters. Start or reconnect the unreachable voters."
          runbook: docs/operations/membership.md#unfinished-changes
      - alert: QuorateLimitReached
        expr: increase(quorate_rejections_total{cause=~"connections|sessions|leases|idempotency|watches"}[2m]) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has reached its limit on {{ $labels.cause }}"
          description: "Clients receive TOO_MANY. `quorate doctor` shows the latest error and the remedy."
          runbook: docs/operations/monitoring.md#rejected-requests
      - alert: QuorateHttpLimitReached
        expr: increase(quorate_http_rejections_total[2m]) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The HTTP port of {{ $labels.instance }} has reached its limit on {{ $labels.limit }}"
          description: "Spread the HTTP clients over more nodes. For streams, you can also raise --max-http-streams."
          runbook: docs/operations/monitoring.md#rejected-requests
      - alert: QuorateEtcdLimitReached
        expr: increase(quorate_etcd_rejections_total[2m]) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The etcd port of {{ $labels.instance }} has reached its limit on {{ $labels.limit }}"
          description: "Spread the etcd clients over more nodes. For connections, you can also raise --max-etcd-connections."
          runbook: docs/operations/monitoring.md#rejected-requests
      - alert: QuorateEtcdWithoutHistory
        expr: count by (job) (quorate_etcd_connections_limit) unless on (job) max by (job) (quorate_history_enabled) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The etcd API of {{ $labels.job }} rejects reads and writes, because history is off"
          description: "Run `quorate history on`, or remove --etcd-addr."
          runbook: docs/operations/deployment.md#the-etcd-port
      - alert: QuorateUpgradePending
        expr: sum by (job) (increase(quorate_rejections_total{cause="upgrade"}[2m])) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.job }} use a feature that some member does not support yet"
          description: "Upgrade or start the member that `quorate doctor` names."
          runbook: docs/operations/upgrades.md#versions-and-data-formats
      - alert: QuorateInternalErrors
        expr: increase(quorate_rejections_total{cause="internal"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Requests to {{ $labels.instance }} fail with INTERNAL"
          description: "Search its log for error=INTERNAL, check its disk, and run `quorate verify`."
          runbook: docs/operations/failover.md#disk-failures
      - alert: QuorateClientsRejected
        # The delay is longer than the range, so that a single burst does not fire the alert.
        expr: rate(quorate_rejections_total{cause=~"quota|scans|stale|compacted|authentication|permission|tls|wrong_cluster"}[2m]) > 0.5
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting clients: {{ $labels.cause }}"
          description: "It rejects {{ $value | humanize }} requests or connections per second. `quorate doctor` shows the latest error."
          runbook: docs/operations/monitoring.md#rejected-requests
      - alert: QuorateBadRequests
        expr: |
          rate(quorate_rejections_total{cause=~"invalid|expired"}[2m]) > 3
            and rate(quorate_rejections_total{cause=~"invalid|expired"}[2m])
              > on (job, instance) group_left () 0.05 * sum by (job, instance) (rate(quorate_request_duration_seconds_count[2m]))
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Many requests to {{ $labels.instance }} are {{ $labels.cause }}"
          description: "It rejects {{ $value | humanize }} of them per second. `quorate trace` lists recent ones with their client."
          runbook: docs/operations/monitoring.md#rejected-requests
