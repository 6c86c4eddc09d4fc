package io.flotilla.node.shard;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Makes the shards of a node take turns with very large commands. Each leader admits an eighth of
 * its heap, but a node stores and decodes the chunks of all the leaders that it follows.
 *
 * <p>Once a node's replicas hold many chunks, only the shard that has the most continues. Leaders
 * on different nodes see the same chunks in their replicas, so they agree without messages.
 *
 * <p>Thread-safe.
 */
final class ChunkMemory {

  /** A shard with fewer chunks never waits, so moderately large commands are not delayed. */
  private static final long GUARANTEED_BYTES = 4 << 20;

  /** A shard whose chunks have not changed for this long has failed or is waiting itself. */
  static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(2);

  private record Held(long bytes, long changedNanos) {}

  private static final Comparator<Map.Entry<GroupId, Held>> PRIORITY =
      Comparator.<Map.Entry<GroupId, Held>>comparingLong(each -> each.getValue().bytes)
          .thenComparing(each -> each.getKey().uuid());

  private final long limitBytes;
  private final Map<GroupId, Held> shards = new ConcurrentHashMap<>();

  ChunkMemory(HeapPlan heap) {
    limitBytes = heap.bytes(HeapShare.COMMAND_CHUNKS);
  }

  /** Records the new size of a replica's chunks. */
  void changed(GroupId shard, long bytes, long nowNanos) {
    if (bytes == 0) {
      shards.remove(shard);
    } else {
      shards.put(shard, new Held(bytes, nowNanos));
    }
  }

  /** Whether the shard's leader should delay its next chunk. */
  boolean shouldWait(GroupId shard, long nowNanos) {
    Held own = shards.get(shard);
    return own != null
        && own.bytes >= GUARANTEED_BYTES
        && shards.values().stream().mapToLong(Held::bytes).sum() > limitBytes
        && shards.entrySet().stream()
            .filter(other -> nowNanos - other.getValue().changedNanos < IDLE_NANOS)
            .anyMatch(other -> PRIORITY.compare(other, Map.entry(shard, own)) > 0);
  }
}
