package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.format.ArchiveKeys.BaseKey;
import io.flotilla.node.archive.format.ArchiveKeys.MetadataKey;
import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import io.flotilla.node.archive.store.ArchiveStore.StoredObject;
import io.flotilla.node.archive.store.MissingObjectException;
import io.flotilla.proto.archive.BaseManifest;
import io.flotilla.proto.archive.BaseShard;
import io.flotilla.proto.archive.MetadataRecord;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.proto.metadata.Shard;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The contents of one history, from its listings, manifests and metadata records. It reads no
 * snapshot and few log segments, and ignores objects with other names and those of a {@link Fork}.
 */
final class Catalog {
  private final ArchiveReader reader;
  private final SortedMap<String, List<Segment>> segments = new TreeMap<>();
  private final Map<String, SegmentChains> chains = new HashMap<>();
  private final List<MetadataKey> records = new ArrayList<>();
  private final ShardHistory history = new ShardHistory();
  private final MetadataHistory metadata = new MetadataHistory();
  private final List<Timeline> timelines = new ArrayList<>();
  private final SortedMap<Long, String> unusableBases = new TreeMap<>();
  private final List<String> damagedRecords = new ArrayList<>();
  private final Map<Long, Long> baseVersions = new HashMap<>();
  private LastSync lastSync = LastSync.NONE;
  private Optional<Fork> fork = Optional.empty();
  private long bytes;

  private Catalog(ArchiveReader reader) {
    this.reader = reader;
  }

  static Catalog read(ArchiveReader reader) throws RecoveryException {
    Catalog catalog = new Catalog(reader);
    catalog.read();
    return catalog;
  }

  private void read() throws RecoveryException {
    List<StoredObject> baseObjects = reader.list(reader.keys().bases());
    listSegments();
    fork = Fork.find(reader, segments.values());
    SortedMap<Long, BaseManifest> manifests =
        readManifests(
            reader.manifests(baseObjects).stream()
                .filter(key -> !isForked(key.timeMillis()))
                .toList());
    List<StoredObject> recordObjects = reader.list(reader.keys().metadataRecords());
    extendFork(new DiscardedRecords(reader, manifests, baseObjects), recordObjects);
    manifests.keySet().removeIf(this::isForked);
    segments.values().forEach(log -> log.removeIf(each -> isForked(each.key().timeMillis())));
    segments.values().removeIf(List::isEmpty);
    readRecords(recordObjects);
    Map<String, Long> sizes = new HashMap<>();
    for (StoredObject object : baseObjects) {
      if (reader.keys().parseBase(object.key()).isPresent()) {
        sizes.put(object.key(), object.bytes());
        bytes += object.bytes();
      }
    }
    manifests.forEach((timeMillis, manifest) -> {
      history.add(manifest.getMetadata(), timeMillis);
      metadata.add(manifest.getMetadata(), timeMillis);
    });
    addUnlistedShards();
    manifests.forEach((timeMillis, manifest) -> addBase(timeMillis, manifest, sizes));
    timelines.sort(Comparator.comparingLong(Timeline::metadataVersion));
  }

  private void extendFork(DiscardedRecords discarded, List<StoredObject> objects)
      throws RecoveryException {
    for (StoredObject object : objects) {
      MetadataKey key = reader.keys().parseMetadata(object.key()).orElse(null);
      if (key != null && !isForked(key.timeMillis())) {
        discarded
            .find(key, object.modifiedMillis())
            .ifPresent(found -> fork = Optional.of(fork.orElse(found).span(found)));
      }
    }
  }

  private boolean isForked(long millis) {
    return fork.isPresent() && fork.get().contains(millis);
  }

  private void listSegments() throws RecoveryException {
    for (StoredObject object : reader.list(reader.keys().logs())) {
      reader
          .keys()
          .parseSegment(object.key())
          .ifPresent(key -> {
            segments
                .computeIfAbsent(key.groupId(), first -> new ArrayList<>())
                .add(new Segment(key, object.bytes(), object.modifiedMillis()));
            bytes += object.bytes();
          });
    }
  }

  private void addUnlistedShards() throws RecoveryException {
    for (List<Segment> log : segments.values()) {
      Segment first = log.getFirst();
      String group = first.key().groupId();
      try {
        if (history.find(group) == null) {
          history.addUnlisted(group, reader.read(first).getShardId(), first.key().timeMillis());
        }
      } catch (RecoveryException e) {
        damagedRecords.add(damage(e));
      }
    }
  }

  private void readRecords(List<StoredObject> objects) throws RecoveryException {
    for (StoredObject object : objects) {
      reader
          .keys()
          .parseMetadata(object.key())
          .filter(key -> !isForked(key.timeMillis()))
          .ifPresent(key -> {
            records.add(key);
            bytes += object.bytes();
          });
    }
    try (var loaded = new Prefetcher<>(records, this::readRecord)) {
      for (MetadataKey key : records) {
        try {
          MetadataRecord record = loaded.next();
          history.add(record.getMetadata(), key.timeMillis());
          metadata.add(key, record);
          lastSync = lastSync.then(record.getMetadata());
        } catch (RecoveryException e) {
          damagedRecords.add(damage(e));
        }
      }
    }
  }

  private MetadataRecord readRecord(MetadataKey key) throws RecoveryException {
    return reader.read(key.key(), MetadataRecord.parser());
  }

