package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.local.ClusterFiles;
import io.flotilla.cli.local.LocalCluster;
import io.flotilla.cli.local.LocalClusterPlan;
import io.flotilla.cli.local.LocalToken;
import io.flotilla.cli.local.NodePlan;
import io.flotilla.cli.local.NodeProcess;
import io.flotilla.cli.local.PlainUrls;
import io.flotilla.cli.local.Ports;
import io.flotilla.cli.local.Readiness;
import io.flotilla.cli.output.OutputOptions;
import io.flotilla.cli.output.StepViews;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.GetConfigRequest;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.text.ProtocolMessage;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Starts a cluster of separate node processes on this host and returns when it is ready.
 *
 * <p>The first run writes the plan and one configuration per node; the nodes then form the cluster
 * themselves, and the command removes their member lists. Later runs read the plan and start any
 * stopped nodes. The command keeps no state of its own, so it can be rerun after being killed
 * partway.
 */
@Command(
    name = "up",
    description = {
      "Start a local cluster and wait until all slots are served.",
      "Run it again to start stopped nodes with their existing data, or with a larger"
          + " --nodes to add nodes.",
      "Node i (from 0) listens on P+i for clients, P+100+i for Raft, P+200+i for"
          + " peers, P+300+i for admin and P+400+i for HTTP. With --plain, it also listens"
          + " on P+500+i for plain clients and P+600+i for Sentinel clients."
    })
public final class UpCommand implements Callable<Integer> {
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(60);

  /** Short enough not to delay startup, long enough to leave the CPU to the nodes. */
  private static final Duration POLL = Duration.ofMillis(50);

  /** A status that takes long competes with the starting nodes, so the next one is delayed. */
  private static final int PAUSE_PER_POLL_TIME = 4;

  private static final Duration MAX_POLL = Duration.ofMillis(500);

  /**
   * How long to wait for leaders to balance once the cluster is serving. They normally move within
   * a second or two, and one that cannot, because a node has exited, must not block the command.
   */
  private static final Duration LEADER_BALANCE_TIMEOUT = Duration.ofSeconds(5);

  /**
   * How long a node may remain outside a serving cluster. This happens briefly while the cluster is
   * forming.
   */
  private static final Duration UNJOINED_TIMEOUT = Duration.ofSeconds(5);

  /** How long a node may take to stop when it is restarted; well above its own drain timeouts. */
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(30);

  private static final int TAIL_LINES = 15;

  /** A node that is retired or crashes at startup logs that within this many final lines. */
  private static final int LAST_START_LINES = 200;

  private final CliContext context;

  @Option(
      names = "--nodes",
      paramLabel = "N",
      description = "Number of nodes. Default: " + LocalClusterPlan.DEFAULT_NODES + ".")
  private @Nullable Integer nodes;

  @Option(
      names = "--shards",
      paramLabel = "M",
      description = "Number of shards. Default: one per node, or one with --plain.")
  private @Nullable Integer shards;

  @Option(
      names = "--replicas",
      paramLabel = "R",
      description = "Replicas per shard. Default: 3, or the number of nodes if fewer.")
  private @Nullable Integer replicas;

  @Option(
      names = "--port",
      paramLabel = "P",
      description =
          "Client port of the first node. Default: " + LocalClusterPlan.DEFAULT_PORT + ".")
  private @Nullable Integer port;

  @Option(
      names = "--plain",
      description =
          "Give every node a port that behaves like one standalone Redis, and a Sentinel port. In an"
              + " existing cluster, running nodes are restarted one at a time. Later runs keep the ports.")
  private boolean plain;

  @Option(
      names = "--local-reads",
      description =
          "Serve linearizable reads at every node without a round trip. This assumes that no node's clocks stop while"
              + " others run, as in a paused virtual machine. It sets flotilla-local-reads to replicas.")
  private boolean localReads;

  @Option(
      names = "--dir",
      paramLabel = "DIR",
      description = "Directory of the local cluster. Default: FLOTILLA_DIR, or .flotilla.")
  private @Nullable String directory;

