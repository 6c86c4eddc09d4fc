package io.flotilla.statemachine.coordinator;

import static io.flotilla.statemachine.coordinator.AttemptMemory.OPERATION_BYTES;
import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.coordinator.AttemptFailed.Cause;
import io.flotilla.statemachine.coordinator.Participant.Queued;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.statemachine.settings.MigrationFence;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One attempt of a request: its rounds of locks and evaluations, and its commit or abort.
 *
 * <p>Operations are queued until a reply is needed. A round then sends all that are queued,
 * together with the locks that are still missing, so a request whose calls are independent takes
 * one round.
 */
final class Attempt implements AutoCloseable {
  /** How the attempt isolates itself. */
  enum Mode {
    /** Reads without locks, and validates the keys' versions afterward. */
    READ,
    /** The same, but it waits for the locks of others. */
    WAITING_READ,
    /** Locks all shards at once, and does not wait. */
    PARALLEL,
    /** Locks one shard after another in the order of their IDs, and waits. */
    ORDERED;

    boolean locks() {
      return this == PARALLEL || this == ORDERED;
    }
  }

  final TransactionTime time;
  final AwaitedKeys awaited = new AwaitedKeys();

  /** For TIME. All executions get the same, so that they name the same keys. */
  final long microsOfMilli;

  private final Shards shards;
  private final CoordinatedRequest request;
  private final Footprint footprint;
  private final Mode mode;

  /** See {@link TransactionStep.Lock#yields}. */
  private final boolean yields;

  private final Placement placement;
  private final SortedMap<ShardId, Participant> participants = new TreeMap<>();
  private final Participant home;
  private final StepResults results;
  private final CommitProtocol protocol;
  private final AttemptMemory memory;

  /** Null if it locks. */
  private final @Nullable UnlockedReads reads;

  /** The work that leaders have done for each item in the current execution. */
  private final long[] steps;

  /** Effects on the home that use no key, and so need no evaluation. */
  private final List<Operation.Call> homeEffects = new ArrayList<>();

  private @Nullable TransactionId id;

  /** Set during an execution that predicts replies. */
  @Nullable Predictor predictor;

  /** The position of the current item. */
  private int item;

  /** The shards whose keys the current item has used. */
  private final Set<Participant> usedByItem = new LinkedHashSet<>();

  /** Whether the current item has made a call that a shard would have redirected. */
  private boolean itemNeedsCoordinator;

  /** Whether a queued call has a reply that is yet to be counted. */
  private boolean awaitsReply;

  private boolean overLimit;
  private boolean mispredicted;
  private int rounds;

  /**
   * Starts an attempt.
   *
   * @param busyShard the shard at which a read without locks has found a change
   */
  Attempt(
      Shards shards,
      CoordinatedRequest request,
      Footprint footprint,
      Mode mode,
      boolean yields,
      @Nullable ShardId busyShard) {
    this.yields = yields;
    this.shards = shards;
    this.request = request;
    this.footprint = footprint;
    this.mode = mode;
    this.placement = shards.placement();
    this.time = new TransactionTime(placement.featureLevel());
    this.microsOfMilli = shards.timeMicros() % 1000;
    CoordinatedRequest.Item first = request.items().getFirst();
    this.home =
        ownerOf(
            footprint.keys.isEmpty()
                ? Databases.anchorSlot(first.scope().database())
                : footprint.keys.getFirst().owningSlot());
    this.results = new StepResults(shards);
    this.protocol = new CommitProtocol(shards, home, participants.values(), time);
    this.memory = new AttemptMemory(shards, results);
    this.reads = mode.locks() ? null : new UnlockedReads(shards, results, busyShard);
    this.steps = new long[request.items().size()];
    if (mode.locks()) {
      home.needsLock = true;
      useKnownKeys();
      lockDatabases();
    }
    // A group checks each member's conditions separately; see checkWatched.
    List<BatchItem.Watched> watched =
        request.isGroup() ? List.of() : Footprint.watchedBy(first.item());
    for (int i = 0; i < watched.size(); i++) {
      Participant owner =
          ownerOf(Databases.owningSlot(watched.get(i).database(), watched.get(i).key()));
      if (!owner.shard.equals(request.watchShards().get(i))) {
        throw new AttemptFailed(
            new Cause.WatchFailed()); // Versions are not comparable between shards.
      }
      owner.watched.add(watched.get(i));
    }
  }

