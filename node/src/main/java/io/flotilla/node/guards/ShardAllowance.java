package io.flotilla.node.guards;

import io.flotilla.node.shard.hooks.ShardSize;
import java.util.Collection;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Divides the nodes' memory limit among their shards, as {@link MaxmemoryLimit} describes. */
public final class ShardAllowance {
  private ShardAllowance() {}

  /**
   * Returns the size above which a shard's leader evicts.
   *
   * @param shardsOfNodes the slot-owning shards of each node
   * @param shardsOfLeader those of the leader's node, whose sizes it knows
   */
  public static <S> long of(
      S shard,
      long maxBytes,
      Collection<List<S>> shardsOfNodes,
      List<S> shardsOfLeader,
      Function<S, @Nullable ShardSize> sizes) {
    long min = maxBytes;
    for (List<S> held : shardsOfNodes) {
      if (held.contains(shard)) {
        boolean allKnown = shardsOfLeader.containsAll(held);
        min =
            Math.min(min, allKnown ? among(held, shard, maxBytes, sizes) : maxBytes / held.size());
      }
    }
    return min;
  }

  private static <S> long among(
      List<S> held, S shard, long max, Function<S, @Nullable ShardSize> sizes) {
    long equalShare = max / held.size();
    long unused = max;
    long divisible = max;
    int sharers = held.size();
    for (S other : held) {
      ShardSize size = other.equals(shard) ? null : sizes.apply(other);
      if (size != null && size.isCurrent()) { // do not evict because of an outdated size
        long bytes = size.chargedBytes();
        unused -= bytes;
        if (bytes > equalShare && !size.canEvict()) {
          divisible -= bytes;
          sharers--;
        }
      }
    }
    return Math.max(0, Math.max(unused, divisible / sharers));
  }
}
