package io.flotilla.node.server;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.guards.FileStoreVolume;
import io.flotilla.node.guards.Volume;
import io.flotilla.node.raft.Halt;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Cluster of real nodes in this JVM, on free loopback ports, each with its own directory.
 *
 * <p>A node that halts itself fails the test through {@link #halted} instead of exiting the JVM.
 */
final class NodesInProcess implements AutoCloseable {
  private static final List<String> LISTENERS = List.of("client", "raft", "peer", "admin", "http");

  private final Path root;
  private final List<String> names = new ArrayList<>();
  private final Map<String, Map<String, Integer>> ports = new LinkedHashMap<>();
  private final Map<String, RunningNode> running = new LinkedHashMap<>();
  private final Map<String, String> extraSettings = new LinkedHashMap<>();
  private final Map<String, PeerLinks.Dialer> dialers = new LinkedHashMap<>();
  private final Map<String, Volume> volumes = new LinkedHashMap<>();
  private final Map<String, String> zones = new LinkedHashMap<>();
  private final ExecutorService starters = Executors.newCachedThreadPool();
  private volatile @Nullable String halted;

  NodesInProcess(Path root, int nodes) {
    this.root = root;
    for (int i = 1; i <= nodes; i++) {
      add("n" + i);
    }
  }

  /**
   * Adds a node with its own ports. It is not started, and is an initial member only if listed as
   * one.
   */
  void add(String name) {
    names.add(name);
    ports.put(name, freePorts());
  }

  /** Adds a setting for all nodes started from now on, such as {@code raft.transport: netty}. */
  NodesInProcess with(String key, String value) {
    extraSettings.put(key, value);
    return this;
  }

  /**
   * Makes commands wait out a stall or an election, instead of failing with CLUSTERDOWN or TIMEOUT
   * after the default 1.5 to 5 seconds. For tests that expect every command to succeed.
   */
  NodesInProcess withLongDeadlines() {
    String millis = Long.toString(TestTimeouts.WAIT.dividedBy(2).toMillis());
    return with("client.leader-wait-millis", millis)
        .with("read.deadline-millis", millis)
        .with("write.deadline-millis", millis);
  }

  /**
   * Keeps leaders through a stall of a few seconds; by default a leader steps down after one. An
   * election that is needed may take five seconds. Includes {@link #withLongDeadlines}.
   */
  NodesInProcess withStableLeaders() {
    return withLongDeadlines()
        .with("raft.election-min-millis", "4000")
        .with("raft.election-max-millis", "5000");
  }

  /**
   * Gives every node added so far the listeners {@code plain}, {@code sentinel} and {@code
   * replica}.
   */
  NodesInProcess withPlainPorts() {
    names.forEach(name -> move(name, "plain", "sentinel", "replica"));
    return this;
  }

  /** Sets the zones of n1, n2 and so on. */
  NodesInProcess withZones(String... inOrder) {
    for (int i = 0; i < inOrder.length; i++) {
      zones.put(names.get(i), inOrder[i]);
    }
    return this;
  }

  /** Sets how this node connects to its peers, effective at its next start. */
  void dial(String name, PeerLinks.Dialer dial) {
    dialers.put(name, dial);
  }

  /** Sets the volume whose free space this node sees, effective at its next start. */
  void mount(String name, Volume volume) {
    volumes.put(name, volume);
  }

  private static Map<String, Integer> freePorts() {

    Map<String, Integer> free = new LinkedHashMap<>();
    for (String listener : LISTENERS) {
      free.put(listener, TestPorts.one());
    }
    return free;
  }

  /** Assigns new ports to these listeners of a stopped node, effective at its next start. */
  void move(String name, String... listeners) {
    Map<String, Integer> next = new LinkedHashMap<>(portsOf(name));
    for (String listener : listeners) {
      next.put(listener, TestPorts.one());
    }
    ports.put(name, next);
  }

  /** Swaps the ports of these listeners between two stopped nodes. */
  void swap(String one, String other, String... listeners) {
    Map<String, Integer> ofOne = new LinkedHashMap<>(portsOf(one));
    Map<String, Integer> ofOther = new LinkedHashMap<>(portsOf(other));
    for (String listener : listeners) {
      ofOne.put(listener, port(other, listener));
      ofOther.put(listener, port(one, listener));
    }
    ports.put(one, ofOne);
    ports.put(other, ofOther);
  }

  private Map<String, Integer> portsOf(String name) {
    return Objects.requireNonNull(ports.get(name), name);
  }

  int port(String name, String listener) {
    return Objects.requireNonNull(portsOf(name).get(listener), listener);
  }

  HostPort client(String name) {
    return new HostPort("127.0.0.1", port(name, "client"));
  }

  Path directory(String name) {
    return root.resolve(name);
  }

  /** Returns a node's configuration with these initial members. */
  NodeConfig config(String name, List<String> members) {
    StringBuilder yaml = new StringBuilder();
    yaml.append("node: {name: ")
        .append(name)
        .append(", directory: ")
        .append(directory(name))
        .append(zones.containsKey(name) ? ", zone: " + zones.get(name) : "")
        .append("}\n");
    yaml.append("listen:\n");
    portsOf(name)
        .forEach(
            (l, p) -> yaml.append("  ").append(l).append(": 127.0.0.1:").append(p).append('\n'));
    yaml.append("cluster.members: [")
        .append(
            members.stream()
                .map(m -> m + "=127.0.0.1:" + port(m, "admin"))
                .collect(Collectors.joining(", ")))
        .append("]\n");
    extraSettings.forEach((k, v) -> yaml.append(k).append(": ").append(v).append('\n'));
    try {
      return NodeConfig.parse(name + ".yaml", yaml.toString());
    } catch (ConfigException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Starts all nodes as the initial members of one cluster, and waits until they serve. */
  void startAll() throws InterruptedException {
    start(names, names);
  }

  /** Starts these nodes concurrently with these initial members. */
  void start(List<String> nodeNames, List<String> members) throws InterruptedException {
    Map<String, Future<RunningNode>> starting = new LinkedHashMap<>();
    for (String name : nodeNames) {
      starting.put(name, startAsync(name, members));
    }
    for (Map.Entry<String, Future<RunningNode>> each : starting.entrySet()) {
      try {
        running.put(each.getKey(), each.getValue().get());
      } catch (ExecutionException e) {
        throw new IllegalStateException("node " + each.getKey() + " did not start", e.getCause());
      }
    }
  }

  /**
   * Starts a node asynchronously. The future completes when it serves, or fails with a {@link
   * StartupException}.
   */
  Future<RunningNode> startAsync(String name, List<String> members) {
    NodeConfig config = config(name, members);
    return starters.submit(() ->
        RunningNode.start(
            config,
            (reason, cause) -> {
              halted = config.of(ConfigKeys.NODE_NAME) + ": " + reason;
            },
            dialers.getOrDefault(name, PeerLinks.Dialer.DIRECT),
            volumes.getOrDefault(name, new FileStoreVolume(directory(name)))));
  }

  RunningNode node(String name) {
    RunningNode node = running.get(name);
    if (node == null) {
      throw new IllegalStateException("node " + name + " is not running");
    }
    return node;
  }

  boolean runs(String name) {
    return running.containsKey(name);
  }

  List<String> names() {
    return List.copyOf(names);
  }

  /** Stops a node gracefully. */
  void stop(String name) {
    RunningNode node = running.remove(name);
    if (node != null) {
      node.close();
    }
  }

  /** Returns the reason why a node halted itself, or null if none has. */
  @Nullable String halted() {
    return halted;
  }

  /** Returns a no-op halt handler, for tests that start nodes themselves. */
  static Halt noHalt() {
    return (reason, cause) -> {};
  }

  /** Stops all nodes together, as {@code flotilla down} does. */
  @Override
  public void close() {
    CompletableFuture<?>[] stopping =
        running.values().stream()
            .map(node -> CompletableFuture.runAsync(node::close, starters))
            .toArray(CompletableFuture<?>[]::new);
    running.clear();
    try {
      CompletableFuture.allOf(stopping).join();
    } finally {
      starters.shutdownNow();
    }
  }
}
