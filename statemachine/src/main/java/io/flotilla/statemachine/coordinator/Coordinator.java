package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.coordinator.AttemptFailed.Cause;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.MigrationFence;
import io.flotilla.statemachine.transactions.Operation;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Runs one request in attempts, until one takes effect or the deadline passes.
 *
 * <pre>
 *   the attempt ends with    the next attempt
 *   NeedsLocks               PARALLEL
 *   Changed                  the same, with the busy shard last; ORDERED the second time
 *   Conflict                 WAITING_READ without locks, and ORDERED with them or the third time
 *   CannotWait               the same, after a pause
 *   NeedsMemory              the same, with the full memory
 *   Mispredicted             the same, without predictions
 *   StepFailed               after a pause, in a mode that waits; none if it is too large
 *   Rejected                 none, unless it may come from a prediction or from reads without locks
 *   WatchFailed              none
 * </pre>
 *
 * <p>A group or pipeline has no further attempt unless it waits for a lock; see {@link #decline}.
 *
 * <p>Only an ORDERED attempt waits for locks while it has any, and only while it holds none of a
 * later shard, so attempts cannot deadlock. No attempt waits for a lock with the memory of a
 * running request.
 */
public final class Coordinator {
  private static final int MAX_UNLOCKED_ATTEMPTS = 2;

  private static final int MAX_PREDICTING_EXECUTIONS = 4;

  /** Each further one means that a prediction was wrong, or that the time has advanced again. */
  private static final int MAX_EXECUTIONS = 8;

  /**
   * After about three seconds of pauses, a lock on a database keeps its place, so that it cannot
   * starve.
   */
  private static final int MAX_TIMES_YIELDED = 40;

  /** A script that takes longer than this for its steps and rounds has been delayed by a shard. */
  private static final long MIN_STEPS_PER_MICRO = 5;

  private static final long MAX_ROUND_MICROS = 10_000;

  private static final Outcome SCRIPT_TOO_LONG =
      new Outcome.Failed(
          Shards.Failure.TOO_LARGE,
          "the script needs longer than write.deadline-millis across shards, so a retry would fail"
              + " too; let each call do less, or give its keys a common hash tag");

  private static final Outcome KEYS_HELD =
      new Outcome.Failed(Shards.Failure.OVERLOADED, "other transactions hold its keys");

  /** The outcome of a request. */
  public sealed interface Outcome {
    /**
     * The replies, one for each item.
     *
     * @param steps the work of each item in the last execution, in steps of about 10 ns
     * @param spanningItems the positions of the items that no single shard could have run
     * @param postponed the items that a group has left out, whose replies mean nothing
     * @param alone those among them that must not join another group
     */
    record Replied(
        List<Reply> replies, List<Long> steps, BitSet spanningItems, BitSet postponed, BitSet alone)
        implements Outcome {
      /** The reply to a request of one item that had no effect. */
      public static Replied of(Reply reply) {
        return new Replied(List.of(reply), List.of(0L), new BitSet(), new BitSet(), new BitSet());
      }
    }

    /** It has no reply. Only {@link Shards.Failure#UNKNOWN} means that it may have run. */
    record Failed(Shards.Failure failure, String reason) implements Outcome {}

    /**
     * The items of a pipeline or group did not run, and must run separately.
     *
     * @param delayed the positions of those that need a shard which is delayed, if that is the
     *     reason
     */
    record Declined(BitSet delayed) implements Outcome {}
  }

  private final CommandTable table;
  private final Shards shards;
  private final CoordinatedRequest request;
  private final boolean hasWaited;

  /** The same for all executions, so that a script names the same keys again. */
  private final long randomSeed;

  /** Grows by the keys that scripts use without declaring them. */
  private final Footprint footprint = new Footprint();

  private final Members members;

  private Attempt.Mode mode;
  private int unlockedAttempts;
  private int timesYielded;
  private int conflicts;
  private @Nullable ShardId busyShard;
  private boolean mayPredict;

  /** Whether the last execution may have acted on wrong predictions. */
  private boolean predicted;

  private boolean needsFullMemory;

  /** The time that scripts have spent on their own work. */
  private long scriptMicros;

  /** Whether the last item of some execution has needed several shards. */
  private boolean hasSpannedShards;

  /** What the last attempt of a blocking command waits for if it found nothing. */
  private @Nullable Wait wait;

  private Coordinator(
      CommandTable table, Shards shards, CoordinatedRequest request, boolean hasWaited) {
    this.hasWaited = hasWaited;
    this.table = table;
    this.randomSeed = shards.randomSeed();
    this.shards = shards;
    this.request = request;
    request.items().forEach(each -> footprint.add(table, each.scope().database(), each.item()));
    this.members = new Members(request.items());
    mayPredict =
        (footprint.hasScript || (footprint.pops && request.isGroup()))
            && shards.placement().featureLevel() >= FeatureLevel.SHARED_ROUNDS;
    // A blocking command often finds nothing, which needs no locks.
    boolean readsFirst =
        request.kind() == CoordinatedRequest.Kind.BLOCKING
            || (!footprint.writes && request.watchShards().isEmpty());
    this.mode = readsFirst ? Attempt.Mode.READ : Attempt.Mode.PARALLEL;
  }

  /** Runs the request on the calling thread, which it blocks. */
  public static Outcome run(CommandTable table, Shards shards, CoordinatedRequest request) {
    CoordinatedRequest current = request;
    for (boolean hasWaited = false; ; hasWaited = true) {
      Coordinator coordinator = new Coordinator(table, shards, current, hasWaited);
      Outcome outcome = coordinator.runAttempts();
      Wait wait = coordinator.wait;
      if (outcome instanceof Outcome.Failed) {
        shards.count(Shards.Event.FAILURE);
      }
      if (wait == null || !(outcome instanceof Outcome.Replied)) {
        return outcome;
      }
      if (!shards.await(wait.steps(shards.placement()), wait.consumes(), wait.maxMillis())) {
        return Outcome.Replied.of(Reply.NIL_ARRAY);
      }
      CoordinatedRequest.Item item = current.items().getFirst();
      BatchItem retry = new BatchItem.Single(wait.retryArgv(), false, item.item().caller());
      current =
          new CoordinatedRequest(
              current.kind(),
              List.of(new CoordinatedRequest.Item(item.scope(), retry)),
              List.of(),
              current.observer());
    }
  }

  private Outcome runAttempts() {
    while (true) {
      try {
        return runAttempt();
      } catch (AttemptFailed failed) {
        wait = null;
        Outcome declined = decline(failed);
        if (declined != null) {
          return declined;
        }
        Outcome outcome = prepareRetry(failed.reason);
        if (outcome != null) {
          return finalOutcome(outcome, failed.reason);
        }
      }
    }
  }

  private Outcome finalOutcome(Outcome ofLastAttempt, Cause cause) {
    Outcome outcome =
        ofLastAttempt instanceof Outcome.Failed && hasSpentItsDeadline()
            ? SCRIPT_TOO_LONG
            : ofLastAttempt;
    boolean exceedsLimit =
        (cause instanceof Cause.Rejected(Reply.Error error)
                && !error.equals(Meter.OUT_OF_MEMORY)
                && !MigrationFence.isRejection(error))
            || (outcome instanceof Outcome.Failed failed
                && failed.failure() == Shards.Failure.TOO_LARGE);
    return exceedsLimit
            && !hasSpannedShards
            && request.kind() == CoordinatedRequest.Kind.REDIRECTED
            && shards.placement().featureLevel() >= FeatureLevel.EARLY_REDIRECTION
        ? new Outcome.Declined(new BitSet())
        : outcome;
  }

  private boolean hasSpentItsDeadline() {
    return shards.isOverdue() && scriptMicros / 1000 > shards.deadlineMillis() * 3 / 4;
  }

  private Outcome runAttempt() {
    takeMemory();
    if (mode == Attempt.Mode.WAITING_READ
        && (needsFullMemory
            || footprint.hasScript
            || !shards.keepForWaiting(shards.memoryBytes()))) {
      try (Attempt probe = new Attempt(shards, request, footprint, mode, false, null)) {
        probe.useKnownKeys();
        awaitLocks(probe);
      }
      mode = Attempt.Mode.READ;
    }
    boolean yields =
        (request.isGroup() && timesYielded == 0)
            || (footprint.hasDatabases() && timesYielded < MAX_TIMES_YIELDED);
    try (Attempt attempt = new Attempt(shards, request, footprint, mode, yields, busyShard)) {
      if (mode == Attempt.Mode.ORDERED && attempt.waitsInIsolation()) {
        awaitLocks(attempt);
      }
      Outcome replied =
          footprint.hasScript || shards.hasFullMemory()
              ? shards.compute(() -> execute(attempt))
              : execute(attempt);
      if (mode.locks() && !needsFullMemory) {
        // The home may have no quorum. If there is no memory for waiting, it keeps its own.
        var unused = shards.keepForWaiting(attempt.retainedBytes());
      }
      return attempt.commit()
          ? replied
          : new Outcome.Failed(
              Shards.Failure.UNKNOWN, "the transaction's home shard did not reply in time");
    }
  }

  private void takeMemory() {
    if (!shards.takeMemory(needsFullMemory)) {
      throw AttemptFailed.step(
          Shards.Failure.OVERLOADED,
          needsFullMemory
              ? "other large requests across shards hold the memory that it needs"
              : "too many requests across shards are in progress");
    }
  }

  /** Runs a round without calls, which takes locks or waits until the keys have none. */
  private void awaitLocks(Attempt attempt) {
    if (!shards.keepForWaiting(attempt.retainedBytes())) {
      mode = mode.locks() ? Attempt.Mode.PARALLEL : Attempt.Mode.READ;
      throw new AttemptFailed(new Cause.CannotWait());
    }
    attempt.runRound();
    takeMemory();
  }

  /** Runs the request's commands until their results hold at the attempt's time. */
  private Outcome execute(Attempt attempt) {
    int withLocks = request.isGroup() ? MAX_PREDICTING_EXECUTIONS : MAX_EXECUTIONS;
    for (int i = 0; i < (mode.locks() ? withLocks : MAX_UNLOCKED_ATTEMPTS); i++) {
      request.observer().attemptStarted();
      predicted = mayPredict && mode.locks() && i < MAX_PREDICTING_EXECUTIONS;
      Outcome replied = executeOnce(attempt);
      if (members.areAllPostponed()) {
        break;
      }
      if (replied != null) {
        return replied;
      }
      attempt.restart();
    }
    throw new AttemptFailed(new Cause.Changed(null));
  }

  /** Returns null if the request must run again under the same locks. */
  private @Nullable Outcome executeOnce(Attempt attempt) {
    int roundsBefore = attempt.rounds();
    long beginMicros = footprint.hasScript ? shards.timeMicros() : 0;
    try (Execution execution =
        new Execution(table, shards, request, attempt, members, hasWaited, randomSeed)) {
      try {
        return outcomeOf(execution, execution.run(predicted));
      } catch (AttemptFailed failed) {
        if (failed.reason instanceof Cause.Mispredicted
            || failed.reason instanceof Cause.MemberLeft) {
          return null;
        }
        predicted &= !execution.hasFinalError;
        throw failed;
      } finally {
        hasSpannedShards |= attempt.spansShards();
        if (footprint.hasScript) {
          scriptMicros +=
              Math.min(
                  shards.timeMicros() - beginMicros,
                  execution.steps() / MIN_STEPS_PER_MICRO
                      + (attempt.rounds() - roundsBefore) * MAX_ROUND_MICROS);
        }
      }
    }
  }

  private @Nullable Outcome outcomeOf(Execution execution, List<Reply> replies) {
    if (execution.attempt.time.isOutdated()) {
      return null;
    }
    BitSet overtaking = execution.attempt.awaited.overtakingItems();
    overtaking.stream().forEach(members::postpone);
    wait = execution.waitAfter(replies);
    return !overtaking.isEmpty()
        ? null
        : new Outcome.Replied(
            replies,
            IntStream.range(0, replies.size()).mapToObj(execution::stepsOf).toList(),
            execution.spanningItems,
            members.postponed,
            members.alone);
  }

  /** Returns null if another attempt follows. */
  private @Nullable Outcome prepareRetry(Cause cause) {
    boolean unlocked = !mode.locks();

    switch (cause) {
      case Cause.WatchFailed watch -> {
        return Outcome.Replied.of(Reply.NIL_ARRAY);
      }
      case Cause.Mispredicted wrong -> stopPredicting();
      case Cause.MemberLeft left -> throw new IllegalStateException("it ends only an execution");
      case Cause.Rejected rejected when predicted -> stopPredicting();
      case Cause.StepFailed failed when predicted && failed.failure() == Shards.Failure.TOO_LARGE ->
          stopPredicting();
      case Cause.Rejected rejected -> {
        // Without locks, a script may have failed because it read an inconsistent state.
        if (!unlocked || !footprint.hasScript) {
          return Outcome.Replied.of(request.items().getFirst().replyFor(rejected.error()));
        }
        mode = Attempt.Mode.PARALLEL;
      }
      case Cause.NeedsLocks locks -> {
        mode = Attempt.Mode.PARALLEL;
        return null;
      }
      case Cause.NeedsMemory memory -> needsFullMemory = true;
      case Cause.Changed changed -> {
        busyShard = changed.shard();
        mode = ++unlockedAttempts < MAX_UNLOCKED_ATTEMPTS ? mode : Attempt.Mode.ORDERED;
      }
      case Cause.Conflict conflict -> {
        if (shards.isOverdue()) {
          return KEYS_HELD;
        }
        mode = ++conflicts > MAX_UNLOCKED_ATTEMPTS ? Attempt.Mode.ORDERED : waitingMode();
      }
      case Cause.CannotWait cannotWait -> {
        timesYielded++;
        if (!shards.pause()) {
          return KEYS_HELD;
        }
      }
      case Cause.StepFailed failed -> {
        if (failed.failure() == Shards.Failure.TOO_LARGE || !shards.pause()) {
          // An attempt without a DECIDE never takes effect, whatever became of its other steps.
          return new Outcome.Failed(
              failed.failure() == Shards.Failure.UNKNOWN
                  ? Shards.Failure.UNAVAILABLE
                  : failed.failure(),
              failed.reason());
        }
        mode = failed.failure() == Shards.Failure.OVERLOADED ? mode : waitingMode();
      }
    }
    shards.count(Shards.Event.RETRY);
    return null;
  }

  /**
   * Returns null unless the items must run separately. A group waits for its turn on a hot key, and
   * for a lock or a shard that all of its items need. Any other obstacle may concern only some of
   * them.
   */
  private @Nullable Outcome decline(AttemptFailed failed) {
    BitSet delayed = new BitSet();
    if (request.kind() != CoordinatedRequest.Kind.GROUP) {
      return request.kind() == CoordinatedRequest.Kind.PIPELINE
          ? new Outcome.Declined(delayed)
          : null;
    }
    boolean mayWait = mode.locks() && !shards.isOverdue();
    boolean isDelay =
        failed.reason instanceof Cause.CannotWait
            || (failed.reason instanceof Cause.StepFailed step
                && step.failure() != Shards.Failure.TOO_LARGE);
    if (mayWait && isDelay) {
      Predicate<DatabaseKey> isDelayed = delayedKeys(failed);
      for (int i = 0; i < request.items().size(); i++) {
        CoordinatedRequest.Item item = request.items().get(i);
        Footprint own = new Footprint();
        own.add(table, item.scope().database(), item.item());
        delayed.set(i, failed.shard == null || own.keys.stream().anyMatch(isDelayed));
      }
    }
    boolean waits =
        mayWait
            && (failed.reason instanceof Cause.Conflict
                || delayed.cardinality() == request.items().size());
    return waits ? null : new Outcome.Declined(delayed);
  }

  /** The keys that the failed shard names as locked, or else all of its keys. */
  private Predicate<DatabaseKey> delayedKeys(AttemptFailed failed) {
    ShardId shard = failed.shard;
    Placement placement = shards.placement();
    Predicate<DatabaseKey> isOfShard =
        key -> shard != null && shard.equals(placement.owner(key.owningSlot()));
    if (shard == null
        || !(failed.reason instanceof Cause.CannotWait)
        || !request.isGroup()
        || placement.featureLevel() < FeatureLevel.INDEPENDENT_MEMBERS) {
      return isOfShard;
    }
    List<DatabaseKey> keys = footprint.keys.stream().filter(isOfShard).toList();
    Set<DatabaseKey> locked = new TreeSet<>();
    try {
      List<? extends Reply> replies =
          new StepResults(shards)
              .ask(shard, keys.stream().<Operation>map(Operation.IsLocked::new).toList());
      IntStream.range(0, keys.size())
          .filter(i -> replies.get(i).equals(Reply.ONE))
          .forEach(i -> locked.add(keys.get(i)));
    } catch (AttemptFailed unanswered) {
      return isOfShard;
    }
    return locked.isEmpty() ? isOfShard : locked::contains;
  }

  /** The mode in which it waits for a lock or a leader without the memory of a running request. */
  private Attempt.Mode waitingMode() {
    return mode.locks() ? Attempt.Mode.ORDERED : Attempt.Mode.WAITING_READ;
  }

  private void stopPredicting() {
    mayPredict = false;
    predicted = false;
  }
}