  @Option(
      names = "--set",
      paramLabel = "NAME=VALUE",
      description =
          "Add a setting to every node's configuration, for example"
              + " write.linger-micros=300. Repeatable. Only valid when creating a cluster.")
  private List<String> settings = new ArrayList<>();

  @Option(
      names = "--token",
      paramLabel = "TOKEN",
      description = "Admin token. Default: the nodes' own, which this command creates.")
  private @Nullable String token;

  @Option(
      names = "--cacert",
      paramLabel = "FILE",
      description =
          "PEM file with the CA certificates that verify the nodes. Default: their tls.ca-file,"
              + " if tls.nodes is required.")
  private String caFile = "";

  @Option(
      names = "--timeout",
      paramLabel = "TIME",
      description =
          "How long to wait for the cluster to become ready. Default: 60s without progress.")
  private @Nullable Duration timeout;

  @Mixin private OutputOptions output = new OutputOptions();

  private ClusterStatus lastStatus = ClusterStatus.getDefaultInstance();

  public UpCommand(CliContext context) {
    this.context = context;
  }

  /** A node, its process, and whether this command started it. */
  private record Running(NodePlan node, ProcessHandle process, boolean started) {}

  @Override
  public Integer call() throws InterruptedException {
    long startNanos = System.nanoTime();
    Path launcher = NodeProcess.launcher(context);
    LocalCluster cluster = LocalCluster.at(LocalCluster.directory(context, directory));
    try (LocalCluster.Lock lock = cluster.lock()) {
      LocalClusterPlan saved = cluster.read();
      boolean fresh = saved == null;
      if (fresh && !files().nodes().isEmpty()) {
        throw new CliException(
            ExitCode.USAGE,
            "other-plan",
            cluster.directory() + " belongs to `flotilla prepare`. Choose another --dir.");
      }
      LocalClusterPlan plan = saved == null ? newPlan() : checkNoConflicts(saved, cluster);
      if (plain && !plan.hasPlainPorts()) {
        plan = addPlainPorts(cluster, plan);
      }
      List<Running> running = startMissing(launcher, cluster, plan, fresh);
      List<Running> exited = new ArrayList<>(awaitServing(cluster, running, fresh));
      cluster.removeMembers(plan.nodes());
      if (running.removeAll(exited.stream().filter(r -> wasRemoved(cluster, r.node)).toList())) {
        exited.retainAll(running);
        plan =
            new LocalClusterPlan(
                running.stream().map(Running::node).toList(), plan.shards(), plan.replicas());
        cluster.change(plan, List.of());
      }
      // A token would cut off a member that this command does not run.
      boolean runsAll = exited.isEmpty() && lastStatus.getNodesCount() <= running.size();
      if (runsAll && tokenOf(cluster).beginAdding()) {
        exited = addToken(launcher, cluster, running);
      }
      for (int i = 0; plain && i < running.size() && exited.isEmpty(); i++) {
        if (!statusOf(running.get(i).node).hasSentinel()) {
          running.set(i, restart(launcher, cluster, running.get(i), context.environment()));
          exited = awaitServing(cluster, running, false);
        }
      }
      if (nodes != null && nodes > running.size() && exited.isEmpty()) {
        plan = grown(cluster, plan, nodes);
        running.addAll(startMissing(launcher, cluster, plan, false).subList(running.size(), nodes));
        exited = awaitServing(cluster, running, false);
      }
      if (localReads) {
        enableLocalReads(plan);
      }
      long tookMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
      report(cluster, plan, running, exited, tookMillis);
      if (fresh) {
        ShardCountWarning.print(context, lastStatus.getNodesList(), plan.shards());
      }
      if (!exited.isEmpty()) {
        throw exitedEarly(cluster, exited, "The remaining nodes are serving.");
      }
      assert lock.channel().isOpen();
    }
    return ExitCode.OK.number();
  }

  private void enableLocalReads(LocalClusterPlan plan) {
    SetConfigRequest request =
        SetConfigRequest.newBuilder().setName("flotilla-local-reads").setValue("replicas").build();
    try (AdminSession session = open(plan.nodes(), TopologyCommand.TIMEOUT)) {
      session.change(s -> s.setConfig(request));
    }
  }

