package io.flotilla.node.admin;

import static io.flotilla.proto.admin.RedisReplicaState.REDIS_REPLICA_STATE_DISCONNECTED;
import static io.flotilla.proto.admin.RedisReplicaState.REDIS_REPLICA_STATE_ONLINE;
import static io.flotilla.proto.admin.RedisReplicaState.REDIS_REPLICA_STATE_SYNCING;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.RedisReplicaState;
import io.flotilla.proto.metadata.LiveMigration;
import java.util.List;
import org.junit.jupiter.api.Test;

final class RedisReplicaWarningsTest {
  private static List<String> warnings(RedisReplicaState state, long lagMillis, String... needs) {
    NodeStatus.Builder node = NodeStatus.newBuilder().setName("n1");
    node.addRedisReplicasBuilder()
        .setAddress("standby:6379")
        .setState(state)
        .setLagMillis(lagMillis)
        .addAllRequirements(List.of(needs));
    return RedisReplicaWarnings.of(List.of(node.build()), LiveMigration.getDefaultInstance());
  }

  @Test
  void currentOrSynchronizingReplicaHasNoWarning() {
    assertThat(warnings(REDIS_REPLICA_STATE_ONLINE, 3_000)).isEmpty();
    assertThat(warnings(REDIS_REPLICA_STATE_SYNCING, 60_000)).isEmpty();
  }

  @Test
  void laggingOrDisconnectedReplicaHasOneWarning() {
    assertThat(warnings(REDIS_REPLICA_STATE_ONLINE, 60_000))
        .singleElement()
        .asString()
        .contains("standby:6379 of node n1 lags by 60 s");
    assertThat(warnings(REDIS_REPLICA_STATE_DISCONNECTED, 60_000))
        .singleElement()
        .asString()
        .contains("is disconnected");
  }

  @Test
  void requirementsAreNamed() {
    assertThat(warnings(REDIS_REPLICA_STATE_ONLINE, 0, "hash-field-ttl", "ReJSON"))
        .singleElement()
        .asString()
        .contains("Redis 7.4 or Valkey 9 for hash field TTLs and the module ReJSON");
  }
}
