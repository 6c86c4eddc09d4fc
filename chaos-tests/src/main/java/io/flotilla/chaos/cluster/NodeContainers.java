package io.flotilla.chaos.cluster;

import com.github.dockerjava.api.command.InspectContainerResponse;
import com.github.dockerjava.api.command.WaitContainerResultCallback;
import com.github.dockerjava.api.exception.DockerClientException;
import com.github.dockerjava.api.exception.DockerException;
import com.github.dockerjava.api.model.AccessMode;
import com.github.dockerjava.api.model.Bind;
import com.github.dockerjava.api.model.Capability;
import com.github.dockerjava.api.model.HealthCheck;
import com.github.dockerjava.api.model.Volume;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.nodes.NodeLinkGrpc.NodeLinkBlockingStub;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.lifecycle.Startables;

/**
 * Runs nodes in containers of the production image, on a private network.
 *
 * <pre>
 *   harness ── bridge ──┬── pod of n1: eth0, an address, a firewall     lives for the whole run
 *                       │     └─ n1: the node, in the pod's network     killed, paused, restarted
 *                       └── pod of n2 …
 * </pre>
 *
 * <p>A pod is a container that only owns a network namespace. A restarted node therefore keeps its
 * address and any network faults, and the node image needs neither iptables nor privileges. The
 * data is on the host's disk, where the log checker reads it and the {@code corrupt} fault damages
 * it.
 */
public final class NodeContainers implements Cluster {
  private static final System.Logger logger = System.getLogger(NodeContainers.class.getName());

  private static final int CLIENT_PORT = 6379;
  static final int RAFT_PORT = 16379;
  static final int PEER_PORT = 26379;
  private static final int ADMIN_PORT = 36379;
  private static final int HTTP_PORT = 46379;

  /** The image's user. */
  private static final int USER = 10_001;

  private static final int ROOT = 0;
  private static final String CONFIGURATION = "/etc/flotilla";
  private static final String STATE = "/var/lib/flotilla";
  private static final long MEMORY_BYTES = 2L << 30;
  private static final int DISK_MEBIBYTES = 512;

  private static final long CPU_PERIOD_MICROS = 100_000;
  private static final long THROTTLED_QUOTA_MICROS = CPU_PERIOD_MICROS / 10;
  private static final long UNLIMITED_QUOTA = -1;

  private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(60);

  private final Path directory;
  private final int nodes;
  private final String token = Long.toHexString(ThreadLocalRandom.current().nextLong());
  private final ContainerEngine engine;
  private final ContainerEngine.Subnet subnet;
  private final ContainerNetwork network;
  private final List<GenericContainer<?>> containers = new ArrayList<>();
  private final Set<Path> mounted = new LinkedHashSet<>();
  private final AdminRpcClient admin;

  private NodeContainers(
      Path directory,
      int nodes,
      ContainerEngine engine,
      ContainerEngine.Subnet subnet,
      List<GenericContainer<?>> pods) {
    this.directory = directory;
    this.nodes = nodes;
    this.engine = engine;
    this.subnet = subnet;
    this.network = new ContainerNetwork(engine, subnet, pods);
    this.admin = new AdminRpcClient(node -> subnet.node(node) + ":" + ADMIN_PORT, token);
  }

  /**
   * Starts a cluster and waits until it serves all slots.
   *
   * @param directory an empty directory that the engine can mount
   * @param settings additional settings, such as {@code "snapshot.every-entries"}
   * @param environment additional environment variables for the nodes
   * @param smallDisks whether the nodes' disks can be filled, which requires root
   */
  public static NodeContainers start(
      Path directory,
      int nodes,
      Map<String, String> settings,
      Map<String, String> environment,
      boolean smallDisks) {
    ContainerEngine.Images images = ContainerEngine.images();
    ContainerEngine engine =
        new ContainerEngine(
            "flotilla-chaos-" + Long.toHexString(ThreadLocalRandom.current().nextLong()));
    try {
      ContainerEngine.Subnet subnet = engine.createNetwork();
      List<GenericContainer<?>> pods =
          IntStream.range(0, nodes)
              .<GenericContainer<?>>mapToObj(n -> pod(engine, images, subnet, n))
              .toList();
      NodeContainers cluster = new NodeContainers(directory, nodes, engine, subnet, pods);
      try {
        for (int node = 0; node < nodes; node++) {
          cluster.prepare(node, settings, smallDisks);
          cluster.containers.add(cluster.define(node, images.node(), pods.get(node), environment));
        }
        Startables.deepStart(cluster.containers).join();
        cluster.awaitHealthy();
        return cluster;
      } catch (IOException e) {
        cluster.close();
        throw new AssertionError("cannot configure the cluster", e);
      } catch (RuntimeException | Error e) {
        cluster.close();
        throw e;
      }
    } catch (RuntimeException | Error e) {
      engine.removeAll();
      throw e;
    }
  }

