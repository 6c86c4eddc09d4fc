package io.flotilla.statemachine.log;

import com.google.protobuf.ByteString;
import io.flotilla.proto.archive.ArchivedLog;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.ids.NodeId;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * An entry in a shard's Raft log. Every release must be able to read every type that an older
 * release wrote.
 *
 * <p>Each entry carries the leader's time at its creation. Only a {@link ResetClock} can set the
 * replicated clock back.
 */
public sealed interface LogEntry {
  /** The leader's time when it created the entry, in Unix milliseconds. */
  long timestampMillis();

  /** Commands from many connections, in order. Only a batch with a budget counts subscribers. */
  record Batch(
      BatchId id,
      long timestampMillis,
      List<BatchItem> items,
      @Nullable EntryBudget budget,
      SubscriberCounts subscribers,
      RecordedReplies recorded,
      int microsOfMilli,
      BatchOrder order)
      implements LogEntry {
    /** A batch without recorded replies. */
    public Batch(
        BatchId id,
        long timestampMillis,
        List<BatchItem> items,
        @Nullable EntryBudget budget,
        SubscriberCounts subscribers) {
      this(
          id,
          timestampMillis,
          items,
          budget,
          subscribers,
          RecordedReplies.NONE,
          0,
          BatchOrder.NONE);
    }

    /** A batch from a node without subscribers. */
    public Batch(
        BatchId id, long timestampMillis, List<BatchItem> items, @Nullable EntryBudget budget) {
      this(id, timestampMillis, items, budget, SubscriberCounts.NONE);
    }

    /** A batch without a budget, as below feature level 3. */
    public Batch(BatchId id, long timestampMillis, List<BatchItem> items) {
      this(id, timestampMillis, items, null);
    }

    /** Returns this batch with the leader's replies. */
    public Batch with(RecordedReplies replies) {
      return new Batch(
          id, timestampMillis, items, budget, subscribers, replies, microsOfMilli, order);
    }

    /** Returns this batch at a position among overlapping ones. */
    public Batch with(BatchOrder position) {
      return new Batch(
          id, timestampMillis, items, budget, subscribers, recorded, microsOfMilli, position);
    }

    /**
     * Returns this batch with 0 to 999 microseconds after its timestamp. From feature level 4 on.
     */
    public Batch withMicrosOfMilli(int micros) {
      return new Batch(id, timestampMillis, items, budget, subscribers, recorded, micros, order);
    }
  }

  /**
   * Advances the replicated clock. Committed before a read may depend on an expiration time that
   * the clock has not reached.
   */
  record Advance(long timestampMillis) implements LogEntry {}

  /**
   * Sets the replicated clock to the timestamp. It does not set it back while an expired key is
   * stored, which would reappear. From feature level 7 on.
   *
   * @param term the entry is a no-op in any other term, whose entries may have the old time
   */
  record ResetClock(long timestampMillis, long term) implements LogEntry {}

  /** Removes these keys if they have expired by the replicated clock at this entry. */
  record Sweep(long timestampMillis, List<DatabaseKey> keys) implements LogEntry {}

  /**
   * Evicts these keys, unless they have changed since they were selected. From feature level 2 on.
   */
  record Evict(long timestampMillis, List<BatchItem.Watched> keys) implements LogEntry {}

  /** Initializes the shard with the cluster's hash function. Only the first one takes effect. */
  record Genesis(long timestampMillis, SipHash hash) implements LogEntry {}

  /**
   * Assigns slot ranges to the shard, each with an epoch. A range whose epoch is not newer is a
   * no-op.
   */
  record Own(long timestampMillis, List<SlotRange> slots) implements LogEntry {}

  /**
   * Makes every replica digest its state at exactly this index and report the result under this ID.
   */
  record Check(long timestampMillis, long checkId) implements LogEntry {}

  /**
   * Updates the settings that affect results, keyed by their CONFIG names. An older or equal
   * version is a no-op.
   */
  record Settle(long timestampMillis, long version, Map<String, String> settings)
      implements LogEntry {}

  /** Unblocks clients that timed out, disconnected, or were explicitly unblocked; at least one. */
  record Withdraw(long timestampMillis, List<Waiter.Name> waiters) implements LogEntry {
    /** The only form below feature level 5. */
    public Withdraw(long timestampMillis, Waiter.Name waiter) {
      this(timestampMillis, List.of(waiter));
    }
  }

  /** Replaces all function libraries, versioned by the metadata group. From feature level 2 on. */
  record Libraries(long timestampMillis, long version, List<ByteString> texts)
      implements LogEntry {}

  /** Caches scripts that EVAL_RO has compiled and run outside the log. From feature level 4 on. */
  record Scripts(long timestampMillis, List<ByteString> texts) implements LogEntry {}

  /** A step of a slot migration. From feature level 2 on. */
  record Move(long timestampMillis, MoveStep step) implements LogEntry {}

  /** A chunk of an item or entry that is too large for the log. From feature level 2 on. */
  record Chunk(long timestampMillis, long chunkedId, int chunkIndex, ByteString content)
      implements LogEntry {}

  /** Applies the entry that was sent in chunks. */
  record Unpack(long timestampMillis, long chunkedId) implements LogEntry {}

  /**
   * Raises the feature level, which determines what later entries may contain. The level is never
   * lowered.
   */
  record Raise(long timestampMillis, int featureLevel) implements LogEntry {}

  /**
   * Registers a node's process as a sender of {@link BatchItem.Forwarded} items, in place of the
   * node's earlier process. From feature level 3 on.
   */
  record OpenSender(long timestampMillis, NodeId node, long incarnation) implements LogEntry {}

  /**
   * Starts, advances or ends the archiving of this shard. An entry of an earlier or ended
   * generation is a no-op, and so is a lower index in the same one. From feature level 4 on.
   *
   * @param generation identifies the archive; positive, and higher for each one that is started
   * @param on false to end that generation
   * @param index the last log index that the archive no longer needs; −1 for none
   * @param log describes the archive up to that index; the state machine only stores it
   * @param clockSkewMillis how far the timestamp is ahead of the cluster's time; only uploads read
   *     it
   */
  record Archived(
      long timestampMillis,
      long generation,
      boolean on,
      long index,
      @Nullable ArchivedLog log,
      long clockSkewMillis)
      implements LogEntry {
    public Archived(long timestampMillis, long generation, boolean on, long index) {
      this(timestampMillis, generation, on, index, null, 0);
    }
  }

  /**
   * Slots from {@code first} to {@code last}, inclusive, owned under an epoch of the metadata
   * group.
   */
  record SlotRange(int first, int last, long epoch) {}
}
