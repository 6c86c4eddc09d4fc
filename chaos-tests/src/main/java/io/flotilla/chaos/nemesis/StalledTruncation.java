package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.NodeNetwork.Direction;
import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.nemesis.Fault.Injected;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.chaos.workload.RawClient;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.ReplicaRole;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.nodes.LocalStatusRequest;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;

/**
 * Stalls a replica's log truncation across two leader changes, then crashes the replica.
 *
 * <ol>
 *   <li>Leader A is isolated and appends a tail that no other replica has. B is elected.
 *   <li>A's disk stalls and A reconnects to B, so the truncation of its tail is queued. C misses
 *       B's last entry, so only A can win the next election.
 *   <li>B is killed. If A campaigns, it may count its old flushed index and acknowledge a write.
 *   <li>A is killed. A and B restart without C, and an acknowledged write must still exist.
 * </ol>
 *
 * <p>The workloads pause meanwhile, because B's log must stay shorter than A's stale tail.
 */
public final class StalledTruncation {
  /** Part of the violation that this fault reports. */
  public static final String LOST = "an acknowledged write was lost after a stalled truncation";

  /** A leader appends an entry for each blocked client that leaves, without awaiting a commit. */
  private static final int STALE_ENTRIES = 60;

  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration SETTLE = Duration.ofMillis(700);
  private static final Duration ELECTION_TIMEOUT = Duration.ofSeconds(6);
  private static final Duration RESTART_TIMEOUT = Duration.ofSeconds(90);

  private final NemesisContext context;
  private final NodeProcesses cluster;
  private final ShardStatus shard;

  private StalledTruncation(NemesisContext context, ShardStatus shard) {
    this.context = context;
    this.cluster = context.processes();
    this.shard = shard;
  }

  static Injected inject(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    cluster.awaitHealthy();
    context.pauseClients(true);
    LockSupport.parkNanos(SETTLE.toNanos());
    ClusterStatus status = cluster.awaitHealthy();
    ShardStatus shard = status.getShards(random.nextInt(status.getShardsCount()));
    String description = new StalledTruncation(context, shard).run();
    cluster.network().heal();
    context.pauseClients(false);
    return Injected.instant("shard " + shard.getNumber() + ": " + description);
  }

  private String run() {
    List<Integer> voters =
        new ArrayList<>(
            shard.getGroup().getReplicasList().stream()
                .map(replica -> Cluster.numberOf(replica.getNodeName()))
                .toList());
    Optional<Integer> first = awaitLeader(voters);
    if (voters.size() != 3 || shard.getSlotsCount() == 0 || first.isEmpty()) {
      return "skipped: requires slots, a leader and three voters";
    }
    int a = first.get();
    voters.removeAll(List.of(a));
    Optional<Integer> second = isolateWithStaleTail(a) ? awaitLeader(voters) : Optional.empty();
    if (second.isEmpty()) {
      return Cluster.nameOf(a) + " got no stale tail, or no successor";
    }
    int b = second.get();
    voters.removeAll(List.of(b));
    int c = voters.getFirst();

    cluster.stallDisk(a);
    cluster.network().heal();
    cluster.network().partition(Direction.both(b, c));
    boolean unused = set(b, ShardKeys.next(shard), SETTLE);
    kill(b);
    String key = ShardKeys.next(shard);
    boolean acknowledged = awaitLeader(List.of(a)).isPresent() && set(a, key, CALL_TIMEOUT);
    kill(a);

    cluster.unstallDisk(a);
    cluster.network().partition(Direction.around(List.of(c), cluster.nodes()));
    context.start(a);
    context.start(b);
    if (acknowledged) {
      readBack(key, List.of(a, b));
    }
    return "%s crashed with a stalled truncation, and had acknowledged %s"
        .formatted(Cluster.nameOf(a), acknowledged ? "a write" : "nothing");
  }

  private boolean isolateWithStaleTail(int leader) {
    InetSocketAddress address = cluster.client(leader);
    List<RespConnection> blocked = new ArrayList<>();
    try {
      try {
        for (int i = 0; i < STALE_ENTRIES; i++) {
          blocked.add(
              RespConnection.open(address.getHostString(), address.getPort(), CALL_TIMEOUT));
          blocked.getLast().write("BLPOP", ShardKeys.next(shard), "0");
          blocked.getLast().flush();
        }
        LockSupport.parkNanos(SETTLE.toNanos());
        cluster.network().partition(Direction.around(List.of(leader), cluster.nodes()));
      } finally {
        for (RespConnection connection : blocked) {
          connection.close();
        }
      }
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private Optional<Integer> awaitLeader(List<Integer> among) {
    List<Integer> leaders = new ArrayList<>();
    boolean unused =
        MembershipFaults.pollUntil(
            ELECTION_TIMEOUT, () -> leaders.addAll(among.stream().filter(this::leads).toList()));
    return leaders.stream().findFirst();
  }

  private boolean leads(int node) {
    return cluster
        .tryNodeCall(
            node, CALL_TIMEOUT, a -> a.localStatus(LocalStatusRequest.getDefaultInstance()))
        .stream()
        .flatMap(status -> status.getReplicasList().stream())
        .anyMatch(replica ->
            replica.getGroupId().equals(shard.getGroup().getGroupId())
                && replica.getStatus().getRole() == ReplicaRole.REPLICA_ROLE_LEADER
                && replica.getReady());
  }

  private void kill(int node) {
    context.allowExit(node);
    cluster.kill(node);
  }

  private boolean set(int node, String key, Duration timeout) {
    try (RawClient client = context.clientOf(node, timeout)) {
      return client.send("SET", key, "1") instanceof Completion.Ok<RespValue> ok
          && ok.result() instanceof RespValue.Simple;
    }
  }

  private void readBack(String key, List<Integer> nodes) {
    List<RespValue> replies = new ArrayList<>();
    boolean replied =
        MembershipFaults.pollUntil(
            RESTART_TIMEOUT,
            () -> nodes.stream().anyMatch(n -> get(n, key).map(replies::add).isPresent()));
    if (!replied) {
      context.violation(
          "shard " + shard.getNumber() + " does not serve after a stalled truncation");
    } else if (replies.getFirst() instanceof RespValue.Null) {
      context.violation(LOST + ": " + key);
    }
  }

  private Optional<RespValue> get(int node, String key) {
    try (RawClient client = context.clientOf(node, CALL_TIMEOUT)) {
      return client.send("GET", key) instanceof Completion.Ok<RespValue> ok
          ? Optional.of(ok.result())
          : Optional.empty();
    }
  }
}
