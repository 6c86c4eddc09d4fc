package io.flotilla.node.archive;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.archive.store.MissingObjectException;
import io.flotilla.node.archive.store.StoreRetries;
import io.flotilla.node.archive.store.TransientStoreException;
import io.flotilla.node.backup.PinnedShards;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.proto.archiving.NodeProgress;
import io.flotilla.proto.archiving.ProbeRequest;
import io.flotilla.proto.archiving.ProbeResponse;
import io.flotilla.proto.archiving.ProgressRequest;
import io.flotilla.proto.archiving.UploadLogRequest;
import io.flotilla.proto.archiving.UploadLogResponse;
import io.flotilla.proto.archiving.UploadSnapshotRequest;
import io.flotilla.proto.archiving.UploadSnapshotResponse;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** A cluster of one shard and two nodes, with a store in memory and a manual clock. */
final class FakeArchive implements ArchiveCluster {
  static final long GENERATION = 7;
  static final GroupId GROUP = new GroupId(new UUID(1, 2));
  static final Shard SHARD =
      Shard.newBuilder()
          .setId("s")
          .setGroupId(GROUP.toString())
          .addReplicas("a")
          .addReplicas("b")
          .build();

  final ArchiveKeys keys = new ArchiveKeys("cluster");
  final Store store;
  final ArchiveWriter writer;
  final HistoryGuard guard;
  long millis = 1_000_000;

  /** How far this node's wall clock is ahead. */
  long aheadMillis;

  final ArchiveContext context = contextOf("a", 1);
  final MetadataState.Builder state =
      MetadataState.newBuilder()
          .setClusterId("cluster")
          .setVersion(1)
          .setFeatureLevel(4)
          .addNodes(Node.newBuilder().setId("a").setName("n1"))
          .addNodes(Node.newBuilder().setId("b").setName("n2"))
          .addShards(SHARD)
          .setArchive(
              ArchiveConfig.newBuilder()
                  .setEnabled(true)
                  .setClusterId("cluster")
                  .setUrl("/archive")
                  .setGeneration(GENERATION)
                  .setStartedMillis(millis)
                  .setUploadEveryMillis(10_000)
                  .setBaseEveryMillis(3_600_000)
                  .addInitialGroups(GROUP.toString()));
  final NodeProgress.Builder reported = NodeProgress.newBuilder().setRelease("1.0");

  /** The stores of the nodes that respond to probes, by name. */
  final Map<String, Store> stores = new HashMap<>();

  /** The other replica; null while it is unreachable. */
  @Nullable FakeShard follower;

  boolean hasQuorum = true;
  boolean pinned;
  Set<String> avoided = Set.of();
  private final SnapshotUploads snapshots =
      new SnapshotUploads(
          new Pins(),
          Runnable::run,
          new StoreRetries(Duration.ofMinutes(5), problem -> {}, context::nanoTime, this::advance));

  FakeArchive() {
    this(new Store());
  }

  private FakeArchive(Store store) {
    this.store = store;
    stores.putAll(Map.of("n1", store, "n2", store));
    writer =
        new ArchiveWriter(
            store, keys, GENERATION, 1000, context.counters(), new MemoryPool(1 << 30));
    guard = new HistoryGuard(writer, context);
    reported.addShardsBuilder().setGroupId(GROUP.toString());
    store.objects.put(keys.marker(GENERATION), new byte[0]);
  }

  /** Returns a newly started copy of the cluster, which uses the same store. */
  FakeArchive copy() {
    FakeArchive copy = new FakeArchive(store);
    copy.state.clear().mergeFrom(known());
    copy.millis = millis;
    return copy;
  }

  ArchiveContext contextOf(String nodeId, int addressHash) {
    Clocks clocks = new Clocks(() -> millis * 1_000_000, () -> millis + aheadMillis);
    MajorityClock majority = new MajorityClock(clocks.nanoTime(), clocks.wallMillis());
    majority.setPeers(List.of());
    return new ArchiveContext(
        this, nodeId, addressHash, "1.0", clocks, new ArchiveCounters(), majority);
  }

  void advance(Duration time) {
    millis += time.toMillis();
  }

  ArchiveConfig config() {
    return state.getArchive();
  }

