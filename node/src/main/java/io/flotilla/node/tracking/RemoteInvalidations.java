package io.flotilla.node.tracking;

import io.flotilla.node.session.Session;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Sends a plain client's invalidations to a client of another node, one batch at a time.
 *
 * <p>If a batch is not confirmed, the redirect counts as broken. The target may still be connected,
 * so an invalidation of everything is repeated until its node responds.
 *
 * <p>Thread-safe. Batches are sent and completed on the owner's loop.
 */
final class RemoteInvalidations implements Invalidations, InvalidationInbox.Source {
  /** A batch fits in one frame. More is replaced by an invalidation of everything. */
  private static final long MAX_BATCH_BYTES = 3 << 20;

  /** The same limit for the unconfirmed batches of all clients together. */
  private static final long MAX_NODE_BYTES = 16 << 20;

  private static final int KEY_OVERHEAD_BYTES = 64;
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  /** The node of the redirect target. */
  interface TargetNode {
    /** Sends messages, of which an empty one means all keys. Returns whether the target exists. */
    CompletableFuture<Boolean> deliver(List<List<String>> messages);

    /** Called once, when no further message will be sent. */
    void release();
  }

  private enum State {
    CONNECTED,
    UNREACHABLE,
    GONE
  }

  private static final class Batch {
    final List<List<String>> messages = new ArrayList<>();
    final CompletableFuture<Boolean> ended = new CompletableFuture<>();
    long bytes;
  }

  private final Session owner;
  private final InvalidationInbox inbox;
  private final long redirect;
  private final TargetNode target;
  private final AtomicLong nodeBytes;
  private State state = State.CONNECTED;
  private Batch next = new Batch();
  private @Nullable Batch inFlight;
  private boolean closed;

  /**
   * Creates an idle sender.
   *
   * @param nodeBytes the size of all clients' unconfirmed batches
   */
  RemoteInvalidations(Session owner, long redirect, TargetNode target, AtomicLong nodeBytes) {
    this.owner = owner;
    this.inbox = InvalidationInbox.of(owner);
    this.redirect = redirect;
    this.target = target;
    this.nodeBytes = nodeBytes;
  }

  @Override
  public synchronized void invalidate(Collection<String> keys) {
    if (state != State.CONNECTED) {
      inbox.reportBroken(redirect);
    }
    if (state == State.GONE) {
      return;
    }
    if (inFlight == null && next.messages.isEmpty()) {
      owner.connection().loop().execute(this::send);
    }
    long bytes =
        Math.max(
            KEY_OVERHEAD_BYTES,
            keys.stream().mapToLong(key -> KEY_OVERHEAD_BYTES + key.length()).sum());
    if (state == State.UNREACHABLE
        || next.bytes + bytes > MAX_BATCH_BYTES
        || nodeBytes.get() + bytes > MAX_NODE_BYTES) {
      release(next);
      next.messages.add(List.of());
    } else {
      next.messages.add(List.copyOf(keys));
      next.bytes += bytes;
      nodeBytes.addAndGet(bytes);
    }
  }

  @Override
  public void invalidateAll() {
    invalidate(List.of());
  }

  private void release(Batch batch) {
    nodeBytes.addAndGet(-batch.bytes);
    batch.bytes = 0;
    batch.messages.clear();
  }

  private void send() {
    Batch batch = startBatch();
    var unused =
        target
            .deliver(List.copyOf(batch.messages))
            .thenApply(exists -> exists ? State.CONNECTED : State.GONE)
            .exceptionally(failure -> State.UNREACHABLE)
            .thenAcceptAsync(
                outcome -> endBatch(batch, outcome).forEach(each -> each.ended.complete(true)),
                owner.connection().loop()::execute);
  }

  private synchronized Batch startBatch() {
    Batch batch = next;
    inFlight = batch;
    next = new Batch();
    return batch;
  }

  /** Returns the batches that have ended. */
  private synchronized List<Batch> endBatch(Batch batch, State outcome) {
    List<Batch> ended = outcome == State.CONNECTED ? List.of(batch) : List.of(batch, next);
    if (state == State.CONNECTED && outcome != State.CONNECTED) {
      ended.forEach(each -> each.messages.forEach(lost -> inbox.reportBroken(redirect)));
    }
    ended.forEach(this::release);
    inFlight = null;
    state = outcome;
    if (outcome == State.UNREACHABLE && !closed) {
      next.messages.add(List.of());
      owner.connection().loop().schedule(this::send, RETRY_NANOS);
    } else if (!next.messages.isEmpty()) {
      owner.connection().loop().execute(this::send);
    } else if (closed) {
      target.release();
    }
    return ended;
  }

  /** Completes once the messages so far have been delivered, or the redirect is broken. */
  synchronized CompletableFuture<Boolean> delivered() {
    Batch last = next.messages.isEmpty() ? inFlight : next;
    return last == null || state != State.CONNECTED
        ? CompletableFuture.completedFuture(true)
        : last.ended;
  }

  @Override
  public CompletableFuture<?> fetch() {
    return InvalidationInbox.fetchFromLeaders(owner).thenCompose(fetched -> delivered());
  }

  @Override
  public synchronized boolean isBroken() {
    return state != State.CONNECTED;
  }

  synchronized boolean isUnreachable() {
    return state == State.UNREACHABLE;
  }

  @Override
  public synchronized void close() {
    closed = true;
    inbox.ownRedirects.remove(this);
    if (inFlight == null && next.messages.isEmpty()) {
      target.release();
    }
  }
}