  Placement placement() {
    return placement;
  }

  /** The work that leaders have done for an item in the current execution. */
  long stepsOf(int position) {
    return steps[position];
  }

  int rounds() {
    return rounds;
  }

  /** Whether the leader of a locked shard is over its memory limit. */
  boolean isOverLimit() {
    return overLimit;
  }

  /** The memory that it holds between executions. */
  long retainedBytes() {
    return memory.totalBytes();
  }

  /** The keys that it has locked, or locks in the next round. */
  Stream<DatabaseKey> keys() {
    return participants.values().stream().flatMap(each -> each.keys.stream());
  }

  void beginItem(int position) {
    item = position;
    usedByItem.clear();
    itemNeedsCoordinator = false;
  }

  /** Whether the current item has used keys of several shards. */
  boolean spansShards() {
    return usedByItem.size() > 1 || itemNeedsCoordinator;
  }

  /** Counts the shard on which a script would start as used by the current item. */
  void declare(int slot) {
    usedByItem.add(ownerOf(slot));
  }

  /** Whether all nodes know the steps with which a request waits without harming others. */
  boolean waitsInIsolation() {
    return placement.featureLevel() >= FeatureLevel.ISOLATED_WAITS;
  }

  /** Discards the calls of an execution, so that another can run under the same locks. */
  void restart() {
    participants.values().forEach(Participant::restart);
    homeEffects.clear();
    awaitsReply = false;
    time.restart();
    awaited.restart();
    memory.restart();
    Arrays.fill(steps, 0);
    item = 0;
  }

  private Participant ownerOf(int slot) {
    ShardId owner = placement.owner(slot);
    if (owner == null) {
      throw AttemptFailed.notServed();
    }
    return participants.computeIfAbsent(owner, Participant::new);
  }

  // ---------------------------------------------------------------- queuing

  /** Includes the keys of the footprint in the next round. */
  void useKnownKeys() {
    footprint.keys.forEach(this::use);
  }

  /** Ensures that the key is locked, or its version is read, before the next operation on it. */
  private Participant use(DatabaseKey key) {
    Participant owner = ownerOf(key.owningSlot());
    if (!owner.keys.add(key)) {
      return owner;
    }
    if (!mode.locks()) {
      owner.versions.add(new Queued(new Operation.Version(key), false, item));
      owner.queue.add(owner.versions.getLast());
    } else {
      owner.unlocked.add(key);
      owner.needsLock |= (owner.lockedDatabases >> key.database() & 1) == 0;
    }
    if (rounds > 0) {
      footprint.keys.add(key); // The next attempt knows it from the start, and can wait for it.
    }
    memory.addKey(key);
    return owner;
  }

  /** Queues a read of these keys, which one shard owns; of the home if there are none. */
  Supplier<Reply> read(List<DatabaseKey> keys, Operation operation) {
    return queue(useAll(keys), keys, operation, false);
  }

  /** Queues the check of a group member's watched key, whose token this shard has issued. */
  Supplier<Reply> checkWatched(BatchItem.Watched watched, ShardId issuer) {
    DatabaseKey key = new DatabaseKey(watched.database(), watched.key());
    // Versions are not comparable between shards.
    return ownerOf(key.owningSlot()).shard.equals(issuer)
        ? read(List.of(key), new Operation.Watch(key, watched.version()))
        : Execution.known(Reply.ZERO);
  }

  /** Queues a read without a prediction, which could take a round trip for each key. */
  Supplier<Reply> readAtLeader(DatabaseKey key, Operation.Call call) {
    return readUnnamed(useAll(List.of(key)), call);
  }

  /** Queues a read of keys that the attempt has already isolated. */
  Supplier<Reply> readUnnamed(Participant owner, Operation.Call call) {
    return queue(owner, List.of(), call, false);
  }

  /** Queues a write to these keys, which one shard owns. */
  Supplier<Reply> write(List<DatabaseKey> keys, Operation.Call call, boolean mustSucceed) {
    addWrite(call);
    Participant owner = useAll(keys);
    owner.writes.add(call);
    return queue(owner, keys, call, mustSucceed);
  }

  /** Adds an effect that uses no key. */
  void writeToHome(Operation.Call call) {
    addWrite(call);
    homeEffects.add(call);
  }

