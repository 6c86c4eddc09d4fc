package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.statemachine.apply.EntryResult;
import io.flotilla.statemachine.apply.LockFootprint;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Batches one shard's writes into log entries and delivers exactly one outcome for each write
 * (docs/internals/replication.md#writes, whose table is the contract).
 *
 * <p><b>Group commit.</b> The log's cost is per entry. While entries are in flight, new requests
 * collect in the next batch; once the {@link WriteWindow} allows, {@link LingerPolicy} decides when
 * the batch is sent. If the node leads several shards, their small batches wait for the {@link
 * WriteGate} instead. With a distant quorum, the window paces several entries, whose requests
 * {@link OverlapPolicy} selects.
 *
 * <p><b>Order.</b> Batches are proposed one at a time, in order for each connection, by whichever
 * thread finds one due: an event loop that has just submitted, the shard loop after apply, or a
 * timer. {@link #proposing} serializes this without holding the lock: a second thread leaves the
 * work to the first, which checks again.
 *
 * <p><b>Budgets.</b> Requests that an entry has deferred return to the front of the {@link
 * WriteQueue}. Below feature level 3 entries have no budget, and batches go through an admission
 * check instead.
 *
 * <p><b>Locks.</b> Requests that meet the locks of a transaction across shards stay in the {@link
 * LockWaits} until those are released.
 *
 * <p><b>Outcomes.</b> A request that may have run is never resubmitted. A proposed batch stays in
 * {@link #pending} until it is applied (under this leader or a later one), rejected, or overwritten
 * in the log. At the deadline its clients receive an unknown outcome.
 *
 * <p>Thread-safe. The lock is held for a few dozen instructions per pass or batch, and never during
 * calls to the log or a loop.
 */
final class ShardProposer {
  /** A timer that is at most this late is not worth another one. */
  private static final long TIMER_TOLERANCE_NANOS = 100_000;

  private final ShardReplica shard;
  private final ShardLog log;
  private final ProposalSettings settings;
  private final IntSupplier entryBytesMax;
  private final LongSupplier nanoTime;
  private final ProposalCounters counters;
  private final Backpressure backpressure;
  private final WriteGate.Member gate;

  private final Object lock = new Object();

  // All fields below are guarded by the lock.
  private final LingerPolicy linger;
  private final WriteWindow window;
  private final WriteQueue queue;
  private final LockWaits lockWaits;
  private final ArrayDeque<ControlProposal> controls = new ArrayDeque<>();
  private final Map<Long, WriteBatch> pending = new HashMap<>();
  private final BatchChain chain;
  private int inFlight;
  private boolean proposing;
  private boolean checkingAdmission;

  /** The suspended connections whose replies are not counted yet. The next budget needs them. */
  private int uncountedStrands;

  /** Whether the last proposed batch, and the last completed one, went through the gate. */
  private boolean proposedGated;

  private boolean completedGated;

  /** Whether the queue may hold a woken command that was withdrawn since. */
  private boolean hasAbandoned;

  /** Incremented each time all queued requests are failed. */
  private long queueEpoch;

  private boolean timerArmed;
  private long timerDueNanos;
  private boolean closed;

  /** The ID that paused writes (0 if none), and when the pause expires. */
  private long pauseId;

  private long pausedUntilNanos;

  ShardProposer(
      ShardReplica shard,
      ShardLog log,
      ProposalSettings settings,
      IntSupplier entryBytesMax,
      Clocks clocks,
      ProposalCounters counters,
      Backpressure backpressure,
      WriteGate gate) {
    this.shard = shard;
    this.log = log;
    this.settings = settings;
    this.entryBytesMax = entryBytesMax;
    this.nanoTime = clocks.nanoTime();
    this.counters = counters;
    this.linger = new LingerPolicy(settings.lingerNanos(), nanoTime.getAsLong());
    this.window = new WriteWindow(settings.entriesInFlight());
    this.backpressure = backpressure;
    this.chain = new BatchChain(pending, settings.entryBytes());
    this.lockWaits =
        new LockWaits(
            backpressure,
            shard.lockWaitMemory(),
            settings.outcomeDeadlineNanos(),
            new ExpectedLocks(item -> shard.locks().footprintOfArguments(item)));
    this.queue = new WriteQueue(this, settings, backpressure, linger, lockWaits, shard::hasLocks);
    this.gate = gate.newMember(this::propose);
  }

  // ------------------------------------------------------------------------------ submission

  /** Accepts the writes from one pass over an event loop's sockets. Called on that loop. */
  void submit(BatchSlice slice) {
    if (!log.isLeader()) {
      slice.setOutcome(new Failure.NotLeader(log.leader()));
      slice.deliver();
      return;
    }
    if (!log.isLeaderReady()) { // Reject immediately: reads could overtake a rejection that comes
      // later.
      slice.setOutcome(ProposalFailures.failure(Proposal.Rejection.NOT_READY, null));
      slice.deliver();
      return;
    }
    shard.recording.mark(slice, shard.events.subscriberCounter);
    int maxEntryBytes = entryBytesMax.getAsInt();
    BatchSlice tooLarge = null;
    boolean rejected;
    synchronized (lock) {
      rejected = closed;
      long now = nanoTime.getAsLong();
      if (slice.hasSteps) {
        queue.expectLocks(now);
      }
      for (int i = 0; i < slice.count && !rejected; i++) {
        Request request = slice.requests[i];
        if (request.entryBytes() > maxEntryBytes) {
          tooLarge = tooLarge == null ? new BatchSlice(slice.batcher) : tooLarge;
          tooLarge.add(request);
          continue;
        }
        request.submittedNanos = now;
        queue.addNew(request, now);
      }
      linger.recordActivity(now);
      // Other shards must not linger for connections that bypass the gate or wait for such a batch.
      if (!window.isPaced() && queue.hasOnlySmallOpenBatch() && (inFlight == 0 || proposedGated)) {
        gate.joined(slice, now);
      }
    }
    if (rejected) {
      slice.setOutcome(ProposalFailures.failure(Proposal.Rejection.CLOSED, null));
      slice.deliver();
      return;
    }
    if (tooLarge != null) {
      tooLarge.setOutcome(
          new Failure.TooLarge(
              "a command of more than "
                  + shard.chunkSender.commandBytesMax()
                  + " bytes is too large (see write.max-command-mebibytes"
                  + (shard.features().supportsChunking()
                      ? ")"
                      : ", or run 'flotilla upgrade finalize')")));
      tooLarge.deliver();
    }
    maybePostLockReview();
    propose();
  }

  /** Records that the replies to a slice have just been written. */
  void served() {
    synchronized (lock) {
      long now = nanoTime.getAsLong();
      linger.recordActivity(now);
      if (completedGated) {
        gate.served(now);
      }
    }
  }

  /** Accepts an internal entry. May be called from any thread. */
  void propose(ControlProposal control) {
    boolean rejected;
    synchronized (lock) {
      rejected = closed;
      if (!rejected) {
        controls.add(control);
      }
    }
    if (rejected) {
      control.rejected(Proposal.Rejection.CLOSED);
    } else {
      propose();
    }
  }

  // ------------------------------------------------------------------------------ write pause

  /**
   * Stops proposing batches until {@link #proposeAndResume} is called or the pause times out. New
   * requests are batched as usual, and internal entries are still proposed.
   *
   * @param id identifies the pause; must not be 0
   * @return false if another pause is active or the replica is closing
   */
  boolean pauseWrites(long id, long timeoutNanos) {
    synchronized (lock) {
      if (closed || (isPaused() && pauseId != id)) {
        return false;
      }
      pauseId = id;
      pausedUntilNanos = nanoTime.getAsLong() + timeoutNanos;
    }
    shard.home.schedule(this::propose, timeoutNanos); // otherwise nothing would resume on timeout
    return true;
  }

  /**
   * Ends the pause and proposes this entry ahead of all queued batches.
   *
   * @return false if the pause had already ended; batches may then have been proposed since it
   *     started, and the entry is not proposed
   */
  boolean proposeAndResume(long id, ControlProposal control) {
    synchronized (lock) {
      if (closed || !isPaused() || pauseId != id) {
        return false;
      }
      pauseId = 0;
      controls.add(control);
    }
    propose();
    return true;
  }

  private boolean isPaused() {
    if (pauseId != 0 && nanoTime.getAsLong() - pausedUntilNanos >= 0) {
      pauseId = 0;
    }
    return pauseId != 0;
  }

  // ------------------------------------------------------------------------------ locks

  /** See {@link LockWaits#claim}. */
  long claimKeys(LockFootprint keys, boolean first) {
    synchronized (lock) {
      if (queue.delayNanos(nanoTime.getAsLong()) > 0) {
        shard.home.execute(this::propose);
      }
      return lockWaits.claim(keys, first);
    }
  }

  void releaseClaim(long ticket) {
    synchronized (lock) {
      lockWaits.remove(ticket);
    }
    maybePostLockReview();
  }

  /** Requeues the requests whose wait for locks is over. Called on the shard loop. */
  void reviewLockWaits() {
    if (lockWaits.isEmpty()) {
      return;
    }
    synchronized (lock) {
      List<Request> returning = lockWaits.review(shard.locks(), shard.clock.nowMillis());
      if (returning.isEmpty()) {
        return;
      }
      if (shard.isOverMaxmemory()) {
        returning.forEach(Request::markLockOverLimit);
      }
      queue.putBack(returning, Set.of(), nanoTime.getAsLong());
    }
    maybePostLockReview();
    propose();
  }

  private void maybePostLockReview() {
    if (lockWaits.needsReview()) {
      shard.executeIfOpen(this::reviewLockWaits);
    }
  }

  /** Called before a batch's requests are failed. */
  void onFailed(WriteBatch batch) {
    if (batch.hasSteps()) {
      synchronized (lock) {
        lockWaits.failed(batch);
      }
    }
  }

  // ------------------------------------------------------------------------------ proposing

  /** Proposes all entries that are due. May be called from any thread. */
  void propose() {
    while (true) {
      ControlProposal control;
      WriteBatch batch = null;
      synchronized (lock) {
        if (proposing) {
          return;
        }
        control = controls.poll();
        if (control == null) {
          batch = nextBatch();
          if (batch == null) {
            return;
          }
        }
        proposing = true;
      }
      try {
        if (control != null) {
          control.seal(shard.clock.nowMillis());
          if (shard.chunkSender.shouldChunk(control.entry().remaining())) {
            shard.chunkSender.propose(control);
          } else {
            log.propose(control);
          }
        } else if (batch != null) {
          if (batch.budget == null && shard.features().hasBudgets()) {
            batch.budget = shard.budget();
          }
          long nowMicros = shard.batchTimeMicros();
          batch.seal( // No entry is ahead of the leader's clock, or it could undo a reset.
              batch.dryRunMicros != 0 ? Math.min(batch.dryRunMicros, nowMicros) : nowMicros,
              shard.events.subscriberCounter,
              entryBytesMax.getAsInt());
          counters.batch(batch.count, batch.entry().remaining());
          log.propose(batch);
        }
      } catch (RuntimeException | Error e) {
        if (batch != null) {
          unknown(batch);
        }
        throw e;
      } finally {
        synchronized (lock) {
          proposing = false;
        }
      }
    }
  }

  /**
   * Returns the batch that is due, with an ID assigned and counted as in flight; null if none is
   * due. Requires the lock.
   */
  private @Nullable WriteBatch nextBatch() {
    if (inFlight >= window.size() || isPaused() || shard.evictor.holdsWrites()) {
      return null;
    }
    if (hasAbandoned) {
      hasAbandoned = false;
      queue.removeAbandoned(nanoTime.getAsLong());
    }
    WriteBatch batch = queue.peek();
    if (batch == null || checkingAdmission || uncountedStrands > 0) {
      return null;
    }
    WriteThrottle throttle = shard.writeThrottle();
    boolean delayed = throttle.delays(batch);
    WriteBatch exempt =
        delayed || throttle.prefersExempt(batch) ? queue.promote(throttle::exempts) : null;
    if (exempt != null) {
      batch = exempt;
    } else if (delayed) {
      armTimer(WriteThrottle.RECHECK_NANOS);
      return null;
    }
    long now = nanoTime.getAsLong();
    long delayNanos = queue.delayNanos(now);
    if (delayNanos > 0) {
      armTimer(delayNanos);
      return null;
    }
    boolean gated = !window.isPaced() && gate.isGated(now) && queue.hasOnlySmallOpenBatch();
    if (gated ? !gate.mayPropose() : lingers(now)) {
      return null;
    }
    if (needsAdmissionCheck(batch)) {
      checkingAdmission = inFlight == 0 && shard.tryExecute(this::checkAdmission);
      return null;
    }
    boolean chained = window.size() > 1 && shard.features().supportsChains();
    batch =
        inFlight > 0 && shard.features().hasBudgets() ? takeOverlapping(chained) : queue.remove();
    if (batch == null) {
      return null;
    }
    window.proposed(now);
    queue.proposed(batch);
    throttle.proposed(batch, batch.equals(exempt), now);
    if (gated) {
      gate.proposed(now);
    }
    proposedGated = gated;
    if (chained && !batch.admitted) {
      chain.add(batch);
    }
    batch.assignId(shard.nextBatchId());
    batch.proposedNanos = nanoTime.getAsLong();
    batch.deadlineNanos = batch.proposedNanos + settings.outcomeDeadlineNanos();
    counters.batchingTime().record(batch.proposedNanos - batch.createdNanos);
    batch.inFlight = true;
    inFlight++;
    pending.put(batch.number(), batch);
    return batch;
  }

  private @Nullable WriteBatch takeOverlapping(boolean chained) {
    if (pending.size() > inFlight) {
      return null; // An unknown outcome may never be resolved, and connections must not wait for
      // it.
    }
    return new OverlapPolicy(shard, pending.values(), chained).take(queue, chain);
  }

  /** Whether the first batch must wait for more requests; if so, a timer proposes it. */
  private boolean lingers(long nowNanos) {
    // Without pacing, only the linger limits the rate of entries, whoever sends next.
    boolean paced = window.isPaced() && (inFlight > 0 || !linger.connectionsReturn());
    long wait = paced ? window.waitNanos(nowNanos) : queue.lingerNanos(nowNanos);
    if (wait > 0) {
      armTimer(wait);
    }
    return wait > 0;
  }

  private boolean needsAdmissionCheck(WriteBatch batch) {
    return !batch.admitted
        && (shard.features().hasBudgets()
            ? batch.mayNeedReplies
            : shard.isLimited() && batch.requests().stream().anyMatch(Request::mayAmplify));
  }

  /** Trims the first batch to the requests that the next entry can take. Runs on the shard loop. */
  private void checkAdmission() {
    WriteBatch batch;
    long epoch;
    synchronized (lock) {
      batch = queue.peek() == null ? null : queue.remove();
      epoch = queueEpoch;
      if (batch != null) {
        linger.completed(batch.lingerToken, nanoTime.getAsLong());
      }
    }
    BatchAdmission result = batch == null ? null : shard.admit(batch);
    List<Request> tooLate = new ArrayList<>();
    synchronized (lock) {
      checkingAdmission = false;
      if (result != null && epoch == queueEpoch) {
        long now = nanoTime.getAsLong();
        queue
            .putBack(result.deferred(), result.yielding(), now)
            .forEach(strand -> queue.resume(strand, now));
        queue.addAdmitted(result, now);
      } else if (result != null) {
        tooLate.addAll(result.admitted());
        tooLate.addAll(result.deferred());
      }
    }
    fail(tooLate, new Failure.NotLeader(log.leader()));
    propose();
  }

  /** Timers cannot be canceled, so a new one is needed only for an earlier time. */
  private void armTimer(long waitNanos) {
    long dueNanos = nanoTime.getAsLong() + waitNanos;
    if (!timerArmed || dueNanos - timerDueNanos < -TIMER_TOLERANCE_NANOS) {
      timerArmed = true;
      timerDueNanos = dueNanos;
      shard.home.schedule(
          () -> {
            synchronized (lock) {
              timerArmed &= timerDueNanos != dueNanos;
            }
            propose();
          },
          waitNanos);
    }
  }

  // ------------------------------------------------------------------------------ outcomes

  /**
   * Returns the batch with this number from this node and incarnation, if its outcome is still
   * pending.
   */
  @Nullable WriteBatch pending(long number) {
    synchronized (lock) {
      return pending.get(number);
    }
  }

  /**
   * Handles an applied batch, regardless of the current leader. Called on the shard loop, which
   * calls {@link #propose} afterward.
   *
   * @return whether its clients receive the replies; if not, they have already received an unknown
   *     outcome
   */
  boolean applied(WriteBatch batch, EntryResult result) {
    Reply[] replies = result.replies();
    boolean deliverReplies;
    List<Request> outOfOrder = List.of();
    List<ShardStrand> suspended = List.of();
    synchronized (lock) {
      boolean wasInFlight = batch.inFlight;
      deliverReplies = markCompleted(batch);
      if (wasInFlight) {
        window.applied(batch.completedNanos - batch.proposedNanos);
      }
      lockWaits.applied(batch, shard.locks());
      if (deliverReplies
          && (!result.isComplete() || result.readsExhausted() || result.metLocks())) {
        outOfOrder = new ArrayList<>();
        suspended = requeueDeferred(batch, result, outOfOrder);
        uncountedStrands += suspended.size();
      }
    }
    try {
      if (deliverReplies) {
        counters.replicationTime().record(batch.completedNanos - batch.proposedNanos);
        batch.complete(replies);
      }
      fail(outOfOrder, new Failure.Overloaded("the shard's log was slow"));
    } finally {
      // Queued after the replies, which count toward the connection's capacity.
      for (ShardStrand strand : suspended) {
        strand.batcher().loop.execute(() -> onRepliesCounted(strand));
      }
    }
    return deliverReplies;
  }

  private void onRepliesCounted(ShardStrand strand) {
    synchronized (lock) {
      uncountedStrands--;
    }
    try {
      propose(); // Other connections go first.
    } finally {
      strand.listener.whenDrained(() -> resume(strand));
    }
  }

  /**
   * Requeues an applied batch's deferred requests, and suspends the connections that used up its
   * budgets or share a backlog of replies. Requires the lock.
   *
   * @param outOfOrder receives the deferred requests that can no longer run in order. Only a batch
   *     whose outcome was temporarily unknown can have any.
   * @return the connections that were suspended
   */
  private List<ShardStrand> requeueDeferred(
      WriteBatch batch, EntryResult result, List<Request> outOfOrder) {
    Reply[] replies = result.replies();
    List<WriteBatch> canceled = result.isComplete() ? List.of() : chain.cancelDependents(batch);
    Set<ShardStrand> ahead = chain.strandsAfter(batch);
    Set<ShardStrand> costly = new LinkedHashSet<>();
    Set<ShardStrand> behind = new HashSet<>();
    List<Request> deferred = new ArrayList<>();
    int position = 0;
    for (Request request : batch.requests()) {
      if (position == result.exhaustedAt() || (result.readsExhausted() && !request.isLogged())) {
        costly.add(request.strand());
      }
      if (position == result.exhaustedAt()
          && replies[position] instanceof Reply.Deferred
          && request.step == null
          && request.hasNestedCommands()) {
        request.lackedCount = true;
        request.mayNeedReplies = true;
        shard.events.subscriberCounter.onCountLacked(request.unpackedItem());
      }
      if (!request.needsLog() && behind.contains(request.strand())) {
        replies[position] = Reply.DEFERRED; // It ran before an earlier request of its connection.
      }
      if (replies[position++] instanceof Reply.Deferred) {
        behind.add(request.strand());
        backpressure.reserve(request.bytes); // the batch releases its bytes when it completes
        (closed || ahead.contains(request.strand()) ? outOfOrder : deferred).add(request);
      }
    }
    for (WriteBatch each : canceled) {
      Set<ShardStrand> later = chain.strandsAfter(each);
      for (Request request : each.requests()) {
        (closed || later.contains(request.strand()) ? outOfOrder : deferred).add(request);
      }
    }
    Stream.concat(deferred.stream(), queue.batchedRequests())
        .filter(Request::hasSharedBacklog)
        .forEach(request -> costly.add(request.strand()));
    long now = nanoTime.getAsLong();
    return queue.putBack(
        shard.hasLocks() && shard.leadsOnLoop()
            ? lockWaits.takeBlocked(deferred, shard.locks(), now)
            : deferred,
        costly,
        now);
  }

  /**
   * Requeues the commands of blocked clients that an entry has deferred. Called on the shard loop.
   */
  void requeueWoken(List<Request> waiters) {
    List<Request> fitting = new ArrayList<>();
    List<Request> tooLarge = new ArrayList<>();
    for (Request request : waiters) {
      backpressure.reserve(request.bytes);
      (request.entryBytes() > entryBytesMax.getAsInt() ? tooLarge : fitting).add(request);
    }
    fail(tooLarge, ChunkedCommandSender.LOST); // the session's retry sends the chunks again
    boolean rejected;
    synchronized (lock) {
      rejected = closed;
      if (!rejected) {
        queue.putBack(fitting, Set.of(), nanoTime.getAsLong());
      }
    }
    if (rejected) {
      fail(fitting, ProposalFailures.failure(Proposal.Rejection.CLOSED, null));
    }
  }

  /**
   * Signals that a command passed to {@link #requeueWoken} has been withdrawn. May be called from
   * any thread.
   */
  void onWokenWithdrawn() {
    synchronized (lock) {
      hasAbandoned = true;
    }
  }

  private void resume(ShardStrand strand) {
    synchronized (lock) {
      queue.resume(strand, nanoTime.getAsLong());
    }
    propose();
  }

  /** Fails requests that are in no batch and whose bytes count toward the shard's backpressure. */
  private void fail(List<Request> requests, Failure cause) {
    if (!requests.isEmpty()) {
      WriteBatch failed = new WriteBatch(this, 0);
      requests.forEach(request -> failed.add(request.strand().batcher(), request));
      failed.fail(cause);
    }
  }

  /**
   * Handles a batch that definitely did not reach the log. If this replica is not, or not yet, a
   * ready leader, the queued batches fail too. They came later, and a leader that became ready a
   * moment later would run them before the rejected commands, which could then not be retried.
   */
  void rejected(WriteBatch batch, Proposal.Rejection cause) {
    List<WriteBatch> notApplied = markNotApplied(batch);
    Failure failure = ProposalFailures.failure(cause, log.leader());
    List<WriteBatch> later =
        cause == Proposal.Rejection.NOT_READY || cause == Proposal.Rejection.NOT_LEADER
            ? takeWaiting()
            : List.of();
    notApplied.forEach(each -> each.fail(failure));
    for (WriteBatch each : later) {
      each.fail(failure);
    }
    propose();
  }

  /** Handles a batch whose log index was taken by another entry. */
  void overwritten(WriteBatch batch) {
    markNotApplied(batch).forEach(each -> each.fail(new Failure.NotLeader(log.leader())));
    propose();
  }

  /** Returns the batch and those that depend on it, unless their clients have been notified. */
  private List<WriteBatch> markNotApplied(WriteBatch batch) {
    synchronized (lock) {
      List<WriteBatch> batches = chain.cancelDependents(batch);
      if (markCompleted(batch)) {
        batches.addFirst(batch);
      }
      return batches;
    }
  }

  /**
   * Handles a batch that may or may not be applied later. Its clients keep waiting, but it no
   * longer blocks later batches.
   */
  void unknown(WriteBatch batch) {
    synchronized (lock) {
      releaseInFlight(batch);
    }
    propose();
  }

  /**
   * Records that the batch's outcome is known; returns whether its clients still need to be
   * notified.
   */
  private boolean markCompleted(WriteBatch batch) {
    synchronized (lock) {
      pending.remove(batch.number());
      releaseInFlight(batch);
      boolean first = !batch.completed;
      batch.completed = true;
      return first;
    }
  }

  private void releaseInFlight(WriteBatch batch) {
    if (batch.inFlight) {
      batch.inFlight = false;
      inFlight--;
      completedGated = proposedGated; // The gate is used only with one batch in flight.
      batch.completedNanos = nanoTime.getAsLong();
      linger.completed(batch.lingerToken, batch.completedNanos);
      gate.completed(batch.proposedNanos, batch.completedNanos);
    }
  }

  /** Sets the network delay from which the window is sized; 0 keeps one entry in flight. */
  void setNetworkDelay(long nanos) {
    synchronized (lock) {
      window.setNetworkDelay(nanos);
    }
  }

  /** Fails the batches that are past their deadline. Called periodically on the home loop. */
  void tick(long nowNanos) {
    List<WriteBatch> unknown = new ArrayList<>();
    List<WriteBatch> waitedTooLong;
    List<Request> lockedTooLong;
    List<Request> excessWaiters;
    synchronized (lock) {
      for (Iterator<WriteBatch> it = pending.values().iterator(); it.hasNext(); ) {
        WriteBatch batch = it.next();
        if (nowNanos - batch.deadlineNanos >= 0) {
          abandon(batch, unknown);
          if (!batch.inFlight) { // Otherwise apply must still find it, to let the next batch go.
            it.remove();
          }
        }
      }
      waitedTooLong = queue.removeCreatedBy(nowNanos - settings.waitDeadlineNanos(), nowNanos);
      lockedTooLong = lockWaits.removeExpired(nowNanos);
      excessWaiters = lockWaits.removeExcess(nowNanos);
      if (!checkingAdmission && pending.values().stream().noneMatch(WriteBatch::hasSteps)) {
        queue.stopExpectingLocks();
      }
    }
    failLockWaiters(lockedTooLong, LockWaits.TIMED_OUT);
    failLockWaiters(excessWaiters, LockWaitMemory.FULL);
    maybePostLockReview();
    for (WriteBatch batch : unknown) {
      counters.unknown(batch.count);
      batch.fail(new Failure.Unknown("not applied on this node in time"));
    }
    for (WriteBatch batch : waitedTooLong) {
      batch.fail(new Failure.NotReady("timed out waiting for the shard's log"));
    }
  }

  /** Releases the chunks of a request that will not run. May be called under the lock. */
  void discardChunks(Request request) {
    if (request.chunkedId != 0) {
      shard.home.execute(() -> shard.chunkSender.discard(request));
    }
  }

  private void failLockWaiters(List<Request> requests, Failure cause) {
    counters.overloaded(requests.size());
    fail(requests, cause);
  }

  /** Adds a batch to those with an unknown outcome, at most once. Requires the lock. */
  private static void abandon(WriteBatch batch, List<WriteBatch> unknown) {
    if (!batch.completed) {
      batch.completed = true;
      unknown.add(batch);
    }
  }

  /** Makes the next tick report an unknown outcome for the batches that are in the log. */
  void expirePending() {
    synchronized (lock) {
      long now = nanoTime.getAsLong();
      pending.values().forEach(batch -> batch.deadlineNanos = now);
    }
  }

  /** Called when this replica becomes the leader. */
  void leadershipGained() {
    synchronized (lock) {
      gate.setLeading(!closed);
    }
  }

  /** Fails everything that was not yet submitted to the log, because leadership was lost. */
  void leadershipLost() {
    failWaiting(new Failure.NotLeader(log.leader()), false);
  }

  /**
   * Called when the replica closes. The outcome of pending batches can no longer be learned here.
   */
  void close() {
    failWaiting(ProposalFailures.failure(Proposal.Rejection.CLOSED, null), true);
    List<WriteBatch> unknown = new ArrayList<>();
    synchronized (lock) {
      for (WriteBatch batch : pending.values()) {
        abandon(batch, unknown);
      }
      pending.clear();
    }
    for (WriteBatch batch : unknown) {
      counters.unknown(batch.count);
      batch.fail(new Failure.Unknown("the node is shutting down"));
    }
  }

  /** Removes all batches that were not submitted to the log, in arrival order. */
  private List<WriteBatch> takeWaiting() {
    synchronized (lock) {
      queueEpoch++;
      return queue.removeAll(nanoTime.getAsLong());
    }
  }

  private void failWaiting(Failure cause, boolean closing) {
    List<WriteBatch> waiting;
    List<ControlProposal> queuedControls;
    synchronized (lock) {
      closed |= closing;
      gate.setLeading(false);
      pauseId = 0;
      waiting = takeWaiting();
      queuedControls = new ArrayList<>(controls);
      controls.clear();
    }
    for (WriteBatch batch : waiting) {
      batch.fail(cause);
    }
    for (ControlProposal control : queuedControls) {
      control.failed(cause);
    }
  }
}
