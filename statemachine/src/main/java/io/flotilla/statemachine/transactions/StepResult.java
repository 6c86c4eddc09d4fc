package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The result of a LOCK, DECIDE or EVALUATE step, which travels as a reply. */
public sealed interface StepResult {
  /** The reason why a step did nothing. */
  enum Refusal implements StepResult {
    /** Another transaction holds a lock, or a client is blocked on a key. */
    CONFLICT,
    /** The shard does not serve a slot. */
    NOT_SERVED,
    /** A watched key has changed. */
    WATCH_FAILED,
    /** The attempt was aborted, or the leader lacks its earlier evaluations. */
    LOCKS_LOST,
    /** Other transactions hold too much of the leader's memory. */
    OVERLOADED;

    @Override
    public Reply toReply() {
      return new Reply.Simple(name());
    }
  }

  /**
   * The locks are held.
   *
   * @param timeMillis the time of the attempt's first LOCK on this shard
   * @param overLimit whether the leader was over its memory limit
   * @param servedSlots the number of slots that a lock on whole databases covers
   * @param times null below feature level 5
   * @param awaited the positions of its keys on which clients are blocked; empty below that level
   */
  record Locked(
      long timeMillis,
      boolean overLimit,
      int servedSlots,
      @Nullable KeyTimes times,
      List<Integer> awaited)
      implements StepResult {
    @Override
    public Reply toReply() {
      List<Reply> fields =
          new ArrayList<>(
              List.of(
                  Reply.integer(timeMillis), Reply.yesNo(overLimit), Reply.integer(servedSlots)));
      if (times != null) {
        fields.add(times.toReply());
        awaited.forEach(position -> fields.add(Reply.integer(position)));
      }
      return Reply.array(fields);
    }
  }

  /**
   * The replies to the operations, with the time that they saw and the work that they took.
   *
   * @param usedClock whether a call depended on that time, other than through expirations
   * @param version the shard's version; -1 from a leader of version 0.3.0
   * @param lastChange a version after which no key of an {@link Operation.Version} has changed
   * @param dueMillis the first expiration among those keys
   * @param needsCommitFirst whether a client could notice a COMMIT after the reply to its write
   * @param costlySteps the steps of the operations that took many, by their positions
   */
  record Evaluated(
      long timeMillis,
      long steps,
      List<? extends Reply> replies,
      boolean usedClock,
      long version,
      long lastChange,
      long dueMillis,
      boolean needsCommitFirst,
      SortedMap<Integer, Long> costlySteps)
      implements StepResult {
    @Override
    public Reply toReply() {
      List<Reply> fields = new ArrayList<>(8 + 2 * costlySteps.size());
      fields.add(Reply.integer(timeMillis));
      fields.add(Reply.integer(steps));
      fields.add(Reply.array(replies));
      fields.add(Reply.yesNo(usedClock));
      fields.add(Reply.integer(version));
      fields.add(Reply.integer(lastChange));
      fields.add(Reply.integer(dueMillis));
      fields.add(Reply.yesNo(needsCommitFirst));
      costlySteps.forEach((position, count) -> {
        fields.add(Reply.integer(position));
        fields.add(Reply.integer(count));
      });
      return Reply.array(fields);
    }

    private static Evaluated of(List<? extends Reply> fields, Reply.Array replies) {
      boolean hasVersions = fields.size() > 4;
      SortedMap<Integer, Long> costlySteps = new TreeMap<>();
      for (int i = 8; i < fields.size(); i += 2) {
        costlySteps.put((int) integer(fields.get(i)), integer(fields.get(i + 1)));
      }
      return new Evaluated(
          integer(fields.get(0)),
          integer(fields.get(1)),
          replies.elements(),
          fields.size() > 3 && Reply.ONE.equals(fields.get(3)),
          hasVersions ? integer(fields.get(4)) : -1,
          hasVersions ? integer(fields.get(5)) : Long.MAX_VALUE,
          hasVersions ? integer(fields.get(6)) : 0,
          !hasVersions || Reply.ONE.equals(fields.get(7)),
          costlySteps);
    }
  }

  /** An operation exceeded a limit on memory or work. */
  record OverLimit(Reply.Error error) implements StepResult {
    @Override
    public Reply toReply() {
      return error;
    }
  }

  Reply toReply();

  /** Parses a reply other than OK. An error from the leader's admission counts as a limit. */
  static StepResult of(Reply reply) {
    if (reply instanceof Reply.Simple refusal) {
      return Refusal.valueOf(refusal.text());
    }
    if (reply instanceof Reply.Error error) {
      return new OverLimit(error);
    }
    List<? extends Reply> fields = ((Reply.Array) reply).elements();
    return fields.get(2) instanceof Reply.Array replies
        ? Evaluated.of(fields, replies)
        : new Locked(
            integer(fields.get(0)),
            integer(fields.get(1)) != 0,
            (int) integer(fields.get(2)),
            fields.size() > 3 ? KeyTimes.of(fields.get(3)) : null,
            fields.stream().skip(4).map(each -> (int) integer(each)).toList());
  }

  private static long integer(Reply reply) {
    return ((Reply.Int) reply).value();
  }
}
