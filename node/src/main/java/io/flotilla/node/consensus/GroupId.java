package io.flotilla.node.consensus;

import java.util.UUID;

/**
 * Identifies a Raft group on the wire and on disk: one per shard, and one for the metadata group.
 * Never reused.
 */
public record GroupId(UUID uuid) {
  /** The group's contribution to the PRNG seeds of its entries. It must never change. */
  public long randomSeed() {
    return uuid.getMostSignificantBits() * 31 + uuid.getLeastSignificantBits();
  }

  @Override
  public String toString() {
    return uuid.toString();
  }
}
