package io.flotilla.node.admin;

import io.flotilla.node.backup.CutNodes;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutPiece;
import io.flotilla.proto.nodes.CutRequest;
import io.flotilla.proto.nodes.HoldWritesRequest;
import io.flotilla.proto.nodes.MakeCutResponse;
import io.flotilla.proto.nodes.NodeLinkGrpc.NodeLinkBlockingStub;
import io.grpc.Context;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.Iterator;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;

/** A backup's calls to the nodes that take part, this one among them. */
final class CutLinks implements CutNodes {
  /** A call that waits for an entry to be committed, on a busy machine. */
  private static final Duration CALL = Duration.ofSeconds(10);

  /** Far above what it takes to read the largest shard; who has gone is noticed sooner. */
  private static final Duration READ = Duration.ofHours(24);

  /**
   * A node that reads a cut speaks twice a second, but amid one huge key. Less than the command
   * line waits.
   */
  private static final Duration SILENCE = Duration.ofSeconds(60);

  private final GrpcLinks links;
  private final Duration silence;

  CutLinks(GrpcLinks links) {
    this(links, SILENCE);
  }

  CutLinks(GrpcLinks links, Duration silence) {
    this.silence = silence;
    this.links = links;
  }

  private <R> R ask(Node node, Duration timeout, Function<NodeLinkBlockingStub, R> call)
      throws IOException {
    try {
      return call.apply(links.node(NodeCalls.admin(node), timeout));
    } catch (StatusRuntimeException e) {
      throw failure(node, e);
    }
  }

  private static IOException failure(Node node, StatusRuntimeException e) {
    return new IOException("node " + node.getName() + ": " + Errors.describe(e.getStatus()), e);
  }

  /** Hands on each message; however that ends, the other node is told to end too. */
  private <M> void each(
      Node node, Function<NodeLinkBlockingStub, Iterator<M>> call, Consumer<M> output)
      throws IOException {
    Context.CancellableContext context = Context.current().fork().withCancellation();
    Context before = context.attach();
    try {
      Iterator<M> messages = call.apply(links.node(NodeCalls.admin(node), READ));
      while (hasNext(node, messages, context)) {
        output.accept(messages.next());
      }
    } finally {
      context.detach(before);
      context.cancel(null);
    }
  }

  /** A frozen or cut-off node closes no connection: only its silence tells. */
  private boolean hasNext(Node node, Iterator<?> messages, Context.CancellableContext call)
      throws IOException {
    CompletableFuture<Boolean> heard = new CompletableFuture<>();
    var unused =
        heard.orTimeout(silence.toMillis(), TimeUnit.MILLISECONDS).exceptionally(call::cancel);
    try {
      return messages.hasNext();
    } catch (StatusRuntimeException e) {
      throw call.isCancelled()
          ? new IOException("node " + node.getName() + " has fallen silent", e)
          : failure(node, e);
    } finally {
      heard.complete(true);
    }
  }

  @Override
  public void appoint(Node node, CutRequest cut) throws IOException {
    Object unused = ask(node, CALL, n -> n.appointCut(cut));
  }

  @Override
  public long hold(Node node, CutRequest cut, Duration most) throws IOException {
    HoldWritesRequest request =
        HoldWritesRequest.newBuilder()
            .setGroupId(cut.getGroupId())
            .setCutId(cut.getCutId())
            .setMostMillis((int) most.toMillis())
            .build();
    return ask(node, most.isZero() ? CALL : most, n -> n.holdWrites(request)).getTerm();
  }

  @Override
  public MakeCutResponse make(Node node, CutRequest cut) throws IOException {
    return ask(node, CALL, n -> n.makeCut(cut));
  }

  @Override
  public void count(Node node, CutRequest cut, Consumer<CutCount> output) throws IOException {
    each(node, n -> n.countCut(cut), output);
  }

  @Override
  public void export(Node node, CutRequest cut, Consumer<CutPiece> output) throws IOException {
    each(node, n -> n.exportCut(cut), output);
  }

  @Override
  public void keep(Node node, CutRequest cut) throws IOException {
    Object unused = ask(node, CALL, n -> n.keepCut(cut));
  }

  @Override
  public void drop(Node node, CutRequest cut) {
    try {
      Object unused = ask(node, CALL, n -> n.dropCut(cut));
    } catch (IOException e) {
      return; // It lets go by itself, after a while or at its next start.
    }
  }
}
