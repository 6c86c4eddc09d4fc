package io.flotilla.node.forwarding;

/** How many replicas other than the leader have an entry on disk, and how many have applied it. */
public record ReplicaCounts(int persisted, int applied) {
  static final ReplicaCounts NONE = new ReplicaCounts(0, 0);
}
