package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.coordinator.AttemptFailed.Cause;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Proves that the values which an {@link Attempt} has read without locks were all current at one
 * moment. There are two proofs:
 *
 * <ul>
 *   <li>No key has changed since a version that its shard had reached before the first read was
 *       sent, and none expires by the latest of the shards' clocks. This needs no further round.
 *   <li>A last round finds every key unchanged and unlocked, so all were at its start, and at the
 *       last read.
 * </ul>
 */
final class UnlockedReads {
  private final Shards shards;
  private final StepResults results;

  /** The shard that is visited last, so that it need not be validated. */
  private final @Nullable ShardId busyShard;

  /** The shard of the last exchange, if it was alone in that and had no earlier evaluation. */
  private @Nullable Participant readLast;

  private int evaluations;
  private boolean mayHaveChanged;
  private long dueMillis = Long.MAX_VALUE;

  UnlockedReads(Shards shards, StepResults results, @Nullable ShardId busyShard) {
    this.shards = shards;
    this.results = results;
    this.busyShard = busyShard;
  }

  /** Called before the first round, with its shards. */
  void begin(List<Participant> round) {
    round.forEach(each -> each.versionBeforeReads = shards.knownVersion(each.shard));
  }

  /** Divides a round into the exchanges that follow each other. */
  List<List<Participant>> exchangesOf(List<Participant> round) {
    List<Participant> others =
        round.stream().filter(each -> !each.shard.equals(busyShard)).toList();
    return others.isEmpty() || others.size() == round.size()
        ? List.of(round)
        : List.of(others, round.stream().filter(each -> each.shard.equals(busyShard)).toList());
  }

  /** Called before an exchange with these shards. */
  void sending(List<Participant> exchange) {
    Participant first = exchange.getFirst();
    readLast = exchange.size() == 1 && first.sequence == 0 ? first : null;
  }

  void evaluated(Participant from, StepResult.Evaluated evaluated) {
    evaluations++;
    // A later evaluation reads no versions. Those of a shard go back only in an unsafe recovery.
    mayHaveChanged |=
        from.sequence > 1
            || evaluated.lastChange() > from.versionBeforeReads
            || evaluated.version() < from.versionBeforeReads;
    dueMillis = Math.min(dueMillis, evaluated.dueMillis());
    shards.setKnownVersion(from.shard, evaluated.version());
  }

  /** Throws if a key has changed. */
  void validate(Collection<Participant> participants, long timeMillis, boolean waits) {
    List<Participant> read =
        participants.stream()
            .filter(each -> !each.versions.isEmpty() && !each.equals(readLast))
            .toList();
    if (evaluations < 2 || (!mayHaveChanged && dueMillis > timeMillis) || read.isEmpty()) {
      return;
    }
    List<Shards.Response> responses =
        shards.exchange(read.stream().map(each -> validation(each, timeMillis, waits)).toList());
    for (int i = 0; i < read.size(); i++) {
      if (!results
          .evaluated(responses.get(i), 0)
          .replies()
          .equals(read.get(i).versions.stream().map(each -> each.reply).toList())) {
        throw new AttemptFailed(new Cause.Changed(read.get(i).shard));
      }
    }
  }

  private static Shards.Request validation(Participant of, long timeMillis, boolean waits) {
    return new Shards.Request(
        of.shard,
        null,
        new TransactionStep.Evaluate(
            null,
            0,
            true,
            0,
            of.versions.stream().map(version -> version.operation).toList(),
            timeMillis,
            waits));
  }
}
