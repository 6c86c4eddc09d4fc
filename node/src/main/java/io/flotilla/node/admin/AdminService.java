package io.flotilla.node.admin;

import static io.flotilla.node.admin.NodeCalls.admin;

import io.flotilla.node.acl.ClusterUsers;
import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.node.backup.BackupException;
import io.flotilla.node.backup.ClusterBackup;
import io.flotilla.node.backup.SharedFields;
import io.flotilla.node.config.TextFile;
import io.flotilla.node.errands.ClusterReach;
import io.flotilla.node.loading.RdbImport;
import io.flotilla.node.loading.SharedState;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.NodeLinks;
import io.flotilla.node.metadata.Views;
import io.flotilla.node.migration.MoveLinks;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.PlacementLinks;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
import io.flotilla.node.scripts.LibraryImport;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.BackupPart;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.admin.CancelOperationRequest;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.DrainRequest;
import io.flotilla.proto.admin.DrainResponse;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.admin.FinalizeUpgradeRequest;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.GetConfigRequest;
import io.flotilla.proto.admin.GetConfigResponse;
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
import io.flotilla.proto.admin.MoveSlotsRequest;
import io.flotilla.proto.admin.OperationStatus;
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
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.metadata.Verdict;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.nio.charset.CharacterCodingException;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The operator's service: what concerns the whole cluster, done by asking the nodes that it takes.
 *
 * <p>Each call runs on a virtual thread and may wait. It knows the cluster by the local replica of
 * the metadata group, and asks every node, this one too, through its {@link NodeLinkService}: one
 * road for all.
 */
public final class AdminService extends AdminGrpc.AdminImplBase {

  /** Where a failure happened, if not elsewhere: the node that was asked, which needs no word. */
  private static final String ASKED = "";

  /** How long a leader may take for an import's work before its fate counts as unknown. */
  private static final Duration LOAD_TIMEOUT = Duration.ofSeconds(15);

  private final LocalNode node;
  private final GrpcLinks links;
  private final ExecutorService executor;
  private final NodeCalls calls;
  private final LeaderTransfer leaders;
  private final RequestedSnapshots snapshots;
  private final ReplicaVerification verification;
  private final ClusterSettings settings;
  private final NodeDrain draining;
  private final LeaderCalls shardLeaders;
  private final MoveLinks moveLinks;
  private final PlacementLinks placementLinks;
  private final OperationCalls operations;
  private volatile @Nullable ClusterContext joined;

  public AdminService(
      LocalNode node,
      GrpcLinks links,
      ExecutorService executor,
      Function<GroupId, CheckCounts> checks) {
    this.node = node;
    this.links = links;
    this.executor = executor;
    this.calls = new NodeCalls(node, links, executor);
    this.leaders = new LeaderTransfer(calls, links);
    this.snapshots = new RequestedSnapshots(calls, links, executor);
    this.verification =
        new ReplicaVerification(
            calls, links, new ReplicaDigests(links, executor), executor, checks);
    this.settings = new ClusterSettings(node);
    this.draining = new NodeDrain(node, calls);
    this.shardLeaders = new LeaderCalls(node, links, () -> joined);
    this.moveLinks = new MoveCalls(node, links, calls, shardLeaders);
    this.placementLinks = new PlacementCalls(links, calls, shardLeaders);
    SlotOperations records = new SlotOperations(moveLinks, System::currentTimeMillis);
    this.operations =
        new OperationCalls(records, new ReshapeCall(node, links, placementLinks, records));
  }

  /** The way to other nodes for reshaping. */
  public PlacementLinks placementLinks() {
    return placementLinks;
  }

  /** The way to all that moving slots takes. */
  public MoveLinks moveLinks() {
    return moveLinks;
  }

  /** The way to the leaders of all groups, for commands of clients that concern them all. */
  public ClusterReach reach() {
    return shardLeaders;
  }

  /** From now on the node belongs to a cluster. */
  public void joined(ClusterContext cluster) {
    joined = cluster;
  }

  private ClusterContext cluster() {
    ClusterContext j = joined;
    if (j == null || j.state().get().getClusterId().isEmpty()) {
      throw new AdminException(
          Kind.FORBIDDEN_NOW,
          "unformed",
          "node " + node.identity().getName() + " knows no cluster yet");
    }
    return j;
  }

  // Views

  @Override
  public void identify(IdentifyRequest request, StreamObserver<Identity> out) {
    Calls.answer(ASKED, out, node::identity);
  }

  @Override
  public void status(StatusRequest request, StreamObserver<ClusterStatus> out) {
    Calls.answer(
        ASKED,
        out,
        () -> {
          ClusterContext cluster = cluster();
          return calls.statuses(cluster, request.getLocalOnly()).cluster(calls.self());
        });
  }

  @Override
  public void listNodes(ListNodesRequest request, StreamObserver<ListNodesResponse> out) {
    Calls.answer(
        ASKED,
        out,
        () ->
            ListNodesResponse.newBuilder()
                .addAllNodes(calls.statuses(cluster(), request.getLocalOnly()).nodes())
                .build());
  }

