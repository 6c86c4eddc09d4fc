package io.flotilla.node.archive;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.archive.store.MissingObjectException;
import io.flotilla.proto.archive.BaseManifest;
import io.flotilla.proto.archive.BaseShard;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * A store in memory with a manual clock, and a model of the cluster that writes to it. The model
 * judges a base by the order of writes alone: it needs every segment and record written after it.
 */
final class ArchiveHistory implements ArchiveStore {
  static final ArchiveKeys KEYS = new ArchiveKeys("c");

  interface Action {
    void run() throws IOException;
  }

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Stored(byte[] content, long modifiedMillis) {}

  private record Base(long timeMillis, long trueMillis, Map<String, byte[]> needs) {}

  /** How far the coordinator's clock is ahead of the shards' and the store's. */
  long clockErrorMillis;

  private final Map<String, Stored> objects = new TreeMap<>();
  private final Map<String, Long> lastIndexes = new TreeMap<>(Map.of("g0", 0L, "g1", 0L));
  private final MetadataState.Builder metadata = MetadataState.newBuilder();
  private final List<Base> bases = new ArrayList<>();
  private long trueMillis = 1_800_000_000_000L;
  private int nextGroup = 2;
  private int deletionsUntilAction = -1;
  private Action action = () -> {};

  long clockMillis() {
    return trueMillis + clockErrorMillis;
  }

  void advance(long millis) {
    trueMillis += millis;
  }

  /** Each day has a base, and then a change of metadata and segments. Returns the bases' times. */
  List<Long> days(int count) throws IOException {
    List<Long> times = new ArrayList<>();
    for (int day = 0; day < count; day++) {
      times.add(clockMillis());
      completeBase(beginBase());
      changeMetadata();
      advance(Duration.ofDays(1).toMillis());
      uploadLogs();
    }
    return times;
  }

  BaseManifest beginBase() {
    BaseManifest.Builder manifest =
        BaseManifest.newBuilder().setTimeMillis(clockMillis()).setMetadata(metadata);
    lastIndexes.forEach((group, index) -> {
      manifest.addShards(BaseShard.newBuilder().setGroupId(group).setIndex(index).setParts(2));
      put(KEYS.part(clockMillis(), group, 0), new byte[1]);
      put(KEYS.part(clockMillis(), group, 1), new byte[1]);
    });
    return manifest.build();
  }

  void completeBase(BaseManifest manifest) throws IOException {
    long time = manifest.getTimeMillis();
    ArchiveObjects.write(this, KEYS.manifest(time), manifest.toByteArray());
    Map<String, byte[]> needs = new TreeMap<>();
    for (StoredObject object : list(KEYS.manifest(time).replace("manifest", ""))) {
      needs.put(object.key(), get(object.key()));
    }
    bases.add(new Base(time, trueMillis, needs));
    metadata.setVersion(metadata.getVersion() + 1);
  }

  void uploadLogs() {
    lastIndexes.replaceAll((group, last) -> {
      LogSegment.Builder segment = LogSegment.newBuilder().setGroupId(group);
      segment.setFirstIndex(last + 1).setLastIndex(last + 10);
      putNeeded(KEYS.segment(segment.build(), trueMillis));
      return last + 10;
    });
  }

  String changeMetadata() {
    metadata.setVersion(metadata.getVersion() + 1);
    String key = KEYS.metadata(metadata.getVersion(), clockMillis());
    putNeeded(key);
    return key;
  }

  void addShard() {
    lastIndexes.put("g" + nextGroup++, -1L);
    changeMetadata();
  }

  void removeShard(String group) {
    if (lastIndexes.remove(group) != null) {
      metadata.addRemovedShards(Shard.newBuilder().setGroupId(group));
      changeMetadata();
    }
  }

  private void putNeeded(String key) {
    put(key, new byte[1]);
    bases.forEach(base -> base.needs().put(key, new byte[1]));
  }

  /** Runs an action once, after this many further deletions and before the next. */
  void beforeDeletion(int count, Action action) {
    deletionsUntilAction = count;
    this.action = action;
  }

  Set<String> keys() {
    return new TreeSet<>(objects.keySet());
  }

  /** Returns the times of the bases that have any object. */
  List<Long> storedBases() {
    return keys().stream()
        .flatMap(key -> KEYS.parseBase(key).stream())
        .map(ArchiveKeys.BaseKey::timeMillis)
        .distinct()
        .toList();
  }

  List<Long> basesWithManifests() {
    return bases.stream()
        .map(Base::timeMillis)
        .filter(time -> objects.containsKey(KEYS.manifest(time)))
        .toList();
  }

  List<Long> recoverableBases() {
    return bases.stream()
        .filter(base -> base.needs().entrySet().stream().allMatch(this::isIntact))
        .map(Base::timeMillis)
        .toList();
  }

  private boolean isIntact(Map.Entry<String, byte[]> need) {
    Stored stored = objects.get(need.getKey());
    return stored != null && Arrays.equals(stored.content(), need.getValue());
  }

  /** Returns the bases of the last period by the true time, and the one before them. */
  List<Long> basesNeededFor(long periodMillis) {
    long older = bases.stream().filter(b -> b.trueMillis() <= trueMillis - periodMillis).count();
    return bases.stream().skip(Math.max(0, older - 1)).map(Base::timeMillis).toList();
  }

  @Override
  public void put(String key, byte[] content) {
    objects.put(key, new Stored(content, trueMillis));
  }

  @Override
  public byte[] get(String key) throws IOException {
    Stored stored = objects.get(key);
    if (stored == null) {
      throw new MissingObjectException(key);
    }
    return stored.content();
  }

  @Override
  public List<StoredObject> list(String prefix) {
    return objects.entrySet().stream()
        .filter(each -> each.getKey().startsWith(prefix))
        .map(each ->
            new StoredObject(
                each.getKey(), each.getValue().content().length, each.getValue().modifiedMillis()))
        .toList();
  }

  @Override
  public List<String> children(String prefix) {
    return list(prefix).stream()
        .map(object -> object.key().substring(prefix.length()).replaceFirst("/.*", ""))
        .distinct()
        .toList();
  }

  @Override
  public void delete(String key) throws IOException {
    if (deletionsUntilAction-- == 0) {
      action.run();
    }
    objects.remove(key);
  }

  @Override
  public void close() {}
}
