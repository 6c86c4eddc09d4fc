package io.flotilla.chaos.nemesis;

import java.nio.file.Path;
import java.util.Locale;
import java.util.stream.Stream;

/** The kinds of files in a data directory. */
enum StoredFile {
  JOURNAL(".*/raft/journal"),
  SEGMENT(".*/current/log_(inprogress_)?\\d[^/]*"),
  SNAPSHOT(".*/sm/[^/]+"),
  VOTE(".*/current/raft-meta(\\.tmp)?"),
  MEMBERSHIP(".*/current/raft-meta\\.conf"),
  INDEX(".*/search/[^/]+/\\d+/[^/]+"),
  OTHER(".*");

  private final String paths;

  StoredFile(String paths) {
    this.paths = paths;
  }

  static StoredFile kindOf(Path file) {
    return Stream.of(values())
        .filter(kind -> file.toString().matches(kind.paths))
        .findFirst()
        .orElse(OTHER);
  }

  /** Returns a regular expression for the absolute paths of such files. */
  String paths() {
    return paths;
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT) + " file";
  }
}
