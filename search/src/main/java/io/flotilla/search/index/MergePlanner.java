package io.flotilla.search.index;

import io.flotilla.search.schema.FieldDefinition;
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
  private static final long MIN_SEGMENT_LIMIT = 16 << 20;
  private static final long MAX_SEGMENT_LIMIT = 512 << 20;

  private static final double FLOOR_SEGMENT_MIB = 0.05;
  private static final long SMALL_MERGE_BYTES = 16 << 20;
  private static final long LONG_MERGE_BYTES = 32 << 20;

  /** The documents that may lack a graph while the index is busy. */
  private static final int MAX_SCANNED_DOCUMENTS = 20_000;

  final LargeValues largeValues = new LargeValues();

  private final IndexResources resources;
  private final boolean needsGraphs;
  private final long maxSegmentBytes;
  private volatile boolean isIdle;

  MergePlanner(IndexDefinition definition, IndexResources resources) {
    super(new TieredMergePolicy().setFloorSegmentMB(FLOOR_SEGMENT_MIB));
    List<VectorOptions> graphs =
        definition.fields().stream()
            .filter(field -> field.type() == FieldType.VECTOR)
            .map(FieldDefinition::vector)
            .filter(vector -> vector.algorithm() == VectorOptions.Algorithm.HNSW)
            .toList();
    this.resources = resources;
    this.needsGraphs = !graphs.isEmpty();
    this.maxSegmentBytes =
        graphs.stream()
            .mapToLong(graph -> segmentLimit(graph, resources.heapBytes()))
            .min()
            .orElse(MAX_SEGMENT_LIMIT);
    ((TieredMergePolicy) in).setMaxMergedSegmentMB(maxSegmentBytes / 0x1p20).setNoCFSRatio(1);
  }

  /** The size of a segment whose graph, which a merge builds on the heap, takes these bytes. */
  private static long segmentLimit(VectorOptions vector, long heapBytes) {
    long heapPerVector = 100 + 2L * vector.links() * (Integer.BYTES + Float.BYTES);
    long filePerVector = 100 + 2L * vector.dimensions() * Float.BYTES;
    return Math.clamp(
        heapBytes / heapPerVector * filePerVector, MIN_SEGMENT_LIMIT, MAX_SEGMENT_LIMIT);
  }

  /** Sets whether writes are rare, so that even a small graph is worth building. */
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
      MergeTrigger trigger, SegmentInfos all, MergeContext context) throws IOException {
    SegmentInfos segments = affordable(all);
    if (resources.areMergesPaused()) {
      return onlySmall(super.findMerges(trigger, segments, context));
    }
    MergeSpecification graph = needsGraphs ? findGraphMerge(segments, context) : null;
    return graph == null ? super.findMerges(trigger, segments, context) : graph;
  }

  /** Leaves out the segments with large values while a merge could not reserve their memory. */
  private SegmentInfos affordable(SegmentInfos all) {
    long bytes = largeValues.mergeBytes();
    if (bytes == 0 || resources.canReserve(bytes)) {
      return all;
    }
    SegmentInfos small = new SegmentInfos(all.getIndexCreatedVersionMajor());
    small.addAll(all.asList().stream().filter(largeValues::isSmall).toList());
    return small;
  }

  /** Small merges continue during a pause, because a process can map only so many files. */
  private static @Nullable MergeSpecification onlySmall(@Nullable MergeSpecification planned)
      throws IOException {
    if (planned == null) {
      return null;
    }
    MergeSpecification small = new MergeSpecification();
    for (OneMerge merge : planned.merges) {
      long bytes = 0;
      for (SegmentCommitInfo segment : merge.segments) {
        bytes += segment.sizeInBytes();
      }
      if (bytes < SMALL_MERGE_BYTES) {
        small.add(merge);
      }
    }
    return small;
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
      if (bytes + segment.sizeInBytes() > maxSegmentBytes) {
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
