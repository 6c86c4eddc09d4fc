package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.nemesis.Fault.Injected;
import io.flotilla.proto.admin.CancelOperationRequest;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.DrainRequest;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.ShardStatus;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/**
 * An operator who adds, removes and drains nodes and shards, while some node crashes at any step.
 */
final class ChangingShape {
  private static final Duration CALL = Duration.ofSeconds(20);

  /**
   * A wish is refused while the slots that it needs are moving, or another fault has taken a node.
   */
  private static final Duration ASKING = Duration.ofSeconds(10);

  private static final Duration ENDING = Duration.ofMinutes(4);
  private static final int REPLICAS = 3;

  private ChangingShape() {}

  /** A shard comes or goes, or replicas do; now and then it is cancelled. */
  static Injected reshape(Stage stage, Random random) {
    Cluster cluster = stage.cluster();
    List<ShardStatus> shards =
        cluster.maybeStatus().map(ClusterStatus::getShardsList).orElse(List.of());
    if (!stage.isWhole() || shards.isEmpty()) {
      return Injected.atOnce("nothing, for the cluster is not whole");
    }
    ReshapeRequest.Builder wish = ReshapeRequest.newBuilder().setByValue(random.nextInt(4));
    if (random.nextInt(3) == 0) {
      wish.getRebalanceBuilder().setReplicas(1 + random.nextInt(cluster.nodes()));
    } else if (shards.size() > cluster.nodes() - random.nextInt(2)) {
      wish.getRemoveShardBuilder().setShard(shards.get(random.nextInt(shards.size())).getShardId());
    } else {
      wish.setAddShard(ReshapeRequest.AddShard.getDefaultInstance());
    }
    stage.notWhole();
    List<OperationStatus> begun = new ArrayList<>();
    ChangingMembers.within(ASKING, () -> begin(cluster, wish).map(begun::add).isPresent());
    String crash = crashSomeone(stage, random);
    boolean cancelled =
        !begun.isEmpty()
            && random.nextInt(4) == 0
            && cluster
                .maybeAsk(
                    CALL,
                    admin ->
                        admin.cancelOperation(
                            CancelOperationRequest.newBuilder()
                                .setNumber(begun.getFirst().getNumber())
                                .build()))
                .isPresent();
    return new Injected(
        (begun.isEmpty() ? "refused" : begun.getFirst().getWhat())
            + (cancelled ? ", cancelled" : "")
            + crash,
        Duration.ZERO,
        () -> restore(stage, random));
  }

  /** A node is removed, alive or dead, and comes again empty. */
  static Injected leave(Stage stage, Random random) {
    Cluster cluster = stage.cluster();
    if (!stage.isWhole() || cluster.nodes() <= REPLICAS) {
      return Injected.atOnce("nobody, for no other node could take its replicas");
    }
    int node =
        Target.any(random, Target.ONE, Target.METADATA_LEADER).choose(cluster, random).getFirst();
    String name = Cluster.nameOf(node);
    Optional<NodeStatus> known = find(cluster, name);
    if (known.isEmpty()) {
      return Injected.atOnce("nobody answered");
    }
    stage.notWhole();
    stage.mayEnd(node);
    boolean dead = random.nextBoolean();
    if (dead) {
      cluster.kill(node);
    }
    ReshapeRequest.Builder removal = ReshapeRequest.newBuilder().setRemoveNode(name);
    Optional<OperationStatus> unused = begin(cluster, removal);
    return new Injected(
        name + (dead ? ", dead" : ", alive") + crashSomeone(stage, random),
        Duration.ZERO,
        () -> {
          insist(stage, removal, status -> status.getNodesCount() < cluster.nodes());
          if (!ChangingMembers.within(ENDING, () -> !cluster.isRunning(node))) {
            stage.violation(name + " does not learn that it was removed");
          }
          cluster.kill(node);
          cluster.wipe(node);
          stage.start(node);
          ReshapeRequest.Builder addition = ReshapeRequest.newBuilder();
          addition.getAddNodesBuilder().addAdmins(known.get().getAdmin());
          ChangingMembers.within(ENDING, () -> begin(cluster, addition).isPresent());
          crashSomeone(stage, random);
          insist(stage, addition, cluster::isHealthy);
          restore(stage, random);
        });
  }

