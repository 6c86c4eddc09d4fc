package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Tracks this node's requests whose clients are blocked in the state machine. They are keyed by
 * waiter name, so that the state machine's effects can be routed back to them.
 *
 * <pre>
 *   applied, no reply yet ─▶ blocked ─┬─ served ─────────▶ the reply
 *                            │  ▲     ├─ withdrawn ──────▶ the timeout reply
 *        withdraw ─▶ WITHDRAW ──┘     ├─ new term ───────▶ NotLeader: definitely not applied
 *                   (resent if lost)  └─ outcome lost ───▶ Unknown
 * </pre>
 *
 * <p>A request to be withdrawn may not have reached the log yet; it is withdrawn as soon as it
 * blocks.
 *
 * <p>Confined to the shard loop, except for {@link #bytes}.
 */
final class BlockedRequests {
  private final Withdrawals withdrawals;
  private final Map<Waiter.Name, Request> blocked = new HashMap<>();

  private final List<Request> deferred = new ArrayList<>();
  private final AtomicLong bytes = new AtomicLong();

  BlockedRequests(Withdrawals withdrawals) {
    this.withdrawals = withdrawals;
  }

  /** Approximate bytes that the blocked clients use on each replica. Thread-safe. */
  long bytes() {
    return bytes.get();
  }

  /**
   * Registers the clients that an applied batch has blocked.
   *
   * @param timedOut whether its clients have already received an unknown outcome and stopped
   *     waiting
   */
  void add(WriteBatch batch, Reply[] replies, boolean timedOut) {
    // Not Request.isLogged: another thread may be sealing a deferred read into the next batch.
    List<BatchItem> items = batch.batch().items();
    int at = 0;
    int position = 0;
    for (BatchSlice slice : batch.slices) {
      for (int i = 0; i < slice.count; i++) {
        Request request = slice.requests[i];
        if (replies[at] instanceof Reply.Waits) {
          Waiter.Name name = new Waiter.Name(batch.index, position);
          if (timedOut) {
            withdraw(name);
          } else {
            add(name, request);
          }
        }
        position += items.get(at++) instanceof BatchItem.LocalRead ? 0 : 1;
      }
    }
  }

  private void add(Waiter.Name name, Request request) {
    blocked.put(name, request);
    request.waiter = name;
    bytes.addAndGet(Waiter.bytes(request.argv()));
    request.onBlocked();
    if (request.withdrawn) {
      withdraw(name);
    }
  }

  @Nullable Request find(Waiter.Name name) {
    return blocked.get(name);
  }

  private @Nullable Request remove(Waiter.Name name) {
    Request request = blocked.remove(name);
    if (request != null) {
      request.waiter = null;
      bytes.addAndGet(-Waiter.bytes(request.argv()));
    }
    return request;
  }

  /** Unblocks the request's client. */
  void withdraw(Request request) {
    Waiter.Name name = request.waiter;
    if (name != null
        && request.equals(blocked.get(name))) { // otherwise it followed its slot to another shard
      withdraw(name);
    }
  }

  private void withdraw(Waiter.Name name) {
    Request request = blocked.get(name);
    withdrawals.add(name, request != null && request.step != null);
  }

  /** Whether {@link #retryWithdrawals} has work to do. Thread-safe. */
  boolean hasQueuedWithdrawals() {
    return withdrawals.hasQueued();
  }

  /**
   * Proposes the lost and the waiting withdrawals. The state machine determines which waiters are
   * still blocked, because a waiter whose client got {@code -TIMEOUT} has no request here.
   */
  void retryWithdrawals(ShardStateMachine machine) {
    withdrawals.flush(machine::isBlocked);
  }

  /** Handles an effect from the state machine. */
  void onEffect(Effect effect) {
    switch (effect) {
      case Effect.Served served -> complete(served.waiter(), served.reply());
      case Effect.Withdrawn withdrawn -> complete(withdrawn.waiter(), withdrawn.reply());
      case Effect.Redirected(Waiter waiter, int slot) -> {
        Request request = find(waiter.name());
        if (request != null) {
          request.setRetryArgs(waiter.condition().retryArgv());
          fail(waiter.name(), new Failure.NotOwned(slot));
        }
      }
      case Effect.Deferred(Waiter waiter) -> defer(waiter);
      case Effect.Dropped dropped -> fail(dropped.waiter(), new Failure.NotLeader(null));
    }
  }

  private void defer(Waiter waiter) {
    Request request = remove(waiter.name());
    if (request != null) {
      request.timeoutReply = waiter.condition().timeoutReply();
      request.chunkedId = 0;
      request.resetLockWait();
      request.setRetryArgs(waiter.condition().retryArgv());
      deferred.add(request);
    }
  }

  /**
   * Removes the requests that the last entry woke but had no budget for, in the order they are to
   * be served.
   */
  List<Request> takeDeferred() {
    List<Request> taken = List.copyOf(deferred);
    deferred.clear();
    return taken;
  }

  private void complete(Waiter.Name name, Reply reply) {
    Request request = remove(name);
    if (request != null) {
      deliver(request, slice -> slice.setOutcome(new Reply[] {reply}, 0), name.index());
    }
  }

  private void fail(Waiter.Name name, Failure reason) {
    Request request = remove(name);
    if (request != null) {
      deliver(request, slice -> slice.setOutcome(reason), 0);
    }
  }

  private static void deliver(Request request, Consumer<BatchSlice> setOutcome, long index) {
    BatchSlice slice = BatchSlice.of(request);
    slice.bytes = 0; // released when the rest of its batch completed
    slice.index = index;
    setOutcome.accept(slice);
    slice.batcher.loop.execute(slice);
  }

  /**
   * Called after a snapshot restore. Fails the requests whose outcome the snapshot does not
   * contain.
   */
  void restored(ShardStateMachine machine) {
    failAll(name -> !machine.isBlocked(name), "the entry was replaced by a snapshot");
  }

  /** Fails all blocked requests because their outcome was not learned in time. */
  void failAllUnknown() {
    failAll(
        name -> true, "this node is no longer the leader and has no contact with the new leader");
  }

  /** Fails all blocked requests because the replica is closing. */
  void close() {
    failAll(name -> true, "the node is shutting down");
  }

  private void failAll(Predicate<Waiter.Name> filter, String reason) {
    for (Waiter.Name name : List.copyOf(blocked.keySet())) {
      if (filter.test(name)) {
        fail(name, new Failure.Unknown(reason));
      }
    }
  }
}
