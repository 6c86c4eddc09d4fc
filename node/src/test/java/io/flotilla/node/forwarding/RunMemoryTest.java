package io.flotilla.node.forwarding;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.resp.RequestMemoryLimit;
import java.time.Duration;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** The memory of a leader's runs is bounded for any number of origins, and each makes progress. */
final class RunMemoryTest {
  private static final long MIB = 1 << 20;

  private final RequestMemoryLimit requests = RequestMemoryLimit.of(new HeapPlan(512 * MIB));
  private final MemoryPool pool = new MemoryPool(192 * MIB);
  private long freeHeapBytes = 300 * MIB;
  private final RunMemory memory =
      new RunMemory(requests, pool, () -> freeHeapBytes, new ManualLoop(), Duration.ofSeconds(5));
  private final RunMemory.Account remote = memory.open(false);

  static RunMemory.Claim run(long bytes) {
    return claim(bytes, false);
  }

  private static RunMemory.Claim commit(long bytes) {
    return claim(bytes, true);
  }

  private static RunMemory.Claim claim(long bytes, boolean isUrgent) {
    return new RunMemory.Claim(
        new Message.Header(new GroupId(new UUID(1, 2)), 1, 0, isUrgent),
        new Footprint(bytes, bytes, bytes),
        bytes);
  }

  @Test
  void ownRequestsDoNotKeepOtherNodesOutAndAreNotReservedTwice() {
    pool.open(MemoryUse.LARGE_REQUESTS).add(55 * MIB);
    assertThat(remote.reserve(run(55 * MIB))).isNull();
    assertThat(memory.open(false).reserve(run(55 * MIB))).isEqualTo(MemoryRejection.OVERLOADED);
    assertThat(memory.open(true).reserve(run(55 * MIB))).isNull();

    remote.release(run(55 * MIB));
    assertThat(pool.reservedBytes()).isEqualTo(55 * MIB);
  }

  @Test
  void largeRunMustFitTheLeadersHeap() {
    assertThat(remote.reserve(run(100 * MIB))).isEqualTo(MemoryRejection.TOO_LARGE);
    freeHeapBytes = 100 * MIB;
    assertThat(remote.reserve(run(55 * MIB))).isEqualTo(MemoryRejection.OUT_OF_MEMORY);
    pool.resize(12 * MIB);
    assertThat(remote.reserve(run(15 * MIB))).isEqualTo(MemoryRejection.OUT_OF_MEMORY);
    assertThat(requests.heldBytes() + pool.reservedBytes()).isZero();
  }

  @Test
  void smallRunsAreBoundedAndLeaveEachOriginAShare() {
    pool.resize(96 * MIB + 3);
    assertThat(memory.open(false).reserve(run(MIB / 2))).isNull();
    assertThat(memory.open(false).reserve(run(MIB / 2))).isNull();
    for (int i = 0; i < 124; i++) {
      assertThat(remote.reserve(run(MIB / 4))).isNull();
    }
    assertThat(remote.reserve(run(100))).isEqualTo(MemoryRejection.OVERLOADED);
    assertThat(remote.reserve(commit(100))).isNull();
    assertThat(memory.open(false).reserve(run(MIB / 4))).isNull();
  }

  @Test
  void stepThatUnlocksDoesNotWaitForTheRunsThatWaitForItsLocks() {
    assertThat(remote.reserve(run(64 * MIB))).isNull();
    assertThat(remote.reserve(run(8 * MIB))).isEqualTo(MemoryRejection.OVERLOADED);
    assertThat(remote.reserve(commit(30 * MIB))).isNull();
    assertThat(remote.reserve(commit(30 * MIB))).isEqualTo(MemoryRejection.OVERLOADED);
  }

  @Test
  void commitAboveTheLimitOfANewLeaderIsAdmittedAlone() {
    assertThat(remote.reserve(commit(300 * MIB))).isNull();
    assertThat(remote.reserve(commit(MIB))).isEqualTo(MemoryRejection.OVERLOADED);
  }
}