  /** A node leads nothing for a while. */
  static Injected drain(Stage stage, Random random) {
    Cluster cluster = stage.cluster();
    String name = Cluster.nameOf(random.nextInt(cluster.nodes()));
    boolean drained = tell(cluster, name, false);
    return new Injected(
        name + (drained ? "" : ", which did not work out"),
        Duration.ofMillis(random.nextInt(4_000)),
        () -> ChangingMembers.within(ASKING, () -> tell(cluster, name, true)));
  }

  private static boolean tell(Cluster cluster, String name, boolean undrain) {
    return cluster
        .maybeAsk(
            CALL,
            admin -> {
              if (!admin.identify(IdentifyRequest.getDefaultInstance()).getName().equals(name)) {
                throw Status.UNAVAILABLE.asRuntimeException();
              }
              return admin.drain(DrainRequest.newBuilder().setUndrain(undrain).build());
            })
        .isPresent();
  }

  private static Optional<NodeStatus> find(Cluster cluster, String name) {
    return cluster
        .maybeStatus()
        .flatMap(status ->
            status.getNodesList().stream().filter(each -> each.getName().equals(name)).findAny());
  }

  private static String crashSomeone(Stage stage, Random random) {
    LockSupport.parkNanos(Duration.ofMillis(random.nextInt(5_000)).toNanos());
    int node =
        Target.any(random, Target.ONE, Target.METADATA_LEADER)
            .choose(stage.cluster(), random)
            .getFirst();
    if (!stage.cluster().isRunning(node)) {
      return "";
    }
    stage.mayEnd(node);
    stage.cluster().kill(node);
    stage.start(node);
    return "; " + Cluster.nameOf(node) + " crashed";
  }

  private static Optional<OperationStatus> begin(Cluster cluster, ReshapeRequest.Builder wish) {
    return cluster.maybeAsk(CALL, admin -> admin.reshape(wish.build()));
  }

  /** Other faults count on three replicas. */
  private static void restore(Stage stage, Random random) {
    Cluster cluster = stage.cluster();
    ReshapeRequest.Builder wish = ReshapeRequest.newBuilder();
    wish.getRebalanceBuilder().setReplicas(REPLICAS);
    insist(stage, wish, status -> true);
    if (!cluster.maybeStatus().map(ChangingShape::hasAllReplicas).orElse(true)
        && ChangingMembers.within(ASKING, () -> begin(cluster, wish).isPresent())) {
      crashSomeone(stage, random);
    }
    insist(stage, wish, ChangingShape::hasAllReplicas);
    stage.whole();
  }

  private static boolean hasAllReplicas(ClusterStatus status) {
    return status.getShardsList().stream()
        .allMatch(shard -> shard.getGroup().getReplicasCount() == REPLICAS);
  }

  /** Waits for the end of what runs, and asks again for as long as the cluster is not as wished. */
  private static void insist(
      Stage stage, ReshapeRequest.Builder wish, Predicate<ClusterStatus> reached) {
    Cluster cluster = stage.cluster();
    boolean done =
        ChangingMembers.within(
            ENDING,
            () -> {
              if (!running(cluster).map(List::isEmpty).orElse(false)) {
                return false;
              }
              if (cluster.maybeStatus().filter(reached).isPresent()) {
                return true;
              }
              Optional<OperationStatus> unused = begin(cluster, wish);
              return false;
            });
    if (!done) {
      stage.violation(
          "a reshaping does not end: "
              + wish
              + running(cluster)
              + "; last: "
              + cluster.lastFailure());
    }
  }

  private static Optional<List<OperationStatus>> running(Cluster cluster) {
    return cluster.maybeAsk(
        CALL,
        admin ->
            admin
                .listOperations(ListOperationsRequest.getDefaultInstance())
                .getOperationsList()
                .stream()
                .filter(each ->
                    !each.hasMoveSlots()
                        && each.getState() == OperationState.OPERATION_STATE_RUNNING)
                .toList());
  }
}
