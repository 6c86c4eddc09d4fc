package io.flotilla.node.proposal;

import io.flotilla.statemachine.apply.Effects.Effect;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.Item;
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
 * The requests of this node whose clients wait in the machine: by the machine's names for them, so
 * that what it decides finds its way back.
 *
 * <pre>
 *   applied, no reply yet ─▶ waits ─┬─ served ─────────────▶ the reply
 *                            │  ▲   ├─ withdrawn ──────────▶ the reply of a time that is over
 *        withdraw ─▶ WITHDRAW ──┘   ├─ another term ───────▶ NotLeader: certainly not done
 *                   (again if lost) └─ no longer learnt ───▶ Unknown
 * </pre>
 *
 * <p>A request that is to be withdrawn may still be on its way into the log; it is withdrawn as
 * soon as it waits.
 *
 * <p>Threads: the shard's loop, but for {@link #bytes}.
 */
final class WaitingRequests {
  private final Consumer<ControlProposal> proposer;
  private final Map<Waiter.Name, Request> waiting = new HashMap<>();

  /** Whose withdrawal did not reach the log. */
  private final List<Waiter.Name> again = new ArrayList<>();

  private final List<Request> deferred = new ArrayList<>();
  private final AtomicLong bytes = new AtomicLong();

  WaitingRequests(Consumer<ControlProposal> proposer) {
    this.proposer = proposer;
  }

  /** About how many bytes those who wait take on each replica. Any thread. */
  long bytes() {
    return bytes.get();
  }

  /**
   * A batch was applied that let clients wait.
   *
   * @param told whether its clients have been told that the outcome is unknown, and wait no more
   */
  void add(WriteBatch batch, Reply[] replies, boolean told) {
    // Not Request.isLogged: another thread may be sealing a deferred read into the next batch.
    List<Item> items = batch.batch().items();
    int at = 0;
    int place = 0;
    for (BatchSlice share : batch.shares) {
      for (int i = 0; i < share.count; i++) {
        Request request = share.requests[i];
        if (replies[at] instanceof Reply.Waits) {
          Waiter.Name name = new Waiter.Name(batch.index, place);
          if (told) {
            withdraw(name);
          } else {
            add(name, request);
          }
        }
        place += items.get(at++) instanceof Item.LocalRead ? 0 : 1;
      }
    }
  }

  private void add(Waiter.Name name, Request request) {
    waiting.put(name, request);
    request.waiter = name;
    bytes.addAndGet(Waiter.bytes(request.argv()));
    if (request.withdrawn) {
      withdraw(name);
    }
  }

  @Nullable Request find(Waiter.Name name) {
    return waiting.get(name);
  }

  private @Nullable Request remove(Waiter.Name name) {
    Request request = waiting.remove(name);
    if (request != null) {
      request.waiter = null;
      bytes.addAndGet(-Waiter.bytes(request.argv()));
    }
    return request;
  }

  /** The client is not to wait any longer. */
  void withdraw(Request request) {
    Waiter.Name name = request.waiter;
    if (name != null
        && request.equals(waiting.get(name))) { // else it has followed its slot to another shard
      withdraw(name);
    }
  }

  private void withdraw(Waiter.Name name) {
    proposer.accept(new Withdrawal(name));
  }

  private final class Withdrawal extends ControlProposal {
    private final Waiter.Name name;

    Withdrawal(Waiter.Name name) {
      this.name = name;
    }

    @Override
    Entry make(long stampMillis) {
      return new Entry.Withdraw(stampMillis, name);
    }

    /** What it has brought about comes as an effect. */
    @Override
    void applied(LogPosition position) {}

    /** A new term takes all waiters away; if this one goes on, it must be said again. */
    @Override
    void failed(Failure why) {
      synchronized (again) {
        again.add(name);
      }
    }
  }

  /** Whether {@link #tryAgain} has something to do. Any thread. */
  boolean hasLostWithdrawals() {
    synchronized (again) {
      return !again.isEmpty();
    }
  }

  /**
   * Proposes the lost withdrawals again. The machine decides who still waits: a waiter whose client
   * got {@code -TIMEOUT} has no request here.
   */
  void tryAgain(ShardMachine machine) {
    List<Waiter.Name> lost;
    synchronized (again) {
      lost = List.copyOf(again);
      again.clear();
    }
    for (Waiter.Name name : lost) {
      if (machine.isWaiting(name)) {
        withdraw(name);
      }
    }
  }

  /** What the machine has decided. */
  void happened(Effect effect) {
    switch (effect) {
      case Effect.Served served -> answer(served.waiter(), served.reply());
      case Effect.Withdrawn withdrawn -> answer(withdrawn.waiter(), withdrawn.reply());
      case Effect.SentAway(Waiter waiter, int slot) -> {
        Request request = find(waiter.name());
        if (request != null) {
          request.askAgain(waiter.awaited().again());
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
      request.timeoutReply = waiter.awaited().otherwise();
      request.parcel = 0;
      request.askAgain(waiter.awaited().again());
      deferred.add(request);
    }
  }

  /** The requests that the last entry woke but had no budget for, in the order of their turns. */
  List<Request> takeDeferred() {
    List<Request> taken = List.copyOf(deferred);
    deferred.clear();
    return taken;
  }

  private void answer(Waiter.Name name, Reply reply) {
    Request request = remove(name);
    if (request != null) {
      goBack(request, share -> share.settle(new Reply[] {reply}, 0), name.index());
    }
  }

  private void fail(Waiter.Name name, Failure why) {
    Request request = remove(name);
    if (request != null) {
      goBack(request, share -> share.settle(why), 0);
    }
  }

  private static void goBack(Request request, Consumer<BatchSlice> settle, long index) {
    BatchSlice share = BatchSlice.of(request);
    share.bytes = 0; // they were released when the others of its batch went back
    share.index = index;
    settle.accept(share);
    share.lane.loop.execute(share);
  }

  /** The machine was restored from a snapshot: what became of some is not in it. */
  void restored(ShardMachine machine) {
    failAll(name -> !machine.isWaiting(name), "a snapshot took the place of the entry");
  }

  /** What became of those who wait was not learnt in time. */
  void giveUp() {
    failAll(name -> true, "this node no longer leads, and has not heard from the next leader");
  }

  /** The replica closes. */
  void close() {
    failAll(name -> true, "the node closes");
  }

  private void failAll(Predicate<Waiter.Name> which, String why) {
    for (Waiter.Name name : List.copyOf(waiting.keySet())) {
      if (which.test(name)) {
        fail(name, new Failure.Unknown(why));
      }
    }
  }
}