  private List<Running> startMissing(
      Path launcher, LocalCluster cluster, LocalClusterPlan plan, boolean fresh)
      throws InterruptedException {
    Map<NodePlan, ProcessHandle> found = new LinkedHashMap<>();
    for (NodePlan node : plan.nodes()) {
      ProcessHandle process =
          NodeProcess.find(cluster.pidFileOf(node), cluster.configurationOf(node));
      if (process != null) {
        found.put(node, process);
      }
    }
    List<NodePlan> missing = plan.nodes().stream().filter(n -> !found.containsKey(n)).toList();
    requireFreePorts(missing, plan, fresh);
    if (fresh) {
      cluster.create(plan, settings);
    } else if (found.isEmpty()) {
      cluster.prepareStart(plan);
    }
    tokenOf(cluster).prepareStart(fresh);
    List<Running> running = new ArrayList<>();
    for (NodePlan node : plan.nodes()) {
      ProcessHandle process = found.get(node);
      running.add(
          process == null
              ? new Running(
                  node, start(launcher, cluster, node, tokenOf(cluster).startEnvironment()), true)
              : new Running(node, process, false));
    }
    return running;
  }

  private LocalToken tokenOf(LocalCluster cluster) {
    return new LocalToken(cluster, context.environment());
  }

  /** Restarts each node so that it has the token, and again so that it requires it. */
  private List<Running> addToken(Path launcher, LocalCluster cluster, List<Running> running)
      throws InterruptedException {
    context.err().println("The cluster has no admin token. Restarting each node twice to add one.");
    context.err().flush();
    for (Map<String, String> environment :
        List.of(tokenOf(cluster).startEnvironment(), context.environment())) {
      for (int i = 0; i < running.size(); i++) {
        running.set(i, restart(launcher, cluster, running.get(i), environment));
        List<Running> exited = awaitServing(cluster, running, false);
        if (!exited.isEmpty()) {
          return exited;
        }
      }
    }
    tokenOf(cluster).finishAdding();
    return List.of();
  }

  /** Adds the ports of {@code --plain} to the files of an existing cluster. */
  private static LocalClusterPlan addPlainPorts(LocalCluster cluster, LocalClusterPlan existing) {
    LocalClusterPlan plan;
    try {
      plan = existing.withPlainPorts();
    } catch (IllegalArgumentException e) {
      throw new CliException(ExitCode.USAGE, "bad-plan", e.getMessage() + ".", e);
    }
    rejectTakenPorts(Ports.plainPortsInUse(plan.nodes()), "Stop that process, or omit --plain.");
    cluster.addPlainPorts(plan);
    return plan;
  }

  /** Stops a node gracefully and starts it again, so that it reads its configuration. */
  private Running restart(
      Path launcher, LocalCluster cluster, Running old, Map<String, String> environment)
      throws InterruptedException {
    old.process.destroy();
    long deadline = System.nanoTime() + STOP_TIMEOUT.toNanos();
    while (NodeProcess.isRunning(old.process, cluster.configurationOf(old.node))) {
      if (System.nanoTime() - deadline > 0) {
        throw new CliException(
            ExitCode.LOCAL_FAILURE,
            "not-stopped",
            old.node.name()
                + " did not stop for its restart. See "
                + cluster.logOf(old.node)
                + ", then run this command again.");
      }
      TimeUnit.NANOSECONDS.sleep(POLL.toNanos());
    }
    rejectTakenPorts(
        Ports.inUseAfterWait(List.of(old.node)), "Stop that process, then run this command again.");
    return new Running(old.node, start(launcher, cluster, old.node, environment), true);
  }

  /** Returns the node's last known status, which is empty if it is not a member. */
  private NodeStatus statusOf(NodePlan node) {
    return lastStatus.getNodesList().stream()
        .filter(each -> each.getName().equals(node.name()))
        .findAny()
        .orElse(NodeStatus.getDefaultInstance());
  }

