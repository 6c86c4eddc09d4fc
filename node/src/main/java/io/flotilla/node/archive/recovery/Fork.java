package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.format.ArchiveKeys.SegmentKey;
import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import io.flotilla.proto.archive.ArchivedEntry;
import io.flotilla.proto.archive.LogSegment;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * The period in which two copies of a cluster wrote to one history, as release 0.2.0 does after a
 * restore. Both continue from the same index, so their segments overlap with different entries. An
 * object of this period may belong to either copy, and no recovery uses it.
 *
 * @param example the keys of two objects that contradict each other
 */
record Fork(long fromMillis, long untilMillis, String example) {
  private record Overlap(Segment earlier, Segment later) {
    long bytes() {
      return earlier.bytes() + later.bytes();
    }
  }

  /**
   * Reads the overlapping segments, normally two per election. Each log is sorted by first index.
   */
  static Optional<Fork> find(ArchiveReader reader, Collection<List<Segment>> logs)
      throws RecoveryException {
    List<Overlap> overlaps = logs.stream().flatMap(log -> overlaps(log).stream()).toList();
    List<Fork> forks = new ArrayList<>();
    try (var compared = new Prefetcher<>(overlaps, Overlap::bytes, each -> compare(reader, each))) {
      while (compared.hasNext()) {
        compared.next().ifPresent(forks::add);
      }
    }
    logs.forEach(log -> findRewind(log).ifPresent(forks::add));
    return forks.stream().reduce(Fork::span);
  }

  /**
   * Retention may have deleted the overlap. The restored cluster's segments then precede a hole,
   * and are newer than the log's end by the clocks of both the cluster and the store.
   */
  private static Optional<Fork> findRewind(List<Segment> log) {
    Segment end = log.getLast();
    Segment newest =
        Collections.max(log, Comparator.comparingLong(each -> each.key().timeMillis()));
    SegmentChains.Chain rest = new SegmentChains(log).after(newest.key().lastIndex());
    return rest.segments().isEmpty()
            && rest.afterHole() != null
            && newest.key().timeMillis() > end.key().timeMillis()
            && newest.modifiedMillis() > end.modifiedMillis()
        ? Optional.of(
            new Fork(
                end.key().timeMillis() + 1,
                newest.key().timeMillis(),
                end.key().key() + " and " + newest.key().key()))
        : Optional.empty();
  }

  private static List<Overlap> overlaps(List<Segment> log) {
    List<Overlap> overlaps = new ArrayList<>();
    Segment furthest = log.getFirst();
    for (Segment segment : log.subList(1, log.size())) {
      if (segment.key().firstIndex() <= furthest.key().lastIndex()) {
        overlaps.add(new Overlap(furthest, segment));
      }
      if (segment.key().lastIndex() > furthest.key().lastIndex()) {
        furthest = segment;
      }
    }
    return overlaps;
  }

  private static Optional<Fork> compare(ArchiveReader reader, Overlap overlap)
      throws RecoveryException {
    SegmentKey one = overlap.earlier().key();
    SegmentKey other = overlap.later().key();
    try {
      if (checksum(reader.read(overlap.earlier()), other)
          == checksum(reader.read(overlap.later()), one)) {
        return Optional.empty();
      }
    } catch (RecoveryException e) {
      if (!e.isDamage()) {
        throw e;
      }
      return Optional.empty(); // A recovery that needs the segment reports it.
    }
    return Optional.of(
        new Fork(
            Math.min(one.timeMillis(), other.timeMillis()),
            Math.max(one.timeMillis(), other.timeMillis()),
            one.key() + " and " + other.key()));
  }

  /** Covers the entries in the other segment's range, so that only one is in memory at a time. */
  private static long checksum(LogSegment segment, SegmentKey other) {
    CRC32C crc = new CRC32C();
    for (ArchivedEntry entry : segment.getEntriesList()) {
      if (other.firstIndex() <= entry.getIndex() && entry.getIndex() <= other.lastIndex()) {
        crc.update(entry.toBuilder().clearSkipped().build().toByteArray());
      }
    }
    return crc.getValue();
  }

  Fork span(Fork other) {
    return new Fork(
        Math.min(fromMillis, other.fromMillis), Math.max(untilMillis, other.untilMillis), example);
  }

  boolean contains(long millis) {
    return fromMillis <= millis && millis <= untilMillis;
  }

  String describe(Reporter reporter) {
    return "the archive mixes two histories from "
        + reporter.time(fromMillis)
        + " to "
        + reporter.time(untilMillis)
        + ", because the cluster was restored or copied: "
        + example
        + " contradict each other";
  }
}
