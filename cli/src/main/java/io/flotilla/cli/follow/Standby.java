package io.flotilla.cli.follow;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.redis.RedisConnection;
import io.flotilla.cli.redis.RedisReply;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.cli.redis.WriteProbe;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.RedisReplicaState;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.migration.ReplicaAnnouncement;
import io.flotilla.proto.migration.ReplicationIds;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The Redis server for which the cluster is left, as a replica of one of its nodes. */
final class Standby {
  /** Redis tries to connect every second. */
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(20);

  /** A server that cannot load the file, or cannot keep up, would start again forever. */
  private static final int MAX_SYNCHRONIZATIONS = 3;

  /** Ends a CLIENT PAUSE if this process is killed. */
  private static final String PAUSE_MILLIS = "10000";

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
          server.address()
              + " is not a data server of Redis 7 or later, or of Valkey."
              + (server.isFlotilla()
                  ? " To move to a Flotilla cluster, run `flotilla follow` there."
                  : ""));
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

  /**
   * Whether the server's history proves that it has only an earlier state of the cluster's data: it
   * has applied one of the cluster's streams, and has accepted no write of its own since.
   *
   * @param latest has the ID of a stream from before IDs named their cluster
   */
  static boolean hasEarlierState(ServerInfo server, ClusterStatus status, LiveMigration latest) {
    Predicate<String> isStream =
        id ->
            ReplicationIds.isOf(status.getClusterId(), id)
                || (!id.isEmpty() && id.equals(latest.getReplicationId()))
                || links(status).anyMatch(link -> link.replica().getReplicationId().equals(id));
    return (!server.isMaster() && isStream.test(server.text("master_replid")))
        || (isStream.test(server.text("master_replid2"))
            && server.number("repl_backlog_active") == 1 // Otherwise writes leave the offset alone.
            && server.replicationOffset() < server.number("second_repl_offset"));
  }

  static boolean isEmpty(ServerInfo server) {
    return server.totalKeys() + server.number("number_of_libraries") == 0;
  }

  WriteProbe probeWrite() throws IOException {
    return redis.probeWrite(redis.connector().url().address());
  }

  List<String> modules() throws IOException {
    List<String> names = new ArrayList<>();
    for (RedisReply module : connection().tryCall("MODULE", "LIST").elements()) {
      names.add(module.at(1).text());
    }
    return names;
  }

  /** Whether a Sentinel is connected to the server; empty if this user cannot find out. */
  Optional<Boolean> isMonitored() throws IOException {
    RedisReply clients = connection().tryCall("CLIENT", "LIST", "TYPE", "pubsub");
    RedisReply subscribers = connection().tryCall("PUBSUB", "NUMSUB", "__sentinel__:hello");
    if (clients.isError() && subscribers.isError()) {
      return Optional.empty();
    }
    return Optional.of(
        clients.text().contains(" name=sentinel-")
            || (!subscribers.isError() && subscribers.at(1).number() > 0));
  }

  /** What the server tells a cluster about itself; null if it does not report that. */
  @Nullable ReplicaAnnouncement announcement() throws IOException {
    String value = connection().setting(ReplicaAnnouncement.SETTING);
    return value == null ? null : ReplicaAnnouncement.parse(value);
  }

  /** Sets its role for later handshakes, or removes all labels if that is empty. */
  boolean announce(String role) throws IOException {
    ReplicaAnnouncement current = announcement();
    if (current == null) {
      return false;
    }
    ReplicaAnnouncement next = current.with(role, role.isEmpty() ? List.of() : modules());
    return next.equals(current)
        || !connection()
            .tryCall("CONFIG", "SET", ReplicaAnnouncement.SETTING, next.toString())
            .isError();
  }

  /** Ends the refusal of writes from the cut-over that brought the data to the cluster. */
  void liftRefusal() throws IOException {
    if (WriteRefusal.isInForce(connection())) {
      connection().call("CONFIG", "SET", WriteRefusal.MIN_REPLICAS, "0");
    }
  }

  /** Makes the server's settings survive a restart. Returns false if it cannot. */
  boolean saveConfiguration() throws IOException {
    return !connection().tryCall("CONFIG", "REWRITE").isError();
  }

  static HostPort master(ServerInfo replica) {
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

  /**
   * Makes the server a read-only replica at once, and lets this cluster erase its data.
   *
   * @param requireConsent throws unless that data may be erased; no client can write meanwhile
   */
  void attach(HostPort address, String clusterId, Consumer<ServerInfo> requireConsent)
      throws IOException {
    connection().call("CLIENT", "PAUSE", PAUSE_MILLIS, "WRITE");
    try {
      requireConsent.accept(info());
      announce(ReplicationIds.tag(clusterId));
      replicate(address);
    } finally {
      connection().call("CLIENT", "UNPAUSE");
    }
  }

  private void replicate(HostPort address) throws IOException {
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
