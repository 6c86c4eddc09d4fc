package io.flotilla.node.forwarding;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.resp.RequestMemoryLimit;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** The memory of a leader's runs is bounded for any number of origins, and each makes progress. */
final class RunMemoryTest {
  private static final long MIB = 1 << 20;

  private final RequestMemoryLimit requests = RequestMemoryLimit.of(new HeapPlan(512 * MIB));
  private long freeHeapBytes = 300 * MIB;
  private final RunMemory memory =
      new RunMemory(requests, () -> freeHeapBytes, new ManualLoop(), Duration.ofSeconds(5));
  private final RunMemory.Account local = memory.open(true);
  private final RunMemory.Account remote = memory.open(false);

  @Test
  void ownRequestsDoNotKeepOtherNodesOutButTakeTurnsWithThem() {
    requests.add(55 * MIB);
    assertThat(remote.reserve(55 * MIB)).isNull();
    assertThat(local.reserve(55 * MIB)).isEqualTo(MemoryRejection.OVERLOADED);

    remote.release(55 * MIB);
    assertThat(local.reserve(55 * MIB)).isNull();
    assertThat(requests.heldBytes()).isEqualTo(55 * MIB);
  }

  @Test
  void largeRunMustFitTheLeadersHeap() {
    assertThat(remote.reserve(100 * MIB)).isEqualTo(MemoryRejection.TOO_LARGE);
    freeHeapBytes = 100 * MIB;
    assertThat(remote.reserve(55 * MIB)).isEqualTo(MemoryRejection.OUT_OF_MEMORY);
    assertThat(requests.heldBytes()).isZero();
  }

  @Test
  void smallRunsAreBoundedAndLeaveEachOriginAShare() {
    for (int i = 0; i < 128; i++) {
      assertThat(remote.reserve(MIB / 4)).isNull();
    }
    assertThat(remote.reserve(100)).isEqualTo(MemoryRejection.OVERLOADED);
    assertThat(memory.open(false).reserve(MIB / 4)).isNull();
  }

  @Test
  void stepThatUnlocksDoesNotWaitForTheRunsThatWaitForItsLocks() {
    assertThat(remote.reserve(64 * MIB)).isNull();
    assertThat(remote.reserve(8 * MIB)).isEqualTo(MemoryRejection.OVERLOADED);
    assertThat(remote.of(true).reserveInTurn(30 * MIB, 1)).isNull();
    assertThat(local.of(true).reserveInTurn(30 * MIB, 2)).isEqualTo(MemoryRejection.OVERLOADED);
  }

  @Test
  void commitAboveTheLimitOfANewLeaderIsAdmittedAlone() {
    assertThat(remote.of(true).reserveInTurn(100 * MIB, 1)).isNull();
    assertThat(remote.of(true).reserveInTurn(MIB, 2)).isEqualTo(MemoryRejection.OVERLOADED);
  }
}
