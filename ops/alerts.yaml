# Alert rules for Prometheus. They expect one job for each cluster; the rules for scrapes expect the name "quorate".
groups:
  - name: quorate
    rules:
      - alert: QuorateNodeDown
        expr: max by (job, peer) (quorate_net_connected) == 0
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "No node reaches node {{ $labels.peer }}" }
      - alert: QuorateLinkCut
        expr: max by (job, link) (quorate_health_cut_link) > 0
        for: 30s
        labels: { severity: warning }
        annotations: { summary: "The link {{ $labels.link }} between two nodes is cut" }
      - alert: QuorateNodeSlow
        expr: max by (job, node) (quorate_health_slow_node) > 0
        for: 30s
        labels: { severity: warning }
        annotations: { summary: "Node {{ $labels.node }} answers much later than the others; see quorate.warnings" }
      - alert: QuorateNodeDiskSlow
        expr: max by (job, node) (quorate_health_slow_disk) > 0
        for: 30s
        labels: { severity: warning }
        annotations: { summary: "The disk of node {{ $labels.node }} hangs, or is much slower than the others" }
      - alert: QuorateScrapeFails
        expr: up{job="quorate"} == 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} does not answer" }
      # No other rule sees an outage of all nodes. The second part covers targets that have vanished, and jobs of any name.
      - alert: QuorateAllScrapesFail
        expr: >-
          max by (job) (up{job="quorate"}) == 0
          or (count by (job) (last_over_time(quorate_node_id[1d])) unless count by (job) (quorate_node_id))
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "No node of {{ $labels.job }} answers" }
      - alert: QuorateWritesRefused
        expr: max by (job) (quorate_writes_refused) > 0
        labels: { severity: critical }
        annotations: { summary: "Disks are full, and writes are refused; see quorate.warnings" }
      - alert: QuorateHoldLost
        expr: max by (job) (quorate_holds_lost) > 0
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} backups, slots or cursors have lost their history; see quorate.holds" }
      - alert: QuorateClockIsWrong
        expr: abs(quorate_clock_offset_seconds) > 5
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}; see quorate.warnings" }
      - alert: QuorateRangesUnavailable
        expr: quorate_ranges{state="unavailable"} > 0
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} ranges on {{ $labels.instance }} have no majority" }
      - alert: QuorateRangesUnderReplicated
        expr: sum by (job) (quorate_ranges{state="underreplicated"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} ranges lack a replica" }
      - alert: QuorateReplicaLags
        expr: sum by (job, peer) (quorate_replica_lag_entries) > 10000
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Node {{ $labels.peer }} lacks {{ $value }} Raft entries" }
      - alert: QuorateDiskFillsUp
        expr: quorate_store_available_bytes / quorate_store_capacity_bytes < 0.15
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Less than 15 % of the disk of {{ $labels.instance }} is free" }
      - alert: QuorateDiskIsSlow
        expr: histogram_quantile(0.99, rate(quorate_store_fsync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "fsync takes {{ $value | humanizeDuration }} on {{ $labels.instance }}" }
      - alert: QuorateDiskDamagesFiles
        expr: increase(quorate_store_damage_found_total[1d]) > 0
        labels: { severity: warning }
        annotations: { summary: "A table file of {{ $labels.instance }} was found damaged; check its disk" }
      - alert: QuorateDamageStays
        expr: quorate_store_damaged_files > 0
        for: 15m
        labels: { severity: critical }
        annotations: { summary: "Damaged replicas on {{ $labels.instance }} are not replaced; see quorate.scrubs" }
      - alert: QuorateCommitsInDoubt
        expr: quorate_txn_in_doubt > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "Undecided transactions hold rows on {{ $labels.instance }}; see quorate.in_doubt" }
      - alert: QuorateBackupIsOld
        expr: time() - max by (job) (quorate_backup_restorable_timestamp_seconds) > 26 * 3600
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "The newest backup is {{ $value | humanizeDuration }} old" }
      - alert: QuorateHasNoBackup
        expr: count by (job) (quorate_node_id) unless count by (job) (quorate_backup_restorable_timestamp_seconds)
        for: 1d
        labels: { severity: warning }
        annotations: { summary: "The cluster has no backup" }
      - alert: QuorateSubscriptionFails
        expr: max by (job, subscription) (quorate_subscription_failing) > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "Subscription {{ $labels.subscription }} is failing, and its source keeps WAL; see quorate.subscriptions" }
      - alert: QuorateSubscriptionLags
        expr: max by (job, subscription) (quorate_subscription_lag_seconds) > 600
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Subscription {{ $labels.subscription }} is {{ $value | humanizeDuration }} behind" }
      - alert: QuorateCertificateEnds
        expr: quorate_certificate_expiry_timestamp_seconds - time() < 365 * 86400
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "The certificate of {{ $labels.instance }} has not been renewed" }
