package io.flotilla.node.console;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.console.ClusterHistory;
import io.flotilla.proto.console.ConsoleState;
import io.flotilla.proto.console.HistoryRequest;
import java.util.Collections;
import java.util.concurrent.atomic.AtomicInteger;

/** A healthy cluster that counts the queries, and echoes the age of a history request. */
final class FakeSource implements ConsoleSource {
  /** Runs at each query, and may block or throw. */
  interface Hook {
    void run() throws InterruptedException;
  }

  final AtomicInteger queries = new AtomicInteger();
  volatile Hook hook = () -> {};
  volatile int shards;

  @Override
  public ConsoleState state() throws InterruptedException {
    queries.incrementAndGet();
    hook.run();
    return ConsoleState.newBuilder()
        .setStatus(
            ClusterStatus.newBuilder()
                .setHealth(Health.HEALTH_OK)
                .addAllShards(Collections.nCopies(shards, ShardStatus.getDefaultInstance())))
        .build();
  }

  @Override
  public ClusterHistory history(HistoryRequest request) throws InterruptedException {
    queries.incrementAndGet();
    hook.run();
    return ClusterHistory.newBuilder().setNowMillis(request.getMaxAgeSeconds()).build();
  }
}
