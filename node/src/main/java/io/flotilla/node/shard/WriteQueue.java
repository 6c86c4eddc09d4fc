package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Queue of one shard's requests that have not been submitted to the log, grouped into batches.
 *
 * <p>A connection whose requests used up an entry's budget is <i>suspended</i>: its requests wait
 * outside the batches until it has capacity for more replies, and then move to the end of the
 * queue. A pipeline of expensive commands therefore cannot starve other clients or pile up replies.
 *
 * <p>Invariant: a connection's queued requests are in order, and either all in batches or all
 * suspended or in the {@link LockWaits}, where those that are earlier than the suspended ones are.
 * Suspended requests do not count toward the shard's {@link Backpressure}, so a client that never
 * reads delays no other client.
 *
 * <p>Not thread-safe: guarded by the proposer's lock.
 */
final class WriteQueue {
  /** How long steps that no client waits for may wait for other requests to share their entry. */
  private static final long MAX_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  /** See {@link #needsGap}. */
  private static final int GAP_PERIOD_ENTRIES = 7;

  private final ShardProposer proposer;
  private final ProposalSettings settings;
  private final Backpressure backpressure;
  private final LingerPolicy linger;
  private final LockWaits lockWaits;
  private final BooleanSupplier hasLocks;
  private final List<WriteBatch> full = new ArrayList<>();
  private final Map<ShardStrand, List<Request>> suspended = new LinkedHashMap<>();
  private final OverloadOrder order = new OverloadOrder();
  private @Nullable WriteBatch openBatch;

  /** Whether a LOCK step may be queued or in flight. */
  private boolean expectsLocks;

  private long delayedCommitEntries;

  WriteQueue(
      ShardProposer proposer,
      ProposalSettings settings,
      Backpressure backpressure,
      LingerPolicy linger,
      LockWaits lockWaits,
      BooleanSupplier hasLocks) {
    this.proposer = proposer;
    this.settings = settings;
    this.backpressure = backpressure;
    this.linger = linger;
    this.lockWaits = lockWaits;
    this.hasLocks = hasLocks;
  }

  /** Like {@link #add}, for a request that has just reached the leader. */
  void addNew(Request request, long nowNanos) {
    if (suspended.isEmpty() && lockWaits.interceptBlocked(request, nowNanos)) {
      return;
    }
    add(request, nowNanos);
    // A suspended connection's waiters would have to precede its other requests.
    if (suspended.isEmpty()) {
      lockWaits.takeUnlockedBy(request).forEach(waiter -> add(waiter, nowNanos));
    }
  }

  /**
   * Appends a request whose bytes count toward the shard's backpressure. An abandoned command gets
   * its reply instead.
   */
  void add(Request request, long nowNanos) {
    Reply abandoned = request.replyIfAbandoned();
    if (abandoned != null) {
      proposer.discardChunks(request);
      BatchSlice.sendReply(request, abandoned);
      return;
    }
    ShardStrand strand = request.strand();
    List<Request> held = suspended.isEmpty() ? null : suspended.get(strand);
    if (held != null && !(request.hasPriority() && held.isEmpty())) {
      held.add(request);
      backpressure.release(request.bytes);
      return;
    }
    if (lockWaits.intercept(request, nowNanos)) {
      return;
    }
    expectsLocks |= request.step == TransactionStep.Kind.LOCK;
    request.mayMeetLock = !request.needsLog() && (expectsLocks || hasLocks.getAsBoolean());
    WriteBatch batch = openBatch;
    if (batch != null
        && (batch.count >= settings.entryCommands()
            || (request.needsLog() && batch.hasUnloggableRead(strand))
            || (request.step == TransactionStep.Kind.LOCK && needsGap(batch))
            || batch.entryBytes + request.entryBytes() > settings.entryBytes())) {
      closeOpenBatch();
      batch = null;
    }
    if (batch == null) {
      batch = new WriteBatch(proposer, nowNanos);
      openBatch = batch;
    }
    request.queuedNanos = nowNanos;
    batch.add(strand.batcher(), request);
    if (!request.mayBeDelayed()) { // No further request follows its reply.
      linger.join(strand.inWrites);
    }
  }

  /**
   * Whether a LOCK must leave the batch's keys unlocked for one entry. A follower's read of a hot
   * key would otherwise starve, because it runs between entries and cannot hold back a LOCK.
   */
  private boolean needsGap(WriteBatch batch) {
    return batch.hasDelayedCommit && (delayedCommitEntries + 1) % GAP_PERIOD_ENTRIES == 0;
  }