  private void lockDatabases() {
    footprint.databasesAtSlot.forEach((slot, databases) -> ownerOf(slot).lock(databases));
    if (footprint.databases != 0) {
      int databases = waitsInIsolation() ? footprint.databases : TransactionStep.Lock.ALL_DATABASES;
      allOwners().forEach(each -> each.lock(databases));
    }
  }

  private List<Participant> allOwners() {
    return placement.shards().stream()
        .map(shard -> participants.computeIfAbsent(shard, Participant::new))
        .toList();
  }

  /** Locks these databases, which include database 0, on all shards in the next round. */
  List<Participant> lockEverywhere(int databases) {
    footprint.databases |= databases;
    requireLocks();
    lockDatabases();
    itemNeedsCoordinator = true;
    return allOwners();
  }

  /** Locks a database on the owner of this slot in the next round. */
  Participant lockAt(int slot, int database) {
    Participant owner = ownerOf(slot);
    if ((owner.lockedDatabases >> database & 1) == 0) {
      footprint.databasesAtSlot.merge(slot, 1 << database, (old, added) -> old | added);
    }
    requireLocks();
    owner.lock(1 << database);
    usedByItem.add(owner);
    itemNeedsCoordinator |= database == Databases.FIRST;
    return owner;
  }

  /**
   * Makes the next round lock the keys that only their database's lock has covered so far.
   * Expirations and backups need their names.
   */
  void lockKeysByName() {
    participants.values().forEach(each -> each.needsLock |= !each.unlocked.isEmpty());
  }

  /** Queues a flush of these databases on the shards that lock them. */
  void flush(List<Participant> owners, int databases, Operation.Call flush) {
    for (Participant each : owners) {
      addWrite(flush);
      each.writes.add(flush);
      var unused = queue(each, List.of(), flush, true);
    }
    if (predictor != null) {
      predictor.flush(databases);
    }
  }

  /** With a stale placement, the locks on all shards can miss some slots. */
  private void checkLockedSlots() {
    if (footprint.databases != 0
        && participants.values().stream().mapToInt(each -> each.lockedSlots).sum()
            != placement.assignedSlots()) {
      throw AttemptFailed.notServed();
    }
  }

  private Participant useAll(List<DatabaseKey> keys) {
    Participant owner = home;
    for (DatabaseKey key : keys) {
      owner = use(key);
      usedByItem.add(owner);
    }
    return owner;
  }

  private void requireLocks() {
    if (!mode.locks()) {
      throw new AttemptFailed(new Cause.NeedsLocks());
    }
  }

  private void addWrite(Operation.Call call) {
    requireLocks();
    memory.addWrite(Effects.sizeOf(call));
  }

  private Supplier<Reply> queue(
      Participant owner, List<DatabaseKey> keys, Operation operation, boolean mustSucceed) {
    memory.retain(OPERATION_BYTES);
    Queued queued = new Queued(operation, mustSucceed, item);
    if (request.isGroup() && mode.locks() && operation instanceof Operation.Call call) {
      memory.retain((long) OPERATION_BYTES / 2 * keys.size());
      awaited.called(keys, queued, !owner.writes.isEmpty() && owner.writes.getLast().equals(call));
    }
    owner.queue.add(queued);
    Reply predicted =
        predictor != null && operation instanceof Operation.Call call
            ? predictor.predict(owner, keys, call)
            : null;
    if (predicted != null) {
      queued.reply = predicted;
      addPrediction(owner, ReplySize.of(predicted), Effects.sizeOf((Operation.Call) operation));
    } else {
      awaitsReply |= !mustSucceed;
    }
    return () -> {
      if (queued.reply == null) {
        runRound();
      }
      return requireNonNull(queued.reply);
    };
  }

  private void addPrediction(Participant owner, long bytes, long callBytes) {
    owner.predictedBytes += bytes;
    if (memory.addPrediction(bytes, callBytes) || requireNonNull(predictor).isRoundDue()) {
      runRound();
    }
  }

  /** Runs the writes that the task queues, and discards them all if it returns an error. */
  Reply allOrNothing(Supplier<Reply> task) {
    Map<ShardId, Integer> before = new TreeMap<>();
    participants.forEach((shard, each) -> before.put(shard, each.writes.size()));
    Reply reply = task.get();
    if (reply instanceof Reply.Error) {
      runRound();
      predictor = null; // Its copies keep the writes.
      participants.forEach((shard, each) -> each.rewind(before.getOrDefault(shard, 0), item));
    }
    return reply;
  }

