package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.GroupId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.segmented.SharedLogWriter;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's write-ahead journal, which makes the small log entries of all groups durable with one
 * write and one fsync (decision 0027).
 *
 * <pre>
 *   {@link JournaledLog} ─▶ queue ─▶ writer: batch ─▶ {@link JournalFile}, fsync ─▶ {@link JournaledSegment} ─▶ flush index
 *                     checkpointer: fsync every linked segment ─▶ header ─▶ the ring's space is reused
 * </pre>
 *
 * <p>Invariant: an entry at or below its log's flush index is fsynced in its segment, or it is in a
 * durable batch that the header retains and its segment has a durable {@link JournalLink}. {@link
 * JournalRecovery} restores the latter.
 *
 * <p>Until the journal is {@linkplain #start started} it writes nothing, and each log fsyncs its
 * own segment. The futures of appended entries complete on the writer thread, so their callbacks
 * must never wait for a lock that is held while a log is truncated or closed. Thread-safe.
 */
public final class Journal implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Journal.class);

  static final String FILE_NAME = "journal";

  /** The file is created only if this many times its size is free, so that it fills no disk. */
  private static final int FREE_SPACE_FACTOR = 8;

  /** Bounds the time for which an entry is durable only in the journal, to five seconds. */
  static final int PASSES_PER_CHECKPOINT = (int) (5000 / DurabilityMarker.REFRESH_MILLIS);

  /** How long closing waits for a thread that is blocked on the disk. */
  private static final Duration CLOSE_WAIT = Duration.ofSeconds(5);

  /**
   * The journal's sizes.
   *
   * @param ringBytes a checkpoint begins when half of it is used
   * @param batchBytes the most that one fsync covers; larger than an entry, at most half the ring
   * @param entryBytes entries of this size or more bypass the journal, because writing them twice
   *     costs more than an fsync of their own
   * @param backlogBytes how much of one log may wait for the journal; the rest bypasses it, so that
   *     a replica that catches up delays no other
   * @param bufferBytes how much of a segment is collected for one write
   * @param unsyncedBytes a segment with this much is fsynced in the background, because its log
   *     waits for the remainder when it rolls
   */
  record Limits(
      int ringBytes,
      int batchBytes,
      int entryBytes,
      int backlogBytes,
      int bufferBytes,
      int unsyncedBytes) {
    static final Limits DEFAULT =
        new Limits(
            32 << 20,
            1 << 20,
            (int) LogPreallocation.LARGE_ENTRY_BYTES,
            1 << 20,
            64 << 10,
            1 << 20);
  }

  /** An entry that waits for the journal, with its offset and size in its segment. */
  record Write(
      JournaledLog log,
      JournaledSegment segment,
      long offset,
      LogEntryProto entry,
      int bytes,
      Runnable onDurable) {}

  private final Path path;
  private final FileOpener files;
  private final Limits limits;
  private final Executor eventLoop;
  private final LongConsumer fsyncNanos;
  private final Consumer<Throwable> onFailure;
  private final Thread writer;
  private final Thread checkpointer;
  private final AtomicBoolean wakeupPosted = new AtomicBoolean();
  private final AtomicBoolean started = new AtomicBoolean();
  private final CompletableFuture<Boolean> opened = new CompletableFuture<>();
  private final Map<GroupId, JournaledLog> logs = new ConcurrentHashMap<>();
  private final Set<JournaledSegment> segments = ConcurrentHashMap.newKeySet();
  private final AtomicLong lastSegmentId = new AtomicLong();
  private final Queue<Write> queue = new ConcurrentLinkedQueue<>();
  private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();

  /** Held during a checkpoint, and guards the file's header and the next two fields. */
  private final Object checkpointLock = new Object();

  private long markedEnd;

  /** The calls of {@link #maintain} that found the ring in use since the last checkpoint. */
  private int dirtyPasses;

  /** Every batch before this position has been appended to its segments. */
  private volatile long appendedEnd;

  private volatile @Nullable JournalFile file;
  private volatile boolean closed;

  /** Accessed by the writer only. */
  private @Nullable ByteBuffer batchBuffer;

  /**
   * @param dir the node's Raft directory
   * @param node names the threads
   * @param eventLoop wakes the writer, so that all entries that the loop appends in one pass share
   *     a batch; it must not throw
   * @param fsyncNanos receives the duration of each batch's write and fsync
   * @param onFailure must halt the node; called at most once
   */
  public Journal(
      Path dir,
      String node,
      Executor eventLoop,
      LongConsumer fsyncNanos,
      Consumer<Throwable> onFailure) {
    this(dir, node, eventLoop, fsyncNanos, onFailure, FileOpener.SYSTEM, Limits.DEFAULT);
  }

  Journal(
      Path dir,
      String node,
      Executor eventLoop,
      LongConsumer fsyncNanos,
      Consumer<Throwable> onFailure,
      FileOpener files,
      Limits limits) {
    this.path = dir.resolve(FILE_NAME);
    this.files = files;
    this.limits = limits;
    this.eventLoop = eventLoop;
    this.fsyncNanos = fsyncNanos;
    this.onFailure = onFailure;
    this.writer =
        Thread.ofPlatform().daemon().name("flotilla-journal-" + node).unstarted(this::runWriter);
    this.checkpointer =
        Thread.ofPlatform()
            .daemon()
            .name("flotilla-checkpoints-" + node)
            .unstarted(this::runCheckpointer);
  }

  /**
   * Creates the file in the background, and begins to take entries. Idempotent. Every replica must
   * have passed {@link JournalRecovery}, because the previous journal is discarded.
   *
   * @return whether the journal is in use; the node also works without it
   */
  public CompletableFuture<Boolean> start() {
    if (started.compareAndSet(false, true)) {
      checkpointer.start();
    }
    return opened;
  }

  /** Rewrites a damaged header or link, and makes all batches obsolete instead of reading them. */
  public void scrub(FileScrub scrub) throws IOException {
    synchronized (checkpointLock) {
      if (isOpen() && !file().isHeaderIntact(scrub, path)) {
        scrub.rewrite(path, () -> writeHeader(file().start()));
      }
      try {
        if (isOpen() && file().usedBytes() > 0) {
          checkpoint();
        }
      } catch (IOException e) {
        fail(e);
        throw e;
      }
    }
    for (JournaledSegment segment : segments) {
      segment.scrubLink(scrub);
    }
  }

  /** Connects a replica's log, which Ratis is about to open. */
  public SharedLogWriter newLog(GroupDirectory directory, SharedLogWriter.Log raftLog) {
    JournaledLog created = new JournaledLog(this, directory, raftLog, files);
    logs.put(directory.group(), created);
    return created;
  }

  /** Disconnects a replica's log if Ratis has not closed it. Call before its directory is moved. */
  public void closeLog(GroupId group) {
    JournaledLog open = logs.get(group);
    if (open != null) {
      open.close();
    }
  }

  /**
   * The index up to which a replica's {@link DurabilityMarker} needs to be raised. The journal's
   * header covers all later entries, at the cost of one write for the whole node.
   */
  public long markerLimit(GroupId group) {
    JournaledLog open = logs.get(group);
    return open == null ? Long.MAX_VALUE : open.markerLimit();
  }

  // ------------------------------------------------------------ for the logs

  Limits limits() {
    return limits;
  }

  boolean isOpen() {
    return file != null && !closed;
  }

  JournaledSegment link(
      GroupDirectory directory, String name, FileChannel channel, LongSupplier flushIndex)
      throws IOException {
    JournalLink link = new JournalLink(file().id(), lastSegmentId.incrementAndGet(), name);
    JournaledSegment segment =
        new JournaledSegment(files, directory, link, channel, flushIndex, limits.bufferBytes);
    segments.add(segment);
    return segment;
  }

  void release(JournaledSegment segment) throws IOException {
    segment.release();
    segments.remove(segment); // Not earlier, or a checkpoint could drop its entries.
  }

  void forget(GroupId group, JournaledLog closedLog) {
    logs.remove(group, closedLog);
  }

  void add(Write write) {
    queue.add(write);
    if (wakeupPosted.compareAndSet(false, true)) {
      eventLoop.execute(() -> {
        wakeupPosted.set(false);
        wakeWriter();
      });
    }
  }

  void wakeWriter() {
    LockSupport.unpark(writer);
  }

  /** Stops all writing permanently. */
  void fail(Throwable cause) {
    if (failure.compareAndSet(null, cause) && !closed) {
      onFailure.accept(cause);
    }
  }

  void throwIfFailed() throws IOException {
    Throwable cause = failure.get();
    if (cause != null) {
      throw new IOException("the journal has stopped", cause);
    }
  }

  private JournalFile file() {
    return Objects.requireNonNull(file);
  }

  // ------------------------------------------------------------ the writer

  private void runWriter() {
    try {
      while (!closed) {
        Thread.interrupted(); // An interrupt left by a callback would close the channels.
        if (!writeBatch()) {
          LockSupport.park(this);
        }
      }
    } catch (Throwable t) {
      fail(t);
    }
  }

  /** Makes the waiting entries durable, as many as fit into a batch; false if none is waiting. */
  boolean writeBatch() throws IOException {
    if (queue.isEmpty()) {
      return false;
    }
    throwIfFailed();
    if (batchBuffer == null) {
      batchBuffer = JournalFile.allocate(limits.batchBytes);
    }
    ByteBuffer batch = batchBuffer.clear().position(JournalFile.FRAME_BYTES);
    List<Write> writes = new ArrayList<>();
    List<JournalRecord> records = new ArrayList<>();
    for (Write next = queue.peek();
        next != null && JournalRecord.HEADER_BYTES + next.bytes <= batch.remaining();
        next = queue.peek()) {
      writes.add(queue.remove());
      records.add(JournalRecord.write(batch, next.segment.id(), next.offset, next.entry));
    }
    append(batch);

    Set<JournaledLog> flushed = new LinkedHashSet<>();
    for (int i = 0; i < writes.size(); i++) {
      Write write = writes.get(i);
      write.segment.append(records.get(i));
      write.log.written(write);
      flushed.add(write.log);
    }
    appendedEnd = file().end();
    flushed.forEach(JournaledLog::updateCommit);
    writes.forEach(write -> write.onDurable.run());
    if (isCheckpointDue()) {
      LockSupport.unpark(checkpointer);
    }
    return true;
  }

  private void append(ByteBuffer batch) throws IOException {
    if (!file().hasRoomFor(batch.position())) {
      synchronized (checkpointLock) { // Waits for a running checkpoint, which may free enough.
        if (!file().hasRoomFor(batch.position())) {
          checkpoint();
        }
      }
    }
    long startNanos = System.nanoTime();
    try {
      file().append(batch);
    } catch (IOException e) {
      fail(e); // A retry could succeed although the kernel has dropped the data.
      throw e;
    }
    fsyncNanos.accept(System.nanoTime() - startNanos);
  }

  // ------------------------------------------------------------ the checkpointer

  private void runCheckpointer() {
    try {
      if (closed || !open()) {
        return;
      }
      writer.start();
      opened.complete(true);
      while (!closed) {
        maintain();
        LockSupport.parkNanos(this, TimeUnit.MILLISECONDS.toNanos(DurabilityMarker.REFRESH_MILLIS));
      }
    } catch (Throwable t) {
      fail(t);
    } finally {
      opened.complete(false);
    }
  }

  /** Creates the file; false if the node must do without it. */
  boolean open() {
    try {
      long needed = (long) FREE_SPACE_FACTOR * limits.ringBytes;
      if (!JournalFile.isAllocated(path, limits.ringBytes)
          && DurableFiles.parent(path).toFile().getUsableSpace() < needed) {
        throw new IOException("less than " + (needed >> 20) + " MiB of disk space is free");
      }
      file = JournalFile.create(files, path, limits.ringBytes, new SecureRandom().nextLong());
      return true;
    } catch (IOException e) {
      log.warn(
          "cannot create the journal; writes are still durable, but slower, because each group"
              + " fsyncs its own log: file={} cause={}. Fix the cause and restart the node",
          path,
          e.getMessage());
      deleteUnusedFile();
      return false;
    }
  }

  private void deleteUnusedFile() {
    try {
      Files.deleteIfExists(path);
    } catch (IOException e) {
      log.debug("cannot delete the unused journal: file={}", path, e);
    }
  }

  private boolean isCheckpointDue() {
    return file().usedBytes() >= limits.ringBytes / 2;
  }

  /** Frees the ring if it is half full or holds old entries, and records how far it is durable. */
  void maintain() throws IOException {
    synchronized (checkpointLock) {
      if (file().usedBytes() > 0) {
        dirtyPasses++;
      }
      if (isCheckpointDue() || dirtyPasses >= PASSES_PER_CHECKPOINT) {
        checkpoint();
      } else if (file().end() > markedEnd) {
        writeHeader(file().start());
      }
    }
    for (JournaledSegment segment : segments) {
      if (segment.writeBuffer() >= limits.unsyncedBytes) {
        segment.sync();
      }
    }
  }

  private void checkpoint() throws IOException {
    long newStart = appendedEnd; // Read first: later batches may reach a segment after its fsync.
    for (JournaledSegment segment : segments) {
      segment.checkpoint();
    }
    writeHeader(newStart);
    dirtyPasses = 0;
  }

  private void writeHeader(long start) throws IOException {
    throwIfFailed();
    markedEnd = file().end();
    try {
      file().writeHeader(start, markedEnd);
    } catch (IOException e) {
      fail(e); // Before the lock is released, so that the other thread does not try again.
      throw e;
    }
  }

  /**
   * Stops the threads. Close the logs first, which empties the journal; a log that is still open
   * fails, and is recovered at the next start.
   */
  @Override
  public void close() {
    closed = true;
    try {
      for (Thread thread : List.of(checkpointer, writer)) {
        LockSupport.unpark(thread);
        thread.join(CLOSE_WAIT.toMillis());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    fail(new IOException("the journal is closed"));
    try {
      for (JournaledSegment segment : segments) {
        segment.abandon();
      }
      if (file != null) {
        file().close();
      }
    } catch (IOException e) {
      log.warn("cannot close the journal; acknowledged writes are on disk: file={}", path, e);
    }
  }
}
