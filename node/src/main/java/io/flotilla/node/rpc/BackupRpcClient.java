package io.flotilla.node.rpc;

import io.flotilla.node.backup.BackupRpc;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.AddCutEffectsRequest;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutEffects;
import io.flotilla.proto.nodes.CutPiece;
import io.flotilla.proto.nodes.CutRequest;
import io.flotilla.proto.nodes.HoldWritesRequest;
import io.flotilla.proto.nodes.MakeCutResponse;
import io.flotilla.proto.nodes.NodeLinkGrpc.NodeLinkBlockingStub;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.Iterator;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;

/** gRPC client for a backup's calls to the participating nodes, including this one. */
public final class BackupRpcClient implements BackupRpc {
  /** Timeout of a call that waits for an entry to commit on a busy host. */
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(10);

  /**
   * Far longer than reading the largest shard takes; the idle timeout detects a dead node sooner.
   */
  private static final Duration STREAM_TIMEOUT = Duration.ofHours(24);

  /**
   * A node that streams a snapshot sends a message twice a second. Shorter than the CLI's timeout.
   */
  private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(60);

  private final GrpcNodeClient nodeClient;
  private final Duration idleTimeout;

  public BackupRpcClient(GrpcNodeClient nodeClient) {
    this(nodeClient, IDLE_TIMEOUT);
  }

  BackupRpcClient(GrpcNodeClient nodeClient, Duration idleTimeout) {
    this.idleTimeout = idleTimeout;
    this.nodeClient = nodeClient;
  }

  <R> R invoke(Node node, Duration timeout, Function<NodeLinkBlockingStub, R> call)
      throws IOException {
    try {
      return call.apply(nodeClient.probe(NodeRpcClient.admin(node), timeout));
    } catch (StatusRuntimeException e) {
      throw failure(node, e);
    }
  }

  private static IOException failure(Node node, StatusRuntimeException e) {
    return new IOException("node " + node.getName() + ": " + RpcErrors.describe(e.getStatus()), e);
  }

  /**
   * Passes each message to {@code output}. Always cancels the call on exit so that the other node
   * stops too.
   */
  <M> void stream(Node node, Function<NodeLinkBlockingStub, Iterator<M>> call, Consumer<M> output)
      throws IOException {
    Context.CancellableContext context = Context.current().fork().withCancellation();
    Context before = context.attach();
    try {
      Iterator<M> messages =
          call.apply(nodeClient.probe(NodeRpcClient.admin(node), STREAM_TIMEOUT));
      while (hasNext(node, messages, context)) {
        output.accept(messages.next());
      }
    } finally {
      context.detach(before);
      context.cancel(null);
    }
  }

  /**
   * A frozen or partitioned node does not close its connection, so only an idle timeout detects it.
   */
  private boolean hasNext(Node node, Iterator<?> messages, Context.CancellableContext call)
      throws IOException {
    CompletableFuture<Boolean> received = new CompletableFuture<>();
    var unused =
        received
            .orTimeout(idleTimeout.toMillis(), TimeUnit.MILLISECONDS)
            .exceptionally(call::cancel);
    try {
      return messages.hasNext();
    } catch (StatusRuntimeException e) {
      throw call.isCancelled()
          ? new IOException("node " + node.getName() + " stopped responding", e)
          : failure(node, e);
    } finally {
      received.complete(true);
    }
  }

  @Override
  public void schedule(Node node, CutRequest snapshot) throws IOException {
    Object unused = invoke(node, CALL_TIMEOUT, n -> n.appointCut(snapshot));
  }

  @Override
  public long hold(Node node, CutRequest snapshot, Duration maxDuration) throws IOException {
    HoldWritesRequest request =
        HoldWritesRequest.newBuilder()
            .setGroupId(snapshot.getGroupId())
            .setCutId(snapshot.getCutId())
            .setMostMillis((int) maxDuration.toMillis())
            .build();
    return invoke(
            node, maxDuration.isZero() ? CALL_TIMEOUT : maxDuration, n -> n.holdWrites(request))
        .getTerm();
  }

  @Override
  public MakeCutResponse take(Node node, CutRequest snapshot) throws IOException {
    return invoke(node, CALL_TIMEOUT, n -> n.makeCut(snapshot));
  }

  @Override
  public void readEffects(Node node, CutRequest snapshot, Consumer<CutEffects> output)
      throws IOException {
    try {
      stream(node, n -> n.readCutEffects(snapshot), output);
    } catch (IOException e) {
      // A version without this call has no commit records.
      if (Status.fromThrowable(e).getCode() != Status.Code.UNIMPLEMENTED) {
        throw e;
      }
    }
  }

  @Override
  public void addEffects(Node node, CutRequest snapshot, CutEffects effects) throws IOException {
    AddCutEffectsRequest request =
        AddCutEffectsRequest.newBuilder().setCut(snapshot).setEffects(effects).build();
    Object unused = invoke(node, CALL_TIMEOUT, n -> n.addCutEffects(request));
  }

  @Override
  public void count(Node node, CutRequest snapshot, Consumer<CutCount> output) throws IOException {
    stream(node, n -> n.countCut(snapshot), output);
  }

  @Override
  public void export(Node node, CutRequest snapshot, Consumer<CutPiece> output) throws IOException {
    stream(node, n -> n.exportCut(snapshot), output);
  }

  @Override
  public void keepAlive(Node node, CutRequest snapshot) throws IOException {
    Object unused = invoke(node, CALL_TIMEOUT, n -> n.keepCut(snapshot));
  }

  @Override
  public void release(Node node, CutRequest snapshot) {
    try {
      Object unused = invoke(node, CALL_TIMEOUT, n -> n.dropCut(snapshot));
    } catch (IOException e) {
      return; // The node releases the snapshot automatically after a timeout or at its next start.
    }
  }
}
