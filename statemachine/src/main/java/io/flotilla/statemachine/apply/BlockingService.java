package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.blocking.Waiter.Name;
import io.flotilla.statemachine.blocking.Waiters;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.command.SharedStreamReplies;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.KeyChangeListener;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;

/**
 * Blocks clients on keys, and serves them within the entry that makes a key ready.
 *
 * <pre>
 *   BLPOP finds nothing ─▶ blocked ─┬─ a command writes its key and ends ─▶ runs again: served or still blocked
 *                                   ├─ WITHDRAW: timeout or disconnect ─▶ unblocked
 *                                   └─ first entry of a new term ─▶ dropped
 * </pre>
 *
 * <p><b>Order.</b> After each command, transaction or script, the keys that it touched are checked
 * in the order of the changes; for each key, the oldest waiter is served first. Keys that a served
 * command touches (BLMOVE's destination) are checked the same way, until no key is ready. A waiter
 * that finds nothing keeps its position. From feature level 3 the same happens at the end of every
 * entry.
 *
 * <p><b>Locks.</b> A waiter that needs a locked key is deferred when it is woken. The effects of a
 * transaction across shards wake waiters like any write, after its keys are unlocked.
 *
 * <p><b>Terms.</b> Only the node that proposed a waiter is connected to its client, and it can
 * withdraw the waiter only as the leader of that term. A new term therefore starts without waiters:
 * the clients are redirected to the new leader and retry. By then it is known whether an earlier
 * push served one of them, so no element goes to a client that was asked to retry.
 */
final class BlockingService {
  private final CommandExecutor executor;
  private final BlockedClientEffects effects;
  private final Deduplicator deduplicator;
  private final long seed;
  private ShardState state;

  BlockingService(
      CommandExecutor executor,
      BlockedClientEffects effects,
      Deduplicator deduplicator,
      long seed,
      ShardState state) {
    this.executor = executor;
    this.effects = effects;
    this.deduplicator = deduplicator;
    this.seed = seed;
    this.state = state;
  }

  /** Switches to this state. */
  void rebind(ShardState newState) {
    state = newState;
    updateListener();
  }

  private Waiters waiters() {
    return state.blocked.waiters;
  }

  /** Listens for key changes only while a client is blocked. */
  private void updateListener() {
    state.databases().changeListener(waiters().isEmpty() ? null : new ChangeListener(waiters()));
  }

  private record ChangeListener(Waiters waiters) implements KeyChangeListener {
    @Override
    public void touched(int database, byte[] key) {
      waiters.touched(new DatabaseKey(database, key));
    }

    @Override
    public void cleared(int database, int slot) {
      waiters.cleared(database, slot);
    }

    @Override
    public long replaced(int database) {
      return waiters.replaced(database);
    }
  }

  /** Blocks the client whose command has just run. */
  void add(Name name, BlockingCondition condition, Scope scope) {
    boolean first = waiters().isEmpty();
    waiters().add(new Waiter(name, condition, scope));
    if (first) {
      updateListener();
    }
  }

  /** Keys of the waiters whose retry time has come, at most this many. */
  List<DatabaseKey> dueForRetry(long nowMillis, int limit) {
    return waiters().retryTimes().due(nowMillis, limit, this::isServed);
  }

  /** From feature level 3, a sweep makes its keys ready even if they have not expired. */
  void swept(DatabaseKey key) {
    if (state.featureLevel >= FeatureLevel.REDIS_8 && !waiters().isEmpty() && isServed(key)) {
      waiters().touched(key);
    }
  }

  /**
   * The waiters of a frozen slot stay blocked until its move has ended, and those of a locked key
   * until it is unlocked.
   */
  private boolean isServed(DatabaseKey key) {
    return state.ownership.owns(key.owningSlot()) && !executor.locks().isLocked(key);
  }

  /** Serves the clients that wait for ready keys, until no key is ready. */
  void serve() {
    Waiters waiters = waiters();
    if (!waiters.hasReady()) {
      return;
    }
    SharedStreamReplies sharedReplies = new SharedStreamReplies();
    executor.sharedStreamReplies(sharedReplies);
    for (DatabaseKey key = waiters.nextReady(); key != null; key = waiters.nextReady()) {
      serve(key, sharedReplies);
    }
    executor.sharedStreamReplies(null);
    if (waiters.isEmpty()) {
      updateListener();
    }
  }

