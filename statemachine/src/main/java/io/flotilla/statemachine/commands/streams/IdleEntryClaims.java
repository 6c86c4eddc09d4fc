package io.flotilla.statemachine.commands.streams;

import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.ClaimOrder;
import io.flotilla.statemachine.datatypes.PendingEntry;
import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * The pending entries that XREADGROUP CLAIM takes from one group. They are found, and their replies
 * built, before anything changes.
 */
final class IdleEntryClaims {
  private final StreamGroup group;
  private final ClaimOrder order;
  private final List<PendingEntry> claimed = new ArrayList<>();
  private final List<Reply> replies = new ArrayList<>();
  private long nextIdleAtMillis = BlockingCondition.NEVER;

  /** Finds up to {@code count} entries that are idle long enough and still in the stream. */
  IdleEntryClaims(
      ReadContext context, StreamValue stream, StreamGroup group, long minIdleMillis, long count) {
    Meter meter = context.meter();
    StreamGroupCommands.reserveClaimOrder(meter, group);
    this.group = group;
    this.order = group.claimOrder();
    long now = context.nowMillis();
    order.visit(id -> {
      meter.worked(StreamCosts.LOOKUP_STEPS);
      PendingEntry pending = Objects.requireNonNull(group.pending(id));
      long delivered = pending.deliveredMillis();
      if (delivered > now - minIdleMillis) {
        boolean overflows = delivered > Long.MAX_VALUE - minIdleMillis;
        nextIdleAtMillis = overflows ? BlockingCondition.NEVER : delivered + minIdleMillis;
        return false;
      }
      Reply entry = EntryReplies.at(meter, stream, id);
      if (entry != null) {
        meter.scratch(StreamGroup.PENDING_BYTES);
        meter.worked(2 * StreamCosts.PENDING_STEPS);
        claimed.add(pending);
        replies.add(EntryReplies.withDelivery(meter, entry, now - delivered, pending.deliveries()));
      }
      return claimed.size() < count;
    });
  }

  /** The replies for the claimed entries. */
  List<Reply> replies() {
    return replies;
  }

  /** If nothing was claimed, the time at which the next pending entry has been idle long enough. */
  long nextIdleAtMillis() {
    return nextIdleAtMillis;
  }

  /** Makes the group keep its claim order. Must precede any other change to the group. */
  void keepOrder() {
    group.keep(order);
  }

  /** Transfers the entries to the consumer. */
  void apply(ReadContext context, StreamConsumer consumer) {
    long now = context.nowMillis();
    for (PendingEntry entry : claimed) {
      long deliveries = StreamGroupCommands.nextDelivery(context, entry.deliveries());
      group.putPending(entry.id(), now, deliveries, consumer);
      consumer.markActive(now);
    }
  }
}
