package io.flotilla.node.peer;

import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Request/response calls to other nodes, for messages that do not warrant their own frame kind.
 *
 * <pre>
 *   REQUEST  := number:u64 subject:u8 body
 *   RESPONSE := number:u64 outcome:u8 body     outcome 0: success; 1: rejected, body is the reason
 * </pre>
 *
 * <p>A request is sent once. After a timeout or connection loss it may or may not have been
 * received; a {@link RejectedException} request was received but not executed.
 */
public final class PeerCalls {
  /** Maximum pending requests of this node; further requests fail immediately. */
  private static final int MAX_PENDING = 16_384;

  /** Minimum interval between timeout checks, which is how late a deadline may be noticed. */
  private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /**
   * Extends a timeout for each byte of the pending requests to the same node, which allows for a
   * link of 100 kB/s. Resending would only add to its load; a dead link fails its requests anyway.
   */
  private static final long NANOS_PER_PENDING_BYTE = 10_000;

  /** Limits that extension, because a node can keep its link alive and never respond. */
  private static final long MAX_TRANSFER_NANOS = TimeUnit.MINUTES.toNanos(1);

  private static final int SUCCESS = 0;
  private static final int REJECTED = 1;
  private static final int HEADER_BYTES = Long.BYTES + 1;

  /** A request type. Its number is the wire value and is never reused for another subject. */
  public record Subject(int number, String name) {
    public Subject {
      if (number < 1 || number > 255) {
        throw new IllegalArgumentException("subject number must be 1 to 255, not " + number);
      }
    }
  }

  /** Handles requests of one subject. Runs on the mesh's event loop, so it must not block. */
  public interface RequestHandler {
    /**
     * Returns the response, which may complete later. A failure reaches the caller as a rejection
     * with the same message.
     *
     * @param body read-only, valid only during the call
     */
    CompletionStage<byte[]> handle(NodeId from, ByteBuffer body);
  }

  /** The other node received the request and rejected it. */
  public static final class RejectedException extends RuntimeException {
    private static final long serialVersionUID = 1;

    RejectedException(String reason) {
      super(reason);
    }
  }

  private final PeerMesh mesh;
  private final @Nullable RequestHandler[] handlers = new @Nullable RequestHandler[256];

  /** A request awaiting its response. */
  private record PendingRequest(
      NodeId node,
      Subject subject,
      int bytes,
      long deadlineNanos,
      CompletableFuture<byte[]> response) {}

  // Accessed on the mesh's event loop only.
  private final Map<Long, PendingRequest> pending = new HashMap<>();
  private final Map<NodeId, Long> pendingBytes = new HashMap<>();
  private long lastNumber;
  private boolean ticking;
  private long tickNanos;

  /** Uses this mesh. */
  public PeerCalls(PeerMesh mesh) {
    this.mesh = mesh;
    mesh.handle(FrameKind.REQUEST, this::onRequest);
    mesh.handle(FrameKind.RESPONSE, (from, body, responder) -> onResponse(body));
    mesh.onLinkDown(this::linkLost);
  }

  /** Registers the handler for a subject. */
  public void register(Subject subject, RequestHandler handler) {
    mesh.onLoop(() -> handlers[subject.number()] = handler);
  }

  /**
   * Sends a request to a node. Thread-safe; the future completes on the mesh's event loop.
   *
   * @param body fills the buffer, which holds exactly {@code bytes} bytes; called at most once, on
   *     the mesh's event loop
   */
  public CompletableFuture<byte[]> call(
      NodeId node, Subject subject, int bytes, Consumer<ByteBuffer> body, Duration timeout) {
    CompletableFuture<byte[]> response = new CompletableFuture<>();
    mesh.onLoop(() -> {
      if (pending.size() >= MAX_PENDING) {
        response.completeExceptionally(
            new IOException(MAX_PENDING + " requests are already pending"));
        return;
      }
      long number = ++lastNumber;
      boolean written;
      try {
        written =
            mesh.write(
                node,
                FrameKind.REQUEST,
                HEADER_BYTES + bytes,
                out -> body.accept(out.putLong(number).put((byte) subject.number())));
      } catch (RuntimeException | Error e) { // for example, no memory for the frame
        response.completeExceptionally(e);
        return;
      }
      if (!written) {
        response.completeExceptionally(new IOException("no connection to node " + node));
        return;
      }
      long transferNanos = transferNanos(pendingBytes.merge(node, (long) bytes, Long::sum));
      long deadlineNanos = System.nanoTime() + timeout.toNanos() + transferNanos;
      pending.put(number, new PendingRequest(node, subject, bytes, deadlineNanos, response));
      mesh.flushSoon(node);
      tickBy(deadlineNanos);
    });
    return response;
  }

