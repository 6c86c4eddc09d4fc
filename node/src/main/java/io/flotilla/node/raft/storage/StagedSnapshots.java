package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.LogPosition;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The snapshots that a follower has partly received, each in its own subdirectory of Ratis's
 * staging directory.
 *
 * <p>Two replicas' snapshots differ even at the same position, so the latest one of each sender is
 * kept: leaders that alternate each resume their own. A file only grows, and without gaps. A
 * restart deletes them all.
 *
 * <p>One thread at a time, except for {@link #removeIdle}.
 */
public final class StagedSnapshots {
  /** The other voters of a group of five. */
  static final int MAX_SENDERS = 4;

  /** One fsync of the whole file would delay the logs of all groups on this disk. */
  static final long FSYNC_INTERVAL_BYTES = 4 << 20;

  /** A transfer counts as running for this long after a chunk. */
  static final long IDLE_NANOS = TimeUnit.MINUTES.toNanos(5);

  /** Ratis installs the subdirectory that has this prefix before the request's id. */
  private static final String PREFIX = "snapshot-";

  private static final Pattern NAME = Pattern.compile(PREFIX + "(\\d+)_.*");

  /**
   * Identifies a snapshot file.
   *
   * @param content differs between files at this position that have different bytes
   */
  public record Id(LogPosition position, String content) {
    /** The request id under which Ratis finds the file. It contains no text from a peer. */
    public String name() {
      byte[] bytes = (position.term() + "_" + content).getBytes(StandardCharsets.UTF_8);
      return position.index() + "_" + UUID.nameUUIDFromBytes(bytes);
    }
  }

  /** A replica's state machine may implement this. */
  public interface Provider {
    StagedSnapshots stagedSnapshots();
  }

  private static final class Partial {
    final Id id;
    long totalBytes;
    long bytes;
    long syncedBytes;
    boolean verified;

    Partial(Id id) {
      this.id = id;
    }
  }

  private final Path directory;
  private final LongSupplier usableBytes;
  private final LongSupplier clock;

  /** In the order of their senders' latest attempts. Senders of equal files share one. */
  private final SequencedMap<String, Partial> bySender = new LinkedHashMap<>();

  /** The file of the latest chunk, and that chunk's time. */
  private @Nullable Id current;

  private long chunkNanos;

  /** Whether the latest chunk was the last, so that Ratis may be installing the file. */
  private boolean ended;

  public StagedSnapshots(Path directory) {
    this(directory, directory.toFile()::getUsableSpace, System::nanoTime);
  }

  StagedSnapshots(Path directory, LongSupplier usableBytes, LongSupplier clock) {
    this.directory = directory;
    this.usableBytes = usableBytes;
    this.clock = clock;
  }

  /** Begins or resumes a sender's transfer, and deletes the files that no sender will resume. */
  public synchronized void begin(String sender, Id id, long totalBytes) throws IOException {
    Partial partial =
        bySender.values().stream()
            .filter(each -> each.id.equals(id) && Files.exists(fileOf(id)))
            .findAny()
            .orElseGet(() -> new Partial(id));
    DurableFiles.createDirectory(directory);
    partial.totalBytes = totalBytes;
    markCurrent(id, false);
    boolean isDiskLow = isDiskLowFor(partial);
    bySender.values().removeIf(each -> each.id.equals(id) ? !each.equals(partial) : isDiskLow);
    bySender.putLast(sender, partial);
    if (bySender.size() > MAX_SENDERS) {
      bySender.pollFirstEntry();
    }
    removeUnused();
    if (partial.bytes == 0) {
      DurableFiles.createDirectory(directoryOf(id));
      Files.write(fileOf(id), new byte[0]);
    }
  }

  /**
   * Appends the part of a chunk that the file lacks, and returns the file's length.
   *
   * @throws IOException if the chunk would leave a gap; or if it cannot be written, which discards
   *     the file
   */
  public synchronized long write(Id id, long offset, ByteBuffer data) throws IOException {
    Partial partial = find(id);
    markCurrent(id, false);
    if (offset < 0 || offset > partial.bytes) {
      throw new IOException(
          "a snapshot chunk begins at byte " + offset + " instead of " + partial.bytes);
    }
    if (offset + data.remaining() <= partial.bytes) {
      return partial.bytes;
    }
    data.position(data.position() + (int) (partial.bytes - offset));
    partial.verified = false;
    try (FileChannel file = FileChannel.open(fileOf(id), StandardOpenOption.WRITE)) {
      while (data.hasRemaining()) {
        partial.bytes += file.write(data, partial.bytes);
      }
      if (partial.bytes - partial.syncedBytes >= FSYNC_INTERVAL_BYTES) {
        file.force(false);
        partial.syncedBytes = partial.bytes;
        if (isDiskLowFor(partial)) {
          removeIdle(); // Other groups' transfers use the same disk.
        }
      }
    } catch (IOException e) {
      discard(id);
      throw e;
    }
    return partial.bytes;
  }

  /**
   * Makes a complete file durable and verifies it; only once, because that can outlast a term.
   *
   * @throws IOException if it is incomplete or damaged, which discards it
   */
  public void verify(Id id) throws IOException {
    markCurrent(id, true);
    Partial partial = find(id);
    try {
      if (!partial.verified || Files.size(fileOf(id)) != partial.bytes) {
        DurableFiles.syncTree(directoryOf(id));
        SnapshotFiles.check(new SnapshotFiles.Named(fileOf(id), id.position));
        partial.verified = true;
      }
    } catch (IOException e) {
      discard(id);
      throw new IOException("the received snapshot is damaged: " + e.getMessage(), e);
    }
  }

  /** Deletes all files but that of a running transfer. Any thread may call this. */
  public synchronized void removeIdle() throws IOException {
    boolean isRunning = ended || clock.getAsLong() - chunkNanos <= IDLE_NANOS;
    for (Partial each : List.copyOf(bySender.values())) {
      if (!isRunning || !each.id.equals(current)) {
        bySender.values().remove(each);
        remove(directory, directoryOf(each.id)::equals);
      }
    }
  }

  /** Deletes all files. */
  public synchronized void clear() throws IOException {
    bySender.clear();
    removeUnused();
  }

  /**
   * Deletes the files that the replica's own snapshot at this index has made obsolete. Any thread
   * may call this, because Ratis never installs a snapshot of committed entries.
   */
  static void removeUpTo(Path directory, long index) throws IOException {
    remove(
        directory,
        each -> {
          Matcher name = NAME.matcher(each.getFileName().toString());
          return name.matches() && Long.parseLong(name.group(1)) <= index;
        });
  }

  private synchronized void markCurrent(Id id, boolean isLastChunk) {
    current = id;
    chunkNanos = clock.getAsLong();
    ended = isLastChunk;
  }

  private boolean isDiskLowFor(Partial partial) {
    return usableBytes.getAsLong() / 2 < partial.totalBytes - partial.bytes;
  }

  private synchronized Partial find(Id id) throws IOException {
    return bySender.values().stream()
        .filter(each -> each.id.equals(id))
        .findAny()
        .orElseThrow(() -> new IOException("the snapshot's earlier chunks were discarded"));
  }

  private synchronized void discard(Id id) throws IOException {
    bySender.values().removeIf(each -> each.id.equals(id));
    removeUnused();
  }

  private void removeUnused() throws IOException {
    remove(
        directory,
        each -> bySender.values().stream().noneMatch(used -> directoryOf(used.id).equals(each)));
  }

  private static void remove(Path directory, Predicate<Path> which) throws IOException {
    for (Path each : DurableFiles.list(directory)) {
      try {
        if (which.test(each)) {
          DurableFiles.removeTree(each);
        }
      } catch (NoSuchFileException e) {
        // Another thread is deleting it.
      }
    }
  }

  private Path directoryOf(Id id) {
    return directory.resolve(PREFIX + id.name());
  }

  private Path fileOf(Id id) {
    return directoryOf(id).resolve(SnapshotFiles.nameOf(id.position));
  }
}
