package io.flotilla.node.session;

import io.flotilla.node.heap.ReplyParts;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ReplyMemoryLimit;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Flow control between a connection and its shards: reports whether there is capacity for another
 * reply, and resumes the shards' work when there is.
 *
 * <p>A request that {@linkplain ClientRequest#outliveConnection outlives the connection} stays
 * charged to the node, with the parts of its reply, until it completes.
 *
 * <p>Confined to the connection's loop unless a method states otherwise.
 */
final class ReplyFlowControl {
  /**
   * Smaller replies are not counted: they use about as much memory as their requests, which are.
   */
  private static final long COUNTED_FROM_BYTES = 512;

  /** A task, and the request that it continues with if that is known. */
  private record Waiter(@Nullable ShardRequest next, Runnable task) {}

  private final Session session;
  private final Connection connection;
  private final ReplyMemoryLimit node;
  private List<Waiter> waiters = new ArrayList<>(0);

  // Bytes of replies that are built but have not reached the connection. Written under the lock.
  private volatile long firstBytes;
  private volatile long otherBytes;
  private volatile boolean closed;

  /** The requests that run after the close, with their charges. Guarded by the lock. */
  private Map<ClientRequest, Long> abandoned = Map.of();

  ReplyFlowControl(Session session) {
    this.session = session;
    this.connection = session.connection();
    this.node = session.context().replyMemory();
  }

  /** The capacity for this request's reply. Thread-safe. */
  ReplyCapacity capacity(ClientRequest request) {
    // The rest of a multi-part reply must not wait for memory that its own earlier parts hold.
    return !closed && request.pendingBytes() > 0 ? ReplyCapacity.ANY : capacity(request.isFirst());
  }

  private ReplyCapacity capacity(boolean forFirst) {
    if (closed) {
      return ReplyCapacity.CLOSED;
    }
    long unsent = connection.outputBytes() + (forFirst ? 0 : pendingBytes());
    if (forFirst ? node.isFull() : node.isFullForOthers()) {
      return unsent < ReplyMemoryLimit.CONNECTION_BYTES_WHEN_FULL
          ? ReplyCapacity.SMALL
          : ReplyCapacity.NONE;
    }
    return unsent < ReplyMemoryLimit.CONNECTION_BYTES ? ReplyCapacity.ANY : ReplyCapacity.NONE;
  }

  /** Whether a reply of any size may be built for a request that is not queued yet. */
  boolean hasCapacityForNext() {
    return capacity(session.replyQueue().isEmpty()) == ReplyCapacity.ANY;
  }

  /** Counts memory that a node command holds until its reply is {@linkplain #written written}. */
  void hold(ClientRequest request, long bytes) {
    if (session.replyQueue().isFirst(request)) {
      markFirst(request);
    }
    add(request, bytes);
  }

  /** The bytes of replies that are built but have not reached the connection. Thread-safe. */
  long pendingBytes() {
    return firstBytes + otherBytes;
  }

  /** Counts a reply, or part of one, that has been built. Thread-safe. */
  void onReplyBuilt(ClientRequest request, Reply reply, long bytes) {
    if (bytes >= COUNTED_FROM_BYTES) {
      synchronized (this) {
        request.addReplyBytes(bytes);
      }
      // Shared strings can add up to far more than the memory that they use.
      add(
          request,
          Math.min(ReplyParts.heapBytes(reply, bytes), session.context().pool().capacityBytes()));
    }
  }

  /** Releases the request's reply, which has reached the connection. */
  void written(ClientRequest request) {
    if (request.pendingBytes() > 0) {
      add(request, -request.pendingBytes());
    }
  }

  @SuppressWarnings("NonAtomicVolatileUpdate") // written under the lock
  private synchronized void add(ClientRequest request, long deltaBytes) {
    if (closed) {
      if (abandoned.containsKey(request)) {
        request.pendingBytes(request.pendingBytes() + deltaBytes);
        node.addPending(false, deltaBytes);
      }
      return;
    }
    request.pendingBytes(request.pendingBytes() + deltaBytes);
    node.addPending(request.isFirst(), deltaBytes);
    if (request.isFirst()) {
      firstBytes += deltaBytes;
    } else {
      otherBytes += deltaBytes;
    }
  }

  /** A request stays in the counter to which its first bytes were added. */
  private synchronized void markFirst(ClientRequest request) {
    if (request.pendingBytes() == 0) {
      request.markFirst();
    }
  }

  /**
   * Runs the task when there is capacity for the request's reply, or for any reply if the request
   * is null.
   */
  void whenCapacityAvailable(@Nullable ShardRequest next, Runnable task) {
    Waiter waiter = new Waiter(next, task);
    if (canResume(waiter, false)) {
      task.run();
    } else {
      waiters.add(waiter);
    }
  }

  /**
   * Runs the tasks for which there is capacity.
   *
   * @param isTick on a tick, a task with an unknown request is treated as belonging to the head of
   *     the queue, which all other replies may be waiting for
   */
  void wake(boolean isTick) {
    if (waiters.isEmpty()) {
      return;
    }
    List<Waiter> all = waiters;
    waiters = new ArrayList<>(0);
    for (Waiter waiter : all) {
      if (canResume(waiter, isTick)) {
        waiter.task().run();
      } else {
        waiters.add(waiter);
      }
    }
  }

  private boolean canResume(Waiter waiter, boolean isTick) {
    ShardRequest next = waiter.next();
    if (next == null) {
      return closed || capacity(isTick) == ReplyCapacity.ANY;
    }
    if (session.replyQueue().isFirst(next.clientRequest())) {
      markFirst(next.clientRequest());
    }
    return next.fits(capacity(next.clientRequest()));
  }

  /** Called when the connection has closed, with the requests whose replies were not written. */
  void close(List<ClientRequest> unanswered) {
    synchronized (this) {
      closed = true;
      abandoned = new HashMap<>();
      for (ClientRequest request : unanswered) {
        if (request.outlivesConnection() && request.reply() == null) {
          abandoned.put(request, request.heapBytes());
          session.context().requestMemory().add(request.heapBytes());
          node.addPending(false, request.pendingBytes());
        }
      }
      node.addPending(true, -firstBytes);
      node.addPending(false, -otherBytes);
      firstBytes = 0;
      otherBytes = 0;
    }
    wake(false);
  }

  synchronized void completedAfterClose(ClientRequest request) {
    Long bytes = abandoned.isEmpty() ? null : abandoned.remove(request);
    if (bytes != null) {
      session.context().requestMemory().add(-bytes);
      node.addPending(false, -request.pendingBytes());
    }
  }
}
