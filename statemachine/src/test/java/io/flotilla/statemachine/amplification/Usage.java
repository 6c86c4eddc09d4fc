package io.flotilla.statemachine.amplification;

import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;

/**
 * Resource usage of one entry or one read on one replica.
 *
 * @param replies the replies to the items, then those to the blocked clients that were served or
 *     deferred
 * @param argumentBytes the size of the requests that ran
 * @param allocatedBytes bytes allocated by the thread, including garbage
 * @param grownBytes the growth of the dataset
 * @param steps the work that was charged
 */
record Usage(
    List<Reply> replies, long argumentBytes, long allocatedBytes, long grownBytes, long steps) {

  /**
   * An upper bound on the heap that the replies keep, without their longest strings: a command can
   * read one stored value under any budget. Bytes shared with the keyspace were not allocated.
   */
  long retainedBytes(int exemptValues) {
    Set<Reply> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    List<Long> sizes = new ArrayList<>();
    replies.forEach(reply -> addSizes(reply, seen, sizes));
    sizes.sort(Comparator.reverseOrder());
    return Math.min(allocatedBytes, sizes.stream().skip(exemptValues).mapToLong(n -> n).sum());
  }

  private static void addSizes(Reply reply, Set<Reply> seen, List<Long> sizes) {
    if (!seen.add(reply)) {
      return;
    }
    List<? extends Reply> elements =
        switch (reply) {
          case Reply.Array array -> array.elements();
          case Reply.Set set -> set.elements();
          case Reply.Map map -> map.keysAndValues();
          case Reply.MapOfPairs map -> map.keysAndValues();
          case Reply.Pairs pairs -> pairs.firstsAndSeconds();
          case Reply.ByProtocol forms -> List.of(forms.resp2(), forms.resp3());
          default -> List.of();
        };
    sizes.add(elements.isEmpty() ? ReplySize.of(reply) : (long) Integer.BYTES * elements.size());
    elements.forEach(element -> addSizes(element, seen, sizes));
  }

  /** The number of items and blocked clients that were left for a later entry. */
  int deferred() {
    return (int) replies.stream().filter(Reply.Deferred.class::isInstance).count();
  }

  /** Returns a summary that must be equal on all replicas, whether or not they build replies. */
  String outcome() {
    return "%d replies, %d deferred, %d errors, %d bytes stored, %d steps"
        .formatted(
            replies.size(),
            deferred(),
            replies.stream().filter(Reply.Error.class::isInstance).count(),
            grownBytes,
            steps);
  }
}
