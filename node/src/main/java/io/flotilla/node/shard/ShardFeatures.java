package io.flotilla.node.shard;

import io.flotilla.statemachine.command.FeatureLevel;

/** What a shard's feature level allows, as a replica publishes it to other threads. */
public record ShardFeatures(int level) {
  /** Whether the leader can decode the term that an origin sends with its reads. */
  boolean supportsOriginTerms() {
    return level >= FeatureLevel.ORIGIN_TERMS;
  }

  /** Whether a large command can be split into several entries. */
  public boolean supportsChunking() {
    return level >= FeatureLevel.CHUNKED_COMMANDS;
  }

  /** Whether a connection's commands can overlap in several entries. */
  public boolean supportsChains() {
    return level >= FeatureLevel.CHAINED_WRITES;
  }

  /** Whether all origins understand the report that a run waits for a lock. */
  public boolean reportsLockWaits() {
    return level >= FeatureLevel.LOCK_WAIT_REPORTS;
  }

  /** Whether the state machine enforces an origin's limit on the reply to a logged command. */
  public boolean limitsForwardedReplies() {
    return level >= FeatureLevel.REPLY_COPIES;
  }

  /** Whether a batch can carry a budget. */
  boolean hasBudgets() {
    return level >= FeatureLevel.ENTRY_BUDGET;
  }

  /** Whether a batch's timestamp has microseconds. */
  boolean hasMicros() {
    return level >= FeatureLevel.MICROSECOND_TIME;
  }
}
