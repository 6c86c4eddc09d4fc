package io.flotilla.chaos.amplification;

import static java.util.Collections.nCopies;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.amplification.DrainingClient.Outcome;
import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.ShardVerification;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.VerifyRequest;
import io.flotilla.proto.admin.VerifyResponse;
import io.flotilla.proto.admin.VerifyVerdict;
import io.flotilla.proto.transactions.ListTransactionsRequest;
import io.flotilla.proto.transactions.ShardTransactions;
import io.flotilla.proto.transactions.TransactionsGrpc;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.LaunchedCluster;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * Three node processes with a small heap, none of which may exit. As an {@link Entrance}, it is the
 * cluster port of its only shard's leader.
 */
final class SmallHeapCluster implements Entrance, AutoCloseable {
  private static final int NODES = 3;
  private static final int SLOTS = 16384;
  private static final String MAX_STEPS = "command-max-steps";
  private static final int LOG_TAIL_CHARS = 4000;

  /** Timeouts that a busy test machine does not reach. */
  private static final Map<String, String> SETTINGS =
      Map.of(
          "client.max-connections", "20000",
          "client.leader-wait-millis", "8000",
          "read.deadline-millis", "60000",
          "write.deadline-millis", "60000");

  private final NodeProcesses nodes;
  private final List<Integer> heapMebibytes;
  private final StallProbe probe = new StallProbe(this::findLeader);
  private volatile InetSocketAddress leader;

  /** An action for {@link #step}. */
  interface Step<T> {
    T run() throws IOException;
  }

  /** Pipelines requests on one connection. */
  interface Exchange {
    Outcome send(List<List<String>> requests) throws IOException;
  }

  private SmallHeapCluster(NodeProcesses nodes, List<Integer> heapMebibytes) {
    this.heapMebibytes = heapMebibytes;
    this.nodes = nodes;
    this.leader = nodes.client(0);
  }

  static SmallHeapCluster start(Path directory, int heapMebibytes) {
    return start(directory, heapMebibytes, 1);
  }

  static SmallHeapCluster start(Path directory, int heapMebibytes, int shards) {
    SmallHeapCluster cluster = start(directory, nCopies(NODES, heapMebibytes), shards);
    if (shards == 1) {
      cluster.probe.start();
    }
    return cluster;
  }

  /** Starts nodes that each have their own heap. No client measures stalls. */
  static SmallHeapCluster start(Path directory, List<Integer> heapMebibytes, int shards) {
    Map<String, String> settings = new HashMap<>(SETTINGS);
    settings.putAll(LaunchedCluster.STABLE_LEADERS);
    settings.put("cluster.shards", "" + shards);
    SmallHeapCluster cluster =
        new SmallHeapCluster(
            NodeProcesses.start(
                directory,
                NODES,
                settings,
                false,
                environment(heapMebibytes.getFirst()),
                Set.of(NodeProcesses.Extra.PLAIN_PORTS)),
            heapMebibytes);
    for (int node = 1; node < NODES; node++) {
      if (!heapMebibytes.get(node).equals(heapMebibytes.getFirst())) {
        cluster.kill(node);
        cluster.restart(node);
      }
    }
    cluster.findLeader();
    return cluster;
  }

  private static Map<String, String> environment(int heapMebibytes) {
    return Map.of(
        "FLOTILLA_NODE_OPTS", "-XX:+HeapDumpOnOutOfMemoryError -Xmx" + heapMebibytes + "m");
  }

  /** Kills a node until {@link #restart}, which must follow within the same step. */
  void kill(int node) {
    assertThat(exits()).as("nodes that exited").isEmpty();
    nodes.kill(node);
  }

  /** Starts a node, and waits until it accepts connections. */
  void restart(int node) {
    nodes.start(node, environment(heapMebibytes.get(node)));
    Awaitility.await("the client port is open")
        .atMost(TestTimeouts.WAIT)
        .failFast(() -> !nodes.isRunning(node))
        .ignoreExceptions()
        .untilAsserted(() -> new DrainingClient(nodes.client(node)).close());
  }

  void pause(int node) {
    nodes.pause(node);
  }

  void resume(int node) {
    nodes.resume(node);
  }

  /** The file that a node writes when it runs out of memory. */
  Path dumpOnExhaustion(int node) {
    return nodes.home(node).resolve("java_pid" + process(node).pid() + ".hprof");
  }

  ProcessHandle process(int node) {
    return nodes.process(node);
  }

