package io.flotilla.node.commands;

import static io.flotilla.node.commands.InfoText.decimal;
import static io.flotilla.node.commands.InfoText.field;
import static io.flotilla.node.commands.InfoText.human;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.session.stats.SessionCounters;
import io.flotilla.node.shard.hooks.NodeCall;
import io.flotilla.node.work.WorkQueue;
import io.flotilla.statemachine.apply.DatabaseSize;
import io.flotilla.statemachine.apply.KeyCounts;
import io.flotilla.statemachine.apply.ScriptCounts;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.keyspace.KeyspaceStats;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The INFO command. Reports the node's state with the sections and field names that Redis tools
 * expect, plus Flotilla's own raft section.
 *
 * <p>Raft logs are reported as the AOF. Fields that do not apply are in {@link ConstantInfoFields}.
 */
final class InfoCommand {
  static final List<CommandSpec> SPECS =
      List.of(
          CommandSpec.node("INFO [section [section ...]]")
              .summary("Returns information and statistics about the server.")
              .complexity("O(1)")
              .flags(LOADING, STALE)
              .categories(AclCategory.DANGEROUS)
              .tips(
                  "nondeterministic_output",
                  "request_policy:all_shards",
                  "response_policy:special"));

  /** How long INFO waits for statistics from the shard loops. */
  static final int REFRESH_TIMEOUT_MILLIS = 200;

  /** Sections returned when no section, or "default", is requested. */
  private static final Set<String> DEFAULT_SECTIONS =
      new LinkedHashSet<>(
          List.of(
              "server",
              "clients",
              "memory",
              "persistence",
              "stats",
              "replication",
              "cpu",
              "modules",
              "errorstats",
              "cluster",
              "keyspace",
              "keysizes",
              "raft"));

  /** Sections that report {@link DatasetStats}. */
  private static final Set<String> DATASET_SECTIONS =
      Set.of("memory", "persistence", "stats", "keyspace", "keysizes");

  private static final Set<String> KEY_SECTIONS = Set.of("keyspace", "keysizes");

  /** As many as one node may have pending. */
  private static final int MAX_QUEUED_ANSWERS = 16_384;

  private final WorkQueue answerQueue = new WorkQueue("info", 1, MAX_QUEUED_ANSWERS);
  private final NodeInfo nodeInfo;
  private final PeerQueries queries;
  private final ConfigParameters parameters;
  private final LastSave lastSave;
  private final long startupBytes;
  private final Map<String, BiConsumer<Report, StringBuilder>> sections = new LinkedHashMap<>();

  /** The inputs of one reply. */
  private record Report(
      SessionContext context, ClientPort port, int portNumber, DatasetStats dataset) {
    boolean isPlain() {
      return port != ClientPort.CLUSTER;
    }
  }

  InfoCommand(
      NodeInfo nodeInfo,
      ConfigParameters parameters,
      PeerQueries queries,
      LastSave lastSave,
      long startupBytes) {
    this.lastSave = lastSave;
    this.queries = queries;
    this.startupBytes = startupBytes;
    this.nodeInfo = nodeInfo;
    this.parameters = parameters;
    sections.put("server", this::server);
    sections.put("clients", this::clients);
    sections.put("memory", this::memory);
    sections.put("persistence", this::persistence);
    sections.put("stats", this::stats);
    sections.put("replication", this::replication);
    sections.put("cpu", (report, out) -> ProcessInfo.cpu(nodeInfo.processUsage(), out));
    sections.put(
        "modules",
        (report, out) ->
            BuiltInModules.infoValues(report.context())
                .forEach(each -> field(out, "module", each)));
    sections.put(
        "commandstats", (report, out) -> CommandStatistics.commandStats(report.context(), out));
    sections.put(
        "errorstats", (report, out) -> CommandStatistics.errorStats(report.context(), out));
    sections.put(
        "latencystats",
        (report, out) -> CommandStatistics.latencyStats(report.context(), parameters, out));
    sections.put(
        "cluster", (report, out) -> field(out, "cluster_enabled", report.isPlain() ? 0 : 1));
    sections.put("keyspace", InfoCommand::keyspace);
    sections.put(
        "keysizes",
        (report, out) -> out.append(KeyCounts.keySizeLines(report.dataset().databases())));
    sections.put("search", (report, out) -> SearchInfo.write(nodeInfo.searchIndexes(), out));
    sections.put("raft", this::raft);
  }

