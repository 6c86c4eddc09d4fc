package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.check.Liveness;
import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.chaos.workload.RawClient;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.nodes.LocalStatusRequest;
import io.flotilla.proto.nodes.LocalStatusResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Applies {@link Liveness} to a cluster: each shard with a live quorum must acknowledge a SET, and
 * the metadata group must acknowledge a setting change.
 *
 * <p>The clock starts when every live node has opened its replicas, so JVM startup does not count.
 * (A node stays in the LOADING phase as long as its groups have no leader.)
 */
public final class LivenessCheck {
  /** Part of the violation for a group that did not serve. */
  public static final String NO_SERVICE = "a connected majority did not serve";

  /** Longer than a node parks a command that waits for a leader. */
  private static final Duration ATTEMPT_TIMEOUT = Duration.ofSeconds(3);

  /** A setting without effect while automatic balancing is off. */
  private static final String SETTING = "flotilla-balance-budget";

  private final NemesisContext context;
  private final Duration limit;
  private final AtomicLong settingValue = new AtomicLong(1L << 30);
  private int checks;
  private int failures;
  private Duration slowest = Duration.ZERO;

  LivenessCheck(NemesisContext context, Duration limit) {
    this.context = context;
    this.limit = limit;
  }

  /**
   * Checks all groups in parallel and reports violations to the nemesis context.
   *
   * @param live the running nodes, which must be connected
   * @param situation included in the violation message
   * @return whether every group with a live quorum served in time
   */
  boolean passes(List<Integer> live, String situation) {
    checks++;
    List<LocalStatusResponse> nodes = new ArrayList<>();
    List<ClusterStatus> status = new ArrayList<>();
    boolean started =
        live.stream().allMatch(node -> awaitLoaded(node, nodes) || context.isRetired(node))
            && MembershipFaults.pollUntil(
                Cluster.HEALTH_TIMEOUT,
                () -> context.cluster().tryStatus().map(status::add).isPresent());
    if (!started) {
      return fail("not all live nodes started " + situation);
    }
    Map<String, CompletableFuture<Optional<Duration>>> probes = new LinkedHashMap<>();
    if (hasMajority(status.getFirst().getMetadata().getGroupId(), nodes)) {
      probes.put("the metadata group", probe(() -> changeSetting(live)));
    }
    for (ShardStatus shard : status.getFirst().getShardsList()) {
      if (shard.getSlotsCount() > 0 && hasMajority(shard.getGroup().getGroupId(), nodes)) {
        probes.put("shard " + shard.getNumber(), probe(() -> write(shard, live)));
      }
    }
    if (probes.isEmpty()) {
      return fail("no group reports a live majority " + situation);
    }
    return allServe(probes, situation);
  }

  /**
   * Checks, while one node is faulty but may still be running, that every group with a quorum of
   * other nodes serves. The clients of each other node must be able to write and to read.
   *
   * @param before the status of the healthy cluster; a new one would wait for the faulty node
   * @param replyTimeout the time after which a shard's reply does not count
   */
  void checkDespite(int faulty, ClusterStatus before, Duration replyTimeout, String situation) {
    checks++;
    List<Integer> others =
        IntStream.range(0, context.cluster().nodes()).filter(n -> n != faulty).boxed().toList();
    Map<String, CompletableFuture<Optional<Duration>>> probes = new LinkedHashMap<>();
    if (hasMajorityWithout(faulty, before.getMetadata())) {
      probes.put("the metadata group", probe(() -> changeSetting(others)));
    }
    for (ShardStatus shard : before.getShardsList()) {
      if (shard.getSlotsCount() > 0 && hasMajorityWithout(faulty, shard.getGroup())) {
        for (int node : others) {
          probes.put(
              "shard " + shard.getNumber() + " through " + Cluster.nameOf(node),
              probe(() -> writeAndRead(shard, node, replyTimeout)));
        }
      }
    }
    boolean unused = allServe(probes, situation);
  }

  private static boolean hasMajorityWithout(int node, GroupStatus group) {
    List<String> voters =
        group.getReplicasList().stream()
            .filter(ReplicaStatus::getVoter)
            .map(ReplicaStatus::getNodeName)
            .toList();
    return voters.size() >= 3 || !voters.contains(Cluster.nameOf(node));
  }

