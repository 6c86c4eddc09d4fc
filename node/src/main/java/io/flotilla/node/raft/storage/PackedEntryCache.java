package io.flotilla.node.raft.storage;

import static io.flotilla.node.raft.storage.BlockPool.BLOCK_BYTES;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.atomic.LongAdder;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.segmented.EntryCache;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.jspecify.annotations.Nullable;

/**
 * The cached entries of one log segment. The newest, which are about to be sent and applied, are
 * objects. Older ones are serialized into pooled blocks, so that their objects die young. A reader
 * gets a copy, because the blocks are reused after an eviction.
 *
 * <p>Thread-safe.
 */
final class PackedEntryCache implements EntryCache {
  /** The memory of the entries that stay objects: about one batch for a deferred follower. */
  private static final int MAX_RECENT_BYTES = 512 << 10;

  /** Entries in flight stay objects whatever their size. */
  private static final int MIN_RECENT_ENTRIES = 4;

  /** The memory of an entry's objects, without its data. */
  private static final int OBJECT_BYTES = 512;

  static final LongAdder TOTAL_BYTES = new LongAdder();

  private final long startIndex;
  private final BlockPool pool;
  private final SequencedMap<Long, LogEntryProto> recent = new LinkedHashMap<>();
  private final List<byte[]> blocks = new ArrayList<>();
  private final OutputStream output = new BlockOutput();

  /** By position in the segment: a packed entry's offset in the high half and length; else 0. */
  private long[] locations = {};

  private long recentBytes;
  private long packedBytes;
  private long reportedBytes;
  private int size;

  PackedEntryCache(long startIndex, BlockPool pool) {
    this.startIndex = startIndex;
    this.pool = pool;
  }

  @Override
  public synchronized boolean add(LogEntryProto entry) {
    if (contains(entry.getIndex())) {
      return false;
    }
    recent.put(entry.getIndex(), entry);
    recentBytes += memoryOf(entry);
    size++;
    while (recentBytes > MAX_RECENT_BYTES && recent.size() > MIN_RECENT_ENTRIES) {
      LogEntryProto oldest = recent.pollFirstEntry().getValue();
      recentBytes -= memoryOf(oldest);
      pack(oldest);
    }
    reportBytes();
    return true;
  }

  private void reportBytes() {
    TOTAL_BYTES.add(recentBytes + packedBytes - reportedBytes);
    reportedBytes = recentBytes + packedBytes;
  }

  private static int memoryOf(LogEntryProto entry) {
    return OBJECT_BYTES + entry.getSerializedSize();
  }

  private void pack(LogEntryProto entry) {
    int position = Math.toIntExact(entry.getIndex() - startIndex);
    if (position >= locations.length) {
      locations = Arrays.copyOf(locations, 2 * (position + 1));
    }
    locations[position] = (packedBytes << Integer.SIZE) | entry.getSerializedSize();
    try {
      entry.writeTo(output);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot cache log entry " + entry.getIndex(), e);
    }
  }

  private long locationOf(long index) {
    long position = index - startIndex;
    return position >= 0 && position < locations.length ? locations[(int) position] : 0;
  }

  @Override
  public synchronized @Nullable LogEntryProto get(long index) {
    long location = locationOf(index);
    if (location == 0) {
      return recent.get(index);
    }
    byte[] bytes = copy(location >>> Integer.SIZE, (int) location);
    CodedInputStream in = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
    in.enableAliasing(true);
    try {
      return LogEntryProto.parseFrom(in);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot parse cached log entry " + index, e);
    }
  }

  private byte[] copy(long offset, int length) {
    byte[] bytes = new byte[length];
    for (int done = 0; done < length; ) {
      int at = (int) ((offset + done) % BLOCK_BYTES);
      int count = Math.min(length - done, BLOCK_BYTES - at);
      System.arraycopy(blocks.get((int) ((offset + done) / BLOCK_BYTES)), at, bytes, done, count);
      done += count;
    }
    return bytes;
  }

  @Override
  public synchronized @Nullable LogEntryProto remove(long index) {
    LogEntryProto entry = get(index);
    if (entry == null) {
      return null;
    }
    if (recent.remove(index) != null) {
      recentBytes -= memoryOf(entry);
    } else {
      locations[(int) (index - startIndex)] = 0;
    }
    if (--size == 0) {
      clear();
    }
    return entry;
  }

  @Override
  public synchronized boolean contains(long index) {
    return locationOf(index) != 0 || recent.containsKey(index);
  }

  @Override
  public synchronized boolean isEmpty() {
    return size == 0;
  }

  @Override
  public synchronized void clear() {
    blocks.forEach(pool::release);
    blocks.clear();
    recent.clear();
    locations = new long[0];
    recentBytes = 0;
    packedBytes = 0;
    size = 0;
    reportBytes();
  }

  /** Appends to the blocks, under the cache's monitor. */
  private final class BlockOutput extends OutputStream {
    @Override
    public void write(int b) {
      write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) {
      for (int done = 0; done < length; ) {
        int at = (int) (packedBytes % BLOCK_BYTES);
        if (at == 0) {
          blocks.add(pool.take());
        }
        int count = Math.min(length - done, BLOCK_BYTES - at);
        System.arraycopy(bytes, offset + done, blocks.getLast(), at, count);
        done += count;
        packedBytes += count;
      }
    }
  }
}
