package io.flotilla.node.clusterwide;

import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.clusterwide.PeerQueries.Request;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.session.CommandFeature;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * MONITOR. At the plain port it shows the commands of all nodes.
 *
 * <p>A node with such a monitor subscribes at the other nodes before it replies, and again every
 * second and on each new connection, for nodes that were unreachable. They send their lines through
 * a {@link MonitorSender} until the answer says that no monitor is left.
 *
 * <p>Thread-safe.
 */
public final class MonitorCommand implements CommandFeature {
  private static final long RENEWAL_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final Reply IN_TRANSACTION =
      Reply.error("ERR MONITOR isn't allowed for DENY BLOCKING client");

  private final PeerQueries queries;

  /** The clients that wait for the other nodes to confirm their subscription. */
  private final AtomicInteger starting = new AtomicInteger();

  private volatile @Nullable MonitorSender sender;

  public MonitorCommand(PeerQueries queries) {
    this.queries = queries;
    queries.serveNow(Query.MONITOR_START, this::subscribed);
    queries.serve(Query.MONITOR_LINES, this::show);
  }

  @Override
  public void bind(Bindings bindings) {
    bindings.inOrder(
        "monitor", (NodeCommand.Async) (session, argv, callback) -> start(session, callback));
  }

  /** Starts exchanging lines over the connections that carry this node's queries. */
  public void connect(SessionContext context, PeerMesh links, ConnectionLoop loop) {
    sender =
        new MonitorSender(
            context.clients()::remoteMonitors,
            loop::execute,
            (node, lines) ->
                queries
                    .send(node, Query.MONITOR_LINES, lines)
                    .thenApply(answer -> !answer.isEmpty()),
            context.pool());
    links.onLinkUp(node -> loop.execute(() -> renew(context, node)));
    renewPeriodically(context, loop);
  }

  private void start(Session session, ReplyCallback callback) {
    if (!session.isPlain()) {
      session.monitor();
      callback.complete(Reply.OK);
    } else if (session.isInTransaction()) {
      callback.complete(IN_TRANSACTION);
    } else {
      starting.incrementAndGet();
      queries.runEverywhere(
          session,
          Query.MONITOR_START,
          () -> new byte[][] {self(session.context())},
          answers -> Reply.OK,
          reply -> {
            if (!session.isClosed()) {
              session.monitor();
            }
            starting.decrementAndGet();
            callback.complete(reply);
          });
    }
  }

  private void renewPeriodically(SessionContext context, ConnectionLoop loop) {
    loop.schedule(() -> renewPeriodically(context, loop), RENEWAL_NANOS);
    PeerQueries.otherNodes(context).forEach(node -> renew(context, node));
  }

  private void renew(SessionContext context, NodeId node) {
    if (wantsLines(context)) {
      var unused = queries.send(node, Query.MONITOR_START, List.of(self(context)));
    }
  }

  private List<byte[]> subscribed(Request request) {
    MonitorSender connected = sender;
    if (request.caller() == null && connected != null) {
      connected.subscribe(new NodeId(Ascii.text(request.argv()[0])));
    }
    return List.of();
  }

  /**
   * Answers once the lines are in the monitors' output buffers, whose limits then apply. An empty
   * answer ends the subscription.
   */
  private CompletionStage<List<byte[]>> show(Request request) {
    SessionContext context = request.context();
    List<Reply> lines =
        Stream.of(request.argv()).<Reply>map(line -> new Reply.Simple(Ascii.text(line))).toList();
    CompletableFuture<?>[] shown =
        plainMonitors(context)
            .map(monitor ->
                CompletableFuture.runAsync(
                    () -> push(monitor, lines), monitor.connection().loop()::execute))
            .toArray(CompletableFuture<?>[]::new);
    return CompletableFuture.allOf(shown)
        .thenApply(done -> wantsLines(context) ? List.of(self(context)) : List.of());
  }

  private static void push(Session monitor, List<Reply> lines) {
    if (monitor.isClosed() || !monitor.client().isMonitoring()) {
      return;
    }
    if (lines.isEmpty()) {
      monitor.disconnectMonitor("another node could not send all its commands");
    } else {
      lines.forEach(monitor::queuePush);
      monitor.flushPushes();
    }
  }

  private boolean wantsLines(SessionContext context) {
    return starting.get() > 0 || plainMonitors(context).findAny().isPresent();
  }

  private static Stream<Session> plainMonitors(SessionContext context) {
    return context.clients().monitors().stream().filter(Session::isPlain);
  }

  private static byte[] self(SessionContext context) {
    return Ascii.bytes(context.router().table().self().hex());
  }
}
