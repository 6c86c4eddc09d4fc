package io.flotilla.node;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A program from the PATH, or else from Debian's package of its name, which is unpacked under
 * target and not installed.
 */
final class DebianProgram implements AutoCloseable {
  private static final int DOWNLOAD_SECONDS = 60;

  private final Process process;

  /** Starts what {@link #find} has found. */
  DebianProgram(Path program, Path log, String... arguments) throws IOException {
    ProcessBuilder builder = new ProcessBuilder(program.toString());
    builder.command().addAll(List.of(arguments));
    process = builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
  }

  /** Skips the test where the program cannot be had. */
  static Path find(String name) throws IOException, InterruptedException {
    for (String folder : System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1)) {
      if (Files.isExecutable(Path.of(folder, name))) {
        return Path.of(folder, name);
      }
    }
    Path folder = Files.createDirectories(Path.of("target", "debian", name)).toAbsolutePath();
    Path program = folder.resolve(name);
    if (!Files.isExecutable(program)) {
      Process download =
          new ProcessBuilder(
                  "sh",
                  "-c",
                  "apt-get download $0 && dpkg -x $0_*.deb . && usr/bin/$0 --version && mv usr/bin/$0 .",
                  name)
              .directory(folder.toFile())
              .redirectErrorStream(true)
              .redirectOutput(folder.resolve("log").toFile())
              .start();
      if (!download.waitFor(DOWNLOAD_SECONDS, TimeUnit.SECONDS)) {
        download.descendants().forEach(ProcessHandle::destroyForcibly);
        download.destroyForcibly();
      }
    }
    assumeTrue(
        Files.isExecutable(program), name + " is not installed, and apt-get does not bring it");
    return program;
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
