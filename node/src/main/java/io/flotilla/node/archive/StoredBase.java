package io.flotilla.node.archive;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.archive.format.CorruptObjectException;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.archive.store.ArchiveStore.StoredObject;
import io.flotilla.node.archive.store.MissingObjectException;
import io.flotilla.proto.archive.BaseManifest;
import io.flotilla.proto.archive.BaseShard;
import io.flotilla.proto.metadata.Shard;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * A base as retention finds it in the store.
 *
 * @param parts the keys of the snapshot parts that exist
 * @param modifiedMillis when its newest object was written, by the store's clock
 * @param metadataVersion orders bases without a clock; 0 without a readable manifest
 * @param indexes the last entry of each group that the base contains
 */
record StoredBase(
    long timeMillis,
    State state,
    Set<String> parts,
    long modifiedMillis,
    long metadataVersion,
    Map<String, Long> indexes) {

  enum State {
    /** There is no manifest: the base is in progress, abandoned or partly deleted. */
    INCOMPLETE,
    UNREADABLE_MANIFEST,
    MISSING_PARTS,
    USABLE
  }

  /** Returns the cluster's bases in the order of their times. */
  static List<StoredBase> list(ArchiveStore store, ArchiveKeys keys) throws IOException {
    Map<Long, List<StoredObject>> byTime = new TreeMap<>();
    for (StoredObject object : store.list(keys.bases())) {
      keys.parseBase(object.key())
          .ifPresent(key ->
              byTime.computeIfAbsent(key.timeMillis(), time -> new ArrayList<>()).add(object));
    }
    List<StoredBase> bases = new ArrayList<>();
    for (Map.Entry<Long, List<StoredObject>> base : byTime.entrySet()) {
      bases.add(read(store, keys, base.getKey(), base.getValue()));
    }
    return bases;
  }

  boolean hasManifest() {
    return state == State.USABLE || state == State.MISSING_PARTS;
  }

  /** Returns the index up to which a recovery from this base needs none of a group's log. */
  long indexOf(String groupId) {
    return indexes.getOrDefault(groupId, -1L);
  }

  /** Whether it has entries beyond the other base. With older metadata, that indicates a fork. */
  boolean isAheadOf(StoredBase other) {
    return other.indexes.entrySet().stream()
        .anyMatch(shard -> indexOf(shard.getKey()) > shard.getValue());
  }

  private static StoredBase read(
      ArchiveStore store, ArchiveKeys keys, long time, List<StoredObject> objects)
      throws IOException {
    Set<String> parts = new TreeSet<>(objects.stream().map(StoredObject::key).toList());
    long modified = objects.stream().mapToLong(StoredObject::modifiedMillis).max().orElseThrow();
    if (!parts.remove(keys.manifest(time))) {
      return new StoredBase(time, State.INCOMPLETE, parts, modified, 0, Map.of());
    }
    BaseManifest manifest;
    try {
      manifest = ArchiveObjects.read(store, keys.manifest(time), BaseManifest.parser());
    } catch (CorruptObjectException | MissingObjectException e) {
      return new StoredBase(time, State.UNREADABLE_MANIFEST, parts, modified, 0, Map.of());
    }
    State state = hasAllParts(keys, time, manifest, parts) ? State.USABLE : State.MISSING_PARTS;
    long version = manifest.getMetadata().getVersion();
    return new StoredBase(time, state, parts, modified, version, indexes(manifest));
  }

  private static boolean hasAllParts(
      ArchiveKeys keys, long time, BaseManifest manifest, Set<String> parts) {
    for (BaseShard shard : manifest.getShardsList()) {
      for (int part = 0; part < shard.getParts(); part++) {
        if (!parts.contains(keys.part(time, shard.getGroupId(), part))) {
          return false;
        }
      }
    }
    return true;
  }

  private static Map<String, Long> indexes(BaseManifest manifest) {
    Map<String, Long> indexes = new HashMap<>();
    for (Shard removed : manifest.getMetadata().getRemovedShardsList()) {
      indexes.put(removed.getGroupId(), Long.MAX_VALUE);
    }
    manifest.getShardsList().forEach(shard -> indexes.put(shard.getGroupId(), shard.getIndex()));
    return indexes;
  }
}
