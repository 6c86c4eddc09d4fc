package io.flotilla.node.raft;

import io.flotilla.node.proposal.GroupId;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The inspection of a replica's files before Ratis opens them: what was acknowledged must be there,
 * or the node refuses.
 *
 * <p>Ratis' own reading is no proof. It takes a log that was cut at an entry's boundary for a
 * shorter log, ignores a last record that ends with the file, formats a folder without a vote file
 * if that folder is empty, and for a torn record it offers to throw or to cut whatever follows.
 * Raft counts on each voter to keep what it has acknowledged, so here:
 *
 * <table>
 *   <caption>What is found, and what follows</caption>
 *   <tr><td>a whole chain of records up to the {@link DurabilityMarker} or beyond</td><td>start</td></tr>
 *   <tr><td>a torn write in the open segment, beyond the marker</td>
 *       <td>a crash or a power loss interrupted it before its fsync: truncate the segment there</td></tr>
 *   <tr><td>the last segment ends at a whole record, before what its name says, at the marker or beyond</td>
 *       <td>the log was being cut behind another leader's: give the segment its new name</td></tr>
 *   <tr><td>the log ends before the marker</td><td>refuse</td></tr>
 *   <tr><td>any other bad record, gap, or foreign bytes</td><td>refuse</td></tr>
 *   <tr><td>the vote file is empty, and a {@link KeptVote} is there</td><td>put it back</td></tr>
 *   <tr><td>the vote file is missing, unreadable or of an older term than the marker's</td><td>refuse: a vote may be forgotten</td></tr>
 *   <tr><td>the newest snapshot fails its check, the one before does not, and the log reaches back to it</td>
 *       <td>set the bad one aside</td></tr>
 *   <tr><td>the newest snapshot fails its check otherwise</td><td>refuse</td></tr>
 *   <tr><td>segments before a gap that a snapshot covers (a purge or an install was interrupted)</td><td>remove them</td></tr>
 * </table>
 *
 * <p>The marker proves that the entries up to it were fsynced. It lags, so it proves nothing about
 * later entries, which may have been acknowledged too. A bad record beyond the marker is therefore
 * truncated only if the bytes have the shape of a torn write ({@link SegmentBytes#isTornAt}), and
 * always with a warning.
 */
final class LogPreflight {
  private static final Logger log = LoggerFactory.getLogger(LogPreflight.class);

  private static final Pattern CLOSED = Pattern.compile("log_(\\d+)-(\\d+)");
  private static final Pattern OPEN = Pattern.compile("log_inprogress_(\\d+)");

  private final GroupFolder folder;
  private final GroupId group;
  private final int recordBytesMax;

  private record Segment(Path file, long first, long last, boolean open) {}

  private LogPreflight(GroupFolder folder, int recordBytesMax) {
    this.folder = folder;
    this.group = folder.group();
    this.recordBytesMax = recordBytesMax;
  }

  /**
   * Inspects a replica's folder, mends what may be mended, and refuses the rest.
   *
   * @param entryBytesMax the largest entry that the log may hold
   * @return the index of its last entry; -1 if it has none
   * @throws UntrustedDataException if the replica must not start
   */
  static long inspect(GroupFolder folder, int entryBytesMax) throws IOException {
    return new LogPreflight(folder, entryBytesMax + RatisSettings.ENTRY_ENVELOPE_BYTES).inspect();
  }

  private long inspect() throws IOException {
    if (!Files.isDirectory(folder.root())) {
      return -1;
    }
    DurabilityMarker.Mark mark = readMark();
    List<Segment> segments = segments();
    if (mark == null) {
      if (!segments.isEmpty()) {
        throw refuse(
            folder.marker().file(),
            "the durability marker is missing beside a log that has entries");
      }
      return -1; // Ratis made the folder, and the process died before the replica could vote or
      // append.
    }
    inspectVotes(mark);
    finishInterruptedInstall();
    Files.deleteIfExists(folder.snapshots().unfinished());
    folder.snapshots().forgetKept();
    folder.spentSegments().clear();
    Disk.removeTree(folder.snapshots().incomingFolder());

    SingleFileSnapshotInfo snapshot = chooseSnapshot(segments);
    long covered = snapshot == null ? -1 : snapshot.getIndex();
    segments = withoutInterruptedPurge(segments, covered);
    if (!segments.isEmpty() && segments.getFirst().first > covered + 1) {
      throw refuse(
          segments.getFirst().file,
          "the log begins at entry "
              + segments.getFirst().first
              + ", but the snapshot before it ends at "
              + covered);
    }
    long end = covered;
    for (int i = 0; i < segments.size(); i++) {
      end = Math.max(end, inspectSegment(segments.get(i), i == segments.size() - 1, mark));
    }
    if (end < mark.index()) {
      throw refuse(
          segments.isEmpty() ? folder.log() : segments.getLast().file,
          "the log ends at entry "
              + end
              + ", but entries up to "
              + mark.index()
              + " were durable and may have been acknowledged");
    }
    folder.snapshots().believe(snapshot);
    return end;
  }

  // ----------------------------------------------------------------------------------------------------------- marker and votes

  private DurabilityMarker.@Nullable Mark readMark() throws IOException {
    try {
      return folder.marker().read();
    } catch (IOException e) {
      throw refuse(folder.marker().file(), e.getMessage());
    }
  }

  private void inspectVotes(DurabilityMarker.Mark mark) throws IOException {
    if (!Files.exists(folder.votes())) {
      throw refuse(folder.votes(), "the file with this replica's term and vote is missing");
    }
    if (folder.keptVote().restore()) {
      log.warn(
          "group {}: {} was empty, as a full disk leaves it: the term and the vote that this replica last told of are put back",
          group,
          folder.votes());
    }
    byte[] votes = Files.readAllBytes(folder.votes());
    long term;
    try {
      term = KeptVote.Vote.parse(votes).term();
    } catch (IOException e) {
      throw refuse(folder.votes(), e.getMessage());
    }
    if (term < mark.term()) {
      throw refuse(
          folder.votes(),
          "it is of term " + term + ", but this replica has known term " + mark.term());
    }
  }

  // ------------------------------------------------------------------------------------------------------------------ snapshots

  /**
   * Ratis swaps a received snapshot in by two renames; a death between them leaves the old folder
   * under its temporary name.
   */
  private void finishInterruptedInstall() throws IOException {
    Path sm = folder.snapshots().folder();
    List<Path> aside = new ArrayList<>();
    for (Path p : Disk.list(folder.root())) {
      if (p.getFileName().toString().startsWith(sm.getFileName() + ".tmp")) {
        aside.add(p);
      }
    }
    if (!Files.exists(sm) && aside.size() == 1) {
      log.warn(
          "group {}: takes back {}: a snapshot's arrival was interrupted", group, aside.getFirst());
      Files.move(aside.getFirst(), sm, StandardCopyOption.ATOMIC_MOVE);
      Disk.syncFolder(folder.root());
    } else if (Files.exists(sm)) {
      for (Path p : aside) {
        Disk.removeTree(p);
      }
    }
  }

  private @Nullable SingleFileSnapshotInfo chooseSnapshot(List<Segment> segments)
      throws IOException {
    List<SnapshotFiles.Named> all = folder.snapshots().named();
    if (all.isEmpty()) {
      return null;
    }
    SnapshotFiles.Named newest = all.getFirst();
    String damage;
    try {
      return SnapshotFiles.check(newest);
    } catch (IOException e) {
      damage = e.getMessage();
    }
    if (all.size() > 1) {
      SnapshotFiles.Named older = all.get(1);
      boolean logReachesBack =
          !segments.isEmpty()
              && segments.getFirst().first <= older.position().index() + 1
              && isChain(segments)
              && (segments.getLast().open || segments.getLast().last >= newest.position().index());
      if (logReachesBack) {
        SingleFileSnapshotInfo good;
        try {
          good = SnapshotFiles.check(older);
        } catch (IOException e) {
          throw refuse(
              newest.file(),
              "the snapshot cannot be trusted ("
                  + damage
                  + "), nor can the one before it ("
                  + e.getMessage()
                  + ")");
        }
        Path aside = newest.file().resolveSibling(newest.file().getFileName() + ".damaged");
        log.warn(
            "group {}: {}: {}; set aside, the snapshot before it and the log are whole",
            group,
            newest.file(),
            damage);
        Files.move(
            newest.file(),
            aside,
            StandardCopyOption.ATOMIC_MOVE,
            StandardCopyOption.REPLACE_EXISTING);
        Disk.syncFolder(folder.snapshots().folder());
        return good;
      }
    }
    throw refuse(
        newest.file(),
        "the snapshot cannot be trusted ("
            + damage
            + "), and the log does not reach back before it");
  }

  // ------------------------------------------------------------------------------------------------------------------------ log

  private List<Segment> segments() throws IOException {
    List<Segment> found = new ArrayList<>();
    for (Path file : Disk.list(folder.log())) {
      String name = file.getFileName().toString();
      Matcher closed = CLOSED.matcher(name);
      Matcher open = OPEN.matcher(name);
      if (closed.matches()) {
        found.add(
            new Segment(
                file, Long.parseLong(closed.group(1)), Long.parseLong(closed.group(2)), false));
      } else if (open.matches()) {
        if (Files.size(file) > 0) {
          found.add(new Segment(file, Long.parseLong(open.group(1)), Long.MAX_VALUE, true));
        }
      } else if (name.startsWith("log_")) {
        throw refuse(file, "a foreign file stands among the segments of the log");
      }
    }
    found.sort(Comparator.comparingLong(Segment::first));
    return found;
  }

  private static boolean isChain(List<Segment> segments) {
    for (int i = 1; i < segments.size(); i++) {
      if (segments.get(i).first != segments.get(i - 1).last + 1) {
        return false;
      }
    }
    return true;
  }

  /**
   * Ratis removes purged segments newest first: a death in between leaves older ones behind a gap,
   * all under the snapshot.
   */
  private List<Segment> withoutInterruptedPurge(List<Segment> segments, long covered)
      throws IOException {
    int keepFrom = 0;
    for (int i = 1; i < segments.size(); i++) {
      Segment before = segments.get(i - 1);
      Segment after = segments.get(i);
      if (before.last != Long.MAX_VALUE && after.first == before.last + 1) {
        continue;
      }
      if (before.open || after.first <= before.last || after.first > covered + 1) {
        throw refuse(after.file, "it does not follow " + before.file.getFileName());
      }
      keepFrom = i;
    }
    for (Segment s : segments.subList(0, keepFrom)) {
      log.warn(
          "group {}: removes {}: the snapshot holds its entries, and its successor is gone",
          group,
          s.file);
      Files.delete(s.file);
    }
    if (keepFrom > 0) {
      Disk.syncFolder(folder.log());
    }
    return segments.subList(keepFrom, segments.size());
  }

  /**
   * Reads a segment record by record.
   *
   * @return the index of its last entry
   */
  private long inspectSegment(Segment s, boolean last, DurabilityMarker.Mark mark)
      throws IOException {
    long good;
    long next = s.first;
    long size;
    boolean torn;
    try (FileChannel channel = FileChannel.open(s.file, StandardOpenOption.READ)) {
      size = channel.size();
      SegmentBytes b = new SegmentBytes(channel.map(FileChannel.MapMode.READ_ONLY, 0, size));
      if (!b.startsWithHeader()) {
        if (last && s.open && next > mark.index() && b.isTornHeader()) {
          log.warn(
              "group {}: removes {}: it was being created when the process died", group, s.file);
          Files.delete(s.file);
          Disk.syncFolder(folder.log());
          return s.first - 1;
        }
        throw refuse(s.file, "it does not begin as a segment of the log");
      }
      int at = SegmentBytes.HEADER_BYTES;
      while (true) {
        int end = b.recordEnd(at, next);
        if (end < 0) {
          break;
        }
        if (end - at > recordBytesMax + SegmentBytes.FRAME_BYTES_MAX) {
          throw new IOException(
              "group "
                  + group
                  + ": "
                  + s.file
                  + ": entry "
                  + next
                  + " has "
                  + (end - at)
                  + " bytes: entry-bytes-max was larger when it was written, and must not be lowered");
        }
        at = end;
        next++;
      }
      good = at;
      torn = inspectTail(s, b, at, next, last, mark);
      if (s.open) {
        // A killed process may have left entries in the page cache only. Ratis counts all entries
        // that it loads as flushed, and the replica acknowledges them.
        channel.force(false);
      }
    }
    long end = next - 1;
    if (!s.open && last && end >= s.first && end < s.last && end >= mark.index() && good == size) {
      finishInterruptedCut(s, end);
    } else if (!s.open && end != s.last) {
      throw refuse(
          s.file,
          "its name says that it ends at entry "
              + s.last
              + ", but entry "
              + next
              + " is missing or damaged");
    }
    if (torn) {
      log.warn(
          "group {}: cuts {} from {} to {} bytes: entry {} is torn, as by a crash or power loss before its fsync."
              + " The log is known to be durable up to entry {}. If there was no crash, check the disk",
          group,
          s.file,
          size,
          good,
          next,
          mark.index());
      try (FileChannel channel = FileChannel.open(s.file, StandardOpenOption.WRITE)) {
        channel.truncate(good);
        channel.force(true);
      }
    }
    return end;
  }

  /**
   * Ratis cuts a segment first and renames it then; the marker was lowered before. The entries that
   * are gone were no longer acknowledged: another leader's have taken their place.
   */
  private void finishInterruptedCut(Segment s, long end) throws IOException {
    Path renamed = s.file.resolveSibling("log_" + s.first + "-" + end);
    log.warn(
        "group {}: renames {} to {}: the log was being cut when the process died",
        group,
        s.file,
        renamed.getFileName());
    Files.move(s.file, renamed, StandardCopyOption.ATOMIC_MOVE);
    Disk.syncFolder(folder.log());
  }

  /**
   * Judges what stands behind the last good record.
   *
   * @return whether it is a torn record that may be cut
   */
  private boolean inspectTail(
      Segment s, SegmentBytes b, int at, long next, boolean last, DurabilityMarker.Mark mark)
      throws IOException {
    if (b.onlyZerosFrom(at)) {
      return false;
    }
    boolean mayBeTorn = last && s.open && next > mark.index();
    boolean wasDurable = next <= mark.index() || b.provesFsyncOf(at, next);
    if (mayBeTorn && !wasDurable && b.isTornAt(at, next)) {
      return true;
    }
    throw refuse(
        s.file,
        wasDurable
            ? "entry " + next + ", at byte " + at + ", is damaged, and was durable"
            : "entry "
                + next
                + ", at byte "
                + at
                + ", is damaged, and other bytes stand behind it");
  }

  private UntrustedDataException refuse(Path file, @Nullable String what) {
    return new UntrustedDataException(group, file, what == null ? "it cannot be read" : what);
  }
}
