package io.flotilla.node.guards;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.guards.FaultReport.Port;
import io.flotilla.node.timing.Backoff;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Decides whether this node's disk, links or scheduling delay make it unfit to lead and to hold
 * leases (decision 0032). After any of these has ended, it stays unfit for a {@link Backoff}.
 *
 * <p>Every verdict is relative: a node is unfit only if, in one of its groups, other voters that do
 * not share the fault form a quorum. A fault that most nodes have therefore moves no leader.
 *
 * <p>Time is counted in ticks, so a process pause or a lack of CPU delays a verdict instead of
 * causing one. Not thread-safe.
 */
public final class FaultDetector {
  /** The interval between calls of {@link #tick}. */
  public static final Duration PERIOD = Duration.ofMillis(200);

  /** Begins the description of {@link LeaderFitness#CUT_OFF}. */
  public static final String CUT_OFF = "is cut off: ";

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

  /** The same for one link. Nodes notice a peer's failure or return up to four seconds apart. */
  private static final int LINK_CONFIRMATION_TICKS = 25;

  /** How long a disk must work before the node is fit again; this limits flapping. */
  static final int DISK_RECOVERY_TICKS = 50;

  /** A node is delayed if it cannot run for this share of the time, or pauses for long. */
  private static final int DELAYED_PERCENT = 40;

  /** It must also be delayed this many times as much as its peers. */
  private static final int DELAYED_FACTOR = 4;

  /** After a pause of the whole host, the peers' reports arrive within this time. */
  private static final int DELAY_CONFIRMATION_TICKS = 5;

