package io.flotilla.chaos.nemesis;

import static io.flotilla.chaos.nemesis.Target.LEADER;
import static io.flotilla.chaos.nemesis.Target.METADATA_LEADER;
import static io.flotilla.chaos.nemesis.Target.ONE;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.nemesis.Fault.Injected;
import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.proto.admin.TransferLeaderResponse;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.ChangeMembersRequest;
import io.flotilla.proto.nodes.CloseReplicaRequest;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.nodes.LocalStatusRequest;
import io.flotilla.proto.nodes.LocalStatusResponse.LocalReplica;
import io.flotilla.proto.nodes.OpenReplicaRequest;
import io.flotilla.proto.nodes.SnapshotRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/** Faults that change a group's membership and crash members during the change. */
final class MembershipFaults {
  /** Allows for elections and concurrent faults. */
  private static final Duration REPLACE_TIMEOUT = Duration.ofMinutes(2);

  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(10);

  /**
   * A leadership transfer must succeed within this time, whatever happened to a member that was
   * catching up.
   */
  private static final Duration TRANSFER_TIMEOUT = Duration.ofSeconds(45);

  private static final int TRANSFER_MILLIS = 5_000;
  private static final Duration POLL_INTERVAL = Duration.ofMillis(300);

  private MembershipFaults() {}

