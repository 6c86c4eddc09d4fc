package io.flotilla.bench.server;

import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.testing.TestPorts;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * A Flotilla cluster of separate node processes with fsync, started by {@code flotilla up}. With
 * one shard, clients connect directly to its leader, which serves all slots.
 */
public final class FlotillaTarget implements Target {
  private static final Duration TIMEOUT = Duration.ofMinutes(9);
  private static final Duration RPC_TIMEOUT = Duration.ofSeconds(15);
  private static final int ADMIN_OFFSET = 300;
  private static final int PLAIN_OFFSET = 500;

  /** The port ranges of {@code flotilla up}, including those of {@code --plain}. */
  private static final int[] OFFSETS = {0, 100, 200, 300, 400, PLAIN_OFFSET, 600};

  /** The listeners as environment variables name them, in the order of {@link #OFFSETS}. */
  static final List<String> LISTENERS = List.of("CLIENT", "RAFT", "PEER", "ADMIN", "HTTP", "PLAIN");

  /** An inherited FLOTILLA_DIST would make another build's launcher run this build. */
  static final Map<String, String> OTHER_BUILD = Map.of("FLOTILLA_DIST", "");

  private final String name;
  private final Path launcher;
  private final int nodes;
  private final int shards;
  private final Path directory;
  private final int firstPort;
  private final Map<String, String> environment;
  private final List<ManagedChannel> channels = new ArrayList<>();
  private boolean closed;

  private FlotillaTarget(
      String name,
      Path launcher,
      int nodes,
      int shards,
      Path directory,
      int firstPort,
      Map<String, String> environment) {
    this.name = name;
    this.launcher = launcher;
    this.environment = new HashMap<>(environment);
    this.environment.put("FLOTILLA_DIR", ".flotilla");
    this.nodes = nodes;
    this.shards = shards;
    this.directory = directory;
    this.firstPort = firstPort;
    for (int node = 0; node < nodes; node++) {
      channels.add(
          Grpc.newChannelBuilder(
                  "127.0.0.1:" + (firstPort + ADMIN_OFFSET + node),
                  InsecureChannelCredentials.create())
              .build());
    }
  }

  /** Returns the name used in reports for a cluster with this many shards. */
  public static String name(int shards) {
    return "flotilla-" + shards;
  }

  /** Starts a three-node cluster and waits until it is ready. */
  public static FlotillaTarget start(Workspace workspace, int shards) {
    FlotillaTarget target = prepare(workspace, shards);
    target.up();
    return target;
  }

  /** Starts a cluster of this many nodes and waits until it is ready. */
  public static FlotillaTarget start(Workspace workspace, int nodes, int shards) {
    FlotillaTarget target = prepare(workspace, name(shards), launcher(), nodes, shards, Map.of());
    target.up();
    return target;
  }

  /** Starts a three-node cluster with another build's {@code bin/flotilla}. */
  public static FlotillaTarget start(Workspace workspace, int shards, String name, Path launcher) {
    FlotillaTarget target = prepare(workspace, name, launcher, 3, shards, OTHER_BUILD);
    target.up();
    return target;
  }

  /** Starts a three-node cluster with settings from the given environment variables. */
  public static FlotillaTarget startWith(
      Workspace workspace, int shards, String name, Map<String, String> variables) {
    FlotillaTarget target = prepare(workspace, name, launcher(), 3, shards, variables);
    target.up();
    return target;
  }

  /** Starts a three-node cluster with plain ports. */
  public static FlotillaTarget startPlain(Workspace workspace, int shards) {
    FlotillaTarget target = prepare(workspace, shards);
    target.upPlain();
    return target;
  }

  /** Starts such a cluster with another build's {@code bin/flotilla}. */
  public static FlotillaTarget startPlain(
      Workspace workspace, int shards, String name, Path launcher) {
    FlotillaTarget target = prepare(workspace, name, launcher, 3, shards, OTHER_BUILD);
    target.upPlain();
    return target;
  }

