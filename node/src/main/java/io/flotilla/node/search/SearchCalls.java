package io.flotilla.node.search;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.peer.PeerCalls;
import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.node.work.Computation;
import io.flotilla.search.request.RequestLimits;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.ReplyCodec;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.statemachine.transactions.Stamping;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Blocking calls to the search services of any node, this one included. The caller fetches a large
 * response in chunks, so it never fills the link that it shares with Pub/Sub.
 *
 * <pre>
 *   CALL  := service:u8 body     → transfer:u64 length:u32 heapBytes:u64 chunk
 *   FETCH := transfer:u64        → chunk
 *   CANCEL := call:u64           → nothing; earlier versions reject it
 * </pre>
 *
 * <p>The chunks form a reply in the format of {@link ReplyCodec}. Thread-safe.
 */
final class SearchCalls {
  private static final Logger log = LoggerFactory.getLogger(SearchCalls.class);
  private static final PeerCalls.Subject CALL = new PeerCalls.Subject(60, "SEARCH_CALL");
  private static final PeerCalls.Subject FETCH = new PeerCalls.Subject(61, "SEARCH_FETCH");
  private static final PeerCalls.Subject CANCEL = new PeerCalls.Subject(62, "SEARCH_CANCEL");

  private static final int FIRST_CHUNK_BYTES = 32 << 10;
  private static final int CHUNK_BYTES = 256 << 10;
  private static final int MAX_FETCHES_PER_NODE = 8;

  /** A response is discarded if its caller fetches nothing for this long. */
  private static final Duration FETCH_TIMEOUT = Duration.ofSeconds(5);

  /** A cursor's rows cannot be read again, so each end of their transfer waits for its memory. */
  static final Duration CURSOR_MEMORY_WAIT = Duration.ofSeconds(3);

  /** A cancellation overtakes its call only briefly, so few must be remembered. */
  private static final int MAX_EARLY_CANCELLATIONS = 4096;

  /** The kinds of call. Each number is a wire value and is never reused. */
  enum Service {
    QUERY(1),
    CURSOR(2),
    AWAIT_VERSION(3),
    /** From level 6 on. */
    CONTENT(4),
    /** A QUERY with {@link Stamping#AFTER_LOCKS}. From level 7 on, like the next. */
    STAMPED_QUERY(5),
    /** A QUERY with {@link Stamping#AT_ONCE}. */
    IMMEDIATE_QUERY(6);

    private final int number;

    Service(int number) {
      this.number = number;
    }

    static Service ofQuery(Stamping stamping) {
      return switch (stamping) {
        case NONE -> QUERY;
        case AFTER_LOCKS -> STAMPED_QUERY;
        case AT_ONCE -> IMMEDIATE_QUERY;
      };
    }
  }

  /** Serves a call on a virtual thread. A {@link CommandException} reaches the caller. */
  interface Handler {
    Reply handle(ByteSource body, Reservation memory);
  }

  private final NodeId self;
  private final ResultMemory memory;
  private final HeldViews views;
  private final Map<Integer, Handler> handlers = new ConcurrentHashMap<>();
  private final Map<Long, BlockingQueue<CompletableFuture<byte[]>>> transfers =
      new ConcurrentHashMap<>();
  private final Map<NodeId, Semaphore> fetchesByNode = new ConcurrentHashMap<>();

  /** The running calls, and the cancelled ones that were not running. Guarded by this object. */
  private final Map<Long, Runnable> cancellations = new HashMap<>();

  private final SequencedSet<Long> earlyCancellations = new LinkedHashSet<>();
  private volatile @Nullable PeerCalls peers;

  SearchCalls(NodeId self, ResultMemory memory, HeldViews views) {
    this.views = views;
    this.self = self;
    this.memory = memory;
  }

  void serve(Service service, Handler handler) {
    handlers.put(service.number, handler);
  }

  void connect(PeerCalls incoming, PeerCalls outgoing) {
    incoming.register(CALL, (from, body) -> onCall(body));
    incoming.register(FETCH, (from, body) -> onFetch(body.getLong()));
    incoming.register(
        CANCEL,
        (from, body) -> {
          cancel(self, body.getLong());
          return CompletableFuture.completedFuture(new byte[0]);
        });
    peers = outgoing;
  }

  /**
   * Runs a handler's work. If its caller cancels it meanwhile, the task runs; it must not block.
   */
  Reply cancellable(long id, Runnable onCancel, Supplier<Reply> work) {
    boolean isCancelled;
    synchronized (this) {
      cancellations.put(id, onCancel);
      isCancelled = earlyCancellations.remove(id);
    }
    try {
      if (isCancelled) {
        onCancel.run();
      }
      return work.get();
    } finally {
      synchronized (this) {
        cancellations.remove(id);
      }
    }
  }

  /** Returns the task that stops a call, or remembers the call in case it arrives later. */
  private synchronized Runnable cancellationOf(long id) {
    Runnable running = cancellations.get(id);
    if (running == null
        && !views.has(id)
        && earlyCancellations.add(id)
        && earlyCancellations.size() > MAX_EARLY_CANCELLATIONS) {
      earlyCancellations.removeFirst();
    }
    return running == null ? () -> {} : running;
  }

  /**
   * Asks a node to stop a call, and to release its view. If the request is lost, both end at their
   * deadlines.
   */
  void cancel(NodeId node, long id) {
    PeerCalls connected = peers;
    if (node.equals(self)) {
      cancellationOf(id).run();
      // Closing a view's last reference closes files, which a peer's event loop must not do.
      if (views.has(id)) {
        Thread.startVirtualThread(() -> views.release(id));
      }
    } else if (connected != null) {
      var unused = connected.call(node, CANCEL, Long.BYTES, out -> out.putLong(id), FETCH_TIMEOUT);
    }
  }

