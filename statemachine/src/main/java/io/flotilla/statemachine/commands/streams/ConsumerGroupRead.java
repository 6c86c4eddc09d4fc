package io.flotilla.statemachine.commands.streams;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.SharedStreamReplies;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.PendingEntry;
import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * XREADGROUP's read of one stream. All streams are planned before any is changed; planning builds
 * the reply and may be rejected.
 */
final class ConsumerGroupRead {
  private final byte[] key;
  private final StreamValue stream;
  private final StreamGroup group;
  private final byte[] consumerName;

  /** The ID after which to read the consumer's pending entries; null to read new entries. */
  private final @Nullable StreamId historyAfter;

  /** Whether delivered entries become pending, as they do without NOACK. */
  private final boolean addsPending;

  private final List<StreamId> redelivered = new ArrayList<>();
  private EntryReplies.@Nullable Page delivered;

  ConsumerGroupRead(
      byte[] key,
      StreamValue stream,
      StreamGroup group,
      byte[] consumerName,
      @Nullable StreamId historyAfter,
      boolean addsPending) {
    this.key = key;
    this.stream = stream;
    this.group = group;
    this.consumerName = consumerName;
    this.historyAfter = historyAfter;
    this.addsPending = addsPending;
  }

  /** Reads at most {@code count} entries from each stream; returns alternating keys and entries. */
  static List<Reply> run(WriteContext context, List<ConsumerGroupRead> reads, long count) {
    List<Reply> found = new ArrayList<>();
    // A repeated stream continues after the entries already planned for it.
    Map<byte[], StreamId> lastIds = new TreeMap<>(Arrays::compareUnsigned);
    for (ConsumerGroupRead read : reads) {
      StreamId lastId = lastIds.get(read.key);
      if (lastId == null) {
        StreamGroupCommands.reserveConsumer(context, read.group, read.consumerName);
        lastId = read.group.lastId();
      }
      Reply entries =
          read.historyAfter == null
              ? read.planNew(context, lastId, count)
              : read.planHistory(context.meter(), read.historyAfter, lastId, count);
      lastIds.put(read.key, read.delivered == null ? lastId : read.delivered.lastId());
      context.meter().worked(2 * StreamCosts.LOOKUP_STEPS);
      if (entries != null) {
        context.meter().reply(2, read.key.length);
        found.add(Reply.bulk(read.key));
        found.add(entries);
      }
    }
    reads.forEach(read -> read.apply(context));
    return found;
  }

  private @Nullable Reply planNew(WriteContext context, StreamId lastId, long count) {
    EntryReplies.Page page = EntryReplies.after(context, key, stream, lastId, count);
    if (page == null) {
      return null;
    }
    SharedStreamReplies fanOut = context.sharedStreamReplies();
    if (fanOut != null) {
      fanOut.deliver(page.count());
    }
    context.meter().store(addsPending ? page.count() * StreamGroup.PENDING_BYTES : 0);
    long steps = addsPending ? StreamCosts.PENDING_STEPS : Meter.ELEMENT_STEPS;
    context.meter().worked(page.count() * steps);
    delivered = page;
    return page.reply();
  }

  private Reply planHistory(Meter meter, StreamId after, StreamId plannedLastId, long count) {
    StreamConsumer consumer = group.consumer(consumerName);
    List<Reply> entries = new ArrayList<>();
    StreamId id = after;
    while (entries.size() < count) {
      id = nextPending(consumer, id, plannedLastId);
      if (id == null) {
        break;
      }
      meter.worked(StreamCosts.LOOKUP_STEPS + StreamCosts.PENDING_STEPS);
      Reply entry = EntryReplies.at(meter, stream, id);
      if (entry == null) {
        meter.reply(2, 0);
        entries.add(Reply.array(EntryReplies.id(meter, id), Reply.NIL_ARRAY));
      } else {
        redelivered.add(id);
        entries.add(entry);
      }
    }
    return Reply.array(entries);
  }

  /** The consumer's next pending id, counting the entries that this command is about to deliver. */
  private @Nullable StreamId nextPending(
      @Nullable StreamConsumer consumer, StreamId after, StreamId plannedLastId) {
    StreamId from = after.next();
    StreamId pending = consumer == null || from == null ? null : consumer.pendingFrom(from);
    StreamId plannedFrom = (after.isAfter(group.lastId()) ? after : group.lastId()).next();
    if (!addsPending || plannedFrom == null || plannedFrom.isAfter(plannedLastId)) {
      return pending;
    }
    StreamId planned = stream.idFrom(plannedFrom);
    return pending == null || pending.isAfter(planned) ? planned : pending;
  }

  private void apply(WriteContext context) {
    long now = context.nowMillis();
    StreamConsumer consumer = StreamGroupCommands.touchConsumer(context, key, group, consumerName);
    for (int i = 0; delivered != null && i < delivered.count(); i++) {
      StreamId id = delivered.run().id(i);
      stream.recordDelivery(group, id);
      if (addsPending) {
        group.putPending(id, now, 1, consumer);
        consumer.markActive(now);
      }
    }
    for (StreamId id : redelivered) {
      PendingEntry before = group.pending(id);
      if (before == null) {
        throw new AssertionError("entry " + id + " was planned as pending, but is not");
      }
      group.putPending(id, now, before.deliveries() + 1, consumer);
    }
    context.changedSilently(key, stream);
  }
}
