# Rules for Prometheus 2.42 and later. They take one job for one cluster: give each cluster a `job_name` of its own, and have it
# scraped every 15 seconds or more often.
# Metrics are explained in docs/operations.md ("What to watch"). `runbook` is a heading in this repository.
# Tested by tests/ops/, on made-up numbers and on the /metrics of real nodes.
groups:
  - name: quorate-recorded
    rules:
      # What clients wait for, as the server sees it: writes of all kinds.
      - record: job:quorate_write_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, le) (rate(quorate_request_duration_seconds_bucket{level="commit"}[5m])))
      # Where that time goes: of each put, the stages one after the other.
      - record: job_stage:quorate_put_seconds:p99_5m
        expr: |
          histogram_quantile(0.99, sum by (job, stage, le) (
            rate(quorate_request_stage_seconds_bucket{operation="put", outcome!="refused"}[5m])))
      # Seconds of each stage that a put has on average: unlike quantiles, these add up.
      - record: job_stage:quorate_put_seconds:mean5m
        expr: |
          sum by (job, stage) (rate(quorate_request_stage_seconds_sum{operation="put", outcome!="refused"}[5m]))
            / on (job) group_left ()
          (sum by (job) (rate(quorate_request_duration_seconds_count{operation="put"}[5m])) > 0)
      - record: instance:quorate_log_sync_seconds:mean5m
        expr: rate(quorate_log_sync_duration_seconds_sum[5m]) / (rate(quorate_log_sync_duration_seconds_count[5m]) > 0)

  - name: quorate-nodes
    rules:
      - alert: QuorateNoLeader
        expr: count by (job) (quorate_role{role="leader"}) unless sum by (job) (quorate_role{role="leader"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader: no writes, and no strong reads"
          description: "{{ $value }} nodes answer, and none leads. A majority of the voters must be up and reach each other."
          runbook: docs/diagnosis.md#part-of-the-cluster-fails
      - alert: QuorateNodeDown
        expr: up == 0 and on (job) group by (job) (last_over_time(quorate_build_info[1d]))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: >-
            {{ with printf "sum(up{job='%s'})" $labels.job | query }}{{ . | first | value }}{{ end }} of
            {{ with printf "count(up{job='%s'})" $labels.job | query }}{{ . | first | value }}{{ end }} nodes answer.
            The end of its log says why it stopped; if it runs, its process stands still or its packets are lost.
          runbook: docs/operations.md#losing-nodes
      - alert: QuorateReplicaMismatch
        expr: max by (job) (quorate_differing_replicas) > 0
        labels: {severity: critical}
        annotations:
          summary: "The replicas of {{ $labels.job }} hold different data"
          description: "Reads may depend on the node that serves them. `quorate verify` names the member and explains the repair."
          runbook: docs/operations.md#verifying-replicas
      - alert: QuorateCertificateEnds
        expr: quorate_certificate_ends_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          description: "Then nobody new talks to it. Put a new one in its place; the node takes it over without a restart."
          runbook: docs/security.md#renewing
      - alert: QuorateAuthorityEnds
        expr: quorate_authority_ends_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A CA certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Certificates below it will be rejected. The node's log names it. Replace the CA, or remove it if it is unused."
          runbook: docs/security.md#renewing
      - alert: QuorateLeaderChanges
        expr: max by (job) (increase(quorate_leader_changes_total[10m])) > 3.5
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.job }} keeps changing"
          description: >-
            {{ $value | printf "%.0f" }} changes within 10 minutes; writes wait during each. The logs say why each node
            campaigned: look for pauses, slow disks and "leads slowly".
          runbook: docs/diagnosis.md#part-of-the-cluster-fails
      - alert: QuorateClockOffset
        # The one that nobody agrees with: all others see it wrong.
        expr: min by (job, peer) (abs(quorate_peer_clock_offset_seconds)) > 0.5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.peer }} of {{ $labels.job }} is wrong"
          description: >-
            It is {{ $value | humanizeDuration }} away from the others'. Reads and writes do not rest on it; its log's times
            and restores do.
          runbook: docs/diagnosis.md#clocks-disagree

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
          summary: "The disk of {{ $labels.instance }} is many times slower than another node's"
          description: >-
            A sync of its log takes {{ $value | humanizeDuration }}, and
            {{ with printf "min(instance:quorate_log_sync_seconds:mean5m{job='%s'})" $labels.job | query }}{{ . | first | value | humanizeDuration }}{{ end }}
            on the fastest node. If it leads, every write pays for that.
          runbook: docs/diagnosis.md#writes-are-slow
      - alert: QuorateDiskStuck
        expr: quorate_disk_stuck == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "A write to the disk of {{ $labels.instance }} does not end"
          description: "It has been so for 30 seconds at least. The node takes part again as soon as its disk answers."
          runbook: docs/operations.md#a-full-or-failing-disk
      - alert: QuorateDiskFull
        expr: quorate_disk_free_bytes and (quorate_disk_full == 1 or quorate_database_full == 1)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no room for writes"
          description: "{{ $value | humanize1024 }}B are free on its disk. Make room, or raise --max-database-bytes if that is what it has reached."
          runbook: docs/operations.md#a-full-or-failing-disk
      - alert: QuorateDiskNearlyFull
        # At the rate of the last hour; a log that grows to --log-max and an import are over before that.
        expr: quorate_disk_free_bytes < 1e9 or (quorate_disk_free_bytes and predict_linear(quorate_disk_free_bytes[1h], 4 * 3600) < 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          description: "{{ $value | humanize1024 }}B are free: less than 1 GB, or gone within four hours at the rate of the last one."
          runbook: docs/operations.md#a-full-or-failing-disk

  - name: quorate-links
    rules:
      - alert: QuorateSlowLink
        # Than it was: nodes may be far from each other on purpose.
        expr: |
          min_over_time(quorate_peer_round_trip_seconds[2m]) > 0.025
            and min_over_time(quorate_peer_round_trip_seconds[2m])
              > 8 * quantile_over_time(0.5, quorate_peer_round_trip_seconds[1d] offset 5m)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The link from {{ $labels.instance }} to node {{ $labels.peer }} has become slow"
          description: "A round trip takes {{ $value | humanizeDuration }} or more, many times as long as before."
          runbook: docs/diagnosis.md#part-of-the-cluster-fails
      - alert: QuorateOneWayLink
        # Release 0.1.0 does not count its pings: one a second.
        expr: |
          (increase(quorate_peer_lost_pings_total[1m]) / increase(quorate_peer_pings_total[1m]) > 0.5
            or increase(quorate_peer_lost_pings_total[1m]) / 60 > 0.5 unless quorate_peer_pings_total)
            and max_over_time(quorate_peer_last_contact_seconds[1m]) < 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "What {{ $labels.instance }} sends to node {{ $labels.peer }} is lost; the other direction works"
          description: >-
            {{ $value | humanizePercentage }} of the pings got no answer within the last minute, though that node is heard all
            the time.
          runbook: docs/diagnosis.md#part-of-the-cluster-fails
      - alert: QuorateCutLink
        expr: min_over_time(quorate_peer_last_contact_seconds[1m]) > 10 unless on (job) up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} hears nothing from node {{ $labels.peer }}, though all nodes are up"
          description: >-
            The last that it heard is {{ $value | humanizeDuration }} ago or more. If QuorateOneWayLink fires too, only this
            direction is broken.
          runbook: docs/diagnosis.md#part-of-the-cluster-fails

  - name: quorate-requests
    rules:
      - alert: QuorateSlowWrites
        expr: |
          job:quorate_write_seconds:p99_5m > 0.1
            and job:quorate_write_seconds:p99_5m > 8 * quantile_over_time(0.5, job:quorate_write_seconds:p99_5m[1d] offset 10m)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Writes of {{ $labels.job }} take many times as long as before"
          description: >-
            One in a hundred takes {{ $value | humanizeDuration }} or more; most of a put's time goes to
            {{ with printf "topk(1, job_stage:quorate_put_seconds:mean5m{job='%s'})" $labels.job | query }}{{ . | first | label "stage" }}{{ end }}.
          runbook: docs/diagnosis.md#writes-are-slow
      - alert: QuorateSlowRequests
        # Slow: ten times what is usual for the operation, and 20 ms at least, or --slow-request.
        expr: |
          sum by (job, instance, because) (rate(quorate_slow_requests_total[5m]))
            / on (job, instance) group_left ()
          (sum by (job, instance) (rate(quorate_request_duration_seconds_count[5m])) > 1) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Many requests to {{ $labels.instance }} are slow, because of {{ $labels.because }}"
          description: "{{ $value | humanizePercentage }} of its requests. `quorate trace` lists the last ones, with client and key."
          runbook: docs/diagnosis.md#one-client-times-out
      - alert: QuorateTimeouts
        expr: |
          sum by (job, operation, level) (rate(quorate_request_timeouts_total[5m]))
            / (sum by (job, operation, level) (rate(quorate_request_duration_seconds_count[5m])) > 0) > 0.01
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Requests to {{ $labels.job }} end at their deadline: {{ $labels.operation }}, {{ $labels.level }}"
          description: "{{ $value | humanizePercentage }} of them, over all nodes. `quorate trace` lists the last ones, with client and key."
          runbook: docs/diagnosis.md#one-client-times-out
      - alert: QuorateRefusals
        # Only what is no client's mistake and no part of a normal day, such as NOT_LEADER or COMPARE_FAILED.
        expr: |
          sum by (job, instance, reason) (
            rate(quorate_refusals_total{reason=~"OVERLOADED|NO_LEADER|NO_QUORUM|NOT_CAUGHT_UP|DISK_FULL|TOO_MANY|INTERNAL"}[5m])) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses requests: {{ $labels.reason }}"
          description: "{{ $value | humanize }} a second. Its log says why and whose (\"request refused\")."
          runbook: docs/operations.md#ports-and-limits
      - alert: QuorateClientMemory
        expr: quorate_client_memory_bytes / quorate_client_memory_limit_bytes > 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} send more than they read"
          description: "{{ $value | humanizePercentage }} of --max-client-bytes is taken; at 100% requests are refused (OVERLOADED)."
          runbook: docs/operations.md#ports-and-limits
      - alert: QuorateOldData
        expr: min_over_time(quorate_data_age_seconds[1m]) > 1 and on (job) sum by (job) (quorate_role{role="leader"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has old data, though there is a leader"
          description: >-
            Its eventual reads are {{ $value | humanizeDuration }} old or more. It lags behind: its disk, its links, or a
            snapshot on its way.
          runbook: docs/diagnosis.md#reads-return-old-data
