package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One unit of a {@link TransactionStep.Evaluate}. Each has one reply. */
public sealed interface Operation {
  /** The reply to a {@link Version} that can never be validated. */
  Reply UNSTABLE = Reply.NIL;

  /**
   * A command whose keys are all on the shard. A write becomes one of the {@link Effects}.
   *
   * @param events the notifications to emit instead of the command's own; null to keep those
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Call(
      int database, long randomSeed, boolean inScript, byte[][] argv, @Nullable List<Event> events)
      implements Operation {}

  /** A keyspace notification for the first key of a {@link Call}. */
  record Event(NotificationClass eventClass, String name) {}

  /**
   * Returns an integer that changes whenever the key does, or {@link #UNSTABLE} if its removal is
   * due.
   */
  record Version(DatabaseKey key) implements Operation {}

  /**
   * Returns the integer that {@link TransactionStep.Await} compares for a stream, and its last ID.
   */
  record StreamPosition(DatabaseKey key) implements Operation {}

  /**
   * Returns nil if the script is not cached, and otherwise its source or, if that is not wanted, 1.
   */
  record Source(String sha1, boolean wantsText) implements Operation {}

  /**
   * Returns what a coordinator needs for running commands itself: the feature level, the hash key,
   * and the settings and function libraries if their versions are newer than these.
   */
  record Environment(long settingsVersion, long librariesVersion) implements Operation {}

  /**
   * Returns a key's stored value as {@link ValueTransfer} carries it, nil if it is absent, or 1 if
   * it is larger than this. It ignores locks and the attempt's writes, so it serves only
   * predictions.
   */
  record Peek(DatabaseKey key, int maxBytes) implements Operation {}

  /**
   * Returns 1 if a locked key is unchanged since WATCH issued this token, and otherwise 0. It
   * ignores the attempt's writes.
   */
  record Watch(DatabaseKey key, long token) implements Operation {}

  /** Returns 1 if a transaction has locked the key, and otherwise 0. It never waits. */
  record IsLocked(DatabaseKey key) implements Operation {}
}