  private SortedMap<Long, BaseManifest> readManifests(List<BaseKey> keys) throws RecoveryException {
    SortedMap<Long, BaseManifest> manifests = new TreeMap<>();
    try (var loaded =
        new Prefetcher<>(keys, key -> reader.read(key.key(), BaseManifest.parser()))) {
      for (BaseKey key : keys) {
        try {
          BaseManifest manifest = loaded.next();
          manifests.put(key.timeMillis(), manifest);
          baseVersions.put(key.timeMillis(), manifest.getMetadata().getVersion());
        } catch (RecoveryException e) {
          unusableBases.put(key.timeMillis(), damage(e));
        }
      }
    }
    return manifests;
  }

  /** Describes a damaged object, and rethrows any other failure. */
  static String damage(RecoveryException e) throws RecoveryException {
    if (!e.isDamage()) {
      throw e;
    }
    return e.problem();
  }

  private void addBase(long timeMillis, BaseManifest manifest, Map<String, Long> sizes) {
    Map<String, Long> partBytes = new HashMap<>();
    for (BaseShard shard : manifest.getShardsList()) {
      for (int part = 0; part < shard.getParts(); part++) {
        String key = reader.keys().part(timeMillis, shard.getGroupId(), part);
        Long size = sizes.get(key);
        if (size == null) {
          unusableBases.put(
              timeMillis, String.valueOf(new MissingObjectException(key).getMessage()));
          return;
        }
        partBytes.put(key, size);
      }
    }
    List<ShardLog> logs = logs(timeMillis, manifest);
    List<ShardLog> open =
        logs.stream()
            .filter(log ->
                log.afterHole() != null
                    || !history.isRemovedWithWholeLog(log.groupId(), manifest.getMetadata()))
            .toList();
    timelines.add(new Timeline(timeMillis, manifest, partBytes, logs, open));
  }

  private List<ShardLog> logs(long timeMillis, BaseManifest manifest) {
    Map<String, BaseShard> snapshots =
        manifest.getShardsList().stream()
            .collect(Collectors.toMap(BaseShard::getGroupId, shard -> shard));
    Set<String> removed =
        manifest.getMetadata().getRemovedShardsList().stream()
            .map(Shard::getGroupId)
            .collect(Collectors.toSet());
    List<ShardLog> logs = new ArrayList<>();
    for (ShardHistory.Addition added : history.all()) {
      String group = added.shard().getGroupId();
      if (snapshots.containsKey(group) || !removed.contains(group)) {
        // A new shard starts after index 0, which is always one of Raft's own entries.
        logs.add(
            ShardLog.of(
                added.shard(),
                snapshots.getOrDefault(group, BaseShard.getDefaultInstance()),
                snapshots.containsKey(group)
                    ? timeMillis
                    : Math.max(timeMillis, added.timeMillis()),
                chains(group)));
      }
    }
    logs.sort(Comparator.comparingInt(log -> log.shard().getNumber()));
    return logs;
  }

  private SegmentChains chains(String groupId) {
    return chains.computeIfAbsent(
        groupId, first -> new SegmentChains(segments.getOrDefault(groupId, List.of())));
  }

  ArchiveReader reader() {
    return reader;
  }

  ShardHistory history() {
    return history;
  }

  Optional<Fork> fork() {
    return fork;
  }

  LastSync lastSync() {
    return lastSync;
  }

  /** The usable bases with their logs, oldest first: by metadata version, and then by time. */
  List<Timeline> timelines() {
    return timelines;
  }

  /** The problem of each base that cannot be used, by its time. */
  SortedMap<Long, String> unusableBases() {
    return unusableBases;
  }

  /** Whether an unusable base lies beyond these logs, and is not known to be older. */
  boolean hasUnusableBaseAfter(Timeline timeline) {
    long version = timeline.metadataVersion();
    return unusableBases.tailMap(timeline.endMillis() + 1).keySet().stream()
        .anyMatch(millis -> baseVersions.getOrDefault(millis, version) >= version);
  }

  /** Records that one of a base's snapshots turned out to be damaged. */
  void discard(Timeline timeline, String problem) {
    timelines.removeIf(each -> each.timeMillis() == timeline.timeMillis());
    unusableBases.put(timeline.timeMillis(), problem);
  }

  /** The problems of the objects that describe shards and cannot be read. */
  List<String> damagedRecords() {
    return damagedRecords;
  }

  /** Describes the deleted metadata records that a usable base needs. */
  List<String> missingRecords() {
    return timelines.isEmpty()
        ? List.of()
        : metadata.missingRecords(records, timelines.getFirst().metadataVersion());
  }

  MetadataHistory metadataHistory() {
    return metadata;
  }

  List<Segment> segments() {
    return segments.values().stream().flatMap(List::stream).toList();
  }

  /** The stored size of all objects. */
  long bytes() {
    return bytes;
  }

  /** Reads the metadata that was current at a time after this base, but at least this version. */
  MetadataState metadataAt(Timeline timeline, long millis, long minVersion)
      throws RecoveryException {
    MetadataState ofBase = timeline.manifest().getMetadata();
    for (MetadataKey key : records.reversed()) {
      if (key.version() > ofBase.getVersion()
          && (key.timeMillis() <= millis || key.version() <= minVersion)) {
        return readRecord(key).getMetadata();
      }
    }
    return ofBase;
  }

  /** Reads the last search indexes that existed during a period after this base. */
  List<SearchIndex> lastIndexesBetween(Timeline timeline, long fromMillis, long toMillis)
      throws RecoveryException {
    MetadataState ofBase = timeline.manifest().getMetadata();
    for (MetadataKey key : records.reversed()) {
      if (key.version() > ofBase.getVersion() && key.timeMillis() <= toMillis) {
        List<SearchIndex> indexes = readRecord(key).getMetadata().getSearchIndexesList();
        if (!indexes.isEmpty() || key.timeMillis() < fromMillis) {
          return indexes;
        }
      }
    }
    return ofBase.getSearchIndexesList();
  }
}
