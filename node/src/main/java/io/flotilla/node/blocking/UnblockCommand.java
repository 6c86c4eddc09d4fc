package io.flotilla.node.blocking;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.forwarding.ClientIds;
import io.flotilla.node.session.ErrorReplies;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/** CLIENT UNBLOCK. At the plain port it reaches the plain clients of all nodes. */
final class UnblockCommand implements NodeCommand.Async {
  private final PeerQueries queries;

  UnblockCommand(PeerQueries queries) {
    this.queries = queries;
    queries.serve(Query.CLIENT_UNBLOCK, UnblockCommand::unblockHere);
  }

  @Override
  public void begin(Session session, byte[][] argv, NodeCommand.ReplyCallback later) {
    Long id = TimeoutPosition.integer(argv[2]);
    if (argv.length > 4) {
      later.complete(ErrorReplies.tooManyArguments(argv));
    } else if (argv.length == 4 && !isError(argv) && !Ascii.equalsIgnoreCase(argv[3], "TIMEOUT")) {
      later.complete(Reply.error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR"));
    } else if (id == null) {
      later.complete(RedisErrors.NOT_AN_INTEGER);
    } else {
      queries.ask(
          session,
          Query.CLIENT_UNBLOCK,
          argv,
          node -> ClientIds.belongsTo(id, node),
          answers -> PeerQueries.sum(answers, 0) > 0 ? Reply.ONE : Reply.ZERO,
          later);
    }
  }

  private static boolean isError(byte[][] argv) {
    return argv.length == 4 && Ascii.equalsIgnoreCase(argv[3], "ERROR");
  }

  /** Answers 1 if the client is on this node and this call ended its wait. */
  private static CompletionStage<List<byte[]>> unblockHere(PeerQueries.Request request) {
    Session other = request.context().clients().find(Integers.parseStrict(request.argv()[2]));

    CompletableFuture<Boolean> unblocked = new CompletableFuture<>();
    if (other == null || !request.covers(other)) {
      unblocked.complete(false);
    } else {
      boolean asError = isError(request.argv());
      other.connection().loop().execute(() -> unblock(other, asError, unblocked::complete));
    }
    return unblocked.thenApply(ended -> List.of(PeerQueries.element(ended ? 1 : 0)));
  }

  private static void unblock(Session client, boolean asError, Consumer<Boolean> callback) {
    PollingClient polling = client.featureIfUsed(PollingClient.class);
    BlockedClient blocked = client.featureIfUsed(BlockedClient.class);
    if (polling != null && polling.unblock(asError)) {
      callback.accept(true);
    } else if (blocked != null) {
      blocked.unblock(asError, callback);
    } else {
      callback.accept(false);
    }
  }
}
