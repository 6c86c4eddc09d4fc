package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Node processes with plain ports, started by {@code flotilla up} in a temporary directory. */
final class LocalCluster implements AutoCloseable {
  static final int NODES = 3;

  private final @Nullable Path distribution;
  private final Path directory;
  private final int firstPort = TestPorts.plainCluster(NODES);
  private boolean keepsFiles;
  private boolean closed;

  /** Prepares a cluster of this distribution or source tree, or of the working directory's. */
  LocalCluster(@Nullable Path distribution) throws IOException {
    this.distribution = distribution;
    directory = Files.createTempDirectory("fuzz-cluster");
  }

  /** Starts the nodes and returns their plain ports. */
  synchronized List<Integer> start(int shards) {
    flotilla("up", "--plain", "--nodes=" + NODES, "--shards=" + shards, "--port=" + firstPort);
    return IntStream.range(0, NODES).mapToObj(i -> firstPort + TestPorts.PLAIN_OFFSET + i).toList();
  }

  /** Makes {@link #close} leave the nodes' logs and data, and returns their directory. */
  synchronized Path keepFiles() {
    keepsFiles = true;
    return directory;
  }

  private void flotilla(String... arguments) {
    Path root = distribution == null ? Path.of("") : distribution;
    ProcessBuilder builder = new ProcessBuilder(root.resolve("bin/flotilla").toString());
    Collections.addAll(builder.command(), arguments);
    builder.environment().put("FLOTILLA_DIR", directory.toString());
    if (distribution != null) {
      builder.environment().remove("FLOTILLA_DIST");
    }
    try {
      Process process = builder.redirectErrorStream(true).start();
      String output = Ascii.text(process.getInputStream().readAllBytes());
      if (process.onExit().join().exitValue() != 0) {
        keepsFiles = true;
        throw new IllegalStateException(
            String.join(" ", builder.command()) + " failed:\n" + output);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    closed = true;
    if (Files.exists(directory.resolve("cluster.json"))) {
      flotilla("down", "--force");
    }
    if (!keepsFiles) {
      try (Stream<Path> files = Files.walk(directory)) {
        files.sorted(Comparator.reverseOrder()).forEach(path -> path.toFile().delete());
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