  /** Returns the service's reply, or null if the node did not respond. */
  @Nullable Reply call(
      NodeId node, Service service, ByteSink body, Duration timeout, Reservation reservation) {
    byte[] request =
        new ByteSink(1 + body.size())
            .u8(service.number)
            .raw(body.array(), 0, body.size())
            .toByteArray();
    Reply reply;
    try {
      reply =
          node.equals(self)
              ? handle(request, reservation)
              : receive(node, send(node, CALL, request, timeout), reservation, memoryWait(request));
    } catch (CompletionException unreachable) {
      return null;
    }
    if (reply instanceof Reply.Error error) {
      throw new CommandException(error);
    }
    return reply;
  }

  private static Duration memoryWait(byte[] request) {
    return request[0] == Service.CURSOR.number ? CURSOR_MEMORY_WAIT : Duration.ZERO;
  }

  private Reply receive(NodeId node, byte[] first, Reservation reservation, Duration memoryWait) {
    ByteBuffer header = ByteBuffer.wrap(first);
    byte[] transfer = PeerQueries.element(header.getLong());
    int length = header.getInt();
    long bytes = length + header.getLong();
    reservation.await(bytes, memoryWait);
    // A transfer continues after its query has ended, so that the sender releases its memory.
    Reply reply = reservation.pinning(bytes, () -> fetch(node, transfer, header, length));
    reservation.add(-length);
    return reply;
  }

  private Reply fetch(NodeId node, byte[] transfer, ByteBuffer firstChunk, int length) {
    ByteBuffer encoded = ByteBuffer.allocate(length).put(firstChunk);
    while (encoded.hasRemaining()) {
      Semaphore fetches =
          fetchesByNode.computeIfAbsent(node, absent -> new Semaphore(MAX_FETCHES_PER_NODE, true));
      fetches.acquireUninterruptibly();
      try {
        encoded.put(send(node, FETCH, transfer, FETCH_TIMEOUT));
      } finally {
        fetches.release();
      }
    }
    return Computation.call(length, () -> ReplyCodec.decode(new ByteSource(encoded.array())));
  }

  private byte[] send(NodeId node, PeerCalls.Subject subject, byte[] body, Duration timeout) {
    PeerCalls connected = peers;
    if (connected == null) {
      throw new CompletionException(new IOException("the node has no peers yet"));
    }
    return connected.call(node, subject, body.length, out -> out.put(body), timeout).join();
  }

  private Reply handle(byte[] request, Reservation reservation) {
    try {
      ByteSource body = new ByteSource(request);
      return requireNonNull(handlers.get(body.u8())).handle(body, reservation);
    } catch (CommandException e) {
      return e.reply();
    } catch (RuntimeException e) {
      return unexpected(e).reply();
    }
  }

  /** Returns the client's error for a failure that is not its fault. Logs all but overload. */
  static CommandException unexpected(Throwable cause) {
    if (cause instanceof RejectedExecutionException
        || cause.getCause() instanceof RejectedExecutionException) {
      return new CommandException(RequestLimits.TIMEOUT);
    }
    log.error("a search failed unexpectedly; no data is affected", cause);
    return new CommandException("ERR The search failed; see the logs of the shards' leaders");
  }

  private CompletableFuture<byte[]> onCall(ByteBuffer body) {
    byte[] request = new byte[body.remaining()];
    body.get(request);
    CompletableFuture<byte[]> first = new CompletableFuture<>();
    Thread.startVirtualThread(() -> {
      try (Reservation reservation = memory.new Reservation()) {
        reservation.add(2L * request.length);
        Reply reply = handle(request, reservation);
        if (!(reply instanceof Reply.Error)) {
          reservation.await(ReplySize.of(reply), memoryWait(request));
        }
        respond(reply, first);
      } catch (CommandException outOfMemory) {
        respond(outOfMemory.reply(), first);
      } catch (RejectedExecutionException overloaded) {
        respond(RequestLimits.TIMEOUT, first);
      }
    });
    return first;
  }

  private void respond(Reply reply, CompletableFuture<byte[]> first) {
    long heapBytes = ReplySize.of(reply);
    ByteSink encoded =
        Computation.call(
            heapBytes,
            () -> {
              ByteSink sink = new ByteSink(Math.toIntExact(heapBytes));
              ReplyCodec.encode(reply, sink, sink::block);
              return sink;
            });
    long transfer = ThreadLocalRandom.current().nextLong();
    BlockingQueue<CompletableFuture<byte[]>> requests = new LinkedBlockingQueue<>();
    transfers.put(transfer, requests);
    int sent = Math.min(encoded.size(), FIRST_CHUNK_BYTES);
    first.complete(
        ByteBuffer.allocate(2 * Long.BYTES + Integer.BYTES + sent)
            .putLong(transfer)
            .putInt(encoded.size())
            .putLong(heapBytes)
            .put(encoded.array(), 0, sent)
            .array());
    try {
      for (; sent < encoded.size(); sent += CHUNK_BYTES) {
        CompletableFuture<byte[]> next =
            requests.poll(FETCH_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
        if (next == null) {
          return;
        }
        next.complete(
            Arrays.copyOfRange(
                encoded.array(), sent, Math.min(encoded.size(), sent + CHUNK_BYTES)));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      transfers.remove(transfer);
    }
  }

  private CompletableFuture<byte[]> onFetch(long transfer) {
    BlockingQueue<CompletableFuture<byte[]>> requests = transfers.get(transfer);
    if (requests == null) {
      return CompletableFuture.failedFuture(new IOException("the response has expired"));
    }
    CompletableFuture<byte[]> chunk = new CompletableFuture<>();
    requests.add(chunk);
    return chunk;
  }
}
