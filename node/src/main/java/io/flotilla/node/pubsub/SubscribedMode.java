package io.flotilla.node.pubsub;

import io.flotilla.node.resp.Protocol;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.RequestGate;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.reply.Reply;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Restricts the commands of RESP2 subscribers, because in RESP2 a message is indistinguishable from
 * a reply. RESP3 has no such restriction.
 */
final class SubscribedMode implements RequestGate {
  private static final Set<String> ALLOWED =
      Set.of(
          "subscribe",
          "unsubscribe",
          "psubscribe",
          "punsubscribe",
          "ssubscribe",
          "sunsubscribe",
          "ping",
          "quit",
          "reset");

  @Override
  public Stage stage() {
    return Stage.MODE;
  }

  @Override
  public @Nullable Reply rejection(Session session, ClientRequest request) {
    if (session.client().type() != ClientType.PUBSUB
        || session.client().protocol() != Protocol.RESP2) {
      return null;
    }
    String command = request.entry().command().fullName();
    return ALLOWED.contains(command)
        ? null
        : Reply.error(
            "ERR Can't execute '"
                + command
                + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
  }
}
