package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.nemesis.Fault.Injected;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.ShardStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/**
 * Faults that lose a node permanently and then require the remaining majority to serve ({@link
 * LivenessCheck}).
 *
 * <p>The membership change is a {@code node replace} of a live node by a spare process, so it also
 * works on three nodes. After the check, the lost node is replaced by an empty one and the spare
 * hands its replicas back. If the check fails, the lost node returns with its data instead, because
 * a group without a leader cannot replace it.
 */
final class PermanentLoss {
  private static final Duration REPLACE_TIMEOUT = Duration.ofMinutes(3);

  /** Moving a replica takes a few hundred milliseconds, and the loss falls within one such move. */
  private static final int STEP_MILLIS = 500;

  private final NemesisContext context;
  private final NodeProcesses cluster;
  private final ClusterStatus before;

  private PermanentLoss(NemesisContext context) {
    this.context = context;
    this.cluster = context.processes();
    this.before = cluster.awaitHealthy();
  }

  /** A minority goes down, and one node of it never returns. */
  static Injected lose(NemesisContext context, Random random) {
    PermanentLoss fault = new PermanentLoss(context);
    Target target = Target.any(random, Target.MINORITY, Target.LEADER, Target.METADATA_LEADER);
    List<Integer> down = target.choose(context.cluster(), random);
    down.forEach(fault::kill);
    String description = target.describe(down) + " went down";
    boolean served = context.liveness().passes(fault.running(), "after " + description);
    return new Injected(
        description + ", " + Cluster.nameOf(down.getFirst()) + " permanently",
        Duration.ZERO,
        () -> {
          down.subList(1, down.size()).forEach(context::start);
          fault.restore(down.getFirst(), served);
        });
  }

  /** A voter is lost while another voter's replicas move to a new node. */
  static Injected loseDuringChange(NemesisContext context, Random random) {
    PermanentLoss fault = new PermanentLoss(context);
    List<Integer> voters = fault.votersOfRandomShard(random);
    if (voters.size() < 3) {
      return Injected.instant("skipped: the shard has fewer than three voters");
    }
    int leaving = voters.get(0);
    int lost = voters.get(1);
    fault.startSpare(leaving);
    fault.beginMoveAndKill(leaving, lost, random);
    String description =
        "%s was lost while %s was replaced"
            .formatted(Cluster.nameOf(lost), Cluster.nameOf(leaving));
    return fault.check(description, leaving, lost);
  }

  /** A voter is down during a membership change, and returns when another one is lost. */
  static Injected loseAfterChange(NemesisContext context, Random random) {
    PermanentLoss fault = new PermanentLoss(context);
    List<Integer> voters = fault.votersOfRandomShard(random);
    if (voters.size() < 3) {
      return Injected.instant("skipped: the shard has fewer than three voters");
    }
    int leaving = voters.get(0);
    int lost = voters.get(1);
    int absent = voters.get(2);
    fault.startSpare(leaving);
    fault.kill(absent);
    fault.moveToSpare(leaving);
    fault.kill(lost);
    context.start(absent);
    String description =
        "%s missed the replacement of %s and returned when %s was lost"
            .formatted(Cluster.nameOf(absent), Cluster.nameOf(leaving), Cluster.nameOf(lost));
    return fault.check(description, leaving, lost);
  }

  private Injected check(String description, int leaving, int lost) {
    boolean served = context.liveness().passes(running(), "after " + description);
    return new Injected(
        description,
        Duration.ZERO,
        () -> {
          if (!served) {
            context.start(lost);
          }
          moveToSpare(leaving);
          if (served) {
            restore(lost, true);
          }
          moveBack(leaving);
        });
  }

  private List<Integer> votersOfRandomShard(Random random) {
    ShardStatus shard = before.getShards(random.nextInt(before.getShardsCount()));
    List<Integer> voters = new ArrayList<>();
    for (ReplicaStatus replica : shard.getGroup().getReplicasList()) {
      if (replica.getVoter()) {
        voters.add(Cluster.numberOf(replica.getNodeName()));
      }
    }
    Collections.shuffle(voters, random);
    return voters;
  }

  private List<Integer> running() {
    return IntStream.rangeClosed(0, cluster.spare()).filter(cluster::isRunning).boxed().toList();
  }

  private void kill(int node) {
    context.allowExit(node);
    cluster.kill(node);
  }

  private void startSpare(int leaving) {
    context.allowExit(leaving);
    cluster.start(cluster.spare());
    if (!MembershipFaults.pollUntil(
        REPLACE_TIMEOUT, () -> MembershipFaults.greet(cluster, cluster.spare()).isPresent())) {
      context.violation("the spare node did not start");
    }
  }

  /** Kills a node shortly after a random step of the replacement, which continues meanwhile. */
  private void beginMoveAndKill(int leaving, int lost, Random random) {
    ReplaceNodeRequest request = replacement(idOf(leaving), cluster.spare());
    // The first two steps register the new node. Each further step changes one group's voters.
    int steps = 2 + random.nextInt(1 + nodeOf(leaving).getReplicaOfCount());
    Duration delay = Duration.ofMillis(random.nextInt(STEP_MILLIS));
    boolean started =
        MembershipFaults.pollUntil(
            REPLACE_TIMEOUT,
            () ->
                cluster
                    .tryCall(
                        REPLACE_TIMEOUT,
                        admin -> {
                          var progress = admin.replaceNode(request);
                          for (int i = 0; i < steps && progress.hasNext(); i++) {
                            progress.next();
                          }
                          return true;
                        })
                    .isPresent());
    if (!started) {
      context.violation("the replacement did not start; last error: " + cluster.lastFailure());
    }
    LockSupport.parkNanos(delay.toNanos());
    kill(lost);
  }

  private void moveToSpare(int leaving) {
    replace(idOf(leaving), cluster.spare());
    cluster.kill(leaving);
  }

  private void moveBack(int leaving) {
    cluster.wipe(leaving);
    cluster.start(leaving);
    MembershipFaults.greet(cluster, cluster.spare())
        .ifPresentOrElse(
            spare -> replace(spare.getId(), leaving),
            () -> context.violation("the spare node did not respond"));
    context.start(leaving);
    cluster.kill(cluster.spare());
    cluster.wipe(cluster.spare());
  }

  private void restore(int lost, boolean withEmptyDisk) {
    if (withEmptyDisk) {
      cluster.wipe(lost);
      cluster.start(lost);
      replace(idOf(lost), lost);
    }
    context.start(lost);
  }

  private void replace(String old, int successor) {
    cluster
        .replace(replacement(old, successor), REPLACE_TIMEOUT)
        .ifPresent(reason ->
            context.violation(
                "%s could not replace %s; last error: %s"
                    .formatted(Cluster.nameOf(successor), old, reason)));
  }

  private ReplaceNodeRequest replacement(String old, int successor) {
    return ReplaceNodeRequest.newBuilder()
        .setOldNode(old)
        .setNewAdmin(cluster.advertisedAdmin(successor))
        .build();
  }

  private String idOf(int node) {
    return nodeOf(node).getNodeId();
  }

  private NodeStatus nodeOf(int node) {
    return before.getNodesList().stream()
        .filter(each -> each.getName().equals(Cluster.nameOf(node)))
        .findAny()
        .orElseThrow();
  }
}
