package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.apply.OpenTransactions.CommitRecord;
import io.flotilla.statemachine.apply.OpenTransactions.Holder;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.KeyTimes;
import io.flotilla.statemachine.transactions.OpenTransaction;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.StepResult.Refusal;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A shard's side of transactions across shards: applies their logged steps, and passes the others
 * to a {@link TransactionEvaluator}.
 *
 * <p>Confined to the shard loop.
 */
public final class TransactionParticipant {
  /** The work of checking, locking and later unlocking one key. */
  private static final int KEY_STEPS = 64;

  private static final byte[] EXISTS = Ascii.bytes("EXISTS");

  private final CommandExecutor executor;
  private final BlockingService blocking;
  private final SlotMoves moves;
  private final ReservedGrowth reserved = new ReservedGrowth();
  private final TransactionEvaluator evaluator;
  private final ListingStamps stamps;
  private ShardState state;

  TransactionParticipant(
      CommandExecutor executor, BlockingService blocking, SlotMoves moves, ShardState state) {
    this.executor = executor;
    this.blocking = blocking;
    this.moves = moves;
    this.evaluator = new TransactionEvaluator(executor, reserved, state);
    this.stamps = new ListingStamps(executor.locks(), state);
    this.state = state;
  }

  /** Switches to this state. */
  void rebind(ShardState newState) {
    state = newState;
    evaluator.rebind(state);
    stamps.rebind(state);
  }

  /** The source of the stamps that show whether a listing has part of a transaction. */
  public ListingStamps stamps() {
    return stamps;
  }

  /** The transactions that hold locks or have a commit record on this shard. */
  public List<OpenTransaction> open() {
    return state.transactions.describe(state.index);
  }

  /** Whether {@link #open} is not empty. */
  public boolean hasOpen() {
    return !state.transactions.isEmpty() || !state.transactions.records().isEmpty();
  }

  /** The memory of locks, records and copies, given the padding of an array. */
  public long bytes(LongUnaryOperator paddingOfArray) {
    return evaluator.copyBytes()
        + state.transactions.bytes()
        + state.transactions.paddingBytes(paddingOfArray);
  }

  /** The memory that the keyspace for copies keeps while it has none. */
  public long scratchBytes() {
    return evaluator.scratchBytes();
  }

  /** Sets the memory of locks, records and copies above which evaluations are refused. */
  public void limitMemory(long bytes) {
    evaluator.limitMemory(bytes);
  }

  /**
   * Sets the size of one transaction's writes above which its evaluation fails. A COMMIT that this
   * leader cannot accept would leave the keys locked.
   */
  public void limitEffects(LongSupplier bytes) {
    evaluator.limitEffects(bytes);
  }

  /** Sets the source of each evaluation's budget, which must deduct {@link #reservedBytes}. */
  public void limitGrowth(Supplier<EntryBudget> budgets) {
    reserved.limit(budgets);
  }

  /** The data that the transactions evaluated on this replica will add if they commit. */
  public long reservedBytes() {
    return reserved.bytes();
  }

  /** Copies a key of this replica for a prediction; returns null if that would be expensive. */
  public @Nullable KeyCopy copy(DatabaseKey key) {
    state.databases().beginRead(state.replicatedTimeMillis, state.replicatedTimeMillis);
    return KeyCopy.of(state.databases(), key);
  }

  /** Runs a step that is not logged. Returns {@link Reply#DEFERRED} if it must wait for a lock. */
  Reply read(byte[][] argv, long nowMillis, long limitBytes) {
    executor.lastRead().clear();
    return switch (StepCodec.decode(argv)) {
      case TransactionStep.Evaluate evaluate -> evaluator.evaluate(evaluate, nowMillis, limitBytes);
      case TransactionStep.KeepAlive alive -> {
        alive.ids().forEach(this::keepAlive);
        yield Reply.OK;
      }
      default -> RedisErrors.SYNTAX;
    };
  }

  private void keepAlive(TransactionId id) {
    Holder holder = state.transactions.holder(id);
    CommitRecord record = state.transactions.record(id);
    if (holder != null) {
      holder.activity++;
    } else if (record != null) {
      record.activity++;
    }
  }

