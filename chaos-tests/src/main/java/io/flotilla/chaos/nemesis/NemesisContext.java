package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.check.OverloadTargets;
import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.NodeContainers;
import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.witness.Transcript;
import io.flotilla.chaos.workload.RawClient;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Shared state of the nemesis: the cluster and clients that faults act on, the expected exits, and
 * the sink for violations.
 *
 * <p>A process exit that no fault announced beforehand is a violation.
 */
public final class NemesisContext {
  /** Exit code of a node that halts on a fatal error. */
  static final int HALTED = 70;

  /** Exit code of a node whose disk fills up while it starts. */
  private static final int DIRECTORY_UNUSABLE = 73;

  /** Exit code of a removed node. */
  private static final int RETIRED = 77;

  private final Cluster cluster;
  private final List<RawClient> clients;
  private final Transcript transcript;
  private final Consumer<String> violations;
  private final LivenessCheck liveness;
  private final Quarantines quarantines;
  private final ClockFaults clocks;
  private final boolean plain;

  /** For each node, the number of faults that expect its exit and have not restarted it yet. */
  private final Map<Integer, Integer> expectedExits = new ConcurrentHashMap<>();

  private final Set<Integer> expectedHalts = ConcurrentHashMap.newKeySet();
  private boolean intact = true;
  private boolean overlapping;
  private int caseCounter;
  private volatile boolean clientsPaused;

  public NemesisContext(
      Cluster cluster,
      List<RawClient> clients,
      Transcript transcript,
      boolean plain,
      Duration livenessLimit,
      Consumer<String> violations) {
    this.quarantines = new Quarantines(cluster);
    this.clocks = new ClockFaults(cluster);
    this.plain = plain;
    this.liveness = new LivenessCheck(this, livenessLimit);
    this.transcript = transcript;
    this.cluster = cluster;
    this.clients = clients;
    this.violations = violations;
  }

  public Cluster cluster() {
    return cluster;
  }

  /** Returns the cluster, for a fault that the plan allows only with containers. */
  NodeContainers containers() {
    if (cluster instanceof NodeContainers containers) {
      return containers;
    }
    throw new IllegalStateException("this fault is for containers only");
  }

  /** The cluster, for a fault that the plan allows only with processes. */
  NodeProcesses processes() {
    if (cluster instanceof NodeProcesses processes) {
      return processes;
    }
    throw new IllegalStateException("this fault is for processes only");
  }

  ClockFaults clocks() {
    return clocks;
  }

  /** The run's liveness check. */
  public LivenessCheck liveness() {
    return liveness;
  }

  /** Returns a new client that knows only this node. The log checker covers its commands too. */
  RawClient clientOf(int node, Duration timeout) {
    return new RawClient(List.of(processes().client(node)), timeout, new Random(0), transcript);
  }

  /** Like {@link #clientOf}, but at the plain port if the workloads use it. */
  RawClient workloadClientOf(int node, Duration timeout) {
    return new RawClient(
        List.of(workloadAddresses().get(node)),
        plain ? OptionalInt.of(0) : OptionalInt.empty(),
        timeout,
        new Random(0),
        transcript);
  }

  /** The address of each node that the workloads use. */
  List<InetSocketAddress> workloadAddresses() {
    return plain ? cluster.plainClients() : cluster.clients();
  }

  /** Records whether the next faults are injected together, so that a quorum may be affected. */
  public void setOverlapping(boolean overlapping) {
    this.overlapping = overlapping;
  }

  boolean isOverlapping() {
    return overlapping;
  }

  /** Stops or resumes the workloads, for a fault that must control what the logs contain. */
  void pauseClients(boolean paused) {
    clientsPaused = paused;
  }

  /** Whether workloads must not begin an operation. */
  public boolean areClientsPaused() {
    return clientsPaused;
  }

  /** Whether a node has exited because it was replaced or removed. */
  boolean isRetired(int node) {
    return cluster.exitCode(node).filter(code -> code == RETIRED).isPresent();
  }

  List<RawClient> clients() {
    return clients;
  }

  void violation(String description) {
    violations.accept(description);
  }

  /** Reports the targets that a fault has missed, and returns its description with the figures. */
  String report(String fault, OverloadTargets.Findings findings) {
    findings.violations().forEach(missed -> violation("OVERLOAD: " + fault + ": " + missed));
    return fault + ": " + findings.figures();
  }

  /** Allows this node's process to exit until the same fault restarts it. */
  void allowExit(int node) {
    expectedExits.merge(node, 1, Integer::sum);
  }

  /** Like {@link #allowExit}, but also allows the node to halt on a fatal error. */
  void allowHalt(int node) {
    expectedHalts.add(node);
    allowExit(node);
  }

  /**
   * Marks the cluster as degraded until {@link #markIntact}: a node's address, identity or data is
   * not what the cluster expects, so no other node may lose its data.
   */
  void markDegraded() {
    intact = false;
  }

  /** Marks all nodes as having their expected addresses and data again. */
  void markIntact() {
    intact = true;
  }

  /** Returns the next counter value, for a fault that cycles through its cases. */
  int nextCase() {
    return caseCounter++;
  }

  boolean isIntact() {
    return intact;
  }

  /** Whether this exit code is valid for a node that was asked to stop. */
  boolean isExpected(int node, int exitCode) {
    return exitCode == 0
        || exitCode == Cluster.TERMINATED
        || Cluster.isKilled(exitCode)
        || (exitCode == RETIRED && !intact)
        || ((exitCode == HALTED || exitCode == DIRECTORY_UNUSABLE) && expectedHalts.contains(node));
  }

  void start(int node) {
    if (!cluster.isRunning(node)) {
      cluster.start(node);
    }
    expectedExits.computeIfPresent(node, (key, faults) -> faults == 1 ? null : faults - 1);
  }

  /** Whether a node with injected damage has quarantined a replica, which is then no violation. */
  boolean acceptQuarantines(int node) {
    return !quarantines.take(node).isEmpty();
  }

  /** Reports the quarantines that no fault has accepted. */
  public void checkQuarantines() {
    for (int node = 0; node < cluster.nodes(); node++) {
      for (String line : quarantines.take(node)) {
        violation(Cluster.nameOf(node) + " " + Quarantines.UNEXPECTED + ": " + line);
      }
    }
  }

  /** Records that all faults have been healed. */
  public void healed() {
    expectedHalts.clear();
    checkQuarantines();
  }

  /** Reports processes that exited unexpectedly and restarts them, as a supervisor would. */
  public void supervise() {
    for (int node = 0; node < cluster.nodes(); node++) {
      if (!expectedExits.containsKey(node)
          && !cluster.isRunning(node)
          && !expectedExits.containsKey(node)) {
        violation(
            Cluster.nameOf(node)
                + " exited unexpectedly with exit code "
                + cluster.exitCode(node).orElse(-1));
        cluster.start(node);
      }
    }
  }

  /** Undoes all remaining faults: heals the network and resumes or restarts every node. */
  public void heal() {
    cluster.network().heal();
    for (int node = 0; node < cluster.nodes(); node++) {
      cluster.clearFaults(node);
      start(node);
    }
    expectedExits.clear();
    healed();
  }
}
