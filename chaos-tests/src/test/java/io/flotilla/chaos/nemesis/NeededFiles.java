package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.witness.LogRecords;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/** What a killed node has on its disk and cannot do without: where damage must be noticed. */
final class NeededFiles {
  record Choice(Path file, LogRecords.Place place) {}

  /** Where the index stands in the file that says how far a log is durable. */
  private static final int MARK_AT = 8;

  private static final String SNAPSHOT = ".*/groups/[^/]+/sm/snapshot\\.\\d+_\\d+";
  private static final String LOG = ".*/groups/[^/]+/current/log_[^/]+";

  private NeededFiles() {}

  /** The newest of each group: the one that a start reads. */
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

  /** All entries that the node had said to be durable, and that no snapshot of its covers. */
  static List<Choice> durableEntries(Path data) throws IOException {
    List<Choice> choices = new ArrayList<>();
    for (Path file : files(data, LOG)) {
      Path group = parent(parent(file));
      long durable = mark(group.resolve("flotilla").resolve("durable"));
      long covered = files(group, SNAPSHOT).stream().mapToLong(NeededFiles::index).max().orElse(-1);
      for (LogRecords.Place place : LogRecords.places(Files.readAllBytes(file))) {
        if (place.entry().index() > covered && place.entry().index() <= durable) {
          choices.add(new Choice(file, place));
        }
      }
    }
    return choices;
  }

  private static Path parent(Path path) {
    return Objects.requireNonNull(path.getParent());
  }

  private static long mark(Path file) throws IOException {
    return Files.exists(file) ? ByteBuffer.wrap(Files.readAllBytes(file)).getLong(MARK_AT) : -1;
  }

  private static List<Path> files(Path folder, String paths) throws IOException {
    if (!Files.isDirectory(folder)) {
      return List.of();
    }
    try (Stream<Path> files = Files.walk(folder)) {
      return files.filter(file -> file.toString().matches(paths)).sorted().toList();
    }
  }
}
