package io.flotilla.node.metrics;

import java.util.Locale;

/**
 * The causes of latency that LATENCY reports, with Redis's event names where an equivalent exists.
 */
public enum LatencyEvent {
  COMMAND("A command kept its shard busy. SLOWLOG GET shows which one."),
  FAST_COMMAND(
      "A normally fast command was slow: it had very many arguments, or the node had"
          + " to wait for a CPU."),
  EXPIRE_CYCLE(
      "Removing expired keys kept a shard busy. Spread out the TTLs of keys that are"
          + " written together."),
  EVICTION_CYCLE(
      "Evicting keys kept a shard busy: maxmemory was lowered, or large values displace many small ones."),
  AOF_FSYNC_ALWAYS("An fsync of the Raft log was slow. Give the node a dedicated disk."),
  RAFT_COMMIT(
      "Writes waited for a quorum or behind a slow command. Check the other nodes'"
          + " latency events and the network."),
  READ_CONFIRM(
      "Reads waited for other nodes to confirm the leader. Check the network and"
          + " those nodes' pauses."),
  GC_PAUSE(
      "Garbage collection paused the node. MEMORY DOCTOR shows whether the heap is"
          + " too small."),
  SNAPSHOT_STEP(
      "Capturing keys for a snapshot kept a shard busy: they were very large, or the node had to"
          + " wait for a CPU."),
  LOG_ROLL(
      "Closing a Raft log segment or creating the next one was slow. Give the node a dedicated"
          + " disk."),
  SCHEDULING_DELAY(
      "The node could not run, although no garbage collection paused it: a CPU quota, swapping,"
          + " other processes, its own JIT compiler, or a safepoint such as a heap dump.");

  private final String advice;

  LatencyEvent(String advice) {
    this.advice = advice;
  }

  /** Returns the event name shown to clients. */
  public String eventName() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Returns an explanation and a suggested remedy. */
  public String advice() {
    return advice;
  }
}