  /** A node that has just started is not blamed for compiling its classes, or for late links. */
  private static final int WARM_UP_TICKS = 100;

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
      SchedulingDelay.Level delay,
      Map<NodeId, Port> unreachable,
      Map<NodeId, FaultReport> peers,
      Map<GroupId, Set<NodeId>> groups) {}

  /**
   * The result of a tick.
   *
   * @param report for the other nodes
   * @param cause the state to show to operators, which includes a shared stall; FIT if none
   * @param description that state as a predicate whose subject is the node; empty if none
   * @param successors the groups that this node must yield, with the voters that can take over
   */
  public record Verdict(
      FaultReport report,
      LeaderFitness cause,
      String description,
      Map<GroupId, List<NodeId>> successors) {
    public static final Verdict HEALTHY =
        new Verdict(
            new FaultReport(LeaderFitness.FIT, false, 0, 0, Map.of()),
            LeaderFitness.FIT,
            "",
            Map.of());

    public LeaderFitness fitness() {
      return report.fitness();
    }
  }

  private record PendingWrite(long progress, long ticks) {}

  /** A fault that a quorum of the group does not share. */
  private record Suspicion(
      GroupId group, LeaderFitness fault, String description, List<NodeId> successors) {}

  private final NodeId self;
  private final long stallTicks;
  private Map<Object, PendingWrite> pendingWrites = Map.of();
  private final Map<LeaderFitness, Long> suspectTicks = new EnumMap<>(LeaderFitness.class);
  private LeaderFitness lastDiskFault = LeaderFitness.FIT;
  private int recoveryTicks;
  private final Backoff backoff = Backoff.ofLeadership();
  private String lastFailure = "";
  private long tickCount;
  private boolean backsOff = true;

  /**
   * @param electionTimeoutMax if this is long, a stall begins at twice its value
   */
  public FaultDetector(NodeId self, Duration electionTimeoutMax) {
    this.self = self;
    this.stallTicks =
        Math.max(MIN_STALL.dividedBy(PERIOD), 2 * electionTimeoutMax.dividedBy(PERIOD));
  }

  /** Sets whether it reports DELAYED and RECOVERING, which version 0.3.0 takes for DRAINED. */
  public void setBacksOff(boolean enabled) {
    backsOff = enabled;
  }

  /** Backs off because a replica has given up a leadership that its backlog kept it from using. */
  public void recordBacklog() {
    backoff.fail(tickCount * PERIOD.toNanos());
    lastFailure = "leads with a backlog";
  }

  /** Judges the node. */
  public Verdict tick(Observation now) {
    long waitTicks = longestWait(now.pendingWrites);
    boolean stalled = waitTicks >= stallTicks;
    long nanos = ++tickCount * PERIOD.toNanos();
    boolean delayed =
        backsOff
            && tickCount > WARM_UP_TICKS
            && (now.delay.paused() || now.delay.percent() >= DELAYED_PERCENT);
    boolean recovering = recoveryTicks > 0 || backoff.isActive(nanos);
    if (waitTicks < WAITING_TICKS
        && !delayed
        && !recovering
        && suspectTicks.isEmpty()
        && isClear(now)) {
      return new Verdict(
          new FaultReport(
              LeaderFitness.FIT, false, now.latency.highMillis(), now.delay.percent(), Map.of()),
          LeaderFitness.FIT,
          "",
          Map.of());
    }
    Connectivity links = new Connectivity(self, now.unreachable, now.peers);
    List<Suspicion> suspicions = new ArrayList<>();
    now.groups.forEach((group, voters) -> {
      if (voters.contains(self)) {
        GroupCheck check = new GroupCheck(group, voters, links, now);
        if (stalled) {
          check.stalledDisk(waitTicks).ifPresent(suspicions::add);
        }
        if (delayed) {
          check.delayed().ifPresent(suspicions::add);
        }
        check.slowDisk().ifPresent(suspicions::add);
        check.cutOff().ifPresent(suspicions::add);
        check.brokenLink().ifPresent(suspicions::add);
      }
    });
    List<Suspicion> confirmed = confirm(suspicions);
    LeaderFitness fitness = diskFitness(confirmed, waitTicks >= WAITING_TICKS);
    String description = fitness.isFault() ? "is recovering from a stalled or slow disk" : "";
    Map<GroupId, List<NodeId>> successors = new HashMap<>();
    for (Suspicion each : confirmed) {
      if (!each.fault.isBetterThan(fitness)) {
        fitness = each.fault;
        description = each.description;
      }
      if (!each.successors.isEmpty()) {
        successors.put(each.group, each.successors);
      }
    }
    if (!confirmed.isEmpty() && tickCount > WARM_UP_TICKS) {
      backoff.fail(nanos);
      lastFailure = fitness.description();
    } else if (backsOff && fitness == LeaderFitness.FIT && backoff.isActive(nanos)) {
      fitness = LeaderFitness.RECOVERING;
      description =
          "has failed recently, and waits another "
              + backoff.remainingSeconds(nanos)
              + " s; the cause was \""
              + lastFailure
              + "\"";
    }
    if (stalled) {
      description =
          "has a stalled disk: a write has been waiting for "
              + PERIOD.multipliedBy(waitTicks).toSeconds()
              + " s";
    }
    return new Verdict(
        new FaultReport(
            fitness,
            waitTicks >= WAITING_TICKS,
            now.latency.highMillis(),
            now.delay.percent(),
            now.unreachable),
        stalled ? LeaderFitness.STALLED_DISK : fitness,
        description,
        successors);
  }

  /** Whether the disk is fast and all links work, which is the usual case and needs no analysis. */
  private static boolean isClear(Observation now) {
    for (FaultReport peer : now.peers.values()) {
      if (!peer.unreachable().isEmpty()) {
        return false;
      }
    }
    return now.unreachable.isEmpty() && now.latency.lowMillis() < SLOW_MILLIS;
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

  /** Returns the suspicions that have lasted long enough, the worst last. */
  private List<Suspicion> confirm(List<Suspicion> suspicions) {
    List<LeaderFitness> faults = suspicions.stream().map(Suspicion::fault).distinct().toList();
    suspectTicks.keySet().retainAll(faults);
    faults.forEach(fault -> suspectTicks.merge(fault, 1L, Long::sum));
    return suspicions.stream()
        .filter(each -> suspectTicks.getOrDefault(each.fault, 0L) >= confirmationTicks(each.fault))
        .sorted(Comparator.comparing(Suspicion::fault))
        .toList();
  }

  private static int confirmationTicks(LeaderFitness fault) {
    return switch (fault) {
      case STALLED_DISK -> STALL_CONFIRMATION_TICKS;
      case DELAYED -> DELAY_CONFIRMATION_TICKS;
      case BROKEN_LINK -> LINK_CONFIRMATION_TICKS;
      default -> CONFIRMATION_TICKS;
    };
  }

  /** Returns the disk's latest fault until it has recovered from it. */
  private LeaderFitness diskFitness(List<Suspicion> confirmed, boolean diskWaiting) {
    if (recoveryTicks == 0) {
      lastDiskFault = LeaderFitness.FIT;
    } else if (!diskWaiting) {
      recoveryTicks--;
    }
    for (Suspicion each : confirmed) {
      if (each.fault == LeaderFitness.STALLED_DISK || each.fault == LeaderFitness.SLOW_DISK) {
        lastDiskFault = each.fault;
        recoveryTicks = DISK_RECOVERY_TICKS;
      }
    }
    return lastDiskFault;
  }

  /** Compares this node with the other voters of one group. */
  private record GroupCheck(
      GroupId group, Set<NodeId> voters, Connectivity links, Observation now) {
    Optional<Suspicion> stalledDisk(long waitTicks) {
      List<NodeId> healthy = withFsyncsWithin(waitTicks * PERIOD.toMillis() / MAX_FSYNCS_PER_WRITE);
      List<NodeId> able = withQuorum(healthy, Port.PEER);
      // A stalled leader commits nothing, so a successor that has only Raft links is still better.
      return diskFault(
          LeaderFitness.STALLED_DISK, "", able.isEmpty() ? withQuorum(healthy, Port.RAFT) : able);
    }

    Optional<Suspicion> slowDisk() {
      if (now.latency.lowMillis() < SLOW_MILLIS) {
        return Optional.empty();
      }
      List<NodeId> healthy = withFsyncsWithin(now.latency.lowMillis() / SLOW_FACTOR);
      return diskFault(
          LeaderFitness.SLOW_DISK, describeLatency(now), withQuorum(healthy, Port.ADMIN));
    }

    /**
     * Only fit peers count, so a load that delays whichever node leads moves leadership no more
     * than once per backoff. It names no successors: the node still serves, and can wait for a good
     * one.
     */
    Optional<Suspicion> delayed() {
      int percent = now.delay.percent();
      List<NodeId> prompt =
          peers(peer ->
              peer.fitness() == LeaderFitness.FIT
                  && DELAYED_FACTOR * peer.delayPercent() <= percent);
      if (withQuorum(prompt, Port.ADMIN).isEmpty()) {
        return Optional.empty();
      }
      String description =
          LeaderFitness.DELAYED.description()
              + ": it could not run for "
              + percent
              + "% of the last seconds, at least "
              + DELAYED_FACTOR
              + " times as long as its peers";
      return Optional.of(new Suspicion(group, LeaderFitness.DELAYED, description, List.of()));
    }

    private Optional<Suspicion> diskFault(
        LeaderFitness fault, String description, List<NodeId> able) {
      return able.isEmpty()
          ? Optional.empty()
          : Optional.of(new Suspicion(group, fault, description, able));
    }

    /** A peer's overdue write delays the transfer, but says nothing about this node's links. */
    Optional<Suspicion> cutOff() {
      Port port = links.cutOffAt(voters);
      if (port == null || withQuorum(peers(peer -> true), port).isEmpty()) {
        return Optional.empty();
      }
      return Optional.of(
          new Suspicion(
              group,
              LeaderFitness.CUT_OFF,
              CUT_OFF + links.describe(voters, "other nodes"),
              withQuorum(peers(peer -> !peer.diskWaiting()), port)));
    }

    Optional<Suspicion> brokenLink() {
      if (links.disconnected().isEmpty()
          || peers(peer -> true).stream().noneMatch(this::servesMoreNodes)) {
        return Optional.empty();
      }
      return Optional.of(
          new Suspicion(
              group,
              LeaderFitness.BROKEN_LINK,
              "has a broken link: " + links.describe(links.disconnected(), "another node"),
              peers(peer -> !peer.diskWaiting()).stream().filter(this::servesMoreNodes).toList()));
    }

    private boolean servesMoreNodes(NodeId node) {
      return links.isBetterConnected(node)
          && links.hasQuorum(node, voters, voters.size(), Port.PEER);
    }

    private List<NodeId> withFsyncsWithin(long millis) {
      return peers(peer -> !peer.diskWaiting() && peer.fsyncMillis() <= millis);
    }

    private List<NodeId> peers(Predicate<FaultReport> isHealthy) {
      return voters.stream()
          .filter(node -> {
            FaultReport report = now.peers.get(node);
            return report != null && isHealthy.test(report);
          })
          .toList();
    }

    /** Returns those of the healthy voters that could lead with a quorum of them. */
    private List<NodeId> withQuorum(List<NodeId> healthy, Port last) {
      return healthy.stream()
          .filter(node -> links.hasQuorum(node, healthy, voters.size(), last))
          .toList();
    }
  }

  private static String describeLatency(Observation now) {
    return "has a slow disk: an fsync takes "
        + now.latency.lowMillis()
        + " ms, at least "
        + SLOW_FACTOR
        + " times as long as on its peers";
  }
}
