# Alert rules for Prometheus. Check changes with `promtool check rules alerts.yaml`.
groups:
  - name: troupe-nodes
    rules:
      - alert: TroupeNodeDown
        expr: up{job="troupe"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} does not respond"
      - alert: TroupeNodeNotReady
        expr: troupe_ready == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} does not accept requests; /readyz says why"
      - alert: TroupeNoQuorum
        expr: troupe_cluster_has_quorum == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} has no connection to a majority of the cluster: changes are refused"
      - alert: TroupeLinkDown
        expr: troupe_link_up == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} has no connection to node {{ $labels.node }}"
      - alert: TroupeRecordsLost
        expr: increase(troupe_call_records_lost_total[15m]) > 0 or increase(troupe_audit_events_lost_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} lost call records or audit events: its disk is too slow or full"
      - alert: TroupeLeaseLost
        expr: increase(troupe_cluster_leases_lost_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} lost its lease, and its MCP servers were interrupted; troupe log says why"
      - alert: TroupeCapacityAlmostUsed
        expr: troupe_capacity_used >= 0.8 * troupe_capacity_limit
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} has used 80 % of the limit on {{ $labels.resource }}; troupe status names the setting"
      - alert: TroupeDiskAlmostFull
        expr: troupe_disk_free_bytes < clamp_max(troupe_disk_size_bytes / 10, 2e9)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} has only {{ $value | humanize }}B of free disk space"
      - alert: TroupeRecordsUnreadable
        expr: troupe_unreadable_records > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} skips stored records; troupe record list names them"
      - alert: TroupeBackupFails
        expr: troupe_backup_failed == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Scheduled backups of node {{ $labels.instance }} fail; troupe status says why"
      - alert: TroupeBackupOverdue
        expr: time() - troupe_backup_last_success_timestamp_seconds > 2 * troupe_backup_interval_seconds
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} has written no backup for two intervals"
      - alert: TroupeSecretSourceDown
        expr: troupe_secret_source_up == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Secret source {{ $labels.source }} does not answer node {{ $labels.instance }}; troupe secret list says why"
      - alert: TroupeCertificateExpires
        expr: troupe_certificate_expires_timestamp_seconds - time() < 7 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The TLS certificate of node {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
  - name: troupe-servers
    rules:
      - alert: TroupeServerDown
        # All nodes know the state of all servers; one of them may be behind for a moment.
        expr: max by (server) (troupe_server_up) == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Server {{ $labels.server }} does not respond; troupe server log {{ $labels.server }} says why"
      - alert: TroupeCallsFail
        expr: max by (server) (troupe_server_failing) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Calls to server {{ $labels.server }} fail; troupe status names the tool and the cause"
      - alert: TroupeToolErrors
        expr: max(troupe_warnings{code="calls_failing"}) > 0 unless max(troupe_server_failing) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A server answers only with errors or HTTP 429; troupe status names it and its message"
      - alert: TroupeCallWarning
        expr: max by (code) (troupe_warnings{code=~"calls_slow|calls_blocked|callers_refused|calls_dropped"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The cluster has the warning {{ $labels.code }}; troupe status names the tools or clients"
      - alert: TroupeCallsSlow
        expr: |
          histogram_quantile(0.95, sum by (server, le) (rate(troupe_call_duration_seconds_bucket[5m]))) > 30
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "One of 20 calls to server {{ $labels.server }} takes longer than {{ $value | humanizeDuration }}"
