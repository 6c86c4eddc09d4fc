package io.flotilla.node.commands;

import com.google.protobuf.ByteString;
import io.flotilla.node.backup.RdbExport;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.Protocol;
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
 * Sends an RDB file to one client in the format of Redis's diskless replication, and any bytes
 * around it.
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
  private final String marker;
  private boolean begun;
  private boolean hasLength;

  RdbTransfer(Session session) {
    this.session = session;
    this.connection = session.connection();
    byte[] random = new byte[MARKER_LENGTH / 2];
    RANDOM.nextBytes(random);
    this.marker = HexFormat.of().formatHex(random);
  }

  /** Sends only a file, and closes the connection. Call on the session's loop. */
  void start(
      ClientRequest request, RdbExport export, RdbExport.Content content, Semaphore permits) {
    request.auditStart();
    session.closeAfterReply(); // also keeps pushes out of the file
    session.client().type(ClientType.REPLICA);
    session.context().counters().fullSyncs.increment();
    log.info("sending an RDB file: client={} content={}", connection.remote(), content);
    Thread.ofVirtual()
        .name("rdb-transfer")
        .start(() -> {
          try {
            sendFile(export, content, permits);
            onLoop(request::completeWithoutReply);
          } catch (IOException | InterruptedException | RuntimeException e) {
            log.warn(
                "cannot send an RDB file: client={} cause={}", connection.remote(), e.toString());
            fail("ERR", e);
          }
        });
  }

  /** Waits for a permit, and sends a file. Blocks. */
  void sendFile(RdbExport export, RdbExport.Content content, Semaphore permits)
      throws IOException, InterruptedException {
    while (!permits.tryAcquire(1, TimeUnit.SECONDS)) {
      keepAlive();
    }
    try {
      export.write(content, this::accept);
    } finally {
      permits.release();
    }
    if (!hasLength) {
      send(Ascii.bytes(marker));
    }
  }

  /** Sends a newline, unless the file has begun. */
  void keepAlive() {
    accept(ByteString.EMPTY);
  }

  /** Begins the file with its length instead of a marker. */
  void announceLength(long bytes) {
    hasLength = true;
    sendContent(Ascii.bytes("$" + bytes + "\r\n"));
  }

  /** Like {@link #send}, for bytes after which the client cannot read an error. */
  void sendContent(byte[] bytes) {
    begun = true;
    send(bytes);
  }

  /** Closes the connection when the client has read everything. */
  void close() {
    onLoop(connection::closeAfterReplies);
  }

  /** Closes the connection, after an error if the client can still read one. */
  void fail(String code, Exception cause) {
    onLoop(
        begun
            ? connection::abort
            : () -> {
              connection.reply(Reply.error(code + " " + cause.getMessage()), Protocol.RESP2);
              connection.closeAfterReplies();
            });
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
  void send(byte[] bytes) {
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
