package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.format.ArchiveKeys.MetadataKey;
import io.flotilla.node.archive.store.ArchiveStore.StoredObject;
import io.flotilla.proto.archive.BaseManifest;
import io.flotilla.proto.archive.MetadataRecord;
import io.flotilla.proto.metadata.MetadataState;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;

/**
 * Finds a {@link Fork} of which retention has left only metadata records. Such a record has a
 * higher version than a base, but is older by the clocks of both the cluster and the store.
 */
final class DiscardedRecords {
  /** A base reads the metadata before it takes its snapshots. */
  private static final long MARGIN_MILLIS = Duration.ofMinutes(5).toMillis();

  private final ArchiveReader reader;
  private final SortedMap<Long, BaseManifest> manifests;
  private final Map<Long, Long> firstUploadMillis = new HashMap<>();

  DiscardedRecords(
      ArchiveReader reader,
      SortedMap<Long, BaseManifest> manifests,
      List<StoredObject> baseObjects) {
    this.reader = reader;
    this.manifests = manifests;
    for (StoredObject object : baseObjects) {
      reader
          .keys()
          .parseBase(object.key())
          .ifPresent(
              key -> firstUploadMillis.merge(key.timeMillis(), object.modifiedMillis(), Math::min));
    }
  }

  /** Returns the period from a record to the first base that contradicts it. */
  Optional<Fork> find(MetadataKey key, long modifiedMillis) throws RecoveryException {
    for (var base : manifests.tailMap(key.timeMillis() + MARGIN_MILLIS).entrySet()) {
      long millis = base.getKey();
      long version = base.getValue().getMetadata().getVersion();
      if (key.version() > version
          && modifiedMillis < firstUploadMillis.getOrDefault(millis, 0L)
          && !followsBase(key, version)) {
        return Optional.of(
            new Fork(
                key.timeMillis(),
                millis - 1,
                key.key() + " and " + reader.keys().manifest(millis)));
      }
    }
    return Optional.empty();
  }

  /** If the record names that base or a later one, the clocks were only set back. */
  private boolean followsBase(MetadataKey key, long baseVersion) throws RecoveryException {
    try {
      MetadataState state = reader.read(key.key(), MetadataRecord.parser()).getMetadata();
      BaseManifest named = manifests.get(state.getArchive().getLastBase().getTimeMillis());
      return named != null && named.getMetadata().getVersion() >= baseVersion;
    } catch (RecoveryException e) {
      if (!e.isDamage()) {
        throw e;
      }
      return true; // The catalog reports the damage.
    }
  }
}
