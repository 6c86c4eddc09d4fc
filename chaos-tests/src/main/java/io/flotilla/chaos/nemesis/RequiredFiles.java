package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.witness.LogRecords;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the data that a killed node needs in order to restart, in which it must detect any
 * corruption.
 */
final class RequiredFiles {
  record DurableEntry(Path file, LogRecords.Location location) {}

  /** Offset of the index in the file that records how far a log is durable. */
  private static final int DURABLE_INDEX_OFFSET = 8;

  /** The journal begins with two header slots, each with these three fields. */
  private static final int JOURNAL_SLOT_BYTES = 4096;

  private static final int JOURNAL_ID_OFFSET = 8;
  private static final int JOURNAL_START_OFFSET = 16;
  private static final int JOURNAL_DURABLE_END_OFFSET = 32;

  static final int JOURNAL_HEADER_BYTES = 2 * JOURNAL_SLOT_BYTES;

  private static final String SNAPSHOT = ".*/groups/[^/]+/sm/snapshot\\.\\d+_\\d+";
  private static final String LOG = ".*/groups/[^/]+/current/log_(inprogress_)?\\d[^/]*";
  private static final String JOURNAL_LINK = "log_continues_in_journal";

  private RequiredFiles() {}

  /** Returns each group's newest snapshot, which is the one loaded at startup. */
  static List<Path> newestSnapshots(Path data) throws IOException {
    Map<Path, Path> newest = new LinkedHashMap<>();
    for (Path file : files(data, SNAPSHOT)) {
      newest.merge(file.getParent(), file, (a, b) -> index(a) > index(b) ? a : b);
    }
    return List.copyOf(newest.values());
  }

  private static long index(Path snapshot) {
    String name = snapshot.getFileName().toString();
    return Long.parseLong(name.substring(name.lastIndexOf('_') + 1));
  }

  /**
   * Returns all entries that the node recorded as durable and that none of its snapshots covers.
   */
  static List<DurableEntry> durableEntries(Path data) throws IOException {
    return entries(data, false);
  }

  /** Like {@link #durableEntries}, but includes those that only the journal records as durable. */
  static List<DurableEntry> durableOrJournaledEntries(Path data) throws IOException {
    return entries(data, true);
  }

  /** The journal that completes this segment after a crash, if there is one. */
  static Optional<Path> journalOf(Path segment) {
    Path groups = parent(parent(parent(segment)));
    return Files.exists(segment.resolveSibling(JOURNAL_LINK))
        ? Optional.of(groups.resolveSibling("journal"))
        : Optional.empty();
  }

  /**
   * Whether the journal's header records a needed batch as durable. For about half a second after a
   * checkpoint it does not, and erased batches then look like writes that never reached the disk.
   */
  static boolean recordsDurableBatch(Path journal) throws IOException {
    ByteBuffer header;
    try (InputStream in = Files.newInputStream(journal)) {
      header = ByteBuffer.wrap(in.readNBytes(JOURNAL_HEADER_BYTES));
    }
    long start = 0;
    long durableEnd = 0;
    for (int slot = 0; slot < JOURNAL_HEADER_BYTES; slot += JOURNAL_SLOT_BYTES) {
      // A process writes the first slot first, so the second may be that of an earlier process.
      if (header.getLong(slot + JOURNAL_ID_OFFSET) == header.getLong(JOURNAL_ID_OFFSET)) {
        start = Math.max(start, header.getLong(slot + JOURNAL_START_OFFSET));
        durableEnd = Math.max(durableEnd, header.getLong(slot + JOURNAL_DURABLE_END_OFFSET));
      }
    }
    return durableEnd > start;
  }

  private static List<DurableEntry> entries(Path data, boolean journaled) throws IOException {
    List<DurableEntry> entries = new ArrayList<>();
    for (Path file : files(data, LOG)) {
      Path group = parent(parent(file));
      long durable =
          journaled && journalOf(file).isPresent()
              ? Long.MAX_VALUE
              : durableIndex(group.resolve("flotilla").resolve("durable"));
      long covered =
          files(group, SNAPSHOT).stream().mapToLong(RequiredFiles::index).max().orElse(-1);
      for (LogRecords.Location location : LogRecords.locations(Files.readAllBytes(file))) {
        if (location.entry().index() > covered && location.entry().index() <= durable) {
          entries.add(new DurableEntry(file, location));
        }
      }
    }
    return entries;
  }

  private static Path parent(Path path) {
    return Objects.requireNonNull(path.getParent());
  }

  private static long durableIndex(Path file) throws IOException {
    return Files.exists(file)
        ? ByteBuffer.wrap(Files.readAllBytes(file)).getLong(DURABLE_INDEX_OFFSET)
        : -1;
  }

  private static List<Path> files(Path directory, String paths) throws IOException {
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    try (Stream<Path> files = Files.walk(directory)) {
      return files.filter(file -> file.toString().matches(paths)).sorted().toList();
    }
  }
}
