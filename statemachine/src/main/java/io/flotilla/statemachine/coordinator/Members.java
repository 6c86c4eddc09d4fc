package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.reply.Reply;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The items that a group leaves out. An item that cannot share the transaction does not fail it:
 * the others run again under the same locks, and commit without it.
 */
final class Members {
  private final List<CoordinatedRequest.Item> items;

  /** The items that must be submitted again. */
  final BitSet postponed = new BitSet();

  /** Those among them that must not join another group. */
  final BitSet alone = new BitSet();

  /** The replies of the items that have failed without effect. */
  private final Map<Integer, Reply> errors = new TreeMap<>();

  Members(List<CoordinatedRequest.Item> items) {
    this.items = items;
  }

  /** Returns null if the item runs. */
  @Nullable Reply replyWithoutRunning(int position) {
    return postponed.get(position) ? Reply.NIL : errors.get(position);
  }

  /** Leaves out an item, and the later ones of its client. */
  void postpone(int position) {
    int end = position + 1;
    while (end < items.size() && items.get(end).followsPrevious()) {
      end++;
    }
    postponed.set(position, end);
  }

  void runAlone(int position) {
    alone.set(position);
    postpone(position);
  }

  void fail(int position, Reply error) {
    errors.put(position, error);
  }

  boolean areAllPostponed() {
    return postponed.cardinality() == items.size();
  }
}
