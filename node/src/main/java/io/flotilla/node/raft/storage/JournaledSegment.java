package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * An open log segment from the creation of its {@link JournalLink} to its deletion. It receives
 * entries that are already durable in the journal, and writes and fsyncs them lazily.
 *
 * <p>The first failure is final: a later fsync could succeed although the data is lost, and the
 * journal would then drop the only copy.
 *
 * <p>Thread-safe. An fsync does not block {@link #append}.
 */
final class JournaledSegment {
  private final FileOpener files;
  private final GroupDirectory directory;
  private final JournalLink link;
  private final LongSupplier flushIndex;

  /** Ratis's channel, whose position is the end of the entries written so far. */
  private final FileChannel writer;

  /** A second descriptor, because the kernel reports a failed write only once to each. */
  private final FileChannel syncer;

  /** Taken before {@link #bufferLock}, and guards {@link #released}. */
  private final Object syncLock = new Object();

  /** Guards {@link #buffer} and {@link #unsyncedBytes}. */
  private final Object bufferLock = new Object();

  private final ByteBuffer buffer;
  private long unsyncedBytes;
  private boolean released;
  private volatile long lastAppendedIndex = -1;
  private volatile @Nullable IOException failure;

  /** Links the segment, which must be durable up to the writer's position, to the journal. */
  JournaledSegment(
      FileOpener files,
      GroupDirectory directory,
      JournalLink link,
      FileChannel writer,
      LongSupplier flushIndex,
      int bufferBytes)
      throws IOException {
    this.files = files;
    this.directory = directory;
    this.link = link;
    this.writer = writer;
    this.flushIndex = flushIndex;
    this.buffer = ByteBuffer.allocate(bufferBytes);
    link.write(files, directory);
    this.syncer = files.open(directory.log().resolve(link.segmentName()), StandardOpenOption.WRITE);
  }

  long id() {
    return link.segmentId();
  }

  void scrubLink(FileScrub scrub) throws IOException {
    synchronized (syncLock) {
      if (!released) {
        scrub.restore(
            directory.log().resolve(JournalLink.FILE_NAME),
            link.encode().array(),
            () -> link.write(files, directory));
      }
    }
  }

  void append(JournalRecord record) throws IOException {
    ByteBuffer entry = record.bytes();
    synchronized (bufferLock) {
      unsyncedBytes += entry.remaining();
      if (entry.remaining() > buffer.remaining()) {
        writeBuffer();
      }
      if (entry.remaining() > buffer.remaining()) {
        write(entry);
      } else {
        buffer.put(entry);
      }
      lastAppendedIndex = record.index();
    }
  }

  /**
   * Passes the buffered entries to the file.
   *
   * @return the appended bytes that have not been fsynced
   */
  long writeBuffer() throws IOException {
    synchronized (bufferLock) {
      write(buffer.flip());
      buffer.clear();
      return unsyncedBytes;
    }
  }

  private void write(ByteBuffer bytes) throws IOException {
    throwIfFailed();
    try {
      while (bytes.hasRemaining()) {
        writer.write(bytes);
      }
    } catch (IOException e) {
      failure = e;
      throw e;
    }
  }

  /** Fsyncs every entry that was appended before this call. */
  void sync() throws IOException {
    synchronized (syncLock) {
      long bytes = writeBuffer();
      if (bytes == 0) {
        return;
      }
      try {
        syncer.force(false);
      } catch (IOException e) {
        failure = e;
        throw e;
      }
      synchronized (bufferLock) {
        unsyncedBytes -= bytes;
      }
    }
  }

  /**
   * Lets the journal drop the entries that were appended before this call. The replica's own marker
   * takes over from the journal's header in detecting their loss.
   */
  void checkpoint() throws IOException {
    synchronized (syncLock) {
      if (!released) {
        long synced = lastAppendedIndex;
        sync();
        // The flush index is lower while a truncation is pending. It is higher after a snapshot
        // install, and the snapshot may not be durable yet.
        directory.marker().raiseTo(() -> Math.min(flushIndex.getAsLong(), synced), 0);
      }
    }
  }

  /** Makes the segment independent of the journal. Nothing may be appended from now on. */
  void release() throws IOException {
    synchronized (syncLock) {
      checkpoint();
      JournalLink.delete(files, directory);
      released = true;
      syncer.close();
    }
  }

  /** Closes the descriptor of a segment that stays linked, and is left to recovery. */
  void abandon() throws IOException {
    syncer.close();
  }

  private void throwIfFailed() throws IOException {
    if (failure != null) {
      throw new IOException("an earlier write to the log failed: " + directory, failure);
    }
  }
}
