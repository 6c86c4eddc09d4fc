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
import io.flotilla.statemachine.log.LogEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Uploads one segment of a replica's applied entries. Any replica can do so.
 *
 * <p>A segment has one clock skew: that of its first {@link LogEntry.Archived} entry, or else that
 * of the previous segment. Leaders commit those entries during an outage too, so a backlog is split
 * where the skew changed, and is dated as if it had been uploaded at once. A {@link
 * LogEntry.ResetClock} starts a segment without skew.
 */
final class SegmentUpload implements LocalLog.Visitor {
  /** The heap that an entry takes apart from its data, so that tiny ones are bounded too. */
  private static final int ENTRY_OVERHEAD_BYTES = 128;

  /** No {@link LogEntry.Archived} entry is longer, so longer ones need not be decoded. */
  private static final int MAX_ARCHIVED_BYTES = 160;

  /** A smaller change of the skew does not end a segment. */
  private static final long SKEW_STEP_MILLIS = 1000;

  /** The last {@link LogEntry.Archived} entry so far, and the number of entries up to it. */
  private record Round(long index, int entries, ByteBuffer data) {}

  private final ArchivedShard shard;
  private final UploadLogRequest request;
  private final LogSegment.Builder segment = LogSegment.newBuilder();
  private @Nullable ByteBuffer lastApplied;
  private @Nullable Round lastRound;
  private long heapBytes;

  private SegmentUpload(ArchivedShard shard, UploadLogRequest request) {
    this.shard = shard;
    this.request = request;
    segment.setClockSkewMillis(request.getLog().getClockSkewMillis());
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
    if (request.getDryRun() && shard.hasEntry(first)) {
      response.setError("the upload was not requested");
    } else if (shard.hasEntry(first)) {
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
            : EntryCodec.decode(lastApplied).timestampMillis() - built.getClockSkewMillis();
    byte[] content = built.toByteArray();
    writer.write(writer.keys().segment(built, timeMillis), content);
    return request.getLog().toBuilder()
        .setIndex(built.getLastIndex())
        .setTimeMillis(timeMillis)
        .setClockSkewMillis(built.getClockSkewMillis())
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
        .setMetadataVersion(request.getMetadataVersion())
        .setMetadataChecksum(request.getMetadataChecksum())
        .build();
  }

  @Override
  public boolean visit(long term, long index, @Nullable ByteBuffer data) {
    boolean skipped = data != null && shard.isSkipped(term, index);
    LogEntry small =
        data == null || skipped || data.remaining() > MAX_ARCHIVED_BYTES
            ? null
            : EntryCodec.decode(data.duplicate());
    if (small instanceof LogEntry.ResetClock) {
      if (segment.getEntriesCount() > 0) {
        return false;
      }
      segment.setClockSkewMillis(0);
    }
    segment.setLastIndex(index);
    if (data != null) {
      segment.addEntries(
          ArchivedEntry.newBuilder()
              .setTerm(term)
              .setIndex(index)
              .setData(UnsafeByteOperations.unsafeWrap(data))
              .setSkipped(skipped));
      heapBytes += ENTRY_OVERHEAD_BYTES + data.remaining();
      lastApplied = skipped ? lastApplied : data;
      if (small instanceof LogEntry.Archived round && !keepsSkew(index, round, data)) {
        return false;
      }
    }
    return heapBytes < request.getMaxBytes();
  }

  /** If this entry has another skew, ends the segment with the previous round and returns false. */
  private boolean keepsSkew(long index, LogEntry.Archived round, ByteBuffer data) {
    if (round.log() == null) {
      return true;
    }
    if (lastRound == null) {
      segment.setClockSkewMillis(round.clockSkewMillis());
    } else if (Math.abs(round.clockSkewMillis() - segment.getClockSkewMillis())
        > SKEW_STEP_MILLIS) {
      endWith(lastRound);
      return false;
    }
    lastRound = new Round(index, segment.getEntriesCount(), data);
    return true;
  }

  private void endWith(Round round) {
    List<ArchivedEntry> kept = List.copyOf(segment.getEntriesList().subList(0, round.entries()));
    segment.clearEntries().addAllEntries(kept).setLastIndex(round.index());
    lastApplied = round.data();
  }
}
