package io.flotilla.node.logging;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LogRotationTest {
  @Test
  void openOutputContinuesInTheEmptiedFile(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("node.log");
    Path previous = directory.resolve("node.log.1");
    try (OutputStream output = new FileOutputStream(file.toFile(), /* append= */ true)) {
      output.write("one\n".getBytes(UTF_8));
      LogRotation.rotate(file, 8);
      assertThat(previous).doesNotExist();

      output.write("two\nsix\n".getBytes(UTF_8));
      LogRotation.rotate(file, 8);
      output.write("ten\n".getBytes(UTF_8));
    }

    assertThat(previous).hasContent("two\nsix\n");
    assertThat(file).hasContent("ten\n");
  }
}
