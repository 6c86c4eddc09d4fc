package io.flotilla.node.commands;

import com.google.protobuf.ByteString;
import io.flotilla.node.backup.RdbExport;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends an RDB file to one client in the format of Redis's diskless replication, and then closes
 * the connection.
 *
 * <pre>
 *   newline*  "$EOF:" marker CRLF  file  marker
 * </pre>
 *
 * <p>A virtual thread produces the file, no faster than the client reads it. A failure before the
 * file begins is an error reply. A later one omits the last marker, so that the client notices it.
 */
final class RdbTransfer {
  private static final Logger log = LoggerFactory.getLogger(RdbTransfer.class);
  private static final SecureRandom RANDOM = new SecureRandom();

  /** The producer waits while the client has more unread bytes. */
  private static final long WINDOW_BYTES = 512 << 10;

  private static final long RECHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  /** A client that reads nothing for about a minute, Redis's repl-timeout, is disconnected. */
  private static final int MAX_STALLED_TICKS = 600;

  private static final int MARKER_LENGTH = 40;

  private final Session session;
  private final Connection connection;
  private final ClientRequest request;
  private final String marker;
  private boolean begun;

  RdbTransfer(Session session, ClientRequest request) {
    this.session = session;
    this.connection = session.connection();
    this.request = request;
    byte[] random = new byte[MARKER_LENGTH / 2];
    RANDOM.nextBytes(random);
    this.marker = HexFormat.of().formatHex(random);
  }

  /** Starts the transfer, which waits for a permit. Call on the session's loop. */
  void start(RdbExport export, RdbExport.Content content, Semaphore permits) {
    session.closeAfterReply(); // also keeps pushes out of the file
    session.client().type(ClientType.REPLICA);
    session.context().counters().fullSyncs.increment();
    log.info("sending an RDB file: client={} content={}", connection.remote(), content);
    Thread.ofVirtual()
        .name("rdb-transfer")
        .start(() -> {
          try {
            transfer(export, content, permits);
            onLoop(request::completeWithoutReply);
          } catch (IOException | InterruptedException | RuntimeException e) {
            log.warn(
                "cannot send an RDB file: client={} cause={}", connection.remote(), e.toString());
            onLoop(
                begun
                    ? connection::abort
                    : () -> request.complete(Reply.error("ERR " + e.getMessage())));
          }
        });
  }

  private void transfer(RdbExport export, RdbExport.Content content, Semaphore permits)
      throws IOException, InterruptedException {
    while (!permits.tryAcquire(1, TimeUnit.SECONDS)) {
      accept(ByteString.EMPTY);
    }
    try {
      export.write(content, this::accept);
    } finally {
      permits.release();
    }
    send(Ascii.bytes(marker));
  }

  private void accept(ByteString chunk) {
    if (!begun) {
      begun = !chunk.isEmpty();
      send(Ascii.bytes(begun ? "$EOF:" + marker + "\r\n" : "\n"));
    }
    if (!chunk.isEmpty()) {
      send(chunk.toByteArray());
    }
  }

  /** Blocks until the client can take more. */
  private void send(byte[] bytes) {
    CompletableFuture<Boolean> open = new CompletableFuture<>();
    onLoop(() -> {
      connection.sendRaw(bytes);
      awaitWindow(open);
    });
    if (!open.join()) {
      throw new CancellationException("the client has disconnected or stopped reading");
    }
  }

  private void awaitWindow(CompletableFuture<Boolean> open) {
    connection.flush();
    if (session.isClosed() || connection.stalledTicks() > MAX_STALLED_TICKS) {
      open.complete(false);
    } else if (connection.outputBytes() <= WINDOW_BYTES) {
      open.complete(true);
    } else {
      connection.loop().schedule(() -> awaitWindow(open), RECHECK_NANOS);
    }
  }

  private void onLoop(Runnable task) {
    connection.loop().execute(task);
  }
}
