package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.HeapTally;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The versions that deleted keys last had. They reveal that a key which is absent at both WATCH and
 * EXEC has existed in between: its version is then later than the WATCH.
 *
 * <p>Keys are identified by their hashes, which also select a bucket. A bucket keeps its highest
 * versions, so its last one is an upper bound for all that it has dropped. A lookup is therefore
 * exact unless a whole bucket of keys was both written and deleted after the WATCH; deleting older
 * keys has no effect. The content does not depend on the order of deletions.
 *
 * <p>Replicated state of about 1 MiB at most. Confined to the shard loop.
 */
public final class Tombstones {
  /** A database with more keys is flushed without visiting them, in bounded time. */
  static final int MAX_FLUSHED_KEYS = 10_000;

  private static final int BUCKETS = 4096;

  /** With 10,000 keys, a given bucket is full with a probability below one in 100 million. */
  private static final int BUCKET_KEYS = 16;

  private static final long[] EMPTY = {};

  /** Pairs of a version and an ID, in descending order. */
  private final long[][] buckets = new long[BUCKETS][];

  /** By database, the last version at which keys may have been deleted without tombstones. */
  private final long[] incompleteUntil = new long[Databases.COUNT];

  /** While an item can be undone, the earlier content of the buckets that it has changed. */
  private final Map<Integer, long[]> savedBuckets = new TreeMap<>();

  private long @Nullable [] savedIncompleteUntil;
  private boolean saving;
  private long heapBytes;

  Tombstones() {
    Arrays.fill(buckets, EMPTY);
  }

  void add(int database, long keyHash, long version) {
    add(keyHash + database, version);
  }

  private void add(long id, long version) {
    long[] bucket = buckets[bucketOf(id)];
    if (saving) {
      savedBuckets.computeIfAbsent(bucketOf(id), index -> buckets[index].clone());
    }
    int at = find(bucket, id);
    if (at == 2 * BUCKET_KEYS) {
      at -= 2;
    }
    if (at == bucket.length) {
      bucket = Arrays.copyOf(bucket, at + 2);
      replace(bucketOf(id), bucket);
    } else if (!precedes(version, id, bucket, at)) {
      return;
    }
    for (; at > 0 && precedes(version, id, bucket, at - 2); at -= 2) {
      bucket[at] = bucket[at - 2];
      bucket[at + 1] = bucket[at - 1];
    }
    bucket[at] = version;
    bucket[at + 1] = id;
  }

  private void replace(int index, long[] bucket) {
    heapBytes += heapBytesOf(bucket) - heapBytesOf(buckets[index]);
    buckets[index] = bucket;
  }

  private static long heapBytesOf(long[] bucket) {
    return bucket.length == 0 ? 0 : HeapTally.arrayBytes((long) Long.BYTES * bucket.length);
  }

  /** The heap that the buckets take. */
  long heapBytes() {
    return heapBytes;
  }

  /** Records that any key of the database may have existed up to this version. */
  void markIncomplete(int database, long version) {
    if (saving && savedIncompleteUntil == null) {
      savedIncompleteUntil = incompleteUntil.clone();
    }
    incompleteUntil[database] = version;
  }

  /** Saves the current content until {@link #rollBack} or {@link #release}. */
  void checkpoint() {
    saving = true;
  }

  void rollBack() {
    savedBuckets.forEach(this::replace);
    if (savedIncompleteUntil != null) {
      System.arraycopy(savedIncompleteUntil, 0, incompleteUntil, 0, incompleteUntil.length);
    }
    release();
  }

  void release() {
    saving = false;
    savedBuckets.clear();
    savedIncompleteUntil = null;
  }

  /** Whether the key may have been written after this version, and then deleted. */
  boolean mayHaveExisted(int database, long keyHash, long afterVersion) {
    long id = keyHash + database;
    long[] bucket = buckets[bucketOf(id)];
    int at = Math.min(find(bucket, id), 2 * (BUCKET_KEYS - 1));
    return incompleteUntil[database] > afterVersion
        || (at < bucket.length && bucket[at] > afterVersion);
  }

  private static int bucketOf(long id) {
    return (int) id & (BUCKETS - 1);
  }

  /** The offset of the ID's pair, or the bucket's length. */
  private static int find(long[] bucket, long id) {
    int at = 0;
    while (at < bucket.length && bucket[at + 1] != id) {
      at += 2;
    }
    return at;
  }

  private static boolean precedes(long version, long id, long[] bucket, int at) {
    return version > bucket[at] || (version == bucket[at] && id > bucket[at + 1]);
  }

  /** Encodes them as {@code incompleteUntil:varint[16] (id:u64 version:varint)*}. */
  public byte[] encode() {
    ByteSink sink = new ByteSink(256);
    Arrays.stream(incompleteUntil).forEach(sink::varint);
    for (long[] bucket : buckets) {
      for (int at = 0; at < bucket.length; at += 2) {
        sink.u64(bucket[at + 1]).varint(bucket[at]);
      }
    }
    return sink.toByteArray();
  }

  /** Loads the result of {@link #encode} into this empty instance. */
  public void restore(ByteSource source) {
    Arrays.setAll(incompleteUntil, database -> source.varint());
    while (source.remaining() > 0) {
      add(source.u64(), source.varint());
    }
  }
}
