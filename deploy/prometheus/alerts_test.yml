# promtool test rules deploy/prometheus/alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: two well hosts, of which one hands over to the other
    interval: 1m
    input_series:
      - {series: 'up{job="vipd", instance="vm1"}', values: 1x180}
      - {series: 'vipd_holder{job="vipd", instance="vm1", cluster="a", member="vm1"}', values: 1x60 0x120}
      - {series: 'vipd_holder{job="vipd", instance="vm2", cluster="a", member="vm2"}', values: 0x61 1x119}
      - {series: 'vipd_member_silence_seconds{job="vipd", instance="vm1", cluster="a", member="vm2"}', values: 0.05x180}
      - {series: 'vipd_voters_reachable{job="vipd", instance="vm1", cluster="a"}', values: 3x180}
      - {series: 'vipd_voters_needed{job="vipd", instance="vm1", cluster="a"}', values: 2x180}
      - {series: 'vipd_witness_silence_seconds{job="vipd", instance="vm1", cluster="a"}', values: 29x180}
      - {series: 'vipd_witness_lost{job="vipd", instance="vm1", cluster="a"}', values: 0x180}
      - {series: 'vipd_failover_ready{job="vipd", instance="vm1", cluster="a"}', values: 1x60 0x2 1x117}
      - {series: 'vipd_gate_armed{job="vipd", instance="vm1"}', values: 1x180}
      - {series: 'vipd_state{job="vipd", instance="vm1", state="FAULT"}', values: 0x180}
      - {series: 'vipd_detect_seconds{job="vipd", instance="vm1"}', values: 0.5x180}
      - {series: 'vipd_lease_lowest_seconds{job="vipd", instance="vm1"}', values: 0.25x180}
      - {series: 'vipd_relay_ready{job="vipd", instance="vm1"}', values: 1x180}
      - {series: 'vipd_hook_failed{job="vipd", instance="vm1", hook="notify"}', values: 0x180}
      - {series: 'vipd_hook_failures_total{job="vipd", instance="vm1", hook="notify"}', values: 3x180}
      - {series: 'vipd_disk_trouble{job="vipd", instance="vm1"}', values: 0x180}
      - {series: 'vipd_holder_changes_total{job="vipd", instance="vm1", cluster="a", cause="operator"}', values: 0x60 9x120}
      - {series: 'vipd_holder_changes_total{job="vipd", instance="vm1", cluster="a", cause="cloud"}', values: 0x60 9x120}
      - {series: 'vipd_holder_changes_total{job="vipd", instance="vm1", cluster="a", cause="holder"}', values: 0x60 1x120}
      - {series: 'vipd_certificate_expiry_timestamp_seconds{job="vipd", instance="vm1"}', values: 31536000x180}
      - {series: 'vipd_member_info{job="vipd", instance="vm1", cluster="a", member="vm1", version="1.0"}', values: 1x180}
      - {series: 'vipd_member_info{job="vipd", instance="vm1", cluster="a", member="vm2", version="1.0"}', values: 1x180}
      - {series: 'vipd_warnings{job="vipd", instance="vm1"}', values: 0x180}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[3h])', eval_time: 3h}

  - name: one of two groups has no holder
    interval: 1m
    input_series:
      - {series: 'vipd_holder{job="vipd", instance="vm1", cluster="a", group="web", member="vm1"}', values: 1x180}
      - {series: 'vipd_holder{job="vipd", instance="vm1", cluster="a", group="db", member="vm1"}', values: 0x180}
      - {series: 'vipd_holder{job="vipd", instance="vm2", cluster="a", group="db", member="vm2"}', values: 0x180}
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 3h
        exp_samples:
          - {labels: 'ALERTS{alertname="VipdNobodyHolds", alertstate="firing", job="vipd", cluster="a", group="db", severity="critical"}', value: 1}

  - name: the service of one of two groups is down
    interval: 1m
    input_series:
      - {series: 'vipd_diagnostic{job="vipd", instance="vm1", cluster="a", group="web", code="member_paused", severity="warning"}', values: 1x180}
      # The failure moves to another host, and has another code there.
      - {series: 'vipd_diagnostic{job="vipd", instance="vm1", cluster="a", group="db", code="service_down", severity="critical"}', values: 1 stale}
      - {series: 'vipd_diagnostic{job="vipd", instance="vm2", cluster="a", group="db", code="no_successor", severity="critical"}', values: _ 1x179}
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 1m
        exp_samples:
          - {labels: 'ALERTS{alertname="VipdCritical", alertstate="firing", job="vipd", cluster="a", group="db", severity="critical"}', value: 1}
    alert_rule_test:
      - alertname: VipdCritical
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: vipd, cluster: a, group: db, severity: critical}
            exp_annotations:
              summary: "The status of group db in cluster a is critical: no_successor."
              runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdcritical

  - name: two moves in an hour, with scrapes that are not aligned with the evaluations
    interval: 61s
    input_series:
      - {series: 'vipd_holder_changes_total{job="vipd", instance="vm1", cluster="a", cause="loss"}', values: 5x90 6x10 7x30}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS[3h])', eval_time: 130m}

  - name: everything is wrong
    interval: 1m
    input_series:
      - {series: 'up{job="vipd", instance="vm3"}', values: 0x180}
      - {series: 'vipd_holder{job="vipd", instance="vm1", cluster="a", member="vm1"}', values: 0x180}
      - {series: 'vipd_diagnostic{job="vipd", instance="vm1", cluster="a", code="address_conflict", severity="critical"}', values: 1x180}
      - {series: 'vipd_member_silence_seconds{job="vipd", instance="vm1", cluster="a", member="vm3"}', values: 0+60x180}
      - {series: 'vipd_voters_reachable{job="vipd", instance="vm1", cluster="a"}', values: 2x180}
      - {series: 'vipd_voters_needed{job="vipd", instance="vm1", cluster="a"}', values: 2x180}
      - {series: 'vipd_witness_silence_seconds{job="vipd", instance="vm1", cluster="a"}', values: 0+60x180}
      - {series: 'vipd_witness_lost{job="vipd", instance="vm2", cluster="a"}', values: 1x180}
      - {series: 'vipd_failover_ready{job="vipd", instance="vm1", cluster="a"}', values: 0x180}
      - {series: 'vipd_failover_ready{job="vipd", instance="vm2", cluster="a"}', values: 0x180}
      - {series: 'vipd_gate_armed{job="vipd", instance="vm1"}', values: 0x180}
      - {series: 'vipd_state{job="vipd", instance="vm1", state="FAULT"}', values: 1x180}
      - {series: 'vipd_detect_seconds{job="vipd", instance="vm1"}', values: 0.5x180}
      - {series: 'vipd_lease_lowest_seconds{job="vipd", instance="vm1"}', values: 0.05x180}
      - {series: 'vipd_relay_ready{job="vipd", instance="vm1"}', values: 0x180}
      # notify has failed and then succeeded; fence failed before the first scrape.
      - {series: 'vipd_hook_failed{job="vipd", instance="vm1", hook="notify"}', values: 0x180}
      - {series: 'vipd_hook_failures_total{job="vipd", instance="vm1", hook="notify"}', values: 0x170 1x10}
      - {series: 'vipd_hook_failed{job="vipd", instance="vm1", hook="fence"}', values: 1x180}
      - {series: 'vipd_hook_failures_total{job="vipd", instance="vm1", hook="fence"}', values: 1x180}
      - {series: 'vipd_disk_trouble{job="vipd", instance="vm1"}', values: 1x180}
      - {series: 'vipd_holder_changes_total{job="vipd", instance="vm1", cluster="a", cause="holder"}', values: 0x140 1x40}
      - {series: 'vipd_holder_changes_total{job="vipd", instance="vm1", cluster="a", cause="loss"}', values: 0x140 2x40}
      - {series: 'vipd_certificate_expiry_timestamp_seconds{job="vipd", instance="vm1"}', values: 4320000x180}
      - {series: 'vipd_member_info{job="vipd", instance="vm1", cluster="a", member="vm1", version="1.0"}', values: 1x180}
      - {series: 'vipd_member_info{job="vipd", instance="vm1", cluster="a", member="vm2", version="1.1"}', values: 1x180}
      - {series: 'vipd_warnings{job="vipd", instance="vm1"}', values: 2x180}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3h
        exp_samples:
          - {labels: '{alertname="VipdNobodyHolds"}', value: 1}
          - {labels: '{alertname="VipdCritical"}', value: 1}
          - {labels: '{alertname="VipdDown"}', value: 1}
          - {labels: '{alertname="VipdMemberSilent"}', value: 1}
          - {labels: '{alertname="VipdJustAQuorum"}', value: 1}
          - {labels: '{alertname="VipdFailoverNotReady"}', value: 1}
          - {labels: '{alertname="VipdWitnessAway"}', value: 2}
          - {labels: '{alertname="VipdGateNotArmed"}', value: 1}
          - {labels: '{alertname="VipdFault"}', value: 1}
          - {labels: '{alertname="VipdLeaseLow"}', value: 1}
          - {labels: '{alertname="VipdRelayNotReady"}', value: 1}
          - {labels: '{alertname="VipdHookFailed"}', value: 2}
          - {labels: '{alertname="VipdClusterDown"}', value: 1}
          - {labels: '{alertname="VipdDiskTrouble"}', value: 1}
          - {labels: '{alertname="VipdMovesOften"}', value: 1}
          - {labels: '{alertname="VipdCertificateEnds"}', value: 1}
          - {labels: '{alertname="VipdVersionsDiffer"}', value: 1}
          - {labels: '{alertname="VipdWarnings"}', value: 1}

  - name: all members of one cluster are down, and one member of another
    interval: 1m
    input_series:
      - {series: 'up{job="vipd", instance="a1"}', values: 1x10 0x60}
      - {series: 'up{job="vipd", instance="b1"}', values: 1x10 0x60}
      - {series: 'up{job="vipd", instance="b2"}', values: 1x71}
      - {series: 'vipd_has_leader{job="vipd", instance="a1", cluster="a"}', values: 1x10 stale}
      - {series: 'vipd_has_leader{job="vipd", instance="b1", cluster="b"}', values: 1x10 stale}
      - {series: 'vipd_has_leader{job="vipd", instance="b2", cluster="b"}', values: 1x71}
    promql_expr_test:
      - expr: count by (cluster, severity) (ALERTS{alertname="VipdClusterDown", alertstate="firing"})
        eval_time: 13m
        exp_samples: [{labels: '{cluster="a", severity="critical"}', value: 1}]

  - name: no host has ever answered
    interval: 1m
    input_series:
      - {series: 'up{job="vipd", instance="vm1"}', values: 0x10}
    promql_expr_test:
      - expr: count(ALERTS{alertname="VipdClusterDown", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{}', value: 1}]

  - name: a disk fills up
    interval: 1m
    input_series:
      - {series: 'vipd_resources_low{job="vipd", instance="vm1"}', values: 0x5 1x5}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{alertname="VipdResourcesLow"}', value: 1}]
