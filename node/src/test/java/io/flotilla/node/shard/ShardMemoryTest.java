package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.UnloadableState;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.SlotExport;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A replica's data and chunks in the node's pool, and its behavior while its state is on disk. */
final class ShardMemoryTest {
  private static final int MIB = 1 << 20;
  private static final String LARGE_VALUE = "v".repeat(10 * MIB);

  private final HeapPlan heap = new HeapPlan(64 * MIB);
  private final MemoryPool pool = heap.pool();
  private final ScriptedNode node = new ScriptedNode(ProposalSettings.defaults(), heap);
  private final ScriptedNode.Shard shard = node.lead();
  private final ScriptedNode.Client client = node.connect();
  private final UnloadableState state = shard.replica.residency;

  @BeforeEach
  void enableChunks() {
    node.shards.setMaxCommandBytes(32 * MIB);
    var unused = shard.replica.propose(time -> new LogEntry.Raise(time, FeatureLevel.NEWEST));
    settle();
  }

  /** Runs all tasks, and applies all proposals. */
  private void settle() {
    for (int i = 0; i < 100; i++) {
      node.advance(100_000);
      shard.loop.pass();
      if (shard.hasProposed()) {
        shard.apply();
      }
    }
  }

  @Test
  void largeCommandWaitsForItsCopiesAndReleasesThem() {
    Reservation others = pool.open(MemoryUse.REPLIES);
    others.add(55 * MIB);
    client.send(shard, Request.Kind.WRITE, "SET", "key", LARGE_VALUE);
    settle();
    assertThat(pool.waiters(MemoryUse.APPLYING)).isOne();
    assertThat(shard.replica.chunkSender.heldBytes()).isZero();

    others.close();
    assertThat(pool.reservedBytes(MemoryUse.APPLYING)).isGreaterThan(16L * MIB);
    settle();

    assertThat(client.replies).isOne();
    assertThat(pool.reservedBytes(MemoryUse.APPLYING)).isZero();
    assertThat(pool.dataBytes()).isGreaterThan(10L * MIB);
  }

  @Test
  void largeCommandThatGetsNoMemoryFailsWithoutBeingLogged() {
    pool.open(MemoryUse.REPLIES).add(55 * MIB);
    long committed = shard.log.committed;
    client.send(shard, Request.Kind.WRITE, "SET", "key", LARGE_VALUE);
    settle();

    node.advance(ProposalSettings.defaults().outcomeDeadlineNanos());
    settle();

    assertThat(client.pending).isZero();
    assertThat(client.replies).isZero();
    assertThat(shard.log.committed).isEqualTo(committed);
    assertThat(pool.waiters(MemoryUse.APPLYING)).isZero();
  }

  @Test
  void largeCommandThatTimesOutInTheQueueReleasesItsChunks() {
    assertThat(shard.replica.pauseWrites(1, TimeUnit.HOURS.toNanos(1))).isNotNegative();
    client.send(shard, Request.Kind.WRITE, "SET", "key", LARGE_VALUE);
    settle();
    assertThat(shard.replica.chunkSender.heldBytes()).isGreaterThan(10L * MIB);

    node.advance(ProposalSettings.defaults().waitDeadlineNanos());
    shard.replica.tick(node.shards.clocks.nanoTime().getAsLong());
    settle();

    assertThat(client.pending).isZero();
    assertThat(client.replies).isZero();
    assertThat(pool.reservedBytes(MemoryUse.APPLYING)).isZero();
  }

  @Test
  void followerNeedsMemoryForEachArgumentOfALargeCommand() {
    byte[][] argv = new byte[500_000][];
    Arrays.fill(argv, new byte[1]);
    ByteString content = EntryCodec.pack(new BatchItem.Single(argv));
    var unused = shard.replica.propose(time -> new LogEntry.Chunk(time, 7, 0, content));
    settle();
    LogEntry entry =
        new LogEntry.Batch(
            new BatchId(new NodeId("ab".repeat(20)), 1, 1),
            1,
            List.of(new BatchItem.Chunked(7)),
            null);

    assertThat(state.maxApplyBytes(ByteBuffer.wrap(EntryCodec.encode(entry))))
        .isBetween(7L * MIB, 12L * MIB);
  }