  /** Creates a three-node cluster without starting it. */
  public static FlotillaTarget prepare(Workspace workspace, int shards) {
    return prepare(workspace, name(shards), launcher(), 3, shards, Map.of());
  }

  /**
   * Starts a single-node, single-shard cluster with these JVM flags added to FLOTILLA_NODE_OPTS.
   */
  public static FlotillaTarget startSingleNode(Workspace workspace, String flags) {
    FlotillaTarget target = prepareOneShard(workspace, 1, flags);
    target.up();
    return target;
  }

  /** Creates a cluster with these JVM flags added to FLOTILLA_NODE_OPTS, without starting it. */
  static FlotillaTarget prepareOneShard(Workspace workspace, int nodes, String flags) {
    String all = System.getenv().getOrDefault("FLOTILLA_NODE_OPTS", "") + " " + flags;
    return prepare(workspace, name(1), launcher(), nodes, 1, Map.of("FLOTILLA_NODE_OPTS", all));
  }

  static FlotillaTarget prepare(
      Workspace workspace,
      String name,
      Path launcher,
      int nodes,
      int shards,
      Map<String, String> environment) {
    Path directory = workspace.directory(name + "-" + System.nanoTime());
    int firstPort = TestPorts.ranges(nodes + 1, OFFSETS);
    FlotillaTarget target =
        new FlotillaTarget(name, launcher, nodes, shards, directory, firstPort, environment);
    workspace.closeOnSignal(target);
    return target;
  }

  /** Starts any stopped nodes and returns when all slots are served. */
  public synchronized void up() {
    if (closed) {
      throw new BenchException(name + " is closed");
    }
    if (Files.exists(directory.resolve(".flotilla/cluster.json"))) {
      flotilla("up", "--timeout", TIMEOUT.toSeconds() + "s");
    } else {
      flotilla(
          "up",
          "--nodes",
          Integer.toString(nodes),
          "--shards",
          Integer.toString(shards),
          "--port",
          Integer.toString(firstPort),
          "--timeout",
          TIMEOUT.toSeconds() + "s");
    }
  }

  /** Starts a new cluster with plain ports. */
  void upPlain() {
    String timeout = TIMEOUT.toSeconds() + "s";
    flotilla(
        "up",
        "--plain",
        "--nodes=" + nodes,
        "--shards=" + shards,
        "--port=" + firstPort,
        "--timeout=" + timeout);
  }

  /** Moves a stopped node's data directory away. Deleting it would load the other nodes' disk. */
  void discardData(int node) {
    Path data = directory.resolve(".flotilla/n" + (node + 1) + "/data");
    try {
      Files.move(data, directory.resolve("discarded-" + System.nanoTime()));
    } catch (IOException e) {
      throw new BenchException("cannot move " + data + ": " + e, e);
    }
  }

