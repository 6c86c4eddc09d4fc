package io.flotilla.node.admin;

import static io.flotilla.node.rpc.NodeRpcClient.admin;

import io.flotilla.node.acl.ClusterUsers;
import io.flotilla.node.backup.BackupException;
import io.flotilla.node.backup.BackupMetadataFields;
import io.flotilla.node.backup.ClusterBackup;
import io.flotilla.node.commands.Restrictions;
import io.flotilla.node.config.TextFile;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consistency.ConsistencyCheckStats;
import io.flotilla.node.consistency.ReplicaDigests;
import io.flotilla.node.consistency.ReplicaVerification;
import io.flotilla.node.console.ConsoleSource;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.rdbimport.ClusterStateImporter;
import io.flotilla.node.rdbimport.MemoryEstimate;
import io.flotilla.node.rdbimport.RdbImport;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.BackupRpcClient;
import io.flotilla.node.rpc.ClusterClients;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.DisplayNames;
import io.flotilla.node.rpc.LocalNode;
import io.flotilla.node.rpc.NodeRpcClient;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.node.rpc.StreamingResponse;
import io.flotilla.node.scripts.LibraryImport;
import io.flotilla.node.search.IndexImport;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.AwaitRedisReplicaRequest;
import io.flotilla.proto.admin.BackupPart;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.admin.CancelOperationRequest;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Diagnostics;
import io.flotilla.proto.admin.DrainRequest;
import io.flotilla.proto.admin.DrainResponse;
import io.flotilla.proto.admin.FinalizeUpgradeRequest;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.GetConfigRequest;
import io.flotilla.proto.admin.GetConfigResponse;
import io.flotilla.proto.admin.GetDiagnosticsRequest;
import io.flotilla.proto.admin.GetUpgradeRequest;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ImportRequest;
import io.flotilla.proto.admin.ImportUsersRequest;
import io.flotilla.proto.admin.ImportUsersResponse;
import io.flotilla.proto.admin.InitRequest;
import io.flotilla.proto.admin.InitResponse;
import io.flotilla.proto.admin.ListNodesRequest;
import io.flotilla.proto.admin.ListNodesResponse;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.ListOperationsResponse;
import io.flotilla.proto.admin.ListShardsRequest;
import io.flotilla.proto.admin.ListShardsResponse;
import io.flotilla.proto.admin.ListSlotsRequest;
import io.flotilla.proto.admin.ListSlotsResponse;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.admin.MoveSlotsRequest;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.ReplaceNodeProgress;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ResetConfigRequest;
import io.flotilla.proto.admin.ResetConfigResponse;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.SetConfigResponse;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.StopRequest;
import io.flotilla.proto.admin.StopResponse;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.TakeSnapshotResponse;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.proto.admin.TransferLeaderResponse;
import io.flotilla.proto.admin.UpgradeStatus;
import io.flotilla.proto.admin.VerifyRequest;
import io.flotilla.proto.admin.VerifyResponse;
import io.flotilla.proto.console.EventKind;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.nio.charset.CharacterCodingException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Admin service for cluster-wide operations, implemented by calling the nodes involved.
 *
 * <p>Each call runs on a virtual thread and may block. The service reads the cluster's state from
 * the local metadata replica and calls every node, including this one, through its {@link
 * NodeRpcService}, so there is a single code path.
 */
public final class AdminService extends AdminGrpc.AdminImplBase {
  private static final Logger log = LoggerFactory.getLogger(AdminService.class);

  /** Node id for failures on the called node itself, which needs no identification. */
  private static final String THIS_NODE = "";

  /** How long a leader may take for an import batch before its outcome is considered unknown. */
  static final Duration LOAD_TIMEOUT = Duration.ofSeconds(15);

  private final LocalNode node;
  private final ClusterClients clients;
  private final ExecutorService executor;
  private final NodeRpcClient nodeRpc;
  private final LeaderTransfer leaders;
  private final RequestedSnapshots snapshots;
  private final ReplicaVerification verification;
  private final ConfigHandlers settings;
  private final NodeDrain draining;
  private final OperationHandlers operations;
  private final Supplier<Diagnostics> diagnostics;
  private final Consumer<EventKind> events;

