package io.flotilla.statemachine.commands.streams;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.PendingEntry;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamTrimmer;
import io.flotilla.statemachine.datatypes.StreamValue;
import java.util.Arrays;
import java.util.Comparator;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/**
 * Applies a {@link ReferencePolicy} to the entries that a trim visits in ascending order.
 *
 * <p>It merges the groups' pending entries lists, so the work is at most one pass over the entries
 * and those lists, rather than entries times groups.
 */
final class GroupReferences implements StreamTrimmer.Filter {
  /** A group and the lowest of its pending IDs that the trim has not passed. */
  private record Cursor(StreamId id, StreamGroup group) {}

  private final PriorityQueue<Cursor> cursors =
      new PriorityQueue<>(
          Comparator.comparing(Cursor::id)
              .thenComparing(cursor -> cursor.group.name(), Arrays::compareUnsigned));
  private final ReferencePolicy policy;
  private final Meter meter;

  /** Every group has read the entries up to this ID. */
  private StreamId readByAll = StreamId.MAX;

  GroupReferences(StreamValue stream, ReferencePolicy policy, Meter meter) {
    this.policy = policy;
    this.meter = meter;
    for (StreamGroup group : stream.groups()) {
      seek(group, StreamId.MIN);
      if (readByAll.isAfter(group.lastId())) {
        readByAll = group.lastId();
      }
    }
  }

  private void seek(StreamGroup group, @Nullable StreamId from) {
    meter.worked(2 * StreamCosts.LOOKUP_STEPS);
    PendingEntry next = from == null ? null : group.pendingFrom(from);
    if (next != null) {
      cursors.add(new Cursor(next.id(), group));
    }
  }

  @Override
  public Verdict visit(StreamId id) {
    meter.worked(Meter.ELEMENT_STEPS);
    if (policy == ReferencePolicy.ACKED && id.isAfter(readByAll)) {
      return Verdict.STOP;
    }
    while (!cursors.isEmpty() && !cursors.element().id.isAfter(id)) {
      Cursor cursor = cursors.element();
      if (!cursor.id.equals(id)) {
        seek(cursors.remove().group, id);
      } else if (policy == ReferencePolicy.ACKED) {
        return Verdict.KEEP;
      } else {
        meter.worked(StreamCosts.PENDING_STEPS);
        cursor.group.removePending(id);
        seek(cursors.remove().group, id.next());
      }
    }
    return Verdict.REMOVE;
  }
}