  @Test
  void exportReservesItsBufferedWritesOrFails() {
    SlotExport export = beginExport();
    overwrite(4);
    assertThat(pool.reservedBytes(MemoryUse.SNAPSHOTS)).isGreaterThan(2L * MIB);

    shard.loop.runNow(() -> {
      while (export.backlog().hasKeys() || export.backlog().writesBytes() > 0) {
        export.next(MIB);
      }
    });
    assertThat(pool.reservedBytes(MemoryUse.SNAPSHOTS)).isZero();

    pool.open(MemoryUse.REPLIES).add(50 * MIB);
    overwrite(20);
    assertThat(client.replies).isEqualTo(24);
    assertThatThrownBy(() -> export.next(MIB)).hasMessageContaining("faster than they are copied");
    assertThat(pool.reservedBytes(MemoryUse.SNAPSHOTS)).isZero();
  }

  @Test
  void exportBoundsTheDataThatOneStepCreates() {
    SlotExport export = beginExport();
    for (int i = 0; i < 6; i++) {
      client.send(shard, Request.Kind.WRITE, "SETRANGE", "key" + i, "1000000", "x");
      settle();
    }
    int steps = 0;
    while (export.backlog().writesBytes() > 0) {
      export.next(MIB);
      steps++;
    }
    assertThat(steps).isEqualTo(3);

    client.send(shard, Request.Kind.WRITE, "SETRANGE", "long", "2000000", "x");
    settle();

    assertThat(client.replies).isEqualTo(7);
    assertThatThrownBy(() -> export.next(MIB)).hasMessageContaining("much more data");
  }

  private SlotExport beginExport() {
    var begun = shard.replica.onLoop(machine -> machine.moves().beginExport(1, SlotSet.ALL));
    settle();
    return begun.join();
  }

  private void overwrite(int times) {
    for (int i = 0; i < times; i++) {
      client.send(shard, Request.Kind.WRITE, "SET", "key", "v".repeat(600_000));
      settle();
    }
  }

  @Test
  void removedReplicaLeavesNothingInThePool() {
    client.send(shard, Request.Kind.WRITE, "SET", "key", LARGE_VALUE);
    settle();
    client.send(shard, Request.Kind.WRITE, "SET", "other", LARGE_VALUE);
    node.advance(100_000);
    shard.apply();

    node.shards.remove(shard.replica.group());
    shard.log.proposed.clear();
    settle();

    assertThat(pool.dataBytes()).isZero();
    assertThat(pool.reservedBytes()).isZero();
  }

  @Test
  void readsWaitAndQueriesFailWhileTheStateIsOnDisk() {
    client.set(shard);
    settle();
    byte[] snapshot = snapshot();
    long bytes = state.bytes();
    shard.loop.runNow(() -> state.unload(bytes));

    client.send(shard, Request.Kind.STALE_READ, "GET", "key");
    CompletableFuture<Long> keys = shard.replica.onLoop(ShardStateMachine::keys);
    settle();
    assertThat(client.pending).isOne();
    assertThat(keys).isCompletedExceptionally();
    assertThat(shard.replica.size().unloadedBytes()).isEqualTo(bytes);

    restore(snapshot);
    assertThat(client.replies).isEqualTo(2);
    assertThat(shard.replica.size().unloadedBytes()).isZero();
    assertThat(pool.dataBytes()).isEqualTo(bytes);
  }

  private byte[] snapshot() {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    var unused =
        shard.replica.onLoop(machine -> {
          var walk = machine.beginSnapshot(out::writeBytes);
          return walk.step(Integer.MAX_VALUE);
        });
    settle();
    return out.toByteArray();
  }

  private void restore(byte[] snapshot) {
    LogPosition position = shard.log.applied;
    shard.loop.runNow(() -> {
      try {
        shard.replica.restore(position, new ByteArrayInputStream(snapshot));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    });
    settle();
  }
}
