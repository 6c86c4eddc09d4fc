package io.flotilla.node.tracking;

import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandFeature;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.RequestGate;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/** Binds CLIENT TRACKING and related subcommands to the {@link TrackingTable}. */
public final class TrackingCommands implements CommandFeature {
  private final TrackingTable table;
  private final TrackingTable plainTable;

  /**
   * Creates the feature.
   *
   * @param table for cluster clients, which learn of changes from this node's replicas
   * @param plainTable for plain clients, which learn of changes from the shards' leaders
   */
  public TrackingCommands(TrackingTable table, TrackingTable plainTable) {
    this.table = table;
    this.plainTable = plainTable;
  }

  @Override
  public void bind(Bindings bindings) {
    bindings
        .inOrder("client|tracking", (NodeCommand.Sync) this::tracking)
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

  private Reply tracking(Session session, byte[][] argv) {
    try {
      return of(session)
          .track(new Arguments(argv), TrackingOptions.parse(argv, session.context().clients()));
    } catch (CommandException e) {
      return e.reply();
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
