package io.flotilla.chaos.nemesis;

import static io.flotilla.chaos.nemesis.Target.ALL;
import static io.flotilla.chaos.nemesis.Target.LEADER;
import static io.flotilla.chaos.nemesis.Target.MAJORITY;
import static io.flotilla.chaos.nemesis.Target.METADATA_LEADER;
import static io.flotilla.chaos.nemesis.Target.MINORITY;
import static io.flotilla.chaos.nemesis.Target.ONE;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.ContainerNetwork.Dropped;
import io.flotilla.chaos.cluster.NodeContainers;
import io.flotilla.chaos.cluster.NodeNetwork.Direction;
import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.cluster.SmallDisks;
import io.flotilla.chaos.nemesis.Fault.Injected;
import io.flotilla.chaos.workload.RawClient;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.TakeSnapshotResponse;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.proto.admin.TransferLeaderResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** Registry of the faults available for node processes and for containers. */
public final class Faults {
  private static final String REPLACE_NAME = "replace";

  private static final String MOVE_NAME = "move";

  private static final String ABANDON_NAME = "abandon";

  private static final String REMOVE_NAME = "remove";

  private static final String RESHAPE_NAME = "reshape";
  private static final String LEAVE_NAME = "leave";
  private static final String DRAIN_NAME = "drain";
  private static final String STILL_DISK_NAME = "still-disk";

  private static final String FAIL_POINT_NAME = "fail-point";
  private static final String MEMORY_LIMIT_NAME = "memory-limit";
  private static final String PAUSE_NAME = "pause";

  private static final String PAUSE_LONG_NAME = "pause-long";

  private static final String STUTTER_NAME = "stutter";

  private static final String DISK_FULL_NAME = "disk-full";

  private static final String POWER_LOSS_NAME = "power-loss";
  private static final String STALLED_TRUNCATION_NAME = "stalled-truncation";
  private static final String LOSE_NAME = "lose";
  private static final String LOSE_DURING_CHANGE_NAME = "lose-during-change";
  private static final String LOSE_AFTER_CHANGE_NAME = "lose-after-change";
  private static final String HUNG_DISK_NAME = "hung-disk";
  private static final String ALL_DISKS_HUNG_NAME = "all-disks-hung";
  private static final String SLOW_DISK_NAME = "slow-disk";
  private static final String FAILED_FSYNC_NAME = "failed-fsync";
  private static final String CORRUPT_NAME = "corrupt";
  private static final String FORGET_NAME = "forget";
  private static final String BIT_FLIP_NAME = "bit-flip";
  private static final String SLOW_LINK_NAME = "slow-link";
  private static final String THROTTLE_NAME = "throttle";
  private static final String OVERLOAD_NAME = "overload";
  private static final String STORM_NAME = "storm";
  private static final String TLS_STORM_NAME = "tls-storm";

  private static final List<String> LOAD_FAULTS = List.of(THROTTLE_NAME, OVERLOAD_NAME);

  private static final List<String> FSYNC_FAULTS =
      List.of(HUNG_DISK_NAME, ALL_DISKS_HUNG_NAME, SLOW_DISK_NAME, FAILED_FSYNC_NAME);

  private static final Duration ADMIN_TIMEOUT = Duration.ofSeconds(10);
  private static final int TRANSFER_MILLIS = 5_000;

  /**
   * Longer than Ratis tolerates: a node paused for this long must either exit or behave correctly.
   */
  private static final Duration LONG_PAUSE = Duration.ofSeconds(70);

  /** Maximum time a node is kept lagging, whatever the other nodes' logs still contain. */
  private static final Duration MAX_LAG_TIME = Duration.ofSeconds(20);

  /** Maximum wait for nodes whose addresses changed. */
  private static final Duration ADDRESS_CHANGE_TIMEOUT = Duration.ofSeconds(60);

  private static final String CLOCK_MAJORITY_NAME = "clock-majority";
  private static final Duration STUTTER_PAUSED = Duration.ofMillis(180);
  private static final Duration STUTTER_RUNNING = Duration.ofMillis(20);

  private Faults() {}

