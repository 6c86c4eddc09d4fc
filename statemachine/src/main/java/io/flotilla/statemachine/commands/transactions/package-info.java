/**
 * MULTI, EXEC and related commands. The session queues a transaction, and the state machine applies
 * it as one log entry.
 */
@NullMarked
package io.flotilla.statemachine.commands.transactions;

import org.jspecify.annotations.NullMarked;