  /**
   * Prepares for a LOCK step. A read that meets a lock must be deferred with the later writes of
   * its connection, and thus by all replicas: it is logged, or those writes go into a later batch.
   * This also applies to the reads that are already queued, because the step may overtake them.
   */
  void expectLocks(long nowNanos) {
    if (!expectsLocks) {
      expectsLocks = true;
      if (batches().stream().anyMatch(batch -> batch.hasReads)) {
        putBack(List.of(), Set.of(), nowNanos);
      }
    }
  }

  /** Called when a batch is submitted to the log. */
  void proposed(WriteBatch batch) {
    delayedCommitEntries += batch.hasDelayedCommit ? 1 : 0;
    lockWaits.proposed(batch);
  }

  /** Ends {@link #expectLocks} unless a step is queued. None may be in flight. */
  void stopExpectingLocks() {
    expectsLocks = expectsLocks && batches().stream().anyMatch(WriteBatch::hasSteps);
  }

  /** Closes the open batch, so that it is sent without lingering. */
  void closeOpenBatch() {
    WriteBatch batch = openBatch;
    if (batch != null) {
      full.add(batch);
      batch.lingerToken = linger.sent();
      openBatch = null;
    }
  }

  /** Replies to the abandoned commands in the batches and removes them. */
  void removeAbandoned(long nowNanos) {
    putBack(List.of(), Set.of(), nowNanos);
  }

  /** The requests that are not suspended. */
  Stream<Request> batchedRequests() {
    return batches().stream().flatMap(batch -> batch.requests().stream());
  }

  /** A copy of the list of batches, oldest first. */
  List<WriteBatch> batches() {
    return Stream.concat(full.stream(), Stream.ofNullable(openBatch)).toList();
  }

  /** The first batch, which may still be open. */
  @Nullable WriteBatch peek() {
    return full.isEmpty() ? openBatch : full.getFirst();
  }

  /** Whether the first batch is open and small, so that it may wait for the {@link WriteGate}. */
  boolean hasOnlySmallOpenBatch() {
    return full.isEmpty() && openBatch != null && openBatch.isSmall();
  }

  /** How long the queue may still wait because no client waits for it, or for a lock. */
  long delayNanos(long nowNanos) {
    WriteBatch batch = openBatch;
    return batch == null || batch.isUrgent || !full.isEmpty() || !lockWaits.isEmpty()
        ? 0
        : batch.createdNanos + MAX_DELAY_NANOS - nowNanos;
  }

  /** How long the first batch should still wait for more requests. */
  long lingerNanos(long nowNanos) {
    return full.isEmpty() ? linger.waitNanos(nowNanos) : 0;
  }

  /** Removes the first batch, which must exist. */
  WriteBatch remove() {
    if (full.isEmpty()) {
      closeOpenBatch();
    }
    return full.removeFirst();
  }

  /**
   * Removes these connections' requests from a batch, and returns them as a batch. The other
   * requests keep their place and their deadline.
   *
   * @param strands connections with requests in this batch and in no earlier one
   */
  WriteBatch remove(WriteBatch batch, Set<ShardStrand> strands) {
    boolean wasOpen = batch.equals(openBatch);
    if (wasOpen) {
      closeOpenBatch();
    }
    int position = full.indexOf(batch);
    full.remove(position);
    if (strands.size() == batch.footprint().strands.size()) {
      return batch;
    }
    WriteBatch taken = select(batch, strands::contains);
    WriteBatch rest = select(batch, strand -> !strands.contains(strand));
    taken.lingerToken = batch.lingerToken;
    if (wasOpen) { // It stays open, since a connection sends only one batch per round trip.
      openBatch = rest;
      rest.footprint().strands.forEach(strand -> linger.join(strand.inWrites));
    } else {
      rest.lingerToken = linger.split();
      full.add(position, rest);
    }
    return taken;
  }

  /**
   * If a step is queued, moves the first connections with an exempt request to a batch at the front
   * of the queue. No request overtakes one of its own connection.
   *
   * @return that batch, or null if there is none
   */
  @Nullable WriteBatch promote(Predicate<Request> exempt) {
    List<WriteBatch> batches = batches();
    if (batches.stream().noneMatch(WriteBatch::hasSteps)) {
      return null;
    }
    Set<ShardStrand> earlier = new HashSet<>();
    for (WriteBatch batch : batches) {
      Set<ShardStrand> strands = new HashSet<>();
      if (batch.hasSteps() || batch.hasLockWaiters) {
        batch.requests().stream().filter(exempt).forEach(request -> strands.add(request.strand()));
      }
      strands.removeAll(earlier);
      if (!strands.isEmpty()) {
        WriteBatch promoted = remove(batch, strands);
        full.addFirst(promoted);
        return promoted;
      }
      earlier.addAll(batch.footprint().strands);
    }
    return null;
  }

