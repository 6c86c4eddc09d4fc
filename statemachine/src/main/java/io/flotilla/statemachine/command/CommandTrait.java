package io.flotilla.statemachine.command;

/** Properties of a command that, unlike a {@link CommandFlag}, COMMAND INFO does not show. */
public enum CommandTrait {
  /** A read that would reply differently inside a log entry, and so is never moved into one. */
  DIFFERS_WHEN_LOGGED,
  /** Runs immediately even after MULTI. */
  NEVER_QUEUED,
  /** A read that CLIENT PAUSE WRITE delays, because in Redis it may write. */
  PAUSED_AS_WRITE,
  /** Publishes to the channel in its first argument, which counts as a write. */
  PUBLISHES,
  /** Its arguments are channels that the ACL must allow. */
  SUBSCRIBES_TO_CHANNELS,
  /** Its arguments are channel patterns that the ACL must allow. */
  SUBSCRIBES_TO_PATTERNS,
  /** Registers its connection until that closes, so EXEC skips it if it has already closed. */
  NEEDS_OPEN_CONNECTION
}
