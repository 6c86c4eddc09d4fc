package io.flotilla.statemachine.commands.streams;

import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.SharedStreamReplies;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.ClaimOrder;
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
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * XREADGROUP's read of one stream. All streams are planned before any is changed; planning builds
 * the reply and may be rejected.
 */
final class ConsumerGroupRead {
  /** The minimum idle time of a read without CLAIM. */
  static final long NO_CLAIM = -1;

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
  private @Nullable IdleEntryClaims claims;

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

  /**
   * Reads at most {@code count} entries from each stream; returns alternating keys and entries.
   *
   * @param minIdleMillis the argument of CLAIM, or {@link #NO_CLAIM}
   */
  static List<Reply> run(
      WriteContext context, List<ConsumerGroupRead> reads, long count, long minIdleMillis) {
    SharedStreamReplies fanOut = context.sharedStreamReplies();
    if (fanOut != null && minIdleMillis != NO_CLAIM) {
      fanOut.beginOwnReply();
    }
    // A repeated stream claims only once.
    TreeSet<byte[]> claimedKeys = new TreeSet<>(Arrays::compareUnsigned);
    List<Reply> found = new ArrayList<>();
    // A repeated stream continues after the entries already planned for it.
    Map<byte[], StreamId> lastIds = new TreeMap<>(Arrays::compareUnsigned);
    for (ConsumerGroupRead read : reads) {
      StreamId lastId = lastIds.get(read.key);
      if (lastId == null) {
        StreamGroupCommands.reserveConsumer(context, read.group, read.consumerName);
        lastId = read.group.lastId();
      }
      Reply entries;
      if (read.historyAfter != null) {
        entries = read.planHistory(context.meter(), read.historyAfter, lastId, count);
      } else if (minIdleMillis == NO_CLAIM) {
        entries = read.planNew(context, lastId, count);
      } else {
        if (claimedKeys.add(read.key)) {
          read.claims = new IdleEntryClaims(context, read.stream, read.group, minIdleMillis, count);
        }
        entries = read.planAfterClaims(context, lastId, count);
      }
      lastIds.put(read.key, read.delivered == null ? lastId : read.delivered.lastId());
      context.meter().worked(2 * StreamCosts.LOOKUP_STEPS);
      if (entries != null) {
        context.meter().reply(2, read.key.length);
        found.add(Reply.bulk(read.key));
        found.add(entries);
      }
    }
    for (ConsumerGroupRead read : reads) {
      if (read.claims != null) {
        read.claims.keepOrder();
      }
    }
    reads.forEach(read -> read.apply(context));
    return found;
  }

  /** After reads that found nothing, the earliest time at which one of them may claim an entry. */
  static long nextIdleAtMillis(List<ConsumerGroupRead> reads) {
    long earliest = BlockingCondition.NEVER;
    for (ConsumerGroupRead read : reads) {
      if (read.claims != null) {
        earliest = Math.min(earliest, read.claims.nextIdleAtMillis());
      }
    }
    return earliest;
  }

  /** The claimed entries, followed by new ones up to the count; null if there are neither. */
  private @Nullable Reply planAfterClaims(WriteContext context, StreamId lastId, long count) {
    List<Reply> entries = new ArrayList<>(claims == null ? List.of() : claims.replies());
    if (entries.size() < count
        && planNew(context, lastId, count - entries.size()) instanceof Reply.Array fresh) {
      if (addsPending && !group.hasClaimOrder()) {
        context.meter().store(fresh.elements().size() * ClaimOrder.ENTRY_BYTES);
      }
      for (Reply entry : fresh.elements()) {
        entries.add(EntryReplies.withDelivery(context.meter(), entry, 0, 0));
      }
    }
    return entries.isEmpty() ? null : Reply.array(entries);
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
    context.meter().store(addsPending ? page.count() * group.bytesPerPending() : 0);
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
    if (claims != null) {
      claims.apply(context, consumer);
    }
    boolean isRedis8 = context.featureLevel() >= FeatureLevel.REDIS_8;
    for (int i = 0; delivered != null && i < delivered.count(); i++) {
      StreamId id = delivered.run().id(i);
      stream.recordDelivery(group, id, isRedis8);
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
      group.putPending(
          id, now, StreamGroupCommands.nextDelivery(context, before.deliveries()), consumer);
    }
    context.changedSilently(key, stream);
  }
}
