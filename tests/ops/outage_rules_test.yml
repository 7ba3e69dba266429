# For `promtool test rules`: total outages, some of which last for days. Run by tests/ops/rules_test.py.
rule_files: [../../ops/prometheus/quorate.rules.yml]
evaluation_interval: 1h

tests:
  - name: of five clusters, one stops, one loses its targets, one is never reached and one returns
    interval: 1h
    input_series:
      - {series: 'up{job="healthy", instance="a"}', values: 1x72}
      - {series: 'quorate_build_info{job="healthy", instance="a"}', values: 1x72}
      - {series: 'quorate_role{job="healthy", instance="a", role="leader"}', values: 1x72}
      - {series: 'up{job="stopped", instance="a"}', values: 1 0x71}
      - {series: 'quorate_build_info{job="stopped", instance="a"}', values: 1 stale}
      - {series: 'quorate_role{job="stopped", instance="a", role="leader"}', values: 1 stale}
      - {series: 'up{job="dropped", instance="a"}', values: 1 stale}
      - {series: 'quorate_build_info{job="dropped", instance="a"}', values: 1 stale}
      - {series: 'quorate_role{job="dropped", instance="a", role="leader"}', values: 1 stale}
      - {series: 'up{job="eu-quorate", instance="a"}', values: 0x72}
      - {series: 'up{job="returns", instance="a"}', values: 1 0x46 1x24}
      - {series: 'quorate_build_info{job="returns", instance="a"}', values: 1 _x47 1x24}
      - {series: 'quorate_role{job="returns", instance="a", role="leader"}', values: 1 _x47 1x24}
      # These jobs are not clusters.
      - {series: 'up{job="printers", instance="a"}', values: 0x72}
      - {series: 'up{job="quorate-hosts", instance="a"}', values: 0x72}
      - {series: 'up{job="quorate-hosts", instance="b"}', values: 1x72}
    promql_expr_test:
      - expr: count by (alertname, job) (count_over_time(ALERTS{alertstate="firing", severity="critical"}[3d]))
        eval_time: 72h
        exp_samples:
          - {labels: '{alertname="QuorateNoLeader", job="stopped"}', value: 1}
          - {labels: '{alertname="QuorateNoLeader", job="dropped"}', value: 1}
          - {labels: '{alertname="QuorateNoLeader", job="eu-quorate"}', value: 1}
          - {labels: '{alertname="QuorateNoLeader", job="returns"}', value: 1}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 72h
        exp_samples:
          - {labels: '{alertname="QuorateNoLeader", job="stopped"}', value: 1}
          - {labels: '{alertname="QuorateNodeDown", job="stopped"}', value: 1}
          - {labels: '{alertname="QuorateNoLeader", job="dropped"}', value: 1}
          - {labels: '{alertname="QuorateNoLeader", job="eu-quorate"}', value: 1}
          - {labels: '{alertname="QuorateNodeDown", job="eu-quorate"}', value: 1}

  - name: the only cluster has another name, and is first reached after three hours
    interval: 1h
    input_series:
      - {series: 'up{job="q", instance="a"}', values: 0x2 1}
      - {series: 'quorate_build_info{job="q", instance="a"}', values: _x3 1}
      - {series: 'quorate_role{job="q", instance="a", role="leader"}', values: _x3 1}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS)
        eval_time: 2h
        exp_samples: [{labels: '{alertname="QuorateNoCluster", severity="critical"}', value: 1}]
      - {expr: ALERTS, eval_time: 3h, exp_samples: []}

  - name: service discovery finds no target
    interval: 1h
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="QuorateNoCluster", severity="critical"}', value: 1}]
