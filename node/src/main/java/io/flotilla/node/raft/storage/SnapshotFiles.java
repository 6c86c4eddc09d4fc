package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ReplicatedStateMachine.PendingSnapshot;
import io.flotilla.node.consensus.SnapshotSupersededException;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.FilterInputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import org.apache.ratis.server.storage.FileChunkReader;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.jspecify.annotations.Nullable;

/**
 * Manages a replica's snapshot files: writes them in the background, verifies each in full before
 * using it, and retains the latest two.
 *
 * <pre>
 *   file snapshot.&lt;term&gt;_&lt;index&gt;
 *   bytes  0  8  "FLOTSNP1"
 *          8  8  term of the last included entry
 *         16  8  index of that entry
 *         24  n  the state machine's data
 *     24 + n  8  n
 *     32 + n  4  CRC-32C of all preceding bytes
 *     36 + n  4  "FEND"
 * </pre>
 *
 * <p>A snapshot is written outside the directory that Ratis swaps, fsynced, and renamed into it,
 * and then the directory is fsynced. Only then does {@link #adopt} give its index to Ratis, which
 * purges the log up to there. A flipped bit or a missing tail fails {@link #check}. The same check
 * runs while a file is sent from its start, and on the follower before it is installed.
 *
 * <p>While Ratis installs a received snapshot (between {@link #beginInstall} and {@link
 * #endInstall}), no local snapshot is renamed into the directory; one that finishes in that window
 * is dropped.
 *
 * <p>Thread-safe, except that {@link #write} must not be called concurrently.
 */
public final class SnapshotFiles {
  /**
   * The latest and the previous one: if the latest is corrupt, the previous one and the log may
   * still recover the state.
   */
  public static final int RETAINED = 2;

  private static final long MAGIC = 0x464C4F54534E5031L;
  private static final int END = 0x46454E44;
  private static final int HEADER_BYTES = 24;
  private static final int TRAILER_BYTES = 16;

  /**
   * The file is fsynced after every this many bytes; otherwise the log's fsyncs would wait behind
   * one huge write at the end.
   */
  private static final long FSYNC_INTERVAL_BYTES = 1024 * 1024;

  /** A snapshot fails instead of taking the last space, without which a log halts the node. */
  public static final long MIN_FREE_BYTES = 16 << 20;

  /** Size of the read and write buffers. */
  private static final int BUFFER_BYTES = 256 * 1024;

  /** File name prefix of pinned snapshots. */
  private static final String PINNED_PREFIX = "kept.";

  private static final Pattern NAME = Pattern.compile("snapshot\\.(\\d+)_(\\d+)");
  private static final Pattern DAMAGED = Pattern.compile(NAME.pattern() + "\\.damaged");

  private final Path directory;
  private final Path incoming;
  private final Path unfinished;
  private final LongSupplier usableBytes;

  /**
   * Ratis reads this for every request from the leader, so it must not need a lock that is held
   * during a write.
   */
  private volatile @Nullable SingleFileSnapshotInfo latest;

  private volatile @Nullable SingleFileSnapshotInfo written;
  private volatile boolean installing;
  private final AtomicLong verifiedBytes = new AtomicLong();
  private final AtomicLong loadedBytes = new AtomicLong();

  /** The index of a damaged snapshot that has not been written again; -1 if there is none. */
  private volatile long damagedIndex = -1;

  /** Loads a snapshot's content into the state machine. */
  @FunctionalInterface
  public interface Restorer {
    void restore(LogPosition position, InputStream content) throws IOException;
  }

  /** A snapshot file and the position in its name; not necessarily verified. */
  public record Named(Path file, LogPosition position) {}

  public SnapshotFiles(Path directory, Path incoming, Path unfinished) {
    this(directory, incoming, unfinished, unfinished.toFile()::getUsableSpace);
  }

  SnapshotFiles(Path directory, Path incoming, Path unfinished, LongSupplier usableBytes) {
    this.usableBytes = usableBytes;
    this.directory = directory;
    this.incoming = incoming;
    this.unfinished = unfinished;
  }

  public Path directory() {
    return directory;
  }

