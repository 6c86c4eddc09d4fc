package io.flotilla.node.raft.storage;

import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ReplicatedStateMachine.PendingSnapshot;
import io.flotilla.node.raft.RaftCluster;
import io.flotilla.node.raft.RaftSettings;
import io.flotilla.node.raft.RatisSettings;
import io.flotilla.node.raft.SurvivingReplica;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;
import org.apache.ratis.server.raftlog.segmented.SharedLogWriter;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.SizeInBytes;
import org.jspecify.annotations.Nullable;

/**
 * Real Ratis logs and a small journal on a {@link SimulatedDisk}. The test's thread acts as the
 * journal's writer and checkpointer; the log workers are Ratis's threads.
 */
final class SimulatedNode implements AutoCloseable {
  static final Journal.Limits LIMITS =
      new Journal.Limits(48 << 10, 12 << 10, 3000, 12 << 10, 2 << 10, 6 << 10);

  static final RaftSettings SETTINGS = RaftCluster.quick();

  private static final int SEGMENT_BYTES = 24 << 10;

  final Path dir;
  final SimulatedDisk disk;
  final Journal journal;
  final List<Throwable> failures = new CopyOnWriteArrayList<>();

  private final GroupDirectories directories;
  private final List<Log> logs = new ArrayList<>();
  private final List<CompletableFuture<?>> closing = new ArrayList<>();
  private boolean closed;

  record Entry(long term, ByteString data) {}

  /** A replica's latest snapshot and its entries by index. */
  record Content(long snapshot, NavigableMap<Long, Entry> entries) {
    static Content empty() {
      return new Content(-1, new TreeMap<>());
    }

    long lastIndex() {
      return entries.isEmpty() ? snapshot : Math.max(snapshot, entries.lastKey());
    }
  }

  SimulatedNode(Path dir) throws IOException {
    this.dir = dir;
    this.directories = new GroupDirectories(dir, change -> {});
    this.disk = new SimulatedDisk(dir);
    this.journal = newJournal();
  }

  Journal newJournal() {
    return new Journal(dir, "test", Runnable::run, nanos -> {}, failures::add, disk, LIMITS);
  }

  /** Recovers every replica, as startup does. */
  static void recover(Path dir, FileOpener files) throws IOException {
    Path groups = dir.resolve(GroupDirectories.GROUPS_DIRECTORY);
    JournalRecovery recovery = new JournalRecovery(dir, files);
    for (Path each : DurableFiles.list(groups)) {
      GroupId group = new GroupId(UUID.fromString(each.getFileName().toString()));
      recovery.recover(new GroupDirectory(group, groups), SETTINGS.entryBytesMax());
    }
  }

  /** Recovers and reads every replica. */
  static Map<GroupId, Content> read(Path dir) throws IOException {
    Map<GroupId, Content> contents = new HashMap<>();
    Path groups = dir.resolve(GroupDirectories.GROUPS_DIRECTORY).toAbsolutePath();
    JournalRecovery recovery = new JournalRecovery(dir);
    for (Path path : DurableFiles.list(groups)) {
      GroupDirectory directory =
          new GroupDirectory(GroupDirectories.groupId(path).orElseThrow(), groups);
      recovery.recover(directory, SETTINGS.entryBytesMax());
      SurvivingReplica replica = SurvivingReplica.of(directory);
      Content content = new Content(replica.snapshot().index(), new TreeMap<>());
      replica.read((position, data) ->
          content.entries.put(position.index(), new Entry(position.term(), copy(data))));
      contents.put(replica.group(), content);
    }
    return contents;
  }

  private static ByteString copy(@Nullable ByteBuffer data) {
    return ByteString.copyFrom(Objects.requireNonNull(data));
  }

  /** Opens a replica, whose directory has this content or does not exist. */
  Log open(GroupId group, Content content) throws IOException {
    synchronized (disk) {
      Log log = new Log(directories.of(group), content);
      logs.add(log);
      return log;
    }
  }

  /** The open replicas. Other threads must hold the disk's monitor. */
  List<Log> logs() {
    return logs;
  }

  /** Deletes a replica without waiting for Ratis to close it. */
  void remove(Log log) throws IOException {
    log.settle();
    journal.closeLog(log.group());
    synchronized (disk) {
      disk.forget(log.directory.log());
      directories.markForDeletion(log.group());
      directories.finishRemovals();
      logs.remove(log);
    }
    closing.add(log.closeAsync());
  }

