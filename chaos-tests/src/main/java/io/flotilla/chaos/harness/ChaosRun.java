package io.flotilla.chaos.harness;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.DirectoryArchive;
import io.flotilla.chaos.cluster.NodeContainers;
import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.nemesis.Fault;
import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.chaos.nemesis.NemesisContext;
import io.flotilla.chaos.witness.CommittedLogChecker;
import io.flotilla.chaos.witness.LogArchive;
import io.flotilla.chaos.witness.Transcript;
import io.flotilla.chaos.workload.ArchiveWorkload;
import io.flotilla.chaos.workload.BackupWorkload;
import io.flotilla.chaos.workload.ClientWorker;
import io.flotilla.chaos.workload.CrossShardWorkload;
import io.flotilla.chaos.workload.ExpiryWorkload;
import io.flotilla.chaos.workload.LeaseWorkload;
import io.flotilla.chaos.workload.LockCheck;
import io.flotilla.chaos.workload.PinnedWorkload;
import io.flotilla.chaos.workload.ProbeWorkload;
import io.flotilla.chaos.workload.RawClient;
import io.flotilla.chaos.workload.ReplicaWorkload;
import io.flotilla.chaos.workload.SearchWorkload;
import io.flotilla.chaos.workload.Workload;
import io.flotilla.chaos.workload.Workloads;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.ShardVerification;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.admin.VerifyRequest;
import io.flotilla.proto.admin.VerifyResponse;
import io.flotilla.proto.admin.VerifyVerdict;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.awaitility.core.ConditionTimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * One chaos run: starts a cluster, runs the workloads, injects and heals faults, performs the final
 * reads, and checks the histories.
 *
 * <p>The run passes if every workload's checker passes; all replicas have equal digests at the same
 * log index; no process exited unexpectedly or failed an assertion; every workload makes progress
 * within {@link #RECOVERY_TIMEOUT} after each fault; and the cluster is healthy after the last
 * fault. The last two matter as much as the others, because a system that rejects every request
 * violates no safety property.
 */
final class ChaosRun {
  /** Nodes copy journaled entries to their log segments twice a second. */
  private static final Duration JOURNAL_LAG = Duration.ofSeconds(2);

  /**
   * Time allowed for a workload to succeed again after a fault is healed. Covers a restart of all
   * nodes on a busy host. The actual time is reported.
   */
  private static final Duration RECOVERY_TIMEOUT = Duration.ofSeconds(90);

  /** How much longer a client waits than a node, which then reports an unknown outcome. */
  private static final Duration REPLY_MARGIN = Duration.ofMillis(1500);

  private static final String WRITE_DEADLINE = "write.deadline-millis";

  private static final Duration VERIFY_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration VERIFY_RETRY_TIMEOUT = Duration.ofMinutes(2);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /** Leaves CPU time for the nodes: the run tests correctness, not speed. */
  private static final Duration THINK_TIME = Duration.ofMillis(8);

  private static final Duration PROBE_THINK_TIME = Duration.ofMillis(20);

  /** Backoff after a rejection, so that a cluster without a leader is not flooded. */
  private static final Duration BACKOFF = Duration.ofMillis(80);

  private static final Duration PINNED_BACKOFF = Duration.ofMillis(40);

  /** Well below an election timeout; see {@link PinnedWorkload} for the reason. */
  private static final Duration PINNED_TIMEOUT = Duration.ofMillis(300);

  /**
   * Snapshots every few hundred entries, or every few seconds: most known bugs in Redis-on-Raft
   * systems involve snapshots, purged logs, restarts and elections together. The write deadline is
   * short so that writers leave a partitioned leader while the partition lasts; otherwise reads at
   * that leader could never be stale.
   */
  private static final Map<String, String> SETTINGS =
      Map.of(
          "snapshot.every-entries", "300", "snapshot.keep-entries", "100", WRITE_DEADLINE, "1500");

  /** Throughput is measured with the product's defaults. */
  private static final Map<String, String> LOAD_SETTINGS = Map.of(WRITE_DEADLINE, "5000");

  /** With plain ports, each workload uses one of these. Their anchors are on different shards. */
  private static final List<Integer> DATABASES = List.of(0, 1, 0, 2, 0, 3, 15);

  private final Plan plan;
  private final PrintStream out;
  private final Path directory;
  private final Map<String, String> environment;
  private final Testbed testbed;
  private final LocalDate date = LocalDate.now(ZoneOffset.UTC);
  private final Set<String> triedFaults = new HashSet<>();
  private final long startNanos = System.nanoTime();
  private final List<String> violations = new CopyOnWriteArrayList<>();
  private final List<Result.Event> timeline = new CopyOnWriteArrayList<>();
  private final List<Result.Leader> leaders = new CopyOnWriteArrayList<>();
  private final Map<Workload, WorkloadStats> workloadStats = new LinkedHashMap<>();
  private final List<CrossShardWorkload> crossShardWorkloads = new ArrayList<>();
  private final List<RawClient> clients = new CopyOnWriteArrayList<>();
  private final Transcript transcript = new Transcript();
  private final RecoveryTracker recovery = new RecoveryTracker();
  private final List<Thread> threads = new ArrayList<>();
  private volatile boolean stopping;
  private long faultMillis;
  private String logCheckSummary = "logs not checked";

  /**
   * @param directory an empty directory for the nodes
   * @param environment additional environment variables for the nodes
   */
  ChaosRun(Plan plan, Path directory, Map<String, String> environment, PrintStream out)
      throws IOException {
    this.testbed = Testbed.current();
    this.plan = plan;
    this.directory = directory;
    this.environment = environment;
    this.out = out;
  }

  private long millis() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
  }

  Result run() {
    return runUntil(violation -> false);
  }

  /**
   * Runs, but stops without checking the histories once a fault has caused a matching violation.
   */
  Result runUntil(Predicate<String> decisive) {
    log("starting " + plan.nodes() + " nodes; to repeat: " + plan.command());
    Cluster cluster = start();
    // Do not leave nodes running if the run is interrupted.
    Thread atExit =
        new Thread(() -> {
          stopping = true;
          cluster.close();
        });
    Runtime.getRuntime().addShutdownHook(atExit);
    try {
      return run(cluster, () -> violations.stream().anyMatch(decisive));
    } finally {
      stopping = true;
      cluster.close();
      Runtime.getRuntime().removeShutdownHook(atExit);
    }
  }

  private Map<String, String> settings() {
    Map<String, String> settings =
        new TreeMap<>(Faults.saturates(plan.faults()) ? LOAD_SETTINGS : SETTINGS);
    settings.putAll(plan.settings());
    return settings;
  }

  private Duration clientTimeout() {
    return REPLY_MARGIN.plusMillis(Long.parseLong(settings().getOrDefault(WRITE_DEADLINE, "0")));
  }

  private Cluster start() {
    if (plan.containers()) {
      boolean smallDisks = Faults.extras(plan.faults()).contains(NodeProcesses.Extra.SMALL_DISKS);
      // Any JVM flags replace the image's default heap size.
      Map<String, String> variables = NodeAssertions.enable(environment, "-XX:MaxRAMPercentage=60");
      return NodeContainers.start(directory, plan.nodes(), settings(), variables, smallDisks);
    }
    boolean relayed = plan.faults().stream().anyMatch(Faults::needsNetwork);
    Set<NodeProcesses.Extra> extras = new HashSet<>(Faults.extras(plan.faults()));
    if (plan.plain()) {
      extras.add(NodeProcesses.Extra.PLAIN_PORTS);
    }
    return NodeProcesses.start(
        directory,
        plan.nodes(),
        settings(),
        relayed,
        plan.roundTrip(),
        NodeAssertions.enable(environment, testbed.nodeOptions()),
        extras);
  }

  private Result run(Cluster cluster, BooleanSupplier isDecided) {
    createWorkloads(cluster);
    if (plan.hasLocalReads()) {
      cluster.setConfig(LocalReadsCheck.SETTING, plan.localReads());
    }
    @Nullable LogArchive archive = archive(cluster);
    NemesisContext context =
        new NemesisContext(
            cluster, clients, transcript, plan.plain(), plan.livenessLimit(), this::violation);
    Random random = new Random(plan.seed());
    startWorkers(context, random);
    startContinuousBackup(cluster);
    startMonitor(cluster, context);
    awaitProgress("startup");
    checkLocalReads(cluster, "before the first fault");
    long firstMillis = millis();
    while (faultMillis < plan.time().toMillis()) {
      try {
        runNemesisRound(context, random, isDecided);
      } catch (ConditionTimeoutException e) {
        // The history so far must still be checked.
        violation("the cluster did not reach the state that a fault needs: " + e.getMessage());
        break;
      } finally {
        faultMillis = millis() - firstMillis;
      }
      if (isDecided.getAsBoolean()) {
        stop();
        if (archive != null) {
          archive.close();
        }
        return result("not compared", context);
      }
    }
    context.heal();
    try {
      cluster.awaitHealthy();
    } catch (RuntimeException | AssertionError e) {
      violation("the cluster did not become healthy after the last fault: " + cluster.tryStatus());
    }
    context.checkQuarantines();
    checkLocalReads(cluster, "after the last fault");
    stop();
    checkLocks(cluster);
    runFinalReads(cluster);
    String verify = verify(cluster);
    checkHistories();
    compareWithLog(archive);
    checkAssertions(cluster);
    return result(verify, context);
  }

  private void createWorkloads(Cluster cluster) {
    AtomicInteger processes = new AtomicInteger();
    for (String name : plan.workloads()) {
      Workload workload =
          Workloads.all()
              .getOrDefault(name, (r, p) -> unknown(name))
              .apply(plan.keyPrefix(), processes);
      if (workload instanceof ExpiryWorkload expiry
          && Faults.movesClusterTime(plan.faults(), plan.nodes())) {
        expiry.allowClockJumps();
      }
      if (workload instanceof LeaseWorkload lease
          && Faults.movesClusterTime(plan.faults(), plan.nodes())
          && (plan.workloads().contains("slots") || plan.faults().contains("reshape"))) {
        lease.allowEarlyExpiration();
      }
      if (plan.spansShards() && workload instanceof CrossShardWorkload crossShard) {
        crossShard.spanShards();
        crossShardWorkloads.add(crossShard);
      } else if (plan.plain()) {
        workload.allowAnyKeys();
      }
      workload.setCluster(cluster);
      workloadStats.put(workload, new WorkloadStats(startNanos));
    }
    List<Workload> all = List.copyOf(workloadStats.keySet());
    for (Workload workload : all) {
      if (workload instanceof BackupWorkload backup) {
        backup.setSource(cluster, directory.resolve("backups"), all, plan.spansShards());
      } else if (workload instanceof ReplicaWorkload replica) {
        replica.attach(cluster, directory.resolve("redis-replicas"), all);
      }
    }
    for (ShardStatus shard : cluster.awaitHealthy().getShardsList()) {
      workloadStats.put(
          new ProbeWorkload(
              plan.keyPrefix(), shard.getNumber(), slot -> ownsSlot(shard, slot), processes),
          new WorkloadStats(startNanos));
    }
  }

  private void startContinuousBackup(Cluster cluster) {
    List<Workload> all = List.copyOf(workloadStats.keySet());
    for (Workload workload : all) {
      if (workload instanceof ArchiveWorkload archive) {
        archive.start(
            new ArchiveWorkload.Setup(
                new DirectoryArchive(cluster, directory.resolve("continuous-backup"), environment),
                all,
                plan.archivePoints(),
                Faults.movesClusterTime(plan.faults(), plan.nodes())));
      }
    }
  }

  private @Nullable LogArchive archive(Cluster cluster) {
    if (Faults.extras(plan.faults()).contains(NodeProcesses.Extra.SMALL_DISKS)) {
      log("skipping the log check: log files on small disks cannot be hard-linked");
      return null;
    }
    if (Faults.saturates(plan.faults())) {
      log("skipping the log check: the writes that saturate the cluster are too many to record");
      return null;
    }
    if (!crossShardWorkloads.isEmpty()) {
      log("skipping the log check: its model has no transactions across shards");
      return null;
    }
    try {
      return new LogArchive(cluster, directory.resolve("archive"));
    } catch (IOException e) {
      throw new AssertionError("cannot archive the logs", e);
    }
  }

  /**
   * Checks the clients' replies against the committed log, independently of the history checkers.
   */
  private void compareWithLog(@Nullable LogArchive archive) {
    if (archive == null) {
      return;
    }
    archive.close();
    LockSupport.parkNanos(JOURNAL_LAG.toNanos());
    try {
      CommittedLogChecker checker = new CommittedLogChecker(archive.committed());
      checker.check(transcript.all()).stream().limit(20).forEach(this::violation);
      logCheckSummary = checker.summary();
      log(logCheckSummary);
    } catch (IOException e) {
      violation("cannot read the archived logs: " + e);
    }
  }

  private static Workload unknown(String name) {
    throw new IllegalArgumentException("unknown workload: " + name);
  }

  private static boolean ownsSlot(ShardStatus shard, int slot) {
    for (SlotRange range : shard.getSlotsList()) {
      if (range.getFirst() <= slot && slot <= range.getLast()) {
        return true;
      }
    }
    return false;
  }

  /** Probes, indexes and requests across shards use database 0, whose keys reach every shard. */
  private int databaseOf(Workload workload) {
    int position = plan.workloads().indexOf(workload.name());
    return position < 0
            || workload instanceof SearchWorkload
            || crossShardWorkloads.contains(workload)
        ? 0
        : DATABASES.get(Math.floorMod(plan.seed() + position, DATABASES.size()));
  }

  private ClientWorker worker(
      Cluster cluster, Workload workload, int number, WorkloadStats stats, long seed) {
    return worker(cluster, workload, number, stats, seed, clientTimeout());
  }

  private ClientWorker worker(
      Cluster cluster,
      Workload workload,
      int number,
      WorkloadStats stats,
      long seed,
      Duration timeout) {
    Random random = new Random(seed);
    RawClient client =
        plan.plain()
            ? new RawClient(
                cluster.plainClients(),
                OptionalInt.of(databaseOf(workload)),
                timeout,
                random,
                transcript)
            : new RawClient(cluster.clients(), timeout, random, transcript);
    clients.add(client);
    return new ClientWorker(number, client, random, stats);
  }

  private void startWorkers(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    workloadStats.forEach((workload, stats) -> {
      workload.setUp(worker(cluster, workload, 0, stats, random.nextLong()));
      for (int i = 0; i < workload.clients(plan.nodes()); i++) {
        Duration timeout = workload instanceof PinnedWorkload ? PINNED_TIMEOUT : clientTimeout();
        ClientWorker worker = worker(cluster, workload, i, stats, random.nextLong(), timeout);
        threads.add(
            Thread.ofPlatform()
                .name(workload.name() + "-" + i)
                .daemon(true)
                .start(() -> runWorker(context, workload, stats, worker)));
      }
    });
  }

  private void runWorker(
      NemesisContext context, Workload workload, WorkloadStats stats, ClientWorker worker) {
    long thinkNanos = (workload instanceof ProbeWorkload ? PROBE_THINK_TIME : THINK_TIME).toNanos();
    // Pinned clients expect rejections, so they back off less.
    long backoffNanos = (workload instanceof PinnedWorkload ? PINNED_BACKOFF : BACKOFF).toNanos();
    try {
      while (!stopping) {
        long before = stats.ok();
        if (!context.areClientsPaused()) {
          workload.step(worker);
        }
        LockSupport.parkNanos(stats.ok() > before ? thinkNanos : backoffNanos);
      }
    } catch (RuntimeException | Error e) {
      violation("a client of " + workload.name() + " failed: " + e);
      e.printStackTrace(out);
    }
  }

  /** Starts a thread that supervises the processes, and records leaders and health. */
  private void startMonitor(Cluster cluster, NemesisContext context) {
    Thread watcher =
        Thread.ofPlatform()
            .name("watch")
            .daemon(true)
            .start(() -> {
              Map<Integer, Integer> known = new ConcurrentHashMap<>();
              while (!stopping) {
                context.supervise();
                try {
                  long requested = millis();
                  Optional<ClusterStatus> status = cluster.tryStatus();
                  recovery.onStatus(requested, status.filter(cluster::isHealthy).isPresent());
                  status
                      .map(Cluster::leadersOf)
                      .orElse(Map.of())
                      .forEach((shard, node) -> {
                        if (!node.equals(known.put(shard, node))) {
                          leaders.add(new Result.Leader(shard, node, millis()));
                        }
                      });
                } catch (RuntimeException e) {
                  // The cluster is shutting down, or no node can report the leaders right now.
                  continue;
                }
                LockSupport.parkNanos(POLL_INTERVAL.toNanos());
              }
            });
    threads.add(watcher);
  }

  private void runNemesisRound(NemesisContext context, Random random, BooleanSupplier isDecided) {
    LockSupport.parkNanos(Duration.ofMillis(500 + random.nextInt(1_500)).toNanos());
    if (plan.faults().isEmpty()) {
      progress("no fault");
      return;
    }
    List<String> names = new ArrayList<>(plan.faults());
    Collections.shuffle(names, random);
    // No fault repeats before every fault has had its turn.
    names.sort(Comparator.comparing(triedFaults::contains));
    int together = random.nextInt(10) < 3 ? 2 : 1;
    if (Faults.runsAlone(names.getFirst())) {
      together = 1;
    } else {
      names.removeIf(Faults::runsAlone);
    }
    context.setOverlapping(together > 1 && names.size() > 1);
    Map<Fault.Injected, String> injected = new LinkedHashMap<>();
    workloadStats.values().forEach(WorkloadStats::takeLongestGapNanos);
    long from = millis();
    boolean hadRecovered = recovery.hasRecovered();
    Duration duration = Duration.ZERO;
    for (String name : names.subList(0, Math.min(together, names.size()))) {
      Fault fault = Faults.all().get(name);
      if (fault == null) {
        throw new IllegalArgumentException("unknown fault: " + name);
      }
      Fault.Injected one = fault.inject(context, random);
      injected.put(one, name);
      triedFaults.add(name);
      duration = duration.compareTo(one.duration()) < 0 ? one.duration() : duration;
    }
    if (isDecided.getAsBoolean()) {
      return;
    }
    LockSupport.parkNanos(duration.toNanos());
    injected.entrySet().stream()
        .sorted(Comparator.comparingInt(entry -> Faults.healOrder(entry.getValue())))
        .forEachOrdered(entry -> entry.getKey().heal().run());
    context.healed();
    recovery.onHealed(millis());
    if (isDecided.getAsBoolean()) {
      return;
    }
    String faultNames = String.join(" + ", injected.values());
    awaitProgress(faultNames);
    long gap =
        workloadStats.entrySet().stream()
            .filter(e -> e.getKey() instanceof ProbeWorkload)
            .mapToLong(e -> e.getValue().takeLongestGapNanos())
            .max()
            .orElse(0);
    long gapMillis = TimeUnit.NANOSECONDS.toMillis(gap);
    boolean isAlone = hadRecovered && injected.size() == 1;
    injected.forEach((one, name) -> {
      if (!one.isSkipped()) {
        timeline.add(new Result.Event(name, one.description(), from, millis(), gapMillis, isAlone));
      }
    });
    progress(
        faultNames
            + " ("
            + String.join(
                "; ", injected.keySet().stream().map(Fault.Injected::description).toList())
            + "), worst gap "
            + gapMillis
            + " ms");
  }

  private void progress(String message) {
    log(
        "%5.1f s  %d ok, %d fail, %d info, %d faults, %d violations; %s"
            .formatted(
                millis() / 1000.0,
                sum(WorkloadStats::ok),
                sum(WorkloadStats::fail),
                sum(WorkloadStats::info),
                timeline.size(),
                violations.size(),
                message));
  }

  private long sum(ToLongFunction<WorkloadStats> counter) {
    return workloadStats.values().stream().mapToLong(counter).sum();
  }

  private void log(String message) {
    out.println("chaos: " + message);
    out.flush();
  }

  private void violation(String message) {
    violations.add(message);
    log("VIOLATION at " + millis() + " ms: " + message);
  }

  /** Reports a violation unless every workload succeeds again in time. */
  private void awaitProgress(String after) {
    record Waiting(Workload workload, WorkloadStats stats, long before) {}
    List<Waiting> waiting = new ArrayList<>();
    workloadStats.forEach(
        (workload, stats) -> waiting.add(new Waiting(workload, stats, stats.ok())));
    long deadline = System.nanoTime() + RECOVERY_TIMEOUT.toNanos();
    while (System.nanoTime() < deadline) {
      waiting.removeIf(w -> w.stats.ok() > w.before);
      if (waiting.isEmpty()) {
        return;
      }
      LockSupport.parkNanos(Duration.ofMillis(20).toNanos());
    }
    violation(
        "after "
            + after
            + " no operation succeeded for "
            + RECOVERY_TIMEOUT.toSeconds()
            + " s in "
            + waiting.stream().map(w -> w.workload.name()).toList());
  }

  private void stop() {
    stopping = true;
    for (Thread thread : threads) {
      try {
        thread.join(STOP_TIMEOUT);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new AssertionError("interrupted", e);
      }
      if (thread.isAlive()) {
        violation(thread.getName() + " did not stop");
      }
    }
    clients.forEach(RawClient::close);
  }

  private void checkLocalReads(Cluster cluster, String when) {
    if (!plan.hasLocalReads()) {
      return;
    }
    int replicas =
        cluster.tryStatus().stream()
            .flatMap(status -> status.getShardsList().stream())
            .mapToInt(shard -> shard.getGroup().getReplicasCount())
            .min()
            .orElse(1);
    LocalReadsCheck check = new LocalReadsCheck(plan, Math.max(1, replicas));
    check.await(cluster, RECOVERY_TIMEOUT);
    if (check.passes()) {
      log(when + ", " + check.summary());
    } else {
      violation(when + ", only " + check.summary());
    }
  }

  private void checkAssertions(Cluster cluster) {
    int nodes =
        cluster instanceof NodeProcesses processes ? processes.spare() + 1 : cluster.nodes();
    for (int node = 0; node < nodes; node++) {
      NodeAssertions.failures(Cluster.nameOf(node), cluster.log(node)).forEach(this::violation);
    }
  }

  private void checkLocks(Cluster cluster) {
    if (plan.spansShards()) {
      LockCheck.awaitNoneOpen(cluster, plan.livenessLimit()).ifPresent(this::violation);
    }
    for (CrossShardWorkload workload : crossShardWorkloads) {
      try (RawClient client =
          new RawClient(
              cluster.plainClients(),
              OptionalInt.of(0),
              clientTimeout(),
              new Random(plan.seed()),
              new Transcript())) {
        LockCheck.run(client, workload.keys(), plan.livenessLimit()).ifPresent(this::violation);
      }
    }
  }

  private void runFinalReads(Cluster cluster) {
    log("faults healed, workloads stopped; starting final reads");
    // The workloads finish one after another; the TTL workload waits longest.
    workloadStats.forEach((workload, stats) -> {
      if (!workload.finish(worker(cluster, workload, 0, stats, plan.seed()))) {
        violation(workload.name() + ": final reads did not complete");
      }
    });
  }

  private String verify(Cluster cluster) {
    VerifyRequest request =
        VerifyRequest.newBuilder()
            .setTimeoutMillis(Math.toIntExact(VERIFY_TIMEOUT.toMillis() / 2))
            .build();
    Optional<VerifyResponse> response = cluster.tryCall(VERIFY_TIMEOUT, a -> a.verify(request));
    // An election during verification leaves a group without a verdict, which is not a mismatch.
    long deadline = System.nanoTime() + VERIFY_RETRY_TIMEOUT.toNanos();
    while (response.map(ChaosRun::isIncomplete).orElse(true) && System.nanoTime() < deadline) {
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
      response = cluster.tryCall(VERIFY_TIMEOUT, a -> a.verify(request));
    }
    if (response.isEmpty()) {
      violation("cannot compare replica digests: no node responded");
      return "not answered";
    }
    List<ShardVerification> all = new ArrayList<>(response.get().getShardsList());
    all.add(response.get().getMetadata());
    int agree = 0;
    for (ShardVerification each : all) {
      if (each.getVerdict() == VerifyVerdict.VERIFY_VERDICT_AGREE) {
        agree++;
      } else {
        violation("replica digests do not agree: " + each);
      }
    }
    return "all replicas agree in " + agree + " of " + all.size() + " groups";
  }

  private static boolean isIncomplete(VerifyResponse response) {
    return Stream.concat(response.getShardsList().stream(), Stream.of(response.getMetadata()))
        .anyMatch(each -> each.getVerdict() == VerifyVerdict.VERIFY_VERDICT_INCOMPLETE);
  }

  private void checkHistories() {
    workloadStats.forEach((workload, stats) -> {
      long checkStartNanos = System.nanoTime();
      workload.check().stream().limit(20).forEach(this::violation);
      stats.unexpected().stream().limit(20).forEach(this::violation);
      log(
          "checked "
              + workload.name()
              + ": "
              + workload.operations().size()
              + " operations in "
              + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - checkStartNanos)
              + " ms"
              + (workload.summary().isEmpty() ? "" : "; " + workload.summary())
              + stats
                  .commonestFailure()
                  .map(reason -> "; commonest failure: " + reason)
                  .orElse(""));
    });
  }

  private Result result(String verify, NemesisContext context) {
    Map<String, List<Long>> gaps = new TreeMap<>();
    timeline.forEach(event ->
        gaps.computeIfAbsent(event.fault(), f -> new ArrayList<>()).add(event.longestGapMillis()));
    Map<String, Result.Gap> unavailability = new TreeMap<>();
    gaps.forEach((fault, each) -> {
      Collections.sort(each);
      unavailability.put(
          fault, new Result.Gap(each.size(), each.get(each.size() / 2), each.getLast()));
    });
    List<Result.Counts> counts = new ArrayList<>();
    workloadStats.forEach((workload, stats) ->
        counts.add(
            new Result.Counts(
                workload.name(),
                stats.ok(),
                stats.fail(),
                stats.info(),
                TimeUnit.NANOSECONDS.toMillis(stats.maxLatencyNanos()),
                stats.seconds())));
    return new Result(
        plan.command(),
        plan.seed(),
        testbed,
        date.toString(),
        millis() / 1000,
        faultMillis / 1000,
        sum(WorkloadStats::ok),
        sum(WorkloadStats::fail),
        sum(WorkloadStats::info),
        timeline.size(),
        List.copyOf(violations),
        counts,
        List.copyOf(timeline),
        List.copyOf(leaders),
        unavailability,
        verify,
        logCheckSummary,
        context.liveness().summary());
  }
}
