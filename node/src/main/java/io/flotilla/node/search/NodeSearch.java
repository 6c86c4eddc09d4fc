package io.flotilla.node.search;

import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.MetadataEditor;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.peer.PeerCalls;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.node.session.CommandFeature;
import io.flotilla.node.session.CommandRegistry;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.timing.Ticker;
import io.flotilla.node.work.WorkQueue;
import io.flotilla.search.request.IndexStatistics;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Stamping;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The search feature of one node. Thread-safe. */
public final class NodeSearch implements CommandFeature {
  /** The commands that the node handles. */
  public static final List<CommandGroup> COMMAND_GROUPS =
      List.of(
          CommandGroup.of("search", AclCategory.SEARCH, List.of(QueryCommands.SPECS)),
          IndexCommands.GROUP);

  /** How long a changed definition waits for another node. */
  private static final Duration PROPAGATION_TIMEOUT = Duration.ofSeconds(2);

  /** More than one per core, so that a few slow queries do not hold up the quick ones. */
  private static final int SEARCHERS_PER_CORE = 4;

  /** A client has at most one part per shard in the queue. */
  private static final int MAX_QUEUED_PARTS = 16_384;

  /** Most of the default timeout, so that a load which the node can serve stays in order. */
  private static final Duration OVERLOAD_WAIT = Duration.ofSeconds(3);

  final ResultMemory memory;
  final SearchCalls calls;
  final Cursors cursors;
  final IndexStatistics statistics = new IndexStatistics();
  private final HeldViews views;

  private final ClusterAccess cluster;
  private final Supplier<RouteTable> routes;
  private final IndexCatalog catalog;
  private volatile @Nullable LocalIndexes indexes;

  /** Creates the commands. No shard on this node serves them before {@link #start}. */
  public NodeSearch(
      NodeId self, ClusterAccess cluster, Supplier<RouteTable> routes, MemoryPool pool) {
    this.cluster = cluster;
    this.routes = routes;
    this.catalog = new IndexCatalog(cluster::metadata);
    cluster.memory().track(() -> catalog.current().heapBytes());
    this.memory = new ResultMemory(pool);
    this.views = new HeldViews(memory, System::nanoTime);
    this.calls = new SearchCalls(self, memory, views);
    this.cursors = new Cursors(self, memory, System::nanoTime);
    for (Stamping stamping : Stamping.values()) {
      calls.serve(
          SearchCalls.Service.ofQuery(stamping),
          (body, reservation) -> QueryCall.Part.NONE.toReply());
    }
    calls.serve(SearchCalls.Service.CONTENT, (body, reservation) -> QueryCall.Part.NONE.toReply());
    calls.serve(
        SearchCalls.Service.AWAIT_VERSION,
        (body, reservation) ->
            Reply.yesNo(catalog.awaitVersion(body.varint(), PROPAGATION_TIMEOUT)));
  }

  @Override
  public void bind(CommandRegistry.Bindings bindings) {
    new IndexCommands(cluster, this).bind(bindings);
    new QueryCommands(this, new MetadataEditor(cluster)).bind(bindings);
  }

  /** Starts exchanging calls with the other nodes. */
  public void connect(PeerCalls incoming, PeerCalls outgoing) {
    calls.connect(incoming, outgoing);
  }

  /** Starts indexing the local replicas. The caller must close the result before them. */
  public LocalIndexes start(
      LocalShards shards, DataDirectory directory, DiskGuard disk, Ticker tasks) {
    LocalIndexes local = new LocalIndexes(catalog, shards, directory, disk);
    WorkQueue searchers =
        new WorkQueue(
                "search",
                SEARCHERS_PER_CORE * Runtime.getRuntime().availableProcessors(),
                MAX_QUEUED_PARTS)
            .servesNewestFirstAfter(OVERLOAD_WAIT);
    indexes = local;
    for (Stamping stamping : Stamping.values()) {
      calls.serve(
          SearchCalls.Service.ofQuery(stamping),
          (body, reservation) -> {
            QueryCall call = QueryCall.decode(body);
            ShardQuery query = new ShardQuery(call, stamping, reservation, views);
            return calls.cancellable(
                call.id(), query::cancel, () -> query.run(catalog, local, searchers).toReply());
          });
    }
    calls.serve(
        SearchCalls.Service.CONTENT,
        (body, reservation) ->
            ContentCall.decode(body).serve(views, searchers, calls, reservation));
    tasks.every(
        Duration.ofMillis(200),
        Duration.ofSeconds(5),
        "updating the search indexes",
        local::update);
    tasks.every(
        Duration.ofSeconds(10),
        "deleting unused cursors and index files",
        () -> {
          cursors.expire();
          views.expire();
          local.deleteUnusedFiles();
        });
    return local;
  }

  /** The condition of each index on each local replica. */
  public List<ReplicaIndexStatus> status() {
    LocalIndexes local = indexes;
    return local == null ? List.of() : local.status();
  }

  IndexCatalog catalog() {
    return catalog;
  }

  Set<NodeId> nodes() {
    return routes.get().view().nodes().keySet();
  }

  RouteTable routes() {
    return routes.get();
  }

  /**
   * Runs a query without a cursor on all shards, and returns its RESP2 reply. Blocks. It may see
   * part of a concurrent transaction.
   */
  Reply query(Index index, byte[][] argv) {
    return new ClusterQuery(this, null, index, argv, () -> false).run("", false);
  }

  /** Blocks until the nodes that respond have applied a metadata version. */
  void awaitVersionOnPeers(long metadataVersion) {
    ByteSink body = new ByteSink(16).varint(metadataVersion);
    try (Reservation reservation = memory.new Reservation();
        ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (NodeId node : nodes()) {
        var unused =
            threads.submit(() ->
                calls.call(
                    node,
                    SearchCalls.Service.AWAIT_VERSION,
                    body,
                    PROPAGATION_TIMEOUT,
                    reservation));
      }
    }
  }
}