  void bind(Bindings bindings) {
    queries.serve(Query.DATASET_STATS, request -> datasetAnswer());
    DatasetReport info = this::report;
    bindings.inOrder("info", info).inEntry("info", info).forScripts("info", this::inScript);
  }

  private void report(
      Session session,
      byte[][] argv,
      UnaryOperator<NodeInfo.Replica> adjust,
      NodeCommand.ReplyCallback later) {
    if (session.isPlain() && !Collections.disjoint(requested(argv), DATASET_SECTIONS)) {
      askLeaders(session, argv, adjust, later);
    } else {
      withFreshStats(
              nodeInfo,
              (caller, arguments) -> info(caller, arguments, DatasetStats.ofNode(nodeInfo, adjust)))
          .begin(session, argv, later);
    }
  }

  /**
   * A script cannot wait for other nodes, so it gets the counts of the local replicas. If a plain
   * client's keys are not all among them, the two sections that count keys are omitted.
   */
  private Reply inScript(SessionContext context, NodeCall call) {
    List<NodeInfo.Replica> all =
        nodeInfo.replicas().stream().map(DatasetReport.currentFor(context, call)).toList();
    List<NodeInfo.Replica> covered = new ArrayList<>();
    List<DatabaseSize> otherShards = new ArrayList<>();
    for (NodeInfo.Replica each : call.plain() ? all : DatasetStats.covered(all)) {
      covered.add(each.with(each.stats().with(List.of())));
      if (!DatasetReport.isOwn(context, call, each)) {
        otherShards.addAll(each.stats().databases());
      }
    }
    Set<String> requested = requested(call.argv());
    RouteTable routes = context.router().table();
    if (call.plain()
        && !routes.held().containsAll(routes.view().shardsWithSlots())
        && requested.removeAll(KEY_SECTIONS)
        && requested.isEmpty()) {
      return Reply.error(
          "ERR INFO cannot count the keys of all shards in a script; call it outside the script");
    }
    byte[][] argv =
        Stream.concat(Stream.of("INFO"), requested.stream())
            .map(Ascii::bytes)
            .toArray(byte[][]::new);
    Reply text = info(context, call.plain(), argv, DatasetStats.ofNode(nodeInfo, covered, all));
    return Collections.disjoint(requested, KEY_SECTIONS)
        ? text
        : KeyCounts.template(text, call.stats().databases(), otherShards);
  }

  /** Only the leaders are certain to have applied the client's writes. */
  private void askLeaders(
      Session session,
      byte[][] argv,
      UnaryOperator<NodeInfo.Replica> adjust,
      NodeCommand.ReplyCallback later) {
    RouteTable routes = session.context().router().table();
    boolean asksAll = reportsJobs(argv);
    queries.ask(
        session,
        Query.DATASET_STATS,
        new byte[0][],
        node ->
            asksAll || routes.view().shards().stream().map(routes::leader).anyMatch(node::equals),
        answers -> {
          DatasetStats dataset = DatasetStats.ofCluster(answers, adjust);
          if (asksAll) {
            lastSave.update(session.context(), dataset.jobs().save());
          }
          return info(session, argv, dataset);
        },
        later);
  }

  /** Every node runs BGSAVE, but the INFO that libraries send on connecting waits for few nodes. */
  private boolean reportsJobs(byte[][] argv) {
    return requested(argv).contains("persistence")
        && (argv.length > 1 || PersistenceInfo.of(nodeInfo).isUsed());
  }

  /** Uses the previous values if a shard loop is too busy to respond before the query times out. */
  private CompletionStage<List<byte[]>> datasetAnswer() {
    return nodeInfo
        .refresh()
        .completeOnTimeout(null, queries.timeout().toNanos() / 2, TimeUnit.NANOSECONDS)
        .handle((done, failure) -> true)
        .thenCompose(refreshed ->
            answerQueue.submit(() -> DatasetStats.answer(nodeInfo, nodeInfo.replicas())));
  }