  /** The kind of cluster that a fault requires. */
  private enum ClusterType {
    ANYWHERE,
    PROCESSES,
    CONTAINERS;

    boolean supports(boolean containers) {
      return this == ANYWHERE || (this == CONTAINERS) == containers;
    }
  }

  private record Named(
      String name, ClusterType clusterType, BiFunction<NemesisContext, Random, Injected> injector)
      implements Fault {
    Named(String name, BiFunction<NemesisContext, Random, Injected> injector) {
      this(name, ClusterType.ANYWHERE, injector);
    }

    @Override
    public Injected inject(NemesisContext context, Random random) {
      return injector.apply(context, random);
    }
  }

  /** Returns all faults by name. */
  public static Map<String, Fault> all() {
    return new LinkedHashMap<>(named());
  }

  private static Map<String, Named> named() {
    Map<String, Named> all = new LinkedHashMap<>();
    for (Named each :
        List.of(
            new Named("kill", Faults::kill),
            new Named("stop", Faults::stop),
            new Named(PAUSE_NAME, Faults::pause),
            new Named(PAUSE_LONG_NAME, Faults::pauseLong),
            new Named(STUTTER_NAME, ClusterType.PROCESSES, Faults::stutter),
            new Named("starve", ClusterType.CONTAINERS, Faults::starve),
            new Named("snapshot", Faults::snapshot),
            new Named("transfer", Faults::transfer),
            new Named("isolate", Faults::isolate),
            new Named("halves", Faults::halves),
            new Named("ring", Faults::ring),
            new Named("one-way", PartialPartitions::oneWay),
            new Named("one-port", PartialPartitions::onePort),
            new Named("slow", Faults::slow),
            new Named("lossy", ClusterType.PROCESSES, Faults::lossy),
            new Named("install", ClusterType.PROCESSES, Faults::install),
            new Named(SLOW_LINK_NAME, ClusterType.PROCESSES, SlowLink::inject),
            new Named(THROTTLE_NAME, ClusterType.PROCESSES, LoadFaults::throttle),
            new Named(OVERLOAD_NAME, ClusterType.PROCESSES, LoadFaults::overload),
            new Named(STORM_NAME, ClusterType.PROCESSES, ReconnectStorms::withoutTls),
            new Named(TLS_STORM_NAME, ClusterType.PROCESSES, ReconnectStorms::withTls),
            new Named(MOVE_NAME, ClusterType.PROCESSES, Faults::move),
            new Named(REPLACE_NAME, ClusterType.PROCESSES, MembershipFaults::replace),
            new Named(ABANDON_NAME, ClusterType.PROCESSES, MembershipFaults::abandon),
            new Named(REMOVE_NAME, ClusterType.PROCESSES, MembershipFaults::remove),
            new Named(RESHAPE_NAME, ClusterType.PROCESSES, TopologyFaults::changeTopology),
            new Named(LEAVE_NAME, ClusterType.PROCESSES, TopologyFaults::leave),
            new Named(DRAIN_NAME, ClusterType.PROCESSES, TopologyFaults::drain),
            new Named(STILL_DISK_NAME, ClusterType.PROCESSES, StalledDisk::inject),
            new Named(STALLED_TRUNCATION_NAME, ClusterType.PROCESSES, StalledTruncation::inject),
            new Named(HUNG_DISK_NAME, ClusterType.PROCESSES, DiskFaults::hang),
            new Named(ALL_DISKS_HUNG_NAME, ClusterType.PROCESSES, DiskFaults::hangAll),
            new Named(SLOW_DISK_NAME, ClusterType.PROCESSES, DiskFaults::slowDown),
            new Named(FAILED_FSYNC_NAME, ClusterType.PROCESSES, DiskFaults::failFsync),
            new Named(BIT_FLIP_NAME, ClusterType.PROCESSES, BitFlip::inject),
            new Named(POWER_LOSS_NAME, ClusterType.PROCESSES, PowerLoss::inject),
            new Named(LOSE_NAME, ClusterType.PROCESSES, PermanentLoss::lose),
            new Named(
                LOSE_DURING_CHANGE_NAME, ClusterType.PROCESSES, PermanentLoss::loseDuringChange),
            new Named(
                LOSE_AFTER_CHANGE_NAME, ClusterType.PROCESSES, PermanentLoss::loseAfterChange),
            new Named(FAIL_POINT_NAME, ClusterType.PROCESSES, FailPoints::inject),
            new Named(
                "clock-jump",
                ClusterType.PROCESSES,
                (context, random) -> context.clocks().jump(random)),
            new Named(
                CLOCK_MAJORITY_NAME,
                ClusterType.PROCESSES,
                (context, random) -> context.clocks().jumpMajority(random)),
            new Named(
                "clock-strobe",
                ClusterType.PROCESSES,
                (context, random) -> context.clocks().strobe(random)),
            new Named("loss", ClusterType.CONTAINERS, Faults::loss),
            new Named("disconnect", ClusterType.CONTAINERS, Faults::disconnect),
            new Named("client-side", ClusterType.CONTAINERS, Faults::clientSide),
            new Named(MEMORY_LIMIT_NAME, MemoryLimit::inject),
            new Named("clients", Faults::clients),
            new Named(CORRUPT_NAME, FileCorruption::inject),
            new Named(FORGET_NAME, FileCorruption::forget),
            new Named(DISK_FULL_NAME, Faults::diskFull))) {
      all.put(each.name, each);
    }
    return all;
  }