  /** Reports the shard as archived up to now, in the given range. */
  void reportLog(long startIndex, long index) {
    reported
        .clearShards()
        .addShardsBuilder()
        .setGroupId(GROUP.toString())
        .setNowMillis(millis)
        .getLogBuilder()
        .setStartIndex(startIndex)
        .setIndex(index)
        .setTimeMillis(millis);
    reported.getCoordinatorBuilder().setMetadataVersion(state.getVersion());
  }

  List<LogSegment> segments() throws IOException {
    List<LogSegment> segments = new ArrayList<>();
    for (ArchiveStore.StoredObject object : store.list(keys.logs())) {
      segments.add(ArchiveObjects.read(store, object.key(), LogSegment.parser()));
    }
    return segments;
  }

  @Override
  public synchronized MetadataState known() {
    return state.build();
  }

  @Override
  public MetadataState latest() throws IOException {
    if (!hasQuorum) {
      throw new IOException("no quorum");
    }
    return known();
  }

  @Override
  public synchronized boolean put(ArchiveConfig config) {
    state.setArchive(config).setVersion(state.getVersion() + 1);
    return true;
  }

  @Override
  public Map<String, NodeProgress> progress(MetadataState known, ProgressRequest request) {
    return Map.of("a", reported.build());
  }

  @Override
  public Map<String, ProbeResponse> probe(
      MetadataState known, Function<Node, ProbeRequest> requests) {
    Map<String, ProbeResponse> responses = new TreeMap<>();
    for (Node node : known.getNodesList()) {
      Store own = stores.get(node.getName());
      if (own != null) {
        responses.put(
            node.getName(),
            StoreCheck.execute(own, new ArchiveKeys(known.getClusterId()), requests.apply(node)));
      }
    }
    return responses;
  }

  @Override
  public UploadLogResponse uploadLog(Node node, UploadLogRequest request) throws IOException {
    if (follower == null) {
      throw new IOException("node n2 is not responding");
    }
    try {
      return SegmentUpload.forLeader(writer, follower, request);
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Override
  public UploadSnapshotResponse uploadSnapshot(Node node, UploadSnapshotRequest request)
      throws IOException {
    try {
      return snapshots.startOrPoll(writer, request);
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Override
  public PinnedShards pinShards(Set<String> avoidedNodes, LongSupplier clock) {
    avoided = avoidedNodes;
    pinned = true;
    return new PinnedShards(
        known(),
        millis,
        clock.getAsLong(),
        Map.of(GROUP.toString(), state.getNodes(1)),
        () -> pinned = false);
  }

  void checkDisk(boolean low) {
    snapshots.tick(low);
  }

  /** A snapshot of two and a half parts at index 50. */
  private final class Pins implements SnapshotUploads.Pins {
    @Override
    public SnapshotUploads.Pin get(GroupId group, long id) {
      return new SnapshotUploads.Pin(
          new LogPosition(1, 50), () -> new ByteArrayInputStream(new byte[2500]));
    }

    @Override
    public boolean contains(GroupId group, long id) {
      return pinned;
    }

    @Override
    public void release(GroupId group, long id) {
      pinned = false;
    }
  }

  /** Keeps objects in memory, and is full for the keys that {@link #rejects} selects. */
  static class Store implements ArchiveStore {
    final NavigableMap<String, byte[]> objects = new TreeMap<>();

    /** The written keys, apart from claims. */
    final List<String> puts = new ArrayList<>();

    Predicate<String> rejects = key -> false;
    Predicate<String> throttles = key -> false;

    @Override
    public void put(String key, byte[] content) throws IOException {
      if (throttles.test(key)) {
        throw new TransientStoreException("SlowDown", /* reply= */ true);
      }
      if (rejects.test(key)) {
        throw new IOException("No space left on device");
      }
      if (!key.contains("/claim/")) {
        puts.add(key);
      }
      objects.put(key, content);
    }

    @Override
    public byte[] get(String key) throws IOException {
      byte[] content = objects.get(key);
      if (content == null) {
        throw new MissingObjectException(key);
      }
      return content;
    }

    @Override
    public List<StoredObject> list(String prefix) {
      return objects.entrySet().stream()
          .filter(object -> object.getKey().startsWith(prefix))
          .map(object -> new StoredObject(object.getKey(), object.getValue().length))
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
    public void delete(String key) {
      objects.remove(key);
    }

    @Override
    public void close() {}
  }
}