  /**
   * Refreshes the statistics before running the command. Uses the previous values if a shard loop
   * is too busy to respond.
   */
  static NodeCommand.Async withFreshStats(NodeInfo nodeInfo, NodeCommand.Sync command) {
    return (session, argv, later) -> {
      InfoReplyQueue reports = session.feature(InfoReplyQueue.class, InfoReplyQueue::new);
      Runnable report = () -> later.complete(command.execute(session, argv));
      CompletableFuture<?> unused =
          nodeInfo
              .refresh()
              .completeOnTimeout(null, REFRESH_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
              .whenComplete((done, failure) ->
                  session.connection().loop().execute(() -> reports.add(report)));
    };
  }

  private Set<String> requested(byte[][] argv) {
    Set<String> requested = new LinkedHashSet<>();
    for (int i = 1; i < argv.length; i++) {
      String name = CommandUtils.upper(argv[i]).toLowerCase(Locale.ROOT);
      switch (name) {
        case "default" -> requested.addAll(DEFAULT_SECTIONS);
        case "all", "everything" -> requested.addAll(sections.keySet());
        default -> requested.add(name);
      }
    }
    if (argv.length == 1) {
      requested.addAll(DEFAULT_SECTIONS);
    }
    return requested;
  }

  private Reply info(Session session, byte[][] argv, DatasetStats dataset) {
    return session.isPlain()
        ? info(
            new Report(
                session.context(),
                ClientPort.of(session),
                Integer.parseInt(PlainParameters.port(session)),
                dataset),
            argv)
        : info(session.context(), false, argv, dataset);
  }

  /** Builds the reply without a connection. Does not block; thread-safe. */
  Reply info(SessionContext context, boolean plain, byte[][] argv, DatasetStats dataset) {
    Node self = context.router().table().view().node(nodeInfo.self());
    var address = self == null ? null : plain ? self.plain() : self.client();
    ClientPort port = plain ? ClientPort.PLAIN : ClientPort.CLUSTER;
    return info(new Report(context, port, address == null ? 0 : address.port(), dataset), argv);
  }

  private Reply info(Report report, byte[][] argv) {
    Set<String> requested = requested(argv);
    StringBuilder out = new StringBuilder();
    sections.forEach((name, section) -> {
      if (requested.contains(name)) {
        out.append(out.isEmpty() ? "" : "\r\n").append("# ").append(title(name)).append("\r\n");
        section.accept(report, out);
        out.append(ConstantInfoFields.of(name));
      }
    });
    return CommandUtils.text(out.toString());
  }

  private static String title(String name) {
    return name.equals("cpu")
        ? "CPU"
        : name.substring(0, 1).toUpperCase(Locale.ROOT) + name.substring(1);
  }

  private void server(Report report, StringBuilder out) {
    field(out, "redis_version", CommandUtils.redisVersion(report.context()));
    ProcessInfo.server(nodeInfo, report.context().wallMillis(), out);
    field(out, "redis_mode", report.isPlain() ? "standalone" : "cluster");
    field(out, "tcp_port", report.portNumber());
  }

  private void clients(Report report, StringBuilder out) {
    SessionContext context = report.context();
    field(out, "connected_clients", context.clients().count());
    field(out, "cluster_connections", nodeInfo.links().size());
    field(out, "maxclients", context.settings().maxClients());
    long input = 0;
    long output = 0;
    int subscribers = 0;
    for (Session each : context.clients().all()) {
      input = Math.max(input, each.connection().inputBytes());
      output = Math.max(output, each.connection().outputBytes());
      subscribers += each.client().type() == ClientType.PUBSUB ? 1 : 0;
    }
    field(out, "client_recent_max_input_buffer", input);
    field(out, "client_recent_max_output_buffer", output);
    field(out, "pubsub_clients", subscribers);
    field(out, "watching_clients", context.counters().watches.clients());
    field(out, "total_watched_keys", context.counters().watches.keys());
    field(
        out, "blocked_clients", context.clients().blockedCount() + context.clients().pausedCount());
    field(out, "tracking_clients", context.registry().gauge("tracking_clients"));
    field(out, "clients_in_timeout_table", context.registry().gauge("clients_in_timeout_table"));
    field(out, "total_blocking_keys", context.registry().gauge("total_blocking_keys"));
    field(
        out,
        "total_blocking_keys_on_nokey",
        context.registry().gauge("total_blocking_keys_on_nokey"));
    field(out, "requests_in_flight_bytes", context.requestMemory().heldBytes());
  }

  private void memory(Report report, StringBuilder out) {
    SessionContext context = report.context();
    NodeInfo.Memory memory = nodeInfo.memory().withUsed(report.dataset().usedBytes());
    field(out, "used_memory", memory.used());
    field(out, "used_memory_human", human(memory.used()));
    field(out, "used_memory_rss", memory.resident());
    field(out, "used_memory_rss_human", human(memory.resident()));
    field(out, "used_memory_peak", memory.peak());
    field(out, "used_memory_peak_human", human(memory.peak()));
    field(
        out,
        "used_memory_peak_perc",
        decimal(100.0 * memory.used() / Math.max(1, memory.peak())) + "%");
    long dataset = memory.used();
    field(out, "used_memory_overhead", memory.needed() - dataset);
    field(out, "used_memory_dataset", dataset);
    field(out, "total_system_memory", ProcessUsage.SYSTEM_BYTES);
    field(out, "total_system_memory_human", human(ProcessUsage.SYSTEM_BYTES));
    field(out, "maxmemory", memory.max());
    field(out, "maxmemory_human", human(memory.max()));
    field(out, "maxmemory_policy", parameters.value(context, "maxmemory-policy"));
    field(out, "live_memory", memory.live());
    field(out, "live_memory_human", human(memory.live()));
    field(out, "writes_refused_above", memory.rejectThreshold());
    field(out, "writes_refused_above_human", human(memory.rejectThreshold()));
    field(out, "writes_refused", memory.full() ? 1 : 0);
    field(out, "mem_fragmentation_ratio", decimal((double) memory.resident() / memory.needed()));
    field(out, "mem_fragmentation_bytes", memory.resident() - memory.needed());
    field(out, "mem_clients_normal", context.clientBytes());
    field(
        out,
        "mem_cluster_links",
        nodeInfo.links().stream().mapToLong(NodeInfo.Link::sendBufferBytes).sum());
    field(out, "mem_allocator", "jvm");
    field(out, "used_memory_startup", startupBytes);
    field(out, "used_memory_dataset_perc", decimal(100.0 * dataset / memory.needed()) + "%");
    pool(context.pool(), out);
    allocator(HeapStats.now(), memory.resident(), out);
    scripts(report.dataset().scripts(), out);
  }

  private static void pool(MemoryPool pool, StringBuilder out) {
    field(out, "mem_pool_capacity", pool.capacityBytes());
    field(out, "mem_pool_data", pool.dataBytes());
    field(out, "mem_pool_reserved", pool.reservedBytes());
    for (MemoryUse use : MemoryUse.values()) {
      field(
          out,
          "mem_pool_" + use.label(),
          "reserved=" + pool.reservedBytes(use) + ",waiters=" + pool.waiters(use));
    }
  }

  private static void allocator(HeapStats heap, long resident, StringBuilder out) {
    field(out, "allocator_allocated", heap.used());
    field(out, "allocator_active", heap.committed());
    field(out, "allocator_resident", heap.committed());
    field(out, "allocator_frag_ratio", decimal(heap.fragmentationRatio()));
    field(out, "allocator_frag_bytes", heap.committed() - heap.used());
    field(out, "allocator_rss_ratio", "1.00");
    field(out, "allocator_rss_bytes", 0);
    field(out, "rss_overhead_ratio", decimal((double) resident / heap.committed()));
    field(out, "rss_overhead_bytes", resident - heap.committed());
  }

  private static void scripts(ScriptCounts lua, StringBuilder out) {
    field(out, "number_of_cached_scripts", lua.scripts());
    field(out, "number_of_functions", lua.functions());
    field(out, "number_of_libraries", lua.libraries());
    field(out, "used_memory_scripts_eval", lua.scriptBytes());
    field(out, "used_memory_functions", lua.libraryBytes());
    field(out, "used_memory_scripts", lua.scriptBytes() + lua.libraryBytes());
    field(out, "used_memory_scripts_human", human(lua.scriptBytes() + lua.libraryBytes()));
  }

  private void persistence(Report report, StringBuilder out) {
    // Clients wait while a server is loading, but plain clients do not need the local replicas.
    boolean loading = nodeInfo.isLoading() && !report.isPlain();
    field(out, "loading", loading ? 1 : 0);
    if (loading) {
      field(out, "loading_eta_seconds", 1);
    }
    field(out, "rdb_changes_since_last_save", report.dataset().changesSinceSnapshot());
    PersistenceInfo jobs = report.dataset().jobs();
    long savedMillis =
        report.isPlain() ? lastSave.millis(jobs.save()) : jobs.save().succeededMillis();
    jobs.writeFields(nodeInfo, savedMillis, report.context().wallMillis(), out);
  }

  private void stats(Report report, StringBuilder out) {
    SessionContext context = report.context();
    SessionCounters counters = context.counters();
    field(out, "total_connections_received", counters.connections.sum());
    field(out, "total_commands_processed", context.registry().calls());
    field(out, "instantaneous_ops_per_sec", context.commandsPerSecond());
    field(out, "total_net_input_bytes", counters.bytesIn.sum());
    field(out, "total_net_output_bytes", counters.bytesOut.sum());
    field(out, "instantaneous_input_kbps", decimal(counters.bytesInPerSecond() / 1024.0));
    field(out, "instantaneous_output_kbps", decimal(counters.bytesOutPerSecond() / 1024.0));
    field(out, "total_reads_processed", counters.reads.sum());
    field(out, "rejected_connections", counters.rejectedConnections.sum());
    field(
        out, "client_output_buffer_limit_disconnections", counters.outputLimitDisconnections.sum());
    field(
        out,
        "client_query_buffer_limit_disconnections",
        context.requestMemory().disconnections().sum());
    field(out, "sync_full", counters.fullSyncs.sum());
    field(out, "sync_partial_ok", counters.partialSyncs.sum());
    field(out, "sync_partial_err", counters.failedPartialSyncs.sum());
    field(out, "slowlog_commands_count", counters.slowCommands.sum());
    field(out, "slowlog_commands_time_ms_max", decimal(counters.slowestMicros.get() / 1000.0));
    field(out, "slowlog_commands_time_ms_sum", decimal(counters.slowMicros.sum() / 1000.0));
    field(out, "total_error_replies", counters.errorReplies.sum());
    field(out, "expired_keys", report.dataset().expiredKeys());
    KeyspaceStats.Expirations expirations = report.dataset().expirations();
    if (expirations != null) {
      field(out, "expired_keys_active", expirations.sweptKeys());
      field(out, "expired_subkeys", expirations.fields());
      field(out, "expired_subkeys_active", expirations.sweptFields());
    }
    field(out, "evicted_keys", report.dataset().evictedKeys());
    field(out, "evicted_clients", counters.evictedClients.sum());
    field(out, "keyspace_hits", report.dataset().keyspaceHits());
    field(out, "keyspace_misses", report.dataset().keyspaceMisses());
    for (String each :
        List.of(
            "pubsub_channels",
            "pubsub_patterns",
            "pubsubshard_channels",
            "tracking_total_keys",
            "tracking_total_items",
            "tracking_total_prefixes",
            "acl_access_denied_auth",
            "acl_access_denied_cmd",
            "acl_access_denied_key",
            "acl_access_denied_channel")) {
      field(out, each, context.registry().gauge(each));
    }
  }

  private void replication(Report report, StringBuilder out) {
    SessionContext context = report.context();
    new ReplicationInfo(nodeInfo, context, report.port())
        .info(context.wallMillis(), (name, value) -> field(out, name, value));
  }

  private static void keyspace(Report report, StringBuilder out) {
    out.append(
        KeyCounts.keyspaceLines(report.dataset().databases(), report.context().wallMillis()));
  }

  private void raft(Report report, StringBuilder out) {
    SessionContext context = report.context();
    RouteTable routes = context.router().table();
    field(out, "cluster_id", routes.view().clusterId());
    field(out, "node_id", nodeInfo.self().hex());
    field(out, "metadata_version", routes.view().version());
    field(out, "metadata_epoch", routes.view().epoch());
    for (NodeInfo.Replica replica : nodeInfo.replicas()) {
      Shard shard = routes.view().shard(replica.shard());
      NodeId leader = shard == null ? null : routes.leader(shard);
      field(
          out,
          "shard" + replica.number(),
          "role="
              + (replica.leading() ? "leader" : "follower")
              + ",leader="
              + (leader == null ? "none" : leader.brief())
              + ",term="
              + replica.term()
              + ",committed="
              + replica.committedIndex()
              + ",applied="
              + replica.appliedIndex()
              + ",keys="
              + replica.keys()
              + ",machine_time="
              + replica.stats().clockMillis());
    }
  }
}
