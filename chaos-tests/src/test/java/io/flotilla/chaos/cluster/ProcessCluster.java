package io.flotilla.chaos.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.ChildNode;
import io.flotilla.testing.launch.Directories;
import io.flotilla.testing.launch.LaunchedCluster;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.Processes;
import io.flotilla.testing.launch.UpCluster;
import io.grpc.ConnectivityState;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/**
 * A cluster of node processes in its own directory, started with {@code flotilla up} and killed
 * with signals.
 *
 * <p>Nodes are numbered from 0; node i is named n(i+1). Closing always kills the processes. After
 * {@link #fail}, closing prints the tail of each node's log and keeps the directory; otherwise it
 * deletes the directory.
 */
public final class ProcessCluster implements AutoCloseable {
  private static final int LOG_LINES = 40;

  /** The exit code of {@code flotilla verify} if a replica did not report its digest. */
  private static final int INCOMPLETE = 6;

  /** Timeouts that a stall of a few seconds does not reach. */
  private static final Map<String, String> LONG_DEADLINES =
      Map.of(
          "client.leader-wait-millis", "8000",
          "read.deadline-millis", "30000",
          "write.deadline-millis", "30000");

  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(20);

  private final UpCluster cluster;
  private int nodes;
  private final Map<Integer, ManagedChannel> channels = new ConcurrentHashMap<>();
  private boolean failed;

  private ProcessCluster(int nodes) {
    this.cluster = UpCluster.temporary(nodes);
    this.nodes = nodes;
  }

  /**
   * Starts a cluster and waits until it serves. The options, such as {@code "--shards", "1"}, are
   * passed to {@code flotilla up}.
   */
  public static ProcessCluster start(int nodes, String... upOptions) {
    ProcessCluster started = new ProcessCluster(nodes);
    started.firstUp(upOptions);
    return started;
  }

  /**
   * Like {@link #start}, for tests that expect leaders to stay and commands to succeed: a stalled
   * node causes neither an election nor a timeout.
   */
  public static ProcessCluster startStable(int nodes, String... upOptions) {
    ProcessCluster started = new ProcessCluster(nodes);
    started.cluster.set(LaunchedCluster.STABLE_LEADERS);
    started.cluster.set(LONG_DEADLINES);
    started.firstUp(upOptions);
    return started;
  }

  private void firstUp(String... upOptions) {
    try {
      cluster.up(upOptions);
    } catch (RuntimeException e) {
      fail();
      close();
      throw e;
    }
  }

  /** Starts every stopped node and waits until all slots are served. */
  public void up() {
    cluster.start();
  }

  /** Adds one node with {@code flotilla up}. Ports are reserved for one extra node. */
  public Launcher.Result grow() {
    return flotilla(
        "up",
        "--nodes",
        Integer.toString(++nodes),
        "--timeout",
        TestTimeouts.WAIT.toSeconds() + "s");
  }

  /** Prepares the extra node, as an alternative to {@link #grow}. The caller must kill it. */
  public ChildNode newSpare() {
    return cluster.newSpare();
  }

  /** Stops all nodes gracefully. */
  public void down() {
    cluster.succeed("down");
    closeChannels();
  }

  /** Runs any other CLI command against this cluster. */
  public Launcher.Result flotilla(String... args) {
    return cluster.run(args);
  }

  public Path directory() {
    return cluster.directory();
  }

  /** Returns the directory with a node's configuration, log and data. */
  public Path directoryOf(int node) {
    return cluster.home(node);
  }

  public static String nameOf(int node) {
    return LaunchedCluster.nameOf(node);
  }

  public int nodes() {
    return nodes;
  }

  public InetSocketAddress client(int node) {
    return InetSocketAddress.createUnresolved("127.0.0.1", cluster.port(node, Listener.CLIENT));
  }

  public List<InetSocketAddress> clients() {
    return IntStream.range(0, nodes).mapToObj(this::client).toList();
  }

  public int adminPort(int node) {
    return cluster.port(node, Listener.ADMIN);
  }

  private AdminBlockingStub admin(int node) {
    return AdminGrpc.newBlockingStub(channels.compute(node, this::usableChannel))
        .withDeadlineAfter(CALL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
  }

  /** Replaces a channel in reconnect backoff: it fails calls even if the node has restarted. */
  private ManagedChannel usableChannel(int node, @Nullable ManagedChannel channel) {
    if (channel != null) {
      if (channel.getState(false) != ConnectivityState.TRANSIENT_FAILURE) {
        return channel;
      }
      channel.shutdown();
    }
    Metadata headers = new Metadata();
    headers.put(
        Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER),
        "Bearer " + UpCluster.TOKEN);
    return Grpc.newChannelBuilder(
            "127.0.0.1:" + adminPort(node), InsecureChannelCredentials.create())
        .intercept(MetadataUtils.newAttachHeadersInterceptor(headers))
        .build();
  }

  /** Calls the nodes in order until one responds. */
  public <T> T call(Function<AdminBlockingStub, T> call) {
    List<String> failures = new ArrayList<>();
    for (int node = 0; node < nodes; node++) {
      try {
        return call.apply(admin(node));
      } catch (StatusRuntimeException e) {
        failures.add(nameOf(node) + ": " + e.getStatus());
      }
    }
    throw new AssertionError("no node responded: " + failures);
  }