  private boolean isMember(NodePlan node) {
    return lastStatus.getNodesList().stream().anyMatch(each -> each.getName().equals(node.name()));
  }

  private boolean wasRemoved(LocalCluster cluster, NodePlan node) {
    return !isMember(node)
        && ProtocolMessage.ID_RETIRED.isIn(NodeProcess.tail(cluster.logOf(node), LAST_START_LINES));
  }

  private LocalClusterPlan grown(LocalCluster cluster, LocalClusterPlan plan, int count)
      throws InterruptedException {
    try {
      if (lastStatus.getFeatureLevel() < 2) {
        throw new IllegalArgumentException(
            "Cannot add nodes at this feature level. Run `flotilla upgrade finalize` first");
      }
      LocalClusterPlan grown =
          plan.grownTo(count, node -> Files.exists(cluster.dataOf(node)) || isMember(node));
      List<NodePlan> added = grown.nodes().subList(plan.nodes().size(), count);
      requireFreePorts(added, grown, false);
      cluster.change(grown, added);
      return grown;
    } catch (IllegalArgumentException e) {
      throw new CliException(ExitCode.USAGE, "bad-plan", e.getMessage() + ".", e);
    }
  }

  private AdminSession open(List<NodePlan> targets, Duration callTimeout) {
    ClusterFiles files = files();
    return AdminSession.open(
        targets.stream().map(NodePlan::adminEndpoint).toList(),
        ConnectionOptions.token(context, token, files, true),
        callTimeout,
        ConnectionOptions.channels(context, caFile, files));
  }

  private ClusterFiles files() {
    return ClusterFiles.inDirectory(LocalCluster.directory(context, directory));
  }

  /**
   * Adds the nodes that are not yet members, once all of them are waiting to join. Returns whether
   * it added any.
   */
  private boolean maybeAdd(List<Running> alive, List<String> unjoined) throws InterruptedException {
    List<NodePlan> all = alive.stream().map(Running::node).toList();
    List<NodePlan> nonMembers = all.stream().filter(node -> !isMember(node)).toList();
    if (nonMembers.isEmpty()
        || !nonMembers.stream().map(NodePlan::name).toList().equals(unjoined)) {
      return false;
    }
    ReshapeRequest.Builder request = ReshapeRequest.newBuilder();
    nonMembers.forEach(
        node -> request.getAddNodesBuilder().addAdmins(node.adminEndpoint().toEndpoint()));
    try (OperationWatcher watcher =
        new OperationWatcher(
            context,
            () -> open(all.stream().filter(this::isMember).toList(), TopologyCommand.TIMEOUT))) {
      OperationStatus end =
          watcher.awaitEnd(watcher.session().change(s -> s.reshape(request.build())));
      if (end.getState() != OperationState.OPERATION_STATE_DONE) {
        throw new CliException(
            ExitCode.PARTIALLY_APPLIED, "not-grown", StepViews.summary(end).strip());
      }
    }
    return true;
  }

  private LocalClusterPlan newPlan() {
    try {
      LocalClusterPlan plan =
          LocalClusterPlan.of(
              nodes == null ? LocalClusterPlan.DEFAULT_NODES : nodes,
              shards != null ? shards : plain ? 1 : 0,
              replicas == null ? 0 : replicas,
              port == null ? LocalClusterPlan.DEFAULT_PORT : port);
      // Validate --set before anything is written.
      plan.configurationOf(plan.nodes().getFirst(), Path.of("data"), settings);
      return plain ? plan.withPlainPorts() : plan;
    } catch (IllegalArgumentException e) {
      throw new CliException(ExitCode.USAGE, "bad-plan", e.getMessage() + ".", e);
    }
  }