  private static final String SLOW_TOPOLOGY_CHANGE =
      "changes node addresses or replica placement, and is slow when combined with"
          + " similar faults";

  private static final String TIMED = "has targets for speed, which need an idle host";

  /** The opt-in faults, which do not run by default, with the reason. */
  private static final Map<String, String> OPT_IN =
      Map.ofEntries(
          Map.entry(PAUSE_LONG_NAME, "takes over a minute each time"),
          Map.entry(DISK_FULL_NAME, "mounts file systems, which requires root"),
          Map.entry("clock-jump", "runs an instrumented build with settable clocks"),
          Map.entry(CLOCK_MAJORITY_NAME, "runs an instrumented build with settable clocks"),
          Map.entry("clock-strobe", "runs an instrumented build with settable clocks"),
          Map.entry(STILL_DISK_NAME, "pauses and kills a majority, and is slow"),
          Map.entry(
              FAIL_POINT_NAME,
              "runs an instrumented build whose slot moves can be stopped at each step"),
          Map.entry(MEMORY_LIMIT_NAME, "makes every write fail, which not all workloads expect"),
          Map.entry(SLOW_LINK_NAME, TIMED),
          Map.entry(THROTTLE_NAME, TIMED),
          Map.entry(OVERLOAD_NAME, TIMED),
          Map.entry(STORM_NAME, TIMED),
          Map.entry(TLS_STORM_NAME, TIMED),
          Map.entry(MOVE_NAME, SLOW_TOPOLOGY_CHANGE),
          Map.entry(ABANDON_NAME, SLOW_TOPOLOGY_CHANGE),
          Map.entry(REMOVE_NAME, SLOW_TOPOLOGY_CHANGE),
          Map.entry(RESHAPE_NAME, SLOW_TOPOLOGY_CHANGE),
          Map.entry(LEAVE_NAME, SLOW_TOPOLOGY_CHANGE),
          Map.entry(DRAIN_NAME, SLOW_TOPOLOGY_CHANGE));

  /** Returns the default faults for processes. */
  public static List<String> defaults() {
    return defaults(false);
  }

  /** Returns the default faults for containers or processes. */
  public static List<String> defaults(boolean containers) {
    return named().values().stream()
        .filter(fault -> fault.clusterType.supports(containers) && !OPT_IN.containsKey(fault.name))
        .map(Named::name)
        .toList();
  }

  /** Whether the fault is available with containers or with processes; false for unknown names. */
  public static boolean isAvailable(String name, boolean containers) {
    Named fault = named().get(name);
    return fault != null && fault.clusterType.supports(containers);
  }

  /** Returns the faults excluded from {@link #defaults()}, with the reason. */
  public static Map<String, String> optIn() {
    return new TreeMap<>(OPT_IN);
  }

