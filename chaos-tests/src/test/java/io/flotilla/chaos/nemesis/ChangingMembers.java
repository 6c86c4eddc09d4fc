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

/** Members of groups that come and go, and crash while they do. */
final class ChangingMembers {
  /** With elections and other faults in between. */
  private static final Duration REPLACE = Duration.ofMinutes(2);

  private static final Duration CALL = Duration.ofSeconds(10);

  /** A leadership must move within this time, whatever became of a member that was being filled. */
  private static final Duration MOVE = Duration.ofSeconds(45);

  private static final int TRANSFER_MILLIS = 5_000;
  private static final Duration PAUSE = Duration.ofMillis(300);

  private ChangingMembers() {}

  /** The disk of a node is lost; it comes back empty, and is put into its own place by a new id. */
  static Injected replace(Stage stage, Random random) {
    Target target = Target.any(random, ONE, LEADER, METADATA_LEADER);
    int node = target.choose(stage.cluster(), random).getFirst();
    if (!stage.isWhole()) {
      return nobody();
    }
    loseDisk(stage, node);
    return new Injected(
        target.told(List.of(node)) + " lost its disk",
        Duration.ofMillis(random.nextInt(3_000)),
        () -> putBack(stage, node));
  }

  private static Injected nobody() {
    return Injected.atOnce("nobody, for another node is still to be put into its place");
  }

  private static void loseDisk(Stage stage, int node) {
    stage.notWhole();
    stage.mayEnd(node);
    stage.cluster().kill(node);
    stage.cluster().wipe(node);
    stage.cluster().start(node);
  }

  private static void putBack(Stage stage, int node) {
    stage
        .cluster()
        .replace(node, REPLACE)
        .ifPresentOrElse(
            why -> stage.violation(Cluster.nameOf(node) + " could not be replaced; last: " + why),
            stage::whole);
    stage.start(node);
  }

  /**
   * The same, but the node dies while it is filled, and stays away for a while: the others must not
   * wait for it. Then it comes back as it was, or with another empty disk.
   */
  static Injected abandon(Stage stage, Random random) {
    Target target = Target.any(random, ONE, LEADER, METADATA_LEADER);
    Cluster cluster = stage.cluster();
    int node = target.choose(cluster, random).getFirst();
    if (!stage.isWhole()) {
      return nobody();
    }
    loseDisk(stage, node);
    boolean again = random.nextBoolean();
    return new Injected(
        target.told(List.of(node))
            + " lost its disk, and died while it was filled"
            + (again ? "; then its disk was lost again" : ""),
        Duration.ofMillis(random.nextInt(2_000)),
        () -> {
          // Only now: no leadership can move while another fault takes the majority.
          killWhileFilled(stage, node, random);
          if (again) {
            cluster.wipe(node);
          }
          cluster.start(node);
          putBack(stage, node);
        });
  }

  private static void killWhileFilled(Stage stage, int node, Random random) {
    Cluster cluster = stage.cluster();
    if (!within(REPLACE, () -> greet(cluster, node).isPresent())) {
      stage.violation(Cluster.nameOf(node) + " does not start with an empty disk");
    }
    // It is not to succeed; whether it has is seen when the node is put back.
    CompletableFuture<Optional<String>> filling =
        CompletableFuture.supplyAsync(
            () -> cluster.replace(node, CALL), Thread::startVirtualThread);
    LockSupport.parkNanos(Duration.ofMillis(500 + random.nextInt(5_000)).toNanos());
    cluster.kill(node);
    if (!within(MOVE, () -> movesLeadership(cluster, node, random))) {
      stage.violation(
          "no leadership could be moved for %d s after %s died while it was filled; last: %s"
              .formatted(MOVE.toSeconds(), Cluster.nameOf(node), cluster.lastFailure()));
    }
    Optional<String> unused = filling.join();
  }

  /** Tries to move a leadership within a group that the node was to be a member of. */
  private static boolean movesLeadership(Cluster cluster, int gone, Random random) {
    return cluster
        .maybeStatus()
        .filter(status -> status.getShardsCount() > 0)
        .map(status -> status.getShards(random.nextInt(status.getShardsCount())))
        .flatMap(shard -> moveLeadership(cluster, shard, Cluster.nameOf(gone)))
        .isPresent();
  }

