package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.function.LongSupplier;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A small checksummed file next to a replica's log that records the index up to which the log is
 * known to be durable, and the term.
 *
 * <p>Raft requires a voter to retain what it has acknowledged. A log truncated at an entry boundary
 * looks like a shorter log, and Ratis accepts it; the voter could then help elect a leader that
 * lacks acknowledged entries. The marker detects this: startup rejects a log that ends before it,
 * and a vote file with an older term. It is written at most {@link #REFRESH_MILLIS} after the log
 * grows, so the loss of entries from that interval before a crash goes undetected; a clean stop
 * leaves no such gap. For entries that go through the {@link Journal}, the journal's header serves
 * this purpose, and the marker is raised only at checkpoints.
 *
 * <p>Invariant: the marker is never ahead of the log. When another leader's entries replace local
 * ones, Ratis lowers its flush index and calls {@link #lowerTo}, both before it truncates the
 * files.
 *
 * <pre>
 *   bytes  0  8  "FLOTDUR1"
 *          8  8  index: the log, or the snapshot before it, holds this entry; -1: none yet
 *         16  8  term: the vote file has this term or a later one
 *         24  4  CRC-32C of the preceding bytes
 * </pre>
 *
 * <p>Thread-safe.
 */
public final class DurabilityMarker {
  /**
   * How far the marker may lag behind the log: half of the second that docs/internals/ratis.md
   * allows.
   */
  public static final long REFRESH_MILLIS = 500;

  private static final long MAGIC = 0x464C4F5444555231L;
  private static final int BYTES = 28;

  private final Path file;
  private @Nullable Mark written;
  private boolean retired;

  /** The marker's contents. */
  public record Mark(long index, long term) {}

  public DurabilityMarker(Path file) {
    this.file = file;
  }

  public Path file() {
    return file;
  }

  /**
   * Reads the marker.
   *
   * @return null if the file does not exist
   * @throws IOException if the file is incomplete or corrupt
   */
  public synchronized @Nullable Mark read() throws IOException {
    byte[] bytes;
    try {
      bytes = Files.readAllBytes(file);
    } catch (NoSuchFileException e) {
      return null;
    }
    ByteBuffer b = ByteBuffer.wrap(bytes);
    if (bytes.length != BYTES || b.getLong(0) != MAGIC || b.getInt(24) != checksum(bytes)) {
      throw new IOException("the durability marker is damaged");
    }
    written = new Mark(b.getLong(8), b.getLong(16));
    return written;
  }

  /** The index that was last read or written; -1 if there is none. */
  public synchronized long index() {
    return written == null ? -1 : written.index;
  }

  /** Writes the initial marker if there is none. Call before the replica may vote or append. */
  public synchronized void initialize() throws IOException {
    if (read() == null) {
      write(new Mark(-1, 0));
    }
  }

  /**
   * Raises the marker to what is durable now.
   *
   * @param flushIndex read under the marker's lock, so that a value from before a truncation cannot
   *     undo {@link #lowerTo}
   */
  public synchronized void raiseTo(LongSupplier flushIndex, long term) throws IOException {
    if (retired) {
      return;
    }
    long index = flushIndex.getAsLong();
    Mark last = written;
    if (last == null || index > last.index || term > last.term) {
      write(
          new Mark(
              Math.max(index, last == null ? -1 : last.index),
              Math.max(term, last == null ? 0 : last.term)));
    }
  }

  /** Lowers the marker before the entries after {@code index} are truncated. */
  public synchronized void lowerTo(long index) {
    Mark last = written;
    if (last != null && index < last.index) {
      try {
        write(new Mark(index, last.term));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  /** Stops all further writes, because the group's directory is being removed. */
  public synchronized void retire() {
    retired = true;
  }

  synchronized void scrub(FileScrub scrub) throws IOException {
    if (written != null) {
      scrub.restore(file, encode(written));
    }
  }

  private void write(Mark mark) throws IOException {
    DurableFiles.replace(file, ByteBuffer.wrap(encode(mark)));
    written = mark;
  }

  private static byte[] encode(Mark mark) {
    byte[] bytes = new byte[BYTES];
    ByteBuffer b = ByteBuffer.wrap(bytes);
    b.putLong(0, MAGIC).putLong(8, mark.index).putLong(16, mark.term);
    b.putInt(24, checksum(bytes));
    return bytes;
  }

  private static int checksum(byte[] bytes) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, 24);
    return (int) crc.getValue();
  }
}