  /** Writes batches until the future completes. */
  void writeUntil(CompletableFuture<?> future) {
    await()
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(1))
        .until(() ->
            future.isDone() || (failures.isEmpty() && journal.writeBatch() && future.isDone()));
    future.join();
  }

  /** Stops cleanly. */
  @Override
  public void close() {
    if (closed) {
      return;
    }
    closed = true;
    logs.forEach(log -> closing.add(log.closeAsync()));
    writeUntil(CompletableFuture.allOf(closing.toArray(CompletableFuture<?>[]::new)));
    journal.close();
  }

  /** A replica's log, and a model of its expected entries. The disk's monitor guards it. */
  final class Log extends BaseStateMachine implements SharedLogWriter.Provider {
    final GroupDirectory directory;
    final NavigableMap<Long, Entry> entries;

    /** The entries that a truncation in progress removes. */
    final NavigableMap<Long, Entry> truncating = new TreeMap<>();

    private final SegmentedRaftLog raftLog;
    private volatile long snapshot;
    private long term;
    private CompletableFuture<?> lastTask = CompletableFuture.completedFuture(null);

    private Log(GroupDirectory directory, Content content) throws IOException {
      this.directory = directory;
      this.entries = new TreeMap<>(content.entries);
      this.snapshot = content.snapshot;
      this.term = entries.isEmpty() ? 1 : entries.lastEntry().getValue().term + 1;
      directory.create();
      RaftStorage storage =
          RaftStorage.newBuilder()
              .setDirectory(directory.root().toFile())
              .setOption(RaftStorage.StartupOption.RECOVER)
              .setStorageFreeSpaceMin(SizeInBytes.valueOf(0))
              .build();
      storage.initialize();
      directory.members(
          LogEntryProto.newBuilder()
              .setConfigurationEntry(RaftConfigurationProto.getDefaultInstance())
              .build());
      directory.marker().initialize();
      RaftProperties properties = RatisSettings.properties(SETTINGS, "127.0.0.1", 1, dir);
      RaftServerConfigKeys.Log.setSegmentSizeMax(properties, SizeInBytes.valueOf(SEGMENT_BYTES));
      RaftServerConfigKeys.Log.setPreallocatedSize(properties, SizeInBytes.valueOf(2048));
      this.raftLog =
          SegmentedRaftLog.newBuilder()
              .setMemberId(
                  RaftGroupMemberId.valueOf(
                      RaftPeerId.valueOf("test"), RaftGroupId.valueOf(group().uuid())))
              .setStateMachine(this)
              .setStorage(storage)
              .setSnapshotIndexSupplier(() -> snapshot)
              .setProperties(properties)
              .build();
      raftLog.open(snapshot, null);
    }

    @Override
    public SharedLogWriter newSharedLogWriter(SharedLogWriter.Log log) {
      return journal.newLog(directory, log);
    }

    @Override
    public CompletableFuture<Void> truncate(long index) {
      directory.marker().lowerTo(index - 1);
      return CompletableFuture.completedFuture(null);
    }

    GroupId group() {
      return directory.group();
    }

    long snapshotIndex() {
      return snapshot;
    }

    long lastIndex() {
      return new Content(snapshot, entries).lastIndex();
    }

    /** A replica acknowledges the entries up to this index. */
    long flushIndex() {
      return raftLog.getFlushIndex();
    }

    /** Appends an entry of random bytes without waiting for the disk. */
    void append(int bytes, Random random) {
      byte[] data = new byte[bytes];
      random.nextBytes(data);
      synchronized (disk) {
        long index = lastIndex() + 1;
        Entry entry = new Entry(term, ByteString.copyFrom(data));
        entries.put(index, entry);
        lastTask =
            raftLog.appendEntry(
                LogEntryProto.newBuilder()
                    .setTerm(term)
                    .setIndex(index)
                    .setStateMachineLogEntry(
                        StateMachineLogEntryProto.newBuilder().setLogData(entry.data))
                    .build());
      }
    }

    /** Waits until the last append is durable. */
    void settle() {
      writeUntil(lastTask);
      await()
          .pollInSameThread()
          .pollDelay(Duration.ZERO)
          .pollInterval(Duration.ofMillis(1))
          .until(() -> flushIndex() == lastIndex());
    }

    /** Makes the next append roll the segment. */
    void beginTerm() {
      term++;
    }

    /** Replaces the entries from this index on with one of a later term, as a new leader does. */
    void replaceFrom(long index, Random random) {
      CompletableFuture<Long> truncated;
      synchronized (disk) {
        truncating.putAll(entries.tailMap(index));
        entries.tailMap(index).clear();
        truncated = raftLog.truncate(index);
        beginTerm();
        append(100, random);
      }
      writeUntil(truncated);
      synchronized (disk) {
        truncating.clear();
      }
    }

    /** Takes a snapshot of the acknowledged entries, and purges the segments that it covers. */
    void compact() throws IOException {
      long index = flushIndex();
      if (index > snapshot) {
        writeSnapshot(index);
        writeUntil(raftLog.purge(index));
      }
    }

    /** Installs a leader's snapshot that ends at or after the end of the log. */
    void install(long index) throws IOException {
      settle(); // As the transport does.
      writeSnapshot(index);
      writeUntil(raftLog.onSnapshotInstalled(index));
    }

    private void writeSnapshot(long index) throws IOException {
      synchronized (disk) {
        directory.snapshots().write(new EmptySnapshot(new LogPosition(term, index)));
        directory.snapshots().removeOld(SnapshotFiles.RETAINED, Set.of());
        snapshot = index;
      }
    }

    /** Does what the watchdog does. */
    void raiseMarker() throws IOException {
      long limit = journal.markerLimit(group());
      directory.raiseMarker(() -> Math.min(flushIndex(), limit), 0);
    }

    private CompletableFuture<?> closeAsync() {
      return CompletableFuture.runAsync(
          () -> {
            try {
              raftLog.close();
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
          },
          Thread.ofPlatform().daemon()::start);
    }
  }

  private record EmptySnapshot(LogPosition position) implements PendingSnapshot {
    @Override
    public void writeTo(OutputStream out) {}

    @Override
    public void close() {}
  }
}