  /**
   * Runs a task whose operations' replies use the request's memory only meanwhile.
   *
   * @param inScript whether its own reply is temporary too
   */
  Reply withTemporaryReplies(boolean inScript, Supplier<Reply> task) {
    if (awaitsReply) {
      runRound(); // These replies are retained.
    }
    long before = memory.replyBytes();
    Reply reply = task.get();
    memory.setReplyBytes(before + (inScript ? 0 : ReplySize.of(reply)));
    return reply;
  }

  /** Runs an operation without keys on any shard, outside the transaction. */
  Reply ask(ShardId shard, Operation operation) {
    return askAll(shard, List.of(operation)).getFirst();
  }

  List<? extends Reply> askAll(ShardId shard, List<Operation> operations) {
    checkDeadline();
    return results.ask(shard, operations);
  }

  // ---------------------------------------------------------------- rounds

  /** Takes the missing locks and evaluates the queued operations. */
  void runRound() {
    List<Participant> all = participants.values().stream().filter(Participant::hasWork).toList();
    if (all.isEmpty()) {
      return;
    }
    checkDeadline();
    if (id == null && mode.locks()) {
      id = shards.begin(home.shard);
      if (id == null) {
        throw AttemptFailed.step(Shards.Failure.UNAVAILABLE, "a shard has no leader")
            .at(home.shard);
      }
    }
    boolean waits = mode == Mode.ORDERED && rounds == 0;
    boolean wasOverLimit = overLimit;
    if (rounds++ == 0 && reads != null) {
      reads.begin(all);
    }
    memory.onRound();
    awaitsReply = false;
    mispredicted = false;
    // A large request may need nearly all of its memory for one shard's replies.
    if (waits || shards.hasFullMemory()) {
      all.forEach(each -> exchange(List.of(each), waits));
    } else if (reads != null) {
      reads.exchangesOf(all).forEach(each -> exchange(each, false));
    } else {
      exchange(all, false);
    }
    checkLockedSlots();
    // In a group, the full shard may be that of another item.
    if (overLimit && (footprint.deniesOom || (footprint.hasWritingScript && request.isGroup()))) {
      throw AttemptFailed.rejected(Meter.OUT_OF_MEMORY);
    }
    if (overLimit && !wasOverLimit && rounds > 1 && footprint.hasWritingScript) {
      // A script must know of a full shard when it starts. The next attempt locks that one first.
      throw new AttemptFailed(new Cause.Conflict());
    }
    if (mispredicted) {
      throw new AttemptFailed(new Cause.Mispredicted());
    }
  }

  private void checkDeadline() {
    if (rounds > 0 && shards.isOverdue()) {
      throw AttemptFailed.step(
          Shards.Failure.OVERLOADED, "the request did not finish within write.deadline-millis");
    }
  }

  /** Waiting is free of deadlocks only while the attempt holds no lock on a later shard. */
  private boolean mayWaitAt(Participant next) {
    return participants.tailMap(next.shard).values().stream().noneMatch(each -> each.holdsLocks);
  }

  private void exchange(List<Participant> round, boolean waits) {
    assert !waits || (round.size() == 1 && mayWaitAt(round.getFirst()))
        : "waits out of order at shard " + round.getFirst().shard;
    if (reads != null) {
      reads.sending(round);
    }
    long maxReplyBytes = memory.freeReplyBytes() / round.size();
    List<Shards.Response> responses =
        shards.exchange(
            round.stream().map(each -> nextRequest(each, waits, maxReplyBytes)).toList());
    AttemptFailed first = null;
    for (int i = 0; i < round.size(); i++) {
      try {
        receive(round.get(i), responses.get(i), waits);
      } catch (AttemptFailed failed) {
        first =
            first == null
                ? failed.at(round.get(i).shard)
                : first; // The other responses may have granted locks.
      }
    }
    if (first != null) {
      throw first;
    }
  }

  private Shards.Request nextRequest(Participant to, boolean waits, long maxReplyBytes) {
    TransactionStep lock =
        !to.needsLock
            ? null
            : new TransactionStep.Lock(
                requireNonNull(id),
                List.copyOf(to.unlocked),
                List.copyOf(to.watched),
                to.unlockedDatabases,
                waits,
                request.kind() == CoordinatedRequest.Kind.PIPELINE,
                footprint.deniesOom || footprint.hasWritingScript,
                yields && waitsInIsolation());
    TransactionStep.Evaluate evaluation =
        to.queue.isEmpty()
            ? null
            : new TransactionStep.Evaluate(
                id,
                ++to.sequence,
                to.restarts,
                maxReplyBytes + to.predictedBytes,
                to.queue.stream().map(each -> each.operation).toList(),
                time.forSteps(),
                readsWait());
    return new Shards.Request(to.shard, lock, evaluation);
  }