  /** The extension of a timeout while this many bytes are pending. */
  static long transferNanos(long bytes) {
    return Math.min(bytes * NANOS_PER_PENDING_BYTE, MAX_TRANSFER_NANOS);
  }

  private void tick() {
    ticking = false;
    long now = System.nanoTime();
    fail(
        each -> now - each.deadlineNanos >= 0,
        each ->
            new TimeoutException(
                "node "
                    + each.node.brief()
                    + " did not respond to "
                    + each.subject.name()
                    + " in time"));
    pending.values().stream()
        .mapToLong(each -> each.deadlineNanos - now)
        .min()
        .ifPresent(leftNanos -> tickBy(now + Math.max(leftNanos, TICK_NANOS)));
  }

  /** Schedules a timeout check, unless one is scheduled early enough. It replaces a later one. */
  private void tickBy(long deadlineNanos) {
    if (ticking && tickNanos - deadlineNanos <= TICK_NANOS) {
      return;
    }
    ticking = true;
    tickNanos = deadlineNanos;
    mesh.schedule(
        () -> {
          if (tickNanos == deadlineNanos) {
            tick();
          }
        },
        deadlineNanos - System.nanoTime());
  }

  /** Fails the requests that were sent over the lost connection. */
  private void linkLost(NodeId node) {
    fail(
        each -> each.node.equals(node),
        each -> new IOException("connection to node " + node.brief() + " was lost"));
  }

  private void fail(Predicate<PendingRequest> which, Function<PendingRequest, Exception> cause) {
    List<PendingRequest> failed = new ArrayList<>();
    pending
        .values()
        .removeIf(each -> {
          boolean hit = which.test(each);
          if (hit) {
            failed.add(each);
            release(each);
          }
          return hit;
        });
    // Complete the futures only after updating the map: their callbacks may send new requests.
    for (PendingRequest each : failed) {
      each.response.completeExceptionally(cause.apply(each));
    }
  }

  private void release(PendingRequest request) {
    pendingBytes.computeIfPresent(
        request.node, (node, bytes) -> bytes == request.bytes ? null : bytes - request.bytes);
  }

  private void onRequest(NodeId from, ByteBuffer frame, FrameHandler.Responder responder) {
    if (frame.remaining() < HEADER_BYTES) {
      throw new MalformedFrameException("truncated REQUEST frame");
    }
    long number = frame.getLong();
    int subject = Byte.toUnsignedInt(frame.get());
    RequestHandler handler = handlers[subject];
    if (handler == null) {
      responder.send(
          FrameKind.RESPONSE, responseFrame(number, REJECTED, utf8("unknown subject " + subject)));
      return;
    }
    var unused =
        handler
            .handle(from, frame)
            .whenComplete((body, failure) ->
                responder.send(
                    FrameKind.RESPONSE,
                    failure == null
                        ? responseFrame(number, SUCCESS, body)
                        : responseFrame(
                            number, REJECTED, utf8(String.valueOf(failure.getMessage())))));
  }

  private static byte[] utf8(String text) {
    return text.getBytes(java.nio.charset.StandardCharsets.UTF_8);
  }

  private static byte[] responseFrame(long number, int outcome, byte[] body) {
    return ByteBuffer.allocate(HEADER_BYTES + body.length)
        .putLong(number)
        .put((byte) outcome)
        .put(body)
        .array();
  }

  private void onResponse(ByteBuffer frame) {
    if (frame.remaining() < HEADER_BYTES) {
      throw new MalformedFrameException("truncated RESPONSE frame");
    }
    PendingRequest request = pending.remove(frame.getLong());
    int outcome = frame.get();
    byte[] body = new byte[frame.remaining()];
    frame.get(body);
    if (request == null) {
      return; // the request has already failed
    }
    release(request);
    if (outcome == SUCCESS) {
      request.response.complete(body);
    } else {
      request.response.completeExceptionally(
          new RejectedException(new String(body, java.nio.charset.StandardCharsets.UTF_8)));
    }
  }
}