  /** A node loses its disk, restarts empty, and replaces itself under a new ID. */
  static Injected replace(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, LEADER, METADATA_LEADER);
    int node = target.choose(context.cluster(), random).getFirst();
    if (!context.isIntact()) {
      return skipped();
    }
    loseDisk(context, node);
    return new Injected(
        target.describe(List.of(node)) + " lost its disk",
        Duration.ofMillis(random.nextInt(3_000)),
        () -> replaceAndRestart(context, node));
  }

  private static Injected skipped() {
    return Injected.instant("skipped: another node is still waiting to be replaced");
  }

  static void loseDisk(NemesisContext context, int node) {
    context.markDegraded();
    context.allowExit(node);
    context.cluster().kill(node);
    context.cluster().wipe(node);
    context.cluster().start(node);
  }

  static void replaceAndRestart(NemesisContext context, int node) {
    context
        .cluster()
        .replace(node, REPLACE_TIMEOUT)
        .ifPresentOrElse(
            reason ->
                context.violation(
                    Cluster.nameOf(node) + " could not be replaced; last error: " + reason),
            context::markIntact);
    context.start(node);
  }

  /**
   * Like {@link #replace}, but the node dies while catching up and stays down for a while; the
   * others must not wait for it. It then restarts with its data or with another empty disk.
   */
  static Injected abandon(NemesisContext context, Random random) {
    Target target = Target.any(random, ONE, LEADER, METADATA_LEADER);
    Cluster cluster = context.cluster();
    int node = target.choose(cluster, random).getFirst();
    if (!context.isIntact()) {
      return skipped();
    }
    loseDisk(context, node);
    boolean again = random.nextBoolean();
    return new Injected(
        target.describe(List.of(node))
            + " lost its disk and died while catching up"
            + (again ? "; then its disk was lost again" : ""),
        Duration.ofMillis(random.nextInt(2_000)),
        () -> {
          // Deferred until now, because leadership cannot move while another fault breaks the
          // quorum.
          killDuringCatchUp(context, node, random);
          if (again) {
            cluster.wipe(node);
          }
          cluster.start(node);
          replaceAndRestart(context, node);
        });
  }

  private static void killDuringCatchUp(NemesisContext context, int node, Random random) {
    Cluster cluster = context.cluster();
    if (!pollUntil(REPLACE_TIMEOUT, () -> greet(cluster, node).isPresent())) {
      context.violation(Cluster.nameOf(node) + " did not start with an empty disk");
    }
    // This replacement is not expected to succeed; the result is checked when the node is restored.
    CompletableFuture<Optional<String>> replacement =
        CompletableFuture.supplyAsync(
            () -> cluster.replace(node, CALL_TIMEOUT), Thread::startVirtualThread);
    LockSupport.parkNanos(Duration.ofMillis(500 + random.nextInt(5_000)).toNanos());
    cluster.kill(node);
    if (!pollUntil(TRANSFER_TIMEOUT, () -> tryTransferLeadership(cluster, node, random))) {
      context.violation(
          ("no leadership transfer succeeded for %d s after %s died while catching up;"
                  + " last error: %s")
              .formatted(
                  TRANSFER_TIMEOUT.toSeconds(), Cluster.nameOf(node), cluster.lastFailure()));
    }
    Optional<String> unused = replacement.join();
  }

  /** Tries to transfer leadership in a group that the node was joining. */
  private static boolean tryTransferLeadership(Cluster cluster, int deadNode, Random random) {
    return cluster
        .tryStatus()
        .filter(status -> status.getShardsCount() > 0)
        .map(status -> status.getShards(random.nextInt(status.getShardsCount())))
        .flatMap(shard -> transferLeadership(cluster, shard, Cluster.nameOf(deadNode)))
        .isPresent();
  }

  private static Optional<TransferLeaderResponse> transferLeadership(
      Cluster cluster, ShardStatus shard, String deadNode) {
    GroupStatus group = shard.getGroup();
    Optional<String> to =
        group.getReplicasList().stream()
            .filter(each -> each.getReachable() && each.getVoter())
            .map(ReplicaStatus::getNodeName)
            .filter(name -> !name.equals(deadNode) && !name.equals(group.getLeaderName()))
            .findAny();
    return to.flatMap(name ->
        cluster.tryCall(
            CALL_TIMEOUT,
            a ->
                a.transferLeader(
                    TransferLeaderRequest.newBuilder()
                        .setShard(Integer.toString(shard.getNumber()))
                        .setToNode(name)
                        .setTimeoutMillis(TRANSFER_MILLIS)
                        .build())));
  }

  // ------------------------------------------------------------------------------ removal

  /**
   * Removes a follower from a shard's group and kills it while it deletes its replica. It must
   * restart and rejoin with an empty replica.
   */
  static Injected remove(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    if (!context.isIntact()) {
      return skipped();
    }
    Optional<Group> found = group(cluster, random);
    if (found.isEmpty()) {
      return Injected.instant("skipped: no shard leader found");
    }
    Group group = found.get();
    List<Integer> followers = group.members.stream().filter(n -> n != group.leader).toList();
    int node = followers.get(random.nextInt(followers.size()));
    List<Node> rest = new ArrayList<>(group.voters);
    rest.remove(group.members.indexOf(node));
    if (rest.size() < 2) {
      return Injected.instant("skipped: shard " + group.shard + " has too few members");
    }
    // A change without a response may have been applied, so the node is always added back.
    boolean removed = change(cluster, group, group.voters, rest);
    context.markDegraded();
    context.allowExit(node);
    if (removed) {
      removeAndKill(cluster, group.id, node, random);
    }
    return new Injected(
        Cluster.nameOf(node)
            + (removed
                ? " was killed while it removed its replica of shard "
                : " may have been removed from shard ")
            + group.shard,
        Duration.ofMillis(random.nextInt(1_000)),
        () -> {
          context.start(node);
          boolean rejoined =
              pollUntil(
                  REPLACE_TIMEOUT,
                  () ->
                      group(cluster, group.shard)
                          .filter(now -> now.members.contains(node) || join(cluster, now, node))
                          .isPresent());
          if (rejoined) {
            context.markIntact();
          } else {
            context.violation(
                "%s did not rejoin shard %d; last error: %s"
                    .formatted(Cluster.nameOf(node), group.shard, cluster.lastFailure()));
          }
        });
  }

  /** The kill lands before, during or after the removal, and so may a snapshot. */
  private static void removeAndKill(Cluster cluster, String group, int node, Random random) {
    Thread snapshot =
        Thread.ofVirtual()
            .start(() ->
                cluster.tryNodeCall(
                    node,
                    CALL_TIMEOUT,
                    a -> a.snapshot(SnapshotRequest.newBuilder().setGroupId(group).build())));
    Thread removal =
        Thread.ofVirtual()
            .start(() ->
                cluster.tryNodeCall(
                    node,
                    CALL_TIMEOUT,
                    a ->
                        a.closeReplica(
                            CloseReplicaRequest.newBuilder().setGroupId(group).build())));
    LockSupport.parkNanos(Duration.ofMillis(random.nextInt(150)).toNanos());
    cluster.kill(node);
    try {
      snapshot.join();
      removal.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static boolean join(Cluster cluster, Group group, int node) {
    Optional<Node> fresh = greet(cluster, node);
    boolean open =
        fresh.isPresent()
            && cluster
                .tryNodeCall(
                    node,
                    CALL_TIMEOUT,
                    a ->
                        a.openReplica(OpenReplicaRequest.newBuilder().setGroupId(group.id).build()))
                .isPresent();
    return open
        && change(
            cluster,
            group,
            group.voters,
            Stream.concat(group.voters.stream(), fresh.stream()).toList());
  }

  private static boolean change(Cluster cluster, Group group, List<Node> from, List<Node> to) {
    ChangeMembersRequest request =
        ChangeMembersRequest.newBuilder()
            .setGroupId(group.id)
            .addAllExpectedVoters(from.stream().map(Node::getId).toList())
            .addAllVoters(to)
            .build();
    return cluster
        .tryNodeCall(group.leader, Duration.ofSeconds(30), a -> a.changeMembers(request))
        .isPresent();
  }

  /**
   * A shard's group as its leader sees it.
   *
   * @param members the voters' node numbers, in the same order as {@code voters}
   */
  private record Group(
      int shard, String id, int leader, List<Integer> members, List<Node> voters) {}

  private static Optional<Group> group(Cluster cluster, Random random) {
    List<Integer> shards =
        cluster.leaders().keySet().stream().filter(s -> s != Cluster.METADATA).sorted().toList();
    return shards.isEmpty()
        ? Optional.empty()
        : group(cluster, shards.get(random.nextInt(shards.size())));
  }

  private static Optional<Group> group(Cluster cluster, int shard) {
    Integer leader = cluster.leaders().get(shard);
    Optional<String> id =
        cluster
            .tryStatus()
            .flatMap(status ->
                status.getShardsList().stream().filter(s -> s.getNumber() == shard).findAny())
            .map(found -> found.getGroup().getGroupId());
    if (leader == null || id.isEmpty()) {
      return Optional.empty();
    }
    Optional<LocalReplica> replica =
        cluster
            .tryNodeCall(
                leader, CALL_TIMEOUT, a -> a.localStatus(LocalStatusRequest.getDefaultInstance()))
            .flatMap(status ->
                status.getReplicasList().stream()
                    .filter(each -> each.getGroupId().equals(id.get()) && each.getReady())
                    .findAny());
    if (replica.isEmpty()) {
      return Optional.empty();
    }
    List<Integer> members = new ArrayList<>();
    List<Node> voters = new ArrayList<>();
    for (int node = 0; node < cluster.nodes(); node++) {
      Optional<Node> record = greet(cluster, node);
      if (record.isPresent() && replica.get().getVotersList().contains(record.get().getId())) {
        members.add(node);
        voters.add(record.get());
      }
    }
    return voters.size() == replica.get().getVotersCount()
        ? Optional.of(new Group(shard, id.get(), leader, members, voters))
        : Optional.empty();
  }

  static Optional<Node> greet(Cluster cluster, int node) {
    return cluster
        .tryNodeCall(node, CALL_TIMEOUT, a -> a.greet(GreetRequest.getDefaultInstance()))
        .map(Greeting::getNode);
  }

  static boolean pollUntil(Duration timeout, BooleanSupplier done) {
    long deadline = System.nanoTime() + timeout.toNanos();
    while (!done.getAsBoolean()) {
      if (System.nanoTime() >= deadline) {
        return false;
      }
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
    }
    return true;
  }
}
