# Alert rules for Prometheus. Each cluster is one job, whose name begins with "flotilla": see docs/monitoring.md.
# A summary states the meaning in its first sentence, and then the remedy. The table in docs/production.md#alerts is generated from them.
groups:
  - name: flotilla
    rules:
      - alert: FlotillaNodeGone
        expr: up{job=~"flotilla.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not responding. Start it, or replace it if its disk is lost."
          manual: docs/operations.md#replace-a-node
      - alert: FlotillaNodeNotReady
        expr: flotilla_ready == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready. Read the reason at /health/ready."
          manual: docs/monitoring.md#health-checks
      - alert: FlotillaNodeFault
        expr: flotilla_node_fault == 1
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is unfit to lead: {{ $labels.cause }}. Repair its disk or network."
          manual: docs/troubleshooting.md#a-node-is-unfit-to-lead
      - alert: FlotillaNodeClockOff
        expr: abs(flotilla_clock_offset_seconds) > 5
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a wrong clock, and does not lead. Synchronize its host with NTP."
          manual: docs/troubleshooting.md#a-clock-is-off
      - alert: FlotillaClocksDisagree
        expr: max by (job) (flotilla_clock_disputed) == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Shards serve nothing until the nodes agree on the time. Correct the wrong clock, or start the missing nodes."
          manual: docs/troubleshooting.md#a-clock-is-off
      - alert: FlotillaShardClockOff
        expr: max by (job, shard) (abs(flotilla_shard_clock_offset_seconds)) > 5
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} expires keys by a wrong clock. Check the hosts' clocks, and run flotilla reset-clocks."
          manual: docs/troubleshooting.md#a-clock-is-off
      - alert: FlotillaShardWithoutLeader
        expr: max by (job, shard) (flotilla_shard_leading) < 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} has no leader, so its keys are unavailable. Start the missing nodes."
          manual: docs/troubleshooting.md#slots-are-not-served
      - alert: FlotillaMetadataWithoutLeader
        expr: max by (job) (flotilla_metadata_leading) < 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The metadata group has no leader, so settings, users and members cannot change. Start the missing nodes."
          manual: docs/troubleshooting.md#slots-are-not-served
      - alert: FlotillaLinkDown
        expr: flotilla_link_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $labels.peer }}. Check the network, the token and TLS."
          manual: docs/security.md#ports
      - alert: FlotillaReplicasDiffer
        expr: increase(flotilla_shard_checks_total{outcome="disagreed"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Replicas of shard {{ $labels.shard }} have diverged. Run flotilla verify."
          manual: docs/troubleshooting.md#replicas-diverge
      - alert: FlotillaCommitStuck
        expr: flotilla_shard_commit_wait_seconds > 5
        labels: {severity: critical}
        annotations:
          summary: "The leader of shard {{ $labels.shard }} has pending entries but is not committing them. Check the replicas' disks and links."
          manual: docs/troubleshooting.md#writes-time-out
      - alert: FlotillaKeysStayLocked
        expr: flotilla_shard_oldest_lock_seconds > 10
        labels: {severity: critical}
        annotations:
          summary: "Keys of shard {{ $labels.shard }} have been locked for {{ $value }} s. Run flotilla transactions."
          manual: docs/troubleshooting.md#keys-stay-locked
      - alert: FlotillaReplicaLags
        expr: flotilla_shard_follower_lag_entries > 10000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A follower of shard {{ $labels.shard }} is {{ $value }} entries behind. Check its disk and link."
          manual: docs/troubleshooting.md#writes-time-out
      - alert: FlotillaApplyLags
        expr: flotilla_shard_committed_index - flotilla_shard_applied_index > 10000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is slow to apply the log of shard {{ $labels.shard }}. Check its CPU and heap."
          manual: docs/troubleshooting.md#a-node-is-passed-over
      - alert: FlotillaLeadersFlap
        expr: sum by (job) (increase(flotilla_raft_leaderships_lost_total[10m])) > 20
        labels: {severity: warning}
        annotations:
          summary: "Leaders are changing frequently. Check for process pauses, slow disks and network failures."
          manual: docs/troubleshooting.md#a-node-is-passed-over
      - alert: FlotillaUnknownOutcomes
        expr: increase(flotilla_outcomes_unknown_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reported an unknown outcome for client writes. Look for a failover or a slow disk."
          manual: docs/troubleshooting.md#writes-time-out
      - alert: FlotillaWritesRefused
        expr: flotilla_memory_writes_refused == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is rejecting writes because it is low on memory. Delete data or enlarge the heap."
          manual: docs/troubleshooting.md#writes-fail-with-oom
      - alert: FlotillaHeapNearlyFull
        expr: flotilla_memory_live_bytes / flotilla_memory_refuse_writes_bytes > 0.85
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is close to the memory threshold at which it rejects writes. Enlarge the heap or add nodes."
          manual: docs/memory.md#size-the-heap
      - alert: FlotillaDiskNearlyFull
        expr: flotilla_disk_free_bytes / flotilla_disk_total_bytes < 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has less than 20% free space. Enlarge the volume."
          manual: docs/production.md#disk
      - alert: FlotillaDiskLow
        expr: flotilla_disk_low == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} avoids leading because its disk is nearly full, and exits when it is full. Free some space."
          manual: docs/troubleshooting.md#a-disk-is-full
      - alert: FlotillaDiskWritesRefused
        expr: flotilla_disk_writes_refused == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is rejecting writes because the replicas lack disk space. Free space on the nodes that flotilla status names."
          manual: docs/troubleshooting.md#writes-fail-with-misconf
      - alert: FlotillaDiskSlow
        expr: histogram_quantile(0.99, rate(flotilla_stage_duration_seconds_bucket{stage="fsync"}[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of fsync latency on {{ $labels.instance }} is above 250 ms. Use a faster volume."
          manual: docs/production.md#disk
      - alert: FlotillaStorageDamageFound
        expr: flotilla_storage_damage_found_total > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damaged files since it started. Check its disk; its log names the files."
          manual: docs/troubleshooting.md#a-file-is-damaged
      - alert: FlotillaStorageDamageUnrepaired
        expr: flotilla_storage_damage_unrepaired > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has not repaired a damaged file or replica. Run flotilla status."
          manual: docs/troubleshooting.md#a-file-is-damaged
      - alert: FlotillaSnapshotsFail
        expr: increase(flotilla_snapshots_failed_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write snapshots, so its Raft logs keep growing. Check its log and free space."
          manual: docs/troubleshooting.md#a-disk-is-full
      - alert: FlotillaLoginsFail
        expr: increase(flotilla_logins_failed_total[5m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "Logins are failing on {{ $labels.instance }}. Run ACL LOG to see the affected users."
          manual: docs/security.md#users
      - alert: FlotillaSecretRefused
        expr: increase(flotilla_secret_refusals_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps receiving requests without a valid cluster secret. Find the caller's address in its log."
          manual: docs/security.md#the-cluster-secret
      - alert: FlotillaUpgradeFinalizesSoon
        expr: flotilla_upgrade_finalization_seconds > -1 and flotilla_upgrade_finalization_seconds < 12 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The upgrade finalizes itself within 12 hours. To keep rollbacks possible, hold it."
          manual: docs/upgrading.md#finalize-the-upgrade
      - alert: FlotillaUpgradeHeld
        expr: flotilla_upgrade_held == 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "The upgrade is held, so the cluster lacks the new version's fixes. Finalize it, or roll back."
          manual: docs/upgrading.md#finalize-the-upgrade
      - alert: FlotillaCopyIsRunning
        expr: flotilla_copies_refused > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses a node of a copy of this cluster. Its log names the host: stop the copy."
          manual: docs/troubleshooting.md#a-copy-of-the-cluster-is-running
      - alert: FlotillaCertificateExpires
        expr: (flotilla_tls_certificate_expiry_timestamp_seconds > 0) - time() < 604800
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires within a week. Renew it."
          manual: docs/security.md#renew-certificates
      - alert: FlotillaArchiveLags
        expr: flotilla_archive_lag_seconds > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Recent writes on {{ $labels.instance }} are not recoverable from the archive. Run flotilla archive status."
          manual: docs/backup.md#operate-the-archive
      - alert: FlotillaRedisReplicaLags
        expr: flotilla_redis_replica_lag_seconds > 30 and flotilla_redis_replica_online == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The Redis replica {{ $labels.replica }} of {{ $labels.instance }} lacks recent writes. Run flotilla status."
          manual: docs/troubleshooting.md#a-redis-replica-is-behind
      - alert: FlotillaRedisReplicaOffline
        expr: flotilla_redis_replica_online == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The Redis replica {{ $labels.replica }} of {{ $labels.instance }} is disconnected or still synchronizing. Check its log."
          manual: docs/troubleshooting.md#a-redis-replica-is-behind
      - alert: FlotillaStandbyLags
        expr: flotilla_standby_lag_seconds > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The cluster of {{ $labels.instance }} lacks recent writes of the source that it follows. Check flotilla follow."
          manual: docs/second-region.md#watch-the-lag
      - alert: FlotillaArchiveNewHistory
        expr: time() - flotilla_archive_history_start_seconds < 3600
        labels: {severity: warning}
        annotations:
          summary: "The cluster of {{ $labels.instance }} was restored or copied, so its archive has a new history. Run flotilla archive list."
          manual: docs/backup.md#choose-a-history
