package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.transactions.ListingStamp;
import io.flotilla.statemachine.transactions.TransactionId;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The source of a replica's {@link ListingStamp}s. It remembers the dependencies of the entries
 * that it has applied since its last snapshot was restored.
 *
 * <p>Not replicated. Confined to the shard loop.
 */
public final class ListingStamps {
  private final LockChecks locks;
  private final SortedMap<ShardId, ListingStamp.Dependency> dependencies = new TreeMap<>();
  private ShardState state;
  private long restoredIndex;

  ListingStamps(LockChecks locks, ShardState state) {
    this.locks = locks;
    this.state = state;
    this.restoredIndex = state.index;
  }

  /** Switches to this state. */
  void rebind(ShardState newState) {
    if (!newState.equals(state)) {
      state = newState;
      restoredIndex = state.index;
      dependencies.clear();
    }
  }

  /** Records that the current entry comes after these. */
  void applied(Dependencies after) {
    after
        .indexes()
        .forEach((shard, index) ->
            dependencies.merge(
                shard,
                new ListingStamp.Dependency(index, state.index),
                (old, added) -> added.index() > old.index() ? added : old));
  }

  /** The stamp of a listing of all keys in database 0. */
  public ListingStamp ofDatabase() {
    return ofKeys(key -> true, state.index);
  }

  /** The stamp of a listing of these keys in database 0, which have not changed after an index. */
  public ListingStamp ofKeys(Predicate<byte[]> keys, long lastChange) {
    List<TransactionId> holders = locks.holdersOf(Databases.FIRST, keys);
    return new ListingStamp(
        state.index,
        lastChange,
        restoredIndex,
        state.ownership.served(),
        new TreeMap<>(dependencies),
        holders.stream()
            .map(id -> new ListingStamp.Holder(id.home(), ListingStamp.fingerprint(id)))
            .toList(),
        state.transactions.records().keySet().stream().map(ListingStamp::fingerprint).toList());
  }
}
