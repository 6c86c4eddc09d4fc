package io.flotilla.node.server;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Runs a program from the PATH, or else from the Debian package of the same name, which is unpacked
 * under target rather than installed.
 */
final class DebianProgram implements AutoCloseable {
  private static final int DOWNLOAD_SECONDS = 60;

  private final Process process;

  /** Starts a program located by {@link #find}. */
  DebianProgram(Path program, Path log, String... arguments) throws IOException {
    ProcessBuilder builder = new ProcessBuilder(program.toString());
    builder.command().addAll(List.of(arguments));
    process = builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
  }

  /** Locates the program, or skips the test if it is unavailable. */
  static Path find(String name) throws IOException, InterruptedException {
    for (String directory :
        System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1)) {
      if (Files.isExecutable(Path.of(directory, name))) {
        return Path.of(directory, name);
      }
    }
    Path directory = Files.createDirectories(Path.of("target", "debian", name)).toAbsolutePath();
    Path program = directory.resolve(name);
    if (!Files.isExecutable(program)) {
      Process download =
          new ProcessBuilder(
                  "sh",
                  "-c",
                  "apt-get download $0 && dpkg -x $0_*.deb . && usr/bin/$0 --version && mv usr/bin/$0 .",
                  name)
              .directory(directory.toFile())
              .redirectErrorStream(true)
              .redirectOutput(directory.resolve("log").toFile())
              .start();
      if (!download.waitFor(DOWNLOAD_SECONDS, TimeUnit.SECONDS)) {
        download.descendants().forEach(ProcessHandle::destroyForcibly);
        download.destroyForcibly();
      }
    }
    assumeTrue(
        Files.isExecutable(program),
        name + " is not installed and could not be downloaded with apt-get");
    return program;
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
