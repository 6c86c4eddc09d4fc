package io.flotilla.node.proposal;

import org.jspecify.annotations.Nullable;

/**
 * A {@link Strand}: decides for each request which of the two roads it may take now.
 *
 * <pre>
 *   read,  no write unanswered          → a round          (queued until the end of this pass)
 *   read,  a write unanswered           → the batch, riding at its place
 *   write, no read in a round           → the batch; reads queued in this pass go before it, riding
 *   write, a read in a round            → held until that read is answered; what follows is held too
 *   read,  reads on the other road      → held likewise (the leader's rounds, or a replica's question)
 *   write, too large for an entry       → held likewise, until its parcel is there
 * </pre>
 *
 * <p>Where a read finds no leader that serves, all that waits behind it comes back with it. Else it
 * would run if the leader served a moment later, and the read could not be tried again.
 *
 * <p>Invariants: {@link #inRounds} and {@link #inBatches} are never both above zero. While {@link
 * #heldFirst} is set, reads are unanswered or queued, or a parcel is sent: that is what it waits
 * for.
 */
final class ShardStrand implements Strand {
  final ConnectionListener asker;
  final LingerPolicy.Mark inWrites = new LingerPolicy.Mark();
  final LingerPolicy.Mark inReads = new LingerPolicy.Mark();

  /** Reads of this strand that wait for machine time; touched on the shard's loop only. */
  int waitingForTime;

  /** Reads of this strand that wait for their turn or for room; on the shard's loop only. */
  @Nullable PausedReads paused;

  /** The last entry of the log that holds a command of this strand; 0 before there is one. */
  long lastIndex;

  /** Whether the lane has it among those to tell {@link ConnectionListener#settled}. */
  boolean touched;

  /** Whether the lane has it among those to tell {@link ConnectionListener#relieved}. */
  boolean stopped;

  private final LoopBatcher lane;

  /** Requests in batches: writes and riding reads. */
  private int inBatches;

  /** Reads that have been handed over to a round. */
  private int inRounds;

  /** Which road they took. */
  private Request.Kind roundsKind = Request.Kind.READ;

  /** Stale reads, which wait for nothing. A write waits for them: they may be paused. */
  private int stale;

  /** Whether the first of those that are held is going through the log in pieces. */
  private boolean sendsParcel;

  /** Why a read found no leader, until what waits behind it has been refused too. */
  private @Nullable Failure leaderless;

  private @Nullable Request queuedFirst;
  private @Nullable Request queuedLast;
  private @Nullable Request heldFirst;
  private @Nullable Request heldLast;

  ShardStrand(LoopBatcher lane, ConnectionListener asker) {
    this.lane = lane;
    this.asker = asker;
  }

  @Override
  public boolean submit(Request request) {
    request.strand = this;
    request.next = null;
    request.parcel = 0;
    request.riding = false; // it may have ridden before, and come back undone
    route(request);
    return lane.mayGoOn(this);
  }

  private void route(Request request) {
    switch (request.kind) {
      case STALE_READ -> {
        stale++;
        lane.staleRead(request);
      }
      case READ, REPLICA_READ -> {
        if (heldFirst != null || !mayJoinReads(request.kind)) {
          hold(request);
        } else if (inBatches > 0) {
          ride(request);
        } else {
          queue(request);
        }
      }
      case WRITE -> {
        if (heldFirst != null || inRounds > 0 || stale > 0) {
          hold(request);
        } else if (lane.needsParcel(request)) {
          hold(request);
          sendsParcel = true;
          lane.sendParcel(
              request,
              () -> {
                sendsParcel = false;
                if (request.parcel == 0) {
                  refuseWaiting(ParcelPost.LOST);
                } else if (leaderless != null) {
                  refuseWaiting(leaderless);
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
            ride(read);
            read = following;
          }
          ride(request);
        }
      }
    }
  }

  /**
   * Rounds of one shard follow one another, so a leader's reads may; the other road's may overtake.
   */
  private boolean mayJoinReads(Request.Kind kind) {
    if (inRounds > 0 && (kind == Request.Kind.REPLICA_READ || roundsKind != kind)) {
      return false;
    }
    return queuedFirst == null || queuedFirst.kind == kind;
  }

  private void ride(Request request) {
    inBatches++;
    request.riding = true;
    lane.toBatch(request);
  }

  private void queue(Request request) {
    if (queuedLast == null) {
      queuedFirst = request;
      lane.hasReads(this);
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

  /** The end of a pass: the reads that were queued in it go to a round, as the first of a chain. */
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

  /** One of the requests was completed: by a reply, or by this failure. */
  void completed(Request request, @Nullable Failure failure) {
    if (request.kind == Request.Kind.STALE_READ) {
      stale--;
    } else if (request.riding) {
      inBatches--;
    } else {
      inRounds--;
      if (failure instanceof Failure.NotReady || failure instanceof Failure.NotLeader) {
        leaderless = failure;
      }
    }
  }

  /** After a run of completions: what waits goes on or comes back, and the connection is told. */
  void settle() {
    Failure why = leaderless;
    if (why != null && !sendsParcel) {
      leaderless = null;
      if (heldFirst != null || queuedFirst != null) {
        refuseWaiting(why); // a run of completions of its own, which ends here again
        return;
      }
    }
    releaseHeld();
    asker.settled();
  }

  /** What was held behind reads may go, if they are answered. */
  private void releaseHeld() {
    if (heldFirst == null || sendsParcel || inRounds > 0 || stale > 0 || queuedFirst != null) {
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

  /**
   * What stands behind a request that has failed comes back with it, so that all can be tried again
   * in order.
   */
  private void refuseWaiting(Failure why) {
    BatchSlice refused = new BatchSlice(lane);
    takeBack(queuedFirst, refused);
    takeBack(heldFirst, refused);
    queuedFirst = null;
    queuedLast = null;
    heldFirst = null;
    heldLast = null;
    leaderless = null;
    refused.bytes = 0; // the shard has not counted them
    refused.settle(why);
    refused.goBack();
  }

  private void takeBack(@Nullable Request first, BatchSlice refused) {
    for (Request request = first; request != null; request = request.next) {
      inBatches++;
      request.riding = true;
      refused.add(request);
    }
  }

  LoopBatcher lane() {
    return lane;
  }

  @Override
  public void withdraw(Request request) {
    lane.withdraw(request);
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
