package io.flotilla.node.admin;

import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.RedisReplicaState;
import io.flotilla.proto.metadata.LiveMigration;
import java.util.ArrayList;
import java.util.List;

/** Warns of Redis replicas that are not current, or may not be. They do not affect the health. */
final class RedisReplicaWarnings {
  /** Longer than an election delays the stream. */
  private static final long MAX_LAG_MILLIS = 10_000;

  private RedisReplicaWarnings() {}

  static List<String> of(List<NodeStatus> nodes, LiveMigration migration) {
    List<String> warnings = new ArrayList<>();
    if (migration.getState() == LiveMigration.State.STATE_COPYING && migration.getUncopied() > 0) {
      warnings.add(
          migration.getUncopied()
              + " keys or definitions of the source cannot be copied: \"flotilla follow\" names them");
    }
    for (NodeStatus node : nodes) {
      for (RedisReplica replica : node.getRedisReplicasList()) {
        if (migration.getState() == LiveMigration.State.STATE_LEFT
            && migration.getReplicationId().equals(replica.getReplicationId())) {
          continue; // It has been promoted.
        }
        String name = "the Redis replica " + replica.getAddress() + " of node " + node.getName();
        if (replica.getState() == RedisReplicaState.REDIS_REPLICA_STATE_DISCONNECTED) {
          warnings.add(
              name
                  + " is disconnected: start it and check its log, or ignore this if it was removed");
        } else if (replica.getState() == RedisReplicaState.REDIS_REPLICA_STATE_ONLINE
            && replica.getLagMillis() > MAX_LAG_MILLIS) {
          warnings.add(
              name
                  + " lags by "
                  + replica.getLagMillis() / 1000
                  + " s: check its CPU and network, and that every shard has a leader");
        }
        if (replica.getRequirementsCount() > 0) {
          warnings.add(
              name
                  + " needs "
                  + String.join(
                      " and ",
                      replica.getRequirementsList().stream()
                          .map(RedisReplicaWarnings::describe)
                          .toList())
                  + ": check it with \"flotilla leave --check\"");
        }
      }
    }
    return warnings;
  }

  private static String describe(String requirement) {
    return switch (requirement) {
      case "hash-field-ttl" -> "Redis 7.4 or Valkey 9 for hash field TTLs";
      case "redis-8.8-streams" -> "Redis 8.8 for streams";
      default -> "the module " + requirement;
    };
  }
}
