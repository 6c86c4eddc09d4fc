package io.flotilla.search.index;

import io.flotilla.search.schema.FieldType;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.search.schema.VectorOptions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.lucene.index.FilterMergePolicy;
import org.apache.lucene.index.MergeTrigger;
import org.apache.lucene.index.SegmentCommitInfo;
import org.apache.lucene.index.SegmentInfos;
import org.apache.lucene.index.TieredMergePolicy;
import org.jspecify.annotations.Nullable;

/** Lucene's tiered merge policy, with pauses and with additional merges that build graphs. */
final class MergePlanner extends FilterMergePolicy {
  /** A merge builds its graphs on the heap. */
  private static final int MAX_SEGMENT_MIB = 512;

  private static final double FLOOR_SEGMENT_MIB = 0.05;
  private static final long LONG_MERGE_BYTES = 32 << 20;

  /** The documents that may lack a graph while writes continue. */
  private static final int MAX_SCANNED_DOCUMENTS = 20_000;

  private final IndexResources resources;
  private final boolean needsGraphs;
  private volatile boolean isIdle;

  MergePlanner(IndexDefinition definition, IndexResources resources) {
    super(
        new TieredMergePolicy()
            .setFloorSegmentMB(FLOOR_SEGMENT_MIB)
            .setMaxMergedSegmentMB(MAX_SEGMENT_MIB));
    setNoCFSRatio(0);
    this.resources = resources;
    this.needsGraphs =
        definition.fields().stream()
            .anyMatch(field ->
                field.type() == FieldType.VECTOR
                    && field.vector().algorithm() == VectorOptions.Algorithm.HNSW);
  }

  /** Sets whether writes have stopped, so that even a small graph is worth building. */
  void setIdle(boolean idle) {
    isIdle = idle;
  }

  /** Whether a merge may take more than a few seconds. */
  boolean isLong(OneMerge merge) {
    return merge.totalBytesSize() > LONG_MERGE_BYTES
        || (needsGraphs && merge.totalNumDocs() >= VectorFormat.MIN_GRAPH_DOCUMENTS);
  }

  @Override
  public @Nullable MergeSpecification findMerges(
      MergeTrigger trigger, SegmentInfos segments, MergeContext context) throws IOException {
    if (resources.areMergesPaused()) {
      return null;
    }
    MergeSpecification graph = needsGraphs ? findGraphMerge(segments, context) : null;
    return graph == null ? super.findMerges(trigger, segments, context) : graph;
  }

  private @Nullable MergeSpecification findGraphMerge(SegmentInfos segments, MergeContext context)
      throws IOException {
    List<SegmentCommitInfo> scanned = new ArrayList<>();
    long documents = 0;
    long bytes = 0;
    boolean isFull = false;
    for (SegmentCommitInfo segment : segments) {
      if (VectorFormat.hasGraphs(segment.info) || context.getMergingSegments().contains(segment)) {
        continue;
      }
      if (bytes + segment.sizeInBytes() > MAX_SEGMENT_MIB << 20) {
        isFull = true;
      } else {
        scanned.add(segment);
        bytes += segment.sizeInBytes();
        documents += segment.info.maxDoc() - context.numDeletedDocs(segment);
      }
    }
    if (documents < (isIdle || isFull ? VectorFormat.MIN_GRAPH_DOCUMENTS : MAX_SCANNED_DOCUMENTS)) {
      return null;
    }
    MergeSpecification merges = new MergeSpecification();
    merges.add(new OneMerge(scanned));
    return merges;
  }
}
