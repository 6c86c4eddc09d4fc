package io.flotilla.node.search;

import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.search.request.SearchResult;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * The unread results of this node's {@code FT.AGGREGATE WITHCURSOR} commands. An ID starts with 16
 * bits of its node's ID, so that any node can forward a read, and fits into a double. Thread-safe.
 */
final class Cursors {
  /** Instead of a count, deletes the cursor. */
  static final long DELETE = -1;

  private static final int MAX_CURSORS = 128;
  private static final int RANDOM_BITS = 36;

  /** Only the user who opened a cursor can use it, and only by naming its index. */
  record Owner(String user, long indexId) {}

  private record Open(Owner owner, SearchResult.Cursor rows, Reservation memory, long readNanos) {}

  private final NodeId self;
  private final ResultMemory memory;
  private final LongSupplier nanoTime;
  private final Map<Long, Open> byId = new HashMap<>();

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

  /** Returns the first rows, and keeps the rest. */
  Reply open(Owner owner, SearchResult.Cursor rows, boolean resp3) {
    long id = tag(self) << RANDOM_BITS | ThreadLocalRandom.current().nextLong(1, 1L << RANDOM_BITS);
    Reply first = rows.read(0, id, resp3);
    if (!rows.isExhausted()) {
      keep(id, owner, rows);
    }
    return first;
  }

  private synchronized void keep(long id, Owner owner, SearchResult.Cursor rows) {
    expire();
    if (byId.size() >= MAX_CURSORS || byId.containsKey(id)) {
      throw new CommandException(
          "Too many cursors allocated: the limit is " + MAX_CURSORS + " per node");
    }
    // Abandoned cursors must leave memory for searches.
    long keptBytes = byId.values().stream().mapToLong(each -> each.rows.bytes()).sum();
    if (keptBytes + rows.bytes() > memory.limitBytes() * 3 / 4) {
      throw new CommandException(ResultMemory.EXCEEDED);
    }
    Reservation reservation = memory.new Reservation();
    reservation.add(rows.bytes());
    byId.put(id, new Open(owner, rows, reservation, nanoTime.getAsLong()));
  }

  /** Returns the next rows, or nil if the owner has no such cursor. A count of 0 is the default. */
  synchronized Reply read(Owner owner, long id, long count, boolean resp3) {
    expire();
    Open cursor = byId.get(id);
    if (cursor == null || !cursor.owner.equals(owner)) {
      return Reply.NIL;
    }
    Reply reply = count == DELETE ? Reply.OK : cursor.rows.read(count, id, resp3);
    if (count == DELETE || cursor.rows.isExhausted()) {
      byId.remove(id);
      cursor.memory.close();
    } else {
      byId.put(id, new Open(owner, cursor.rows, cursor.memory, nanoTime.getAsLong()));
    }
    return reply;
  }

  /** Deletes the idle cursors. */
  synchronized void expire() {
    long nowNanos = nanoTime.getAsLong();
    for (Iterator<Open> each = byId.values().iterator(); each.hasNext(); ) {
      Open cursor = each.next();
      if (TimeUnit.NANOSECONDS.toMillis(nowNanos - cursor.readNanos)
          > cursor.rows.maxIdleMillis()) {
        each.remove();
        cursor.memory.close();
      }
    }
  }
}
