package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * One event loop's part of a batch: its requests in order and, later, their outcomes. It returns to
 * its loop as a single task, regardless of the number of requests.
 *
 * <p>Ownership passes from the batcher that fills it, to the thread that collects the batch, to the
 * thread that sets the outcome. Each transfer goes through a lock or a queue, so the slice needs no
 * lock of its own.
 */
final class BatchSlice implements Runnable {
  private static final int INITIAL_CAPACITY = 16;

  final LoopBatcher batcher;
  Request[] requests = new Request[INITIAL_CAPACITY];
  int count;
  long bytes;

  /** Whether one of the requests may occupy the state machine for a long time. */
  boolean mayBeSlow;

  /** Whether one of the requests is a step of a transaction across shards. */
  boolean hasSteps;

  /** Log index of the batch that contained this slice; 0 for reads. */
  long index;

  private @Nullable Reply @Nullable [] replies;
  private int firstReply;
  private @Nullable Failure failure;

  BatchSlice(LoopBatcher batcher) {
    this.batcher = batcher;
  }

  /** Creates a slice with a single request. */
  static BatchSlice of(Request request) {
    BatchSlice slice = new BatchSlice(request.strand().batcher());
    slice.add(request);
    return slice;
  }

  /**
   * Replies to a request that is in no batch and whose bytes count toward the shard's backpressure.
   */
  static void sendReply(Request request, Reply reply) {
    BatchSlice slice = of(request);
    slice.setOutcome(new Reply[] {reply}, 0);
    slice.batcher.loop.execute(slice);
  }

  void add(Request request) {
    if (count == requests.length) {
      requests = Arrays.copyOf(requests, count * 2);
    }
    requests[count++] = request;
    bytes += request.bytes;
    mayBeSlow |= request.mayBeSlow();
    hasSteps |= request.step != null;
  }

  /**
   * Moves the requests to a new slice, except those for which {@link Request#hasPriority} holds.
   */
  BatchSlice removeAllWithoutPriority() {
    BatchSlice removed = new BatchSlice(batcher);
    Request[] all = Arrays.copyOf(requests, count);
    count = 0;
    bytes = 0;
    for (Request request : all) {
      (request.hasPriority() ? this : removed).add(request);
    }
    return removed;
  }

  /** Appends the requests of another slice from the same batcher. */
  void addAll(BatchSlice other) {
    int total = count + other.count;
    if (total > requests.length) {
      requests = Arrays.copyOf(requests, Math.max(total, requests.length * 2));
    }
    System.arraycopy(other.requests, 0, requests, count, other.count);
    count = total;
    bytes += other.bytes;
    mayBeSlow |= other.mayBeSlow;
    hasSteps |= other.hasSteps;
  }

  /**
   * Sets the replies, which start at the given offset of the array. A null reply is delivered by
   * another slice.
   */
  void setOutcome(@Nullable Reply[] all, int first) {
    replies = all;
    firstReply = first;
  }

  /** Fails all requests. */
  void setOutcome(Failure cause) {
    failure = cause;
  }

  /** The failure shared by all requests; null if they have replies. */
  @Nullable Failure failure() {
    return failure;
  }

  /** Delivers the outcome on the connections' event loop; inline if already on that loop. */
  void deliver() {
    if (batcher.loop.isOnLoop()) {
      run();
    } else {
      batcher.loop.execute(this);
    }
  }

  /** Completes the requests. Runs on the batcher's event loop. */
  @Override
  public void run() {
    batcher.complete(this);
  }

  /**
   * Whether this slice holds the outcome of the request at this position. If not, another slice
   * delivers it.
   */
  boolean hasOutcome(int position) {
    if (failure != null) {
      return true;
    }
    Reply reply = replies == null ? null : replies[firstReply + position];
    return reply != null && !(reply instanceof Reply.Waits || reply instanceof Reply.Deferred);
  }

  /** Completes the request at this position, whose outcome this slice must hold. */
  void complete(int position) {
    Request request = requests[position];
    if (failure != null) {
      request.failed(failure);
      return;
    }
    Reply reply = requireNonNull(requireNonNull(replies)[firstReply + position]);
    if (reply instanceof Reply.Elsewhere elsewhere) {
      request.failed(new Failure.NotOwned(elsewhere.slot()));
    } else if (request.chunkedId != 0 && reply.equals(ShardStateMachine.CHUNKS_LOST)) {
      request.failed(ChunkedCommandSender.LOST);
    } else {
      request.onReply(reply);
    }
  }
}