  private static GenericContainer<?> pod(
      ContainerEngine engine,
      ContainerEngine.Images images,
      ContainerEngine.Subnet subnet,
      int node) {
    GenericContainer<?> pod =
        engine
            .container(images.pod(), "pod-" + Cluster.nameOf(node), subnet, node)
            .withCommand("infinity")
            .withCreateContainerCmdModifier(command -> {
              command.withEntrypoint("sleep").withHostName(Cluster.nameOf(node));
              Objects.requireNonNull(command.getHostConfig()).withCapAdd(Capability.NET_ADMIN);
            });
    pod.start();
    return pod;
  }

  private void prepare(int node, Map<String, String> settings, boolean smallDisks)
      throws IOException {
    Path disk = Files.createDirectories(disk(node));
    if (smallDisks) {
      SmallDisks.mount(disk, DISK_MEBIBYTES);
      mounted.add(disk);
    }
    if (owner() == ROOT) {
      Files.setAttribute(disk, "unix:uid", USER);
      Files.setAttribute(disk, "unix:gid", USER);
    }
    String members =
        IntStream.range(0, nodes)
            .mapToObj(n -> Cluster.nameOf(n) + "=" + subnet.node(n) + ":" + ADMIN_PORT)
            .collect(Collectors.joining(", "));
    String address = subnet.node(node);
    StringBuilder yaml =
        new StringBuilder(
            """
            node:
              name: '%s'
              directory: '%s/data'
            listen:
              client: 0.0.0.0:%d
              raft: 0.0.0.0:%d
              peer: 0.0.0.0:%d
              admin: 0.0.0.0:%d
              http: 127.0.0.1:%d
            advertise:
              client: %s:%d
              raft: %s:%d
              peer: %s:%d
              admin: %s:%d
            admin.token-file: %s/token
            client.protected-mode: false
            cluster.members: [%s]
            """
                .formatted(
                    Cluster.nameOf(node),
                    STATE,
                    CLIENT_PORT,
                    RAFT_PORT,
                    PEER_PORT,
                    ADMIN_PORT,
                    HTTP_PORT,
                    address,
                    CLIENT_PORT,
                    address,
                    RAFT_PORT,
                    address,
                    PEER_PORT,
                    address,
                    ADMIN_PORT,
                    CONFIGURATION,
                    members));
    settings.forEach((key, value) -> yaml.append(key).append(": ").append(value).append('\n'));
    Path configuration = Files.createDirectories(home(node).resolve("configuration"));
    Files.writeString(configuration.resolve("node.yaml"), yaml, StandardCharsets.UTF_8);
    Files.writeString(configuration.resolve("token"), token + "\n", StandardCharsets.UTF_8);
  }

  /** Returns the owner of the run's directory, which is the current user. */
  private int owner() throws IOException {
    return (Integer) Files.getAttribute(directory, "unix:uid");
  }

  private GenericContainer<?> define(
      int node, String image, GenericContainer<?> pod, Map<String, String> environment)
      throws IOException {
    GenericContainer<?> container =
        engine
            .container(image, Cluster.nameOf(node))
            .withEnv(environment)
            .withNetworkMode("container:" + pod.getContainerId())
            .withCreateContainerCmdModifier(command -> {
              command.withHealthcheck(new HealthCheck().withTest(List.of("NONE")));
              Objects.requireNonNull(command.getHostConfig()).withMemory(MEMORY_BYTES);
            });
    ContainerEngine.mount(
        container,
        new Bind(
            home(node).resolve("configuration").toString(),
            new Volume(CONFIGURATION),
            AccessMode.ro),
        new Bind(disk(node).toString(), new Volume(STATE)));
    if (owner() != ROOT) {
      String user = owner() + ":" + Files.getAttribute(directory, "unix:gid");
      container.withCreateContainerCmdModifier(command -> command.withUser(user));
    }
    return container;
  }

  private String idOf(int node) {
    return containers.get(node).getContainerId();
  }

