package io.flotilla.search.index;

import io.flotilla.search.document.Layout;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.index.SegmentCommitInfo;
import org.apache.lucene.index.SegmentReader;

/**
 * The memory that merges need for the large values of one index. Its indexer writes it, and any
 * thread reads it.
 */
final class LargeValues {
  /** A merge may buffer a stored value when it reads and when it writes it. */
  private static final int COPIES = 2;

  private volatile long largestBytes;

  /** The names of the segments that are known to have no large value. */
  private volatile Set<String> smallSegments = Set.of();

  /** Must be called for each value of the index. */
  void add(long bytes) {
    largestBytes = Math.max(largestBytes, bytes);
  }

  long largestBytes() {
    return largestBytes;
  }

  /** Must be called for each new reader. */
  void inspect(DirectoryReader reader) throws IOException {
    if (mergeBytes() > 0) {
      Set<String> small = new HashSet<>();
      for (LeafReaderContext leaf : reader.leaves()) {
        if (leaf.reader() instanceof SegmentReader segment && segment.docFreq(Layout.LARGE) == 0) {
          small.add(segment.getSegmentName());
        }
      }
      smallSegments = small;
    }
  }

  boolean isSmall(SegmentCommitInfo segment) {
    return smallSegments.contains(segment.info.name);
  }

  /** What a merge of any segments must reserve; 0 if nothing. */
  long mergeBytes() {
    long bytes = COPIES * largestBytes;
    return bytes > DocumentCost.UNRESERVED_BYTES ? bytes : 0;
  }

  long mergeBytes(List<SegmentCommitInfo> segments) {
    return segments.stream().allMatch(this::isSmall) ? 0 : mergeBytes();
  }
}
