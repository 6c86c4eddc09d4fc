package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.Request;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Deletes keys of database 0 for a node command, in any slots and at either port. The deletion
 * takes the path of the client's own DEL across slots, so pauses, locks and fences apply to it.
 */
public final class KeyDeletion implements SessionFeature {
  private static final long PAUSE_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
  private static final Reply CLOSED = Reply.error("ERR the client has disconnected");

  private final Session session;

  /** The result of the latest deletion. Confined to the connection's loop. */
  private CompletableFuture<Reply> latest = new CompletableFuture<>();

  private KeyDeletion(Session session) {
    this.session = session;
  }

  /**
   * Deletes at least one key, and returns the reply to DEL. Blocks. The request must be the only
   * pending one of its session, and have database 0 selected.
   */
  public static Reply run(Session session, ClientRequest request, List<byte[]> keys) {
    byte[][] argv =
        Stream.concat(Stream.of(Ascii.bytes("DEL")), keys.stream()).toArray(byte[][]::new);
    CompletableFuture<Reply> result = new CompletableFuture<>();
    session
        .connection()
        .loop()
        .execute(() ->
            session.feature(KeyDeletion.class, KeyDeletion::new).submit(request, argv, result));
    return result.join();
  }

  private void submit(ClientRequest request, byte[][] argv, CompletableFuture<Reply> result) {
    latest = result;
    SessionContext context = session.context();
    int slot = HashSlot.of(argv[1]);
    ClusterView.Shard shard = context.router().table().shardOf(slot);
    if (session.isClosed()) {
      closed();
    } else if (shard == null || context.forwarder() == null) {
      result.complete(ErrorReplies.NOT_SERVED);
    } else if (context.clients().pause().isActive(context.wallMillis())) {
      session.connection().loop().schedule(() -> submit(request, argv, result), PAUSE_POLL_NANOS);
    } else {
      request.setForwarded(!session.isPlain());
      Command del = context.registry().command(argv);
      session
          .shards()
          .submit(
              new SubRequest(
                  session, shard, slot, Request.Kind.WRITE, del, argv, request, result::complete));
    }
  }

  @Override
  public void closed() {
    latest.complete(CLOSED);
  }
}
