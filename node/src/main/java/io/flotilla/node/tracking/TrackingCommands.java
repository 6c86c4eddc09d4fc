package io.flotilla.node.tracking;

import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.Gate;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.NodeFeature;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/** CLIENT TRACKING and its kin, bound to the {@link TrackingTable}. */
public final class TrackingCommands implements NodeFeature {
  private final TrackingTable table;

  /** The feature, over this node's table. */
  public TrackingCommands(TrackingTable table) {
    this.table = table;
  }

  @Override
  public void bind(Bindings bindings) {
    bindings
        .inTurn("client|tracking", (NodeCommand.Prompt) this::tracking)
        .atOnce(
            "client|caching",
            (NodeCommand.Prompt) (session, argv) -> of(session).caching(new Arguments(argv)))
        .inTurn(
            "client|getredir",
            (NodeCommand.Prompt) (session, argv) -> Reply.integer(of(session).redirect()))
        .inTurn("client|trackinginfo", (NodeCommand.Prompt) (session, argv) -> of(session).info())
        .gauge("tracking_clients", table::clients)
        .gauge("tracking_total_keys", table::keys)
        .gauge("tracking_total_items", table::items)
        .gauge("tracking_total_prefixes", table::prefixes)
        .gate(new Marking());
  }

  private TrackingClient of(Session session) {
    return session.feature(TrackingClient.class, each -> new TrackingClient(each, table));
  }

  private Reply tracking(Session session, byte[][] argv) {
    try {
      return of(session)
          .track(new Arguments(argv), TrackingOptions.parse(argv, session.front().clients()));
    } catch (CommandException refused) {
      return refused.reply();
    }
  }

  /** Refuses nothing: it stands where all requests come by in the order of their arrival. */
  private static final class Marking implements Gate {
    @Override
    public Gate.Station station() {
      return Gate.Station.RIGHTS;
    }

    @Override
    public @Nullable Reply refusal(Session session, ClientRequest request) {
      TrackingClient client = session.featureIfUsed(TrackingClient.class);
      if (client != null) {
        client.mark(request);
      }
      return null;
    }
  }
}
