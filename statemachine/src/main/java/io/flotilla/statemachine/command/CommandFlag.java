package io.flotilla.statemachine.command;

import java.util.Locale;

/** Command flags, named as in {@code COMMAND INFO}. Source: Redis's command flags. */
public enum CommandFlag {
  /** Changes data. */
  WRITE,
  /** Reads data. */
  READONLY,
  /** Rejected when memory is over its limit. */
  DENYOOM,
  /** An administrative command. */
  ADMIN,
  /** A Pub/Sub command. */
  PUBSUB,
  /** Not allowed in scripts. */
  NOSCRIPT,
  /** May block its client. */
  BLOCKING,
  /** Allowed while the node is loading. */
  LOADING,
  /** Allowed on a stale replica. */
  STALE,
  /** Not shown by MONITOR. */
  SKIP_MONITOR,
  /** Not recorded in the slow log. */
  SKIP_SLOWLOG,
  /** Allowed on a slot that is being imported. */
  ASKING,
  /** Takes constant or logarithmic time. */
  FAST,
  /** Needs no authentication. */
  NO_AUTH,
  /** May write although it is not a write. */
  MAY_REPLICATE,
  /** Not allowed in MULTI. */
  NO_MULTI,
  /** The positions of its keys depend on its arguments. */
  MOVABLEKEYS,
  /** Allowed while a script runs. */
  ALLOW_BUSY,
  /** Not allowed while a replica loads in the background. */
  NO_ASYNC_LOADING,
  /** Its keys are optional, despite its key specs. */
  NO_MANDATORY_KEYS;

  /** The name, as {@code COMMAND INFO} shows it. */
  public String redisName() {
    return name().toLowerCase(Locale.ROOT);
  }
}