  @Override
  public void listShards(ListShardsRequest request, StreamObserver<ListShardsResponse> out) {
    Calls.answer(
        ASKED,
        out,
        () -> {
          ClusterContext cluster = cluster();
          List<Shard> shards = Names.shards(cluster.state().get(), request.getShardsList());
          return ListShardsResponse.newBuilder()
              .addAllShards(calls.statuses(cluster, request.getLocalOnly()).shards(shards))
              .build();
        });
  }

  @Override
  public void listSlots(ListSlotsRequest request, StreamObserver<ListSlotsResponse> out) {
    Calls.answer(ASKED, out, () -> SlotList.of(cluster()));
  }

  // Formation

  @Override
  public void init(InitRequest request, StreamObserver<InitResponse> out) {
    Calls.answer(
        ASKED,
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
          FormationPlan plan = node.init(admins, request.getShards(), request.getReplicas());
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
    Calls.answer(ASKED, out, () -> leaders.transfer(cluster(), request));
  }

  @Override
  public void takeSnapshot(TakeSnapshotRequest request, StreamObserver<TakeSnapshotResponse> out) {
    Calls.answer(ASKED, out, () -> snapshots.take(cluster(), request));
  }

  // Verification

  @Override
  public void verify(VerifyRequest request, StreamObserver<VerifyResponse> out) {
    Calls.answer(ASKED, out, () -> verification.verify(cluster(), request));
  }

  // Settings

  @Override
  public void getConfig(GetConfigRequest request, StreamObserver<GetConfigResponse> out) {
    Calls.answer(ASKED, out, () -> settings.matching(joined, request.getPattern()));
  }

  @Override
  public void setConfig(SetConfigRequest request, StreamObserver<SetConfigResponse> out) {
    Calls.answer(ASKED, out, () -> settings.set(cluster(), request));
  }

  @Override
  public void resetConfig(ResetConfigRequest request, StreamObserver<ResetConfigResponse> out) {
    Calls.answer(ASKED, out, () -> settings.reset(cluster(), request));
  }

  // Users

  @Override
  public void importUsers(ImportUsersRequest request, StreamObserver<ImportUsersResponse> out) {
    Calls.answer(ASKED, out, () -> users(request));
  }

  private ImportUsersResponse users(ImportUsersRequest request) {
    try {
      return ImportUsersResponse.newBuilder()
          .addAllUsers(node.importUsers(TextFile.text(request.getFile().toByteArray())))
          .build();
    } catch (CharacterCodingException e) {
      throw new AdminException(Kind.INVALID, "bad-users", String.valueOf(e.getMessage()));
    } catch (CommandException e) {
      String[] said = e.reply().text().split(" ", 2);
      throw said[0].equals("ERR")
          ? new AdminException(Kind.INVALID, "bad-users", said[1])
          : new AdminException(Kind.UNKNOWN_OUTCOME, "users-unconfirmed", said[1]);
    }
  }

  // Upgrades

  @Override
  public void getUpgrade(GetUpgradeRequest request, StreamObserver<UpgradeStatus> out) {
    Calls.answer(ASKED, out, () -> upgrade(cluster()).status());
  }

  @Override
  public void finalizeUpgrade(
      FinalizeUpgradeRequest request, StreamObserver<FinalizeUpgradeResponse> out) {
    Calls.answer(
        ASKED,
        out,
        () -> {
          ClusterContext cluster = cluster();
          FinalizeUpgradeResponse done = upgrade(cluster).complete();
          if (done.getFeatureLevel() > done.getPreviousLevel()) {
            // An older program refuses a snapshot of the new level, but cannot tell by every log.
            var unused =
                executor.submit(
                    () -> snapshots.take(cluster, TakeSnapshotRequest.getDefaultInstance()));
          }
          return done;
        });
  }

  private Upgrade upgrade(ClusterContext cluster) {
    return new Upgrade(() -> calls.statuses(cluster, false).cluster(calls.self()), cluster::change);
  }

  // Nodes

  @Override
  public void replaceNode(ReplaceNodeRequest request, StreamObserver<ReplaceNodeProgress> out) {
    try {
      ClusterContext cluster = cluster();
      if (passedOn(cluster, request, out)) {
        return;
      }
      operations.makeWay();
      new NodeReplacement(
              cluster.metadataGroup(),
              cluster.state(),
              cluster.hints(),
              links,
              cluster::change,
              out::onNext)
          .run(request);
      out.onCompleted();
    } catch (InterruptedException | RuntimeException e) {
      Calls.fail(ASKED, out, e);
    }
  }

  /**
   * A node that is to be replaced itself has another one do it, because it is going to follow the
   * metadata no more; and so has one that is still being taken in, because it does not follow them
   * yet.
   */
  private boolean passedOn(
      ClusterContext cluster, ReplaceNodeRequest request, StreamObserver<ReplaceNodeProgress> out) {
    MetadataState state = cluster.state().get();
    Node old = Names.maybeNode(state, request.getOldNode());
    Node me = Names.maybeNode(state, calls.self());
    boolean leaves = old != null && old.getId().equals(calls.self());
    boolean comes =
        me == null
            || (!me.getReplaces().isEmpty() && Names.maybeNode(state, me.getReplaces()) != null);
    if (!leaves && !comes) {
      return false;
    }
    Endpoint own = node.identity().getAdmin();
    for (Node other : state.getNodesList()) {
      if (other.getId().equals(calls.self())
          || ClusterStatuses.endpoint(other.getAdmin()).equals(own)) {
        continue; // This node, or the lost one at whose address it is.
      }
      try {
        Iterator<ReplaceNodeProgress> progress =
            links
                .admin(admin(other), Calls.timeout(NodeReplacement.MEMBER_TIMEOUT))
                .replaceNode(request);
        progress.forEachRemaining(out::onNext);
        out.onCompleted();
        return true;
      } catch (StatusRuntimeException e) {
        boolean nobody =
            e.getStatus().getCode() == io.grpc.Status.Code.UNAVAILABLE
                && !(Errors.ofCall(e) instanceof NodeLinks.Refused);
        if (!nobody) {
          throw e;
        }
      }
    }
    throw new AdminException(
        Kind.UNAVAILABLE, "no-other-node", "no other node answers, and none can replace itself");
  }

  // Operations

  @Override
  public void moveSlots(MoveSlotsRequest request, StreamObserver<OperationStatus> out) {
    Calls.answer(ASKED, out, () -> operations.move(cluster(), request));
  }

  @Override
  public void reshape(ReshapeRequest request, StreamObserver<OperationStatus> out) {
    Calls.answer(ASKED, out, () -> operations.reshape(cluster(), request));
  }

  @Override
  public void listOperations(
      ListOperationsRequest request, StreamObserver<ListOperationsResponse> out) {
    Calls.answer(ASKED, out, () -> operations.list(cluster(), request.getLocalOnly()));
  }

  @Override
  public void cancelOperation(CancelOperationRequest request, StreamObserver<OperationStatus> out) {
    Calls.answer(ASKED, out, () -> operations.cancel(cluster(), request.getNumber()));
  }

  // Imports

  @Override
  public StreamObserver<ImportRequest> importFile(StreamObserver<ImportProgress> out) {
    return new ImportCall(
            (ServerCallStreamObserver<ImportProgress>) out,
            executor,
            (begin, file, output) -> {
              ClusterContext cluster = cluster();
              new RdbImport(
                      begin,
                      (group, request) -> shardLeaders.load(cluster, group, request, LOAD_TIMEOUT),
                      () -> Views.of(cluster.state().get()),
                      node.commandBytesMax(),
                      System::currentTimeMillis,
                      executor,
                      output)
                  .withElementsUpTo(node.elementBytesMax())
                  .sharing(shared(cluster, begin), new LibraryImport(shardLeaders, begin))
                  .run(file);
            })
        .observer();
  }

  // Backups

  @Override
  public void backup(BackupRequest request, StreamObserver<BackupPart> out) {
    ClusterContext cluster;
    try {
      cluster = cluster();
      OperationCalls.slots(request.getSlotsList());
    } catch (AdminException e) {
      Calls.fail(ASKED, out, e);
      return;
    }
    Outflow.run(
        ASKED,
        out,
        executor,
        parts -> {
          try {
            new ClusterBackup(
                    request,
                    cluster.state(),
                    shard -> {
                      LeaderHint leader = cluster.hints().leader(Views.group(shard));
                      return leader == null ? null : leader.node().hex();
                    },
                    new CutLinks(links),
                    executor,
                    node.identity().getVersion(),
                    System::currentTimeMillis,
                    parts)
                .run();
          } catch (BackupException e) {
            throw new AdminException(
                Kind.UNAVAILABLE,
                e.partWay() ? "export-broken" : "no-cut",
                String.valueOf(e.getMessage()));
          }
        });
  }

  /** What becomes of the settings and users in a backup. */
  private SharedState shared(ClusterContext cluster, ImportBegin begin) {
    boolean taken = begin.getSharedState() && !begin.getCheckOnly();
    return new SharedFields(
        entry -> {
          if (taken) {
            if (entry.hasPutUser()
                && cluster.state().get().getFeatureLevel() < ClusterUsers.LEVEL) {
              throw new AdminException(
                  Kind.FORBIDDEN_NOW,
                  "old-level",
                  "the backup has users, which come with `flotilla upgrade finalize`");
            }
            Verdict unused = cluster.change(entry);
          }
        },
        () -> taken ? awaitUsers() : List.of());
  }

  private List<String> awaitUsers() {
    try {
      return ClusterUsers.awaitObeyed(shardLeaders);
    } catch (CommandException e) {
      throw new AdminException(Kind.UNAVAILABLE, "metadata-unavailable", e.reply().text());
    }
  }

  @Override
  public void drain(DrainRequest request, StreamObserver<DrainResponse> out) {
    Calls.answer(ASKED, out, () -> draining.drain(cluster(), request));
  }

  @Override
  public void stop(StopRequest request, StreamObserver<StopResponse> out) {
    Calls.answer(
        ASKED, out, () -> StopResponse.newBuilder().setPid(node.identity().getPid()).build());
    node.stop();
  }
}
