package io.flotilla.statemachine.ids;

/**
 * A shard's permanent ID: 40 lowercase hexadecimal digits, as shown by {@code CLUSTER MYSHARDID}.
 * Never reused.
 */
public record ShardId(String hex) implements Comparable<ShardId> {
  public ShardId {
    if (!NodeId.isValid(hex)) {
      throw new IllegalArgumentException(
          "a shard id must be 40 lowercase hexadecimal digits, not \"" + hex + "\"");
    }
  }

  @Override
  public int compareTo(ShardId other) {
    return hex.compareTo(other.hex);
  }

  @Override
  public String toString() {
    return hex;
  }
}
