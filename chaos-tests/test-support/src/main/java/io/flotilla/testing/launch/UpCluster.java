package io.flotilla.testing.launch;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.IntStream;

/** A cluster that {@code flotilla up} starts. Its nodes are not children of this process. */
public final class UpCluster extends LaunchedCluster {
  /** The admin token of all these clusters. Commands get it in their environment. */
  public static final String TOKEN = UUID.randomUUID().toString();

  private static final int TAIL_LINES = 5;

  private final boolean isTemporary;
  private boolean keepsFiles;
  private boolean closed;

  /** Prepares a cluster in the caller's directory. Closing runs {@code flotilla down --force}. */
  public UpCluster(Path directory, int nodes) {
    this(directory, nodes, false);
  }

  private UpCluster(Path directory, int nodes, boolean isTemporary) {
    super(directory, nodes);
    this.isTemporary = isTemporary;
  }

  /** Like {@link #temporary(Path, int)}, in the system's temporary directory. */
  public static UpCluster temporary(int nodes) {
    return temporary(Path.of(System.getProperty("java.io.tmpdir")), nodes);
  }

  /**
   * Prepares a cluster in a new subdirectory. Closing, or the exit of this JVM, kills the nodes and
   * deletes that directory.
   */
  public static UpCluster temporary(Path parent, int nodes) {
    try {
      Path directory =
          Files.createTempDirectory(Files.createDirectories(parent), "flotilla-cluster-");
      UpCluster cluster = new UpCluster(directory.toRealPath(), nodes, true);
      Runtime.getRuntime().addShutdownHook(new Thread(cluster::close, "stop-cluster"));
      return cluster;
    } catch (IOException e) {
      throw new LaunchException("cannot create a directory in " + parent, e);
    }
  }

  /** Starts every node that is not running, and waits until all slots are served. */
  @Override
  public void start() {
    up();
  }

  /** Like {@link #start}, with more options for {@code flotilla up}. Returns its output. */
  public synchronized String up(String... options) {
    if (closed) {
      throw new LaunchException("the cluster in " + directory() + " is closed");
    }
    List<String> arguments =
        new ArrayList<>(List.of("up", "--timeout=" + timeout.toSeconds() + "s"));
    if (!exists()) {
      writeToken();
      arguments.add("--nodes=" + nodes());
      arguments.add("--port=" + port(0, Listener.CLIENT));
      if (hasPlainPorts()) {
        arguments.add("--plain");
      }
      settings.forEach((key, value) ->
          arguments.addAll(
              key.equals("cluster.shards")
                  ? List.of("--shards", value)
                  : List.of("--set", key + "=" + value)));
    }
    arguments.addAll(List.of(options));
    try {
      return succeed(arguments.toArray(String[]::new));
    } catch (LaunchException e) {
      throw new LaunchException(e.getMessage() + logTails());
    }
  }

  /** {@code flotilla up} gives the first node's token to the others. */
  private void writeToken() {
    try {
      Files.writeString(Files.createDirectories(home(0)).resolve("admin.token"), TOKEN);
    } catch (IOException e) {
      throw new LaunchException("cannot write the token in " + home(0), e);
    }
  }

  /** CI keeps the message of a failure, but not the files that it names. */
  private String logTails() {
    StringBuilder tails = new StringBuilder();
    for (int node = 0; node < nodes(); node++) {
      for (String line : logTail(node, TAIL_LINES)) {
        tails.append('\n').append(nameOf(node)).append(": ").append(line);
      }
    }
    return tails.toString();
  }

  private boolean exists() {
    return Files.exists(directory().resolve(".flotilla/cluster.json"));
  }

  @Override
  public Path home(int node) {
    return directory().resolve(".flotilla").resolve(nameOf(node));
  }

  /** Prepares an extra node that is unknown to {@code flotilla up}. The caller must kill it. */
  public ChildNode newSpare() {
    return new ChildNode(
        this,
        nodes(),
        () -> Map.of("admin.token-file", "'" + home(0).resolve("admin.token") + "'"));
  }

  /** Makes {@link #close} leave the nodes' logs and data. */
  public synchronized void keepFiles() {
    keepsFiles = true;
  }

  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    closed = true;
    if (isTemporary) {
      Processes.kill(
          IntStream.rangeClosed(0, nodes())
              .mapToObj(this::byPidFile)
              .flatMap(Optional::stream)
              .toList());
      if (!keepsFiles) {
        Directories.delete(directory());
      }
    } else if (exists()) {
      succeed("down", "--force");
    }
  }

  /** Returns the process that a node's pid file names, if it still belongs to that node. */
  private Optional<ProcessHandle> byPidFile(int node) {
    Path file = home(node).resolve("node.pid");
    if (!Files.exists(file)) {
      return Optional.empty();
    }
    return ProcessHandle.of(Long.parseLong(Launcher.read(file).split(" ", 2)[0]))
        .filter(process -> Processes.commandLine(process).contains(home(node).toString()));
  }
}
