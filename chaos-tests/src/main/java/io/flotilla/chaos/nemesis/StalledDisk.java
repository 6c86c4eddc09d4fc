package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.nemesis.Fault.Injected;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/**
 * Stalls a follower's disk while its connections break, then crashes it and its leader.
 *
 * <p>All other nodes are paused, so a write may be acknowledged only once it is on the follower's
 * disk, which accepts no writes. Each broken connection makes the leader retransmit unacknowledged
 * entries. Then both are killed, and the follower restarts without the leader, with only what
 * reached its disk. It forms a quorum with the paused nodes, so any prematurely acknowledged write
 * is lost.
 */
final class StalledDisk {
  private static final Duration STALL_DURATION = Duration.ofSeconds(4);

  /** Breaks a few connections per second, while the leader still gets responses in between. */
  private static final int BREAKS_PER_MILLE = 40;

  /** Maximum wait for a new leader, including a restart on a busy host. */
  private static final Duration ELECTION_TIMEOUT = Duration.ofSeconds(30);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

  private StalledDisk() {}

  static Injected inject(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    int leader = Target.LEADER.choose(cluster, random).getFirst();
    List<Integer> others =
        new ArrayList<>(
            IntStream.range(0, cluster.nodes()).filter(n -> n != leader).boxed().toList());
    Collections.shuffle(others, random);
    int follower = others.removeFirst();

    others.forEach(cluster::pause);
    cluster.stallDisk(follower);
    String links = cluster.network().makeLossy(BREAKS_PER_MILLE, Duration.ZERO);
    LockSupport.parkNanos(STALL_DURATION.toNanos());
    for (int node : List.of(follower, leader)) {
      context.allowExit(node);
      cluster.kill(node);
    }
    cluster.unstallDisk(follower);
    cluster.network().heal();
    others.forEach(cluster::resume);
    context.start(follower);
    boolean elected = awaitOtherLeaders(cluster, leader);
    return new Injected(
        "the disk of %s stalled, %s; it restarted without its leader %s%s"
            .formatted(
                Cluster.nameOf(follower),
                links,
                Cluster.nameOf(leader),
                elected ? "" : ", and not every shard elected a new leader"),
        Duration.ofMillis(500L + random.nextInt(2_000)),
        () -> context.start(leader));
  }

  private static boolean awaitOtherLeaders(Cluster cluster, int oldLeader) {
    long deadline = System.nanoTime() + ELECTION_TIMEOUT.toNanos();
    while (System.nanoTime() < deadline) {
      Map<Integer, Integer> leaders = cluster.leaders();
      int shards = cluster.tryStatus().map(s -> s.getShardsCount()).orElse(Integer.MAX_VALUE);
      boolean all =
          leaders.entrySet().stream()
                  .filter(each -> each.getKey() != Cluster.METADATA && each.getValue() != oldLeader)
                  .count()
              == shards;
      if (all) {
        return true;
      }
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
    }
    return false;
  }
}
