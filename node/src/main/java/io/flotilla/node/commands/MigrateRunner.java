package io.flotilla.node.commands;

import io.flotilla.node.descriptors.ConnectionLimit;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.session.AtomicReads;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs MIGRATE. With COPY, it reads the keys at one point of the log and restores them at the
 * target.
 *
 * @param slotMove handles the other calls at the cluster port
 */
record MigrateRunner(CommandRunner slotMove) implements CommandRunner {
  private static final Reply NO_KEY = new Reply.Simple("NOKEY");
  private static final Reply NO_MEMORY =
      Reply.error("OOM the keys of MIGRATE do not fit in the node's request memory");
  private static final Reply NO_SOCKET =
      Reply.error("IOERR error or timeout connecting to the client");
  private static final Reply NO_MOVE =
      Reply.error(
          "ERR MIGRATE is not supported on Flotilla without COPY: neither server could guarantee a key in"
              + " transit; use COPY, or DUMP and RESTORE, then remove it");

  /** The objects of a key's DUMP, PTTL and RESTORE commands. */
  private static final long KEY_OVERHEAD_BYTES = 256;

  /** Ends a client's transfer when it disconnects. */
  private static final class Transfer implements SessionFeature {
    @Nullable MigrateTarget target;

    @Override
    public void closed() {
      if (target != null) {
        target.abort();
      }
    }
  }

  @Override
  public void run(Session session, ClientRequest request) {
    runInExec(session, request, request);
  }

  @Override
  public void runInExec(Session session, ClientRequest request, ReplyCallback callback) {
    MigrateOptions options;
    try {
      options = MigrateOptions.parse(request.arguments());
    } catch (CommandException e) {
      callback.complete(e.reply());
      return;
    }
    if (!options.copy() && !session.isPlain()) {
      slotMove.runInExec(session, request, callback);
    } else if (!options.copy()) {
      callback.complete(NO_MOVE);
    } else if (session.isInTransaction()) {
      callback.complete(Reply.error("ERR Command not allowed inside a transaction"));
    } else if (session.connection().isEncrypted()) {
      callback.complete(
          Reply.error("ERR MIGRATE COPY would send the keys without TLS; use DUMP and RESTORE"));
    } else if (options.keys().isEmpty()) {
      callback.complete(NO_KEY);
    } else if (!request.tryHoldHeap(options.keys().size() * KEY_OVERHEAD_BYTES)) {
      callback.complete(NO_MEMORY);
    } else {
      copy(session, request, options);
    }
  }

  private static void copy(Session session, ClientRequest request, MigrateOptions options) {
    List<byte[][]> reads = new ArrayList<>();
    for (byte[] key : options.keys()) {
      reads.add(new byte[][] {Ascii.bytes("DUMP"), key});
      reads.add(new byte[][] {Ascii.bytes("PTTL"), key});
    }
    session.hold(true);
    Consumer<Reply> done =
        reply ->
            session
                .connection()
                .loop()
                .execute(() -> {
                  session.hold(false);
                  request.complete(reply);
                });
    AtomicReads.submit(
        session,
        request,
        reads,
        reply -> {
          if (reply instanceof Reply.Array values && !session.isClosed()) {
            send(session, options, values, done);
          } else {
            done.accept(reply);
          }
        });
  }

  private static void send(
      Session session, MigrateOptions options, Reply.Array values, Consumer<Reply> done) {
    Optional<? extends Reply> error =
        values.elements().stream().filter(Reply.Error.class::isInstance).findFirst();
    List<List<byte[]>> restores =
        restores(options, values.elements(), session.isPlain() ? "RESTORE" : "RESTORE-ASKING");
    if (error.isPresent() || restores.isEmpty()) {
      done.accept(error.isPresent() ? error.get() : NO_KEY);
      return;
    }
    RequestMemoryLimit memory = session.context().requestMemory();
    long bytes = ReplySize.of(values);
    MemoryPool pool = session.context().pool();
    if (memory.heldBytes() + bytes > memory.maxBytes()
        || pool.reservedBytes() + bytes > pool.maxTotalBytes()) {
      done.accept(NO_MEMORY);
      return;
    }
    ConnectionLimit.Permit socket = session.context().descriptors().clients().tryAcquire();
    if (socket == null) {
      done.accept(NO_SOCKET);
      return;
    }
    memory.add(bytes);
    MigrateTarget target = new MigrateTarget(options);
    Transfer transfer = session.feature(Transfer.class, unused -> new Transfer());
    transfer.target = target;
    Thread.ofVirtual()
        .name("migrate")
        .start(() -> {
          Reply reply = target.send(restores);
          socket.release();
          session
              .connection()
              .loop()
              .execute(() -> {
                transfer.target = null;
                memory.add(-bytes);
              });
          done.accept(reply);
        });
  }

  /** Returns a command for each key that exists, given alternating payloads and TTLs. */
  private static List<List<byte[]>> restores(
      MigrateOptions options, List<? extends Reply> values, String name) {
    List<List<byte[]>> restores = new ArrayList<>();
    for (int i = 0; i < options.keys().size(); i++) {
      if (values.get(2 * i) instanceof Reply.Bulk payload
          && values.get(2 * i + 1) instanceof Reply.Int ttl) {
        byte[] millis = Ascii.bytes(Long.toString(ttl.value() < 0 ? 0 : Math.max(1, ttl.value())));
        List<byte[]> restore =
            new ArrayList<>(
                List.of(Ascii.bytes(name), options.keys().get(i), millis, payload.bytes()));
        if (options.replace()) {
          restore.add(Ascii.bytes("REPLACE"));
        }
        restores.add(restore);
      }
    }
    return restores;
  }

  @Override
  public Target target() {
    return Target.NODE;
  }

  @Override
  public Ordering ordering() {
    return Ordering.IN_ORDER;
  }
}
