package io.flotilla.chaos.cluster;

import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.nodes.NodeLinkGrpc.NodeLinkBlockingStub;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.launch.ChildNode;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.NodeByNodeCluster;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import javax.net.ssl.SSLSocketFactory;

/**
 * Node processes that a chaos run starts, stops, pauses and partitions directly rather than through
 * {@code flotilla up}, because it must see every exit code and detect exits that it did not cause.
 *
 * <p>Nodes are numbered from 0; node i is named n(i+1).
 */
public final class NodeProcesses implements Cluster {
  /**
   * Enough for several minutes of a chaos run, whose snapshots are small and whose logs are purged.
   */
  private static final int DISK_MEBIBYTES = 512;

  /** The variable that names the clock offset file of a build with {@link Extra#CLOCKS}. */
  public static final String CLOCK = "FLOTILLA_CHAOS_CLOCK";

  /**
   * The variable that names the file whose presence stalls log writes in a build with {@link
   * Extra#STALLED_DISKS}.
   */
  public static final String STALLED_DISK = "FLOTILLA_CHAOS_HELD_DISK";

  /** The variable that names {@link #syncRecords}. */
  public static final String SYNC_RECORDS = "FLOTILLA_CHAOS_SYNC_RECORDS";

  /** The variable that names {@link #powerSwitch}. */
  public static final String POWER_SWITCH = "FLOTILLA_CHAOS_POWER_SWITCH";

  private final NodeByNodeCluster processes;
  private final Map<String, String> environment;
  private final Set<Path> mounted = new LinkedHashSet<>();
  private final PeerNetwork network = new PeerNetwork();
  private final AdminRpcClient admin;

  private NodeProcesses(NodeByNodeCluster processes, Map<String, String> environment) {
    this.processes = processes;
    this.environment = environment;
    this.admin = new AdminRpcClient(node -> processes.address(node, Listener.ADMIN), "");
  }

  /**
   * Starts a cluster and waits until it serves all slots.
   *
   * @param settings additional settings, such as {@code "snapshot.every-entries"}
   * @param relayed whether nodes connect through relays, so that they can be partitioned
   * @param extras the optional capabilities to enable
   */
  public static NodeProcesses start(
      Path directory,
      int nodes,
      Map<String, String> settings,
      boolean relayed,
      Map<String, String> environment,
      Set<Extra> extras) {
    return start(directory, nodes, settings, relayed, Duration.ZERO, environment, extras);
  }

  /** Starts a cluster with a constant round trip between its nodes, which implies relays. */
  public static NodeProcesses start(
      Path directory,
      int nodes,
      Map<String, String> settings,
      boolean relayed,
      Duration roundTrip,
      Map<String, String> environment,
      Set<Extra> extras) {
    Map<String, String> variables = new HashMap<>(environment);
    if (extras.contains(Extra.FAULTY_DISKS)) {
      variables.putAll(FaultyDisk.environment(environment));
    }
    NodeByNodeCluster processes = new NodeByNodeCluster(directory, nodes);
    processes.set(settings);
    processes.setPlainPorts(extras.contains(Extra.PLAIN_PORTS));
    processes.setTimeout(HEALTH_TIMEOUT);
    NodeProcesses cluster = new NodeProcesses(processes, variables);
    try {
      cluster.prepare(extras);
      cluster.network.setRoundTrip(roundTrip);
      if (relayed || roundTrip.isPositive()) {
        for (int node = 0; node <= cluster.spare(); node++) {
          cluster.advertise(node, AdvertisedPorts.unused());
        }
      }
      for (int node = 0; node < nodes; node++) {
        cluster.start(node);
      }
      processes.await(
          "the cluster is healthy",
          () -> cluster.tryStatus().filter(cluster::isHealthy).isPresent());
      return cluster;
    } catch (IOException e) {
      cluster.close();
      throw new AssertionError("cannot configure the cluster", e);
    } catch (RuntimeException | Error e) {
      cluster.close();
      throw e;
    }
  }

  /** Optional capabilities, most of which need host support or an instrumented build. */
  public enum Extra {
    /** The nodes' data is on small disks that can be filled: {@link Cluster#fillDisk}. */
    SMALL_DISKS,
    /** The nodes run a build whose clocks can be set: {@link #setClock}. */
    CLOCKS,
    /** The nodes run a build whose disks can be stalled: {@link Cluster#stallDisk}. */
    STALLED_DISKS,
    /** The nodes' fsyncs can hang, slow down or fail: {@link #faultyDisk}. */
    FAULTY_DISKS,
    /** The nodes run a build whose slot moves can be stopped at each step. */
    FAIL_POINTS,
    /** The nodes run a build that records its fsyncs: {@link #syncRecords}. */
    POWER_LOSS,
    /** The nodes listen for plain clients: {@link #plainClients}. */
    PLAIN_PORTS,
    /** The nodes also accept TLS clients: {@link #newTlsFactory}. */
    TLS_CLIENTS
  }