  /**
   * Applies a logged step as the executor's current item.
   *
   * @param name its name if it blocks
   * @return {@link Reply#DEFERRED} for a LOCK that must wait, which has then changed nothing
   */
  Reply apply(BatchItem.Single item, Waiter.Name name) {
    executor.meter().worked(KEY_STEPS + (long) item.argv()[1].length / Meter.BYTES_PER_STEP);
    return switch (StepCodec.decode(item.argv())) {
      case TransactionStep.Lock lock -> lock(lock, item.overLimit());
      case TransactionStep.Decide decide ->
          recordsSteps()
              ? state.archive.inStep(decide.id(), true, () -> decide(decide))
              : decide(decide);
      case TransactionStep.Commit commit ->
          recordsSteps()
              ? state.archive.inStep(commit.id(), false, () -> commit(commit))
              : commit(commit);
      case TransactionStep.Abort abort -> finish(abort.id(), Effects.NONE);
      case TransactionStep.Resolve resolve -> resolve(resolve);
      case TransactionStep.Forget forget -> {
        forget.ids().forEach(state.transactions::forget);
        stamps.applied(forget.after());
        yield Reply.OK;
      }
      case TransactionStep.Await await -> await(await, name);
      case TransactionStep.Evaluate evaluate -> RedisErrors.SYNTAX;
      case TransactionStep.KeepAlive alive -> RedisErrors.SYNTAX;
    };
  }

  private Reply lock(TransactionStep.Lock lock, boolean overLimit) {
    executor.meter().worked((long) KEY_STEPS * lock.keys().size());
    if (!serves(lock.keys()) || (lock.databases() != 0 && !state.moving.inCutOver().isEmpty())) {
      return Refusal.NOT_SERVED.toReply();
    }
    charge(lock.databases() != 0 ? state.transactions.holders().size() : 0);
    if (state.transactions.conflict(lock) != null) {
      return lock.waits() && !executor.locks().mustYield(lock)
          ? Reply.DEFERRED
          : Refusal.CONFLICT.toReply();
    }
    if (lock.avoidsBlockedClients()
        && lock.keys().stream().anyMatch(state.blocked.waiters::isAwaited)) {
      return Refusal.CONFLICT.toReply();
    }
    Databases databases = state.databases();
    lock.keys().forEach(key -> removeIfDue(key, lock.id()));
    for (BatchItem.Watched watched : lock.watched()) {
      if (!databases
          .watchTokens()
          .isUnchanged(watched.database(), watched.key(), watched.version())) {
        return Refusal.WATCH_FAILED.toReply();
      }
    }
    Holder holder =
        state.transactions.lock(
            lock.id(),
            state.replicatedTimeMillis,
            state.settings.values(),
            lock.keys(),
            lock.databases());
    holder.activity++;
    executor.changes().locked(lock.id());
    holder.lastLock = reserved.atLock(executor.meter().limits(), databases.bytes());
    return new StepResult.Locked(
            holder.timeMillis,
            overLimit,
            lock.databases() != 0 ? state.ownership.servedCount() : 0,
            state.featureLevel >= FeatureLevel.TRANSACTION_TIME ? timesOf(lock) : null,
            awaitedAmong(lock.keys()))
        .toReply();
  }

  private List<Integer> awaitedAmong(List<DatabaseKey> keys) {
    return state.blocked.waiters.isEmpty()
        ? List.of()
        : IntStream.range(0, keys.size())
            .filter(i -> state.blocked.waiters.isAwaited(keys.get(i)))
            .boxed()
            .toList();
  }

  private KeyTimes timesOf(TransactionStep.Lock lock) {
    Databases databases = state.databases();
    long lastChange = lock.databases() != 0 ? state.version() : 0;
    long lastDeletion = 0;
    long expiresAt = Long.MAX_VALUE;
    long watchedExpiresAt = Long.MAX_VALUE;
    for (DatabaseKey each : lock.keys()) {
      Keyspace keyspace = databases.at(each.database());
      long change = keyspace.lastPossibleChange(each.key());
      lastChange = Math.max(lastChange, change);
      lastDeletion = Math.max(lastDeletion, change < 0 ? keyspace.versionOf(each.key()) : 0);
      expiresAt = Math.min(expiresAt, keyspace.dueMillis(each.key()));
    }
    for (BatchItem.Watched each : lock.watched()) {
      watchedExpiresAt =
          Math.min(watchedExpiresAt, databases.at(each.database()).dueMillis(each.key()));
    }
    return new KeyTimes(
        state.replicatedTimeMillis,
        state.version(),
        lastChange,
        lastDeletion,
        expiresAt,
        watchedExpiresAt);
  }

  private void removeIfDue(DatabaseKey key, TransactionId id) {
    if (state.transactions.holderOf(key) != null) {
      return;
    }
    state.databases().at(key.database()).removeIfDue(key.key());
    if (moves.isExporting() && state.transactions.holder(id) != null) {
      moves.expireAtDestination(key); // The effects will have the time of the first LOCK.
    }
  }

  /** A shard without slots may be removed at any time, so it must not become a home. */
  private boolean serves(List<DatabaseKey> keys) {
    return state.isInitialized()
        && (!keys.isEmpty() || state.ownership.servedCount() > 0)
        && keys.stream().allMatch(key -> state.ownership.owns(key.owningSlot()));
  }