  /** Ratis's staging directory for the chunks of an incoming snapshot. */
  public Path incomingDirectory() {
    return incoming;
  }

  /** The temporary file of the snapshot being written. */
  Path unfinished() {
    return unfinished;
  }

  /** The replica's current snapshot, or null. */
  public @Nullable SingleFileSnapshotInfo latest() {
    return latest;
  }

  /** The index of {@link #latest}, or -1. */
  public long latestIndex() {
    SingleFileSnapshotInfo now = latest;
    return now == null ? -1 : now.getIndex();
  }

  /** Whether the current snapshot includes this entry and is not known to be damaged. */
  public boolean covers(long index) {
    long current = latestIndex();
    return index < current || (index == current && index != damagedIndex);
  }

  /** Allows the snapshot at this index to be written again. */
  public void markDamaged(long index) {
    damagedIndex = index;
  }

  /** The size of the newest file, in bytes; 0 if there is none. */
  public long latestBytes() {
    SingleFileSnapshotInfo newest = written;
    if (newest == null) {
      newest = latest;
    }
    return newest == null ? 0 : newest.getFile().getFileSize();
  }

  // --------------------------------------------------------------------------------------------------------------------- write

  /**
   * Writes a point-in-time snapshot.
   *
   * @return its position, or null if an installed snapshot superseded it and it was dropped
   */
  public @Nullable LogPosition write(PendingSnapshot snapshot) throws IOException {
    LogPosition p = snapshot.position();
    try {
      DurableFiles.createDirectory(DurableFiles.parent(unfinished));
      try (FileChannel channel =
          FileChannel.open(
              unfinished,
              StandardOpenOption.CREATE,
              StandardOpenOption.TRUNCATE_EXISTING,
              StandardOpenOption.WRITE)) {
        try (Sink sink = new Sink(channel)) {
          sink.write(
              ByteBuffer.allocate(HEADER_BYTES)
                  .putLong(MAGIC)
                  .putLong(p.term())
                  .putLong(p.index())
                  .array());
          BufferedOutputStream buffered = new BufferedOutputStream(sink, BUFFER_BYTES);
          snapshot.writeTo(buffered);
          buffered.flush();
          sink.write(ByteBuffer.allocate(Long.BYTES).putLong(sink.bytes - HEADER_BYTES).array());
          int crc = (int) sink.crc.getValue();
          sink.write(ByteBuffer.allocate(2 * Integer.BYTES).putInt(crc).putInt(END).array());
          channel.force(true);
        }
      }
      return publish(p) ? p : null;
    } catch (SnapshotSupersededException e) {
      return null;
    } finally {
      Files.deleteIfExists(unfinished);
    }
  }

  private synchronized boolean publish(LogPosition p) throws IOException {
    if (installing || covers(p.index())) {
      return false;
    }
    Path file = fileAt(p);
    DurableFiles.createDirectory(directory);
    Files.move(unfinished, file, StandardCopyOption.ATOMIC_MOVE);
    DurableFiles.syncDirectory(directory);
    written = infoOf(new Named(file, p));
    if (p.index() == latestIndex()) {
      latest = written;
      damagedIndex = -1;
    }
    return true;
  }

  /**
   * Makes the most recently written snapshot the current one; called by Ratis when that snapshot is
   * reported.
   */
  public synchronized long adopt() {
    SingleFileSnapshotInfo newest = written;
    if (newest != null && newest.getIndex() > latestIndex()) {
      latest = newest;
    }
    written = null;
    return latestIndex();
  }

  /**
   * Pins the just-written snapshot at this position with a hard link that {@link #removeOld}
   * ignores.
   */
  public PinnedSnapshot pin(LogPosition p) throws IOException {
    Path file = fileAt(p);
    Path name = unfinished.resolveSibling(PINNED_PREFIX + p.index());
    Files.deleteIfExists(name);
    try {
      Files.createLink(name, file);
    } catch (UnsupportedOperationException e) {
      Files.copy(file, name); // the file system has no hard links
    }
    return new PinnedSnapshot(p, name);
  }

