package io.flotilla.node.backup;

import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutEffects;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.rdb.RdbSink;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Writes a backup from consistent snapshots in local files, one per shard, without a cluster. Like
 * {@link ClusterBackup}, it completes the committed transactions and reads each snapshot twice. The
 * snapshots omit the {@link IndependentKeys}, which are only copied.
 */
public final class OfflineBackup {
  private static final int BUFFER_BYTES = 256 * 1024;

  /**
   * A shard's snapshot.
   *
   * @param index the last log entry that it includes
   * @param slots the slots to take from it, which it must serve; may be empty
   * @param keysFile its {@link IndependentKeys}
   * @param keysCount their count
   */
  public record Snapshot(
      int shardNumber,
      String shardId,
      long index,
      Path file,
      SlotSet slots,
      Path keysFile,
      CutCount keysCount) {}

  /** Receives the snapshot bytes that both passes have read, of their total, and the keys found. */
  public interface Progress {
    void update(long doneBytes, long ofBytes, long keys);
  }

  private static final class Part {
    final Snapshot snapshot;
    final CommittedEffects effects = new CommittedEffects();
    CutCount count = CutCount.getDefaultInstance();

    Part(Snapshot snapshot) {
      this.snapshot = snapshot;
    }

    InputStream open() throws IOException {
      return new BufferedInputStream(Files.newInputStream(snapshot.file()), BUFFER_BYTES);
    }

    List<SlotRange> slots() {
      return snapshot
          .slots()
          .ranges((first, last) -> SlotRange.newBuilder().setFirst(first).setLast(last).build());
    }
  }

  private final List<Part> parts = new ArrayList<>();
  private final Progress progress;
  private long totalBytes;
  private long doneBytes;
  private long keys;

  public OfflineBackup(Progress progress) {
    this.progress = progress;
  }

  /**
   * Writes the file. Call only once.
   *
   * @param metadata supplies the settings, users, libraries and search indexes
   * @param version the Flotilla version
   */
  public BackupReport write(
      List<Snapshot> snapshots,
      MetadataState metadata,
      long snapshotMillis,
      String version,
      RdbSink output)
      throws IOException {
    for (Snapshot snapshot : snapshots) {
      if (!snapshot.slots().isEmpty()) {
        parts.add(new Part(snapshot));
        totalBytes += 2 * Files.size(snapshot.file()) + Files.size(snapshot.keysFile());
      }
    }
    for (Snapshot home : snapshots) {
      SnapshotEffectsReader.read(new Part(home)::open, this::addEffects);
    }
    for (Part part : parts) {
      count(part);
    }
    BackupWriter writer = new BackupWriter(output, /* oldListpacks= */ false);
    writer.begin(metadata, snapshotMillis, parts.stream().map(p -> p.count).toList(), version);
    for (Part part : parts) {
      export(part, writer);
    }
    return writer.end();
  }

  /** A bound on the size of what cannot be divided. Valid after {@link #write}. */
  public long largestValueBytes() {
    return parts.stream().mapToLong(part -> part.count.getLargestValueBytes()).max().orElse(0);
  }

  /** The estimated memory of the keys, by database. Valid after {@link #write}. */
  public List<Long> databaseBytes() {
    long[] bytes = new long[Databases.COUNT];
    for (Part part : parts) {
      for (int database = 0; database < part.count.getDatabaseBytesCount(); database++) {
        bytes[database] += part.count.getDatabaseBytes(database);
      }
    }
    return Arrays.stream(bytes).boxed().toList();
  }

  private void addEffects(CutEffects effects) {
    for (Part part : parts) {
      List<CutEffects.Chunk> own =
          effects.getChunksList().stream()
              .filter(chunk -> chunk.getShardId().equals(part.snapshot.shardId()))
              .toList();
      part.effects.add(CutEffects.newBuilder().addAllChunks(own).build());
    }
  }

  private void count(Part part) throws IOException {
    part.count =
        LocalBackupSnapshots.countKeys(
            part::open,
            KeySelection.of(part.slots()),
            part.effects,
            BackupMemory.unlimited(),
            part.snapshot.keysCount().toBuilder()
                .setOfBytes(Files.size(part.snapshot.file()))
                .setIndex(part.snapshot.index()),
            count ->
                progress.update(
                    doneBytes + count.getReadBytes(), totalBytes, keys + count.getKeys()));
    doneBytes += part.count.getOfBytes();
    keys += part.count.getKeys();
  }

  private void export(Part part, BackupWriter writer) throws IOException {
    try (InputStream in = Files.newInputStream(part.snapshot.keysFile())) {
      byte[] buffer = new byte[BUFFER_BYTES];
      for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
        writer.keys(buffer, read);
        doneBytes += read;
        progress.update(doneBytes, totalBytes, keys);
      }
    }
    LocalBackupSnapshots.exportKeys(
        part::open,
        KeySelection.of(part.slots()),
        part.effects,
        BackupMemory.unlimited(),
        writer.hasUnpaddedStreams(),
        chunk -> {
          writer.keys(chunk.getKeys());
          progress.update(doneBytes + chunk.getReadBytes(), totalBytes, keys);
        });
    doneBytes += part.count.getOfBytes();
    writer.endShard(part.snapshot.shardNumber(), "", part.count);
  }
}
