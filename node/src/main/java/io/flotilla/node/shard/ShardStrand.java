package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.readindex.OriginTerm;
import org.jspecify.annotations.Nullable;

/**
 * {@link Strand} implementation that routes each request to a ReadIndex round or a write batch, or
 * holds it back.
 *
 * <pre>
 *   read,  no write pending         → a round (queued until the end of this pass)
 *   read,  a write pending          → the batch, piggybacked at its position
 *   write, no read in a round       → the batch; reads queued in this pass piggyback ahead of it
 *   write, a read in a round        → held until that read completes; later requests are held too
 *   read,  reads on the other path  → held likewise (leader's rounds vs. follower's read index request)
 *   write, too large for an entry   → held likewise, until its chunks are applied
 * </pre>
 *
 * <p>If a read finds no ready leader, all requests waiting behind it fail with it. Otherwise they
 * would run if the leader became ready a moment later, and the read could not be retried.
 *
 * <p>Invariants: {@link #inRounds} and {@link #inBatches} are never both above zero. While {@link
 * #heldFirst} is set, it is waiting for pending or queued reads, or for chunks being sent.
 */
final class ShardStrand implements Strand {
  /**
   * After this many logged reads without a write, reads wait for the batches and return to rounds.
   */
  private static final int MAX_LOGGED_READS = 64;

  final ConnectionListener listener;
  final LingerPolicy.Participant inWrites = new LingerPolicy.Participant();
  final LingerPolicy.Participant inReads = new LingerPolicy.Participant();

  /** Shared by all strands of the connection; guarded by the {@link WriteGate}. */
  LingerPolicy.@Nullable Participant atGate;

  /** The last proposed batch that has one of its requests; guarded by the proposer's lock. */
  long lastBatchNumber = -1;

  /**
   * This strand's reads that are waiting for the replicated clock. Accessed only on the shard loop.
   */
  int waitingForTime;

  /**
   * This strand's reads that are waiting for a read pass or for reply capacity. Accessed only on
   * the shard loop.
   */
  @Nullable PausedReads paused;

  /**
   * Index of the last log entry that contains a command from this strand; 0 if there is none yet.
   */
  long lastIndex;

  /**
   * Whether the batcher has queued a {@link ConnectionListener#onRequestsCompleted} call for it.
   */
  boolean touched;

  /**
   * Whether the batcher has queued a {@link ConnectionListener#onBackpressureReleased} call for it.
   */
  boolean stopped;

  /** May confirm the reads of the strand's first pass; the batcher then clears it. */
  @Nullable OriginTerm originTerm;

  /** Whether it may have reads in a round, which a read with a lease would overtake. */
  boolean awaitsRound;

  private final LoopBatcher batcher;

  /** Requests in batches: writes and piggybacked reads. */
  private int inBatches;

  /** The reads that a {@link BatchChain} has logged since the last write. */
  private int loggedReads;

  /** Reads that have been submitted to a round. */
  private int inRounds;

  /** The kind of the reads in rounds. */
  private Request.Kind roundsKind = Request.Kind.READ;

  /** Stale reads, which wait for nothing. A write waits for them: they may be paused. */
  private int stale;

  /** Whether the first held request is being replicated in chunks. */
  private boolean sendingChunks;

  /**
   * The failure of a read that found no leader, kept until the requests behind it have been
   * rejected too.
   */
  private @Nullable Failure leaderless;

  private @Nullable Request queuedFirst;
  private @Nullable Request queuedLast;
  private @Nullable Request heldFirst;
  private @Nullable Request heldLast;

  ShardStrand(LoopBatcher batcher, ConnectionListener listener) {
    this.batcher = batcher;
    this.listener = listener;
  }

  @Override
  public boolean submit(Request request) {
    request.strand = this;
    request.next = null;
    request.chunkedId = 0;
    request.resetLockWait();
    request.inWriteBatch = false; // it may be a retry of a request that failed in a batch
    route(request);
    return batcher.canKeepReading(this);
  }

