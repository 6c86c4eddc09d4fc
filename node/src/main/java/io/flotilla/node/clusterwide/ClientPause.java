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
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The effect of CLIENT PAUSE and UNPAUSE: on one node at the cluster port, and on all nodes at the
 * plain port. Plain clients reach a leader's data through any node, so its pause holds all of them.
 *
 * <p>Each node stores its latest pause in the {@link SharedValues} under its own name, so that
 * concurrent pauses add up as in Redis. UNPAUSE is one more value, which ends the pauses that have
 * a lower version.
 *
 * <p>Thread-safe.
 */
public final class ClientPause {
  private static final String PREFIX = "pause/";

  /** The pauses from leaders' cluster ports, which hold only the plain clients of other nodes. */
  private static final String PLAIN_ONLY_PREFIX = "plain-pause/";

  /** Sorts before the pauses, so that a node that catches up never applies one that has ended. */
  private static final String END = PREFIX;

  private final PeerQueries queries;
  private final SharedValues shared;

  public ClientPause(PeerQueries queries, SharedValues shared) {
    this.queries = queries;
    this.shared = shared;
    shared.subscribe(
        PREFIX,
        (context, name, text) -> {
          context.clients().sharedPause(context.wallMillis(), current(context, PREFIX));
          context.clients().plainPause(current(context, PLAIN_ONLY_PREFIX));
        });
    shared.subscribe(
        PLAIN_ONLY_PREFIX,
        (context, name, text) -> context.clients().plainPause(current(context, PLAIN_ONLY_PREFIX)));
    PeerQueries.Handler confirm =
        request -> {
          shared.merge(request.context(), List.of(request.argv()));
          return WritesInFlight.await(request.context(), queries.timeout())
              .thenApply(done ->
                  done
                      ? List.of(Ascii.bytes(request.context().router().table().self().hex()))
                      : List.of());
        };
    queries.serve(Query.CLIENT_PAUSE, confirm);
    // A node that does not know this kind of pause must not confirm it.
    queries.serve(Query.PLAIN_CLIENT_PAUSE, confirm);
  }

  /**
   * Starts a pause. The client gets OK after the writes in flight have completed, so the data that
   * it reads next stays unchanged.
   */
  public void start(Session session, long millis, boolean all, ReplyCallback callback) {
    SessionContext context = session.context();
    long now = context.wallMillis();
    Pause requested = Pause.starting(now, millis, all);
    if (session.isPlain()) {
      store(context, ownName(context, PREFIX), PREFIX, requested);
      shared.spread(
          session,
          Query.CLIENT_PAUSE,
          answers -> outcome(context, node -> true, answers),
          callback);
      return;
    }
    context.clients().pause(now, requested);
    RouteTable routes = context.router().table();
    Predicate<ClusterView.Node> isSelf = node -> node.id().equals(routes.self());
    if (routes.view().hasPlainPorts() && !routes.led().isEmpty()) {
      String name = ownName(context, PLAIN_ONLY_PREFIX);
      store(context, name, name, requested);
      shared.spread(
          session,
          Query.PLAIN_CLIENT_PAUSE,
          answers -> outcome(context, isSelf.or(node -> node.plain() != null), answers),
          callback);
    } else {
      queries.askAll(
          session,
          Query.CLIENT_PAUSE,
          new byte[0][],
          answers -> outcome(context, isSelf, answers),
          callback);
    }
  }

  /** Stores a pause, combined with those whose names start with the prefix. */
  private synchronized void store(
      SessionContext context, String name, String prefix, Pause requested) {
    long now = context.wallMillis();
    Pause pause = requested.with(current(context, prefix), now);
    shared.put(context, name, Math.max(0, pause.untilMillis() - now) + " " + pause.all());
  }

  private static String ownName(SessionContext context, String prefix) {
    return prefix + context.router().table().self().hex();
  }

  /** Each node that has paused, and has no write in flight, answers with its ID. */
  private static Reply outcome(
      SessionContext context, Predicate<ClusterView.Node> mustConfirm, List<List<byte[]>> answers) {
    List<String> paused = answers.stream().flatMap(List::stream).map(Ascii::text).toList();
    List<String> missing =
        context.router().table().view().nodes().values().stream()
            .filter(mustConfirm)
            .filter(node -> !paused.contains(node.id().hex()))
            .map(ClusterView.Node::name)
            .toList();
    return missing.isEmpty()
        ? Reply.OK
        : Unconfirmed.error("the pause has begun", missing, "write");
  }

  /** Ends the pause. A cluster port also ends that of a node which no longer leads any shard. */
  public void end(Session session, ReplyCallback callback) {
    SessionContext context = session.context();
    context.clients().unpause();
    if (session.isPlain()) {
      shared.put(context, END, "");
      shared.spread(session, callback);
      return;
    }
    List<String> ended = endedAtClusterPort(context);
    ended.forEach(name -> shared.put(context, name, "0 false"));
    if (ended.isEmpty()) {
      callback.complete(Reply.OK);
    } else {
      shared.spread(session, callback);
    }
  }

  private List<String> endedAtClusterPort(SessionContext context) {
    RouteTable routes = context.router().table();
    List<String> ofOtherLeaders =
        routes.view().shards().stream()
            .flatMap(shard -> Stream.ofNullable(routes.leader(shard)))
            .filter(leader -> !leader.equals(routes.self()))
            .map(leader -> PLAIN_ONLY_PREFIX + leader.hex())
            .toList();
    return shared.all().keySet().stream()
        .filter(name -> name.startsWith(PLAIN_ONLY_PREFIX) && !ofOtherLeaders.contains(name))
        .filter(name -> current(context, name).isActive(context.wallMillis()))
        .toList();
  }

  /** Combines the pauses whose names start with this prefix. */
  private Pause current(SessionContext context, String prefix) {
    Map<String, SharedValues.Value> values = shared.all();
    SharedValues.Value end = values.get(END);
    Pause pause = Pause.NONE;
    for (var each : values.entrySet()) {
      SharedValues.Value value = each.getValue();
      if (each.getKey().startsWith(prefix) && (end == null || value.version() > end.version())) {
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
