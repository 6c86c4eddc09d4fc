package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.bytes.RegionPadding;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The records that a bulk load has added to {@link HashedRecords}, and that are not in its leaves
 * yet. They are divided by the first byte of their hash, so that each bucket can be sorted within
 * the CPU's caches and appended as whole leaves.
 */
final class UnsortedRecords {
  private static final int BUCKETS = 256;

  /** A map entry and a list. */
  private static final int BUCKET_BYTES = 128;

  private final SortedMap<Integer, List<Leaf>> buckets = new TreeMap<>();
  private long count;
  private long bytes;
  private long runCount;

  /** Of the records, each of which gets its own leaf if it is long. Kept until all are sorted. */
  private RegionPadding padding = RegionPadding.NONE;

  long count() {
    return count;
  }

  long bytes() {
    return bytes;
  }

  /** Adds what the records take now or in leaves, to which even a read may move them. */
  void tallyHeap(HeapTally tally) {
    long leaves =
        Math.max(runCount, count / HashedRecords.LEAF_RECORDS)
            + 2 * bytes / HashedRecords.LEAF_BYTES;
    long leafBytes = LeafSequence.LEAF_HEAP_BYTES + HeapTally.MAX_ARRAY_OVERHEAD_BYTES;
    tally.add(bytes + leaves * leafBytes + (long) BUCKET_BYTES * buckets.size(), padding);
  }

  /** Copies records, each of which ends at the next offset. */
  void add(byte[] array, int[] offsets) {
    int[] lengths = new int[BUCKETS];
    for (int i = 0; i < offsets.length - 1; i++) {
      lengths[bucketOf(array, offsets[i])] += offsets[i + 1] - offsets[i];
    }
    Leaf[] runs = newRuns(lengths);
    for (int i = 0; i < offsets.length - 1; i++) {
      Leaf run = runs[bucketOf(array, offsets[i])];
      int length = offsets[i + 1] - offsets[i];
      System.arraycopy(array, offsets[i], run.array, run.end, length);
      run.end += length;
      run.count++;
      padding = padding.plusArray(length, 1);
    }
    count += offsets.length - 1;
    bytes += offsets[offsets.length - 1];
  }

  private Leaf[] newRuns(int[] lengths) {
    Leaf[] runs = new Leaf[BUCKETS];
    for (int bucket = 0; bucket < BUCKETS; bucket++) {
      if (lengths[bucket] > 0) {
        runs[bucket] = Leaf.of(new byte[lengths[bucket]], 0);
        runs[bucket].end = 0;
        runCount++;
        buckets.computeIfAbsent(bucket, empty -> new ArrayList<>()).add(runs[bucket]);
      }
    }
    return runs;
  }

  /** The hash is little-endian. */
  private static int bucketOf(byte[] array, int at) {
    return array[at + Integer.BYTES - 1] & 0xff;
  }

  /** Removes and returns the records of the lowest bucket that has any. */
  Leaf takeBucket() {
    List<Leaf> runs = buckets.pollFirstEntry().getValue();
    ByteSink all = new ByteSink(runs.stream().mapToInt(Leaf::length).sum());
    int records = 0;
    for (Leaf run : runs) {
      all.raw(run.array, 0, run.length());
      records += run.count;
    }
    runCount -= runs.size();
    count -= records;
    bytes -= all.size();
    return Leaf.of(all.array(), records);
  }

  /** Returns a bucket's numbers, which have a hash in their upper half, sorted by that hash. */
  static long[] sort(long[] numbers) {
    return sortByByte(sortByByte(sortByByte(numbers, 32), 40), 48);
  }

  private static long[] sortByByte(long[] numbers, int shift) {
    int[] next = new int[BUCKETS + 1];
    for (long number : numbers) {
      next[((int) (number >>> shift) & 0xff) + 1]++;
    }
    for (int i = 1; i < BUCKETS; i++) {
      next[i] += next[i - 1];
    }
    long[] sorted = new long[numbers.length];
    for (long number : numbers) {
      sorted[next[(int) (number >>> shift) & 0xff]++] = number;
    }
    return sorted;
  }
}
