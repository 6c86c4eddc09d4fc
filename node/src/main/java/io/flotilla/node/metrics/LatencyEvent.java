package io.flotilla.node.metrics;

import java.util.Locale;

/**
 * What can make clients wait, by the names of LATENCY; Redis's names where it has the same thing.
 */
public enum LatencyEvent {
  COMMAND("A command kept its shard busy. SLOWLOG GET tells which."),
  FAST_COMMAND(
      "A command that does little took long: it had very many arguments, or the node had to wait for a processor."),
  EXPIRE_CYCLE(
      "Removing expired keys kept a shard busy. Spread the deadlines of keys that are written together."),
  EVICTION_CYCLE(
      "Evicting keys kept a shard busy: maxmemory was lowered, or large values displace many small ones."),
  AOF_FSYNC_ALWAYS(
      "The disk was slow to make a log durable. Give the node a disk that nothing else writes to."),
  RAFT_COMMIT(
      "Writes waited for a majority, or behind a slow command. Look at the other nodes' events, and at the network."),
  READ_CONFIRM(
      "Reads waited for other nodes to confirm their leader. Look at the network, and at those nodes' pauses."),
  GC_PAUSE("The JVM's collector stopped the node. MEMORY DOCTOR tells whether the heap is short.");

  private final String advice;

  LatencyEvent(String advice) {
    this.advice = advice;
  }

  /** Its name for clients. */
  public String word() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** What it means, and what to do. */
  public String advice() {
    return advice;
  }
}
