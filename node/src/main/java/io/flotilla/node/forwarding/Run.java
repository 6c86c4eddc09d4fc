package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.Message.Outcome;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A connection's consecutive commands for one shard, or a transaction's steps, at their origin.
 *
 * <p>Its owner creates it, the shard's {@link Sender} owns it on the home loop, and it returns to
 * the owner's loop as a task.
 */
final class Run implements Runnable {
  final RunOwner owner;
  final GroupId group;
  List<Call> calls;
  final long bytes;
  final boolean logged;
  final boolean blocking;

  final StepClass stepClass;

  /** Whether its connection had another run in flight when it was created. */
  final boolean overlaps;

  /** Its neighbors in a {@link RunChain}, until it returns to its strand. */
  @Nullable Run predecessor;

  @Nullable Run successor;

  /** Whether it needs no further attempt, and whether it has also returned to its strand. */
  boolean ended;

  boolean returned;

  /** See {@link RunChain#allowsSuccessor}. Set when it returns. */
  boolean allowsSuccessor;

  /** When it fails unless a leader is working on it. */
  long deadlineNanos;

  /** When it started to wait for being sent. */
  long waitingSinceNanos;

  /** It is not sent again before this time. */
  long notBeforeNanos;

  /** Its sender ID and the number of its first command; 0 until a logged run is first sent. */
  long sender;

  long firstNumber;
  long attempt;

  /** Whether an earlier attempt may have run commands whose outcomes are missing. */
  boolean mayHaveRun;

  boolean blocked;

  /** Whether its attempt counts toward its sender's window. */
  boolean inWindow;

  /** Whether the state machine has skipped its remaining commands. */
  boolean skipped;

  /** Whether a leader has set memory aside for it, which extends its deadline once. */
  boolean granted;

  /** Whether its client should stop blocking. */
  boolean withdrawn;

  /** Whether it was withdrawn because its client has closed the connection or its sending side. */
  boolean clientLeft;

  /** The outcomes of its first commands. */
  List<Outcome> outcomes = List.of();

  /** The heap that is reserved for those outcomes until its owner has them. */
  long replyBytes;

  /** The highest log index reported for it. */
  long index;

  /** Why the other commands have no outcome; null while there is no reason. */
  @Nullable Failure failure;

  Run(
      RunOwner owner,
      GroupId group,
      List<Call> calls,
      long bytes,
      boolean logged,
      boolean blocking,
      long deadlineNanos,
      @Nullable Run predecessor) {
    this.owner = owner;
    this.group = group;
    this.calls = calls;
    this.bytes = bytes;
    this.logged = logged;
    this.blocking = blocking;
    this.stepClass = StepClass.of(calls.getFirst());
    this.deadlineNanos = deadlineNanos;
    this.predecessor = predecessor;
    this.overlaps = predecessor != null;
  }

  /**
   * The calls of the next attempt. If the client has left, the attempt only fetches the reply of an
   * earlier copy, which has the same number, and does not take an element itself.
   */
  List<Call> callsToSend() {
    return clientLeft && mayHaveRun ? List.of(calls.getFirst().withoutEffect()) : calls;
  }

  /** Adds the outcomes that earlier attempts did not return. */
  void addOutcomes(List<Outcome> all, long atIndex) {
    index = Math.max(index, atIndex);
    if (outcomes.isEmpty()) {
      outcomes = all;
    } else if (all.size() > outcomes.size()) {
      List<Outcome> merged = new ArrayList<>(outcomes);
      merged.addAll(all.subList(outcomes.size(), all.size()));
      outcomes = merged;
    }
  }

  /** Whether it may have to wait for the leader's {@link RunMemory}. */
  boolean isLarge() {
    return isLarge(bytes);
  }

  static boolean isLarge(long bytes) {
    return MessageCodec.FIXED_BYTES + bytes > FrameLink.MAX_SMALL_BYTES;
  }

  /** Whether its commands need numbers, so that they run at most once. */
  boolean isNumbered() {
    return logged && stepClass != StepClass.IDEMPOTENT;
  }

  boolean isComplete() {
    return outcomes.size() == calls.size();
  }

  /** Whether it has ended, and its commands without outcomes may have run. */
  boolean isUnknown() {
    return failure != null && !failure.definitelyNotApplied();
  }

  /** Its successor may refer to it for longer, but its requests and replies have no reservation. */
  @Override
  public void run() {
    owner.finished(this);
    calls = List.of();
    outcomes = List.of();
  }
}
