# For `promtool test rules`: the warnings before a limit is reached. Run by tests/ops/rules_test.py.
rule_files: [../../ops/prometheus/quorate.rules.yml]
evaluation_interval: 1m

tests:
  - name: the database size limit
    interval: 1m
    input_series:
      - {series: 'quorate_database_bytes{job="q", instance="near"}', values: 850x4 700 850x4 500x5}
      - {series: 'quorate_max_database_bytes{job="q", instance="near"}', values: 1000x15}
      - {series: 'quorate_database_full{job="q", instance="near"}', values: 0x15}
      - {series: 'quorate_database_bytes{job="q", instance="healthy"}', values: 790x15}
      - {series: 'quorate_max_database_bytes{job="q", instance="healthy"}', values: 1000x15}
      - {series: 'quorate_database_full{job="q", instance="healthy"}', values: 0x15}
      - {series: 'quorate_database_bytes{job="q", instance="unlimited"}', values: 850x15}
      - {series: 'quorate_max_database_bytes{job="q", instance="unlimited"}', values: 0x15}
      - {series: 'quorate_database_full{job="q", instance="unlimited"}', values: 0x15}
      - {series: 'quorate_database_bytes{job="q", instance="full"}', values: 1100x15}
      - {series: 'quorate_max_database_bytes{job="q", instance="full"}', values: 1000x15}
      - {series: 'quorate_database_full{job="q", instance="full"}', values: 1x15}
    alert_rule_test:
      - {eval_time: 4m, alertname: QuorateDatabaseNearlyFull}
      - eval_time: 8m
        alertname: QuorateDatabaseNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: q, instance: near}
            exp_annotations:
              summary: The database of near is near its size limit
              description: It uses 85% of --max-database-bytes. Delete keys or raise the limit before writes are rejected.
              runbook: docs/operations/capacity-planning.md#early-warnings
      - {eval_time: 15m, alertname: QuorateDatabaseNearlyFull}

  - name: the stored results of idempotency keys
    interval: 1m
    input_series:
      - {series: 'quorate_idempotency_bytes{job="q", instance="a"}', values: 590x4 650x4 100x5}
      - {series: 'quorate_max_idempotency_bytes{job="q", instance="a"}', values: 1000x15}
      - {series: 'quorate_rejections_total{job="full", instance="b", cause="idempotency"}', values: 0+2x15}
    alert_rule_test:
      - {eval_time: 4m, alertname: QuorateResultsNearlyFull}
      - eval_time: 7m
        alertname: QuorateResultsNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: q}
            exp_annotations:
              summary: The stored results of idempotency keys in q are near their limit
              description: They use 65% of their limit. Raise --max-idempotency-bytes, and any --max-database-bytes to four times that, before new keys are rejected.
              runbook: docs/operations/capacity-planning.md#stored-results
      - {eval_time: 12m, alertname: QuorateResultsNearlyFull}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", cause="idempotency"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="QuorateLimitReached"}', value: 1}]

  - name: the memory budget
    interval: 1m
    input_series:
      - {series: 'process_resident_memory_bytes{job="q", instance="near"}', values: 950x10 500x5}
      - {series: 'quorate_memory_budget_bytes{job="q", instance="near"}', values: 1000x15}
      - {series: 'process_resident_memory_bytes{job="q", instance="healthy"}', values: 890x15}
      - {series: 'quorate_memory_budget_bytes{job="q", instance="healthy"}', values: 1000x15}
      - {series: 'process_resident_memory_bytes{job="q", instance="burst"}', values: 500x5 990x2 500x7}
      - {series: 'quorate_memory_budget_bytes{job="q", instance="burst"}', values: 1000x15}
      - {series: 'process_resident_memory_bytes{job="q", instance="unlimited"}', values: 950x15}
      - {series: 'quorate_memory_budget_bytes{job="q", instance="unlimited"}', values: 0x15}
      - {series: 'process_resident_memory_bytes{job="q", instance="older"}', values: 950x15}
    alert_rule_test:
      - {eval_time: 4m, alertname: QuorateHighMemory}
      - eval_time: 8m
        alertname: QuorateHighMemory
        exp_alerts:
          - exp_labels: {severity: warning, job: q, instance: near}
            exp_annotations:
              summary: near is near its memory budget
              description: Resident memory is 95% of --memory. Find the largest purpose in quorate_memory_bytes.
              runbook: docs/operations/capacity-planning.md#early-warnings
      - {eval_time: 15m, alertname: QuorateHighMemory}
