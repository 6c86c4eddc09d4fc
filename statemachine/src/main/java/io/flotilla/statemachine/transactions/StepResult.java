package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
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
   */
  record Evaluated(long timeMillis, long steps, List<? extends Reply> replies, boolean usedClock)
      implements StepResult {
    @Override
    public Reply toReply() {
      return Reply.array(
          Reply.integer(timeMillis),
          Reply.integer(steps),
          Reply.array(replies),
          Reply.yesNo(usedClock));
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
    Reply optional = fields.size() > 3 ? fields.get(3) : null;
    return fields.get(2) instanceof Reply.Array replies
        ? new Evaluated(timeMillis, second, replies.elements(), Reply.ONE.equals(optional))
        : new Locked(
            timeMillis,
            second != 0,
            (int) ((Reply.Int) fields.get(2)).value(),
            optional == null ? null : KeyTimes.of(optional),
            fields.stream().skip(4).map(each -> (int) ((Reply.Int) each).value()).toList());
  }
}
