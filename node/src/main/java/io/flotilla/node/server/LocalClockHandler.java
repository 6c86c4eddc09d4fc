package io.flotilla.node.server;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.rpc.ClockRpcClient;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.proto.clocks.ResetClocksResponse;
import io.flotilla.proto.clocks.ShardClock;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Resets the clocks of the shards that the running node leads. */
record LocalClockHandler(MemberAccess access, ClusterViews views) {
  private static final Logger log = LoggerFactory.getLogger(LocalClockHandler.class);

  /** Blocks, and omits the shards that have not finished in time. */
  ResetClocksResponse reset() {
    List<CompletableFuture<Optional<ShardClock>>> led = new ArrayList<>();
    for (ClusterView.Shard shard : views.get().shards()) {
      ShardReplica replica = access.member().shards().shard(shard.group());
      if (replica != null && replica.isLeading()) {
        led.add(
            access
                .member()
                .shards()
                .confirmedIndex(shard.group())
                .thenCompose(index -> resetIfSkewed(shard.number(), replica))
                .thenApply(Optional::of)
                .completeOnTimeout(
                    Optional.empty(), ClockRpcClient.RESET_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS)
                .exceptionally(deposed -> Optional.empty()));
      }
    }
    ResetClocksResponse.Builder response = ResetClocksResponse.newBuilder();
    led.forEach(shard -> shard.join().ifPresent(response::addShards));
    return response.build();
  }

  private static CompletableFuture<ShardClock> resetIfSkewed(int number, ShardReplica replica) {
    long aheadMillis = replica.clockAheadMillis();
    ShardClock.Builder clock =
        ShardClock.newBuilder().setNumber(number).setAheadMillis(aheadMillis);
    if (!MajorityClock.isAlarming(aheadMillis)) {
      return CompletableFuture.completedFuture(clock.build());
    }
    return replica
        .resetClock()
        .thenApply(position -> {
          log.info(
              "reset the shard's clock: group={} aheadMillis={} index={}",
              replica.group(),
              aheadMillis,
              position.index());
          return clock.setReset(true).build();
        });
  }
}