  /** Returns the existing plan, or fails if an option conflicts with it. */
  private LocalClusterPlan checkNoConflicts(LocalClusterPlan existing, LocalCluster cluster) {
    List<String> conflicts = new ArrayList<>();
    if (nodes != null
        && nodes < existing.nodes().stream().filter(node -> !wasRemoved(cluster, node)).count()) {
      conflicts.add(
          "it has --nodes "
              + existing.nodes().size()
              + ", not "
              + nodes
              + " (use `flotilla node remove` to remove a node)");
    }
    addIfConflicting(conflicts, "--shards", shards, existing.shards());
    addIfConflicting(conflicts, "--replicas", replicas, existing.replicas());
    addIfConflicting(conflicts, "--port", port, existing.port());
    if (!settings.isEmpty()) {
      conflicts.add("--set only applies to a new cluster (edit the node.yaml files instead)");
    }
    if (!conflicts.isEmpty()) {
      throw new CliException(
          ExitCode.USAGE,
          "other-plan",
          "A cluster already exists in "
              + cluster.directory()
              + ": "
              + String.join("; ", conflicts)
              + ". Omit these options to start it unchanged, or choose another --dir.");
    }
    return existing;
  }

  private static void addIfConflicting(
      List<String> conflicts, String option, @Nullable Integer wanted, int existing) {
    if (wanted != null && wanted != existing) {
      conflicts.add("it has " + option + " " + existing + ", not " + wanted);
    }
  }

  private static void requireFreePorts(List<NodePlan> nodes, LocalClusterPlan plan, boolean fresh)
      throws InterruptedException {
    // An existing cluster's own nodes may still be exiting.
    rejectTakenPorts(
        fresh ? Ports.inUse(nodes) : Ports.inUseAfterWait(nodes),
        fresh
            ? "Choose a different base port with --port (currently " + plan.port() + ")."
            : "Stop that process; this cluster's ports are recorded in its data directory.");
  }

  private static void rejectTakenPorts(List<String> taken, String remedy) {
    if (!taken.isEmpty()) {
      throw new CliException(
          ExitCode.LOCAL_FAILURE,
          "port-in-use",
          "Already in use by another process: " + String.join(", ", taken) + ". " + remedy);
    }
  }

  private static ProcessHandle start(
      Path launcher, LocalCluster cluster, NodePlan node, Map<String, String> environment) {
    return NodeProcess.start(
            launcher,
            cluster.configurationOf(node),
            cluster.logOf(node),
            cluster.pidFileOf(node),
            environment)
        .toHandle();
  }

  /**
   * Waits until the cluster is serving and returns the nodes that exited meanwhile.
   *
   * @throws CliException if the cluster does not become ready
   */
  private List<Running> awaitServing(LocalCluster cluster, List<Running> running, boolean fresh)
      throws InterruptedException {
    long deadline = System.nanoTime() + (timeout == null ? DEFAULT_TIMEOUT : timeout).toNanos();
    List<String> problems = List.of("no node has responded yet");
    List<Running> exited = List.of();
    Set<String> positions = new HashSet<>();
    long servingSince = 0;
    long unjoinedSince = 0;
    try (ReadinessProbe probe = new ReadinessProbe(tokenOf(cluster).isBeingAdded())) {
      while (System.nanoTime() < deadline) {
        exited = running.stream().filter(r -> !r.process.isAlive()).toList();
        if (exited.size() == running.size() || (fresh && !exited.isEmpty())) {
          stopStarted(running);
          throw exitedEarly(cluster, exited, fresh ? "The cluster could not be formed." : "");
        }
        List<Running> alive = new ArrayList<>(running);
        alive.removeAll(exited);
        long polledNanos = System.nanoTime();
        problems = probe.problems(alive);
        long pauseNanos = PAUSE_PER_POLL_TIME * (System.nanoTime() - polledNanos);
        if (timeout == null && positions.addAll(Readiness.positions(problems))) {
          deadline = System.nanoTime() + DEFAULT_TIMEOUT.toNanos();
        }
        if (problems.isEmpty()) {
          servingSince = servingSince == 0 ? System.nanoTime() : servingSince;
          if (probe.settled
              || System.nanoTime() - servingSince > LEADER_BALANCE_TIMEOUT.toNanos()) {
            return exited;
          }
        }
        List<String> unjoined = fresh ? List.of() : probe.unjoined;
        long beforeAdding = System.nanoTime();
        if (maybeAdd(alive, unjoined)) {
          deadline += System.nanoTime() - beforeAdding;
          continue;
        }
        unjoined =
            unjoined.stream()
                .filter(name ->
                    lastStatus.getNodesList().stream()
                        .anyMatch(each -> each.getName().equals(name)))
                .toList();
        unjoinedSince =
            unjoined.isEmpty() ? 0 : unjoinedSince == 0 ? System.nanoTime() : unjoinedSince;
        if (unjoinedSince != 0 && System.nanoTime() - unjoinedSince > UNJOINED_TIMEOUT.toNanos()) {
          throw emptyNodes(unjoined);
        }
        TimeUnit.NANOSECONDS.sleep(Math.clamp(pauseNanos, POLL.toNanos(), MAX_POLL.toNanos()));
      }
    }
    if (!exited.isEmpty()) {
      throw exitedEarly(
          cluster, exited, "The remaining nodes are not serving: " + String.join("; ", problems));
    }
    throw new CliException(
        ExitCode.UNREACHABLE,
        "not-serving",
        "Timed out waiting for the nodes to serve all slots: "
            + String.join("; ", problems)
            + ". Check the logs: "
            + running.stream()
                .map(r -> cluster.logOf(r.node).toString())
                .collect(Collectors.joining(", "))
            + ". The nodes are still running; stop them with `flotilla down`.");
  }

