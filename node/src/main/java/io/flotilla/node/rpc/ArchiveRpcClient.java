package io.flotilla.node.rpc;

import io.flotilla.node.archive.ArchiveCluster;
import io.flotilla.node.backup.PinnedShards;
import io.flotilla.node.clusterwide.MetadataEditor;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.proto.archiving.ArchivingGrpc;
import io.flotilla.proto.archiving.ArchivingGrpc.ArchivingBlockingStub;
import io.flotilla.proto.archiving.NodeProgress;
import io.flotilla.proto.archiving.ProbeRequest;
import io.flotilla.proto.archiving.ProbeResponse;
import io.flotilla.proto.archiving.ProgressRequest;
import io.flotilla.proto.archiving.UploadLogRequest;
import io.flotilla.proto.archiving.UploadLogResponse;
import io.flotilla.proto.archiving.UploadSnapshotRequest;
import io.flotilla.proto.archiving.UploadSnapshotResponse;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.command.CommandException;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Makes the calls of archiving, to all nodes including this one. */
public final class ArchiveRpcClient implements ArchiveCluster {
  private static final Duration METADATA_TIMEOUT = Duration.ofSeconds(10);

  /** Longer than a node waits for a store, so that the store's error arrives first. */
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(30);

  /** The same, for a whole segment. */
  private static final Duration UPLOAD_TIMEOUT = Duration.ofMinutes(3);

  private final ClusterClients clients;
  private final MetadataEditor editor;
  private final ExecutorService executor;

  public ArchiveRpcClient(ClusterClients clients, ExecutorService executor) {
    this.clients = clients;
    this.editor = new MetadataEditor(clients.leaders());
    this.executor = executor;
  }

  @Override
  public MetadataState known() {
    return clients.leaders().metadata();
  }

  @Override
  public MetadataState latest() throws IOException {
    try {
      return editor.latest(budget());
    } catch (CommandException e) {
      throw failure(e);
    }
  }

  @Override
  public boolean put(ArchiveConfig config) throws IOException {
    try {
      return editor.commit(
              MetadataEntry.newBuilder().setPutArchive(config).build(),
              budget(),
              state -> MetadataEditor.AttemptOutcome.NOT_APPLIED) // Every edit can be repeated.
          != null;
    } catch (CommandException e) {
      throw failure(e);
    }
  }

  private static RetryBudget budget() {
    return new RetryBudget(RpcHandlers.downstreamTimeout(METADATA_TIMEOUT));
  }

  private static IOException failure(CommandException e) {
    String error = e.reply().text();
    return new IOException(error.substring(error.indexOf(' ') + 1), e);
  }

  @Override
  public Map<String, NodeProgress> progress(MetadataState state, ProgressRequest request)
      throws InterruptedException {
    return clients
        .nodes()
        .callAll(
            state.getNodesList(),
            node -> stub(node, NodeRpcClient.STATUS_TIMEOUT).progress(request));
  }

  private NodeProgress ping(Node node) {
    return stub(node, NodeRpcClient.STATUS_TIMEOUT).progress(ProgressRequest.getDefaultInstance());
  }

  @Override
  public Map<String, ProbeResponse> probe(
      MetadataState state, Function<Node, ProbeRequest> requests) throws InterruptedException {
    Map<String, ProbeResponse> byName = new LinkedHashMap<>();
    clients
        .nodes()
        .callAll(state.getNodesList(), node -> stub(node, CALL_TIMEOUT).probe(requests.apply(node)))
        .forEach((id, response) -> byName.put(DisplayNames.nodeName(state, id), response));
    return byName;
  }

  @Override
  public UploadLogResponse uploadLog(Node node, UploadLogRequest request) throws IOException {
    return call(
        node,
        () -> {
          // A hung node must not take the time that an upload may.
          NodeProgress unused = ping(node);
          return stub(node, UPLOAD_TIMEOUT).uploadLog(request);
        });
  }

  @Override
  public UploadSnapshotResponse uploadSnapshot(Node node, UploadSnapshotRequest request)
      throws IOException {
    return call(node, () -> stub(node, CALL_TIMEOUT).uploadSnapshot(request));
  }

  @Override
  public PinnedShards pinShards(Set<String> avoidedNodes, LongSupplier clock)
      throws IOException, InterruptedException {
    ClusterContext cluster = Objects.requireNonNull(clients.context());
    return PinnedShards.take(
        cluster.state(),
        cluster::leaderOf,
        avoidedNodes,
        new BackupRpcClient(clients.grpc()),
        executor,
        clock);
  }

  private static <R> R call(Node node, Supplier<R> call) throws IOException {
    try {
      return call.get();
    } catch (StatusRuntimeException e) {
      throw new IOException("node " + node.getName() + ": " + RpcErrors.describe(e.getStatus()), e);
    }
  }

  private ArchivingBlockingStub stub(Node node, Duration timeout) {
    return clients.grpc().probe(NodeRpcClient.admin(node), timeout, ArchivingGrpc::newBlockingStub);
  }
}
