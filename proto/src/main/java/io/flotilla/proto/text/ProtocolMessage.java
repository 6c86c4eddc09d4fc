package io.flotilla.proto.text;

import org.jspecify.annotations.Nullable;

/**
 * The messages whose text is part of a protocol: they reach another process in a string field or a
 * log, and that process acts on them. It may run another version, so the texts never change.
 *
 * <p>A new condition gets a typed field instead of a constant here.
 */
public enum ProtocolMessage {
  // A leader's reasons for rejecting a forwarded run, which its origin reads.
  ELECTION("an election is in progress"),
  LOCK_WAIT_TIMED_OUT("timed out waiting for a key that a transaction has locked"),
  LOCK_WAITERS_FULL("requests that wait for locked keys hold too much memory"),
  LEADER_MEMORY_FULL("in-flight requests hold too much memory on the shard's leader"),

  // A replica's reasons for failing its part of a backup, which the coordinating node reads.
  SNAPSHOT_IN_PROGRESS("another snapshot is in progress"),
  NO_HEAP_FOR_COPY("the heap has no space for a copy of a large value"),

  // A node's reasons for being unready, which the CLI reads.
  RESTORING_INDEXES("has not caught up with its search indexes"),
  REPLACING_NODE("has not finished replacing"),
  WAITING_FOR_LINKS("is waiting for links"),
  SNAPSHOT_PROGRESS("MiB of snapshots"),
  READING_LOGS("reading its logs"),
  REPLAY_PROGRESS("(entry"),

  // Parts of a node's log lines, which the CLI reads.
  ID_RETIRED("its id is retired"),
  PREVIOUS_EXIT("the previous process ended");

  private final String text;

  ProtocolMessage(String text) {
    this.text = text;
  }

  public String text() {
    return text;
  }

  /** Whether a received text contains this message. Senders and relays add details around it. */
  public boolean isIn(@Nullable String received) {
    return received != null && received.contains(text);
  }
}