  /** Returns why this host does not support a fault; empty if it does. */
  public static Optional<String> unsupportedReason(String name) {
    return switch (name) {
      case DISK_FULL_NAME ->
          SmallDisks.canMount()
              ? Optional.empty()
              : Optional.of("disk-full requires root to mount a small file system");
      default -> Optional.empty();
    };
  }

  /**
   * Returns the order in which concurrent faults are healed, lowest first: a node must be resumed
   * before it can exit and needs disk space before it can restart, and replacing a node requires an
   * otherwise healthy cluster.
   */
  public static int healOrder(String name) {
    return switch (name) {
      case DISK_FULL_NAME, FAIL_POINT_NAME, PAUSE_NAME, PAUSE_LONG_NAME, STUTTER_NAME -> 0;
      case REPLACE_NAME, ABANDON_NAME, REMOVE_NAME, RESHAPE_NAME, LEAVE_NAME -> 2;
      default -> 1;
    };
  }

  /** Whether a fault must control the whole cluster, so that no other is injected with it. */
  public static boolean runsAlone(String name) {
    return FSYNC_FAULTS.contains(name)
        || LOAD_FAULTS.contains(name)
        || List.of(
                SLOW_LINK_NAME,
                STORM_NAME,
                TLS_STORM_NAME,
                MEMORY_LIMIT_NAME,
                BIT_FLIP_NAME,
                CORRUPT_NAME,
                FORGET_NAME,
                POWER_LOSS_NAME,
                STALLED_TRUNCATION_NAME,
                LOSE_NAME,
                LOSE_DURING_CHANGE_NAME,
                LOSE_AFTER_CHANGE_NAME)
            .contains(name);
  }

  /** Whether any of these faults saturates the cluster with writes that no transcript records. */
  public static boolean saturates(Collection<String> names) {
    return !Collections.disjoint(names, LOAD_FAULTS);
  }

  /** Whether these faults can set half of the clocks or more, so that TTLs need not be exact. */
  public static boolean movesClusterTime(Collection<String> names, int nodes) {
    return names.contains(CLOCK_MAJORITY_NAME)
        || (nodes < 3 && extras(names).contains(NodeProcesses.Extra.CLOCKS));
  }

  /** Returns the capabilities that the cluster must be started with for these faults. */
  public static Set<NodeProcesses.Extra> extras(Collection<String> names) {
    Set<NodeProcesses.Extra> extras = EnumSet.noneOf(NodeProcesses.Extra.class);
    if (names.contains(DISK_FULL_NAME)) {
      extras.add(NodeProcesses.Extra.SMALL_DISKS);
    }
    if (names.contains("clock-jump")
        || names.contains("clock-strobe")
        || names.contains(CLOCK_MAJORITY_NAME)) {
      extras.add(NodeProcesses.Extra.CLOCKS);
    }
    if (names.contains(POWER_LOSS_NAME)) {
      extras.add(NodeProcesses.Extra.POWER_LOSS);
    }
    if (names.contains(STILL_DISK_NAME) || names.contains(STALLED_TRUNCATION_NAME)) {
      extras.add(NodeProcesses.Extra.STALLED_DISKS);
    }
    if (!Collections.disjoint(names, FSYNC_FAULTS)) {
      extras.add(NodeProcesses.Extra.FAULTY_DISKS);
    }
    if (names.contains(FAIL_POINT_NAME)) {
      extras.add(NodeProcesses.Extra.FAIL_POINTS);
    }
    if (names.contains(TLS_STORM_NAME)) {
      extras.add(NodeProcesses.Extra.TLS_CLIENTS);
    }
    return extras;
  }

  /** Whether the fault needs relays between the nodes. */
  public static boolean needsNetwork(String name) {
    return List.of(
            "isolate",
            "halves",
            "ring",
            "one-way",
            "one-port",
            "slow",
            "lossy",
            "install",
            SLOW_LINK_NAME,
            MOVE_NAME,
            STALLED_TRUNCATION_NAME,
            STILL_DISK_NAME)
        .contains(name);
  }