  private void route(Request request) {
    switch (request.kind) {
      case STALE_READ -> {
        stale++;
        batcher.addStaleRead(request);
      }
      case READ, REPLICA_READ -> {
        if (heldFirst != null
            || !mayJoinReads(request.kind)
            || (inBatches > 0 && loggedReads > MAX_LOGGED_READS)) {
          hold(request);
        } else if (inBatches > 0) {
          addToBatch(request);
        } else {
          queue(request);
        }
      }
      case WRITE -> {
        loggedReads = 0;
        if (heldFirst != null || inRounds > 0 || stale > 0) {
          hold(request);
        } else if (batcher.needsChunking(request)) {
          hold(request);
          sendingChunks = true;
          batcher.sendChunked(
              request,
              failure -> {
                sendingChunks = false;
                if (failure != null) {
                  rejectWaiting(failure);
                } else if (leaderless != null) {
                  rejectWaiting(leaderless);
                } else {
                  releaseHeld();
                }
              });
        } else {
          Request read = queuedFirst;
          queuedFirst = null;
          queuedLast = null;
          while (read != null) {
            Request following = read.next;
            read.next = null;
            addToBatch(read);
            read = following;
          }
          addToBatch(request);
        }
      }
    }
  }

  /**
   * A shard's rounds complete in order, so leader reads may follow each other; reads on the other
   * path could overtake.
   */
  private boolean mayJoinReads(Request.Kind kind) {
    if (inRounds > 0 && (kind == Request.Kind.REPLICA_READ || roundsKind != kind)) {
      return false;
    }
    // Otherwise a continuous pipeline would never leave the rounds for a lease.
    return queuedFirst == null ? !(awaitsRound && batcher.hasLease()) : queuedFirst.kind == kind;
  }

  private void addToBatch(Request request) {
    inBatches++;
    request.inWriteBatch = true;
    batcher.addWrite(request);
  }

  private void queue(Request request) {
    if (queuedLast == null) {
      queuedFirst = request;
      batcher.addReader(this);
    } else {
      queuedLast.next = request;
    }
    queuedLast = request;
  }

  private void hold(Request request) {
    if (heldLast == null) {
      heldFirst = request;
    } else {
      heldLast.next = request;
    }
    heldLast = request;
  }

  /**
   * Removes the reads queued in this pass for submission to a round. Returns the head of their
   * linked list.
   */
  @Nullable Request takeQueued() {
    Request first = queuedFirst;
    queuedFirst = null;
    queuedLast = null;
    for (Request r = first; r != null; r = r.next) {
      inRounds++;
      roundsKind = r.kind;
    }
    return first;
  }

  /** Records that a request has completed, with a reply or with this failure. */
  void completed(Request request, @Nullable Failure failure) {
    if (request.kind == Request.Kind.STALE_READ) {
      stale--;
    } else if (request.inWriteBatch) {
      inBatches--;
      loggedReads += request.isLoggedRead && !request.precedesWrite ? 1 : 0;
    } else {
      inRounds--;
      awaitsRound &= inRounds > 0;
      if (failure instanceof Failure.NotReady || failure instanceof Failure.NotLeader) {
        leaderless = failure;
      }
    }
  }

  /**
   * After a run of completions, releases or rejects the waiting requests and notifies the
   * connection.
   */
  void finishCompletions() {
    Failure cause = leaderless;
    if (cause != null && !sendingChunks) {
      leaderless = null;
      if (heldFirst != null || queuedFirst != null) {
        rejectWaiting(cause); // starts another run of completions, which calls this again
        return;
      }
    }
    releaseHeld();
    listener.onRequestsCompleted();
  }

  /** Routes the held requests if the reads ahead of them have completed. */
  private void releaseHeld() {
    if (heldFirst == null || sendingChunks || inRounds > 0 || stale > 0 || queuedFirst != null) {
      return;
    }
    Request request = heldFirst;
    heldFirst = null;
    heldLast = null;
    while (request != null) {
      Request following = request.next;
      request.next = null;
      route(request);
      request = following;
    }
  }

  /** Rejects the requests behind a failed one, so that all can be retried in order. */
  private void rejectWaiting(Failure cause) {
    BatchSlice rejected = new BatchSlice(batcher);
    moveToSlice(queuedFirst, rejected);
    moveToSlice(heldFirst, rejected);
    queuedFirst = null;
    queuedLast = null;
    heldFirst = null;
    heldLast = null;
    leaderless = null;
    rejected.bytes = 0; // the shard has not counted them
    rejected.setOutcome(cause);
    rejected.deliver();
  }

  private void moveToSlice(@Nullable Request first, BatchSlice rejected) {
    for (Request request = first; request != null; request = request.next) {
      inBatches++;
      request.inWriteBatch = true;
      rejected.add(request);
    }
  }

  LoopBatcher batcher() {
    return batcher;
  }

  @Override
  public void withdraw(Request request) {
    batcher.withdraw(request);
  }

  @Override
  public long lastIndex() {
    return lastIndex;
  }

  @Override
  public boolean isIdle() {
    return inBatches == 0
        && inRounds == 0
        && stale == 0
        && queuedFirst == null
        && heldFirst == null;
  }
}
