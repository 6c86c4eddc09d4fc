package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.GroupId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Validates a replica's files before Ratis opens them: everything acknowledged must be present, or
 * the node refuses to start.
 *
 * <p>Ratis's own recovery is not enough. It treats a log truncated at an entry boundary as a
 * shorter log, ignores a last record that runs into the end of the file, formats an empty directory
 * that has no vote file, and on a torn record either throws or drops everything after it. Raft
 * requires each voter to retain what it has acknowledged, so:
 *
 * <table>
 *  <caption>Findings and actions</caption> <tr><td>intact records up to or beyond the {@link DurabilityMarker}</td><td>start</td></tr> <tr><td>a torn write in the open segment, beyond the marker</td> <td>a crash or power loss preceded its fsync: truncate the segment there</td></tr> <tr><td>the last segment ends at an intact record, earlier than its name indicates, at or beyond the marker</td> <td>a truncation for a new leader was interrupted: rename the segment</td></tr> <tr><td>the log ends before the marker</td><td>fail</td></tr> <tr><td>any other bad record, gap or unexpected bytes</td><td>fail</td></tr> <tr><td>the vote file is empty and an earlier version left a backup</td><td>restore it</td></tr> <tr><td>the vote file is missing, unreadable or has an older term than the marker</td><td>fail: a vote may have been lost</td></tr> <tr><td>the latest snapshot is corrupt, the previous one is intact, and the log reaches back to it</td> <td>move the corrupt one aside</td></tr> <tr><td>the membership file is damaged, or missing although the log has no configuration</td><td>fail</td></tr> <tr><td>a damaged segment that the snapshot covers</td><td>delete it and its predecessors</td></tr> <tr><td>the latest snapshot is corrupt otherwise</td><td>fail</td></tr> <tr><td>segments before a gap that a snapshot covers (an interrupted purge or install)</td><td>delete them</td></tr>
 * </table>
 *
 * <p>The marker proves that the entries up to it were fsynced. It lags, so it proves nothing about
 * later entries, which may have been acknowledged too. A bad record beyond the marker is therefore
 * truncated only if the bytes have the shape of a torn write ({@link LogSegmentParser#isTornAt}),
 * and always with a warning.
 */
public final class LogPreflight {
  private static final Logger log = LoggerFactory.getLogger(LogPreflight.class);

  private static final Pattern CLOSED = Pattern.compile("log_(\\d+)-(\\d+)");
  private static final Pattern OPEN = Pattern.compile("log_inprogress_(\\d+)");

  private final GroupDirectory directory;
  private final GroupId group;
  private final int recordBytesMax;

  /** The last entry that was replayed from the journal; empty if the log has no link to it. */
  private final OptionalLong replayed;

  /** Whether the membership file, or a log entry read so far, holds a configuration. */
  private boolean hasMembers;

  private record Segment(Path file, long first, long last, boolean open) {}

  private LogPreflight(GroupDirectory directory, int entryBytesMax, OptionalLong replayed) {
    this.directory = directory;
    this.group = directory.group();
    this.recordBytesMax = entryBytesMax + LogSegmentParser.ENTRY_ENVELOPE_BYTES;
    this.replayed = replayed;
  }

  /**
   * Validates a replica's directory and repairs what can be repaired safely. A log that depends on
   * the journal is rejected; see {@link JournalRecovery}.
   *
   * @param entryBytesMax the largest entry that the log may hold
   * @return the last log index; -1 if there is none
   * @throws CorruptStorageException if the replica must not start
   */
  public static long inspect(GroupDirectory directory, int entryBytesMax) throws IOException {
    return new LogPreflight(directory, entryBytesMax, OptionalLong.empty()).inspect();
  }

  /** Validates a log into which the journal was replayed; entries up to that index were durable. */
  static long inspectReplayed(GroupDirectory directory, int entryBytesMax, long replayedIndex)
      throws IOException {
    return new LogPreflight(directory, entryBytesMax, OptionalLong.of(replayedIndex)).inspect();
  }

  private long inspect() throws IOException {
    if (!Files.isDirectory(directory.root())) {
      return -1;
    }
    DurabilityMarker.Mark mark = readMark();
    List<Segment> segments = segments();
    if (mark == null) {
      if (!segments.isEmpty()) {
        throw untrusted(
            directory.marker().file(), "the durability marker is missing, but the log has entries");
      }
      return -1; // Ratis created the directory, and the process died before the replica could
      // vote or append.
    }
    mark = new DurabilityMarker.Mark(Math.max(mark.index(), replayed.orElse(-1)), mark.term());
    inspectVotes(mark);
    inspectMembers();
    finishInterruptedInstall();
    Files.deleteIfExists(directory.snapshots().unfinished());
    directory.snapshots().deletePinned();
    directory.fileDeleter().clear();
    DurableFiles.removeTree(directory.snapshots().incomingDirectory());

    SingleFileSnapshotInfo snapshot = chooseSnapshot(segments);
    long covered = snapshot == null ? -1 : snapshot.getIndex();
    segments = withoutInterruptedPurge(segments, covered);
    if (!segments.isEmpty() && segments.getFirst().first > covered + 1) {
      throw untrusted(
          segments.getFirst().file,
          "the log begins at entry "
              + segments.getFirst().first
              + ", but the snapshot before it ends at "
              + covered);
    }
    long end = covered;
    boolean membersStored = hasMembers;
    int keepFrom = 0;
    for (int i = 0; i < segments.size(); i++) {
      try {
        end = Math.max(end, inspectSegment(segments.get(i), i == segments.size() - 1, mark));
      } catch (CorruptStorageException e) {
        if (segments.get(i).last >= covered || !membersStored) {
          throw e;
        }
        keepFrom = i + 1;
      }
    }
    if (snapshot != null && !hasMembers) {
      throw untrusted(directory.members(), "the membership file is missing or empty");
    }
    if (end < mark.index()) {
      throw untrusted(
          segments.isEmpty() ? directory.log() : segments.getLast().file,
          "the log ends at entry "
              + end
              + ", but entries up to "
              + mark.index()
              + " were durable and may have been acknowledged");
    }
    if (keepFrom > 0) {
      deleteCovered(segments.subList(0, keepFrom));
    }
    directory.snapshots().setVerified(snapshot);
    return end;
  }

  /** Deletes the oldest segments, the last of which is damaged. */
  private void deleteCovered(List<Segment> segments) throws IOException {
    log.warn(
        "deleting a damaged log segment and its predecessors; the snapshot covers their"
            + " entries: group={} file={}. Check the disk",
        group,
        segments.getLast().file);
    for (Segment s : segments) {
      Files.delete(s.file);
    }
    DurableFiles.syncDirectory(directory.log());
  }

  // ------------------------------------------------------------ marker and vote file

  private DurabilityMarker.@Nullable Mark readMark() throws IOException {
    try {
      return directory.marker().read();
    } catch (IOException e) {
      ReplicaFiles.throwUnlessDamage(e);
      throw untrusted(directory.marker().file(), e.getMessage());
    }
  }

  private void inspectMembers() throws IOException {
    byte[] bytes =
        Files.exists(directory.members()) ? ReplicaFiles.read(directory.members()) : new byte[0];
    try {
      hasMembers = RaftStateFormat.decodeMembers(bytes) != null;
    } catch (IOException e) {
      throw untrusted(directory.members(), e.getMessage());
    }
  }

  private void inspectVotes(DurabilityMarker.Mark mark) throws IOException {
    if (!Files.exists(directory.voteFile())) {
      throw untrusted(directory.voteFile(), "the term and vote file is missing");
    }
    if (Files.size(directory.voteFile()) == 0 && Files.exists(directory.voteBackup())) {
      DurableFiles.replace(
          directory.voteFile(), ByteBuffer.wrap(ReplicaFiles.read(directory.voteBackup())));
      log.warn(
          "restored the empty term and vote file from its backup; no vote sent to a peer is"
              + " lost: group={} file={}. Check whether the disk is full",
          group,
          directory.voteFile());
    }
    byte[] votes = ReplicaFiles.read(directory.voteFile());
    long term;
    try {
      term = RaftStateFormat.decodeVote(votes).getTerm();
    } catch (IOException e) {
      throw untrusted(directory.voteFile(), e.getMessage());
    }
    if (term < mark.term()) {
      throw untrusted(
          directory.voteFile(),
          "the vote file has term " + term + ", but this replica has seen term " + mark.term());
    }
  }

  // ------------------------------------------------------------------------------------------------------------------ snapshots

  /**
   * Ratis installs a received snapshot with two renames; a crash between them leaves the old
   * directory under its temporary name.
   */
  private void finishInterruptedInstall() throws IOException {
    Path sm = directory.snapshots().directory();
    List<Path> aside = new ArrayList<>();
    for (Path p : DurableFiles.list(directory.root())) {
      if (p.getFileName().toString().startsWith(sm.getFileName() + ".tmp")) {
        aside.add(p);
      }
    }
    if (!Files.exists(sm) && aside.size() == 1) {
      log.warn(
          "restoring the previous snapshots after an interrupted snapshot install; no action"
              + " is needed: group={} directory={}",
          group,
          aside.getFirst());
      Files.move(aside.getFirst(), sm, StandardCopyOption.ATOMIC_MOVE);
      DurableFiles.syncDirectory(directory.root());
    } else if (Files.exists(sm) && !aside.isEmpty()) {
      DurableFiles.syncDirectory(directory.root()); // The renames may not be on disk yet.
      for (Path p : aside) {
        DurableFiles.removeTree(p);
      }
    }
  }

  private @Nullable SingleFileSnapshotInfo chooseSnapshot(List<Segment> segments)
      throws IOException {
    List<SnapshotFiles.Named> all = directory.snapshots().named();
    if (all.isEmpty()) {
      return null;
    }
    SnapshotFiles.Named newest = all.getFirst();
    String damage;
    try {
      return directory.snapshots().verify(newest);
    } catch (IOException e) {
      ReplicaFiles.throwUnlessDamage(e);
      damage = e.getMessage();
    }
    if (all.size() > 1) {
      SnapshotFiles.Named older = all.get(1);
      boolean logReachesBack =
          !segments.isEmpty()
              && segments.getFirst().first <= older.position().index() + 1
              && isContiguous(segments)
              && (segments.getLast().open || segments.getLast().last >= newest.position().index());
      if (logReachesBack) {
        SingleFileSnapshotInfo good;
        try {
          good = directory.snapshots().verify(older);
        } catch (IOException e) {
          ReplicaFiles.throwUnlessDamage(e);
          throw untrusted(
              newest.file(),
              "the snapshot cannot be trusted ("
                  + damage
                  + "), nor can the previous one ("
                  + e.getMessage()
                  + ")");
        }
        Path aside = newest.file().resolveSibling(newest.file().getFileName() + ".damaged");
        log.warn(
            "the newest snapshot is damaged; set aside as *.damaged, recovering from"
                + " the previous snapshot and the log: group={} file={} cause={}. Check the disk",
            group,
            newest.file(),
            damage);
        Files.move(
            newest.file(),
            aside,
            StandardCopyOption.ATOMIC_MOVE,
            StandardCopyOption.REPLACE_EXISTING);
        DurableFiles.syncDirectory(directory.snapshots().directory());
        return good;
      }
    }
    throw untrusted(
        newest.file(),
        "the snapshot cannot be trusted ("
            + damage
            + "), and the log does not reach back to an earlier one");
  }

  // ------------------------------------------------------------------------------------------------------------------------ log

  private List<Segment> segments() throws IOException {
    List<Segment> found = new ArrayList<>();
    for (Path file : DurableFiles.list(directory.log())) {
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
      } else if (name.startsWith("log_")
          && !(replayed.isPresent() && name.equals(JournalLink.FILE_NAME))) {
        throw untrusted(file, "unexpected file among the log segments");
      }
    }
    found.sort(Comparator.comparingLong(Segment::first));
    return found;
  }

  private static boolean isContiguous(List<Segment> segments) {
    for (int i = 1; i < segments.size(); i++) {
      if (segments.get(i).first != segments.get(i - 1).last + 1) {
        return false;
      }
    }
    return true;
  }

  /**
   * Ratis purges segments newest first, so a crash can leave older ones before a gap, all covered
   * by the snapshot.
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
        throw untrusted(after.file, "the segment does not follow " + before.file.getFileName());
      }
      keepFrom = i;
    }
    for (Segment s : segments.subList(0, keepFrom)) {
      log.warn(
          "deleting a log segment left by an interrupted log compaction; the snapshot covers"
              + " its entries: group={} file={}",
          group,
          s.file);
      Files.delete(s.file);
    }
    if (keepFrom > 0) {
      DurableFiles.syncDirectory(directory.log());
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
    ReplicaFiles.requireReadable(s.file);
    long good;
    long next = s.first;
    long size;
    boolean torn;
    try (FileChannel channel = FileChannel.open(s.file, StandardOpenOption.READ)) {
      size = channel.size();
      LogSegmentParser b =
          new LogSegmentParser(channel.map(FileChannel.MapMode.READ_ONLY, 0, size));
      if (!b.startsWithHeader()) {
        if (last && s.open && next > mark.index() && b.isTornHeader()) {
          log.warn(
              "deleting a log segment that was being created when the process died; it holds"
                  + " no entries: group={} file={}",
              group,
              s.file);
          Files.delete(s.file);
          DurableFiles.syncDirectory(directory.log());
          return s.first - 1;
        }
        throw untrusted(s.file, "invalid log segment header");
      }
      int at = LogSegmentParser.HEADER_BYTES;
      while (true) {
        int end = b.recordEnd(at, next);
        if (end < 0) {
          break;
        }
        if (end - at > recordBytesMax + LogSegmentParser.FRAME_BYTES_MAX) {
          throw new IOException(
              "group "
                  + group
                  + ": "
                  + s.file
                  + ": entry "
                  + next
                  + " has "
                  + (end - at)
                  + " bytes: the log entry size limit was higher when it was written;"
                  + " restore the previous write.max-command-mebibytes");
        }
        hasMembers = hasMembers || b.isConfiguration(at);
        at = end;
        next++;
      }
      good = at;
      torn = inspectTail(s, b, at, next, last, mark);
      if (s.open) {
        // A killed process may have left entries only in the page cache. Ratis counts all loaded
        // entries as flushed, and the replica acknowledges them.
        channel.force(false);
      }
    }
    long end = next - 1;
    if (!s.open && last && end >= s.first && end < s.last && end >= mark.index() && good == size) {
      finishInterruptedTruncation(s, end);
    } else if (!s.open && end != s.last) {
      throw untrusted(
          s.file,
          "according to its name the segment ends at entry "
              + s.last
              + ", but entry "
              + next
              + " is missing or damaged");
    }
    if (torn) {
      log.warn(
          "truncating the log at a partly written entry, as expected after a crash or power"
              + " loss before its fsync: group={} file={} oldBytes={} newBytes={} index={}"
              + " knownFsyncedIndex={}. If there was no crash, check the disk",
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
   * Ratis truncates a segment before renaming it, and the marker was lowered before both. The
   * removed entries no longer count as acknowledged: another leader's entries replace them.
   */
  private void finishInterruptedTruncation(Segment s, long end) throws IOException {
    Path renamed = s.file.resolveSibling("log_" + s.first + "-" + end);
    log.warn(
        "renaming a log segment to finish a truncation that was interrupted when the process"
            + " died; no action is needed: group={} file={} newName={}",
        group,
        s.file,
        renamed.getFileName());
    Files.move(s.file, renamed, StandardCopyOption.ATOMIC_MOVE);
    DurableFiles.syncDirectory(directory.log());
  }

  /**
   * Checks the bytes after the last good record.
   *
   * @return whether they are a torn record that may be truncated
   */
  private boolean inspectTail(
      Segment s, LogSegmentParser b, int at, long next, boolean last, DurabilityMarker.Mark mark)
      throws IOException {
    if (b.onlyZerosFrom(at)) {
      return false;
    }
    boolean mayBeTorn = last && s.open && next > mark.index();
    boolean wasDurable = next <= mark.index() || b.provesFsyncOf(at, next);
    if (mayBeTorn && !wasDurable && b.isTornAt(at, next)) {
      return true;
    }
    throw untrusted(
        s.file,
        wasDurable
            ? "entry " + next + ", at byte " + at + ", is damaged, and was durable"
            : "entry " + next + ", at byte " + at + ", is damaged and followed by other data");
  }

  private CorruptStorageException untrusted(Path file, @Nullable String problem) {
    return new CorruptStorageException(
        group, file, problem == null ? "the file cannot be read" : problem);
  }
}
