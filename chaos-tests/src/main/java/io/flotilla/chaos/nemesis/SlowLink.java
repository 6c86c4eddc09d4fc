package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.check.Liveness;
import io.flotilla.chaos.check.OverloadTargets;
import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.nemesis.Fault.Injected;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.chaos.workload.RawClient;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.ShardStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * A follower misses many writes and returns behind a slow link, while so many other voters are down
 * that the quorum needs it. Nothing commits until it has the data.
 */
final class SlowLink {
  private static final int BYTES_PER_SECOND = 3_000_000;
  private static final int VALUES = 120;
  private static final int VALUE_BYTES = 250_000;
  private static final Duration TRANSFER =
      Duration.ofMillis(1000L * VALUES * VALUE_BYTES / BYTES_PER_SECOND);

  /** Far above the target, so that the report shows by how much it was missed. */
  private static final Duration LIMIT = Duration.ofSeconds(60);

  private static final Duration PURGE_TIMEOUT = Duration.ofSeconds(15);
  private static final Duration ATTEMPT_TIMEOUT = Duration.ofSeconds(3);

  private SlowLink() {}

  static Injected inject(NemesisContext context, Random schedule) {
    Random random = new Random(schedule.nextLong());
    Cluster cluster = context.cluster();
    List<ShardStatus> shards =
        cluster.awaitHealthy().getShardsList().stream()
            .filter(each -> each.getSlotsCount() > 0 && voters(each).size() >= 3)
            .toList();
    if (shards.isEmpty()) {
      return Injected.instant("skipped: no shard has three voters");
    }
    ShardStatus shard = shards.get(random.nextInt(shards.size()));
    List<Integer> others = new ArrayList<>(voters(shard));
    Collections.shuffle(others, random);
    int slow = others.removeLast();
    kill(context, slow);
    LaggingNode lagging = new LaggingNode(cluster, slow);
    List<String> keys = Stream.generate(() -> ShardKeys.next(shard)).limit(VALUES).toList();
    keys.forEach(key -> awaitWrite(context, others, key, randomText(random)));
    boolean unused =
        MembershipFaults.pollUntil(PURGE_TIMEOUT, () -> purge(context, random, lagging));
    String fault =
        "%s needs %d MB of shard %d at %d MB/s, and %d of its %d logs are purged"
            .formatted(
                Cluster.nameOf(slow),
                VALUES * VALUE_BYTES / 1_000_000,
                shard.getNumber(),
                BYTES_PER_SECOND / 1_000_000,
                lagging.lacking(),
                lagging.groups());

    // The leader stays, because it certainly has all data.
    int leader = cluster.leaders().getOrDefault(shard.getNumber(), slow);
    others.sort(Comparator.comparing(node -> node != leader));
    List<Integer> live = others.subList(0, voters(shard).size() / 2);
    List<Integer> killed = others.subList(live.size(), others.size());
    killed.forEach(node -> kill(context, node));
    context.processes().network().limitBandwidth(slow, BYTES_PER_SECOND);
    context.start(slow);
    Optional<Duration> firstCommit =
        context.liveness().awaitLoaded(slow, new ArrayList<>())
            ? Liveness.timeToServe(
                LIMIT,
                () -> write(context, live, ShardKeys.next(shard), "1"),
                () -> LockSupport.parkNanos(Liveness.PAUSE.toNanos()),
                System::nanoTime)
            : Optional.empty();
    return new Injected(
        context.report(fault, OverloadTargets.checkTransfer(TRANSFER, firstCommit)),
        Duration.ZERO,
        () -> {
          cluster.network().heal();
          killed.forEach(context::start);
          // Otherwise every later snapshot would be large.
          keys.forEach(key -> awaitWrite(context, voters(shard), key, "0"));
        });
  }

  private static List<Integer> voters(ShardStatus shard) {
    return shard.getGroup().getReplicasList().stream()
        .filter(ReplicaStatus::getVoter)
        .map(replica -> Cluster.numberOf(replica.getNodeName()))
        .toList();
  }

  private static void kill(NemesisContext context, int node) {
    context.allowExit(node);
    context.cluster().kill(node);
  }

  private static String randomText(Random random) {
    byte[] bytes = new byte[VALUE_BYTES];
    random.nextBytes(bytes);
    return Base64.getEncoder().encodeToString(bytes).substring(0, VALUE_BYTES);
  }

  private static boolean purge(NemesisContext context, Random random, LaggingNode lagging) {
    Faults.purgeLogs(context, random);
    return lagging.lacking() == lagging.groups();
  }

  private static void awaitWrite(
      NemesisContext context, List<Integer> nodes, String key, String value) {
    Awaitility.await("a value of slow-link is written")
        .atMost(Cluster.HEALTH_TIMEOUT)
        .pollDelay(Duration.ZERO)
        .until(() -> write(context, nodes, key, value));
  }

  private static boolean write(
      NemesisContext context, List<Integer> nodes, String key, String value) {
    for (int node : nodes) {
      try (RawClient client = context.clientOf(node, ATTEMPT_TIMEOUT)) {
        if (client.send("SET", key, value) instanceof Completion.Ok<RespValue> ok
            && ok.result() instanceof RespValue.Simple) {
          return true;
        }
      }
    }
    return false;
  }
}
