package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.check.Liveness;
import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Ending;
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
 * Applies {@link Liveness} to a cluster: each shard with a live majority must acknowledge a SET,
 * and the metadata group a changed setting.
 *
 * <p>The clock starts when every live node has opened its replicas, so JVM startup does not count.
 * (A node stays in the phase LOADING for as long as its groups have no leader.)
 */
public final class LivenessCheck {
  /** Part of the violation for a group that did not serve. */
  public static final String NO_SERVICE = "a connected majority did not serve";

  /** Longer than a node parks a command that waits for a leader. */
  private static final Duration ATTEMPT = Duration.ofSeconds(3);

  /** A setting without effect while automatic balancing is off. */
  private static final String SETTING = "flotilla-balance-budget";

  private final Stage stage;
  private final AtomicLong settingValue = new AtomicLong(1L << 30);
  private int checks;
  private int failures;
  private Duration slowest = Duration.ZERO;

  LivenessCheck(Stage stage) {
    this.stage = stage;
  }

  /**
   * Checks all groups in parallel and reports violations to the stage.
   *
   * @param live the running nodes, which must be connected
   * @param situation for the violation's text
   * @return whether every group with a live majority served in time
   */
  boolean passes(List<Integer> live, String situation) {
    checks++;
    List<LocalStatusResponse> nodes = new ArrayList<>();
    List<ClusterStatus> status = new ArrayList<>();
    boolean started =
        live.stream().allMatch(node -> awaitLoaded(node, nodes) || stage.isRetired(node))
            && ChangingMembers.within(
                Cluster.PATIENCE, () -> stage.cluster().maybeStatus().map(status::add).isPresent());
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
    List<String> silent = new ArrayList<>();
    probes.forEach((group, probe) ->
        probe
            .join()
            .ifPresentOrElse(
                took -> slowest = took.compareTo(slowest) > 0 ? took : slowest,
                () -> silent.add(group)));
    return silent.isEmpty()
        || fail(
            "%s within %d s %s: %s"
                .formatted(
                    NO_SERVICE, Liveness.LIMIT.toSeconds(), situation, String.join(", ", silent)));
  }

  /** The totals, for the run's verdict. */
  public String summary() {
    return "%d checks, %d failed, slowest recovery %d ms"
        .formatted(checks, failures, slowest.toMillis());
  }

  private boolean fail(String what) {
    failures++;
    stage.violation("LIVENESS: " + what);
    return false;
  }

  private boolean awaitLoaded(int node, List<LocalStatusResponse> into) {
    Cluster cluster = stage.cluster();
    ChangingMembers.within(
        Cluster.PATIENCE,
        () ->
            !cluster.isRunning(node)
                || cluster
                    .maybeAskAsNode(
                        node, ATTEMPT, a -> a.localStatus(LocalStatusRequest.getDefaultInstance()))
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
    return stage
        .cluster()
        .maybeAsk(
            ATTEMPT,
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
      try (RawClient client = stage.clientOf(node, ATTEMPT)) {
        if (client.say("SET", ShardKeys.next(shard), "1") instanceof Ending.Ok<RespValue> ok
            && ok.result() instanceof RespValue.Simple) {
          return true;
        }
      }
    }
    return false;
  }
}