  private Reply decide(TransactionStep.Decide decide) {
    TransactionId id = decide.id();
    Senders.Sender sender = state.senders.find(id.sender());
    if (state.transactions.holder(id) == null || sender == null || id.counter() <= sender.fence) {
      finish(id, Effects.NONE);
      return Refusal.LOCKS_LOST.toReply();
    }
    if (!decide.others().isEmpty()) {
      stamps.applied(decide.after());
      state.transactions.addRecord(
          id, new CommitRecord(state.replicatedTimeMillis, decide.others()));
    }
    if (recordsSteps()) {
      for (Effects effects : decide.others().values()) {
        charge(effects.forEachName(this::recordFlush));
      }
    }
    List<ShardId> others = new ArrayList<>(decide.others().keySet());
    others.removeIf(other -> decide.others().getOrDefault(other, Effects.NONE).isEmpty());
    executor.changes().beginPart(id, others);
    Reply reply = finish(id, decide.own());
    executor.changes().endPart();
    return reply;
  }

  private Reply commit(TransactionStep.Commit commit) {
    if (state.transactions.holder(commit.id()) != null && !commit.effects().isEmpty()) {
      stamps.applied(commit.after());
      executor.changes().beginPart(commit.id(), List.of());
    }
    Reply reply = finish(commit.id(), commit.effects());
    executor.changes().endPart();
    return reply;
  }

  private boolean recordsSteps() {
    return state.archive.isOn() && state.featureLevel >= FeatureLevel.UNNAMED_KEYS;
  }

  /** A recovery undoes another shard's flush only if it also stops before the decision. */
  private void recordFlush(byte[] command, int database) {
    state.archive.written(
        command, database, state.index, state.replicatedTimeMillis, state.databases().undoRecord());
  }

  /** Charges the examination of this many holders or arguments, each in constant time. */
  private void charge(long examined) {
    if (state.featureLevel >= FeatureLevel.METERED_STEPS) {
      executor.meter().worked(examined);
    }
  }

  private Reply finish(TransactionId id, Effects effects) {
    Holder holder = state.transactions.holder(id);
    if (holder == null) {
      return Reply.OK;
    }
    evaluator.discard(id); // before the replay allocates the same data again
    if (!effects.isEmpty()) {
      if (moves.isExporting() && !holder.settings.equals(state.settings.values())) {
        moves.rebind(state); // The destination would replay the effects with other encoding limits.
      }
      new EffectReplay(executor, state, holder).run(effects);
    }
    state.transactions.unlock(holder);
    return Reply.OK;
  }

  /** The fence also rejects a DECIDE whose LOCK has not arrived yet. */
  private Reply resolve(TransactionStep.Resolve resolve) {
    TransactionId id = resolve.id();
    CommitRecord record = state.transactions.record(id);
    if (record != null) {
      return Reply.bulk(record.effects.getOrDefault(resolve.participant(), Effects.NONE).bytes());
    }
    Senders.Sender sender = state.senders.find(id.sender());
    if (sender != null) {
      sender.fence = Math.max(sender.fence, id.counter());
    }
    finish(id, Effects.NONE);
    return Reply.NIL;
  }

  private Reply await(TransactionStep.Await await, Waiter.Name name) {
    List<DatabaseKey> keys = await.keys();
    executor.meter().worked((long) KEY_STEPS * keys.size());
    if (!serves(keys)) {
      return Refusal.NOT_SERVED.toReply();
    }
    boolean streams = await.type().equals(DataType.STREAM);
    Databases databases = state.databases();
    // A read does not remove an expired key, which may be locked.
    databases.beginRead(state.replicatedTimeMillis, state.replicatedTimeMillis);
    boolean ready = false;
    for (int i = 0; i < keys.size() && !ready; i++) {
      Keyspace keyspace = databases.at(keys.get(i).database());
      byte[] key = keys.get(i).key();
      ready =
          streams
              ? TransactionEvaluator.streamPosition(keyspace, key, executor.meter())
                  != await.positions().get(i)
              : await.type().equals(keyspace.typeOf(key));
    }
    databases.beginWrite(state.replicatedTimeMillis, state.version());
    if (ready) {
      return Reply.OK;
    }
    List<byte[]> names = keys.stream().map(DatabaseKey::key).toList();
    byte[][] onWakeUp = {EXISTS, names.getFirst()}; // Any reply ends the wait.
    blocking.add(
        name,
        new BlockingCondition(await.type(), streams, names, onWakeUp, Reply.NIL_ARRAY),
        Scope.plain(keys.getFirst().database(), false));
    return new Reply.Waits();
  }
}