  /** The cluster port of the node that leads this key's shard, as far as the first node knows. */
  InetSocketAddress leaderOf(String key) throws IOException {
    String error = DrainingClient.exchange(nodes.client(0), List.of(List.of("TYPE", key))).error();
    return error != null && error.startsWith("MOVED")
        ? InetSocketAddress.createUnresolved(
            nodes.client(0).getHostString(), Integer.parseInt(error.replaceAll(".*:", "")))
        : nodes.client(0);
  }

  /** Asks all replicas for a snapshot, and waits a limited time for them. */
  void takeSnapshots() {
    var unused =
        nodes.tryCall(
            TestTimeouts.WAIT,
            admin -> admin.takeSnapshot(TakeSnapshotRequest.getDefaultInstance()));
  }

  /** Asks for snapshots of this key's shard. The shards have equal ranges of slots. */
  void takeSnapshots(String key, int shards) throws IOException {
    long slot = ((RespValue.Number) call("CLUSTER", "KEYSLOT", key)).value();
    TakeSnapshotRequest request =
        TakeSnapshotRequest.newBuilder().addShards("" + slot * shards / SLOTS).build();
    assertThat(nodes.tryCall(TestTimeouts.WAIT, admin -> admin.takeSnapshot(request)))
        .as("the snapshots: %s", nodes.lastFailure())
        .isPresent();
  }

  /** Starts {@code shard add}, and returns once the cluster has accepted it. */
  void addShard() {
    ReshapeRequest request =
        ReshapeRequest.newBuilder()
            .setAddShard(ReshapeRequest.AddShard.getDefaultInstance())
            .build();
    var unused = verify();
    assertThat(nodes.tryCall(TestTimeouts.WAIT, admin -> admin.reshape(request)))
        .as("shard add: %s", nodes.lastFailure())
        .isPresent();
  }

  /** The node that leads each group. */
  Map<Integer, Integer> leaders() {
    return nodes.leaders();
  }

  /** The node that led the shard when it was last looked up. */
  @Override
  public InetSocketAddress address() {
    return leader;
  }

  @Override
  public int database() {
    return 0;
  }

  /** Returns the plain ports once all of them accept clients. */
  PlainPorts plain(int database) {
    PlainPorts ports = new PlainPorts(this, database);
    Awaitility.await("the plain ports are open")
        .atMost(TestTimeouts.WAIT)
        .ignoreExceptions()
        .until(() -> ports.send(List.of()).error() == null);
    return ports;
  }

  List<InetSocketAddress> plainPorts() {
    return nodes.plainClients();
  }

  InetSocketAddress plainPortOfFollower() {
    return plainPorts().get(nodes.client(0).equals(leader) ? 1 : 0);
  }

  private InetSocketAddress findLeader() {
    nodes
        .leaders()
        .forEach((group, node) -> {
          if (group != Cluster.METADATA) {
            leader = nodes.client(node);
          }
        });
    return leader;
  }

  /** The transactions that hold locks, counted once on each of their shards. */
  long openTransactions() {
    return nodes
        .tryCall(
            TestTimeouts.WAIT,
            admin ->
                TransactionsGrpc.newBlockingStub(admin.getChannel())
                    .withDeadlineAfter(TestTimeouts.WAIT)
                    .list(ListTransactionsRequest.getDefaultInstance()))
        .stream()
        .flatMap(report -> report.getShardsList().stream())
        .mapToLong(ShardTransactions::getOpen)
        .sum();
  }

  /** The nodes on which something waits for this use of the memory pool. */
  List<Integer> nodesWithWaiters(String use) {
    return nodes.tryStatus().stream()
        .flatMap(status -> status.getNodesList().stream())
        .filter(node ->
            node.getPoolUsesList().stream()
                .anyMatch(each -> each.getName().equals(use) && each.getWaiters() > 0))
        .map(node -> Cluster.numberOf(node.getName()))
        .toList();
  }

  /** Sends one command to the leader. */
  RespValue call(String... args) throws IOException {
    try (RespConnection connection =
        RespConnection.open(leader.getHostString(), leader.getPort(), TestTimeouts.WAIT)) {
      return connection.call(args);
    }
  }

  /** Sets the limit on the work of one command, script or transaction; returns the old one. */
  long maxSteps(long steps) throws IOException {
    String old = RespValue.text(RespValue.elements(call("CONFIG", "GET", MAX_STEPS)).getLast());
    assertThat(call("CONFIG", "SET", MAX_STEPS, Long.toString(steps)))
        .isEqualTo(new RespValue.Simple("OK"));
    return Long.parseLong(old);
  }

  /** The names of the steps so far, starting with the one that stalled another client longest. */
  List<String> stepsByStall() {
    return probe.activitiesByStall();
  }

