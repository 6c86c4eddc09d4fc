# Alert rules for Prometheus. Each cluster is one job, whose name begins with "flotilla": see docs/monitoring.md.
groups:
  - name: flotilla
    rules:
      - alert: FlotillaNodeGone
        expr: up{job=~"flotilla.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer. Start it, or replace it if its disk is lost."
      - alert: FlotillaNodeNotReady
        expr: flotilla_ready == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not serve as it should. Its /health/ready says why."
      - alert: FlotillaShardWithoutLeader
        expr: max by (job, shard) (flotilla_shard_leading) < 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} has no leader, so its keys are not served. See flotilla status."
      - alert: FlotillaMetadataWithoutLeader
        expr: max by (job) (flotilla_metadata_leading) < 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The metadata group has no leader, so settings, users and members cannot change."
      - alert: FlotillaLinkDown
        expr: flotilla_link_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not reach {{ $labels.peer }}."
      - alert: FlotillaReplicasDiffer
        expr: increase(flotilla_shard_checks_total{outcome="disagreed"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Replicas of shard {{ $labels.shard }} differ. Run flotilla verify."
      - alert: FlotillaCommitStuck
        expr: flotilla_shard_commit_wait_seconds > 5
        labels: {severity: critical}
        annotations:
          summary: "The leader of shard {{ $labels.shard }} has entries and commits none."
      - alert: FlotillaReplicaLags
        expr: flotilla_shard_follower_lag_entries > 10000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A follower of shard {{ $labels.shard }} lacks {{ $value }} entries."
      - alert: FlotillaApplyLags
        expr: flotilla_shard_committed_index - flotilla_shard_applied_index > 10000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is slow to apply the log of shard {{ $labels.shard }}."
      - alert: FlotillaLeadersFlap
        expr: sum by (job) (increase(flotilla_raft_leaderships_lost_total[10m])) > 20
        labels: {severity: warning}
        annotations:
          summary: "Leaders keep changing. Look for pauses, slow disks and lost links."
      - alert: FlotillaUnknownOutcomes
        expr: increase(flotilla_outcomes_unknown_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has told clients that the outcome of their writes is unknown."
      - alert: FlotillaWritesRefused
        expr: flotilla_memory_writes_refused == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes for lack of memory. Ask MEMORY DOCTOR."
      - alert: FlotillaHeapNearlyFull
        expr: flotilla_memory_live_bytes / flotilla_memory_refuse_writes_bytes > 0.85
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will soon refuse writes for lack of memory."
      - alert: FlotillaDiskNearlyFull
        expr: flotilla_disk_free_bytes / flotilla_disk_total_bytes < 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has less than a fifth free."
      - alert: FlotillaDiskSlow
        expr: histogram_quantile(0.99, rate(flotilla_stage_duration_seconds_bucket{stage="fsync"}[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow to make writes durable."
      - alert: FlotillaSnapshotsFail
        expr: increase(flotilla_snapshots_failed_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write snapshots, so its logs grow."
      - alert: FlotillaLoginsFail
        expr: increase(flotilla_logins_failed_total[5m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "Logins fail at {{ $labels.instance }}. ACL LOG tells whose."
      - alert: FlotillaSecretRefused
        expr: increase(flotilla_secret_refusals_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Somebody keeps calling {{ $labels.instance }} without the cluster's secret."
      - alert: FlotillaCertificateExpires
        expr: (flotilla_tls_certificate_expiry_timestamp_seconds > 0) - time() < 604800
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires within a week."
