package io.flotilla.node.server;

import io.flotilla.node.metrics.NodeMetrics;
import io.flotilla.node.psync.RedisReplicas;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.RedisReplicaState;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.migration.MigrationState;
import java.time.Instant;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;

/** Metrics of the Redis replicas that this node serves, and of the cluster as a standby. */
record RedisReplicaMeters(NodeMetrics metrics, RedisReplicas replicas) {

  /** Registers them. Call once. */
  void register() {
    gauge(
        "online",
        "1 if the Redis replica has loaded its file and is connected.",
        replica -> replica.getState() == RedisReplicaState.REDIS_REPLICA_STATE_ONLINE ? 1 : 0);
    gauge(
        "lag_seconds",
        "The Redis replica may lack the writes of this long a time.",
        replica -> replica.getLagMillis() / 1000.0);
    gauge(
        "backlog_bytes",
        "Bytes of its stream that the Redis replica has not acknowledged.",
        replica -> (double) (replica.getOffset() - replica.getAcknowledgedOffset()));
    metrics.counter(
        "flotilla_redis_replica_full_syncs_total",
        "Full synchronizations of Redis replicas.",
        replicas.fullSyncs::sum);
    metrics.gauge(
        "flotilla_standby_lag_seconds",
        "While the cluster follows a source: the age of the state that a takeover would keep. Otherwise 0.",
        this::standbyLagSeconds);
  }

  private long standbyLagSeconds() {
    LiveMigration migration = replicas.migration();
    long sinceMillis = Math.max(migration.getStartedMillis(), migration.getCopiedUntilMillis());
    return MigrationState.of(migration) == MigrationState.COPYING
        ? Math.max(0, Instant.now().toEpochMilli() - sinceMillis) / 1000
        : 0;
  }

  private void gauge(String name, String help, ToDoubleFunction<RedisReplica> value) {
    metrics.gauges(
        "flotilla_redis_replica_" + name,
        help,
        "replica",
        () ->
            replicas.status().stream()
                .collect(
                    Collectors.toMap(
                        RedisReplica::getAddress, value::applyAsDouble, (older, newer) -> newer)));
  }
}