  public ClusterStatus status() {
    return call(a -> a.status(StatusRequest.getDefaultInstance()));
  }

  /** Returns the process of a node, which must be responsive. */
  public ProcessHandle process(int node) {
    long pid = admin(node).identify(IdentifyRequest.getDefaultInstance()).getPid();
    return ProcessHandle.of(pid)
        .orElseThrow(() ->
            new AssertionError(nameOf(node) + " reported pid " + pid + ", which does not exist"));
  }

  /** Returns the leader of a shard, waiting for one if necessary. */
  public int leaderOf(int shardNumber) {
    return Awaitility.await("shard " + shardNumber + " has a leader")
        .atMost(TestTimeouts.WAIT)
        .pollDelay(Duration.ZERO)
        .until(() -> maybeLeaderOf(shardNumber), leader -> leader >= 0);
  }

  private int maybeLeaderOf(int shardNumber) {
    for (ShardStatus shard : status().getShardsList()) {
      String name = shard.getGroup().getLeaderName();
      if (shard.getNumber() == shardNumber && !name.isEmpty()) {
        return Integer.parseInt(name.substring(1)) - 1;
      }
    }
    return -1;
  }

  /** Sends SIGKILL and waits until the process has exited. */
  public void kill(int node) {
    kill(List.of(node));
  }

  /** Sends SIGKILL to several nodes as simultaneously as possible. */
  public void kill(List<Integer> victims) {
    Processes.kill(victims.stream().map(this::process).toList());
  }

  /** Waits until all nodes are reachable and all shards are healthy. */
  public ClusterStatus awaitHealthy() {
    return Awaitility.await("the cluster is healthy")
        .atMost(TestTimeouts.WAIT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(200))
        .until(
            this::status,
            s ->
                s.getHealth() == io.flotilla.proto.admin.Health.HEALTH_OK
                    && s.getNodesList().stream().allMatch(NodeStatus::getReachable));
  }

  /** Deletes the data of a killed node. */
  public void wipe(int node) {
    Directories.delete(directoryOf(node).resolve("data"));
  }

  /** Returns the identity that the process at a node's address reports. */
  public Identity identity(int node) {
    return admin(node).identify(IdentifyRequest.getDefaultInstance());
  }

  /**
   * Waits until the cluster is healthy and every shard has its preferred leader, so that no
   * automatic transfer is pending.
   */
  public void awaitSettled() {
    Awaitility.await("leaders are balanced")
        .atMost(TestTimeouts.WAIT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(200))
        .until(
            this::awaitHealthy,
            s ->
                isSpreadEvenly(s.getShardsList())
                    && s.getShardsList().stream()
                        .allMatch(shard ->
                            shard.getPreferredLeaderId().equals(shard.getGroup().getLeaderId())));
  }

  /** A node that has just restarted is not yet the preferred leader of any shard. */
  private boolean isSpreadEvenly(List<ShardStatus> shards) {
    int[] led = new int[nodes()];
    for (int node = 0; node < led.length; node++) {
      for (ShardStatus shard : shards) {
        led[node] += shard.getGroup().getLeaderName().equals(nameOf(node)) ? 1 : 0;
      }
    }
    Arrays.sort(led);
    return led[led.length - 1] - led[0] <= 1;
  }

  /** Compares all replicas' digests at the same log index, using {@code flotilla verify}. */
  public void assertReplicasAgree() {
    // A leader change during the check leaves a group without a verdict, so wait for one.
    // Divergence has another exit code and fails at once.
    Launcher.Result verify =
        Awaitility.await("every replica reports its digest")
            .atMost(TestTimeouts.WAIT)
            .pollDelay(Duration.ZERO)
            .until(() -> flotilla("verify", "--wide"), result -> result.exitCode() != INCOMPLETE);
    assertThat(verify.exitCode()).as("flotilla verify: %s", verify.output()).isZero();
    assertThat(verify.output()).contains("agree");
  }

  public String log(int node) {
    return cluster.log(node);
  }

  /** Marks the run as failed, so that closing prints the logs and keeps the files. */
  public void fail() {
    failed = true;
    cluster.keepFiles();
  }

  /** Runs a test's body so that a failure keeps the logs. */
  public void run(Body body) throws Exception {
    try {
      body.run();
    } catch (Throwable t) {
      fail();
      throw t;
    }
  }

  /** A test body for {@link #run}. */
  public interface Body {
    void run() throws Exception;
  }

  private void closeChannels() {
    channels.values().forEach(ManagedChannel::shutdownNow);
    channels.clear();
  }

  @Override
  public void close() {
    closeChannels();
    cluster.close();
    if (failed) {
      for (int node = 0; node < nodes; node++) {
        System.out.printf(
            "---- %s, log tail%n%s%n",
            nameOf(node), String.join("\n", cluster.logTail(node, LOG_LINES)));
      }
      System.out.println("---- kept: " + directory());
    }
  }
}