  /** Deletes the snapshots pinned by an earlier process. */
  void deletePinned() throws IOException {
    for (Path file : DurableFiles.list(DurableFiles.parent(unfinished))) {
      if (file.getFileName().toString().startsWith(PINNED_PREFIX)) {
        Files.delete(file);
      }
    }
  }

  /** Opens the state machine's data in the snapshot at this position. */
  public InputStream open(LogPosition p) throws IOException {
    return content(fileAt(p));
  }

  /** Whether a snapshot from the leader has replaced this one, or is about to. */
  public boolean isSuperseded(LogPosition p) {
    try {
      return installing || named().stream().anyMatch(each -> each.position.index() > p.index());
    } catch (IOException e) {
      return installing;
    }
  }

  private Path fileAt(LogPosition p) {
    return directory.resolve(nameOf(p));
  }

  static String nameOf(LogPosition p) {
    return "snapshot." + p.term() + "_" + p.index();
  }

  /** The length and checksum that a file records, which tell it from others at its position. */
  public static String fingerprint(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      in.skipNBytes(Files.size(file) - TRAILER_BYTES);
      return HexFormat.of().formatHex(in.readNBytes(Long.BYTES + Integer.BYTES));
    }
  }

  /** The rest of a snapshot's data, given a stream from this class. */
  public static long unreadBytes(InputStream content) {
    return ((Bounded) content).left;
  }

  /** Opens the state machine's data in this file. */
  public static InputStream content(Path file) throws IOException {
    return content(file, Files.newInputStream(file));
  }

  private static InputStream content(Path file, InputStream whole) throws IOException {
    InputStream in = new BufferedInputStream(whole, BUFFER_BYTES);
    try {
      in.skipNBytes(HEADER_BYTES);
      return new Bounded(in, contentBytes(file));
    } catch (IOException e) {
      in.close();
      throw e;
    }
  }

  /** Size of the state machine's data in this file. */
  static long contentBytes(Path file) throws IOException {
    return Files.size(file) - HEADER_BYTES - TRAILER_BYTES;
  }

  /**
   * Removes all but the newest files, and obsolete parts of received ones. A damaged file that was
   * set aside stays until it is older than all of those.
   *
   * @param count how many to keep; the current snapshot stays even if a newer one awaits adoption
   * @param sending the indexes of the snapshots that followers are receiving, which are kept
   */
  public void removeOld(int count, Set<Long> sending) throws IOException {
    List<Named> all;
    synchronized (this) {
      all = installing ? List.of() : named();
    }
    long oldestKept =
        all.size() < count ? -1 : Math.min(latestIndex(), all.get(count - 1).position.index());
    // Delete outside the lock: it takes a millisecond per megabyte.
    for (Named old : all) {
      if (old.position.index() < oldestKept && !sending.contains(old.position.index())) {
        SnapshotDeletion.delete(old.file);
        Files.deleteIfExists(old.file.resolveSibling(old.file.getFileName() + ".md5"));
      }
    }
    for (Path file : DurableFiles.list(directory)) {
      Matcher damaged = DAMAGED.matcher(file.getFileName().toString());
      if (damaged.matches() && Long.parseLong(damaged.group(2)) < oldestKept) {
        SnapshotDeletion.delete(file);
      }
    }
    StagedSnapshots.removeUpTo(incoming, latestIndex());
  }

  // ------------------------------------------------------------------------------------------------------------------- install

  /**
   * Called before a received, fsynced snapshot replaces the directory. Runs under Ratis's lock,
   * which blocks the group's heartbeats, so it must do no disk I/O.
   */
  public synchronized void beginInstall() {
    installing = true;
    written = null;
  }

  /** Whether a received snapshot may have replaced the directory without being durable yet. */
  public boolean isInstalling() {
    return installing;
  }

  /** Called after Ratis has installed the received snapshot. */
  public synchronized void endInstall() throws IOException {
    DurableFiles.syncDirectory(directory);
    DurableFiles.syncDirectory(DurableFiles.parent(directory));
    installing = false;
  }

  // ---------------------------------------------------------------------------------------------------------------------- read

  /** The snapshot files by name, newest first. */
  public List<Named> named() throws IOException {
    List<Named> found = new ArrayList<>();
    for (Path file : DurableFiles.list(directory)) {
      Matcher m = NAME.matcher(file.getFileName().toString());
      if (m.matches()) {
        found.add(
            new Named(
                file, new LogPosition(Long.parseLong(m.group(1)), Long.parseLong(m.group(2)))));
      }
    }
    found.sort(Comparator.comparingLong((Named n) -> n.position.index()).reversed());
    return found;
  }

  /**
   * Verifies a whole file against its checksum, length and name.
   *
   * @return the information that Ratis needs to send it
   * @throws IOException if the file is corrupt
   */
  public static SingleFileSnapshotInfo check(Named snapshot) throws IOException {
    try (InputStream content = Files.newInputStream(snapshot.file)) {
      return check(snapshot, content);
    }
  }

  /** Like {@link #check(Named)}, but reads the file from this stream. */
  public static SingleFileSnapshotInfo check(Named snapshot, InputStream content)
      throws IOException {
    try (InputStream in = new Verifying(snapshot, Files.size(snapshot.file), content)) {
      byte[] buffer = new byte[BUFFER_BYTES];
      while (in.read(buffer) >= 0) {
        // The read that reaches the end verifies the file.
      }
    }
    return infoOf(snapshot);
  }

  private static void checkEnds(
      Named snapshot, long size, byte[] header, byte[] trailer, CRC32C crc) throws IOException {
    ByteBuffer h = ByteBuffer.wrap(header);
    ByteBuffer t = ByteBuffer.wrap(trailer);
    if (h.getLong(0) != MAGIC || t.getInt(12) != END) {
      throw new IOException("the snapshot header or trailer is invalid");
    }
    if (t.getLong(0) != size - HEADER_BYTES - TRAILER_BYTES) {
      throw new IOException("the file size does not match the recorded length");
    }
    if (t.getInt(8) != (int) crc.getValue()) {
      throw new IOException("the checksum does not match");
    }
    if (h.getLong(8) != snapshot.position.term() || h.getLong(16) != snapshot.position.index()) {
      throw new IOException("the file name does not match the position in its header");
    }
  }

  private static SingleFileSnapshotInfo infoOf(Named snapshot) {
    return new SingleFileSnapshotInfo(
        new SentFile(snapshot), snapshot.position.term(), snapshot.position.index());
  }

  /**
   * Records the snapshot that the preflight verified during this startup, so that {@link #load}
   * need not verify it again.
   */
  synchronized void setVerified(@Nullable SingleFileSnapshotInfo checked) {
    latest = checked;
  }

  /**
   * Verifies the newest file and restores the state machine from it; does nothing if there is none.
   */
  public void load(Restorer machine) throws IOException {
    List<Named> all = named();
    if (all.isEmpty()) {
      return;
    }
    Named newest = all.getFirst();
    SingleFileSnapshotInfo info = latest();
    if (info == null || !info.getFile().getPath().equals(newest.file)) {
      try {
        info = check(newest);
      } catch (IOException e) {
        throw new IOException(
            "snapshot " + newest.file + " cannot be trusted: " + e.getMessage(), e);
      }
    }
    loadedBytes.set(0);
    try (InputStream in = content(newest.file, openCounted(newest.file, loadedBytes))) {
      machine.restore(newest.position, in);
    }
    loadedBytes.set(info.getFile().getFileSize());
    synchronized (this) {
      latest = info;
      written = null;
    }
  }

  /** How much of the file the current or last {@link #load} has read. */
  long loadedBytes() {
    return loadedBytes.get();
  }

  /** Like {@link #check(Named)}, but adds its progress to {@link #verifiedBytes}. */
  public SingleFileSnapshotInfo verify(Named snapshot) throws IOException {
    try (InputStream content = openCounted(snapshot.file, verifiedBytes)) {
      return check(snapshot, content);
    }
  }

  long verifiedBytes() {
    return verifiedBytes.get();
  }

  private static InputStream openCounted(Path file, AtomicLong readBytes) throws IOException {
    return new FilterInputStream(Files.newInputStream(file)) {
      @Override
      public int read(byte[] b, int offset, int length) throws IOException {
        int n = super.read(b, offset, length);
        readBytes.addAndGet(Math.max(0, n));
        return n;
      }
    };
  }

  /** A snapshot as Ratis reads it for a follower. */
  private static final class SentFile extends FileInfo implements FileChunkReader.SelfVerifying {
    private final Named snapshot;

    SentFile(Named snapshot) {
      super(snapshot.file, null);
      this.snapshot = snapshot;
    }

    @Override
    public InputStream open() throws IOException {
      return new Verifying(snapshot, getFileSize(), Files.newInputStream(snapshot.file));
    }
  }

  /** Reads a whole file, and fails instead of returning the last bytes of a damaged one. */
  private static final class Verifying extends InputStream {
    private final Named snapshot;
    private final long size;
    private final InputStream in;
    private final byte[] header = new byte[HEADER_BYTES];
    private final byte[] trailer = new byte[TRAILER_BYTES];
    private final CRC32C crc = new CRC32C();
    private long position;

    Verifying(Named snapshot, long size, InputStream in) {
      this.snapshot = snapshot;
      this.size = size;
      this.in = in;
    }

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xFF;
    }

    @Override
    public int read(byte[] b, int offset, int length) throws IOException {
      if (size < HEADER_BYTES + TRAILER_BYTES) {
        throw new IOException("the file is too short for a snapshot: " + size + " bytes");
      }
      if (position == size) {
        return -1;
      }
      int n = in.read(b, offset, (int) Math.min(length, size - position));
      if (n < 0) {
        throw new IOException("unexpected end of file");
      }
      crc.update(b, offset, Math.clamp(size - 2 * Integer.BYTES - position, 0, n));
      keep(header, 0, b, offset, n);
      keep(trailer, size - TRAILER_BYTES, b, offset, n);
      position += n;
      if (position == size) {
        checkEnds(snapshot, size, header, trailer, crc);
      }
      return n;
    }

    /** Copies the bytes just read that belong to the part at this offset of the file. */
    private void keep(byte[] part, long start, byte[] b, int offset, int length) {
      long end = Math.min(position + length, start + part.length);
      for (long at = Math.max(position, start); at < end; at++) {
        part[(int) (at - start)] = b[offset + (int) (at - position)];
      }
    }

    @Override
    public void close() throws IOException {
      in.close();
    }
  }

  /** Counts and checksums the bytes written, and fsyncs periodically. */
  private final class Sink extends FilterOutputStream {
    private final FileChannel channel;
    private final CRC32C crc = new CRC32C();
    private long bytes;
    private long syncedBytes;

    Sink(FileChannel channel) {
      super(Channels.newOutputStream(channel));
      this.channel = channel;
    }

    @Override
    public void write(int b) throws IOException {
      write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] b, int offset, int length) throws IOException {
      out.write(b, offset, length);
      crc.update(b, offset, length);
      bytes += length;
      if (bytes - syncedBytes >= FSYNC_INTERVAL_BYTES) {
        channel.force(false);
        syncedBytes = bytes;
        if (usableBytes.getAsLong() < MIN_FREE_BYTES) {
          throw new IOException("the disk is too full for a snapshot of over " + bytes + " bytes");
        }
      }
    }
  }

  /** Reads the state machine's part of a file, stopping before the trailer. */
  private static final class Bounded extends InputStream {
    private final InputStream in;
    private long left;

    Bounded(InputStream in, long left) {
      this.in = in;
      this.left = left;
    }

    @Override
    public int read() throws IOException {
      if (left == 0) {
        return -1;
      }
      int b = in.read();
      if (b >= 0) {
        left--;
      }
      return b;
    }

    @Override
    public int read(byte[] b, int offset, int length) throws IOException {
      if (left == 0) {
        return length == 0 ? 0 : -1;
      }
      int n = in.read(b, offset, (int) Math.min(length, left));
      if (n > 0) {
        left -= n;
      }
      return n;
    }

    @Override
    public int available() throws IOException {
      return (int) Math.min(left, in.available());
    }

    @Override
    public void close() throws IOException {
      in.close();
    }
  }
}
