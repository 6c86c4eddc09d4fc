package io.flotilla.node.rdbimport;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.KeyspaceBytes;
import io.flotilla.statemachine.metadata.SlotRanges;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntToLongFunction;
import java.util.function.Supplier;

/**
 * The memory that a file's keys need, by slot. Nothing is rejected because of it, since keys may
 * replace existing ones, expire or be evicted during the import.
 */
public final class MemoryEstimate {
  /** Approximately what the keyspace counts for a key besides its name and value. */
  public static final int KEY_OVERHEAD_BYTES = 72;

  /** Replaying less data than this takes a fraction of a second. */
  private static final long SNAPSHOT_MIN_BYTES = 8 << 20;

  /** A snapshot rewrites all of a shard's data, so it may have at most this many times as much. */
  private static final int SNAPSHOT_MAX_RATIO = 8;

  private static final String MAXMEMORY_FIELD = "flotilla-setting:maxmemory";

  private final long[] slotBytes = new long[HashSlot.COUNT];

  /** The file's own setting; 0 if it has none. */
  private long maxmemoryBytes;

  void onAuxField(String name, byte[] value) {
    if (name.equals(MAXMEMORY_FIELD) && Ascii.text(value).matches("\\d{1,18}")) {
      maxmemoryBytes = Long.parseLong(Ascii.text(value));
    }
  }

  void add(int database, byte[] key, Value value, int featureLevel) {
    if (featureLevel >= FeatureLevel.PACKED_SIZES) {
      slotBytes[Databases.owningSlot(database, key)] += KeyspaceBytes.ofKey(key, value);
    } else {
      add(database, key, value.footprint());
    }
  }

  void add(int database, byte[] key, long valueBytes) {
    slotBytes[Databases.owningSlot(database, key)] += KEY_OVERHEAD_BYTES + key.length + valueBytes;
  }

  /** Adds a database whose keys are unknown, assuming that they are spread evenly. */
  public void addDatabase(int database, long bytes) {
    if (database == Databases.FIRST) {
      Arrays.setAll(slotBytes, slot -> slotBytes[slot] + bytes / HashSlot.COUNT);
    } else {
      slotBytes[Databases.anchorSlot(database)] += bytes;
    }
  }

  /**
   * Returns the shards that have received so much that a snapshot is worth its cost.
   *
   * @param survey asks the nodes for the bytes in their slots; called only if that matters
   */
  public List<Shard> shardsToSnapshot(MetadataState state, Supplier<List<SurveyResponse>> survey) {
    List<Shard> grown =
        state.getShardsList().stream()
            .filter(shard -> bytesOf(shard, state) >= SNAPSHOT_MIN_BYTES)
            .toList();
    List<SurveyResponse> surveys = grown.isEmpty() ? List.of() : survey.get();
    return grown.stream()
        .filter(shard ->
            surveys.stream()
                .allMatch(each ->
                    sum(shard, state, slot -> slot < each.getBytesCount() ? each.getBytes(slot) : 0)
                        <= SNAPSHOT_MAX_RATIO * bytesOf(shard, state)))
        .toList();
  }

  private long bytesOf(Shard shard, MetadataState state) {
    return sum(shard, state, slot -> slotBytes[slot]);
  }

  private static long sum(Shard shard, MetadataState state, IntToLongFunction bytesOfSlot) {
    return SlotRanges.ownedBy(shard, state).stream().mapToLong(bytesOfSlot).sum();
  }

  /** Returns a warning for each surveyed node that has less free memory than its replicas need. */
  public List<String> warnings(MetadataState state, List<SurveyResponse> surveys) {
    List<String> warnings = new ArrayList<>();
    boolean isEmpty =
        surveys.stream()
            .flatMap(each -> each.getBytesList().stream())
            .allMatch(bytes -> bytes == 0);
    for (Node node : state.getNodesList()) {
      long needed =
          state.getShardsList().stream()
              .filter(shard -> shard.getReplicasList().contains(node.getId()))
              .mapToLong(shard -> bytesOf(shard, state))
              .sum();
      if (isEmpty && maxmemoryBytes > 0 && needed > maxmemoryBytes) {
        warnings.add(
            "a restore sets the backup's maxmemory of %d MiB, but the keys need about %d MiB on node %s"
                .formatted(maxmemoryBytes >> 20, Math.ceilDiv(needed, 1L << 20), node.getName()));
      }
      for (SurveyResponse survey : surveys) {
        if (survey.getNodeId().equals(node.getId()) && needed > survey.getRoomBytes()) {
          warnings.add(
              "node %s has %d MiB free for data, but the keys need about %d MiB there"
                  .formatted(
                      node.getName(), survey.getRoomBytes() >> 20, Math.ceilDiv(needed, 1L << 20)));
        }
      }
    }
    return warnings;
  }
}
