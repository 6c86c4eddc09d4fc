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

/** Faults that add, remove and drain nodes and shards, while a random node crashes at any step. */
final class TopologyFaults {
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(20);

  /**
   * A request is rejected while the slots that it needs are moving or another fault has a node
   * down.
   */
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(10);

  private static final Duration COMPLETION_TIMEOUT = Duration.ofMinutes(4);
  private static final int REPLICAS = 3;

  private TopologyFaults() {}

  /** Adds or removes a shard or changes the replica count, and sometimes cancels the change. */
  static Injected changeTopology(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    List<ShardStatus> shards =
        cluster.tryStatus().map(ClusterStatus::getShardsList).orElse(List.of());
    if (!context.isIntact() || shards.isEmpty()) {
      return Injected.instant("skipped: the cluster is degraded");
    }
    ReshapeRequest.Builder request = ReshapeRequest.newBuilder().setByValue(random.nextInt(4));
    if (random.nextInt(3) == 0) {
      request.getRebalanceBuilder().setReplicas(1 + random.nextInt(cluster.nodes()));
    } else if (shards.size() > cluster.nodes() - random.nextInt(2)) {
      request
          .getRemoveShardBuilder()
          .setShard(shards.get(random.nextInt(shards.size())).getShardId());
    } else {
      request.setAddShard(ReshapeRequest.AddShard.getDefaultInstance());
    }
    context.markDegraded();
    List<OperationStatus> started = new ArrayList<>();
    MembershipFaults.pollUntil(
        REQUEST_TIMEOUT, () -> submit(cluster, request).map(started::add).isPresent());
    String crash = crashRandomNode(context, random);
    boolean cancelled =
        !started.isEmpty()
            && random.nextInt(4) == 0
            && cluster
                .tryCall(
                    CALL_TIMEOUT,
                    admin ->
                        admin.cancelOperation(
                            CancelOperationRequest.newBuilder()
                                .setNumber(started.getFirst().getNumber())
                                .build()))
                .isPresent();
    return new Injected(
        (started.isEmpty() ? "rejected" : started.getFirst().getWhat())
            + (cancelled ? ", cancelled" : "")
            + crash,
        Duration.ZERO,
        () -> restore(context, random));
  }

  /** Removes a live or dead node, then adds it back empty. */
  static Injected leave(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    if (!context.isIntact() || cluster.nodes() <= REPLICAS) {
      return Injected.instant("skipped: no other node can take its replicas");
    }
    int node =
        Target.any(random, Target.ONE, Target.METADATA_LEADER).choose(cluster, random).getFirst();
    String name = Cluster.nameOf(node);
    Optional<NodeStatus> known = find(cluster, name);
    if (known.isEmpty()) {
      return Injected.instant("skipped: no node responded");
    }
    context.markDegraded();
    context.allowExit(node);
    boolean dead = random.nextBoolean();
    if (dead) {
      cluster.kill(node);
    }
    ReshapeRequest.Builder removal = ReshapeRequest.newBuilder().setRemoveNode(name);
    Optional<OperationStatus> unused = submit(cluster, removal);
    return new Injected(
        name + (dead ? ", dead" : ", alive") + crashRandomNode(context, random),
        Duration.ZERO,
        () -> {
          retryUntil(context, removal, status -> status.getNodesCount() < cluster.nodes());
          if (!MembershipFaults.pollUntil(COMPLETION_TIMEOUT, () -> !cluster.isRunning(node))) {
            context.violation(name + " did not exit after it was removed");
          }
          cluster.kill(node);
          cluster.wipe(node);
          context.start(node);
          ReshapeRequest.Builder addition = ReshapeRequest.newBuilder();
          addition.getAddNodesBuilder().addAdmins(known.get().getAdmin());
          MembershipFaults.pollUntil(
              COMPLETION_TIMEOUT, () -> submit(cluster, addition).isPresent());
          crashRandomNode(context, random);
          retryUntil(context, addition, cluster::isHealthy);
          restore(context, random);
        });
  }

  /** Drains a node of its leaderships for a while. */
  static Injected drain(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    String name = Cluster.nameOf(random.nextInt(cluster.nodes()));
    boolean drained = sendDrain(cluster, name, false);
    return new Injected(
        name + (drained ? "" : " (failed)"),
        Duration.ofMillis(random.nextInt(4_000)),
        () -> MembershipFaults.pollUntil(REQUEST_TIMEOUT, () -> sendDrain(cluster, name, true)));
  }

  private static boolean sendDrain(Cluster cluster, String name, boolean undrain) {
    return cluster
        .tryCall(
            CALL_TIMEOUT,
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
        .tryStatus()
        .flatMap(status ->
            status.getNodesList().stream().filter(each -> each.getName().equals(name)).findAny());
  }

  private static String crashRandomNode(NemesisContext context, Random random) {
    LockSupport.parkNanos(Duration.ofMillis(random.nextInt(5_000)).toNanos());
    int node =
        Target.any(random, Target.ONE, Target.METADATA_LEADER)
            .choose(context.cluster(), random)
            .getFirst();
    if (!context.cluster().isRunning(node)) {
      return "";
    }
    context.allowExit(node);
    context.cluster().kill(node);
    context.start(node);
    return "; " + Cluster.nameOf(node) + " crashed";
  }

  private static Optional<OperationStatus> submit(Cluster cluster, ReshapeRequest.Builder request) {
    return cluster.tryCall(CALL_TIMEOUT, admin -> admin.reshape(request.build()));
  }

  /** Restores three replicas per shard, which other faults rely on. */
  private static void restore(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    ReshapeRequest.Builder request = ReshapeRequest.newBuilder();
    request.getRebalanceBuilder().setReplicas(REPLICAS);
    retryUntil(context, request, status -> true);
    if (!cluster.tryStatus().map(TopologyFaults::hasAllReplicas).orElse(true)
        && MembershipFaults.pollUntil(
            REQUEST_TIMEOUT, () -> submit(cluster, request).isPresent())) {
      crashRandomNode(context, random);
    }
    retryUntil(context, request, TopologyFaults::hasAllReplicas);
    context.markIntact();
  }

  private static boolean hasAllReplicas(ClusterStatus status) {
    return status.getShardsList().stream()
        .allMatch(shard -> shard.getGroup().getReplicasCount() == REPLICAS);
  }

  /**
   * Waits for running operations to finish, and repeats the request until the cluster reaches the
   * desired state.
   */
  private static void retryUntil(
      NemesisContext context, ReshapeRequest.Builder request, Predicate<ClusterStatus> reached) {
    Cluster cluster = context.cluster();
    boolean done =
        MembershipFaults.pollUntil(
            COMPLETION_TIMEOUT,
            () -> {
              if (!running(cluster).map(List::isEmpty).orElse(false)) {
                return false;
              }
              if (cluster.tryStatus().filter(reached).isPresent()) {
                return true;
              }
              Optional<OperationStatus> unused = submit(cluster, request);
              return false;
            });
    if (!done) {
      context.violation(
          "topology change did not complete: "
              + request
              + running(cluster)
              + "; last error: "
              + cluster.lastFailure());
    }
  }

  private static Optional<List<OperationStatus>> running(Cluster cluster) {
    return cluster.tryCall(
        CALL_TIMEOUT,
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
