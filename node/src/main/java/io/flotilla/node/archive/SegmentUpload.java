package io.flotilla.node.archive;

import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.node.raft.LocalLog;
import io.flotilla.proto.archive.ArchivedEntry;
import io.flotilla.proto.archive.ArchivedLog;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.proto.archiving.UploadLogRequest;
import io.flotilla.proto.archiving.UploadLogResponse;
import io.flotilla.proto.snapshot.ArchiveState;
import io.flotilla.statemachine.log.EntryCodec;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Uploads one segment of a replica's applied entries. Any replica can do so. */
final class SegmentUpload implements LocalLog.Visitor {
  /** The heap that an entry takes apart from its data, so that tiny ones are bounded too. */
  private static final int ENTRY_OVERHEAD_BYTES = 128;

  private final ArchivedShard shard;
  private final UploadLogRequest request;
  private final LogSegment.Builder segment = LogSegment.newBuilder();
  private @Nullable ByteBuffer lastApplied;
  private long heapBytes;

  private SegmentUpload(ArchivedShard shard, UploadLogRequest request) {
    this.shard = shard;
    this.request = request;
  }

  /**
   * Uploads at least the entry that follows the request's log, and returns the extended log once
   * the store has confirmed it.
   */
  static ArchivedLog run(ArchiveWriter writer, ArchivedShard shard, UploadLogRequest request)
      throws IOException, InterruptedException {
    return new SegmentUpload(shard, request).upload(writer);
  }

  /** The same, for a leader that lacks the entries. Throws if it should ask again later. */
  static UploadLogResponse forLeader(
      ArchiveWriter writer, ArchivedShard shard, UploadLogRequest request)
      throws IOException, InterruptedException {
    long first = request.getLog().getIndex() + 1;
    if (shard.applied().index() < first) {
      throw new IOException("its replica is lagging");
    }
    UploadLogResponse.Builder response = UploadLogResponse.newBuilder();
    if (shard.hasEntry(first)) {
      try {
        response.setLog(run(writer, shard, request));
      } catch (IOException e) {
        response.setError(String.valueOf(e.getMessage()));
      }
    }
    return response.build();
  }

  private ArchivedLog upload(ArchiveWriter writer) throws IOException, InterruptedException {
    LogSegment built = build(shard.applied());
    long timeMillis =
        lastApplied == null
            ? request.getLog().getTimeMillis()
            : EntryCodec.decode(lastApplied).timestampMillis() - request.getClockSkewMillis();
    byte[] content = built.toByteArray();
    writer.write(writer.keys().segment(built, timeMillis), content);
    return request.getLog().toBuilder()
        .setIndex(built.getLastIndex())
        .setTimeMillis(timeMillis)
        .setBytes(request.getLog().getBytes() + content.length)
        .build();
  }

  private LogSegment build(ArchivedShard.Applied applied) throws IOException {
    long first = request.getLog().getIndex() + 1;
    ArchiveState state = applied.archive();
    // The state lists the flushes only after its own index.
    if (!state.getOn()
        || state.getGeneration() != request.getLog().getGeneration()
        || state.getIndex() >= first
        || applied.index() < first) {
      throw new IOException("the replica is not at the same point in the archive as its leader");
    }
    shard.read(first, Math.min(request.getLastIndex(), applied.index()), this);
    state.getFlushesList().stream()
        .filter(flush -> flush.getIndex() >= first && flush.getIndex() <= segment.getLastIndex())
        .forEach(segment::addFlushes);
    return segment
        .setGroupId(request.getGroupId())
        .setShardId(request.getShardId())
        .setGroupSeed(shard.group().randomSeed())
        .setFirstIndex(first)
        .setClockSkewMillis(request.getClockSkewMillis())
        .build();
  }

  @Override
  public boolean visit(long term, long index, @Nullable ByteBuffer data) {
    segment.setLastIndex(index);
    if (data != null) {
      boolean skipped = shard.isSkipped(term, index);
      segment.addEntries(
          ArchivedEntry.newBuilder()
              .setTerm(term)
              .setIndex(index)
              .setData(UnsafeByteOperations.unsafeWrap(data))
              .setSkipped(skipped));
      heapBytes += ENTRY_OVERHEAD_BYTES + data.remaining();
      lastApplied = skipped ? lastApplied : data;
    }
    return heapBytes < request.getMaxBytes();
  }
}
