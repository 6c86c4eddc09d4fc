package io.flotilla.node.sentinel;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.session.stats.SessionCounters;
import io.flotilla.statemachine.reply.Reply;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** INFO at the Sentinel port. Its clients and statistics are those of this port. Thread-safe. */
record SentinelInfo(Sentinel.Settings settings, SentinelHost host, SentinelClients clients) {
  /** Runs INFO with these section names. */
  Reply reply(SentinelView view, List<String> requested) {
    Map<String, Supplier<String>> sections = new LinkedHashMap<>();
    sections.put("Server", () -> server(view));
    sections.put("Clients", this::connections);
    sections.put("Stats", this::stats);
    sections.put("CPU", host::cpuInfo);
    sections.put("Sentinel", () -> masters(view));
    Predicate<String> isRequested = name -> requested.stream().anyMatch(name::equalsIgnoreCase);
    boolean all =
        requested.isEmpty() || Stream.of("all", "default", "everything").anyMatch(isRequested);
    String text =
        sections.entrySet().stream()
            .filter(section -> all || isRequested.test(section.getKey()))
            .map(section -> "# " + section.getKey() + "\r\n" + section.getValue().get())
            .collect(Collectors.joining("\r\n"));
    return new Reply.Verbatim("txt", text.getBytes(StandardCharsets.UTF_8));
  }

  private String server(SentinelView view) {
    return field("redis_version", view.redisVersion())
        + field("redis_mode", "sentinel")
        + field("tcp_port", settings.port())
        + host.serverInfo();
  }

  private String connections() {
    return field("connected_clients", clients.all().size())
        + field("maxclients", settings.maxClients())
        + field("client_recent_max_input_buffer", values(Connection::inputBytes).max().orElse(0))
        + field("client_recent_max_output_buffer", values(Connection::outputBytes).max().orElse(0))
        + field("pubsub_clients", subscriptions().filter(each -> !each.isEmpty()).count())
        + zeros("cluster_connections blocked_clients tracking_clients watching_clients")
        + zeros("clients_in_timeout_table total_watched_keys total_blocking_keys");
  }

  private String stats() {
    SessionCounters counters = clients.counters;
    return field("total_connections_received", counters.connections.sum())
        + field("total_commands_processed", counters.commands.sum())
        + field("total_net_input_bytes", counters.bytesIn.sum() + values(Connection::bytesIn).sum())
        + field(
            "total_net_output_bytes", counters.bytesOut.sum() + values(Connection::bytesOut).sum())
        + field("rejected_connections", counters.rejectedConnections.sum())
        + field(
            "pubsub_channels",
            subscriptions().flatMap(each -> each.names(false).stream()).distinct().count())
        + field(
            "pubsub_patterns",
            subscriptions().flatMap(each -> each.names(true).stream()).distinct().count())
        + field("total_error_replies", counters.errorReplies.sum())
        + field(
            "client_output_buffer_limit_disconnections", counters.outputLimitDisconnections.sum())
        + zeros("expired_keys evicted_keys keyspace_hits keyspace_misses latest_fork_usec")
        + zeros("sync_full sync_partial_ok sync_partial_err");
  }

  private String masters(SentinelView view) {
    ClusterView.Node master = view.master();
    StringBuilder out =
        new StringBuilder()
            .append(field("sentinel_masters", master == null ? 0 : settings.names().size()))
            .append(zeros("sentinel_tilt sentinel_total_tilt sentinel_running_scripts"))
            .append(zeros("sentinel_scripts_queue_length sentinel_simulate_failure_flags"))
            .append(field("sentinel_tilt_since_seconds", -1));
    for (int i = 0; master != null && i < settings.names().size(); i++) {
      out.append(
          field(
              "master" + i,
              "name=%s,status=%s,address=%s,slaves=%s,sentinels=%s"
                  .formatted(
                      settings.names().get(i),
                      view.isDown(master) ? "sdown" : "ok",
                      master.plain(),
                      view.replicas().size(),
                      view.otherSentinels().size() + 1)));
    }
    return out.toString();
  }

  private LongStream values(ToLongFunction<Connection> value) {
    return clients.all().stream().map(SentinelSession::connection).mapToLong(value);
  }

  private Stream<SentinelSubscriptions> subscriptions() {
    return clients.all().stream().map(SentinelSession::subscriptions);
  }

  /** Counters of things that never happen at this port. */
  private static String zeros(String names) {
    return names.replace(" ", ":0\r\n") + ":0\r\n";
  }

  private static String field(String name, Object value) {
    return name + ":" + value + "\r\n";
  }
}
