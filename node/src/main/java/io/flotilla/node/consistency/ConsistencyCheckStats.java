package io.flotilla.node.consistency;

import java.util.concurrent.atomic.LongAdder;

/**
 * Outcome counters for the consistency checks that this node ran on one shard, periodically or on
 * an operator's request.
 */
public final class ConsistencyCheckStats {
  private final LongAdder agreed = new LongAdder();
  private final LongAdder incomplete = new LongAdder();
  private final LongAdder disagreed = new LongAdder();
  private volatile long agreedIndex;
  private volatile long agreedMillis;

  void count(DigestComparison.Outcome outcome, long index, long nowMillis) {
    switch (outcome) {
      case AGREED -> {
        agreed.increment();
        agreedIndex = index;
        agreedMillis = nowMillis;
      }
      case INCOMPLETE -> incomplete.increment();
      case DISAGREED -> disagreed.increment();
    }
  }

  /** Returns the number of checks in which all replicas agreed. */
  public long agreed() {
    return agreed.sum();
  }

  /** Returns the number of checks in which some replicas did not respond and the rest agreed. */
  public long incomplete() {
    return incomplete.sum();
  }

  /** Returns the number of checks that found differing replicas. */
  public long disagreed() {
    return disagreed.sum();
  }

  /** Returns the log index at which all replicas last agreed; 0 if never. */
  public long agreedIndex() {
    return agreedIndex;
  }

  /** Returns when all replicas last agreed, in Unix milliseconds; 0 if never. */
  public long agreedMillis() {
    return agreedMillis;
  }
}
