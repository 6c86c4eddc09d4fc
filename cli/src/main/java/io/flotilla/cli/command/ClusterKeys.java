package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.admin.ListShardsRequest;
import io.flotilla.proto.admin.ShardStatus;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/** Counts a cluster's keys, to decide whether a restore may treat it as empty. */
final class ClusterKeys {
  private static final Duration POLL = Duration.ofMillis(200);

  private ClusterKeys() {}

  /** Returns 0 only if the leaders of all shards report no keys. Waits for an election to end. */
  static long count(AdminSession session) {
    long startNanos = System.nanoTime();
    while (true) {
      List<ShardStatus> shards =
          session.query(s -> s.listShards(ListShardsRequest.getDefaultInstance())).getShardsList();
      long keys = shards.stream().mapToLong(ShardStatus::getKeys).sum();
      if (keys > 0 || shards.stream().noneMatch(ShardStatus::getKeysUnknown)) {
        return keys;
      }
      if (Duration.ofNanos(System.nanoTime() - startNanos).toMillis() > session.timeoutMillis()) {
        throw new CliException(
            ExitCode.UNREACHABLE,
            "keys-unknown",
            "Cannot tell whether the cluster is empty, because a shard has no leader that responds."
                + " See `flotilla status`. Nothing was loaded.");
      }
      LockSupport.parkNanos(POLL.toNanos());
    }
  }
}
