package io.flotilla.node.shard.lease;

/** Why a read at a plain port was not served immediately although local reads are on. */
public enum Fallback {
  NO_LEASE,
  /** The shard loop is occupied, as by a long script. */
  BUSY,
  /** An entry that this replica has not applied may change the reply. */
  PENDING_WRITE,
  /** The read is expensive, fails, depends on the time, or meets a lock or an expiration. */
  COMMAND
}
