package io.flotilla.node.consensus;

import java.util.UUID;

/**
 * Identifies a Raft group on the wire and on disk: one per shard, and one for the metadata group.
 * Never reused.
 */
public record GroupId(UUID uuid) {
  @Override
  public String toString() {
    return uuid.toString();
  }
}