  static Duration seconds(Random random, int min, int max) {
    return Duration.ofMillis(1000L * min + random.nextInt(1000 * (max - min)));
  }

  private static Injected kill(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, MINORITY, MAJORITY, LEADER, METADATA_LEADER, ALL);
    List<Integer> nodes = target.choose(context.cluster(), random);
    nodes.forEach(context::allowExit);
    nodes.forEach(context.cluster()::kill);
    return new Injected(
        target.describe(nodes), seconds(random, 0, 4), () -> nodes.forEach(context::start));
  }

  private static Injected stop(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, LEADER, METADATA_LEADER);
    List<Integer> nodes = target.choose(context.cluster(), random);
    nodes.forEach(context::allowExit);
    Map<Integer, Supplier<Optional<Integer>>> ends = new LinkedHashMap<>();
    nodes.forEach(node -> ends.put(node, context.cluster().terminate(node)));
    return new Injected(
        target.describe(nodes),
        seconds(random, 0, 2),
        () ->
            ends.forEach((node, end) -> {
              end.get()
                  .filter(code -> !context.isExpected(node, code))
                  .ifPresent(code ->
                      context.violation(Cluster.nameOf(node) + " stopped with exit code " + code));
              context.start(node);
            }));
  }

  private static Injected pause(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, MINORITY, MAJORITY, LEADER, METADATA_LEADER, ALL);
    return pauseNodes(
        context, target, target.choose(context.cluster(), random), seconds(random, 1, 5));
  }

  private static Injected pauseLong(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, LEADER, ALL);
    List<Integer> nodes = target.choose(context.cluster(), random);
    return pauseNodes(context, target, nodes, LONG_PAUSE);
  }

  private static Injected pauseNodes(
      NemesisContext context, Target target, List<Integer> nodes, Duration duration) {
    nodes.forEach(context.cluster()::pause);
    return new Injected(
        target.describe(nodes), duration, () -> nodes.forEach(context.cluster()::resume));
  }

  /** Simulates CPU starvation: the nodes run 10% of the time. */
  private static Injected stutter(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, MINORITY, LEADER);
    List<Integer> nodes = target.choose(context.cluster(), random);
    AtomicBoolean stopped = new AtomicBoolean();
    Thread stuttering =
        Thread.ofPlatform()
            .name(STUTTER_NAME)
            .daemon(true)
            .start(() -> {
              while (!stopped.get()) {
                nodes.forEach(context.cluster()::pause);
                LockSupport.parkNanos(STUTTER_PAUSED.toNanos());
                nodes.forEach(context.cluster()::resume);
                LockSupport.parkNanos(STUTTER_RUNNING.toNanos());
              }
            });
    return new Injected(
        target.describe(nodes),
        seconds(random, 2, 5),
        () -> {
          stopped.set(true);
          try {
            stuttering.join();
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
          nodes.forEach(context.cluster()::resume);
        });
  }

  /** Limits the nodes to 10% of one CPU with a container quota. */
  private static Injected starve(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, MINORITY, LEADER, METADATA_LEADER);
    List<Integer> nodes = target.choose(context.cluster(), random);
    NodeContainers containers = context.containers();
    nodes.forEach(containers::throttleCpu);
    return new Injected(
        target.describe(nodes),
        seconds(random, 3, 8),
        () -> nodes.forEach(containers::unthrottleCpu));
  }

  private static Injected snapshot(NemesisContext context, Random random) {
    Optional<TakeSnapshotResponse> response =
        context
            .cluster()
            .tryCall(ADMIN_TIMEOUT, a -> a.takeSnapshot(TakeSnapshotRequest.getDefaultInstance()));
    return Injected.instant(
        response
            .map(r ->
                r.getResultsList().stream().filter(s -> s.getError().isEmpty()).count()
                    + " of "
                    + r.getResultsCount()
                    + " replicas")
            .orElse("no node responded"));
  }

  static Injected transfer(NemesisContext context, Random random) {
    Optional<ShardStatus> shard =
        context
            .cluster()
            .tryStatus()
            .map(s -> s.getShards(random.nextInt(Math.max(1, s.getShardsCount()))));
    if (shard.isEmpty()) {
      return Injected.instant("no node responded");
    }
    var replicas = shard.get().getGroup().getReplicasList();
    String to = replicas.get(random.nextInt(replicas.size())).getNodeName();
    Optional<TransferLeaderResponse> response =
        context
            .cluster()
            .tryCall(
                ADMIN_TIMEOUT,
                a ->
                    a.transferLeader(
                        TransferLeaderRequest.newBuilder()
                            .setShard(Integer.toString(shard.get().getNumber()))
                            .setToNode(to)
                            .setTimeoutMillis(TRANSFER_MILLIS)
                            .build()));
    return Injected.instant(
        "shard "
            + shard.get().getNumber()
            + " to "
            + to
            + (response.isPresent() ? "" : " (failed)"));
  }

  private static Injected networkFault(NemesisContext context, String description, Random random) {
    return new Injected(description, seconds(random, 2, 8), context.cluster().network()::heal);
  }

  private static Injected isolate(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, LEADER, METADATA_LEADER, MINORITY);
    List<Integer> nodes = target.choose(context.cluster(), random);
    int all = context.cluster().nodes();
    context
        .cluster()
        .network()
        .partition(
            nodes.stream().flatMap(n -> Direction.around(List.of(n), all).stream()).toList());
    return networkFault(context, target.describe(nodes), random);
  }

  private static Injected halves(NemesisContext context, Random random) {
    List<Integer> minority = MINORITY.choose(context.cluster(), random);
    context.cluster().network().partition(Direction.around(minority, context.cluster().nodes()));
    return networkFault(context, MINORITY.describe(minority) + " from the rest", random);
  }

  /** Majorities ring: every node sees a majority, but no two see the same one. */
  private static Injected ring(NemesisContext context, Random random) {
    int nodes = context.cluster().nodes();
    List<Integer> order = new ArrayList<>(IntStream.range(0, nodes).boxed().toList());
    Collections.shuffle(order, random);
    int reach = Math.max(1, nodes / 4);
    List<Direction> directions = new ArrayList<>();
    for (int i = 0; i < nodes; i++) {
      for (int j = i + 1; j < nodes; j++) {
        int distance = Math.min(j - i, nodes - (j - i));
        // With three nodes all are neighbors, so break one link of the ring instead.
        boolean isBlocked = nodes <= 3 ? j - i == nodes - 1 : distance > reach;
        if (isBlocked) {
          directions.addAll(Direction.both(order.get(i), order.get(j)));
        }
      }
    }
    context.cluster().network().partition(directions);
    return networkFault(
        context, String.join("-", order.stream().map(Cluster::nameOf).toList()), random);
  }

  private static Injected slow(NemesisContext context, Random random) {
    Duration delay = Duration.ofMillis(20 + random.nextInt(180));
    return networkFault(context, context.cluster().network().slowDown(delay), random);
  }

  /** Breaks connections between nodes at random and delays each message by a random time. */
  private static Injected lossy(NemesisContext context, Random random) {
    int perMille = 2 + random.nextInt(40);
    Duration maxDelay = Duration.ofMillis(random.nextInt(120));
    return networkFault(context, context.cluster().network().makeLossy(perMille, maxDelay), random);
  }

  /** Isolates a node until the entries that it lacks are purged from all other logs. */
  private static Injected install(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    int node = ONE.choose(cluster, random).getFirst();
    cluster.network().partition(Direction.around(List.of(node), cluster.nodes()));
    LaggingNode lagging = new LaggingNode(cluster, node);
    long deadline = System.nanoTime() + MAX_LAG_TIME.toNanos();
    int lacking = 0;
    while (System.nanoTime() < deadline && lacking < lagging.groups()) {
      LockSupport.parkNanos(Duration.ofSeconds(1).toNanos());
      purgeLogs(context, random);
      lacking = lagging.lacking();
    }
    return new Injected(
        Cluster.nameOf(node)
            + " was isolated until "
            + lacking
            + " of "
            + lagging.groups()
            + " logs were purged past its last entry",
        Duration.ZERO,
        cluster.network()::heal);
  }

  /** A term change closes a shard's log segment, so that the snapshots can purge it. */
  static void purgeLogs(NemesisContext context, Random random) {
    transfer(context, random);
    snapshot(context, random);
  }

  /**
   * Restarts nodes at new addresses. Each old address is either unused or taken by another node.
   */
  private static Injected move(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, MINORITY, MAJORITY, LEADER, METADATA_LEADER, ALL);
    List<Integer> nodes = target.choose(context.cluster(), random);
    if (!context.isIntact()) {
      return Injected.instant("skipped: another node is still waiting to be replaced");
    }
    boolean swap = nodes.size() > 1 && random.nextBoolean();
    context.markDegraded();
    nodes.forEach(context::allowExit);
    nodes.forEach(context.cluster()::kill);
    context.cluster().changeAddresses(nodes, swap);
    return new Injected(
        target.describe(nodes) + (swap ? " swapped addresses" : " moved"),
        seconds(random, 0, 3),
        () -> {
          nodes.forEach(context::start);
          awaitMoved(context.cluster(), nodes);
          context.markIntact();
        });
  }

  /**
   * Waits until the cluster knows the new addresses, which admin calls depend on. Other faults may
   * prevent that, so a timeout is left to the final health check.
   */
  private static void awaitMoved(Cluster cluster, List<Integer> nodes) {
    List<String> names = nodes.stream().map(Cluster::nameOf).toList();
    long deadline = System.nanoTime() + ADDRESS_CHANGE_TIMEOUT.toNanos();
    while (System.nanoTime() < deadline) {
      boolean known =
          cluster
              .tryStatus()
              .filter(status ->
                  status.getNodesList().stream()
                          .filter(node -> node.getReachable() && names.contains(node.getName()))
                          .count()
                      == names.size())
              .isPresent();
      if (known) {
        return;
      }
      LockSupport.parkNanos(Duration.ofMillis(200).toNanos());
    }
  }

  /** Drops incoming packets at random, including those from clients. */
  private static Injected loss(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, MINORITY, LEADER, METADATA_LEADER, ALL);
    List<Integer> nodes = target.choose(context.cluster(), random);
    int percent = 10 + random.nextInt(41);
    context.containers().network().dropPackets(nodes, percent);
    return networkFault(context, target.describe(nodes) + " loses " + percent + " %", random);
  }

  private static Injected disconnect(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, MINORITY, LEADER, METADATA_LEADER);
    List<Integer> nodes = target.choose(context.cluster(), random);
    context.containers().network().unplug(nodes);
    return networkFault(context, target.describe(nodes), random);
  }

  /** Drops client requests or replies at some nodes, without affecting node-to-node traffic. */
  private static Injected clientSide(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, MINORITY, LEADER);
    List<Integer> nodes = target.choose(context.cluster(), random);
    Dropped dropped = random.nextBoolean() ? Dropped.REQUESTS : Dropped.REPLIES;
    context.containers().network().partitionClients(nodes, dropped);
    return networkFault(
        context,
        "client "
            + dropped.name().toLowerCase(Locale.ROOT)
            + (dropped == Dropped.REQUESTS ? " to " : " from ")
            + target.describe(nodes),
        random);
  }

  private static Injected clients(NemesisContext context, Random random) {
    int disconnected = 0;
    for (RawClient client : context.clients()) {
      if (random.nextBoolean()) {
        client.closeConnections();
        disconnected++;
      }
    }
    return Injected.instant("closed the connections of " + disconnected + " clients");
  }

  /**
   * A node with a full disk may reject writes, step down or exit, but must not return wrong
   * results.
   */
  private static Injected diskFull(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, LEADER, METADATA_LEADER);
    List<Integer> nodes = target.choose(context.cluster(), random);
    nodes.forEach(context::allowHalt);
    nodes.forEach(context.cluster()::fillDisk);
    return new Injected(
        target.describe(nodes),
        seconds(random, 2, 8),
        () -> {
          nodes.forEach(context.cluster()::freeDisk);
          nodes.forEach(context::start);
        });
  }
}
