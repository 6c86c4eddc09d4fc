package io.flotilla.node.search;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.search.request.SearchResult;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** The limits of cursors, and the memory that they share with searches. */
final class CursorsTest {
  private static final NodeId NODE = new NodeId("f".repeat(40));
  private static final Cursors.Owner OWNER = new Cursors.Owner("default", 1);
  private static final long MIB = 1 << 20;

  private long nanos;
  private boolean isLost;
  private final MemoryPool pool = new MemoryPool(16 * MIB);
  private final ResultMemory memory = new ResultMemory(pool);
  private final Cursors cursors = new Cursors(NODE, memory, () -> nanos);

  /** An endless result that replies with its ID. */
  private final class Rows implements SearchResult.Cursor {
    private final long bytes;

    Rows(long bytes) {
      this.bytes = bytes;
    }

    @Override
    public SearchResult.Deferred read(long count, long cursorId, boolean resp3) {
      if (isLost) {
        throw new CommandException(OpenViews.LOST);
      }
      return new SearchResult.Deferred(List.of(), (contents, limits) -> Reply.integer(cursorId));
    }

    @Override
    public boolean isExhausted() {
      return false;
    }

    @Override
    public long bytes() {
      return bytes;
    }

    @Override
    public long maxIdleMillis() {
      return 1000;
    }
  }

  private long open(long bytes) {
    try (Reservation search = memory.new Reservation()) {
      search.add(bytes);
      OpenViews none =
          new OpenViews(new SearchCalls(NODE, memory, new HeldViews(memory, () -> nanos)));
      Attempt attempt = new Attempt(search, 0, () -> false);
      return ((Reply.Int) cursors.open(OWNER, new Rows(bytes), none, false, attempt)).value();
    }
  }

  @Test
  void cursorWhoseContentIsLostIsDeleted() {
    long id = open(1);
    isLost = true;
    assertThatThrownBy(() -> cursors.read(OWNER, id, 0, false)).hasMessage(Cursors.LOST);
    assertThat(pool.reservedBytes()).isZero();
    assertThat(cursors.read(OWNER, id, 0, false)).isEqualTo(Reply.NIL);
  }

  @Test
  void searchWaitsUntilAnotherHasReleasedItsMemory() {
    Reservation other = memory.new Reservation();
    other.add(5 * MIB);
    AtomicInteger attempts = new AtomicInteger();
    long deadlineNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
    long reserved =
        memory.run(
            () -> deadlineNanos,
            search -> {
              assertThat(pool.reservedBytes())
                  .as("no memory of earlier attempts")
                  .isLessThan(6 * MIB);
              if (attempts.incrementAndGet() == 3) {
                other.close();
              }
              search.add(MIB);
              search.add(4 * MIB);
              return search.bytes();
            });
    assertThat(reserved).isEqualTo(5 * MIB);
    assertThat(attempts).hasValue(3);
  }

  @Test
  void searchThatKeepsWaitingLetsOthersRun() throws InterruptedException {
    Reservation idle = memory.new Reservation();
    idle.add(5 * MIB);
    AtomicInteger attempts = new AtomicInteger();
    Thread large =
        Thread.startVirtualThread(() ->
            memory.run(
                () -> System.nanoTime() + TimeUnit.HOURS.toNanos(1),
                search -> {
                  attempts.incrementAndGet();
                  search.add(4 * MIB);
                  return true;
                }));
    try (idle) {
      await().until(() -> attempts.get() > 2);
      long deadlineNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
      long reserved =
          memory.run(
              () -> deadlineNanos,
              search -> {
                search.add(MIB);
                return search.bytes();
              });
      assertThat(reserved).isEqualTo(MIB);
    }
    large.join();
  }

  @Test
  void viewsOfCursorsShareTheLimitOfTheirRows() {
    try (Reservation view = memory.reserveForCursor(5 * MIB)) {
      assertThatThrownBy(() -> open(3 * MIB / 2)).hasMessage(ResultMemory.EXCEEDED);
      assertThat(pool.reservedBytes()).isLessThan(view.bytes() + MIB);
    }
    assertThat(open(5 * MIB)).isPositive();
  }

  @Test
  void rowsThatWereReadWaitForTheMemoryOfTheirTransfer() throws InterruptedException {
    try (Reservation rows = memory.new Reservation()) {
      Thread transfer;
      try (Reservation other = memory.new Reservation()) {
        other.add(5 * MIB);
        transfer = Thread.startVirtualThread(() -> rows.await(4 * MIB, Duration.ofHours(1)));
        await().until(() -> transfer.getState() == Thread.State.TIMED_WAITING);
      }
      transfer.join();
      assertThat(rows.bytes()).isEqualTo(4 * MIB);
    }
  }

  @Test
  void searchThatCanNeverFitDoesNotWait() {
    long deadlineNanos = System.nanoTime() + TimeUnit.HOURS.toNanos(1);
    assertThatThrownBy(() ->
            memory.run(
                () -> deadlineNanos,
                search -> {
                  search.add(9 * MIB);
                  return true;
                }))
        .hasMessage(ResultMemory.EXCEEDED);
  }

  @Test
  void idNamesItsNodeAndFitsIntoADouble() {
    long id = open(1);
    assertThat(id).isBetween(1L, 1L << 53);
    assertThat(Cursors.mayHave(NODE, id)).isTrue();
    assertThat(Cursors.mayHave(new NodeId("e".repeat(40)), id)).isFalse();
  }

  @Test
  void idleCursorExpiresAndReleasesItsMemory() {
    long id = open(5 * MIB);
    for (int i = 0; i < 3; i++) {
      nanos += TimeUnit.MILLISECONDS.toNanos(900);
      assertThat(cursors.read(OWNER, id, 0, false)).isEqualTo(Reply.integer(id));
    }
    assertThatThrownBy(() -> open(2 * MIB)).hasMessageStartingWith("OOM");
    nanos += TimeUnit.MILLISECONDS.toNanos(1100);
    assertThat(cursors.read(OWNER, id, 0, false)).isEqualTo(Reply.NIL);
    assertThat(open(5 * MIB)).isPositive();
  }

  @Test
  void numberOfCursorsIsLimited() {
    long[] ids = LongStream.range(0, 128).map(this::open).toArray();
    assertThatThrownBy(() -> open(1)).hasMessageStartingWith("Too many cursors");
    assertThat(cursors.read(OWNER, ids[0], Cursors.DELETE, false)).isEqualTo(Reply.OK);
    assertThat(open(1)).isPositive();
  }

  @Test
  void fullHeapAllowsOnlySmallResults() {
    pool.addData(14 * MIB);
    try (Reservation search = memory.new Reservation()) {
      search.add(MIB / 2);
      assertThatThrownBy(() -> search.add(MIB)).hasMessageStartingWith("OOM");
    }
  }

  @Test
  void largeSearchLeavesMemoryForSmallOnes() {
    try (Reservation large = memory.new Reservation();
        Reservation small = memory.new Reservation()) {
      assertThatThrownBy(() -> IntStream.range(0, 9000).forEach(row -> large.add(1024)))
          .hasMessageStartingWith("OOM");
      assertThatCode(() -> small.add(100_000)).doesNotThrowAnyException();
    }
  }
}