  private static CliException emptyNodes(List<String> names) {
    return new CliException(
        ExitCode.DEGRADED,
        "empty-node",
        "All slots are served, but "
            + String.join(", ", names)
            + (names.size() == 1 ? " has" : " have")
            + " an empty data directory. To rebuild under a new node ID, run: "
            + names.stream()
                .map(n -> "flotilla node replace " + n)
                .collect(Collectors.joining("; "))
            + ".");
  }

  /** Polls the cluster's readiness, opening a session once the nodes are listening. */
  private final class ReadinessProbe implements AutoCloseable {
    private static final Duration RPC_TIMEOUT = Duration.ofSeconds(5);

    private final boolean asksFirstNode;
    private @Nullable AdminSession session;

    /**
     * The status when all slots were first served. It gives replay a fixed target, even under load.
     */
    private @Nullable ClusterStatus firstServing;

    /** Whether every shard had its preferred leader at the last poll. */
    private boolean settled;

    /**
     * The nodes that belonged to no cluster at the last poll, while the others served all slots.
     */
    private List<String> unjoined = List.of();

    ReadinessProbe(boolean asksFirstNode) {
      this.asksFirstNode = asksFirstNode;
    }

    List<String> problems(List<Running> alive) {
      List<String> closed =
          session != null
              ? List.of()
              : alive.stream()
                  .filter(r -> !Ports.isOpen(r.node.adminEndpoint()))
                  .map(r -> r.node.name() + " is not listening yet")
                  .toList();
      if (!closed.isEmpty()) {
        return closed;
      }
      try {
        AdminSession open = session;
        if (open == null) {
          // While a token is added, only the nodes that have it reach all others.
          open =
              open(
                  alive.stream()
                      .map(Running::node)
                      .limit(asksFirstNode ? 1 : alive.size())
                      .toList(),
                  RPC_TIMEOUT);
          session = open;
        }
        ClusterStatus status = open.query(s -> s.status(StatusRequest.getDefaultInstance()));
        lastStatus = status;
        settled = Readiness.isSettled(status);
        Set<String> names =
            alive.stream().map(r -> r.node.name()).collect(Collectors.toUnmodifiableSet());
        List<String> problems = Readiness.problems(status, names);
        unjoined =
            !problems.isEmpty() && Readiness.servesAll(status)
                ? alive.stream()
                    .map(Running::node)
                    .filter(this::isUnjoined)
                    .map(NodePlan::name)
                    .toList()
                : List.of();
        if (!problems.isEmpty()) {
          firstServing = null;
          return problems;
        }
        if (firstServing == null) {
          firstServing = status;
        }
        List<String> replaying = Readiness.replaying(status, firstServing, names);
        return replaying.isEmpty() ? closedPlainPorts(alive) : replaying;
      } catch (CliException e) {
        if (e.reason().equals("unauthenticated") || e.reason().equals("bad-cacert")) {
          throw e;
        }
        close();
        return List.of(e.userMessage());
      }
    }

