package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.coordinator.AttemptFailed.Cause;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Runs one request in attempts, until one takes effect or the deadline passes.
 *
 * <pre>
 *   READ ── writes, or fails validation twice ─▶ PARALLEL ── conflict ─▶ ORDERED
 * </pre>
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

  private static final Outcome KEYS_HELD =
      new Outcome.Failed(Shards.Failure.OVERLOADED, "other transactions hold its keys");

  /** The outcome of a request. */
  public sealed interface Outcome {
    /**
     * The replies, one for each item.
     *
     * @param steps the work of the last attempt, in steps of about 10 ns
     * @param spanningItems the positions of the items that no single shard could have run
     */
    record Replied(List<Reply> replies, long steps, BitSet spanningItems) implements Outcome {}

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

  private Attempt.Mode mode;
  private int unlockedAttempts;
  private int timesYielded;
  private int conflicts;
  private @Nullable ShardId busyShard;
  private boolean mayPredict;

  /** Whether the last execution may have acted on wrong predictions. */
  private boolean predicted;

  private boolean needsFullMemory;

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
    mayPredict =
        footprint.hasScript && shards.placement().featureLevel() >= FeatureLevel.SHARED_ROUNDS;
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
        return new Outcome.Replied(List.of(Reply.NIL_ARRAY), 0, new BitSet());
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
        Outcome outcome = declined != null ? declined : prepareRetry(failed.reason);
        if (outcome != null) {
          return outcome;
        }
      }
    }
  }

  private Outcome runAttempt() {
    takeMemory();
    if (mode == Attempt.Mode.WAITING_READ
        && (needsFullMemory
            || footprint.hasScript
            || !shards.keepForWaiting(shards.memoryBytes()))) {
      try (Attempt probe = new Attempt(shards, request, footprint, mode, false)) {
        probe.useKnownKeys();
        awaitLocks(probe);
      }
      mode = Attempt.Mode.READ;
    }
    boolean yields =
        (request.isGroup() && timesYielded == 0)
            || (footprint.hasDatabases() && timesYielded < MAX_TIMES_YIELDED);
    try (Attempt attempt = new Attempt(shards, request, footprint, mode, yields)) {
      attempt.busyShard = busyShard;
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
      try (Execution execution =
          new Execution(table, shards, request, attempt, hasWaited, randomSeed)) {
        predicted = mayPredict && mode.locks() && i < MAX_PREDICTING_EXECUTIONS;
        if (predicted) {
          execution.predict();
        }
        List<Reply> replies = execution.run();
        if (!attempt.time.isOutdated()) {
          if (attempt.awaited.isOvertaken()) {
            break;
          }
          wait = execution.waitAfter(replies);
          return new Outcome.Replied(
              replies, attempt.steps() + execution.steps(), execution.spanningItems);
        }
      } catch (AttemptFailed failed) {
        if (!(failed.reason instanceof Cause.Mispredicted)) {
          throw failed;
        }
      }
      attempt.restart();
    }
    throw new AttemptFailed(new Cause.Changed(null));
  }

  /** Returns null if another attempt follows. */
  private @Nullable Outcome prepareRetry(Cause cause) {
    boolean unlocked = !mode.locks();

    switch (cause) {
      case Cause.WatchFailed watch -> {
        return replied(Reply.NIL_ARRAY);
      }
      case Cause.Mispredicted wrong -> stopPredicting();
      case Cause.Rejected rejected when predicted -> stopPredicting();
      case Cause.StepFailed failed when predicted && failed.failure() == Shards.Failure.TOO_LARGE ->
          stopPredicting();
      case Cause.Rejected rejected -> {
        // Without locks, a script may have failed because it read an inconsistent state.
        if (!unlocked || !footprint.hasScript) {
          boolean isExec = request.items().getFirst().item() instanceof BatchItem.Transaction;
          return replied(isExec ? RedisErrors.execAbort(rejected.error()) : rejected.error());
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
   * for a shard that all of its items need. Any other obstacle may concern only some of them.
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
    for (int i = 0; mayWait && isDelay && i < request.items().size(); i++) {
      delayed.set(i, failed.shard == null || needs(request.items().get(i), failed.shard));
    }
    boolean waits =
        mayWait
            && (failed.reason instanceof Cause.Conflict
                || delayed.cardinality() == request.items().size());
    return waits ? null : new Outcome.Declined(delayed);
  }

  private boolean needs(CoordinatedRequest.Item item, ShardId shard) {
    Footprint own = new Footprint();
    own.add(table, item.scope().database(), item.item());
    Placement placement = shards.placement();
    return own.keys.stream().anyMatch(key -> shard.equals(placement.owner(key.owningSlot())));
  }

  /** The mode in which it waits for a lock or a leader without the memory of a running request. */
  private Attempt.Mode waitingMode() {
    return mode.locks() ? Attempt.Mode.ORDERED : Attempt.Mode.WAITING_READ;
  }

  private void stopPredicting() {
    mayPredict = false;
    predicted = false;
  }

  private static Outcome replied(Reply reply) {
    return new Outcome.Replied(List.of(reply), 0, new BitSet());
  }
}
