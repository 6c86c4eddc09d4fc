package io.flotilla.cli.follow;

import com.google.protobuf.ByteString;
import io.flotilla.cli.redis.SlotOrder;
import io.flotilla.proto.follow.KeyPage;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.BooleanSupplier;

/** The names of consecutive SCAN pages, regrouped in {@link SlotOrder}. */
final class ScanWindow {
  /** About 200,000 short names: a dozen for each slot. */
  static final long MAX_NAME_BYTES = PendingChanges.DEFAULT_MAX_BYTES / 8;

  private static final int NAME_OVERHEAD_BYTES = 64;

  /** A restarted command compares this much data again. */
  static final long MAX_DATA_BYTES = 256 << 20;

  /** A group stays in the nodes' heaps until it is replicated, and each collection copies it. */
  private static final long GROUP_BYTES = 1 << 20;

  // The mean size says little about a few keys, and each group costs two round trips to the source.
  private static final int MIN_GROUP_KEYS = 500;
  private static final int MAX_GROUP_KEYS = 2_000;

  /** Returns the page at a cursor. */
  interface Pages {
    KeyPage at(String cursor) throws IOException;
  }

  private final Deque<List<ByteString>> groups;
  private final String cursor;

  private ScanWindow(List<List<ByteString>> groups, String cursor) {
    this.groups = new ArrayDeque<>(groups);
    this.cursor = cursor;
  }

  /** Returns a page as one group. */
  static ScanWindow of(KeyPage page) {
    return new ScanWindow(List.of(page.getNamesList()), page.getCursor());
  }

  /** Reads one page, and more until a limit or the end is reached. */
  static ScanWindow read(Pages pages, String from, double bytesPerKey, BooleanSupplier hasTime)
      throws IOException {
    List<ByteString> names = new ArrayList<>();
    long bytes = 0;
    String cursor = from;
    do {
      KeyPage page = pages.at(cursor);
      for (ByteString name : page.getNamesList()) {
        names.add(name);
        bytes += NAME_OVERHEAD_BYTES + name.size();
      }
      cursor = page.getCursor();
    } while (!cursor.isEmpty()
        && names.size() * bytesPerKey < MAX_DATA_BYTES
        && bytes < MAX_NAME_BYTES
        && hasTime.getAsBoolean());
    int groupKeys = (int) Math.clamp(GROUP_BYTES / bytesPerKey, MIN_GROUP_KEYS, MAX_GROUP_KEYS);
    return new ScanWindow(groups(SlotOrder.sorted(names, name -> name), groupKeys), cursor);
  }

  /** Successive groups are from distant slots, so that the batches in flight use several shards. */
  private static List<List<ByteString>> groups(List<ByteString> sorted, int size) {
    int count = Math.max(1, Math.ceilDiv(sorted.size(), size));
    int stride = Math.ceilDiv(count, SyncPipeline.MAX_BATCHES);
    List<List<ByteString>> groups = new ArrayList<>();
    for (int first = 0; first < stride; first++) {
      for (int i = first; i < count; i += stride) {
        groups.add(sorted.subList(i * size, Math.min(sorted.size(), (i + 1) * size)));
      }
    }
    return groups;
  }

  /** The groups that are not yet stored. A new window has at least one, which may be empty. */
  List<List<ByteString>> remaining() {
    return List.copyOf(groups);
  }

  /** Records that the first remaining group is stored. Returns whether it was the last. */
  boolean completeGroup() {
    groups.removeFirst();
    return groups.isEmpty();
  }

  /** The cursor after the last page; empty at the end of the scan. */
  String cursor() {
    return cursor;
  }
}