  @Override
  public Path home(int node) {
    return directory.toAbsolutePath().resolve(Cluster.nameOf(node));
  }

  @Override
  public int nodes() {
    return nodes;
  }

  @Override
  public List<InetSocketAddress> clients() {
    return IntStream.range(0, nodes)
        .mapToObj(n -> InetSocketAddress.createUnresolved(subnet.node(n), CLIENT_PORT))
        .toList();
  }

  @Override
  public String log(int node) {
    return containers.get(node).getLogs();
  }

  @Override
  public ContainerNetwork network() {
    return network;
  }

  private InspectContainerResponse.ContainerState state(int node) {
    return containers.get(node).getCurrentContainerInfo().getState();
  }

  @Override
  public void start(int node) {
    engine.client().startContainerCmd(idOf(node)).exec();
  }

  @Override
  public boolean isRunning(int node) {
    return Boolean.TRUE.equals(state(node).getRunning());
  }

  @Override
  public Optional<Integer> exitCode(int node) {
    var state = state(node);
    return Boolean.TRUE.equals(state.getRunning())
        ? Optional.empty()
        : Optional.ofNullable(state.getExitCodeLong()).map(Math::toIntExact);
  }

  @Override
  public void kill(int node) {
    resume(node);
    signal(node, "SIGKILL");
    awaitExit(node);
  }

  @Override
  public Supplier<Optional<Integer>> terminate(int node) {
    resume(node);
    String started = state(node).getStartedAt();
    signal(node, "SIGTERM");
    return () ->
        Objects.equals(started, state(node).getStartedAt())
            ? Optional.of(awaitExit(node))
            : Optional.empty();
  }

  private void signal(int node, String signal) {
    try {
      engine.client().killContainerCmd(idOf(node)).withSignal(signal).exec();
    } catch (DockerException e) {
      if (isRunning(node)) {
        throw e;
      }
      logger.log(System.Logger.Level.DEBUG, "container has already exited", e);
    }
  }

  private int awaitExit(int node) {
    try {
      return engine
          .client()
          .waitContainerCmd(idOf(node))
          .exec(new WaitContainerResultCallback())
          .awaitStatusCode(EXIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    } catch (DockerClientException e) {
      throw new AssertionError(Cluster.nameOf(node) + " did not exit", e);
    }
  }

  /** Uses the cgroup freezer, so no process in the container gets CPU time. */
  @Override
  public void pause(int node) {
    try {
      engine.client().pauseContainerCmd(idOf(node)).exec();
    } catch (DockerException e) {
      // It has exited or is already paused.
      logger.log(System.Logger.Level.DEBUG, Cluster.nameOf(node) + " cannot be paused", e);
    }
  }

  @Override
  public void resume(int node) {
    if (Boolean.TRUE.equals(state(node).getPaused())) {
      engine.client().unpauseContainerCmd(idOf(node)).exec();
    }
  }

  /** Limits a node to 10% of one CPU. */
  public void throttleCpu(int node) {
    setCpuQuota(node, THROTTLED_QUOTA_MICROS);
  }

  /** Removes a node's CPU limit. */
  public void unthrottleCpu(int node) {
    setCpuQuota(node, UNLIMITED_QUOTA);
  }

  private void setCpuQuota(int node, long quota) {
    engine
        .client()
        .updateContainerCmd(idOf(node))
        .withCpuPeriod(CPU_PERIOD_MICROS)
        .withCpuQuota(quota)
        .exec();
  }

  @Override
  public void clearFaults(int node) {
    resume(node);
    unthrottleCpu(node);
    freeDisk(node);
  }

  @Override
  public String lastFailure() {
    return admin.lastFailure();
  }

  @Override
  public <T> Optional<T> tryCall(Duration timeout, Function<AdminBlockingStub, T> call) {
    return admin.tryCall(
        IntStream.range(0, nodes).filter(this::isRunning).toArray(), timeout, call);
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

  /** Saves the nodes' logs next to their data, and removes everything else. */
  @Override
  public void close() {
    admin.close();
    for (int node = 0; node < containers.size(); node++) {
      try {
        Files.writeString(home(node).resolve("node.log"), log(node), StandardCharsets.UTF_8);
      } catch (IOException | RuntimeException e) {
        logger.log(
            System.Logger.Level.WARNING, "cannot save the log of " + Cluster.nameOf(node), e);
      }
    }
    engine.removeAll();
    mounted.forEach(SmallDisks::unmount);
    mounted.clear();
  }
}
