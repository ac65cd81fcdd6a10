# Alerts for Prometheus. docs/metrics.md says what each one means and what to do. The job of the hosts is called vipd.
# Prometheus renames the label cluster to exported_cluster if a target has one of its own, so the rules group by both.
groups:
  - name: vipd
    rules:
      - alert: VipdNobodyHolds
        expr: sum by (job, cluster, exported_cluster, group) (vipd_holder) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No host holds the VIPs of group {{ $labels.group }} in cluster {{ or $labels.exported_cluster $labels.cluster }}.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdnobodyholds
      - alert: VipdCritical
        expr: max by (job, cluster, exported_cluster, group) (vipd_diagnostic{severity="critical"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            The status of group {{ $labels.group }} in cluster {{ or $labels.exported_cluster $labels.cluster }} is critical:
            {{- range printf "max by (code) (vipd_diagnostic{severity='critical', job=%q, cluster=%q, exported_cluster=%q, group=%q})"
            $labels.job $labels.cluster $labels.exported_cluster $labels.group | query | sortByLabel "code" }} {{ .Labels.code }}{{ end }}.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdcritical
      - alert: VipdClusterDown
        expr: >-
          count by (job, cluster, exported_cluster) (last_over_time(vipd_has_leader[1d]) and on (job, instance) up == 0) unless on (job, cluster, exported_cluster) vipd_has_leader
          or on (job) max by (job) (up{job="vipd"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No member of cluster {{ or $labels.exported_cluster $labels.cluster $labels.job }} answers monitoring, so its VIPs are probably down.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdclusterdown
      - alert: VipdDown
        expr: up{job="vipd"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: vipd on {{ $labels.instance }} does not answer monitoring.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipddown
      - alert: VipdMemberSilent
        expr: vipd_member_silence_seconds > 60
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has had no contact with {{ $labels.member }} for a minute."
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdmembersilent
      - alert: VipdJustAQuorum
        expr: vipd_voters_reachable <= vipd_voters_needed
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: If cluster {{ or $labels.exported_cluster $labels.cluster }} loses one more voter, the VIPs of group {{ $labels.group }} go down.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdjustaquorum
      - alert: VipdFailoverNotReady
        expr: min by (job, cluster, exported_cluster, group) (vipd_failover_ready) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: If the holder of group {{ $labels.group }} in cluster {{ or $labels.exported_cluster $labels.cluster }} fails now, its VIPs go down.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdfailovernotready
      - alert: VipdWitnessAway
        expr: vipd_witness_silence_seconds > 120 or vipd_witness_lost == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the witness: if another host fails, the VIPs may go down."
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdwitnessaway
      - alert: VipdGateNotArmed
        expr: vipd_gate_armed == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The gate of {{ $labels.instance }} is not armed, so that host cannot hold the VIPs.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdgatenotarmed
      - alert: VipdFault
        expr: vipd_state{state="FAULT"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not eligible to hold the VIPs of group {{ $labels.group }}."
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdfault
      - alert: VipdLeaseLow
        expr: vipd_lease_lowest_seconds < 0.2 * vipd_detect_seconds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps renewing its lease late, and may lose the VIPs."
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdleaselow
      - alert: VipdRelayNotReady
        expr: vipd_relay_ready == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops the packets that it should relay to the holder."
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdrelaynotready
      - alert: VipdHookFailed
        expr: vipd_hook_failed == 1 or increase(vipd_hook_failures_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.hook }} script of group {{ $labels.group }} has failed on {{ $labels.instance }}.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdhookfailed
      - alert: VipdDiskTrouble
        expr: vipd_disk_trouble == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} fails, hangs or is slow.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipddisktrouble
      - alert: VipdResourcesLow
        expr: vipd_resources_low == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running out of disk space, inodes, file descriptors or conntrack entries."
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdresourceslow
      - alert: VipdMovesOften # increase() extrapolates, so two moves give a little more than 2
        expr: max by (job, cluster, exported_cluster, group) (sum by (job, cluster, exported_cluster, group, instance) (increase(vipd_holder_changes_total{cause=~"holder|loss"}[1h]))) > 2.5
        labels: {severity: warning}
        annotations:
          summary: The VIPs of group {{ $labels.group }} in cluster {{ or $labels.exported_cluster $labels.cluster }} have moved more than twice in an hour, not counting moves by operators and for scheduled cloud events.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdmovesoften
      - alert: VipdCertificateEnds
        expr: vipd_certificate_expiry_timestamp_seconds - time() < 60 * 24 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The certificate of {{ $labels.instance }} was not renewed, and expires in {{ humanizeDuration $value }}.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdcertificateends
      - alert: VipdVersionsDiffer
        expr: count by (job, cluster, exported_cluster) (count by (job, cluster, exported_cluster, version) (vipd_member_info)) > 1
        for: 2h
        labels: {severity: info}
        annotations:
          summary: The members of cluster {{ or $labels.exported_cluster $labels.cluster }} run different versions.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdversionsdiffer
      - alert: VipdWarnings
        expr: vipd_warnings > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: vipd status on {{ $labels.instance }} has warnings.
          runbook_url: https://github.com/vipd/vipd/blob/main/docs/metrics.md#vipdwarnings
