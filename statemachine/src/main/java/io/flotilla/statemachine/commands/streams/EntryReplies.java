package io.flotilla.statemachine.commands.streams;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.SharedStreamReplies;
import io.flotilla.statemachine.command.StreamEntryRun;
import io.flotilla.statemachine.datatypes.StreamEntry;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Turns stream entries into replies. Each entry is reserved on the meter before it is copied, so a
 * command that also writes builds its reply first and changes the stream afterwards.
 */
final class EntryReplies {
  /** Typical size of an ID as text. */
  static final int ID_BYTES = 16;

  /** Reply elements per entry in addition to its fields and values: two arrays and the ID. */
  private static final int FRAME_ELEMENTS = 3;

  private EntryReplies() {}

  /** The first {@code count} entries of a run. */
  record Page(StreamEntryRun run, int count) {
    Reply reply() {
      return run.prefix(count);
    }

    StreamId lastId() {
      return run.id(count - 1);
    }
  }

  /** At most {@code count} entries from one id to another. */
  static Reply range(
      Meter meter, StreamValue stream, StreamId from, StreamId to, long count, boolean backwards) {
    meter.worked(StreamCosts.SEEK_STEPS);
    meter.reply(1, 0);
    List<Reply> entries = new ArrayList<>();
    stream.visit(
        from,
        to,
        backwards,
        entry -> {
          entries.add(of(meter, entry));
          return entries.size() < count;
        });
    return Reply.array(entries);
  }

  /** The entry with this id; null if there is none. */
  static @Nullable Reply at(Meter meter, StreamValue stream, StreamId id) {
    meter.worked(StreamCosts.SEEK_STEPS);
    Reply[] found = new Reply[1];
    stream.visit(
        id,
        id,
        false,
        entry -> {
          found[0] = of(meter, entry);
          return false;
        });
    return found[0];
  }

  /** Extends an entry's reply by the idle time and the delivery count that CLAIM reports. */
  static Reply withDelivery(Meter meter, Reply entry, long idleMillis, long deliveries) {
    meter.reply(2, 0);
    if (!(entry instanceof Reply.Array parts)) {
      return entry; // the placeholder for a reply that no client reads
    }
    return Reply.array(
        parts.elements().get(0),
        parts.elements().get(1),
        Reply.integer(idleMillis),
        Reply.integer(deliveries));
  }

  /** An id alone. */
  static Reply id(Meter meter, StreamId id) {
    meter.reply(1, ID_BYTES);
    return StreamIds.reply(id);
  }

  /**
   * At most {@code count} entries after an id, shared with the other readers of a fan-out; null if
   * there are none.
   */
  static @Nullable Page after(
      ReadContext context, byte[] key, StreamValue stream, StreamId id, long count) {
    StreamId from = id.next();
    StreamId last = stream.lastEntryId();
    if (from == null || from.isAfter(last)) {
      return null;
    }
    context.meter().worked(StreamCosts.SEEK_STEPS);
    SharedStreamReplies fanOut = context.sharedStreamReplies();
    StreamEntryRun run =
        fanOut == null ? new StreamEntryRun() : fanOut.run(key, stream.idFrom(from));
    if (run.size() > 0) {
      from = run.id(run.size() - 1).next();
    }
    if (run.size() < count && from != null && !from.isAfter(last)) {
      extend(context, key, stream, run, from, count);
    }
    Page page = new Page(run, (int) Math.min(count, run.size()));
    if (fanOut != null) {
      fanOut.addPart(run, page.count, context.meter());
    }
    return page;
  }

  private static void extend(
      ReadContext context,
      byte[] key,
      StreamValue stream,
      StreamEntryRun run,
      StreamId from,
      long count) {
    Meter meter = context.meter();
    SharedStreamReplies fanOut = context.sharedStreamReplies();
    SharedStreamReplies.Shared shared = fanOut == null ? null : fanOut.of(key);
    stream.visit(
        from,
        StreamId.MAX,
        false,
        entry -> {
          run.add(
              entry.id(),
              fanOut == null || shared == null
                  ? of(meter, entry)
                  : shared(meter, fanOut, shared, entry));
          return run.size() < count;
        });
  }

  private static Reply shared(
      Meter meter,
      SharedStreamReplies fanOut,
      SharedStreamReplies.Shared shared,
      StreamEntry entry) {
    meter.worked(StreamCosts.LOOKUP_STEPS + entry.elements() / 2);
    Reply cached = shared.entries().get(entry.id());
    long elements = 1 + (cached == null ? FRAME_ELEMENTS + entry.elements() : 0L);
    fanOut.build(elements * ReplySize.ELEMENT_BYTES + (cached == null ? entry.bytes() : 0), meter);
    meter.reply(1, 0); // its reference in the run
    if (cached != null) {
      return cached;
    }
    Reply built = of(meter, entry);
    shared.entries().put(entry.id(), built);
    return built;
  }

  /** Builds an entry's reply: its ID and a flat array of fields and values. */
  private static Reply of(Meter meter, StreamEntry entry) {
    meter.worked(entry.elements() / 2); // charged even if the reply is rejected
    meter.reply(FRAME_ELEMENTS + (long) entry.elements(), ID_BYTES + entry.bytes());
    if (!meter.isReplyNeeded()) {
      return Reply.NIL;
    }
    List<Reply> elements = new ArrayList<>(entry.elements());
    for (byte[] element : entry.fieldsAndValues()) {
      elements.add(Reply.bulk(element));
    }
    return Reply.array(StreamIds.reply(entry.id()), Reply.array(elements));
  }
}
