package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A startup failure is attributed to a full disk only if that is its cause. */
final class FullDiskDiagnosisTest {
  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(
      strings = {"No space left on device", "Disk quota exceeded", "Failed to load: NO_SPACE"})
  void fullDiskMakesDirectoryUnusable(String message) {
    Exception failure = new CompletionException("startup failed", new IOException(message));

    assertThatThrownBy(() -> new FullDiskDiagnosis(directory).throwIfCauseOf(failure))
        .hasMessageContaining("The disk of " + directory + " is full: free or add space")
        .isInstanceOfSatisfying(
            StartupException.class, e -> assertThat(e.exitCode().code).isEqualTo(73));
  }

  @Test
  void otherFailuresKeepTheirExitCode() {
    FullDiskDiagnosis diagnosis = new FullDiskDiagnosis(directory);
    Exception corrupt =
        new StartupException(
            NodeExitCode.CORRUPT_STORAGE, "truncated", new IOException("No space left on device"));

    assertThatCode(() -> diagnosis.throwIfCauseOf(corrupt)).doesNotThrowAnyException();
    assertThatCode(() -> diagnosis.throwIfCauseOf(new IOException("Input/output error")))
        .doesNotThrowAnyException();
  }

  @Test
  void unspecificIoErrorsCountOnlyWithoutFreeSpace() {
    FullDiskDiagnosis full = new FullDiskDiagnosis(directory, () -> true);

    assertThatThrownBy(() -> full.throwIfCauseOf(new InternalError("a fault in a mapped file")))
        .hasMessageContaining("is full");
    assertThatThrownBy(() -> full.throwIfCauseOf(new IOException("a translated message")))
        .hasMessageContaining("is full");
    assertThatCode(() -> full.throwIfCauseOf(new IllegalStateException("a bug")))
        .doesNotThrowAnyException();
  }
}
