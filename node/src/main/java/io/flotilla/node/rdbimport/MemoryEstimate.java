package io.flotilla.node.rdbimport;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.metadata.SlotRanges;
import java.util.ArrayList;
import java.util.List;

/**
 * The memory that a file's keys will need, by slot. It only leads to warnings, because keys may
 * replace existing ones, expire or be evicted during the import.
 */
public final class MemoryEstimate {
  /** Approximately what the keyspace counts for a key besides its name and value. */
  private static final int KEY_OVERHEAD_BYTES = 72;

  private final long[] slotBytes = new long[HashSlot.COUNT];

  void add(byte[] key, Value value) {
    long valueBytes =
        value instanceof StringValue ? value.bytesUpTo(Long.MAX_VALUE) : value.footprint();
    slotBytes[HashSlot.of(key)] += KEY_OVERHEAD_BYTES + key.length + valueBytes;
  }

  /** Returns a warning for each surveyed node that has less free memory than its replicas need. */
  public List<String> warnings(MetadataState state, List<SurveyResponse> surveys) {
    List<String> warnings = new ArrayList<>();
    for (Node node : state.getNodesList()) {
      long needed =
          state.getShardsList().stream()
              .filter(shard -> shard.getReplicasList().contains(node.getId()))
              .mapToLong(shard ->
                  SlotRanges.ownedBy(shard, state).stream()
                      .mapToLong(slot -> slotBytes[slot])
                      .sum())
              .sum();
      for (SurveyResponse survey : surveys) {
        if (survey.getNodeId().equals(node.getId()) && needed > survey.getRoomBytes()) {
          warnings.add(
              "node %s has %d MiB free for data, but the file's keys need about %d MiB there"
                  .formatted(
                      node.getName(), survey.getRoomBytes() >> 20, Math.ceilDiv(needed, 1L << 20)));
        }
      }
    }
    return warnings;
  }
}
