package io.flotilla.node.psync;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.proto.nodes.RecordedShard;
import io.flotilla.testing.TestTimeouts;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.Test;

final class ShardReadersTest {
  private final FakeSources nodes = new FakeSources();
  private final CompletableFuture<Boolean> hasMemory = new CompletableFuture<>();

  private final ShardReaders.Output output =
      new ShardReaders.Output() {
        @Override
        public void write(ByteString commands) {}

        @Override
        public void require(Collection<String> requirements) {}

        @Override
        public void fail(String cause) {
          hasMemory.completeExceptionally(new AssertionError(cause));
        }
      };

  @Test
  void recordsThatAreKeptForAnotherStreamLeaveMemoryForReading() {
    ShardSources sources = new ShardSources(nodes.environment());
    nodes.logs.put("b", RecordedShard.newBuilder().setGroupId("g").setAppliedIndex(9).build());
    sources.renew(RecordChangesRequest.getDefaultInstance()).join();
    nodes.onRead = memory -> hasMemory.complete(memory.tryAdd(1 << 20));

    try (Reservation kept = nodes.pool.open(MemoryUse.CHANGE_RECORDS)) {
      kept.add(nodes.pool.limitBytes(kept.use()));
      ShardReaders readers =
          new ShardReaders(
              nodes.environment(),
              sources,
              new ReentrantLock(),
              output,
              Map.of(FakeSources.SHARD, 5L));
      try (readers) {
        assertThat(hasMemory).succeedsWithin(TestTimeouts.WAIT).isEqualTo(true);
      }
    }
  }
}
