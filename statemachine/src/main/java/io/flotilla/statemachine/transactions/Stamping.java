package io.flotilla.statemachine.transactions;

/** Whether a shard adds a {@link ListingStamp} to its part of a listing, and when it reads. */
public enum Stamping {
  /** No stamp. The read waits for the transactions that hold locks when it arrives. */
  NONE,
  /** The read waits likewise, so that a recent write does not make the listing start again. */
  AFTER_LOCKS,
  /** The read ignores locks, whose holders are waiting for the listing. */
  AT_ONCE
}
