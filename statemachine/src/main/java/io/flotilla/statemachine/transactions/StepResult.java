package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.reply.Reply;
import java.util.List;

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
   * @param timeMillis the time at which the transaction runs on this shard
   * @param overLimit whether the leader was over its memory limit
   * @param servedSlots the number of slots that a lock on the whole shard covers
   */
  record Locked(long timeMillis, boolean overLimit, int servedSlots) implements StepResult {
    @Override
    public Reply toReply() {
      return Reply.array(
          Reply.integer(timeMillis), Reply.yesNo(overLimit), Reply.integer(servedSlots));
    }
  }

  /** The replies to the operations, with the time that they saw and the work that they took. */
  record Evaluated(long timeMillis, long steps, List<? extends Reply> replies)
      implements StepResult {
    @Override
    public Reply toReply() {
      return Reply.array(Reply.integer(timeMillis), Reply.integer(steps), Reply.array(replies));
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
    long timeMillis = ((Reply.Int) fields.get(0)).value();
    long second = ((Reply.Int) fields.get(1)).value();
    return fields.get(2) instanceof Reply.Array replies
        ? new Evaluated(timeMillis, second, replies.elements())
        : new Locked(timeMillis, second != 0, (int) ((Reply.Int) fields.get(2)).value());
  }
}