    /** These ports open last. Only those that a node has at its planned address are checked. */
    private List<String> closedPlainPorts(List<Running> alive) {
      return alive.stream()
          .map(Running::node)
          .filter(node ->
              isClosed(node, node.plain(), statusOf(node).getPlain().getPort())
                  || isClosed(node, node.sentinel(), statusOf(node).getSentinel().getPort()))
          .map(node -> node.name() + " is not listening for plain or Sentinel clients yet")
          .toList();
    }

    private static boolean isClosed(NodePlan node, int plannedPort, int actualPort) {
      return plannedPort != 0
          && plannedPort == actualPort
          && !Ports.isOpen(new HostPort(node.host(), plannedPort));
    }

    private boolean isUnjoined(NodePlan node) {
      try (AdminSession direct = open(List.of(node), RPC_TIMEOUT)) {
        return direct.query(s -> s.identify(IdentifyRequest.getDefaultInstance())).getPhase()
            == NodePhase.NODE_PHASE_UNFORMED;
      } catch (CliException e) {
        return false;
      }
    }

    @Override
    public void close() {
      if (session != null) {
        session.close();
        session = null;
      }
    }
  }

  private static void stopStarted(List<Running> running) {
    running.stream().filter(Running::started).forEach(r -> r.process.destroy());
  }

  private static CliException exitedEarly(
      LocalCluster cluster, List<Running> exited, String summary) {
    StringBuilder message = new StringBuilder();
    for (Running r : exited) {
      message
          .append(r.node.name())
          .append(" exited. Last lines of ")
          .append(cluster.logOf(r.node))
          .append(":\n")
          .append(previousExit(cluster.logOf(r.node)).indent(4))
          .append(NodeProcess.tail(cluster.logOf(r.node), TAIL_LINES).indent(4));
    }
    return new CliException(
        ExitCode.LOCAL_FAILURE, "node-ended", message.append(summary).toString().strip());
  }

  /**
   * Returns the node's startup log line about an earlier crash, unless the tail already includes
   * it.
   */
  private static String previousExit(Path log) {
    String last =
        NodeProcess.tail(log, LAST_START_LINES)
            .lines()
            .filter(ProtocolMessage.PREVIOUS_EXIT::isIn)
            .reduce((earlier, later) -> later)
            .orElse("");
    return NodeProcess.tail(log, TAIL_LINES).contains(last) ? "" : last;
  }

  private void report(
      LocalCluster cluster,
      LocalClusterPlan plan,
      List<Running> running,
      List<Running> exited,
      long tookMillis) {
    List<UpReport.Node> rows =
        running.stream()
            .map(r ->
                new UpReport.Node(
                    r.node, statusOf(r.node), r.process.pid(), r.started, !exited.contains(r)))
            .toList();
    PlainUrls urls = plainUrls(running.stream().filter(r -> !exited.contains(r)).toList());
    new UpReport(
            cluster,
            plan,
            lastStatus,
            rows,
            urls,
            ConnectionOptions.token(context, token, files(), true),
            tookMillis)
        .print(context, output);
  }

  private PlainUrls plainUrls(List<Running> alive) {
    String masterName = "";
    List<NodePlan> sentinels =
        alive.stream().map(Running::node).filter(node -> statusOf(node).hasSentinel()).toList();
    if (!sentinels.isEmpty()) {
      GetConfigRequest request = GetConfigRequest.newBuilder().setPattern("sentinel.names").build();
      try (AdminSession session = open(sentinels, ReadinessProbe.RPC_TIMEOUT)) {
        masterName =
            session.query(s -> s.getConfig(request)).getSettings(0).getValue().split(",", -1)[0];
      }
    }
    return PlainUrls.of(lastStatus.getNodesList(), masterName);
  }
}
