package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.Dependencies;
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
    TransactionStep last;
    if (undelivered != null) {
      Dependencies decided = Dependencies.on(self, transaction.appliedIndex());
      last = deliver(shards, id, undelivered, decided, isRemoved);
    } else {
      last = isRemoved.test(id.home()) ? new TransactionStep.Abort(id) : askHome(shards, self, id);
    }
    if (last != null && applyAll(shards, List.of(new Shards.Request(self, last, null))) != null) {
      shards.count(Shards.Event.RESOLUTION);
    }
  }

  private static @Nullable TransactionStep deliver(
      Shards shards,
      TransactionId id,
      SortedMap<ShardId, Effects> effects,
      Dependencies decided,
      Predicate<ShardId> isRemoved) {
    SortedMap<ShardId, TransactionStep> steps = new TreeMap<>();
    effects.forEach((shard, own) -> {
      if (!isRemoved.test(shard)) {
        steps.put(shard, new TransactionStep.Commit(id, own, decided));
      }
    });
    if (steps.size() < effects.size()) {
      // A removed shard cannot name its COMMIT. That preceded the moves of its slots, so any new
      // entries of all remaining shards come after it.
      for (ShardId shard : shards.placement().allShards()) {
        if (!shard.equals(id.home())) {
          steps.putIfAbsent(shard, new TransactionStep.Forget(List.of()));
        }
      }
    }
    List<Shards.Request> requests = new ArrayList<>();
    steps.forEach((shard, step) -> requests.add(new Shards.Request(shard, step, null)));
    Dependencies commits = applyAll(shards, requests);
    return commits == null ? null : new TransactionStep.Forget(List.of(id), commits);
  }

  private static @Nullable TransactionStep askHome(Shards shards, ShardId self, TransactionId id) {
    Shards.Request resolve =
        new Shards.Request(id.home(), new TransactionStep.Resolve(id, self), null);
    Shards.Response response = shards.exchange(List.of(resolve)).getFirst();
    Reply outcome = response.replies().isEmpty() ? null : response.replies().getFirst();
    if (outcome instanceof Reply.Bulk effects) {
      Dependencies decided = Dependencies.on(id.home(), response.index());
      return new TransactionStep.Commit(id, new Effects(effects.bytes()), decided);
    }
    return outcome instanceof Reply.Nil ? new TransactionStep.Abort(id) : null;
  }

  /** Sends a step to each shard. Returns their entries, or null unless all have been applied. */
  static @Nullable Dependencies applyAll(Shards shards, List<Shards.Request> requests) {
    return entriesOf(requests, requests.isEmpty() ? List.of() : shards.exchange(requests));
  }

  /** The entries of these steps; null unless all have been applied. */
  public static @Nullable Dependencies entriesOf(
      List<Shards.Request> requests, List<Shards.Response> responses) {
    SortedMap<ShardId, Long> indexes = new TreeMap<>();
    for (int i = 0; i < responses.size(); i++) {
      Shards.Response response = responses.get(i);
      if (!response.replies().equals(List.of(Reply.OK))) {
        return null;
      }
      indexes.put(requests.get(i).shard(), response.index());
    }
    return new Dependencies(indexes);
  }
}
