package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One shard's segments, divided at the holes. Outside a {@link Fork}, entries never differ, so any
 * of several overlapping segments will do. All bases share it, since a busy cluster has thousands
 * of them.
 */
final class SegmentChains {
  /** Their last indexes rise. */
  private final List<Segment> selected = new ArrayList<>();

  /** By its position: each selected segment that neither adjoins nor overlaps the previous one. */
  private final NavigableMap<Integer, Segment> afterHoles = new TreeMap<>();

  /** The segments that continue from an index, and the first one after them, if any. */
  record Chain(List<Segment> segments, @Nullable Segment afterHole) {}

  /** Selects among all of a shard's segments, which are sorted by first index. */
  SegmentChains(List<Segment> segments) {
    long last = -1;
    long beforeLast = -1;
    for (Segment segment : segments) {
      long first = segment.key().firstIndex();
      if (segment.key().lastIndex() <= last) {
        continue;
      }
      if (first > last + 1) {
        afterHoles.put(selected.size(), segment);
        beforeLast = first - 1;
      } else if (!selected.isEmpty() && first <= beforeLast + 1) {
        selected.removeLast(); // The new segment makes it redundant.
      } else {
        beforeLast = last;
      }
      selected.add(segment);
      last = segment.key().lastIndex();
    }
  }

  /** Returns the chain that begins with the entry after this index. */
  Chain after(long index) {
    int from = firstBeyond(index);
    if (from < selected.size() && selected.get(from).key().firstIndex() > index + 1) {
      return new Chain(List.of(), selected.get(from));
    }
    Integer hole = afterHoles.higherKey(from);
    return hole == null
        ? new Chain(selected.subList(from, selected.size()), null)
        : new Chain(selected.subList(from, hole), afterHoles.get(hole));
  }

  private int firstBeyond(long index) {
    int low = 0;
    int high = selected.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (selected.get(middle).key().lastIndex() > index) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return low;
  }
}