  /** The first GET only finds the leader. Reads use another port between nodes than writes do. */
  private boolean writeAndRead(ShardStatus shard, int node, Duration timeout) {
    String key = ShardKeys.next(shard);
    try (RawClient client = context.workloadClientOf(node, timeout)) {
      return !(client.send("GET", key) instanceof Completion.Info<RespValue>)
          && succeeded(client.send("SET", key, "1"))
          && succeeded(client.send("GET", key));
    }
  }

  private static boolean succeeded(Completion<RespValue> completion) {
    return completion instanceof Completion.Ok<RespValue> ok
        && !(ok.result() instanceof RespValue.Failure);
  }

  private boolean allServe(
      Map<String, CompletableFuture<Optional<Duration>>> probes, String situation) {
    List<String> unavailable = new ArrayList<>();
    probes.forEach((group, probe) ->
        probe
            .join()
            .ifPresentOrElse(
                took -> slowest = took.compareTo(slowest) > 0 ? took : slowest,
                () -> unavailable.add(group)));
    return unavailable.isEmpty()
        || fail(
            "%s within %d s %s: %s"
                .formatted(
                    NO_SERVICE, limit.toSeconds(), situation, String.join(", ", unavailable)));
  }

  /** Returns the totals for the run's report. */
  public String summary() {
    return "%d checks, %d failed, slowest recovery %d ms"
        .formatted(checks, failures, slowest.toMillis());
  }

  private boolean fail(String description) {
    failures++;
    context.violation("LIVENESS: " + description);
    return false;
  }

  /** Waits until the node has opened its replicas, and adds its status. False if it has not. */
  boolean awaitLoaded(int node, List<LocalStatusResponse> into) {
    Cluster cluster = context.cluster();
    MembershipFaults.pollUntil(
        Cluster.HEALTH_TIMEOUT,
        () ->
            !cluster.isRunning(node)
                || cluster
                    .tryNodeCall(
                        node,
                        ATTEMPT_TIMEOUT,
                        a -> a.localStatus(LocalStatusRequest.getDefaultInstance()))
                    .filter(local -> local.getReplicasCount() > 0)
                    .map(into::add)
                    .isPresent());
    return into.stream().anyMatch(local -> local.getNode().getName().equals(Cluster.nameOf(node)));
  }

  private static boolean hasMajority(String group, List<LocalStatusResponse> nodes) {
    return Liveness.hasMajority(
        nodes.stream()
            .flatMap(node -> node.getReplicasList().stream())
            .filter(replica -> replica.getGroupId().equals(group))
            .map(replica ->
                new Liveness.View(
                    replica.getStatus().getCommittedIndex(), Set.copyOf(replica.getVotersList())))
            .toList(),
        nodes.stream().map(node -> node.getNode().getNodeId()).collect(Collectors.toSet()));
  }

  private CompletableFuture<Optional<Duration>> probe(BooleanSupplier write) {
    return CompletableFuture.supplyAsync(
        () ->
            Liveness.timeToServe(
                limit,
                write,
                () -> LockSupport.parkNanos(Liveness.PAUSE.toNanos()),
                System::nanoTime),
        task -> Thread.ofPlatform().name("liveness").daemon(true).start(task));
  }

  private boolean changeSetting(List<Integer> nodes) {
    return context
        .cluster()
        .tryCall(
            nodes,
            ATTEMPT_TIMEOUT,
            admin ->
                admin.setConfig(
                    SetConfigRequest.newBuilder()
                        .setName(SETTING)
                        .setValue(Long.toString(settingValue.incrementAndGet()))
                        .build()))
        .isPresent();
  }

  /**
   * Tries each live node, the last known leader first, so that redirections do not use up the
   * limit. Each attempt is in another slot, because a slot may be moving.
   */
  private boolean write(ShardStatus shard, List<Integer> live) {
    String leader = shard.getGroup().getLeaderName();
    Comparator<Integer> leaderFirst =
        Comparator.comparing(node -> !Cluster.nameOf(node).equals(leader));
    for (int node : live.stream().sorted(leaderFirst).toList()) {
      try (RawClient client = context.clientOf(node, ATTEMPT_TIMEOUT)) {
        if (client.send("SET", ShardKeys.next(shard), "1") instanceof Completion.Ok<RespValue> ok
            && ok.result() instanceof RespValue.Simple) {
          return true;
        }
      }
    }
    return false;
  }
}
