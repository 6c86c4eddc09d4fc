package io.flotilla.node.guards;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether this node's disk or links make it unfit to lead (decision 0032).
 *
 * <p>Every verdict is relative: a node is unfit only if, in one of its groups, other voters that do
 * not share the fault form a quorum. A fault that most nodes have therefore moves no leader.
 *
 * <p>Time is counted in ticks, so a process pause or a lack of CPU delays a verdict instead of
 * causing one. Not thread-safe.
 */
public final class FaultDetector {
  /** The minimum interval between calls of {@link #tick}. */
  public static final Duration PERIOD = Duration.ofMillis(200);

  /** How long a write must make no progress to count as a stall. */
  private static final Duration MIN_STALL = Duration.ofSeconds(2);

  /** Peers learn of a waiting write this early, well before they judge their own stall. */
  private static final int WAITING_TICKS = 2;

  /** A disk is slow if its fsyncs take this long, and {@link #SLOW_FACTOR} times its peers'. */
  private static final int SLOW_MILLIS = 50;

  private static final int SLOW_FACTOR = 5;

  /** An entry that starts a segment, as each term's first does, waits for several fsyncs. */
  private static final int MAX_FSYNCS_PER_WRITE = 10;

  /** How long a stall must be this node's alone; a shared one ends on all nodes about at once. */
  private static final int STALL_CONFIRMATION_TICKS = 3;

  /** The same for other faults. Links go down and come up a second or two apart. */
  private static final int CONFIRMATION_TICKS = 10;

  /** How long a disk must work before the node is fit again; this limits flapping. */
  static final int DISK_RECOVERY_TICKS = 50;

  /**
   * The input of a tick.
   *
   * @param pendingWrites for each file that waits for the disk, a value that changes with progress
   * @param unreachable the nodes to which this one cannot connect
   * @param peers the recent reports of other nodes
   * @param groups the voters of each local replica's group
   */
  public record Observation(
      Map<?, Long> pendingWrites,
      DiskProbe.Latency latency,
      Map<NodeId, FaultReport.Port> unreachable,
      Map<NodeId, FaultReport> peers,
      Map<GroupId, Set<NodeId>> groups) {}

  /**
   * The result of a tick.
   *
   * @param report for the other nodes
   * @param cause the fault to show to operators, which includes a shared stall; FIT if none
   * @param description that fault as a predicate whose subject is the node; empty if none
   * @param successors the groups that this node must yield, with the voters that can take over
   */
  public record Verdict(
      FaultReport report,
      LeaderFitness cause,
      String description,
      Map<GroupId, List<NodeId>> successors) {
    public static final Verdict HEALTHY =
        new Verdict(
            new FaultReport(LeaderFitness.FIT, false, 0, Map.of()),
            LeaderFitness.FIT,
            "",
            Map.of());

    public LeaderFitness fitness() {
      return report.fitness();
    }
  }

  private record PendingWrite(long progress, long ticks) {}

  private final NodeId self;
  private final long stallTicks;
  private Map<Object, PendingWrite> pendingWrites = Map.of();
  private LeaderFitness fitness = LeaderFitness.FIT;
  private long suspectTicks;
  private int recoveryTicks;

  /**
   * @param electionTimeoutMax if this is long, a stall begins at twice its value
   */
  public FaultDetector(NodeId self, Duration electionTimeoutMax) {
    this.self = self;
    this.stallTicks =
        Math.max(MIN_STALL.dividedBy(PERIOD), 2 * electionTimeoutMax.dividedBy(PERIOD));
  }

  /** Judges the node. */
  public Verdict tick(Observation now) {
    long waitTicks = longestWait(now.pendingWrites);
    boolean stalled = waitTicks >= stallTicks;
    LeaderFitness suspected = LeaderFitness.FIT;
    String description = "";
    Map<GroupId, List<NodeId>> successors = new HashMap<>();
    for (Map.Entry<GroupId, Set<NodeId>> group : now.groups.entrySet()) {
      Set<NodeId> voters = group.getValue();
      LeaderFitness fault = stalled ? LeaderFitness.STALLED_DISK : faultIn(voters, now);
      if (!fault.isFault() || !voters.contains(self)) {
        continue;
      }
      long maxFsyncMillis = healthyFsyncMillis(fault, waitTicks, now);
      List<NodeId> able =
          successors(
              voters,
              peer -> !peer.diskWaiting() && peer.fsyncMillis() <= maxFsyncMillis,
              fault,
              now);
      if (!able.isEmpty()) {
        successors.put(group.getKey(), able);
      }
      // A peer's overdue write delays the transfer, but says nothing about this node's links.
      if (!able.isEmpty()
          || (fault == LeaderFitness.CUT_OFF
              && !successors(voters, peer -> true, fault, now).isEmpty())) {
        if (suspected.isBetterThan(fault)) {
          suspected = fault;
          description =
              fault == LeaderFitness.CUT_OFF ? describeLinks(voters, now) : describeLatency(now);
        }
      }
    }
    boolean confirmed = updateFitness(suspected, waitTicks >= WAITING_TICKS);
    if (stalled) {
      description =
          "has a stalled disk: a write has been waiting for "
              + PERIOD.multipliedBy(waitTicks).toSeconds()
              + " s";
    } else if (!confirmed) {
      description = fitness.isFault() ? "is recovering from a stalled or slow disk" : "";
    }
    return new Verdict(
        new FaultReport(
            fitness, waitTicks >= WAITING_TICKS, now.latency.highMillis(), now.unreachable),
        stalled ? LeaderFitness.STALLED_DISK : fitness,
        description,
        confirmed ? successors : Map.of());
  }