  public AdminService(
      LocalNode node,
      ClusterClients clients,
      ExecutorService executor,
      Function<GroupId, ConsistencyCheckStats> checks,
      Supplier<Diagnostics> diagnostics,
      Consumer<EventKind> events) {
    this.node = node;
    this.clients = clients;
    this.diagnostics = diagnostics;
    this.events = events;
    this.executor = executor;
    this.nodeRpc = clients.nodes();
    var grpc = clients.grpc();
    this.leaders = new LeaderTransfer(nodeRpc, grpc);
    this.snapshots = new RequestedSnapshots(nodeRpc, grpc, executor);
    this.verification =
        new ReplicaVerification(
            nodeRpc, grpc, new ReplicaDigests(grpc, executor), executor, checks);
    this.settings =
        new ConfigHandlers(
            node.settings(), changes -> Restrictions.confirm(clients.leaders(), changes));
    this.draining = new NodeDrain(node.membership(), nodeRpc);
    SlotOperations records = new SlotOperations(clients.migration(), clients.clock()::nowMillis);
    this.operations =
        new OperationHandlers(
            records,
            new TopologyChangeHandler(node.settings(), grpc, clients.placement(), records));
  }

  /** Returns the source of the console's data. */
  public ConsoleSource consoleSource() {
    return new ConsoleQueries(this::cluster, nodeRpc, clients.transactions(), operations);
  }

