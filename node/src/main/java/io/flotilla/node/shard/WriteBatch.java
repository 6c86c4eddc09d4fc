package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.BatchOrder;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.log.RecordedReplies;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Commands from many connections that form one log entry. A batch is filled, sealed with an ID and
 * the leader's time, proposed, and completed exactly once.
 *
 * <pre>
 *   open ──seal──► submitted to the log ──► applied      the replies
 *    │                   │    ├───────────► rejected,
 *    │                   │    │             overwritten  definitely not applied
 *    │                   │    └───────────► deadline     Unknown; a later outcome is not reported
 *    └──► leadership lost, queued too long               definitely not applied
 * </pre>
 *
 * <p>The parsed commands are kept with the entry, so the leader does not reparse its own bytes, and
 * piggybacked reads, which are not encoded, keep their position.
 *
 * <p>Threading: the proposer's lock guards the batch until it is sealed. After that one thread at a
 * time owns it, and {@link #completed}, guarded by that lock, decides which outcome counts.
 */
final class WriteBatch implements Proposal {
  private static final int HEADER_BYTES = 120;

  /** Up to this size, the cost of an entry is mostly independent of its contents. */
  static final int SMALL_COMMANDS = 256;

  static final int SMALL_BYTES = 128 << 10;

  private final ShardProposer proposer;
  final long createdNanos;
  final List<BatchSlice> slices = new ArrayList<>(2);
  int count;
  long entryBytes;
  boolean hasReads;
  boolean hasLockWaiters;

  /** Whether a client may be waiting for one of its replies. */
  boolean isUrgent;

  boolean hasDelayedCommit;

  /** The earliest {@link Request#submittedNanos}. */
  long submittedNanos;

  /** Whether it passed the leader's admission check; see {@link BatchAdmission}. */
  boolean admitted;

  boolean mayNeedReplies;
  private boolean hasRetry;
  RecordedReplies recorded = RecordedReplies.NONE;

  /** Set by {@link BatchChain} before it is sealed. */
  BatchOrder order = BatchOrder.NONE;

  /** Whether it logs the quick reads that no write of their connection follows in this batch. */
  boolean logsLastReads;

  /** The connections with a read in it that the leader may defer without the other replicas. */
  Set<ShardStrand> deferrableReaders = Set.of();

  /** Whether it will have no effect because of a batch that it depends on. */
  boolean canceled;

  /** See {@link BatchAdmission#dryRunMicros}. */
  long dryRunMicros;

  /** Set before it is sealed, from feature level 3 on. */
  @Nullable EntryBudget budget;

  private @Nullable BatchFootprint footprint;
  private @Nullable Set<ShardStrand> unloggableReaders;
  private @Nullable BatchId id;
  private LogEntry.@Nullable Batch entry;
  private @Nullable ByteBuffer encoded;
  long deadlineNanos;

  /** When it was submitted to the log, and when it stopped counting as in flight. */
  long proposedNanos;

  long completedNanos;

  /** Its log index; set when it is applied. */
  long index;

  /** The value to pass back to {@link LingerPolicy} when the batch completes. */
  int lingerToken;

  /** Whether it still counts toward the in-flight limit. Guarded by the proposer's lock. */
  boolean inFlight;

  /** Whether its requests have received an outcome. Guarded by the proposer's lock. */
  boolean completed;

  WriteBatch(ShardProposer proposer, long nowNanos) {
    this.proposer = proposer;
    this.createdNanos = nowNanos;
  }

  /**
   * Adds a request to its batcher's slice. A LOCK step, and a request that follows an unlock, stay
   * behind all earlier requests.
   */
  void add(LoopBatcher batcher, Request request) {
    BatchSlice slice = null;
    boolean staysBehind = request.step == TransactionStep.Kind.LOCK || request.followedUnlock;
    int first = staysBehind ? Math.max(0, slices.size() - 1) : 0;
    for (int i = slices.size() - 1; i >= first && slice == null; i--) {
      if (slices.get(i).batcher == batcher) {
        slice = slices.get(i);
      }
    }
    if (slice == null) {
      slice = new BatchSlice(batcher);
      slices.add(slice);
    }
    slice.add(request);
    if (count == 0 || request.submittedNanos - submittedNanos < 0) {
      submittedNanos = request.submittedNanos;
    }
    count++;
    mayNeedReplies |= request.mayNeedReplies;
    hasRetry |= request.lackedCount;
    hasReads |= request.kind != Request.Kind.WRITE;
    isUrgent |= !request.mayBeDelayed();
    hasDelayedCommit |= request.step == TransactionStep.Kind.COMMIT && request.mayBeDelayed();
    hasLockWaiters |= request.lockTicket != 0;
    entryBytes += request.entryBytes();
    if (footprint != null) {
      footprint.add(request);
    }
    if (request.mayMeetLock && !request.mayLogRead()) {
      unloggableReaders = unloggableReaders == null ? new HashSet<>() : unloggableReaders;
      unloggableReaders.add(request.strand());
    }
  }

  /** Whether the connection has a read in it that may meet a lock and cannot be logged. */
  boolean hasUnloggableRead(ShardStrand strand) {
    return unloggableReaders != null && unloggableReaders.contains(strand);
  }

  /** Whether it is small and has only fast commands, so that other shards may wait for it. */
  boolean isSmall() {
    long bytes = 0;
    for (BatchSlice slice : slices) {
      if (slice.mayBeSlow) {
        return false;
      }
      bytes += slice.bytes;
    }
    return count <= SMALL_COMMANDS && bytes <= SMALL_BYTES;
  }

  boolean hasSteps() {
    return slices.stream().anyMatch(slice -> slice.hasSteps);
  }

  /** The request of the item at this position. */
  Request request(int position) {
    int remaining = position;
    for (BatchSlice slice : slices) {
      if (remaining < slice.count) {
        return slice.requests[remaining];
      }
      remaining -= slice.count;
    }
    throw new IndexOutOfBoundsException(this + " has no item " + position);
  }

  /** The requests in the order of their items. */
  List<Request> requests() {
    List<Request> all = new ArrayList<>(count);
    for (BatchSlice slice : slices) {
      all.addAll(Arrays.asList(slice.requests).subList(0, slice.count));
    }
    return all;
  }

  /** Requires the proposer's lock. */
  BatchFootprint footprint() {
    if (footprint == null) {
      footprint = new BatchFootprint();
      requests().forEach(footprint::add);
    }
    return footprint;
  }

  /**
   * Marks the reads that are followed by a write from the same connection, and logs the expensive
   * ones.
   */
  private void markReads(boolean hasBudget) {
    Set<ShardStrand> writers = new HashSet<>();
    for (Request request : requests().reversed()) {
      if (request.kind == Request.Kind.WRITE) {
        writers.add(request.strand());
      } else {
        request.precedesWrite = writers.contains(request.strand());
        request.isLoggedRead =
            request.precedesWrite
                ? hasBudget && request.mayLogRead()
                : logsLastReads && request.mayLogQuickRead();
      }
    }
  }

  /** Assigns the batch's ID and closes it to new requests. */
  void assignId(BatchId batchId) {
    id = batchId;
    for (BatchSlice slice : slices) {
      for (int i = 0; i < slice.count; i++) {
        slice.requests[i].strand().lastBatchNumber = batchId.number();
      }
    }
  }

  /** Builds the entry, which has a budget and subscriber counts from feature level 3 on. */
  void seal(long timestampMicros, SubscriberCounter counter, int maxEntryBytes) {
    if (hasReads) {
      markReads(budget != null);
    }
    BatchItem[] items = new BatchItem[count];
    int at = 0;
    for (BatchSlice slice : slices) {
      for (int i = 0; i < slice.count; i++) {
        items[at++] = slice.requests[i].item();
      }
    }
    SubscriberCounts subscribers =
        budget != null && counter.hasSubscribers()
            ? counter.count(possibleScripts(), maxEntryBytes - entryBytes, hasRetry)
            : SubscriberCounts.NONE;
    LogEntry.Batch sealed =
        new LogEntry.Batch(
                requireNonNull(id),
                timestampMicros / 1000,
                Arrays.asList(items),
                budget,
                subscribers)
            .with(recorded)
            .with(order)
            .withMicrosOfMilli((int) (timestampMicros % 1000));
    ByteSink sink = new ByteSink((int) Math.min(Integer.MAX_VALUE / 2, HEADER_BYTES + entryBytes));
    EntryCodec.encode(sealed, sink);
    entry = sealed;
    encoded = ByteBuffer.wrap(sink.array(), 0, sink.size()).asReadOnlyBuffer();
  }

  /** The items that may run a script, unpacked if they were sent in chunks. Scripts are slow. */
  private List<BatchItem> possibleScripts() {
    List<BatchItem> items = new ArrayList<>();
    for (BatchSlice slice : slices) {
      for (int i = 0; slice.mayBeSlow && i < slice.count; i++) {
        Request request = slice.requests[i];
        items.add(request.chunkedId == 0 ? request.item() : request.unpackedItem());
      }
    }
    return items;
  }

  long number() {
    return requireNonNull(id).number();
  }

  /** The entry, including the piggybacked reads at their positions. */
  LogEntry.Batch batch() {
    if (entry == null) {
      throw new IllegalStateException("not sealed");
    }
    return entry;
  }

  /** Gives each slice its replies and delivers it to its event loop. */
  void complete(Reply[] replies) {
    int first = 0;
    for (BatchSlice slice : slices) {
      slice.index = index;
      slice.setOutcome(replies, first);
      first += slice.count;
    }
    deliver();
  }

  /** Fails each slice and delivers it to its event loop. */
  void fail(Failure reason) {
    proposer.onFailed(this);
    for (BatchSlice slice : slices) {
      slice.setOutcome(reason);
    }
    deliver();
  }

  private void deliver() {
    for (BatchSlice slice : slices) {
      slice.batcher.loop.execute(slice);
    }
  }

  // ------------------------------------------------------------------------------ Proposal

  @Override
  public ByteBuffer entry() {
    if (encoded == null) {
      throw new IllegalStateException("not sealed");
    }
    return encoded;
  }

  @Override
  public void rejected(Rejection reason) {
    proposer.rejected(this, reason);
  }

  @Override
  public void unknown(String reason) {
    proposer.unknown(this);
  }

  @Override
  public void overwritten() {
    proposer.overwritten(this);
  }

  /** Short, and contains no user data. */
  @Override
  public String toString() {
    return "batch " + (id == null ? "without an ID" : id.number()) + " of " + count + " commands";
  }
}
