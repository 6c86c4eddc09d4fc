package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.OpenTransaction;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Ends the transactions of one shard whose coordinator has stopped. Its timer only decides when to
 * ask: the outcome always comes from the home's log, so a slow coordinator costs a retry at most.
 */
public final class Resolver {
  /** The time without a message from the coordinator after which a transaction is resolved. */
  public static final long SILENCE_MILLIS = 1000;

  private record Seen(long activity, boolean decided, long sinceMillis) {}

  private Map<TransactionId, Seen> seen = new TreeMap<>();

  /**
   * Returns the transactions to {@link #resolve} now. Called periodically with all that are open.
   */
  public List<OpenTransaction> overdue(List<OpenTransaction> open, long monotonicMillis) {
    Map<TransactionId, Seen> current = new TreeMap<>();
    List<OpenTransaction> overdue = new ArrayList<>();
    for (OpenTransaction each : open) {
      Seen now = new Seen(each.activity(), each.undelivered() != null, monotonicMillis);
      Seen before = seen.get(each.id());
      boolean silent =
          before != null
              && before.activity() == now.activity()
              && before.decided() == now.decided();
      if (before != null && silent && monotonicMillis - before.sinceMillis() < SILENCE_MILLIS) {
        now = before;
      } else if (silent) {
        overdue.add(each);
      }
      current.put(each.id(), now);
    }
    seen = current;
    return overdue;
  }

  /**
   * Releases a transaction's locks on this shard as its home directs, or delivers its commit
   * record. Does nothing if a shard is unavailable.
   *
   * @param isRemoved whether a shard has certainly left the cluster, which it does without locks or
   *     records
   */
  public static void resolve(
      Shards shards, ShardId self, OpenTransaction transaction, Predicate<ShardId> isRemoved) {
    TransactionId id = transaction.id();
    SortedMap<ShardId, Effects> undelivered = transaction.undelivered();
    TransactionStep last =
        undelivered != null
            ? deliver(shards, id, undelivered, isRemoved)
            : isRemoved.test(id.home()) ? new TransactionStep.Abort(id) : askHome(shards, self, id);
    if (last != null
        && allApplied(shards.exchange(List.of(new Shards.Request(self, last, null))))) {
      shards.count(Shards.Event.RESOLUTION);
    }
  }

  private static @Nullable TransactionStep deliver(
      Shards shards,
      TransactionId id,
      SortedMap<ShardId, Effects> effects,
      Predicate<ShardId> isRemoved) {
    List<Shards.Request> commits =
        effects.entrySet().stream()
            .filter(each -> !isRemoved.test(each.getKey()))
            .map(each ->
                new Shards.Request(
                    each.getKey(), new TransactionStep.Commit(id, each.getValue()), null))
            .toList();
    return commits.isEmpty() || allApplied(shards.exchange(commits))
        ? new TransactionStep.Forget(List.of(id))
        : null;
  }

  private static @Nullable TransactionStep askHome(Shards shards, ShardId self, TransactionId id) {
    List<Reply> replies =
        shards
            .exchange(
                List.of(new Shards.Request(id.home(), new TransactionStep.Resolve(id, self), null)))
            .getFirst()
            .replies();
    Reply outcome = replies.isEmpty() ? null : replies.getFirst();
    return outcome instanceof Reply.Bulk effects
        ? new TransactionStep.Commit(id, new Effects(effects.bytes()))
        : outcome instanceof Reply.Nil ? new TransactionStep.Abort(id) : null;
  }

  static boolean allApplied(List<Shards.Response> responses) {
    return responses.stream().allMatch(each -> each.replies().equals(List.of(Reply.OK)));
  }
}