  /** Returns the cluster, or rejects the request if this node has not joined one yet. */
  ClusterContext cluster() {
    ClusterContext j = clients.context();
    if (j == null || j.state().get().getClusterId().isEmpty()) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "unformed",
          "node "
              + node.status().identity().getName()
              + " is not serving yet: "
              + node.membership().joinState());
    }
    return j;
  }

  // Views

  @Override
  public void identify(IdentifyRequest request, StreamObserver<Identity> out) {
    RpcHandlers.respond(THIS_NODE, out, node.status()::identity);
  }

  @Override
  public void getDiagnostics(GetDiagnosticsRequest request, StreamObserver<Diagnostics> out) {
    RpcHandlers.respond(THIS_NODE, out, diagnostics::get);
  }

  @Override
  public void status(StatusRequest request, StreamObserver<ClusterStatus> out) {
    RpcHandlers.respond(
        THIS_NODE,
        out,
        () -> {
          ClusterContext cluster = cluster();
          return ClusterStatuses.query(nodeRpc, cluster, request.getLocalOnly())
              .cluster(nodeRpc.self());
        });
  }

  @Override
  public void listNodes(ListNodesRequest request, StreamObserver<ListNodesResponse> out) {
    RpcHandlers.respond(
        THIS_NODE,
        out,
        () ->
            ListNodesResponse.newBuilder()
                .addAllNodes(
                    ClusterStatuses.query(nodeRpc, cluster(), request.getLocalOnly()).nodes())
                .build());
  }

  @Override
  public void listShards(ListShardsRequest request, StreamObserver<ListShardsResponse> out) {
    RpcHandlers.respond(
        THIS_NODE,
        out,
        () -> {
          ClusterContext cluster = cluster();
          List<Shard> shards = DisplayNames.shards(cluster.state().get(), request.getShardsList());
          return ListShardsResponse.newBuilder()
              .addAllShards(
                  ClusterStatuses.query(nodeRpc, cluster, request.getLocalOnly()).shards(shards))
              .build();
        });
  }

  @Override
  public void listSlots(ListSlotsRequest request, StreamObserver<ListSlotsResponse> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> SlotList.of(cluster()));
  }

  // Bootstrap

  @Override
  public void init(InitRequest request, StreamObserver<InitResponse> out) {
    RpcHandlers.respond(
        THIS_NODE,
        out,
        () -> {
          List<ClusterView.Endpoint> admins =
              request.getAdminsList().stream()
                  .map(e -> new ClusterView.Endpoint(e.getHost(), e.getPort()))
                  .toList();
          if (admins.isEmpty()) {
            throw new AdminException(
                Kind.INVALID, "no-nodes", "init needs the admin endpoints of all initial nodes");
          }
          if (clients.context() == null) {
            // The CLI calls the first node, which need not reach its own advertised address.
            for (ClusterView.Endpoint other : admins.subList(1, admins.size())) {
              clients
                  .grpc()
                  .awaitStart(
                      other, () -> log.info("waiting for an initial node: address={}", other));
            }
          }
          FormationPlan plan =
              node.membership().init(admins, request.getShards(), request.getReplicas());
          return InitResponse.newBuilder()
              .setClusterId(plan.getCluster().getClusterId())
              .addAllNodeIds(plan.getCluster().getNodesList().stream().map(Node::getId).toList())
              .build();
        });
  }

  // Leaders and snapshots

  @Override
  public void transferLeader(
      TransferLeaderRequest request, StreamObserver<TransferLeaderResponse> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> leaders.transfer(cluster(), request));
  }

  @Override
  public void takeSnapshot(TakeSnapshotRequest request, StreamObserver<TakeSnapshotResponse> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> snapshots.take(cluster(), request));
  }

  // Verification

  @Override
  public void verify(VerifyRequest request, StreamObserver<VerifyResponse> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> verification.verify(cluster(), request));
  }

  // Settings

  @Override
  public void getConfig(GetConfigRequest request, StreamObserver<GetConfigResponse> out) {
    RpcHandlers.respond(
        THIS_NODE, out, () -> settings.matching(clients.context(), request.getPattern()));
  }

  @Override
  public void setConfig(SetConfigRequest request, StreamObserver<SetConfigResponse> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> settings.set(cluster(), request));
  }

  @Override
  public void resetConfig(ResetConfigRequest request, StreamObserver<ResetConfigResponse> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> settings.reset(cluster(), request));
  }

  // Users

  @Override
  public void importUsers(ImportUsersRequest request, StreamObserver<ImportUsersResponse> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> users(request));
  }

  private ImportUsersResponse users(ImportUsersRequest request) {
    try {
      return node.settings()
          .importUsers(
              TextFile.text(request.getFile().toByteArray()), request.getReplaceAuthentication());
    } catch (CharacterCodingException e) {
      throw new AdminException(Kind.INVALID, "bad-users", String.valueOf(e.getMessage()));
    } catch (CommandException e) {
      String[] codeAndMessage = e.reply().text().split(" ", 2);
      throw codeAndMessage[0].equals("ERR")
          ? new AdminException(Kind.INVALID, "bad-users", codeAndMessage[1])
          : new AdminException(Kind.UNKNOWN_OUTCOME, "users-unconfirmed", codeAndMessage[1]);
    }
  }

  // Upgrades

  @Override
  public void getUpgrade(GetUpgradeRequest request, StreamObserver<UpgradeStatus> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> upgrade(cluster()).status());
  }

  @Override
  public void finalizeUpgrade(
      FinalizeUpgradeRequest request, StreamObserver<FinalizeUpgradeResponse> out) {
    RpcHandlers.respond(
        THIS_NODE,
        out,
        () -> {
          ClusterContext cluster = cluster();
          FinalizeUpgradeResponse done = upgrade(cluster).complete();
          if (done.getFeatureLevel() > done.getPreviousLevel()) {
            snapshotNewLevel(cluster);
          }
          return done;
        });
  }

  /** Commits an entry that raises the feature level, as a finalization does. Blocks. */
  public void raiseLevel(MetadataEntry entry) {
    ClusterContext cluster = cluster();
    try {
      upgrade(cluster).raise(entry);
      snapshotNewLevel(cluster);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (Exception e) {
      log.warn("cannot finalize the upgrade, retrying: cause={}", e.getMessage());
    }
  }

  /** An older version rejects such a snapshot, but cannot always detect the level from the log. */
  private void snapshotNewLevel(ClusterContext cluster) {
    var unused =
        executor.submit(() -> snapshots.take(cluster, TakeSnapshotRequest.getDefaultInstance()));
  }

  private UpgradeFinalizer upgrade(ClusterContext cluster) {
    return new UpgradeFinalizer(
        () -> ClusterStatuses.query(nodeRpc, cluster, false).cluster(nodeRpc.self()),
        cluster::change);
  }

  // Nodes

  @Override
  public void replaceNode(ReplaceNodeRequest request, StreamObserver<ReplaceNodeProgress> out) {
    try {
      ClusterContext cluster = cluster();
      if (forwardIfNeeded(cluster, request, out)) {
        return;
      }
      operations.preemptAutomaticOperation();
      new NodeReplacement(
              cluster.metadataGroup(),
              cluster.state(),
              cluster.hints(),
              clients.grpc(),
              cluster::change,
              out::onNext)
          .run(request);
      out.onCompleted();
    } catch (InterruptedException | RuntimeException e) {
      RpcHandlers.fail(THIS_NODE, out, e);
    }
  }

  /** Forwards the request if this node cannot coordinate the replacement. */
  private boolean forwardIfNeeded(
      ClusterContext cluster, ReplaceNodeRequest request, StreamObserver<ReplaceNodeProgress> out) {
    var forwarding = new ReplacementForwarding(cluster.state().get(), request.getOldNode());
    if (forwarding.canCoordinate(nodeRpc.self())) {
      return false;
    }
    forwarding.forward(
        node.status().identity().getAdmin(),
        other ->
            clients
                .grpc()
                .probe(
                    admin(other),
                    RpcHandlers.timeout(NodeReplacement.MEMBER_TIMEOUT),
                    AdminGrpc::newBlockingStub)
                .replaceNode(request)
                .forEachRemaining(out::onNext));
    out.onCompleted();
    return true;
  }

  // Operations

  @Override
  public void moveSlots(MoveSlotsRequest request, StreamObserver<OperationStatus> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> operations.move(cluster(), request));
  }

  @Override
  public void reshape(ReshapeRequest request, StreamObserver<OperationStatus> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> operations.changeTopology(cluster(), request));
  }

  @Override
  public void listOperations(
      ListOperationsRequest request, StreamObserver<ListOperationsResponse> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> operations.list(cluster(), request.getLocalOnly()));
  }

  @Override
  public void cancelOperation(CancelOperationRequest request, StreamObserver<OperationStatus> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> operations.cancel(cluster(), request.getNumber()));
  }

  // Imports

  @Override
  public StreamObserver<ImportRequest> importFile(StreamObserver<ImportProgress> out) {
    return new ImportStreamHandler(
            (ServerCallStreamObserver<ImportProgress>) out,
            executor,
            (begin, file, output) -> {
              ClusterContext cluster = cluster();
              if (!begin.getCheckOnly()) {
                LiveMigrations.requireNone(cluster.state().get());
              }
              MemoryEstimate loaded =
                  new RdbImport(
                          begin,
                          (group, request) ->
                              clients.leaders().load(cluster, group, request, LOAD_TIMEOUT),
                          () -> ClusterViewBuilder.of(cluster.state().get()),
                          node.imports().commandBytesMax(),
                          clients.clock()::nowMillis,
                          executor,
                          output)
                      .withElementsUpTo(node.imports().elementBytesMax())
                      .withHeap(node.imports()::reserveHeap)
                      .withFreeHeap(node.imports()::spareHeapBytes)
                      .withMemoryCheck(estimate -> {
                        MetadataState state = cluster.state().get();
                        return estimate.warnings(
                            state,
                            clients
                                .placement()
                                .survey(state.getNodesList(), Measure.MEASURE_BYTES));
                      })
                      .withClusterState(
                          clusterStateImporter(cluster, begin),
                          new LibraryImport(clients.leaders(), begin))
                      .withIndexes(new IndexImport(clients.leaders(), begin))
                      .run(file);
              if (!begin.getCheckOnly()) {
                executor.execute(
                    () -> snapshots.takeAfterImport(cluster, loaded, clients.placement()));
              }
            })
        .observer();
  }

  // Backups

  @Override
  public void awaitRedisReplica(
      AwaitRedisReplicaRequest request, StreamObserver<RedisReplica> out) {
    RpcHandlers.respond(
        THIS_NODE,
        out,
        () ->
            node.changes()
                .awaitRedisReplica(
                    request.getReplicationId(),
                    RpcHandlers.requestedTimeout(request.getTimeoutMillis())));
  }

  @Override
  public void backup(BackupRequest request, StreamObserver<BackupPart> out) {
    ClusterContext cluster;
    try {
      cluster = cluster();
      OperationHandlers.slots(request.getSlotsList());
    } catch (AdminException e) {
      RpcHandlers.fail(THIS_NODE, out, e);
      return;
    }
    StreamingResponse.run(
        THIS_NODE,
        out,
        executor,
        parts -> {
          events.accept(EventKind.EVENT_KIND_BACKUP_STARTED);
          EventKind outcome = EventKind.EVENT_KIND_BACKUP_FAILED;
          try {
            new ClusterBackup(
                    request,
                    cluster.state(),
                    cluster::leaderOf,
                    new BackupRpcClient(clients.grpc()),
                    executor,
                    node.status().identity().getVersion(),
                    clients.clock()::nowMillis,
                    parts)
                .run();
            outcome = EventKind.EVENT_KIND_BACKUP_DONE;
          } catch (BackupException e) {
            if (e.lacksMemory()) {
              throw new AdminException(
                  Kind.FAILED_PRECONDITION, "no-memory", String.valueOf(e.getMessage()));
            }
            throw new AdminException(
                Kind.UNAVAILABLE,
                e.partial() ? "export-broken" : "no-cut",
                String.valueOf(e.getMessage()));
          } finally {
            events.accept(outcome);
          }
        });
  }

  /** Returns the importer for the settings and users in a backup. */
  private ClusterStateImporter clusterStateImporter(ClusterContext cluster, ImportBegin begin) {
    boolean enabled = begin.getSharedState() && !begin.getCheckOnly();
    return new BackupMetadataFields(
        cluster.state().get().getFeatureLevel(),
        entry -> {
          if (enabled) {
            if (entry.hasPutUser()
                && cluster.state().get().getFeatureLevel() < FeatureLevel.ACL_USERS) {
              throw new AdminException(
                  Kind.FAILED_PRECONDITION,
                  "old-level",
                  "the backup contains ACL users, which require `flotilla upgrade finalize`");
            }
            MetadataState state = cluster.state().get();
            MetadataEntry change = ClusterUsers.keepingPasswords(entry, state);
            if (change.hasPutUser()) {
              requireMetadataMemory(ClusterUsers.growthBytes(change.getPutUser(), state));
            }
            ApplyResult unused = cluster.change(change);
          }
        },
        () -> enabled ? awaitUsers() : List.of());
  }

  private void requireMetadataMemory(long growthBytes) {
    try {
      clients.leaders().memory().require(growthBytes);
    } catch (CommandException e) {
      throw new AdminException(Kind.FAILED_PRECONDITION, "no-memory", e.reply().text());
    }
  }

  private List<String> awaitUsers() {
    try {
      return ClusterUsers.awaitEnforced(clients.leaders());
    } catch (CommandException e) {
      throw new AdminException(Kind.UNAVAILABLE, "metadata-unavailable", e.reply().text());
    }
  }

  @Override
  public void drain(DrainRequest request, StreamObserver<DrainResponse> out) {
    RpcHandlers.respond(THIS_NODE, out, () -> draining.drain(cluster(), request));
  }

  @Override
  public void stop(StopRequest request, StreamObserver<StopResponse> out) {
    RpcHandlers.respond(
        THIS_NODE,
        out,
        () -> StopResponse.newBuilder().setPid(node.status().identity().getPid()).build());
    node.membership().stop(Duration.ofMillis(Integer.toUnsignedLong(request.getSnapshotMillis())));
  }
}