  private boolean readsWait() {
    return mode != Mode.READ || !waitsInIsolation();
  }

  private void receive(Participant from, Shards.Response response, boolean waits) {
    int position = 0;
    if (from.needsLock) {
      if (response.replies().isEmpty()
          && response.failure() == Shards.Failure.OVERLOADED
          && !waits) {
        throw new AttemptFailed(new Cause.Conflict());
      }
      if (waits && response.replies().contains(StepResult.Refusal.CONFLICT.toReply())) {
        throw new AttemptFailed(new Cause.CannotWait());
      }
      StepResult.Locked locked = (StepResult.Locked) results.of(response, position++);
      locked.awaited().forEach(each -> awaited.add(from.unlocked.get(each)));
      from.locked(locked, response.index());
      overLimit |= locked.overLimit();
      time.locked(from, locked);
    }
    if (!from.queue.isEmpty()) {
      from.holdsLocks &= response.failure() != Shards.Failure.UNAVAILABLE;
      receive(from, results.evaluated(response, position));
    }
  }

  private void receive(Participant from, StepResult.Evaluated evaluated) {
    assert evaluated.replies().size() == from.queue.size() : "an operation has no reply";
    addSteps(from.queue, evaluated);
    time.evaluated(evaluated);
    from.needsCommitFirst |= evaluated.needsCommitFirst();
    if (reads != null) {
      reads.evaluated(from, evaluated);
    }
    for (int i = 0; i < from.queue.size(); i++) {
      Queued queued = from.queue.get(i);
      Reply reply = evaluated.replies().get(i);
      if (reply instanceof Reply.Error error
          && (queued.mustSucceed || MigrationFence.isRejection(error))) {
        throw AttemptFailed.rejected(error);
      }
      if (queued.operation instanceof Operation.Version && reply.equals(Operation.UNSTABLE)) {
        throw new AttemptFailed(new Cause.NeedsLocks());
      }
      if (queued.reply != null) {
        mispredicted |= !Predictor.matches(queued.reply, reply);
      } else if (queued.operation instanceof Operation.Call) {
        memory.addReply(ReplySize.of(reply));
      }
      queued.reply = reply;
      if (!(queued.operation instanceof Operation.Version) && !queued.isRepetition) {
        memory.retain(-OPERATION_BYTES);
      }
    }
    from.evaluated();
  }

  /** The operations that the leader does not report separately share the rest of its work. */
  private void addSteps(List<Queued> operations, StepResult.Evaluated evaluated) {
    long rest = evaluated.steps();
    for (Map.Entry<Integer, Long> costly : evaluated.costlySteps().entrySet()) {
      steps[operations.get(costly.getKey()).item] += costly.getValue();
      rest -= costly.getValue();
    }
    for (int i = 0; i < operations.size(); i++) {
      long share = rest / (operations.size() - i);
      steps[operations.get(i).item] += share;
      rest -= share;
    }
  }

  /** The failure for an exceeded limit, which may only be that of a small request. */
  AttemptFailed overLimit(Reply.Error error) {
    return results.overLimit(error);
  }

  // ---------------------------------------------------------------- ending

  /**
   * Makes the attempt take effect, or throws if it does not.
   *
   * @return false if its outcome is unknown
   */
  boolean commit() {
    assert participants.values().stream().noneMatch(Participant::hasWork) : "a round is missing";
    if (reads != null) {
      assert homeEffects.isEmpty() : "writes without locks";
      reads.validate(participants.values(), time.forSteps(), readsWait());
      shards.count(Shards.Event.VALIDATED_READ);
      return true;
    }
    assert participants.values().stream().allMatch(each -> each.holdsLocks || each.writes.isEmpty())
        : "writes without locks";
    home.writes.addAll(homeEffects);
    return protocol.commit(requireNonNull(id));
  }

  /** Aborts the attempt unless it has committed or may have. */
  @Override
  public void close() {
    if (id != null) {
      protocol.end(id);
    }
  }
}
