package io.flotilla.node.raft.storage;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The journal's file: two header slots and a ring of batches, each written with one fsync.
 *
 * <pre>
 *   block 0, 1   slot:   CRC-32C · length · journal id · start    · capacity · durable end
 *   block 2 …    batch:  CRC-32C · length · journal id · position · payload · zeros to the next block
 * </pre>
 *
 * <p>A position counts the bytes written since the journal was created, so it never repeats; its
 * offset in the ring is the position modulo the capacity. The id is random and changes whenever a
 * node starts. Together they tell a batch from the remains of an earlier lap or process, and from
 * user data that imitates one. A batch begins in a block of its own, so writing it cannot tear an
 * earlier one.
 *
 * <p>The slots are overwritten in turn, so a torn write leaves the previous one. The batches before
 * <em>start</em> are no longer needed. Those before the <em>durable end</em> are known to have been
 * fsynced, which makes the slots the durability marker of every journaled entry.
 *
 * <p>One thread may append while another writes the header. After an exception neither may be
 * called again.
 */
final class JournalFile implements Closeable {
  private static final Logger log = LoggerFactory.getLogger(JournalFile.class);

  static final int BLOCK_BYTES = 4096;

  /** The checksum, length, id and position that begin a slot or a batch. */
  static final int FRAME_BYTES = 24;

  private static final int LENGTH_OFFSET = 4;
  private static final int ID_OFFSET = 8;
  private static final int POSITION_OFFSET = 16;
  private static final int SLOT_BYTES = FRAME_BYTES + 2 * Long.BYTES;
  private static final int RING_OFFSET = 2 * BLOCK_BYTES;
  private static final int ZERO_FILL_BYTES = 1 << 20;

  private final long id;
  private final int capacity;
  private final FileChannel ring;

  /** A second descriptor, because the kernel reports a failed write only once to each. */
  private final FileChannel header;

  private final ByteBuffer slot = allocate(BLOCK_BYTES);
  private int nextSlot;

  /** Invariant: a durable slot has this start, and {@code start <= end <= start + capacity}. */
  private volatile long start;

  private volatile long end;

  /** Thrown when batches that were durable cannot be read. */
  static final class DamagedException extends Exception {
    private static final long serialVersionUID = 1;

    DamagedException(String problem) {
      super(problem);
    }
  }

  private JournalFile(long id, int capacity, FileChannel ring, FileChannel header) {
    this.id = id;
    this.capacity = capacity;
    this.ring = ring;
    this.header = header;
  }

  /** A buffer that is aligned for direct I/O. */
  static ByteBuffer allocate(int bytes) {
    return ByteBuffer.allocateDirect(bytes + BLOCK_BYTES).alignedSlice(BLOCK_BYTES).slice(0, bytes);
  }

  /** Whether the file already has its full size, so that creating a journal needs no space. */
  static boolean isAllocated(Path file, int capacity) throws IOException {
    return Files.exists(file) && Files.size(file) == RING_OFFSET + capacity;
  }

  /** Creates an empty journal. Whatever the file held is discarded. */
  static JournalFile create(FileOpener files, Path file, int capacity, long id) throws IOException {
    if (!isAllocated(file, capacity)) {
      fillWithZeros(files, file, RING_OFFSET + capacity);
    }
    files.syncDirectory(DurableFiles.parent(file));
    FileChannel ring = openDirect(files, file, WRITE);
    JournalFile created = null;
    try {
      created = new JournalFile(id, capacity, ring, openDirect(files, file, WRITE));
      created.writeHeader(0, 0);
      return created;
    } catch (IOException | RuntimeException e) {
      (created == null ? ring : created).close();
      throw e;
    }
  }

  /** Overwriting allocated blocks changes no metadata, and cannot fail for lack of space. */
  private static void fillWithZeros(FileOpener files, Path file, int size) throws IOException {
    try (FileChannel channel = files.open(file, CREATE, WRITE)) {
      channel.truncate(0);
      ByteBuffer zeros = ByteBuffer.allocate(Math.min(size, ZERO_FILL_BYTES));
      for (int at = 0; at < size; at += zeros.capacity()) {
        DurableFiles.write(channel, zeros.slice(0, Math.min(zeros.capacity(), size - at)), at);
      }
      channel.force(true);
    }
  }

  /** Bypasses the page cache where possible, which saves the kernel's writeback work. */
  static FileChannel openDirect(FileOpener files, Path file, OpenOption mode) throws IOException {
    try {
      if (BLOCK_BYTES % Files.getFileStore(file).getBlockSize() == 0) {
        // By reflection, because the option is not part of Java SE.
        Class<?> options = Class.forName("com.sun.nio.file.ExtendedOpenOption");
        return files.open(file, mode, (OpenOption) options.getField("DIRECT").get(null));
      }
    } catch (ReflectiveOperationException | UnsupportedOperationException | IOException e) {
      log.debug("direct I/O is not available, using the page cache: file={}", file, e);
    }
    return files.open(file, mode);
  }

  long id() {
    return id;
  }

  /** The position after the last durable batch. */
  long end() {
    return end;
  }

  /** The bytes of the ring that may not be overwritten yet. */
  long usedBytes() {
    return end - start;
  }

  long start() {
    return start;
  }

  boolean hasRoomFor(int batchBytes) {
    return usedBytes() + padded(batchBytes) <= capacity;
  }

  private static int padded(int bytes) {
    return Math.ceilDiv(bytes, BLOCK_BYTES) * BLOCK_BYTES;
  }

