package io.flotilla.node.archive;

import io.flotilla.node.archive.StoredBase.State;
import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveKeys.MetadataKey;
import io.flotilla.node.archive.format.ArchiveKeys.SegmentKey;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.archive.store.ArchiveStore.StoredObject;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * One pass that deletes one history's expired objects. It keeps the newest usable base that is
 * older than the retention period, called the anchor, and everything after it.
 *
 * <p>Manifests are deleted first, so an interrupted pass leaves every remaining base whole. A pass
 * deletes only what precedes its own anchor, so concurrent passes cannot delete the newest usable
 * base between them.
 *
 * <p>No single clock can expire anything. Bases are ordered by their metadata versions. The present
 * is the earlier of the caller's time and the store's latest modification time, and a base is no
 * older than the log entries that it contains.
 */
public final class ArchiveRetention {
  /** A probe or an incomplete base that has not been written for this long has no writer. */
  static final Duration ABANDONED = Duration.ofHours(1);

  private static final Comparator<StoredBase> ORDER =
      Comparator.comparingLong(StoredBase::metadataVersion)
          .thenComparingLong(StoredBase::timeMillis);

  private final ArchiveStore store;
  private final ArchiveKeys keys;
  private final long callerMillis;
  private final List<StoredBase> bases;

  /** By a base's time: the time of the latest log segment that it contains. */
  private final Map<Long, Long> contentMillis = new HashMap<>();

  /** By group: the last index of its first segment. */
  private final Map<String, Long> firstSegmentEnds = new TreeMap<>();

  private long storeMillis;
  private int deleted;

  private ArchiveRetention(ArchiveStore store, ArchiveKeys keys, long nowMillis)
      throws IOException {
    this.store = store;
    this.keys = keys;
    callerMillis = nowMillis;
    bases = StoredBase.list(store, keys);
    storeMillis = bases.stream().mapToLong(StoredBase::modifiedMillis).max().orElse(0);
  }

  /**
   * Runs a pass and returns the number of deleted objects. A pass lists the whole archive, so it
   * should run after each base and otherwise about once an hour.
   */
  public static int run(ArchiveStore store, ArchiveKeys keys, long nowMillis, long retainMillis)
      throws IOException {
    ArchiveRetention pass = new ArchiveRetention(store, keys, nowMillis);
    for (String groupId : store.children(keys.logs())) {
      pass.inspectLog(groupId);
    }
    Optional<StoredBase> anchor = pass.anchor(pass.nowMillis() - retainMillis);
    if (anchor.isPresent()) {
      pass.deleteBefore(anchor.get());
    }
    pass.deleteAbandoned();
    return pass.deleted;
  }

  private long nowMillis() {
    return storeMillis == 0 ? callerMillis : Math.min(callerMillis, storeMillis);
  }

  /** Keeps only a summary, because the listings of all logs together can exceed the heap. */
  private void inspectLog(String groupId) throws IOException {
    for (StoredObject object : store.list(keys.log(groupId))) {
      SegmentKey segment = keys.parseSegment(object.key()).orElse(null);
      if (segment == null) {
        continue;
      }
      storeMillis = Math.max(storeMillis, object.modifiedMillis());
      firstSegmentEnds.merge(groupId, segment.lastIndex(), Math::min);
      // A time after the upload is wrong, and would suspend retention until it arrives.
      long time = Math.min(segment.timeMillis(), object.modifiedMillis());
      for (StoredBase base : bases) {
        if (segment.lastIndex() <= base.indexOf(groupId)) {
          contentMillis.merge(base.timeMillis(), time, Math::max);
        }
      }
    }
  }

  private Optional<StoredBase> anchor(long cutoffMillis) {
    return bases.stream()
        .filter(base -> base.state() == State.USABLE && base.timeMillis() <= cutoffMillis)
        .filter(base -> contentMillis.getOrDefault(base.timeMillis(), cutoffMillis) <= cutoffMillis)
        .max(ORDER);
  }

  private void deleteBefore(StoredBase anchor) throws IOException {
    List<StoredBase> expired = new ArrayList<>();
    List<StoredBase> kept = new ArrayList<>();
    for (StoredBase base : bases) {
      if (base.hasManifest()) {
        (ORDER.compare(base, anchor) < 0 && !base.isAheadOf(anchor) ? expired : kept).add(base);
      } else if (base.state() != State.INCOMPLETE && base.timeMillis() < anchor.timeMillis()) {
        expired.add(base);
      }
    }
    for (StoredBase base : expired) {
      delete(keys.manifest(base.timeMillis()));
    }
    for (StoredBase base : expired) {
      deleteParts(base);
    }
    deleteSegments(kept);
    deleteMetadataBefore(Collections.min(kept, ORDER).metadataVersion());
  }

  private void deleteSegments(List<StoredBase> kept) throws IOException {
    for (Map.Entry<String, Long> log : firstSegmentEnds.entrySet()) {
      String groupId = log.getKey();
      long contained = kept.stream().mapToLong(base -> base.indexOf(groupId)).min().orElseThrow();
      if (log.getValue() > contained) {
        continue;
      }
      for (StoredObject object : store.list(keys.log(groupId))) {
        if (keys.parseSegment(object.key()).filter(s -> s.lastIndex() <= contained).isPresent()) {
          delete(object.key());
        }
      }
    }
  }

  /** Keeps the record that was current at this version. */
  private void deleteMetadataBefore(long version) throws IOException {
    List<MetadataKey> records =
        store.list(keys.metadataRecords()).stream()
            .flatMap(object -> keys.parseMetadata(object.key()).stream())
            .filter(record -> record.version() <= version)
            .toList();
    for (int i = 0; i < records.size() - 1; i++) {
      delete(records.get(i).key());
    }
  }

  /** The base that was written last may only be slow, so it stays until another one begins. */
  private void deleteAbandoned() throws IOException {
    long limit = nowMillis() - ABANDONED.toMillis();
    long latest = bases.stream().mapToLong(StoredBase::modifiedMillis).max().orElse(0);
    for (StoredBase base : bases) {
      if (base.state() == State.INCOMPLETE && base.modifiedMillis() < Math.min(limit, latest)) {
        deleteParts(base);
      }
    }
    for (StoredObject probe : store.list(keys.probes())) {
      if (probe.modifiedMillis() < limit) {
        delete(probe.key());
      }
    }
  }

  private void deleteParts(StoredBase base) throws IOException {
    for (String part : base.parts()) {
      delete(part);
    }
  }

  private void delete(String key) throws IOException {
    store.delete(key);
    deleted++;
  }
}
