package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Ends an attempt that holds locks: DECIDE at its home and COMMIT elsewhere, or ABORT.
 *
 * <p>The client can have its reply after DECIDE, because every request that could miss the writes
 * waits for their locks.
 */
final class CommitProtocol {
  /** Larger effects gain little from sharing an entry, and may need several. */
  private static final long MAX_DELAYED_BYTES = 128 << 10;

  private final Shards shards;
  private final Participant home;
  private final Collection<Participant> participants;
  private final TransactionTime time;

  /** The applied COMMITs, once the commit record can be dropped. */
  private @Nullable Dependencies commits;

  /** Whether the attempt ends after COMMITs that are still in flight. */
  private boolean endsLater;

  /** The participants are a view, which grows with the attempt. */
  CommitProtocol(
      Shards shards, Participant home, Collection<Participant> participants, TransactionTime time) {
    this.shards = shards;
    this.home = home;
    this.participants = participants;
    this.time = time;
  }

  /** See {@link Attempt#commit}. */
  boolean commit(TransactionId id) {
    TransactionStep.Decide decide = decision(id);
    Dependencies decided = decide(decide);
    if (decided == null) {
      return false;
    }
    shards.count(Shards.Event.COMMIT);
    boolean repliesFirst = repliesBeforeCommits(decide);
    List<Shards.Request> requests =
        release(shard ->
            new TransactionStep.Commit(
                id, decide.others().getOrDefault(shard, Effects.NONE), decided, repliesFirst));
    if (repliesFirst && !requests.isEmpty()) {
      shards.endAfter(id, requests, !decide.others().isEmpty());
      endsLater = true;
    } else {
      // A shard that misses its COMMIT keeps the keys locked, so the client has its reply anyway.
      Dependencies applied = Resolver.applyAll(shards, requests);
      commits = decide.others().isEmpty() ? null : applied;
    }
    return true;
  }

  /** Notifications, invalidations and the replies of blocked clients precede the writer's reply. */
  private boolean repliesBeforeCommits(TransactionStep.Decide decide) {
    return shards.placement().featureLevel() >= FeatureLevel.LISTINGS_WAIT
        && !shards.hasFullMemory()
        && decide.others().values().stream().mapToLong(each -> each.bytes().length).sum()
            <= MAX_DELAYED_BYTES
        && participants.stream()
            .filter(each -> !each.equals(home) && each.holdsLocks)
            .noneMatch(each ->
                each.needsCommitFirst
                    || (each.lockedDatabases != 0 && decide.others().containsKey(each.shard)));
  }

  private TransactionStep.Decide decision(TransactionId id) {
    SortedMap<ShardId, Effects> others = new TreeMap<>();
    SortedMap<ShardId, Long> locks = new TreeMap<>();
    for (Participant each : participants) {
      if (!each.equals(home) && each.holdsLocks) {
        locks.put(each.shard, each.lockIndex);
      }
      Effects effects = each.equals(home) ? Effects.NONE : time.effectsOn(each);
      if (!effects.isEmpty()) {
        others.put(each.shard, effects);
      }
    }
    return new TransactionStep.Decide(id, time.effectsOn(home), others, new Dependencies(locks));
  }

  /** Returns the entry that committed the attempt, or null if the outcome is unknown. */
  private @Nullable Dependencies decide(TransactionStep.Decide decide) {
    // Until the home refuses, only its log may end the transaction.
    List<Participant> holders = participants.stream().filter(each -> each.holdsLocks).toList();
    holders.forEach(each -> each.holdsLocks = false);
    Shards.Response response =
        shards.exchange(List.of(new Shards.Request(home.shard, decide, null))).getFirst();
    Reply reply = response.replies().isEmpty() ? null : response.replies().getFirst();
    if (response.failure() == Shards.Failure.UNKNOWN || reply instanceof Reply.Error) {
      return null;
    }
    holders.forEach(each -> each.holdsLocks = true);
    home.holdsLocks = reply == null && response.failure() != Shards.Failure.UNAVAILABLE;
    if (!Reply.OK.equals(reply)) {
      throw reply == null
          ? StepResults.failed(requireNonNull(response.failure()))
          : AttemptFailed.step(
              Shards.Failure.OVERLOADED, "the transaction was aborted because its node was slow");
    }
    return Dependencies.on(home.shard, response.index());
  }

  /** Returns the step that unlocks for every shard with locks. */
  private List<Shards.Request> release(Function<ShardId, TransactionStep> step) {
    List<Shards.Request> requests = new ArrayList<>();
    for (Participant each : participants) {
      if (each.holdsLocks) {
        each.holdsLocks = false;
        requests.add(new Shards.Request(each.shard, step.apply(each.shard), null));
      }
    }
    return requests;
  }

  /** Aborts the attempt unless it has committed or may have. */
  void end(TransactionId id) {
    if (endsLater) {
      return;
    }
    try {
      Resolver.applyAll(shards, release(shard -> new TransactionStep.Abort(id)));
    } finally {
      shards.end(id, commits);
    }
  }
}
