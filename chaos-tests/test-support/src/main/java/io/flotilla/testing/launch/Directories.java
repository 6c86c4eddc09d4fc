package io.flotilla.testing.launch;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;

/** Removes the directories of nodes and builds. */
public final class Directories {
  private Directories() {}

  /** Deletes a directory and its contents, without following symbolic links. */
  public static void delete(Path directory) {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    } catch (IOException e) {
      throw new LaunchException("cannot delete " + directory, e);
    }
  }
}
