package io.flotilla.testing.launch;

import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A cluster of node processes on the loopback interface, with its own directory and ports. {@link
 * UpCluster} starts them through {@code flotilla up}, and {@link NodeByNodeCluster} as children of
 * this process.
 *
 * <p>Nodes are numbered from 0; node i is named n(i+1). Ports are reserved for one more node.
 * Configure the cluster before {@link #start}, and close it even if starting fails.
 */
public abstract sealed class LaunchedCluster implements AutoCloseable
    permits UpCluster, NodeByNodeCluster {
  /** Election timeouts that a stall of a few seconds does not reach. */
  public static final Map<String, String> STABLE_LEADERS =
      Map.of("raft.election-min-millis", "4000", "raft.election-max-millis", "5000");

  final Map<String, String> settings = new TreeMap<>();

  /** Two clusters without startup caches can take longer than one wait to start on two cores. */
  Duration timeout = TestTimeouts.WAIT.multipliedBy(2);

  private final Path directory;
  private final int nodes;
  private final int firstPort;
  private boolean hasPlainPorts;
  private Map<String, String> environment = Map.of();
  private @Nullable Path otherLauncher;

  LaunchedCluster(Path directory, int nodes) {
    try {
      this.directory = Files.createDirectories(directory.toAbsolutePath());
    } catch (IOException e) {
      throw new LaunchException("cannot create " + directory, e);
    }
    this.nodes = nodes;
    this.firstPort = TestPorts.plainCluster(nodes + 1);
  }

  /** Starts every node that is not running. */
  public abstract void start();

  /** Returns the directory with a node's log and data. */
  public abstract Path home(int node);

  /** Ends all node processes. */
  @Override
  public abstract void close();

  /** Adds settings for all nodes, such as {@code snapshot.every-entries}. */
  public final void set(Map<String, String> more) {
    settings.putAll(more);
  }

  public final void setShards(int shards) {
    settings.put("cluster.shards", Integer.toString(shards));
  }

  public final void setPlainPorts(boolean enabled) {
    hasPlainPorts = enabled;
  }

  /** Sets the additional variables of the commands and nodes that start from now on. */
  public final void setEnvironment(Map<String, String> variables) {
    environment = Map.copyOf(variables);
  }

  /** Sets how long the cluster may take to become ready. */
  public final void setTimeout(Duration limit) {
    timeout = limit;
  }

  /** Selects another build by its {@code bin/flotilla}, or this build for null. */
  public final void setLauncher(@Nullable Path launcher) {
    otherLauncher = launcher;
  }

  public static String nameOf(int node) {
    return "n" + (node + 1);
  }

  public final Path directory() {
    return directory;
  }

  /** Returns the number of initial members. */
  public final int nodes() {
    return nodes;
  }

  public final boolean hasPlainPorts() {
    return hasPlainPorts;
  }

  public final int port(int node, Listener listener) {
    return firstPort + listener.offset + node;
  }

  /** Returns a listener's port on each initial member. */
  public final List<Integer> ports(Listener listener) {
    return IntStream.range(0, nodes).mapToObj(node -> port(node, listener)).toList();
  }

  public final String address(int node, Listener listener) {
    return "127.0.0.1:" + port(node, listener);
  }

  public final String log(int node) {
    return Launcher.read(home(node).resolve("node.log"));
  }

  /** Returns the last lines of a node's log. */
  public final List<String> logTail(int node, int maxLines) {
    List<String> lines = log(node).lines().toList();
    return lines.subList(Math.max(0, lines.size() - maxLines), lines.size());
  }

  /** Runs a command of the CLI in the cluster's directory. */
  public final Launcher.Result run(String... arguments) {
    return Launcher.run(command(arguments), timeout.plus(Launcher.TIMEOUT));
  }

  /** Like {@link #run}, for a command that must succeed. Returns its output. */
  public final String succeed(String... arguments) {
    Launcher.Result result = run(arguments);
    if (result.exitCode() != 0) {
      throw new LaunchException(
          "flotilla %s exited with code %d: %s"
              .formatted(String.join(" ", arguments), result.exitCode(), result.output()));
    }
    return result.output();
  }

  final ProcessBuilder command(String... arguments) {
    ProcessBuilder command = Launcher.command(directory, environment, arguments);
    if (otherLauncher != null) {
      command.command().set(0, otherLauncher.toAbsolutePath().toString());
      // An inherited value would make the other build's launcher run this build.
      command.environment().remove("FLOTILLA_DIST");
    }
    return command;
  }
}