  private WriteBatch select(WriteBatch batch, Predicate<ShardStrand> selected) {
    List<Request> requests = batch.requests();
    requests.removeIf(request -> !selected.test(request.strand()));
    long oldestNanos = requests.stream().mapToLong(each -> each.queuedNanos).min().orElseThrow();
    WriteBatch part = new WriteBatch(proposer, oldestNanos);
    requests.forEach(request -> part.add(request.strand().batcher(), request));
    return part;
  }

  /**
   * Puts requests back at the front of the queue, and suspends connections.
   *
   * @param first requests whose bytes count toward the shard's backpressure
   * @param suspend the connections that have used up an entry's budget, if any have; the queue may
   *     then be {@linkplain OverloadOrder reordered}
   * @return the newly suspended connections
   */
  List<ShardStrand> putBack(List<Request> first, Set<ShardStrand> suspend, long nowNanos) {
    List<Request> all = new ArrayList<>(first);
    for (WriteBatch batch : removeBatches(nowNanos)) {
      all.addAll(batch.requests());
    }
    if (!suspend.isEmpty()) {
      if (all.stream().anyMatch(Request::isAbandoned)) {
        order.recordAbandoned(nowNanos);
      }
      order.arrange(all, nowNanos);
    }
    Map<ShardStrand, List<Request>> before = new LinkedHashMap<>(suspended);
    suspended.replaceAll((strand, later) -> new ArrayList<>());
    List<ShardStrand> added = new ArrayList<>();
    for (ShardStrand strand : suspend) {
      if (suspended.putIfAbsent(strand, new ArrayList<>()) == null) {
        added.add(strand);
      }
    }
    all.forEach(request -> add(request, nowNanos));
    before.forEach((strand, later) -> requireNonNull(suspended.get(strand)).addAll(later));
    closeOpenBatch();
    return added;
  }

  /** Puts a batch of these requests at the front of the queue, marked as already admitted. */
  void addAdmitted(BatchAdmission admission, long nowNanos) {
    List<Request> requests = admission.admitted();
    if (!requests.isEmpty()) {
      WriteBatch batch = new WriteBatch(proposer, nowNanos);
      for (Request request : requests) {
        batch.add(request.strand().batcher(), request);
        linger.join(request.strand().inWrites);
      }
      batch.admitted = true;
      batch.recorded = admission.recorded();
      batch.dryRunMicros = admission.dryRunMicros();
      batch.entryBytes += admission.recordedBytes();
      batch.lingerToken = linger.sent();
      full.addFirst(batch);
    }
  }

  /** Moves a suspended connection's requests to the end of the queue. */
  void resume(ShardStrand strand, long nowNanos) {
    List<Request> requests = suspended.remove(strand);
    if (requests != null) {
      for (Request request : requests) {
        backpressure.reserve(request.bytes);
        add(request, nowNanos);
      }
    }
  }

  /** Removes the batches created at or before this time. */
  List<WriteBatch> removeCreatedBy(long latestNanos, long nowNanos) {
    List<WriteBatch> old = new ArrayList<>();
    for (WriteBatch batch = peek();
        batch != null && latestNanos - batch.createdNanos >= 0;
        batch = peek()) {
      old.add(remove());
      linger.completed(batch.lingerToken, nowNanos);
    }
    return old;
  }

  /** Removes everything, including the suspended requests and those that wait for locks. */
  List<WriteBatch> removeAll(long nowNanos) {
    List<Request> waiters = lockWaits.removeAll();
    if (!waiters.isEmpty()) {
      putBack(waiters, Set.of(), nowNanos);
    }
    List.copyOf(suspended.keySet()).forEach(strand -> resume(strand, nowNanos));
    return removeBatches(nowNanos);
  }

  private List<WriteBatch> removeBatches(long nowNanos) {
    closeOpenBatch();
    List<WriteBatch> batches = new ArrayList<>(full);
    full.clear();
    for (WriteBatch batch : batches) {
      linger.completed(batch.lingerToken, nowNanos);
    }
    return batches;
  }
}
