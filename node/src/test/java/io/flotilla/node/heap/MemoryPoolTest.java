package io.flotilla.node.heap;

import static io.flotilla.node.heap.MemoryUse.APPLYING;
import static io.flotilla.node.heap.MemoryUse.REPLIES;
import static io.flotilla.node.heap.MemoryUse.REQUESTS;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The rules by which the pool divides its memory, and the order in which it serves waiters. */
final class MemoryPoolTest {
  private static final long MIB = 1 << 20;
  private static final long HEAP_BYTES = 256 * MIB;

  private final MemoryPool pool = new MemoryPool(HEAP_BYTES);
  private final List<String> served = new ArrayList<>();

  private Reservation reserved(MemoryUse use, long bytes) {
    Reservation reservation = pool.open(use);
    assertThat(reservation.tryAdd(bytes)).isTrue();
    return reservation;
  }

  private Reservation waiting(String name, long bytes) {
    Reservation reservation = pool.open(REQUESTS);
    reservation.await(bytes, () -> served.add(name));
    return reservation;
  }

  private long fill(MemoryUse use) {
    while (pool.open(use).tryAdd(MIB)) {
      assertThat(pool.reservedBytes(use)).isLessThan(HEAP_BYTES);
    }
    return pool.reservedBytes(use) / MIB;
  }

  @Test
  void eachUseLeavesMemoryForTheOthers() {
    pool.resize(90 * MIB);

    assertThat(fill(REQUESTS)).isEqualTo(30);
    assertThat(fill(REPLIES)).isEqualTo(20);
    assertThat(fill(APPLYING)).isEqualTo(32);
  }

  @Test
  void onlyReservationOfItsUseMayTakeNearlyAllFreeMemory() {
    pool.resize(160 * MIB);
    Reservation large = reserved(REQUESTS, 100 * MIB);

    assertThat(pool.open(REQUESTS).tryAdd(21 * MIB)).isFalse();
    reserved(REQUESTS, 20 * MIB).close();
    assertThat(large.tryAdd(50 * MIB)).isTrue();
    assertThat(large.tryAdd(1)).isFalse();
    assertThat(pool.open(REPLIES).tryAdd(3 * MIB)).isTrue();
  }

  @Test
  void eachUseKeepsItsMinimumWhenNothingIsFree() {
    pool.addData(HEAP_BYTES);
    pool.open(APPLYING).add(HEAP_BYTES);

    assertThat(fill(REQUESTS)).isEqualTo(1);
  }

  @Test
  void waitersAreServedInArrivalOrderAndAreNotOvertaken() {
    pool.resize(90 * MIB);
    Reservation holder = reserved(REQUESTS, 25 * MIB);
    waiting("large", 20 * MIB);
    waiting("small", MIB);

    assertThat(pool.open(REQUESTS).tryAdd(1)).isFalse();
    assertThat(pool.waiters(REQUESTS)).isEqualTo(2);
    holder.close();
    assertThat(served).containsExactly("large", "small");
    assertThat(pool.reservedBytes()).isEqualTo(21 * MIB);
  }

  @Test
  void holderIsServedBeforeWaitersThatNeedItsMemory() {
    pool.resize(90 * MIB);
    Reservation other = reserved(REQUESTS, 5 * MIB);
    Reservation holder = reserved(REQUESTS, 20 * MIB);
    waiting("new", 20 * MIB);
    holder.await(20 * MIB, () -> served.add("holder"));

    other.close();

    assertThat(served).containsExactly("holder");
  }

  @Test
  void cancelingTheFirstWaiterServesTheNext() {
    Reservation tooLarge = waiting("too large", HEAP_BYTES);
    waiting("next", MIB);

    assertThat(tooLarge.cancel()).isTrue();

    assertThat(served).containsExactly("next");
    assertThat(tooLarge.cancel()).isFalse();
  }

  @Test
  void waiterThatDoesNotFitNeverLowersTheLimitsOfOtherThreads() {
    waiting("too large", HEAP_BYTES);
    long limit = pool.limitBytes(REPLIES);

    CompletableFuture<Void> retries =
        CompletableFuture.runAsync(
            () -> IntStream.range(0, 100_000).forEach(i -> pool.resize(HEAP_BYTES)));

    while (!retries.isDone()) {
      assertThat(pool.limitBytes(REPLIES)).isEqualTo(limit);
    }
  }

  @Test
  void deletedDataServesWaiters() {
    pool.addData(200 * MIB);
    waiting("large", 100 * MIB);
    assertThat(served).isEmpty();

    pool.addData(-200 * MIB);

    assertThat(served).containsExactly("large");
  }

  @Property
  void reservationsStayWithinThePoolAndEveryWaiterIsServed(@ForAll long seed) {
    Random random = new Random(seed);
    MemoryUse[] uses = MemoryUse.values();
    MemoryPool shared = new MemoryPool(HEAP_BYTES);
    shared.resize(random.nextLong(HEAP_BYTES));
    List<Reservation> holders = new ArrayList<>();
    int requests = 300;
    int ended = 0;
    for (int i = 0; i < requests || !holders.isEmpty(); i++) {
      if (i < requests) {
        Reservation next = shared.open(uses[random.nextInt(uses.length)]);
        long bytes = 1 + (random.nextLong(shared.maxReservationBytes()) >> random.nextInt(12));
        next.await(bytes, () -> holders.add(next));
      }
      assertThat(shared.reservedBytes())
          .isLessThanOrEqualTo(shared.capacityBytes() + uses.length * 4L * MIB);
      if (!holders.isEmpty() && random.nextBoolean()) {
        holders.remove(random.nextInt(holders.size())).close();
        ended++;
      }
    }
    assertThat(ended).isEqualTo(requests);
    assertThat(shared.reservedBytes()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"100, 116", "262144, 349525", "524288, 1048576", "1048576, 2097152"})
  void arraysCountThePartOfARegionThatTheyMakeUnusable(long length, long bytes) {
    assertThat(HeapSize.ofArray(length, MIB)).isEqualTo(bytes);
  }
}
