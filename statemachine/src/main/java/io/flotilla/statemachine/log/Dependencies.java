package io.flotilla.statemachine.log;

import io.flotilla.proto.log.Dependency;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.ids.ShardId;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The entries of other shards' logs that a step comes after. A recovery that includes the step must
 * include them too. The state machine ignores them. From feature level 4 on.
 *
 * <p>An index may be higher than that of the entry that matters, but it must have been applied
 * before the step was created. The logs at any one instant then satisfy all dependencies, so a cut
 * is never shortened to before the earliest of its proposed ends.
 *
 * @param indexes the last log index that is needed of each shard; must not be modified
 */
public record Dependencies(SortedMap<ShardId, Long> indexes) {
  public static final Dependencies NONE = new Dependencies(Collections.emptySortedMap());

  /** The largest size of one shard's index in any encoding. */
  private static final int MAX_BYTES_PER_SHARD = 56;

  /** The dependency on one entry. */
  public static Dependencies on(ShardId shard, long index) {
    return new Dependencies(new TreeMap<>(Map.of(shard, index)));
  }

  public boolean isEmpty() {
    return indexes.isEmpty();
  }

  /** Returns the dependencies that imply both these and the others. */
  public Dependencies and(Dependencies others) {
    if (isEmpty() || others.isEmpty()) {
      return isEmpty() ? others : this;
    }
    SortedMap<ShardId, Long> both = new TreeMap<>(indexes);
    others.indexes.forEach((shard, index) -> both.merge(shard, index, Math::max));
    return new Dependencies(both);
  }

  /** An upper bound of their size in the log. */
  public int maxEncodedBytes() {
    return MAX_BYTES_PER_SHARD * indexes.size();
  }

  /** Converts them to protobuf. */
  public List<Dependency> toProto() {
    return indexes.entrySet().stream()
        .map(each ->
            Dependency.newBuilder().setShard(each.getKey().hex()).setIndex(each.getValue()).build())
        .toList();
  }

  /**
   * Converts them from protobuf.
   *
   * @throws CorruptException if a shard's ID is invalid
   */
  public static Dependencies fromProto(List<Dependency> list) {
    SortedMap<ShardId, Long> indexes = new TreeMap<>();
    try {
      list.forEach(each -> indexes.put(new ShardId(each.getShard()), each.getIndex()));
    } catch (IllegalArgumentException e) {
      throw new CorruptException("invalid dependency: " + e.getMessage());
    }
    return new Dependencies(indexes);
  }
}
