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
import io.flotilla.testing.launch.LaunchException;
import io.flotilla.testing.launch.LaunchedCluster;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.NodeByNodeCluster;
import io.flotilla.testing.launch.UpCluster;
import io.flotilla.testing.redis.RespSocket;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A Flotilla cluster of separate node processes with fsync. With one shard, clients connect
 * directly to its leader, which serves all slots.
 */
public final class FlotillaTarget implements Target {
  private static final Duration TIMEOUT = Duration.ofMinutes(9);
  private static final Duration RPC_TIMEOUT = Duration.ofSeconds(15);

  private final String name;
  private final LaunchedCluster cluster;
  private final int nodes;
  private final int shards;
  private final List<ManagedChannel> channels = new ArrayList<>();
  private String localReads = "off";

  private FlotillaTarget(String name, LaunchedCluster cluster, int shards) {
    this.name = name;
    this.cluster = cluster;
    this.nodes = cluster.nodes();
    this.shards = shards;
    cluster.setShards(shards);
    cluster.setTimeout(TIMEOUT);
    for (int node = 0; node < nodes; node++) {
      String admin = cluster.address(node, Listener.ADMIN);
      channels.add(AdminChannels.to(admin));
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

  /** Starts a three-node cluster with another build's {@code bin/flotilla}. */
  public static FlotillaTarget start(Workspace workspace, int shards, String name, Path launcher) {
    FlotillaTarget target = prepare(workspace, name, 3, shards);
    target.cluster.setLauncher(launcher);
    target.up();
    return target;
  }

  /** Starts a three-node cluster with settings from the given environment variables. */
  public static FlotillaTarget startWith(
      Workspace workspace, int shards, String name, Map<String, String> variables) {
    FlotillaTarget target = prepare(workspace, name, 3, shards);
    target.cluster.setEnvironment(variables);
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
    FlotillaTarget target = prepare(workspace, name, 3, shards);
    target.cluster.setLauncher(launcher);
    target.upPlain();
    return target;
  }

  /** Creates a three-node cluster without starting it. */
  public static FlotillaTarget prepare(Workspace workspace, int shards) {
    return prepare(workspace, name(shards), 3, shards);
  }

  /**
   * Starts a single node with these JVM flags added to FLOTILLA_NODE_OPTS.
   *
   * @param launcher another build's {@code bin/flotilla}, or null for this build
   */
  public static FlotillaTarget startSingleNode(
      Workspace workspace, int shards, String flags, @Nullable Path launcher) {
    FlotillaTarget target = prepare(workspace, name(shards), 1, shards).withFlags(flags);
    target.cluster.setLauncher(launcher);
    target.up();
    return target;
  }

  /** Creates a cluster with these JVM flags added to FLOTILLA_NODE_OPTS, without starting it. */
  static FlotillaTarget prepareOneShard(Workspace workspace, int nodes, String flags) {
    return prepare(workspace, name(1), nodes, 1).withFlags(flags);
  }

  private FlotillaTarget withFlags(String flags) {
    String all = System.getenv().getOrDefault("FLOTILLA_NODE_OPTS", "") + " " + flags;
    cluster.setEnvironment(Map.of("FLOTILLA_NODE_OPTS", all));
    return this;
  }

  private static FlotillaTarget prepare(Workspace workspace, String name, int nodes, int shards) {
    Path directory = workspace.directory(name + "-" + System.nanoTime());
    FlotillaTarget target = new FlotillaTarget(name, new UpCluster(directory, nodes), shards);
    workspace.closeOnSignal(target);
    return target;
  }

  /**
   * Starts one shard on three nodes with plain ports. The nodes reach each other, but not clients,
   * through the relay.
   *
   * @param launcher another build's {@code bin/flotilla}, or null for this build
   */
  public static FlotillaTarget startDelayed(
      Workspace workspace, String name, @Nullable Path launcher, DelayRelay relay) {
    NodeByNodeCluster cluster = new NodeByNodeCluster(workspace.directory(name), 3);
    cluster.setLauncher(launcher);
    cluster.setPlainPorts(true);
    for (int node = 0; node < cluster.nodes(); node++) {
      for (Listener listener : List.of(Listener.RAFT, Listener.PEER)) {
        cluster.node(node).advertise(listener, relay.to(cluster.port(node, listener)));
      }
    }
    return startNodeByNode(name, cluster, 1);
  }

  /** Starts each node in its own session, and waits until the cluster is healthy. */
  static FlotillaTarget startNodeByNode(String name, NodeByNodeCluster cluster, int shards) {
    FlotillaTarget target = new FlotillaTarget(name, cluster, shards);
    for (int node = 0; node < cluster.nodes(); node++) {
      cluster.node(node).setCommandPrefix(Subprocesses.inNewSession());
    }
    try {
      cluster.start();
      cluster.await(name + " is healthy", target::isHealthy);
      if (cluster.hasPlainPorts()) {
        cluster.awaitPlainPorts();
      }
      return target;
    } catch (RuntimeException e) {
      target.close();
      throw new BenchException("cannot start " + name + ": " + e.getMessage(), e);
    }
  }

  /** Starts any stopped nodes. With {@code flotilla up}, returns when all slots are served. */
  public void up() {
    try {
      cluster.start();
    } catch (LaunchException e) {
      throw new BenchException(name + ": " + e.getMessage(), e);
    }
  }

  void setLauncher(@Nullable Path launcher) {
    cluster.setLauncher(launcher);
  }

  /** Starts a new cluster with plain ports. */
  void upPlain() {
    cluster.setPlainPorts(true);
    up();
  }

  public void transfer(int shard, int node) {
    var unused =
        AdminGrpc.newBlockingStub(channels.getFirst())
            .withDeadlineAfter(RPC_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .transferLeader(
                TransferLeaderRequest.newBuilder()
                    .setShard("" + shard)
                    .setToNode(LaunchedCluster.nameOf(node))
                    .build());
  }

  /** Sets {@code flotilla-local-reads}, unless it already has this value. */
  public void setLocalReads(String mode) {
    if (mode.equals(localReads)) {
      return;
    }
    try (RespSocket connection = new RespSocket(clientPort(0), RPC_TIMEOUT)) {
      String reply = connection.call("CONFIG", "SET", "flotilla-local-reads", mode);
      if (reply.startsWith("-")) {
        throw new BenchException("cannot set flotilla-local-reads to " + mode + ": " + reply);
      }
      localReads = mode;
    } catch (IOException e) {
      throw new BenchException("cannot set flotilla-local-reads: " + e, e);
    }
  }

  public String localReads() {
    return localReads;
  }

  public void down() {
    flotilla("down");
  }

  public String flotilla(String... args) {
    try {
      return cluster.succeed(args);
    } catch (LaunchException e) {
      throw new BenchException(name + ": " + e.getMessage(), e);
    }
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

  private boolean isHealthy() {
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
    return cluster.port(node, Listener.CLIENT);
  }

  public int plainPort(int node) {
    return cluster.port(node, Listener.PLAIN);
  }

  /** Returns the plain ports of all nodes, starting with this node's. */
  public List<Integer> plainPortsFrom(int first) {
    return IntStream.range(first, first + nodes())
        .mapToObj(node -> plainPort(node % nodes()))
        .toList();
  }

  List<Integer> ports(Listener listener) {
    return cluster.ports(listener);
  }

  /** Returns the plain ports of the first shard's current leader and of a follower. */
  public List<Integer> leaderAndFollowerPorts() {
    int leader = leaderOf(0);
    return List.of(plainPort(leader), plainPort((leader + 1) % nodes));
  }

  public int nodes() {
    return nodes;
  }

  public ProcessHandle process(int node) {
    String nodeName = LaunchedCluster.nameOf(node);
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
  public void close() {
    channels.forEach(ManagedChannel::shutdownNow);
    cluster.close();
  }
}
