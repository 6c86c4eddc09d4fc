package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.check.Liveness;
import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.chaos.workload.RawClient;
import io.flotilla.proto.admin.ClusterStatus;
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
  private final AtomicLong settingValue = new AtomicLong(1L << 30);
  private int checks;
  private int failures;
  private Duration slowest = Duration.ZERO;

  LivenessCheck(NemesisContext context) {
    this.context = context;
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
      probes.put("the metadata group", probe(this::changeSetting));
    }
    for (ShardStatus shard : status.getFirst().getShardsList()) {
      if (shard.getSlotsCount() > 0 && hasMajority(shard.getGroup().getGroupId(), nodes)) {
        probes.put("shard " + shard.getNumber(), probe(() -> write(shard, live)));
      }
    }
    if (probes.isEmpty()) {
      return fail("no group reports a live majority " + situation);
    }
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
                    NO_SERVICE,
                    Liveness.LIMIT.toSeconds(),
                    situation,
                    String.join(", ", unavailable)));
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

  private boolean awaitLoaded(int node, List<LocalStatusResponse> into) {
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

  private static CompletableFuture<Optional<Duration>> probe(BooleanSupplier write) {
    return CompletableFuture.supplyAsync(
        () ->
            Liveness.timeToServe(
                write, () -> LockSupport.parkNanos(Liveness.PAUSE.toNanos()), System::nanoTime),
        task -> Thread.ofPlatform().name("liveness").daemon(true).start(task));
  }

  private boolean changeSetting() {
    return context
        .cluster()
        .tryCall(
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
