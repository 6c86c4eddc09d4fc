package io.flotilla.statemachine.transcripts;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The transcript files of the repository. */
public final class TranscriptFiles {
  /** Relative to the directory of any top-level module. */
  static final Path DIRECTORY = Path.of("../statemachine/src/test/resources/transcripts");

  private TranscriptFiles() {}

  /** Like {@link #containing}, without those that need a module, which packaged servers lack. */
  static List<Path> forRealRedis(String text) {
    Path modules = DIRECTORY.resolve("modules");
    return containing(text).stream().filter(file -> !file.startsWith(modules)).toList();
  }

  /** Returns, sorted, the files whose path below the directory contains the text. */
  public static List<Path> containing(String text) {
    try (Stream<Path> walk = Files.walk(DIRECTORY)) {
      return walk.filter(file -> file.toString().endsWith(".txt"))
          .filter(file -> DIRECTORY.relativize(file).toString().contains(text))
          .sorted()
          .toList();
    } catch (IOException unreadable) {
      throw new UncheckedIOException(unreadable);
    }
  }
}