  private static Optional<TransferLeaderResponse> moveLeadership(
      Cluster cluster, ShardStatus shard, String gone) {
    GroupStatus group = shard.getGroup();
    Optional<String> to =
        group.getReplicasList().stream()
            .filter(each -> each.getReachable() && each.getVoter())
            .map(ReplicaStatus::getNodeName)
            .filter(name -> !name.equals(gone) && !name.equals(group.getLeaderName()))
            .findAny();
    return to.flatMap(name ->
        cluster.maybeAsk(
            CALL,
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
   * A follower is taken out of a shard's group and killed while it removes its replica; it must
   * start again, and be a member again with an empty one.
   */
  static Injected remove(Stage stage, Random random) {
    Cluster cluster = stage.cluster();
    if (!stage.isWhole()) {
      return nobody();
    }
    Optional<Group> found = group(cluster, random);
    if (found.isEmpty()) {
      return Injected.atOnce("nobody, for no shard's leader was found");
    }
    Group group = found.get();
    List<Integer> followers = group.members.stream().filter(n -> n != group.leader).toList();
    int node = followers.get(random.nextInt(followers.size()));
    List<Node> rest = new ArrayList<>(group.voters);
    rest.remove(group.members.indexOf(node));
    if (rest.size() < 2) {
      return Injected.atOnce("nobody, for shard " + group.shard + " has too few members");
    }
    // A change that was not answered may have happened: the node is brought back in any case.
    boolean out = change(cluster, group, group.voters, rest);
    stage.notWhole();
    stage.mayEnd(node);
    if (out) {
      removeAndKill(cluster, group.id, node, random);
    }
    return new Injected(
        Cluster.nameOf(node)
            + (out
                ? " was killed while it removed its replica of shard "
                : " was perhaps taken out of shard ")
            + group.shard,
        Duration.ofMillis(random.nextInt(1_000)),
        () -> {
          stage.start(node);
          boolean back =
              within(
                  REPLACE,
                  () ->
                      group(cluster, group.shard)
                          .filter(now -> now.members.contains(node) || join(cluster, now, node))
                          .isPresent());
          if (back) {
            stage.whole();
          } else {
            stage.violation(
                "%s did not become a member of shard %d again; last: %s"
                    .formatted(Cluster.nameOf(node), group.shard, cluster.lastFailure()));
          }
        });
  }

  /** The kill comes before, amid or behind the removal; so may a snapshot. */
  private static void removeAndKill(Cluster cluster, String group, int node, Random random) {
    Thread snapshot =
        Thread.ofVirtual()
            .start(() ->
                cluster.maybeAskAsNode(
                    node,
                    CALL,
                    a -> a.snapshot(SnapshotRequest.newBuilder().setGroupId(group).build())));
    Thread removal =
        Thread.ofVirtual()
            .start(() ->
                cluster.maybeAskAsNode(
                    node,
                    CALL,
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
                .maybeAskAsNode(
                    node,
                    CALL,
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
        .maybeAskAsNode(group.leader, Duration.ofSeconds(30), a -> a.changeMembers(request))
        .isPresent();
  }

  /**
   * A shard's group as its leader sees it.
   *
   * @param members the voters' numbers, in the order of their records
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
            .maybeStatus()
            .flatMap(status ->
                status.getShardsList().stream().filter(s -> s.getNumber() == shard).findAny())
            .map(found -> found.getGroup().getGroupId());
    if (leader == null || id.isEmpty()) {
      return Optional.empty();
    }
    Optional<LocalReplica> replica =
        cluster
            .maybeAskAsNode(
                leader, CALL, a -> a.localStatus(LocalStatusRequest.getDefaultInstance()))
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
        .maybeAskAsNode(node, CALL, a -> a.greet(GreetRequest.getDefaultInstance()))
        .map(Greeting::getNode);
  }

  static boolean within(Duration patience, BooleanSupplier done) {
    long deadline = System.nanoTime() + patience.toNanos();
    while (!done.getAsBoolean()) {
      if (System.nanoTime() >= deadline) {
        return false;
      }
      LockSupport.parkNanos(PAUSE.toNanos());
    }
    return true;
  }
}
