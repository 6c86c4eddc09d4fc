package io.flotilla.node.session;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.routing.Route;
import io.flotilla.node.session.TransactionState.Watch;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Deletes keys of database 0 for a node command, in any slots and at either port. The deletion
 * takes the path of the client's own transaction across slots, so pauses, locks and fences apply to
 * it.
 */
public final class KeyDeletion implements SessionFeature {
  private static final long PAUSE_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
  private static final Reply CLOSED = Reply.error("ERR the client has disconnected");

  private final Session session;

  /** The result of the latest step. Confined to the connection's loop. */
  private CompletableFuture<Reply> latest = new CompletableFuture<>();

  private KeyDeletion(Session session) {
    this.session = session;
  }

  /**
   * Watches keys, and deletes a selection of them unless one has changed. Blocks. The request must
   * be the only pending one of its session, and have database 0 selected.
   *
   * @param selection called while the keys are watched
   * @return the reply to DEL; {@link Reply#NIL_ARRAY} if a key has changed
   */
  public static Reply run(
      Session session, ClientRequest request, List<byte[]> keys, Supplier<List<byte[]>> selection) {
    List<Watch> watches = new ArrayList<>();
    Reply watched =
        await(
            session,
            request,
            keys,
            done ->
                new SplitWatch(
                        session,
                        request,
                        command("WATCH", keys),
                        (reply, versions) -> {
                          watches.addAll(versions);
                          done.accept(reply);
                        })
                    .begin(session.shards()));
    if (watched instanceof Reply.Error) {
      return watched;
    }
    List<byte[]> selected = selection.get();
    if (selected.isEmpty()) {
      return Reply.ZERO;
    }
    BatchItem.Transaction item =
        new BatchItem.Transaction(
            watches.stream().map(Watch::condition).toList(),
            List.<byte[][]>of(command("DEL", selected)));
    Reply reply =
        await(
            session,
            request,
            selected,
            done -> {
              SubRequest exec =
                  new SubRequest(
                      session,
                      requireNonNull(request.route()).shard(),
                      request.slot(),
                      item,
                      request,
                      (result, times) -> done.accept(result));
              exec.watchedShards = watches.stream().map(Watch::shard).toList();
              session.shards().submit(exec);
            });
    return switch (reply) {
      case Reply.Array replies -> replies.elements().getFirst();
      case Reply.Error error -> RedisErrors.withoutExecAbort(error);
      default -> reply;
    };
  }

  private static byte[][] command(String name, List<byte[]> keys) {
    return Stream.concat(Stream.of(Ascii.bytes(name)), keys.stream()).toArray(byte[][]::new);
  }

  /** Submits requests on the connection's loop, and reports one reply. */
  private interface Step {
    void begin(Consumer<Reply> done);
  }

  private static Reply await(Session session, ClientRequest request, List<byte[]> keys, Step step) {
    CompletableFuture<Reply> result = new CompletableFuture<>();
    int slot = HashSlot.of(keys.getFirst());
    session
        .connection()
        .loop()
        .execute(() ->
            session
                .feature(KeyDeletion.class, KeyDeletion::new)
                .submit(request, slot, step, result));
    return result.join();
  }

  private void submit(ClientRequest request, int slot, Step step, CompletableFuture<Reply> result) {
    latest = result;
    SessionContext context = session.context();
    ClusterView.Shard shard = context.router().table().shardOf(slot);
    if (session.isClosed()) {
      closed();
    } else if (shard == null || context.forwarder() == null) {
      result.complete(ErrorReplies.NOT_SERVED);
    } else if (context.clients().pauseOf(session).isActive(context.wallMillis())) {
      session
          .connection()
          .loop()
          .schedule(() -> submit(request, slot, step, result), PAUSE_POLL_NANOS);
    } else {
      request.setForwarded(!session.isPlain());
      request.setRoute(slot, new Route.Local(shard, true));
      step.begin(result::complete);
    }
  }

  @Override
  public void closed() {
    latest.complete(CLOSED);
  }
}
