# For `promtool test rules`: the alerts for short-lived certificates. Run by tests/ops/rules_test.py.
rule_files: [../../ops/prometheus/quorate.rules.yml]
evaluation_interval: 1h

tests:
  - name: one-day certificates
    interval: 1h
    input_series:
      - {series: 'quorate_certificate_ends_seconds{job="q", instance="a"}', values: 86400x24}
      - {series: 'quorate_certificate_warning_seconds{job="q", instance="a"}', values: 64800x24}
      - {series: 'quorate_authority_ends_seconds{job="q", instance="a"}', values: 86400x24}
      - {series: 'quorate_authority_warning_seconds{job="q", instance="a"}', values: 64800x24}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname=~".*Ends"})
        eval_time: 17h
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname=~".*Ends", alertstate="firing"})
        eval_time: 19h
        exp_samples:
          - {labels: '{alertname="QuorateCertificateEnds"}', value: 1}
          - {labels: '{alertname="QuorateAuthorityEnds"}', value: 1}
