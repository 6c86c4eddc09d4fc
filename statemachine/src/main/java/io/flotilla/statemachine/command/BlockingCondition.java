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
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record BlockingCondition(
    DataType<?> type,
    boolean wakeOnDelete,
    List<byte[]> keys,
    byte[][] retryArgv,
    Reply timeoutReply) {}
