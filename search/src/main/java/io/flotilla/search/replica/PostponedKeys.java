package io.flotilla.search.replica;

import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.index.DocumentCostException;
import io.flotilla.search.index.IndexResources;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The keys whose documents this node cannot afford at present. While there are any, the index has
 * no complete view. Each has a large value, so they are few. Confined to the index's steps.
 */
@SuppressWarnings("ByteBufferBackingArray") // Each key wraps a whole array.
final class PostponedKeys {
  /** Searches wait this long for a key, in which other large documents release their memory. */
  private static final long WAIT_NANOS = 3_000_000_000L;

  /** After this time, an attempt needs only the memory at which the last one ended. */
  private static final long RETRY_NANOS = 10_000_000_000L;

  private record Shortage(
      long neededBytes, long sinceNanos, long attemptNanos, boolean isRepeated) {
    /** An attempt ends at the first shortage, so a repeated one waits for a quarter more. */
    long awaitedBytes(long nowNanos) {
      return !isRepeated || nowNanos - attemptNanos >= RETRY_NANOS
          ? neededBytes
          : Math.max(neededBytes, neededBytes + neededBytes / 4);
    }
  }

  private final Map<ByteBuffer, Shortage> keys = new HashMap<>(0);
  private volatile int count;

  /** Any thread may call this. */
  int count() {
    return count;
  }

  void add(byte[] key, long neededBytes, long nowNanos) {
    keys.merge(
        ByteBuffer.wrap(key),
        new Shortage(neededBytes, nowNanos, nowNanos, false),
        (first, latest) -> new Shortage(neededBytes, first.sinceNanos, nowNanos, true));
    count = keys.size();
  }

  void remove(byte[] key) {
    if (count > 0) {
      keys.remove(ByteBuffer.wrap(key));
      count = keys.size();
    }
  }

  /** Forgets the keys of slots whose scan will find them again. */
  void removeAll(SlotSet slots) {
    keys.keySet().removeIf(key -> slots.has(HashSlot.of(key.array())));
    count = keys.size();
  }

  /** Makes the keys dirty for which there is memory now. */
  void retry(IndexResources resources, PendingChanges pending, long nowNanos) {
    keys.forEach((key, shortage) -> {
      if (resources.canReserve(shortage.awaitedBytes(nowNanos))) {
        pending.addKey(key.array());
      }
    });
  }

  /** The error for searches, or null while they should wait. */
  @Nullable CommandException error(long nowNanos) {
    for (Map.Entry<ByteBuffer, Shortage> each : keys.entrySet()) {
      long bytes = each.getValue().neededBytes;
      if (nowNanos - each.getValue().sinceNanos >= WAIT_NANOS) {
        String key = SearchErrors.quoted(Ascii.text(each.getKey().array()));
        return new CommandException(
            bytes == DocumentCostException.UNAFFORDABLE
                ? "Limit exceeded: key %s is too costly to index; shrink it or simplify the schema"
                    .formatted(key)
                : "OOM Indexing key %s needs more heap than is free; shrink it or raise -Xmx"
                    .formatted(key));
      }
    }
    return null;
  }
}
