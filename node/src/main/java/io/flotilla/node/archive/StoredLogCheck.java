package io.flotilla.node.archive;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveKeys.SegmentKey;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.archive.format.CorruptObjectException;
import io.flotilla.node.archive.store.ArchiveStore.StoredObject;
import io.flotilla.node.archive.store.MissingObjectException;
import io.flotilla.node.raft.LocalLog;
import io.flotilla.proto.archive.ArchivedEntry;
import io.flotilla.proto.archive.ArchivedLog;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.statemachine.log.EntryCodec;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Compares the end of a shard's stored log with its leader's log, for one term. A segment with
 * other entries shows that the shard was reverted, or that a copy of it is running. Entries have
 * timestamps, so a segment's last one suffices. One thread at a time runs checks.
 */
final class StoredLogCheck {
  /** A machine that is reverted with its memory has no election, so checks are repeated. */
  static final Duration INTERVAL = Duration.ofMinutes(1);

  /** One page of an S3 listing, which exceeds the uploads of one interval. */
  private static final int MAX_SEGMENTS = 1000;

  /** Commits an entry and returns its index. Fails on a deposed leader. */
  interface Barrier {
    long commit() throws IOException, InterruptedException;
  }

  private record End(long index, long timeMillis) {}

  private final ArchivedShard shard;
  private final ArchiveWriter writer;
  private final Set<End> uploaded = new HashSet<>();
  private long checkedIndex = Long.MAX_VALUE;
  private long checkedMillis;
  private volatile boolean passed;

  StoredLogCheck(ArchivedShard shard, ArchiveWriter writer) {
    this.shard = shard;
    this.writer = writer;
  }

  boolean hasPassed() {
    return passed;
  }

  boolean isDue() {
    return !passed || Math.abs(shard.nowMillis() - checkedMillis) >= INTERVAL.toMillis();
  }

  /** Exempts the last segment of this log, which the leader has uploaded, from the next check. */
  void uploaded(ArchivedLog log) {
    uploaded.add(new End(log.getIndex(), log.getTimeMillis()));
  }

  /** Returns false if a segment after the last check, or else after this index, is foreign. */
  boolean run(long confirmedIndex, Barrier barrier) throws IOException, InterruptedException {
    ArchiveKeys keys = writer.keys();
    String group = shard.group().toString();
    String from = keys.beforeSegments(group, Math.min(checkedIndex, confirmedIndex) + 1);
    writer.requireMarker();
    for (StoredObject object : writer.store().listAfter(keys.log(group), from, MAX_SEGMENTS)) {
      SegmentKey segment = keys.parseSegment(object.key()).orElse(null);
      if (segment != null && isForeign(segment, barrier)) {
        passed = false;
        return false;
      }
    }
    uploaded.clear();
    checkedIndex = confirmedIndex;
    checkedMillis = shard.nowMillis();
    passed = true;
    return true;
  }

  private boolean isForeign(SegmentKey segment, Barrier barrier)
      throws IOException, InterruptedException {
    long last = segment.lastIndex();
    if (uploaded.contains(new End(last, segment.timeMillis()))) {
      return false;
    }
    // A later leader's segments are also beyond this log, but then the barrier fails.
    if (last > shard.applied().index() && last >= barrier.commit()) {
      return true;
    }
    if (!shard.hasEntry(last) || hasOwnTime(segment)) {
      return false;
    }
    try {
      List<ArchivedEntry> stored =
          ArchiveObjects.read(writer.store(), segment.key(), LogSegment.parser()).getEntriesList();
      return !stored.isEmpty() && differs(stored.getLast());
    } catch (MissingObjectException | CorruptObjectException e) {
      return false; // No recovery can use it either.
    }
  }

  /** Spares the download of a segment whose key has the timestamp of this log's entry. */
  private boolean hasOwnTime(SegmentKey segment) throws IOException {
    return test(
        segment.lastIndex(),
        (term, index, data) ->
            data != null
                && !shard.isSkipped(term, index)
                && EntryCodec.decode(data).timestampMillis() == segment.timeMillis());
  }

  private boolean differs(ArchivedEntry stored) throws IOException {
    return shard.hasEntry(stored.getIndex())
        && test(
            stored.getIndex(),
            (term, index, data) ->
                term != stored.getTerm() || !stored.getData().asReadOnlyByteBuffer().equals(data));
  }

  private boolean test(long entryIndex, LocalLog.Visitor condition) throws IOException {
    AtomicBoolean result = new AtomicBoolean();
    shard.read(
        entryIndex,
        entryIndex,
        (term, index, data) -> {
          result.set(condition.visit(term, index, data));
          return false;
        });
    return result.get();
  }
}
