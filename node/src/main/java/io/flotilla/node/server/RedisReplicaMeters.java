package io.flotilla.node.server;

import io.flotilla.node.metrics.NodeMetrics;
import io.flotilla.node.psync.RedisReplicas;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.RedisReplicaState;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;

/** Metrics of the Redis replicas that this node serves. */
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
