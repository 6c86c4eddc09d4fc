package io.flotilla.node.clusterwide;

import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Pause;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.session.WritesInFlight;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Map;

/**
 * The effect of CLIENT PAUSE and UNPAUSE: on one node at the cluster port, and on all nodes at the
 * plain port.
 *
 * <p>Each node stores its latest pause in the {@link SharedValues} under its own name, so that
 * concurrent pauses add up as in Redis. UNPAUSE is one more value, which ends the pauses that have
 * a lower version.
 *
 * <p>Thread-safe.
 */
public final class ClientPause {
  private static final String PREFIX = "pause/";

  /** Sorts before the pauses, so that a node that catches up never applies one that has ended. */
  private static final String END = PREFIX;

  private final PeerQueries queries;
  private final SharedValues shared;

  public ClientPause(PeerQueries queries, SharedValues shared) {
    this.queries = queries;
    this.shared = shared;
    shared.subscribe(
        PREFIX,
        (context, name, text) ->
            context.clients().sharedPause(context.wallMillis(), current(context)));
    queries.serve(
        Query.CLIENT_PAUSE,
        request -> {
          shared.merge(request.context(), List.of(request.argv()));
          return WritesInFlight.await(request.context(), queries.timeout())
              .thenApply(done ->
                  done
                      ? List.of(Ascii.bytes(request.context().router().table().self().hex()))
                      : List.of());
        });
  }

  /**
   * Starts a pause. The client gets OK after the writes in flight have completed, so the data that
   * it reads next stays unchanged.
   */
  public void start(Session session, long millis, boolean all, ReplyCallback callback) {
    SessionContext context = session.context();
    long now = context.wallMillis();
    Pause requested = Pause.starting(now, millis, all);
    if (!session.isPlain()) {
      context.clients().pause(now, requested);
      queries.askAll(
          session,
          Query.CLIENT_PAUSE,
          new byte[0][],
          answers -> outcome(session, answers),
          callback);
      return;
    }
    synchronized (this) {
      Pause pause = requested.with(current(context), now);
      shared.put(
          context,
          PREFIX + context.router().table().self().hex(),
          Math.max(0, pause.untilMillis() - now) + " " + pause.all());
    }
    shared.spread(session, Query.CLIENT_PAUSE, answers -> outcome(session, answers), callback);
  }

  /** Each node that has paused, and has no write in flight, answers with its ID. */
  private static Reply outcome(Session session, List<List<byte[]>> answers) {
    RouteTable routes = session.context().router().table();
    List<String> paused = answers.stream().flatMap(List::stream).map(Ascii::text).toList();
    List<String> missing =
        routes.view().nodes().values().stream()
            .filter(node -> session.isPlain() || node.id().equals(routes.self()))
            .filter(node -> !paused.contains(node.id().hex()))
            .map(ClusterView.Node::name)
            .toList();
    return missing.isEmpty()
        ? Reply.OK
        : Unconfirmed.error("the pause has begun", missing, "write");
  }

  /** Ends the pause. */
  public void end(Session session, ReplyCallback callback) {
    session.context().clients().unpause();
    if (session.isPlain()) {
      shared.put(session.context(), END, "");
      shared.spread(session, callback);
    } else {
      callback.complete(Reply.OK);
    }
  }

  private Pause current(SessionContext context) {
    Map<String, SharedValues.Value> values = shared.all();
    SharedValues.Value end = values.get(END);
    Pause pause = Pause.NONE;
    for (var each : values.entrySet()) {
      SharedValues.Value value = each.getValue();
      if (each.getKey().startsWith(PREFIX) && (end == null || value.version() > end.version())) {
        String[] fields = value.text().split(" ", -1);
        Pause ofNode =
            Pause.starting(
                value.setAtMillis(), Long.parseLong(fields[0]), Boolean.parseBoolean(fields[1]));
        pause = pause.with(ofNode, context.wallMillis());
      }
    }
    return pause;
  }
}
