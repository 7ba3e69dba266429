# For `promtool test rules`: the alert for overdue backups. Run by tests/ops/rules_test.py.
rule_files: [../../ops/prometheus/quorate.rules.yml]
evaluation_interval: 15s

tests:
  - name: a backup is overdue for five minutes, and two stale followers disagree throughout
    interval: 15s
    input_series:
      - {series: 'quorate_role{job="q", instance="a", role="leader"}', values: 1x60}
      - {series: 'quorate_role{job="q", instance="b", role="leader"}', values: 0x60}
      - {series: 'quorate_role{job="q", instance="c", role="leader"}', values: 0x60}
      - {series: 'quorate_backup_overdue{job="q", instance="a"}', values: '0x19 1x19 0x20'}
      - {series: 'quorate_backup_overdue{job="q", instance="b"}', values: 1x60}
      - {series: 'quorate_backup_overdue{job="q", instance="c"}', values: 0x60}
    alert_rule_test:
      - {alertname: QuorateBackupOverdue, eval_time: 5m30s}
      - alertname: QuorateBackupOverdue
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: q, severity: warning}
            exp_annotations:
              summary: A backup of q is overdue
              description: Read the log of the backup job, and run the job again. `quorate status` shows the last complete backup.
              runbook: docs/operations/backup-restore.md#when-a-backup-is-overdue
      - {alertname: QuorateBackupOverdue, eval_time: 11m}
