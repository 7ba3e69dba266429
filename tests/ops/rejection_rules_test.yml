# For `promtool test rules`: the alerts for rejected requests and members. Run by tests/ops/rules_test.py.
rule_files: [../../ops/prometheus/quorate.rules.yml]
evaluation_interval: 1m

tests:
  - name: short states, single bursts and occasional client mistakes
    interval: 30s
    input_series:
      - {series: 'quorate_build_info{job="q", instance="a"}', values: 1x60}
      - {series: 'quorate_role{job="q", instance="a", role="leader"}', values: 1x60}
      - {series: 'quorate_frozen{job="q", instance="a"}', values: '0x9 1x6 0x43'}
      - {series: 'quorate_peer_never_reached{job="q", instance="a", peer="4"}', values: '0x9 1x10 0x39'}
      - {series: 'quorate_joint_configuration{job="q", instance="a"}', values: '0x9 1x0 0x49'}
      - {series: 'quorate_peer_rejected{job="q", instance="a", peer="2", because="handshake"}', values: '0x9 1x0 0x49'}
      - {series: 'quorate_ready{job="q", instance="b"}', values: '0x6 1x53'}
      - {series: 'quorate_state_lost{job="q", instance="b"}', values: 0x60}
      - {series: 'quorate_request_duration_seconds_count{job="q", instance="a"}', values: 0+30000x60}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="connections"}', values: '0x9 500x50'}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="upgrade"}', values: '0x9 2x50'}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="internal"}', values: 0x60}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="tls"}', values: '0x9 5000x50'}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="authentication"}', values: 0+1x60}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="permission"}', values: 0+5x60}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="invalid"}', values: 0+300x60}
      - {series: 'quorate_http_rejections_total{job="q", instance="a", limit="streams"}', values: '0x9 40x50'}
      - {series: 'quorate_etcd_rejections_total{job="q", instance="a", limit="connections"}', values: '0x9 40x50'}
      - {series: 'quorate_etcd_connections_limit{job="q", instance="a"}', values: 100x60}
      - {series: 'quorate_history_enabled{job="q", instance="a"}', values: '0x5 1x54'}
    promql_expr_test:
      - {expr: 'count by (alertname) (max_over_time(ALERTS{alertstate="firing"}[30m]))', eval_time: 30m, exp_samples: []}

  - name: lasting states
    interval: 30s
    input_series:
      - {series: 'quorate_build_info{job="q", instance="a"}', values: 1x40}
      - {series: 'quorate_role{job="q", instance="a", role="leader"}', values: 1x40}
      - {series: 'quorate_frozen{job="q", instance="a"}', values: 1x40}
      - {series: 'quorate_joint_configuration{job="q", instance="a"}', values: 1x40}
      - {series: 'quorate_ready{job="q", instance="b"}', values: 0x40}
      - {series: 'quorate_ready{job="q", instance="c"}', values: 0x40}
      - {series: 'quorate_state_lost{job="q", instance="c"}', values: 1x40}
      - {series: 'quorate_peer_never_reached{job="q", instance="a", peer="4"}', values: 1x40}
      - {series: 'quorate_peer_rejected{job="q", instance="a", peer="4", because="other_cluster"}', values: 0x40}
      - {series: 'quorate_peer_never_reached{job="q", instance="a", peer="5"}', values: 1x40}
      - {series: 'quorate_peer_rejected{job="q", instance="a", peer="5", because="other_cluster"}', values: 1x40}
      - {series: 'quorate_request_duration_seconds_count{job="q", instance="a"}', values: 0+3000x40}
      - {series: 'quorate_http_rejections_total{job="q", instance="a", limit="streams"}', values: 0+1x40}
      - {series: 'quorate_etcd_rejections_total{job="q", instance="a", limit="connections"}', values: 0+1x40}
      - {series: 'quorate_etcd_connections_limit{job="q", instance="a"}', values: 100x40}
      - {series: 'quorate_history_enabled{job="q", instance="a"}', values: 0x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="connections"}', values: 0+1x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="sessions"}', values: 0+1x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="watches"}', values: 0+1x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="internal"}', values: 0+1x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="quota"}', values: 0+30x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="scans"}', values: 0+30x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="stale"}', values: 0+30x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="authentication"}', values: 0+30x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="permission"}', values: 0+30x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="tls"}', values: 0+30x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="wrong_cluster"}', values: 0+30x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="invalid"}', values: 0+300x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="expired"}', values: 0+300x40}
      - {series: 'quorate_rejections_total{job="q", instance="a", cause="upgrade"}', values: 0+1x40}
    promql_expr_test:
      - expr: count by (alertname, instance, peer) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="QuorateFrozen"}', value: 1}
          - {labels: '{alertname="QuorateMembershipChangeStuck"}', value: 1}
          - {labels: '{alertname="QuorateNotReady", instance="b"}', value: 1}
          - {labels: '{alertname="QuorateStateLost", instance="c"}', value: 1}
          - {labels: '{alertname="QuorateMemberNeverStarted", peer="4"}', value: 1}
          - {labels: '{alertname="QuoratePeerRejected", peer="5"}', value: 1}
          - {labels: '{alertname="QuorateHttpLimitReached", instance="a"}', value: 1}
          - {labels: '{alertname="QuorateEtcdLimitReached", instance="a"}', value: 1}
          - {labels: '{alertname="QuorateEtcdWithoutHistory"}', value: 1}
          - {labels: '{alertname="QuorateLimitReached", instance="a"}', value: 3}
          - {labels: '{alertname="QuorateInternalErrors", instance="a"}', value: 1}
          - {labels: '{alertname="QuorateClientsRejected", instance="a"}', value: 7}
          - {labels: '{alertname="QuorateBadRequests", instance="a"}', value: 2}
          - {labels: '{alertname="QuorateUpgradePending"}', value: 1}