  /**
   * One element for a thousand idle workers costs one attempt, because the key is gone after the
   * first.
   */
  private void serve(DatabaseKey key, SharedStreamReplies sharedReplies) {
    Name last = null;
    while (true) {
      // A locked key is ready only if the LOCK step has removed it because it had expired.
      Value value =
          executor.locks().isLocked(key)
              ? null
              : state.databases().at(key.database()).inspect(key.key());
      Waiter waiter = waiters().next(key, last, value);
      if (waiter == null) {
        return;
      }
      tryServe(waiter, sharedReplies);
      last = waiter.name();
    }
  }

  private void tryServe(Waiter waiter, SharedStreamReplies sharedReplies) {
    Name name = waiter.name();
    boolean overBudget = executor.areWaitersExhausted();
    Reply reply = SharedStreamReplies.DEFER;
    if ((!overBudget || mayShare(waiter.condition())) && !executor.locks().mustWait(waiter)) {
      sharedReplies.beginReader(waiter.scope().database(), overBudget);
      // A forwarded waiter may share the reply that an earlier waiter has built.
      boolean keepsReply = state.senders.hasWaiters();
      // The command was authorized before it blocked, and a waiter does not store permissions.
      executor.begin(
          Permissions.ALL,
          waiter.scope(),
          keepsReply,
          state.senders.maxReplyBytesOf(name),
          /* transaction= */ false,
          DeterministicRandom.seed(seed, name.index(), name.position()));
      byte[][] retryArgv = waiter.condition().retryArgv();
      reply = sharedReplies.endReader(executor.call(executor.find(retryArgv), retryArgv));
      executor.endWaiter();
    }
    if (SharedStreamReplies.DEFER.equals(reply)) {
      waiters().remove(name);
      ended(waiter, new Effect.Deferred(waiter));
      return;
    }
    executor.observer().waiterEnded(name, reply);
    if (reply instanceof Reply.Waits) {
      // The waiter keeps its position, and only its retry time can have changed.
      waiters().retryTimes().set(waiter, executor.blockingCondition().retryAtMillis());
    } else {
      waiters().remove(name);
      ended(waiter, new Effect.Served(name, reply));
    }
  }

  /**
   * Whether serving a waiter may cost as little as deferring it: see {@link SharedStreamReplies}.
   */
  private static boolean mayShare(BlockingCondition condition) {
    return condition.type().equals(DataType.STREAM)
        && condition.keys().size() <= SharedStreamReplies.MAX_CHEAP_COUNT;
  }

  private void ended(Waiter waiter, Effect effect) {
    effects.add(deduplicator.waitEnded(waiter, effect));
  }

  /** Unblocks a client if it is still blocked. */
  void withdraw(Name name) {
    Waiter waiter = waiters().remove(name);
    if (waiter != null) {
      ended(waiter, new Effect.Withdrawn(name, waiter.condition().timeoutReply()));
      if (waiters().isEmpty()) {
        updateListener();
      }
    }
  }

  /** Redirects the clients blocked on a key that has moved away with these slots. */
  void redirect(SlotSet slots) {
    for (Waiter waiter : List.copyOf(waiters().all())) {
      OptionalInt moved =
          waiter.keys().stream().mapToInt(DatabaseKey::owningSlot).filter(slots::has).findFirst();
      if (moved.isPresent()) {
        waiters().remove(waiter.name());
        ended(waiter, new Effect.Redirected(waiter, moved.getAsInt()));
      }
    }
    updateListener();
  }

  /** Drops all blocked clients when a new term starts. */
  void dropAll() {
    List<Waiter> all = new ArrayList<>(waiters().all());
    for (Waiter waiter : all) {
      waiters().remove(waiter.name());
      ended(waiter, new Effect.Dropped(waiter.name()));
    }
    if (!all.isEmpty()) {
      updateListener();
    }
  }
}
