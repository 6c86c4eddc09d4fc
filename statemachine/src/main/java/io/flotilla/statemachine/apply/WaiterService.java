package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.apply.Effects.Effect;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.blocking.Waiter.Name;
import io.flotilla.statemachine.blocking.Waiters;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Dice;
import io.flotilla.statemachine.command.FanOut;
import io.flotilla.statemachine.command.Wait;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.Touches;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/**
 * Lets clients wait for keys, and serves them within the entry that brings what they wait for.
 *
 * <pre>
 *   BLPOP finds nothing ─▶ waits ─┬─ a command stores at its key, and ends ─▶ runs again: served, or waits on
 *                                 ├─ WITHDRAW: its time is over, or the client has gone ─▶ told so
 *                                 └─ the first entry of another term ─▶ dropped
 * </pre>
 *
 * <p><b>Order.</b> Behind each command, transaction or script, the keys that it has touched are
 * looked at in the order of the changes; at each of them the oldest waiter is served first. What a
 * served command touches (BLMOVE's target) is looked at likewise, until nothing is ready. Who finds
 * nothing keeps his place. From feature level 3 the same happens at the end of every entry.
 *
 * <p><b>Terms.</b> Only the node that proposed a waiter has its client, and only as the leader of
 * that term can it take the waiter back. So a new term begins without waiters: the clients are sent
 * to the new leader and ask again. Whether the push before it still served one of them is known by
 * then, so no element is given to somebody who has been told to ask again.
 */
final class WaiterService {
  private final Execution execution;
  private final Effects effects;
  private final long seed;
  private ShardState state;

  WaiterService(Execution execution, Effects effects, long seed, ShardState state) {
    this.execution = execution;
    this.effects = effects;
    this.seed = seed;
    this.state = state;
  }

  /** Goes on with this state. */
  void renew(ShardState newState) {
    state = newState;
    listen();
  }

  private Waiters waiters() {
    return state.waiting.waiters;
  }

  private Keyspace keyspace() {
    return state.databases().at(Databases.FIRST);
  }

  /** Writes are heard only while somebody waits. */
  private void listen() {
    keyspace().touches(waiters().isEmpty() ? null : new Heard(waiters()));
  }

  private record Heard(Waiters waiters) implements Touches {
    @Override
    public void touched(byte[] key) {
      waiters.touched(key);
    }

    @Override
    public void cleared(int slot) {
      waiters.cleared(slot);
    }
  }

  /** A client waits from now on. */
  void add(Name name, Wait wait) {
    boolean first = waiters().isEmpty();
    waiters().add(new Waiter(name, wait));
    if (first) {
      listen();
    }
  }

  /** Serves the clients that wait for ready keys, until no key is ready. */
  void serve() {
    Waiters waiters = waiters();
    if (!waiters.hasReady()) {
      return;
    }
    FanOut fanOut = new FanOut();
    execution.fanOut(fanOut);
    for (byte[] key = waiters.nextReady(); key != null; key = waiters.nextReady()) {
      serve(key, fanOut);
    }
    execution.fanOut(null);
    if (waiters.isEmpty()) {
      listen();
    }
  }

  /** One element for a thousand idle workers costs one look: the key has gone after the first. */
  private void serve(byte[] key, FanOut fanOut) {
    Name last = null;
    while (true) {
      Waiter waiter = waiters().next(key, last, keyspace().inspect(key));
      if (waiter == null) {
        return;
      }
      look(waiter, fanOut);
      last = waiter.name();
    }
  }

  private void look(Waiter waiter, FanOut fanOut) {
    Name name = waiter.name();
    boolean overBudget = execution.areWaitersExhausted();
    Reply reply = FanOut.DEFER;
    if (!overBudget || mayShare(waiter.awaited())) {
      fanOut.beginReader(overBudget);
      execution.begin(false, Dice.seed(seed, name.index(), name.place()));
      byte[][] again = waiter.awaited().again();
      reply = fanOut.endReader(execution.call(execution.find(again), again));
      execution.endWaiter();
    }
    if (FanOut.DEFER.equals(reply)) {
      waiters().remove(name);
      effects.add(new Effect.Deferred(waiter));
      return;
    }
    execution.observer().waiterEnded(name, reply);
    if (reply instanceof Reply.Waits) {
      execution.awaited(); // the same as before: it keeps its place
    } else {
      waiters().remove(name);
      effects.add(new Effect.Served(name, reply));
    }
  }

  /** Whether serving a waiter may cost as little as deferring it: see {@link FanOut}. */
  private static boolean mayShare(Wait wait) {
    return wait.type().equals(DataType.STREAM) && wait.keys().size() <= FanOut.MAX_CHEAP_COUNT;
  }

  /** A client does not wait any more, if it still does. */
  void withdraw(Name name) {
    Waiter waiter = waiters().remove(name);
    if (waiter != null) {
      effects.add(new Effect.Withdrawn(name, waiter.awaited().otherwise()));
      if (waiters().isEmpty()) {
        listen();
      }
    }
  }

  /** Slots have moved away: who waits for their keys must ask there. */
  void sendAway(SlotSet slots) {
    for (Waiter waiter : List.copyOf(waiters().all())) {
      int slot = HashSlot.of(waiter.awaited().keys().getFirst());
      if (slots.has(slot)) {
        waiters().remove(waiter.name());
        effects.add(new Effect.SentAway(waiter, slot));
      }
    }
    listen();
  }

  /** Another term begins. */
  void drop() {
    List<Waiter> all = new ArrayList<>(waiters().all());
    for (Waiter waiter : all) {
      waiters().remove(waiter.name());
      effects.add(new Effect.Dropped(waiter.name()));
    }
    if (!all.isEmpty()) {
      listen();
    }
  }
}