  /**
   * Writes and fsyncs one batch.
   *
   * @param batch from {@link #allocate}, with the payload between {@link #FRAME_BYTES} and its
   *     position
   */
  void append(ByteBuffer batch) throws IOException {
    int length = batch.position();
    if (!hasRoomFor(length)) {
      throw new IllegalStateException("the journal is full: start=" + start + " end=" + end);
    }
    int bytes = padded(length);
    for (int i = length; i < bytes; i++) {
      batch.put(i, (byte) 0);
    }
    seal(batch, length, end);
    long next = end + bytes;
    int offset = (int) (end % capacity);
    int beforeWrap = Math.min(bytes, capacity - offset);
    DurableFiles.write(ring, batch.slice(0, beforeWrap), RING_OFFSET + offset);
    DurableFiles.write(ring, batch.slice(beforeWrap, bytes - beforeWrap), RING_OFFSET);
    ring.force(false);
    end = next;
  }

  /** Durably records both positions, and only then frees the ring up to {@code newStart}. */
  void writeHeader(long newStart, long durableEnd) throws IOException {
    slot.putLong(FRAME_BYTES, capacity).putLong(FRAME_BYTES + Long.BYTES, durableEnd);
    seal(slot, SLOT_BYTES, newStart);
    DurableFiles.write(header, slot.duplicate(), (long) nextSlot * BLOCK_BYTES);
    header.force(false);
    nextSlot = 1 - nextSlot;
    start = newStart;
  }

  /** Whether the slot that was written last is intact on disk. The other one is written next. */
  boolean isHeaderIntact(FileScrub scrub, Path file) {
    ByteBuffer slots = ByteBuffer.wrap(scrub.head(file, RING_OFFSET));
    return slots.limit() == RING_OFFSET
        && slots.slice((1 - nextSlot) * BLOCK_BYTES, SLOT_BYTES).equals(slot.slice(0, SLOT_BYTES));
  }

  private void seal(ByteBuffer frame, int length, long position) {
    frame.putInt(LENGTH_OFFSET, length).putLong(ID_OFFSET, id).putLong(POSITION_OFFSET, position);
    frame.putInt(0, checksum(frame, length));
  }

  private static int checksum(ByteBuffer frame, int length) {
    CRC32C crc = new CRC32C();
    crc.update(frame.slice(LENGTH_OFFSET, length - LENGTH_OFFSET));
    return (int) crc.getValue();
  }

  @Override
  public void close() throws IOException {
    try (ring) {
      header.close();
    }
  }

  // ------------------------------------------------------------ reading

  /**
   * Reads the payloads of the batches that are still needed, oldest first.
   *
   * <p>A batch is written only after its predecessor is durable. A bad one is therefore a torn
   * write, which was never acknowledged, only if the header does not cover it and no later batch
   * exists.
   */
  static List<ByteBuffer> read(Path file, long id) throws IOException, DamagedException {
    if (!Files.exists(file)) {
      throw new DamagedException("the journal is missing");
    }
    ByteBuffer bytes;
    try (FileChannel channel = FileChannel.open(file, READ)) {
      if (channel.size() <= RING_OFFSET || channel.size() > Integer.MAX_VALUE) {
        throw new DamagedException("the journal has an invalid size");
      }
      bytes = channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size());
    }
    ByteBuffer ring = bytes.slice(RING_OFFSET, bytes.limit() - RING_OFFSET);
    long position = -1;
    long durableEnd = -1;
    for (int at = 0; at < RING_OFFSET; at += BLOCK_BYTES) {
      ByteBuffer slot = frameAt(bytes.slice(at, BLOCK_BYTES), 0, id);
      if (slot != null) {
        if (slot.getLong(FRAME_BYTES) != ring.limit()) {
          throw new DamagedException("the journal has an invalid size");
        }
        // Neither ever decreases, so the larger values are those of the newer slot.
        position = Math.max(position, slot.getLong(POSITION_OFFSET));
        durableEnd = Math.max(durableEnd, slot.getLong(FRAME_BYTES + Long.BYTES));
      }
    }
    if (position < 0) {
      throw new DamagedException("the journal's header is damaged, or belongs to another run");
    }
    List<ByteBuffer> payloads = new ArrayList<>();
    while (true) {
      ByteBuffer batch = frameAt(ring, (int) (position % ring.limit()), id);
      if (batch == null || batch.getLong(POSITION_OFFSET) != position) {
        break;
      }
      payloads.add(batch.slice(FRAME_BYTES, batch.limit() - FRAME_BYTES));
      position += padded(batch.limit());
    }
    if (position < durableEnd || hasBatchAfter(ring, position, id)) {
      throw new DamagedException(
          "the journal is damaged at byte "
              + (RING_OFFSET + position % ring.limit())
              + ", which was durable");
    }
    return payloads;
  }

  private static boolean hasBatchAfter(ByteBuffer ring, long position, long id) {
    for (int at = 0; at < ring.limit(); at += BLOCK_BYTES) {
      if (ring.getLong(at + POSITION_OFFSET) > position && frameAt(ring, at, id) != null) {
        return true;
      }
    }
    return false;
  }

  /** The intact frame of this journal that begins at this block and may wrap around, or null. */
  private static @Nullable ByteBuffer frameAt(ByteBuffer ring, int at, long id) {
    int length = ring.getInt(at + LENGTH_OFFSET);
    if (ring.getLong(at + ID_OFFSET) != id || length < FRAME_BYTES || length > ring.limit()) {
      return null;
    }
    int beforeWrap = ring.limit() - at;
    ByteBuffer frame =
        length <= beforeWrap
            ? ring.slice(at, length)
            : ByteBuffer.allocate(length)
                .put(0, ring, at, beforeWrap)
                .put(beforeWrap, ring, 0, length - beforeWrap);
    return frame.getInt(0) == checksum(frame, length) ? frame : null;
  }
}
