package io.flotilla.chaos.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.awaitility.Awaitility;

/** A running {@code flotilla follow}. Closing it sends SIGKILL. */
record FollowProcess(Process process, Path log) implements AutoCloseable {
  String output() throws IOException {
    return Files.readString(log, ISO_8859_1);
  }

  void awaitOutput(String expected) throws IOException {
    Awaitility.await(expected).until(() -> !process.isAlive() || output().contains(expected));
    assertThat(output()).contains(expected);
  }

  /** Checks the exit code, and returns the output. */
  String awaitExit(int code) throws IOException {
    Awaitility.await("the command exits").until(() -> !process.isAlive());
    assertThat(process.exitValue()).as(output()).isEqualTo(code);
    return output();
  }

  @Override
  public void close() throws IOException {
    process.destroyForcibly().onExit().join();
    System.out.println(output());
  }
}
