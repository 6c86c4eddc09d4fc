package io.flotilla.cli.follow;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.redis.RedisConnection;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.RedisReplicaState;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** The Redis server for which the cluster is left, as a replica of one of its nodes. */
final class Standby {
  /** Redis tries to connect every second. */
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(20);

  /** A server that cannot load the file, or cannot keep up, would start again forever. */
  private static final int MAX_SYNCHRONIZATIONS = 3;

  /** A replication stream, and the node that sends it. */
  record Link(NodeStatus node, RedisReplica replica) {}

  private final RedisSource redis;
  private final LeaveOptions.Link options;

  Standby(RedisSource redis, LeaveOptions.Link options) {
    this.redis = redis;
    this.options = options;
  }

  ServerInfo info() throws IOException {
    ServerInfo server = redis.refreshSingle();
    if (server.majorVersion() < 7
        || !server.fields().containsKey("master_replid")
        || server.isFlotilla()) {
      throw new CliException(
          ExitCode.REFUSED,
          "unsupported-target",
          server.address() + " is not a data server of Redis 7 or later, or of Valkey.");
    }
    return server;
  }

  RedisConnection connection() throws IOException {
    return redis.connection(redis.connector().url().address());
  }

  private static Stream<Link> links(ClusterStatus status) {
    return status.getNodesList().stream()
        .flatMap(node -> node.getRedisReplicasList().stream().map(each -> new Link(node, each)));
  }

  /** Returns the stream that the server is applying. */
  static Optional<Link> link(ServerInfo server, ClusterStatus status) {
    return links(status)
        .filter(link -> link.replica().getReplicationId().equals(server.text("master_replid")))
        .filter(link -> server.text("master_link_status").equals("up"))
        .findAny();
  }

  /** Whether the server is this cluster's replica, even if it is not connected. */
  boolean belongsTo(ServerInfo server, ClusterStatus status) {
    return !server.isMaster()
        && (master(server).equals(options.address())
            || status.getNodesList().stream()
                .anyMatch(node -> HostPort.of(node.getPlain()).equals(master(server)))
            || links(status)
                .anyMatch(link ->
                    link.replica().getReplicationId().equals(server.text("master_replid"))));
  }

  private static HostPort master(ServerInfo replica) {
    return new HostPort(replica.text("master_host"), (int) replica.number("master_port"));
  }

  /** Chooses the address to replicate from: the given one, the current one, or any node's. */
  HostPort address(ServerInfo server, ClusterStatus status) {
    HostPort given = options.address();
    if (given != null) {
      return given;
    }
    List<HostPort> addresses =
        status.getNodesList().stream()
            .filter(node -> node.getReachable() && node.getPlain().getPort() != 0)
            .sorted(Comparator.comparing(node -> !node.getNodeId().equals(status.getAnsweredBy())))
            .map(node -> HostPort.of(node.getPlain()))
            .toList();
    if (addresses.isEmpty()) {
      throw new CliException(
          ExitCode.REFUSED,
          "no-plain-port",
          "The target replicates from a plain port, and no node has one. Set listen.plain, or run `flotilla up --plain`.");
    }
    if (addresses.contains(master(server))) {
      return master(server);
    }
    if (isLoopback(addresses.getFirst()) && !isLoopback(server.address())) {
      throw new CliException(
          ExitCode.REFUSED,
          "no-master-address",
          "The node advertises "
              + addresses.getFirst()
              + ", which on the target's host may be another server. Pass the address at which the target reaches it as --master.");
    }
    return addresses.getFirst();
  }

  private static boolean isLoopback(HostPort address) {
    return address.host().matches("localhost|::1|127(\\.\\d+){3}");
  }

  /** Makes the server a read-only replica at once. Its data is erased when the file arrives. */
  void attach(HostPort address) throws IOException {
    if (!options.password().isEmpty()) {
      configure("masteruser", options.user());
      configure("masterauth", options.password());
    }
    if (options.tls()) {
      configure("tls-replication", "yes");
    }
    connection().call("REPLICAOF", address.host(), Integer.toString(address.port()));
  }

  private void configure(String name, String value) throws IOException {
    if (connection().tryCall("CONFIG", "SET", name, value).isError()) { // It can repeat the value.
      throw new CliException(
          ExitCode.REFUSED,
          "target-refused",
          "The target refused CONFIG SET " + name + ". Set it yourself, and omit the option.");
    }
  }

  /** Waits until the server has loaded the cluster's data. */
  Link awaitLink(FollowTarget cluster, FollowProgress progress) throws IOException {
    Set<String> attempts = new HashSet<>();
    Stopwatch idle = new Stopwatch();
    while (true) {
      ServerInfo server = info();
      ClusterStatus status = cluster.fullStatus();
      Optional<Link> link = link(server, status);
      if (link.isPresent()) {
        return link.get();
      }
      List<String> syncing =
          links(status)
              .map(Link::replica)
              .filter(each -> each.getState() == RedisReplicaState.REDIS_REPLICA_STATE_SYNCING)
              .filter(each -> each.getAddress().endsWith(":" + server.text("tcp_port")))
              .map(RedisReplica::getReplicationId)
              .toList();
      attempts.addAll(syncing);
      if (!syncing.isEmpty() || server.number("master_sync_in_progress") == 1) {
        idle = new Stopwatch();
        progress.status("The target is loading the data");
      }
      if (idle.exceeds(CONNECT_TIMEOUT)
          || attempts.size() - syncing.size() >= MAX_SYNCHRONIZATIONS) {
        throw new CliException(
            ExitCode.PARTIALLY_APPLIED,
            "no-link",
            "The target does not replicate this cluster from "
                + master(server)
                + "; its log has the reason. Check --master, --master-user, --master-password-file and --master-tls.");
      }
      Pause.of(Pause.RETRY);
    }
  }
}
