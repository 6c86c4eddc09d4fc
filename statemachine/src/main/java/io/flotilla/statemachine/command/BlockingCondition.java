package io.flotilla.statemachine.command;

import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/**
 * The condition that a blocked command waits for.
 *
 * @param type the value type that wakes it; values of other types are ignored
 * @param wakeOnDelete whether it also wakes when a key is deleted or changes type
 * @param keys the keys, any of which can wake it
 * @param retryArgv the command to run on wakeup; differs from the client's if that was relative to
 *     the current state
 * @param timeoutReply the reply on timeout, or where blocking is not allowed
 * @param retryAtMillis when it may succeed even if no key changes, in Unix milliseconds, or {@link
 *     #NEVER}. It only tells the leader when to log a retry, so it is not replicated state.
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record BlockingCondition(
    DataType<?> type,
    boolean wakeOnDelete,
    List<byte[]> keys,
    byte[][] retryArgv,
    Reply timeoutReply,
    long retryAtMillis) {
  /** The retry time of a command that only a change to a key can wake. */
  public static final long NEVER = Long.MAX_VALUE;

  /** Creates a condition without a retry time. */
  public BlockingCondition(
      DataType<?> type,
      boolean wakeOnDelete,
      List<byte[]> keys,
      byte[][] retryArgv,
      Reply timeoutReply) {
    this(type, wakeOnDelete, keys, retryArgv, timeoutReply, NEVER);
  }
}
