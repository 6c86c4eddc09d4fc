package io.flotilla.node.pubsub;

/** A channel, pattern or shard channel. */
record Subject(Topic topic, String name) {
  /** Approximate memory of the entries for one name in the tables of subscriber counts. */
  private static final long OVERHEAD_BYTES = 250;

  /** Returns the memory that it is counted with, in bytes. */
  long bytes() {
    return OVERHEAD_BYTES + name.length();
  }
}
