package io.flotilla.node.raft.storage;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.OpenOption;
import java.util.Objects;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.segmented.SharedLogWriter;
import org.jspecify.annotations.Nullable;

/**
 * Decides which entries of one replica's log go through the {@link Journal}.
 *
 * <p>The journal and Ratis's log worker take turns at the open segment. The journal takes small
 * entries while the worker is idle. The worker does everything else as it would without a journal,
 * after the journal has finished the entries it took: large entries with their own fsync, rolling,
 * truncation and purging.
 *
 * <p>Invariant: a linked segment only grows. Ratis closes the open segment before it renames,
 * truncates or deletes it, and {@link #releaseSegment} deletes the link before that. No replay can
 * therefore bring back a removed entry.
 *
 * <p>A failure halts the node and makes every later task of the worker throw. Thread-safe; the
 * monitor is never held during I/O, because {@link #offer} runs on network threads.
 */
final class JournaledLog implements SharedLogWriter {
  private static final long PAUSED = -1;

  /** How often a wait for the journal checks whether it has stopped. */
  private static final long STOP_CHECK_MILLIS = 100;

  private final Journal journal;
  private final GroupDirectory directory;
  private final Log log;
  private final LogFileIo io;

  /** Held while the segment is opened, linked or released, and taken before the monitor. */
  private final Object linkLock = new Object();

  // Guarded by linkLock.
  private @Nullable OpenSegment open;
  private boolean closed;

  private volatile @Nullable JournaledSegment segment;
  private volatile long markerLimit = Long.MAX_VALUE;

  /** Whether a small entry was offered for the open segment. Logs of large entries need no link. */
  private volatile boolean linkWanted;

  // Guarded by this.
  private long nextIndex = PAUSED;
  private long nextOffset;
  private int backlogBytes;

  private record OpenSegment(String name, FileChannel channel) {}

  JournaledLog(Journal journal, GroupDirectory directory, Log log, FileOpener files) {
    this.journal = journal;
    this.directory = directory;
    this.log = log;
    this.io = new LogFileIo(files);
  }

  @Override
  public FileChannel open(File file, OpenOption... options) throws IOException {
    synchronized (linkLock) {
      FileChannel channel = io.open(file, options);
      open = new OpenSegment(file.getName(), channel);
      return channel;
    }
  }

  @Override
  public long preallocate(FileChannel file, long bytes, ByteBuffer zeros) throws IOException {
    return io.preallocate(file, bytes, zeros);
  }

  @Override
  public void truncate(File file, long bytes) throws IOException {
    io.truncate(file, bytes);
  }

  @Override
  public void syncDirectory(File logDirectory) throws IOException {
    io.syncDirectory(logDirectory);
  }

  @Override
  public synchronized boolean offer(LogEntryProto entry, Runnable onDurable) {
    int bytes = JournalRecord.segmentBytes(entry);
    if (bytes >= journal.limits().entryBytes()) {
      return false;
    }
    JournaledSegment linked = segment;
    if (linked == null) {
      linkWanted = true;
      return false;
    }
    if (entry.getIndex() != nextIndex || backlogBytes + bytes > journal.limits().backlogBytes()) {
      return false;
    }
    journal.add(new Journal.Write(this, linked, nextOffset, entry, bytes, onDurable));
    nextIndex++;
    nextOffset += bytes;
    backlogBytes += bytes;
    return true;
  }

  /** Called in log order once an entry is durable and was appended to its segment. */
  synchronized void written(Journal.Write write) {
    log.setFlushIndex(write.entry().getIndex());
    backlogBytes -= write.bytes();
    if (backlogBytes == 0) {
      notifyAll();
    }
  }

  void updateCommit() {
    log.updateCommit();
  }

  /** The last entry that was written without the journal, if later ones go through it. */
  long markerLimit() {
    return markerLimit;
  }

  @Override
  public void pause() {
    boolean interrupted = Thread.interrupted(); // I/O would close the channel.
    try {
      interrupted |= awaitBacklog();
      JournaledSegment linked = segment;
      if (linked != null) {
        linked.writeBuffer();
      }
      markerLimit = Long.MAX_VALUE;
    } catch (IOException e) {
      throw failure(e);
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** Waits even if interrupted, and returns whether it was. */
  private synchronized boolean awaitBacklog() throws IOException {
    nextIndex = PAUSED;
    journal.throwIfFailed();
    boolean interrupted = false;
    while (backlogBytes > 0) {
      journal.wakeWriter();
      try {
        wait(STOP_CHECK_MILLIS);
      } catch (InterruptedException e) {
        interrupted = true;
      }
      journal.throwIfFailed();
    }
    return interrupted;
  }

  @Override
  public void resume(long lastIndex) {
    synchronized (linkLock) {
      if (closed || (segment == null && !(linkWanted && journal.isOpen()))) {
        return;
      }
      OpenSegment current = Objects.requireNonNull(open);
      try {
        if (segment == null) {
          segment = journal.link(directory, current.name, current.channel, log::getFlushIndex);
        }
        long offset = current.channel.position();
        synchronized (this) {
          markerLimit = lastIndex;
          nextIndex = lastIndex + 1;
          nextOffset = offset;
        }
      } catch (IOException e) {
        throw failure(e);
      }
    }
  }

  @Override
  public void releaseSegment() {
    synchronized (linkLock) {
      pause();
      JournaledSegment linked = segment;
      if (linked != null) {
        try {
          journal.release(linked);
        } catch (IOException e) {
          throw failure(e);
        }
      }
      segment = null;
      linkWanted = false;
    }
  }

  @Override
  public void close() {
    // Ratis may close a log on an interrupted thread, on which file I/O would close the channel.
    boolean interrupted = Thread.interrupted();
    try {
      synchronized (linkLock) {
        closed = true;
        releaseSegment();
      }
    } catch (UncheckedIOException e) {
      // The journal has reported the failure. The link remains, so the next start replays it.
    } finally {
      journal.forget(directory.group(), this);
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private UncheckedIOException failure(IOException e) {
    journal.fail(e);
    return new UncheckedIOException(e);
  }
}
