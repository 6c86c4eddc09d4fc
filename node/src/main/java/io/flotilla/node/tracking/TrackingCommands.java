package io.flotilla.node.tracking;

import io.flotilla.node.session.ClientRegistry;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandFeature;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.EntryCommand;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.RequestGate;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Binds CLIENT TRACKING and related subcommands to the {@link TrackingTable}. */
public final class TrackingCommands implements CommandFeature {
  private final TrackingTable table;
  private final TrackingTable plainTable;
  private final RedirectLinks links;

  /**
   * Creates the feature.
   *
   * @param table for cluster clients, which learn of changes from this node's replicas
   * @param plainTable for plain clients, which learn of changes from the shards' leaders
   */
  public TrackingCommands(TrackingTable table, TrackingTable plainTable, RedirectLinks links) {
    this.table = table;
    this.plainTable = plainTable;
    this.links = links;
  }

  @Override
  public void bind(Bindings bindings) {
    bindings
        .inOrder("client|tracking", (NodeCommand.Async) this::tracking)
        .inEntry("client|tracking", new EarlyRegistration())
        .beforeExec(
            "client|tracking",
            (session, queued, limits) -> of(session).checkLimits(queued.arguments(), limits))
        .immediate(
            "client|caching",
            (NodeCommand.Sync) (session, argv) -> of(session).caching(new Arguments(argv)))
        .inOrder(
            "client|getredir",
            (NodeCommand.Sync) (session, argv) -> Reply.integer(of(session).redirect()))
        .inOrder("client|trackinginfo", (NodeCommand.Sync) (session, argv) -> of(session).info())
        .gauge("tracking_clients", () -> table.clients() + plainTable.clients())
        .gauge("tracking_total_keys", () -> table.keys() + plainTable.keys())
        .gauge("tracking_total_items", () -> table.items() + plainTable.items())
        .gauge("tracking_total_prefixes", () -> table.prefixes() + plainTable.prefixes())
        .gate(new MarkingGate());
  }

  private TrackingClient of(Session session) {
    return session.feature(
        TrackingClient.class,
        each -> new TrackingClient(each, each.isPlain() ? plainTable : table));
  }

  private void tracking(Session session, byte[][] argv, NodeCommand.ReplyCallback callback) {
    ClientRegistry clients = session.context().clients();
    TrackingOptions given;
    try {
      given =
          TrackingOptions.parse(
              argv, id -> clients.find(id) != null || links.nodeOf(session, id) != null);
    } catch (CommandException e) {
      callback.complete(e.reply());
      return;
    }
    boolean inExec = session.isInTransaction();
    Function<@Nullable Invalidations, Reply> track =
        destination ->
            destination == null
                ? Reply.error("ERR " + TrackingOptions.NO_TARGET)
                : of(session).track(new Arguments(argv), given, destination, inExec);
    long redirect = given.redirect();
    Session target = redirect == 0 ? session : clients.find(redirect);
    NodeId node = target == null ? links.nodeOf(session, redirect) : null;
    if (node != null) {
      session.hold(true);
      links.attach(
          session,
          node,
          redirect,
          destination -> replyAfterLeaders(session, track.apply(destination), callback));
      return;
    }
    Reply reply =
        track.apply(target == null ? null : new LocalInvalidations(session, target, redirect));
    if (session.isPlain() && given.broadcast()) {
      session.hold(true);
      replyAfterLeaders(session, reply, callback);
    } else {
      callback.complete(reply);
    }
  }

  /** Once BCAST is confirmed, every leader must report its changes to this node. */
  private static void replyAfterLeaders(
      Session session, Reply reply, NodeCommand.ReplyCallback callback) {
    var unused =
        InvalidationInbox.fetchFromLeaders(session)
            .thenRun(() ->
                session
                    .connection()
                    .loop()
                    .execute(() -> {
                      session.hold(false);
                      callback.complete(reply);
                    }));
  }

  /** Lets the shard track the reads of a transaction that enables tracking. */
  private final class EarlyRegistration implements EntryCommand {
    @Override
    public byte @Nullable [][] argv(Session session, byte[][] argv) {
      return null;
    }

    @Override
    public void beforeExec(
        Session session, ClientRequest exec, List<ClientRequest> commands, int position) {
      of(session).beforeExec(exec, commands, position);
    }
  }

  /** Never rejects a request; it is a gate only to see all requests in arrival order. */
  private static final class MarkingGate implements RequestGate {
    @Override
    public RequestGate.Stage stage() {
      return RequestGate.Stage.PERMISSIONS;
    }

    @Override
    public @Nullable Reply rejection(Session session, ClientRequest request) {
      TrackingClient client = session.featureIfUsed(TrackingClient.class);
      if (client != null) {
        client.mark(request);
      }
      return null;
    }
  }
}
