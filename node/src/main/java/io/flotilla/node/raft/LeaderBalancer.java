package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gradually transfers leadership to each group's preferred leader, after startup and after
 * failures.
 *
 * <p>The metadata group chooses the preferred leaders: it spreads the shards evenly over the live
 * nodes with as few changes as possible. Each node handles only the groups that it leads, so no two
 * nodes move the same group. It transfers leadership only if the preferred node passes {@link
 * TransferTargets}, and only after leading for a while, so that an election settles first. It moves
 * one group at a time with a pause in between, and backs off for longer after a failure. A transfer
 * rejects writes for a fraction of a second, so few transfers matter more than immediate balance.
 *
 * <p>Ratis's priorities are not used: if a peer with higher priority is unreachable, every
 * candidate waits a full timeout (docs/internals/ratis.md).
 */
public final class LeaderBalancer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LeaderBalancer.class);

  /** Interval between checks. */
  private static final Duration PERIOD = Duration.ofSeconds(1);

  /**
   * How long after startup balancing is faster. No clients are being served yet, or all were just
   * interrupted, so leaders should move before clients learn their location.
   */
  static final Duration START = Duration.ofSeconds(20);

  /** The check interval, settle time and pause between transfers during startup. */
  private static final Duration START_PERIOD = Duration.ofMillis(200);

  static final Duration START_SETTLED = Duration.ofMillis(500);
  static final Duration START_PAUSE = Duration.ofMillis(300);

  /** How long a newly elected leader stays before it is moved. */
  static final Duration SETTLED = Duration.ofSeconds(3);

  /** Pause between two transfers started by this node. */
  static final Duration PAUSE = Duration.ofSeconds(2);

  /** Backoff for a group after a failed transfer. */
  static final Duration FAILURE_BACKOFF = Duration.ofSeconds(30);

  private final RaftHost host;
  private final Supplier<Map<GroupId, NodeId>> preferred;
  private final Plan plan;
  private final ScheduledExecutorService thread;
  private final long startupEndMillis;

  /** A group that this node leads, and the voters that could take over. */
  record LedGroup(GroupId group, List<NodeId> eligible, long ledMillis) {}

  /** A transfer to start. */
  record Transfer(GroupId group, NodeId to) {}

  /**
   * Starts balancing.
   *
   * @param preferred the current preferred leader of each group; queried on every check, may be
   *     empty, and may include groups that this node does not lead
   */
  public LeaderBalancer(RaftHost host, Supplier<Map<GroupId, NodeId>> preferred) {
    this.host = host;
    this.preferred = preferred;
    this.startupEndMillis = nowMillis() + START.toMillis();
    this.plan = new Plan(host.self(), startupEndMillis);
    this.thread =
        Executors.newSingleThreadScheduledExecutor(task -> {
          Thread t = new Thread(task, "flotilla-leader-balancer-" + host.self().brief());
          t.setDaemon(true);
          return t;
        });
    scheduleCheck();
  }

  private void scheduleCheck() {
    Duration period = nowMillis() < startupEndMillis ? START_PERIOD : PERIOD;
    var unused =
        thread.schedule(
            () -> {
              balance();
              scheduleCheck();
            },
            period.toMillis(),
            TimeUnit.MILLISECONDS);
  }

  private void balance() {
    try {
      Map<GroupId, NodeId> wanted = preferred.get();
      List<LedGroup> led = new ArrayList<>();
      for (GroupId group : host.groups()) {
        boolean misplaced = !wanted.getOrDefault(group, host.self()).equals(host.self());
        GroupStatus status = misplaced ? host.status(group) : null;
        if (status != null && status.role() == GroupStatus.Role.LEADER) {
          led.add(
              new LedGroup(group, host.transferTargets().eligible(status), status.roleMillis()));
        }
      }
      plan.next(wanted, led, nowMillis()).ifPresent(this::startTransfer);
    } catch (RuntimeException e) {
      log.error("leader balancing failed unexpectedly, retrying: node={}", host.self().brief(), e);
    }
  }

  private static long nowMillis() {
    return System.nanoTime() / 1_000_000;
  }

  private void startTransfer(Transfer transfer) {
    log.info(
        "transferring leadership to the preferred leader: group={} target={}",
        transfer.group,
        transfer.to.brief());
    host.counters().balancingTransfers.increment();
    var unused =
        host.transferLeadership(transfer.group, transfer.to)
            .exceptionally(e -> {
              log.info(
                  "cannot transfer leadership to the preferred leader, retrying later:"
                      + " group={} cause={}",
                  transfer.group,
                  e.getMessage());
              plan.failed(transfer.group, nowMillis());
              return null;
            });
  }

  @Override
  public void close() {
    thread.shutdownNow();
  }

  /**
   * The decision logic, without clock or I/O: takes the state and the time, and returns at most one
   * transfer.
   */
  static final class Plan {
    private final NodeId self;
    private final long startupEndMillis;
    private final Map<GroupId, Long> backoffUntil = new HashMap<>();
    private long pauseUntil = Long.MIN_VALUE;

    Plan(NodeId self, long startupEndMillis) {
      this.self = self;
      this.startupEndMillis = startupEndMillis;
    }

    /** The transfer that the caller should start now, if any. */
    synchronized Optional<Transfer> next(
        Map<GroupId, NodeId> preferred, List<LedGroup> led, long nowMillis) {
      if (nowMillis < pauseUntil) {
        return Optional.empty();
      }
      boolean starting = nowMillis < startupEndMillis;
      Duration settled = starting ? START_SETTLED : SETTLED;
      for (LedGroup ledGroup : led) {
        NodeId to = preferred.get(ledGroup.group);
        if (to != null
            && !to.equals(self)
            && ledGroup.ledMillis >= settled.toMillis()
            && nowMillis >= backoffUntil.getOrDefault(ledGroup.group, Long.MIN_VALUE)
            && ledGroup.eligible.contains(to)) {
          pauseUntil = nowMillis + (starting ? START_PAUSE : PAUSE).toMillis();
          return Optional.of(new Transfer(ledGroup.group, to));
        }
      }
      return Optional.empty();
    }

    /** Records a failed transfer. */
    synchronized void failed(GroupId group, long nowMillis) {
      backoffUntil.put(group, nowMillis + FAILURE_BACKOFF.toMillis());
    }
  }
}
