package io.flotilla.node.transactions;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.transactions.CoordinatorMemory.Lease;
import io.flotilla.statemachine.apply.KeyCopy;
import io.flotilla.statemachine.apply.PredictedKeys;
import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.transactions.Operation;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Coordinated requests reserve their memory, and stay concurrent on a full heap. */
final class CoordinatorMemoryTest {
  private static final long MIB = 1 << 20;

  private final HeapPlan heap = new HeapPlan(512 * MIB);
  private final MemoryPool pool = heap.pool();
  private final CommandTable table = new CommandTable(CommandGroups.ALL);
  private final CoordinatorMemory memory =
      new CoordinatorMemory(table, new SystemRuntime(), () -> 10 * MIB, heap);

  @Test
  void smallRequestsShrinkInsteadOfWaitingOnAFullHeap() throws InterruptedException {
    Lease first = memory.new Lease();
    assertThat(first.acquireSmall(0)).isTrue();
    assertThat(first.bytes()).isEqualTo(MIB);
    first.release();

    pool.addData(500 * MIB);
    List<Lease> leases = Stream.generate(() -> memory.new Lease()).limit(28).toList();
    for (Lease lease : leases) {
      assertThat(lease.acquireSmall(0)).isTrue();
    }

    assertThat(pool.reservedBytes())
        .isBetween(28 * leases.getFirst().bytes(), pool.limitBytes(MemoryUse.COORDINATION));
    leases.forEach(Lease::release);
    assertThat(pool.reservedBytes()).isZero();
  }

  @Test
  void idleWorkspaceIsCountedWithItsKeyspaces() {
    Workspace workspace = memory.takeWorkspace();
    for (int i = 0; i < 10; i++) {
      byte[][] argv = {Ascii.bytes("INCR"), Ascii.bytes("key" + i)};
      Operation.Call call = new Operation.Call(0, 0, false, argv, null);
      workspace.run(call, List.of(), 1, MIB);
      try (PredictedKeys keys = workspace.beginPredictions()) {
        keys.add(new DatabaseKey(0, argv[1]), new KeyCopy(null, Expirable.NEVER));
        keys.run(requireNonNull(table.find(argv)), List.of(), call, 1, MIB);
      }
    }

    memory.release(workspace);
    assertThat(pool.reservedBytes()).as("two keyspaces").isBetween(MIB / 2, MIB);

    assertThat(memory.takeWorkspace()).isSameAs(workspace);
    assertThat(pool.reservedBytes()).isZero();
  }

  @Test
  void largeRequestNeedsFreeMemory() throws InterruptedException {
    Lease lease = memory.new Lease();
    try (Reservation replies = pool.open(MemoryUse.REPLIES)) {
      replies.add(505 * MIB);
      assertThat(lease.acquireFull(0)).isFalse();
      assertThat(pool.waiters(MemoryUse.LARGE_COORDINATION)).isZero();
    }

    assertThat(lease.acquireFull(0)).isTrue();
    assertThat(pool.reservedBytes()).isEqualTo(10 * MIB);
  }

  @Test
  void onlyOneWaiterMayExceedTheLimit() {
    pool.addData(500 * MIB);
    Lease oversized = memory.new Lease();
    assertThat(oversized.keepForWaiting(20 * MIB)).isTrue();
    assertThat(pool.reservedBytes(MemoryUse.LOCK_WAITERS)).isEqualTo(20 * MIB);
    assertThat(memory.new Lease().keepForWaiting(20 * MIB)).isFalse();
    assertThat(memory.new Lease().keepForWaiting(100)).isTrue();

    oversized.release();
    assertThat(memory.new Lease().keepForWaiting(20 * MIB)).isTrue();
  }
}
