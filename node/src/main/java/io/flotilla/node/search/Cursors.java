package io.flotilla.node.search;

import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.search.request.SearchResult;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;

/**
 * The unread results of this node's {@code FT.AGGREGATE WITHCURSOR} commands. An ID starts with 16
 * bits of its node's ID, so that any node can forward a read, and fits into a double. Thread-safe.
 */
final class Cursors {
  /** Instead of a count, deletes the cursor. */
  static final long DELETE = -1;

  /** The error if a node that has a cursor's rows or their content does not respond. */
  static final String LOST = "Cursor is lost: its node did not respond; repeat the aggregation";

  /** The time for one read. */
  static final Duration READ_TIMEOUT = Duration.ofSeconds(5);

  private static final int MAX_CURSORS = 128;
  private static final int RANDOM_BITS = 36;

  /** Only the user who opened a cursor can use it, and only by naming its index. */
  record Owner(String user, long indexId) {}

  private record Open(
      Owner owner,
      SearchResult.Cursor rows,
      OpenViews views,
      Reservation memory,
      ReentrantLock lock,
      AtomicLong readNanos) {}

  private final NodeId self;
  private final ResultMemory memory;
  private final LongSupplier nanoTime;
  private final Map<Long, Open> byId = new ConcurrentHashMap<>();

  Cursors(NodeId self, ResultMemory memory, LongSupplier nanoTime) {
    this.self = self;
    this.memory = memory;
    this.nanoTime = nanoTime;
  }

  /** Whether the cursor may be on this node. */
  static boolean mayHave(NodeId node, long id) {
    return id >>> RANDOM_BITS == tag(node);
  }

  private static long tag(NodeId node) {
    return HexFormat.fromHexDigitsToLong(node.hex(), 0, 4);
  }

  /** Returns the first rows. If more remain, it takes over the views and the attempt's memory. */
  Reply open(
      Owner owner, SearchResult.Cursor rows, OpenViews views, boolean resp3, Attempt attempt) {
    long id = tag(self) << RANDOM_BITS | ThreadLocalRandom.current().nextLong(1, 1L << RANDOM_BITS);
    long bytes = attempt.memory().bytes();
    Reply first = complete(rows.read(0, id, resp3), views, attempt);
    if (!rows.isExhausted()) {
      attempt.memory().add(-bytes);
      keep(id, owner, rows, views, bytes);
    }
    return first;
  }

  /** A view needs no leadership, so a cursor waits for its node even after an election. */
  private static Reply complete(SearchResult.Deferred rows, OpenViews views, Attempt attempt) {
    return views.complete(rows, Map.of(), /* isLast= */ false, attempt, holder -> true);
  }

  private synchronized void keep(
      long id, Owner owner, SearchResult.Cursor rows, OpenViews views, long bytes) {
    expire();
    if (byId.size() >= MAX_CURSORS || byId.containsKey(id)) {
      throw new CommandException(
          "Too many cursors allocated: the limit is " + MAX_CURSORS + " per node");
    }
    Reservation reservation = memory.reserveForCursor(bytes);
    byId.put(
        id,
        new Open(
            owner,
            rows,
            views.transfer(),
            reservation,
            new ReentrantLock(),
            new AtomicLong(nanoTime.getAsLong())));
  }

  /**
   * Returns the next rows, or nil if the owner has no such cursor. A count of 0 is the default. An
   * error deletes the cursor, so that a client never skips rows.
   */
  Reply read(Owner owner, long id, long count, boolean resp3) {
    long deadlineNanos = System.nanoTime() + READ_TIMEOUT.toNanos();
    expire();
    Open cursor = byId.get(id);
    if (cursor == null || !cursor.owner.equals(owner)) {
      return Reply.NIL;
    }
    cursor.lock.lock();
    boolean isKept = false;
    try {
      if (!byId.containsKey(id)) {
        return Reply.NIL;
      }
      if (count == DELETE) {
        return Reply.OK;
      }
      Reply reply =
          memory.run(
              () -> deadlineNanos,
              reservation ->
                  complete(
                      cursor.rows.read(count, id, resp3),
                      cursor.views,
                      new Attempt(reservation, deadlineNanos, () -> false)));
      cursor.readNanos.set(nanoTime.getAsLong());
      isKept = !cursor.rows.isExhausted();
      return reply;
    } catch (CommandException e) {
      throw e.reply().equals(OpenViews.LOST) ? new CommandException(LOST) : e;
    } finally {
      if (!isKept) {
        delete(id);
      }
      cursor.lock.unlock();
    }
  }

  /** Deletes the idle cursors. */
  void expire() {
    long nowNanos = nanoTime.getAsLong();
    byId.forEach((id, cursor) -> {
      long idleMillis = TimeUnit.NANOSECONDS.toMillis(nowNanos - cursor.readNanos.get());
      if (idleMillis > cursor.rows.maxIdleMillis() && cursor.lock.tryLock()) {
        try {
          delete(id);
        } finally {
          cursor.lock.unlock();
        }
      }
    });
  }

  private void delete(long id) {
    Open cursor = byId.remove(id);
    if (cursor != null) {
      cursor.memory.close();
      cursor.views.close();
    }
  }
}
