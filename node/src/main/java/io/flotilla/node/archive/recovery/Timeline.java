package io.flotilla.node.archive.recovery;

import io.flotilla.proto.archive.BaseManifest;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A base, and the logs that continue from it.
 *
 * @param timeMillis the time in the base's keys
 * @param partBytes the stored size of each snapshot part, by key
 * @param logs those of the base's shards and of all later ones, by shard number
 * @param open the logs that may lack later writes; the others belong to removed shards
 */
record Timeline(
    long timeMillis,
    BaseManifest manifest,
    Map<String, Long> partBytes,
    List<ShardLog> logs,
    List<ShardLog> open) {
  /** Shards upload independently, so their logs normally end up to a few intervals apart. */
  private static final int NORMAL_LAG_UPLOADS = 6;

  private static final long MIN_NORMAL_LAG_MILLIS = 60_000;

  /** Orders bases without a clock, because each one changes the metadata. */
  long metadataVersion() {
    return manifest.getMetadata().getVersion();
  }

  /** The latest time that all shards have reached. */
  long endMillis() {
    return open.stream().mapToLong(ShardLog::endMillis).min().orElse(timeMillis);
  }

  /** The latest time that any shard has reached. */
  long furthestMillis() {
    return logs.stream().mapToLong(ShardLog::endMillis).max().orElse(timeMillis);
  }

  boolean contains(long millis) {
    return timeMillis <= millis && millis <= endMillis();
  }

  Optional<ShardLog> log(String groupId) {
    return logs.stream().filter(log -> log.groupId().equals(groupId)).findFirst();
  }

  /** Whether the shard was removed after its log had been archived. */
  boolean isClosed(ShardLog log) {
    return open.stream().noneMatch(each -> each.groupId().equals(log.groupId()));
  }

  /** The log with the earliest hole. */
  Optional<ShardLog> firstHole() {
    return logs.stream()
        .filter(log -> log.afterHole() != null)
        .min(Comparator.comparingLong(ShardLog::endMillis));
  }

  /** The shortest log, if it ends before this time by more than pending uploads can explain. */
  Optional<ShardLog> laggard(long millis) {
    long uploadMillis = manifest.getMetadata().getArchive().getUploadEveryMillis();
    long normalMillis = Math.max(MIN_NORMAL_LAG_MILLIS, NORMAL_LAG_UPLOADS * uploadMillis);
    return open.stream()
        .filter(log -> log.endMillis() < millis - normalMillis)
        .min(Comparator.comparingLong(ShardLog::endMillis));
  }
}