  private long longestWait(Map<?, Long> writes) {
    Map<Object, PendingWrite> next = new HashMap<>();
    long longest = 0;
    for (Map.Entry<?, Long> write : writes.entrySet()) {
      PendingWrite known = pendingWrites.get(write.getKey());
      long ticks = known != null && known.progress == write.getValue() ? known.ticks + 1 : 0;
      next.put(write.getKey(), new PendingWrite(write.getValue(), ticks));
      longest = Math.max(longest, ticks);
    }
    pendingWrites = next;
    return longest;
  }

  /** Returns whether the suspected fault is confirmed. */
  private boolean updateFitness(LeaderFitness suspected, boolean diskWaiting) {
    suspectTicks = suspected.isFault() ? suspectTicks + 1 : 0;
    if (suspectTicks
        >= (suspected == LeaderFitness.STALLED_DISK
            ? STALL_CONFIRMATION_TICKS
            : CONFIRMATION_TICKS)) {
      fitness = suspected;
      recoveryTicks = suspected == LeaderFitness.CUT_OFF ? 0 : DISK_RECOVERY_TICKS;
      return true;
    }
    if (recoveryTicks == 0) {
      fitness = LeaderFitness.FIT;
    } else if (!diskWaiting) {
      recoveryTicks--;
    }
    return false;
  }

  private LeaderFitness faultIn(Set<NodeId> voters, Observation now) {
    if (!reachesQuorum(self, voters, voters.size(), /* needsAdmin= */ true, now)) {
      return LeaderFitness.CUT_OFF;
    }
    return now.latency.lowMillis() >= SLOW_MILLIS ? LeaderFitness.SLOW_DISK : LeaderFitness.FIT;
  }

  /** The fsync latency up to which a peer does not share this node's fault. */
  private static long healthyFsyncMillis(LeaderFitness fault, long waitTicks, Observation now) {
    return switch (fault) {
      case STALLED_DISK -> waitTicks * PERIOD.toMillis() / MAX_FSYNCS_PER_WRITE;
      case SLOW_DISK -> now.latency.lowMillis() / SLOW_FACTOR;
      default -> Long.MAX_VALUE;
    };
  }

  /** Returns the voters that could lead with a quorum of nodes that do not have the fault. */
  private List<NodeId> successors(
      Set<NodeId> voters, Predicate<FaultReport> isHealthy, LeaderFitness fault, Observation now) {
    List<NodeId> healthy =
        voters.stream()
            .filter(node -> {
              FaultReport report = now.peers.get(node);
              return report != null && isHealthy.test(report);
            })
            .toList();
    // A stalled leader serves nothing, while reads and writes do not need the admin port.
    boolean needsAdmin = fault != LeaderFitness.STALLED_DISK;
    return healthy.stream()
        .filter(node -> reachesQuorum(node, healthy, voters.size(), needsAdmin, now))
        .toList();
  }

  private boolean reachesQuorum(
      NodeId node, Collection<NodeId> among, int voters, boolean needsAdmin, Observation now) {
    int linked = 0;
    for (NodeId other : among) {
      if (reaches(node, other, needsAdmin, now) && reaches(other, node, needsAdmin, now)) {
        linked++;
      }
    }
    return 2 * linked > voters;
  }

  private boolean reaches(NodeId from, NodeId to, boolean needsAdmin, Observation now) {
    FaultReport.Port blocked = blockedPort(from, to, now);
    return blocked == null || (blocked == FaultReport.Port.ADMIN && !needsAdmin);
  }

  private FaultReport.@Nullable Port blockedPort(NodeId from, NodeId to, Observation now) {
    if (from.equals(self)) {
      return now.unreachable.get(to);
    }
    FaultReport report = now.peers.get(from);
    return report == null ? null : report.unreachable().get(to);
  }

  private String describeLinks(Set<NodeId> voters, Observation now) {
    Set<String> causes = new TreeSet<>();
    for (NodeId voter : voters) {
      FaultReport.Port outbound = blockedPort(self, voter, now);
      FaultReport.Port inbound = blockedPort(voter, self, now);
      if (outbound != null) {
        causes.add("it cannot reach the " + outbound.displayName() + " port of other nodes");
      }
      if (inbound != null) {
        causes.add("other nodes cannot reach its " + inbound.displayName() + " port");
      }
    }
    return "is cut off: " + String.join(", and ", causes);
  }

  private static String describeLatency(Observation now) {
    return "has a slow disk: an fsync takes "
        + now.latency.lowMillis()
        + " ms, at least "
        + SLOW_FACTOR
        + " times as long as on its peers";
  }
}
