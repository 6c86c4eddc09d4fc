package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Compares text with golden files. {@code -Dflotilla.rewrite=true} regenerates them, so that the
 * diff can be reviewed in the commit.
 */
public final class Golden {
  private Golden() {}

  /** Asserts that the text equals a file, given relative to the module directory. */
  public static void assertEquals(String file, String actual) {
    Path path = Path.of(file);
    try {
      if (Boolean.getBoolean("flotilla.rewrite")) {
        Files.createDirectories(path.toAbsolutePath().getParent());
        Files.writeString(path, actual, StandardCharsets.UTF_8);
      }
      assertThat(actual)
          .as("%s; regenerate it with -Dflotilla.rewrite=true", path)
          .isEqualTo(Files.readString(path, StandardCharsets.UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