  public void transfer(int shard, int node) {
    var unused =
        AdminGrpc.newBlockingStub(channels.getFirst())
            .withDeadlineAfter(RPC_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .transferLeader(
                TransferLeaderRequest.newBuilder()
                    .setShard("" + shard)
                    .setToNode("n" + (node + 1))
                    .build());
  }

  public void down() {
    flotilla("down");
  }

  public String flotilla(String... args) {
    List<String> command = Stream.concat(Stream.of(launcher.toString()), Stream.of(args)).toList();
    return Subprocesses.run(TIMEOUT, directory, environment, command);
  }

  public static Path launcher() {
    String configured = System.getProperty("flotilla.launcher", "");
    if (configured.isEmpty() || !Files.isExecutable(Path.of(configured))) {
      throw new BenchException("cannot find bin/flotilla; run benchmarks with bin/bench");
    }
    return Path.of(configured);
  }

  /** Returns the launcher of another build. */
  public static Path launcherIn(Path build) {
    Path launcher = build.resolve("bin/flotilla").toAbsolutePath().normalize();
    if (!Files.isExecutable(launcher)) {
      throw new BenchException(
          "cannot find executable "
              + launcher
              + "; DIR must be a source tree or an unpacked distribution");
    }
    return launcher;
  }

  public ClusterStatus status() {
    List<String> failures = new ArrayList<>();
    for (ManagedChannel channel : channels) {
      try {
        AdminBlockingStub stub =
            AdminGrpc.newBlockingStub(channel)
                .withDeadlineAfter(RPC_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        return stub.status(StatusRequest.getDefaultInstance());
      } catch (StatusRuntimeException e) {
        failures.add(e.getStatus().toString());
      }
    }
    throw new BenchException("no node of " + name + " responded: " + failures);
  }

  /** Takes a snapshot on every replica and returns when all are durable. */
  public void snapshot() {
    AdminGrpc.newBlockingStub(channels.getFirst())
        .withDeadlineAfter(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
        .takeSnapshot(TakeSnapshotRequest.getDefaultInstance())
        .getResultsList()
        .forEach(result -> {
          if (!result.getError().isEmpty()) {
            throw new BenchException(
                "snapshot failed on " + result.getNodeName() + ": " + result.getError());
          }
        });
  }

  /** Waits until the cluster is healthy and no automatic leadership transfer is pending. */
  public void awaitHealthy() {
    Workspace.await(name + " is healthy", TIMEOUT, this::isHealthy);
  }

  boolean isHealthy() {
    try {
      ClusterStatus status = status();
      return status.getHealth() == Health.HEALTH_OK
          && status.getShardsList().stream()
              .allMatch(s -> s.getPreferredLeaderId().equals(s.getGroup().getLeaderId()));
    } catch (BenchException e) {
      return false;
    }
  }

  /** Returns the zero-based index of the shard's leader node. */
  public int leaderOf(int shard) {
    int[] leader = {-1};
    Workspace.await(
        "shard " + shard + " has a leader",
        TIMEOUT,
        () -> {
          for (ShardStatus status : status().getShardsList()) {
            String leaderName = status.getGroup().getLeaderName();
            if (status.getNumber() == shard && !leaderName.isEmpty()) {
              leader[0] = Integer.parseInt(leaderName.substring(1)) - 1;
              return true;
            }
          }
          return false;
        });
    return leader[0];
  }

  /** Returns a slot that the shard owns. */
  public int slotOf(int shard) {
    return status().getShardsList().stream()
        .filter(s -> s.getNumber() == shard)
        .findFirst()
        .orElseThrow(() -> new BenchException("no such shard: " + shard))
        .getSlots(0)
        .getFirst();
  }

  public int clientPort(int node) {
    return firstPort + node;
  }

  public int plainPort(int node) {
    return firstPort + PLAIN_OFFSET + node;
  }

  int listenerPort(String listener, int node) {
    return firstPort + OFFSETS[LISTENERS.indexOf(listener)] + node;
  }

  public int nodes() {
    return nodes;
  }

  public ProcessHandle process(int node) {
    String nodeName = "n" + (node + 1);
    for (NodeStatus status : status().getNodesList()) {
      if (status.getName().equals(nodeName) && status.getReachable()) {
        return ProcessHandle.of(status.getPid())
            .orElseThrow(() -> new BenchException(nodeName + " has exited"));
      }
    }
    throw new BenchException(nodeName + " is unreachable");
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public String description() {
    return nodes + " nodes, " + shards + (shards == 1 ? " shard" : " shards") + ", fsync";
  }

  @Override
  public int port() {
    return shards == 1 ? clientPort(leaderOf(0)) : clientPort(0);
  }

  @Override
  public int leaders() {
    return Math.min(shards, nodes);
  }

  @Override
  public List<ProcessHandle> processes() {
    List<ProcessHandle> processes = new ArrayList<>();
    for (int node = 0; node < nodes; node++) {
      processes.add(process(node));
    }
    return processes;
  }

  @Override
  public synchronized void close() {
    channels.forEach(ManagedChannel::shutdownNow);
    if (!closed && Files.exists(directory.resolve(".flotilla/cluster.json"))) {
      flotilla("down", "--force");
    }
    closed = true;
  }
}