  private void prepare(Set<Extra> extras) throws IOException {
    if (extras.contains(Extra.TLS_CLIENTS)) {
      NodeCertificate.install(processes);
    }
    for (int node = 0; node <= spare(); node++) {
      Path disk = Files.createDirectories(disk(node));
      processes.node(node).setDataDirectory(dataOf(node));
      if (extras.contains(Extra.SMALL_DISKS)) {
        SmallDisks.mount(disk, DISK_MEBIBYTES);
        mounted.add(disk);
      }
      if (extras.contains(Extra.FAULTY_DISKS)) {
        faultyDisk(node).install();
      }
    }
  }

  /** Returns the control of a node's fsyncs. Requires {@link Extra#FAULTY_DISKS}. */
  public FaultyDisk faultyDisk(int node) {
    return new FaultyDisk(home(node));
  }

  @Override
  public void setClock(int node, Duration ahead) {
    try {
      Path fresh = home(node).resolve("clock.new");
      Files.writeString(fresh, Long.toString(ahead.toMillis()), StandardCharsets.UTF_8);
      Files.move(fresh, clock(node), StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      throw new AssertionError("the clock of " + Cluster.nameOf(node) + " cannot be set", e);
    }
  }

  private Path clock(int node) {
    return home(node).resolve("clock");
  }

  @Override
  public void stallDisk(int node) {
    try {
      Files.createFile(diskStallFile(node));
    } catch (IOException e) {
      throw new AssertionError("the disk of " + Cluster.nameOf(node) + " cannot be stalled", e);
    }
  }

  @Override
  public void unstallDisk(int node) {
    try {
      Files.deleteIfExists(diskStallFile(node));
    } catch (IOException e) {
      throw new AssertionError("the disk of " + Cluster.nameOf(node) + " cannot be unstalled", e);
    }
  }

  private Path diskStallFile(int node) {
    return home(node).resolve("held-disk");
  }

  @Override
  public void changeAddresses(List<Integer> moving, boolean swap) {
    List<AdvertisedPorts> old = moving.stream().map(this::advertisedPorts).toList();
    for (AdvertisedPorts each : old) {
      network.stopRelay(each.raft());
      network.stopRelay(each.peer());
      network.stopRelay(each.admin());
    }
    boolean rotate = swap && moving.size() > 1;
    try {
      for (int i = 0; i < moving.size(); i++) {
        advertise(moving.get(i), rotate ? old.get((i + 1) % old.size()) : AdvertisedPorts.unused());
      }
    } catch (IOException e) {
      throw new AssertionError("cannot change node addresses", e);
    }
  }

  /** The ports at which other nodes reach a node. */
  private record AdvertisedPorts(int raft, int peer, int admin) {
    /** Reserved ports, because a move releases them and may bind them again for another node. */
    static AdvertisedPorts unused() {
      return new AdvertisedPorts(TestPorts.one(), TestPorts.one(), TestPorts.one());
    }
  }

  private AdvertisedPorts advertisedPorts(int node) {
    ChildNode child = processes.node(node);
    return new AdvertisedPorts(
        child.advertisedPort(Listener.RAFT),
        child.advertisedPort(Listener.PEER),
        child.advertisedPort(Listener.ADMIN));
  }

  /** Starts relays at these ports. */
  private void advertise(int node, AdvertisedPorts at) throws IOException {
    relay(node, Listener.RAFT, NodeNetwork.Port.RAFT, at.raft());
    relay(node, Listener.PEER, NodeNetwork.Port.PEER, at.peer());
    relay(node, Listener.ADMIN, NodeNetwork.Port.ADMIN, at.admin());
  }

  private void relay(int node, Listener listener, NodeNetwork.Port kind, int at)
      throws IOException {
    int port = network.relay(node, kind, processes.port(node, listener), at);
    processes.node(node).advertise(listener, port);
  }

  @Override
  public int nodes() {
    return processes.nodes();
  }

  /**
   * Returns the number of an extra node that is configured but is not a member and is not started.
   */
  public int spare() {
    return processes.nodes();
  }

  /** Returns a node's advertised admin endpoint. */
  public Endpoint advertisedAdmin(int node) {
    return Endpoint.newBuilder()
        .setHost("127.0.0.1")
        .setPort(advertisedPorts(node).admin())
        .build();
  }

  /** Returns the client address of a node, which may be the spare. */
  public InetSocketAddress client(int node) {
    return InetSocketAddress.createUnresolved("127.0.0.1", processes.port(node, Listener.CLIENT));
  }

  /** Returns the address of a node's health endpoints. */
  public InetSocketAddress http(int node) {
    return new InetSocketAddress(
        InetAddress.getLoopbackAddress(), processes.port(node, Listener.HTTP));
  }

  /**
   * Returns a factory of TLS clients without cached sessions. Requires {@link Extra#TLS_CLIENTS}.
   */
  public SSLSocketFactory newTlsFactory() {
    return NodeCertificate.newClientFactory(processes);
  }

  /**
   * Returns the directory where a build with {@link Extra#POWER_LOSS} records how far a node's logs
   * are fsynced.
   */
  public Path syncRecords(int node) {
    return home(node).resolve("synced");
  }

  /** Returns the file that stalls fsyncs on all nodes of a build with {@link Extra#POWER_LOSS}. */
  public Path powerSwitch() {
    return processes.directory().resolve("power-loss");
  }

  @Override
  public Path home(int node) {
    return processes.home(node);
  }

  @Override
  public String log(int node) {
    return processes.log(node);
  }

  @Override
  public List<InetSocketAddress> clients() {
    return IntStream.range(0, nodes()).mapToObj(this::client).toList();
  }

  @Override
  public List<InetSocketAddress> plainClients() {
    if (!processes.hasPlainPorts()) {
      return Cluster.super.plainClients();
    }
    return processes.ports(Listener.PLAIN).stream()
        .map(port -> InetSocketAddress.createUnresolved("127.0.0.1", port))
        .toList();
  }

  @Override
  public PeerNetwork network() {
    return network;
  }

  @Override
  public void start(int node) {
    start(node, environment);
  }

  /** Starts a node with another environment, such as that of another release. */
  public void start(int node, Map<String, String> nodeEnvironment) {
    Map<String, String> all = new HashMap<>(nodeEnvironment);
    all.put(SYNC_RECORDS, syncRecords(node).toString());
    all.put(POWER_SWITCH, powerSwitch().toString());
    all.put(CLOCK, clock(node).toString());
    all.put(STALLED_DISK, diskStallFile(node).toString());
    processes.node(node).start(all);
    network.setPid(node, processes.node(node).process().pid());
  }

  /** Returns the JVM of a node's latest start. */
  public ProcessHandle process(int node) {
    return processes.node(node).process().toHandle();
  }

  @Override
  public boolean isRunning(int node) {
    return processes.node(node).isRunning();
  }

  @Override
  public Optional<Integer> exitCode(int node) {
    return processes.node(node).exitCode();
  }

  @Override
  public void kill(int node) {
    processes.node(node).kill();
  }

  /** Sends SIGKILL to all nodes before it waits for any. */
  public void killAll() {
    processes.killAll();
  }

  @Override
  public Supplier<Optional<Integer>> terminate(int node) {
    IntSupplier exitCode = processes.node(node).terminate();
    return () -> Optional.of(exitCode.getAsInt());
  }

  /** SIGSTOP. */
  @Override
  public void pause(int node) {
    processes.node(node).signal("STOP");
  }

  /** SIGCONT. */
  @Override
  public void resume(int node) {
    processes.node(node).signal("CONT");
  }

  @Override
  public String lastFailure() {
    return admin.lastFailure();
  }

  @Override
  public <T> Optional<T> tryCall(Duration timeout, Function<AdminBlockingStub, T> call) {
    return admin.tryCall(
        IntStream.rangeClosed(0, spare()).filter(this::isRunning).toArray(), timeout, call);
  }

  @Override
  public <T> Optional<T> tryCall(
      List<Integer> among, Duration timeout, Function<AdminBlockingStub, T> call) {
    return admin.tryCall(among.stream().mapToInt(node -> node).toArray(), timeout, call);
  }

  @Override
  public <T> Optional<T> tryNodeCall(
      int node, Duration timeout, Function<NodeLinkBlockingStub, T> call) {
    return admin.tryNodeCall(node, timeout, call);
  }

  @Override
  public void clearFaults(int node) {
    resume(node);
    freeDisk(node);
    unstallDisk(node);
    faultyDisk(node).heal();
  }

  @Override
  public void close() {
    admin.close();
    processes.close();
    network.close();
    mounted.forEach(SmallDisks::unmount);
  }
}
