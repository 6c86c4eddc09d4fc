package io.flotilla.node.shard.lease;

import io.flotilla.statemachine.apply.PendingKeys;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.log.EntryCodec;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * Passes the entries that a follower receives to the {@link PendingKeys} of its shard loop. An
 * entry is decoded only if a read finds it unapplied. Dropping one is safe, because a missing entry
 * affects all keys.
 */
final class ReceivedEntries {
  /** Bounds the memory, and the work of one read. */
  private static final int MAX_BYTES = 256 << 10;

  private record Entry(long leaderTerm, long index, ByteBuffer bytes) {}

  private final CommandTable table;

  // Guarded by this.
  private final Queue<Entry> queue = new ArrayDeque<>();
  private long bytes;

  // Confined to the shard loop.
  private @Nullable PendingKeys pending;
  private long pendingTerm;

  ReceivedEntries(CommandTable table) {
    this.table = table;
  }

  synchronized void add(long leaderTerm, long index, ByteBuffer entry) {
    queue.add(new Entry(leaderTerm, index, entry));
    bytes += entry.remaining();
    while (bytes > MAX_BYTES) {
      poll();
    }
  }

  private synchronized @Nullable Entry poll() {
    Entry entry = queue.poll();
    bytes -= entry == null ? 0 : entry.bytes.remaining();
    return entry;
  }

  /** The keys of the entries from this term's leader. Called on the shard loop. */
  PendingKeys pendingKeys(long term, long appliedIndex) {
    PendingKeys keys = pending == null || pendingTerm != term ? new PendingKeys(table) : pending;
    pending = keys;
    pendingTerm = term;
    for (Entry entry = poll(); entry != null; entry = poll()) {
      if (entry.leaderTerm == term && entry.index > appliedIndex) {
        keys.add(entry.index, EntryCodec.decode(entry.bytes));
      }
    }
    return keys;
  }
}