  @Override
  public void load(List<List<String>> commands) {
    load(commands, this::send);
  }

  void load(List<List<String>> commands, Exchange exchange) {
    List<List<String>> all = new ArrayList<>(List.of(List.of("FLUSHALL")));
    all.addAll(commands);
    step(
        "loading data",
        () ->
            Awaitility.await("the data is loaded")
                .atMost(TestTimeouts.WAIT)
                .pollDelay(Duration.ZERO)
                .pollInSameThread()
                .until(() -> exchange.send(all), outcome -> outcome.error() == null));
  }

  @Override
  public Outcome send(List<List<String>> requests) throws IOException {
    Outcome outcome = DrainingClient.exchange(leader, requests);
    if (outcome.error() != null && outcome.error().startsWith("MOVED")) {
      return DrainingClient.exchange(findLeader(), requests);
    }
    return outcome;
  }

  /** Runs a part of the test, and fails with its name and the logs if it fails or a node exits. */
  <T> T step(String name, Step<T> step) {
    probe.during(name);
    try {
      T result = step.run();
      assertThat(exits()).as("nodes that exited").isEmpty();
      return result;
    } catch (IOException | RuntimeException | AssertionError e) {
      throw new AssertionError("during " + name + "; exits: " + exits() + logTails(), e);
    }
  }

  void assertAgrees() {
    step("verify", nodes::awaitHealthy);
    step("verify", this::verify);
  }

  /** Checks that the replicas agree, also after all nodes are killed and have replayed the log. */
  void assertAgreesAndRestarts() {
    assertAgrees();
    assertRestarts();
    step("the restart", nodes::awaitHealthy);
    plain(0).load(List.of(List.of("SET", "afterwards", "1")));
  }

  /** Kills all nodes, and checks that they become ready on the same heaps, and agree. */
  void assertRestarts() {
    probe.close();
    step(
        "the restart",
        () -> {
          nodes.killAll();
          IntStream.range(0, NODES)
              .forEach(node -> nodes.start(node, environment(heapMebibytes.get(node))));
          return verify();
        });
    findLeader();
    plain(0);
  }

  private List<VerifyVerdict> verify() {
    Awaitility.await("the cluster is ready")
        .atMost(Cluster.HEALTH_TIMEOUT)
        .failFast(() -> !exits().isEmpty())
        .until(nodes::tryStatus, status -> status.filter(SmallHeapCluster::isReady).isPresent());
    List<VerifyVerdict> verdicts =
        Awaitility.await("every replica reports its digest")
            .atMost(Cluster.HEALTH_TIMEOUT)
            .failFast(() -> !exits().isEmpty())
            .until(
                this::verdicts,
                all -> !all.isEmpty() && !all.contains(VerifyVerdict.VERIFY_VERDICT_INCOMPLETE));
    assertThat(verdicts).containsOnly(VerifyVerdict.VERIFY_VERDICT_AGREE);
    return verdicts;
  }

  /** A cluster that rejects writes because it is full is ready, although it is not healthy. */
  private static boolean isReady(ClusterStatus status) {
    return status.getNodesList().stream().filter(NodeStatus::getReachable).count() == NODES
        && status.getMemoryProblemsList().containsAll(status.getProblemsList());
  }

  private List<VerifyVerdict> verdicts() {
    return nodes
        .tryCall(TestTimeouts.WAIT, admin -> admin.verify(VerifyRequest.getDefaultInstance()))
        .stream()
        .flatMap(SmallHeapCluster::groups)
        .map(ShardVerification::getVerdict)
        .toList();
  }

  private static Stream<ShardVerification> groups(VerifyResponse response) {
    return Stream.concat(response.getShardsList().stream(), Stream.of(response.getMetadata()));
  }

  private List<String> exits() {
    return IntStream.range(0, NODES)
        .boxed()
        .flatMap(node ->
            nodes.exitCode(node).map(code -> Cluster.nameOf(node) + " with " + code).stream())
        .toList();
  }

  private String logTails() {
    StringBuilder tails = new StringBuilder();
    for (int node = 0; node < NODES; node++) {
      String log = nodes.log(node);
      tails.append("\n---- ").append(Cluster.nameOf(node)).append('\n');
      tails.append(log, Math.max(0, log.length() - LOG_TAIL_CHARS), log.length());
    }
    return tails.toString();
  }

  @Override
  public void close() {
    probe.close();
    System.out.printf("node exits: %d%n%s", exits().size(), probe.report());
    nodes.close();
  }
}
