package io.flotilla.node.resp;

import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;

/**
 * Buffer for the input of a connection that cannot decode it yet.
 *
 * <p>Backpressure deadlocks with a client that writes a whole pipeline before it reads. A
 * connection whose decoding has stopped therefore goes on reading, without running the requests.
 * One that is merely slower than its client does not, so a fast writer still gets backpressure.
 *
 * <p>The buffers do not count as requests, so that they delay no other client's request.
 *
 * <p>Confined to the connection's loop.
 */
final class ReadAhead {
  static final int CHUNK_BYTES = 16 << 10;

  /** Any stop of a second starts reading ahead, because the client may be the one to end it. */
  private static final int LONG_STOP_TICKS = 10;

  /** A client that can neither write nor be served for ten seconds counts as deadlocked. */
  private static final int DEADLOCK_TICKS = 100;

  /** Small buffers wait up to this much longer, so that they get the memory of large ones. */
  private static final int MAX_EXTRA_TICKS = 20;

  /** The input per tick from which a client counts as still writing its pipeline. */
  private static final long WRITING_BYTES = 64 << 10;

  private final RequestMemoryLimit requests;
  private final SocketSettings settings;
  private final ArrayDeque<ByteBuffer> chunks = new ArrayDeque<>(0);
  private long bytes;
  private long bytesAtLastTick;
  private long decodedAtLastTick;
  private int stoppedTicks;
  private int fullTicks;
  private int ticksSinceWriting = Integer.MAX_VALUE;
  private boolean waitsForClient;

  ReadAhead(RequestMemoryLimit requests, SocketSettings settings) {
    this.requests = requests;
    this.settings = settings;
  }

  /** Appends all readable bytes. */
  void add(ByteBuf input) {
    bytes += input.readableBytes();
    while (input.isReadable()) {
      ByteBuffer last = chunks.peekLast();
      if (last == null || !last.hasRemaining()) {
        last =
            ByteBuffer.allocate(
                hasCapacity() ? CHUNK_BYTES : Math.min(CHUNK_BYTES, input.readableBytes()));
        chunks.add(last);
        requests.addReadAhead(last.capacity());
      }
      int length = Math.min(last.remaining(), input.readableBytes());
      input.readBytes(last.limit(last.position() + length));
      last.limit(last.capacity());
    }
  }

  /** Moves the oldest chunk to the start of the array, and returns its length. */
  int take(byte[] into) {
    ByteBuffer first = chunks.remove().flip();
    int length = first.remaining();
    first.get(into, 0, length);
    bytes -= length;
    requests.addReadAhead(-first.capacity());
    return length;
  }

  void discard() {
    chunks.forEach(chunk -> requests.addReadAhead(-chunk.capacity()));
    chunks.clear();
    bytes = 0;
  }

  boolean isEmpty() {
    return bytes == 0;
  }

  long bytes() {
    return bytes;
  }

  /**
   * Records the connection's state at a tick.
   *
   * @param decodedBytes its position in the input
   * @param paused whether it may not decode
   * @param dependsOnClient whether it leaves replies unread or is blocked, which the node cannot
   *     end
   * @param reading whether its socket is read, or has no further input
   */
  void tick(long decodedBytes, boolean paused, boolean dependsOnClient, boolean reading) {
    boolean stopped = paused && decodedBytes == decodedAtLastTick;
    stoppedTicks = stopped ? Math.min(stoppedTicks + 1, LONG_STOP_TICKS) : 0;
    waitsForClient = stopped && dependsOnClient;
    fullTicks = waitsForClient && !reading && !hasCapacity() ? fullTicks + 1 : 0;
    if (bytes - bytesAtLastTick >= WRITING_BYTES) {
      ticksSinceWriting = 0;
    } else if (ticksSinceWriting < Integer.MAX_VALUE) {
      ticksSinceWriting++;
    }
    bytesAtLastTick = bytes;
    decodedAtLastTick = decodedBytes;
  }

  /** Whether decoding has stopped at this position, so that the socket should be read ahead. */
  boolean isNeededAt(long decodedBytes) {
    return (waitsForClient || stoppedTicks == LONG_STOP_TICKS) && decodedBytes == decodedAtLastTick;
  }

  /** Stops that end by themselves, such as a failover, leave most of the memory to the others. */
  boolean hasCapacity() {
    return bytes < settings.queryBufferBytes()
        && requests.input.bytes() < requests.inputLimitBytes() / (waitsForClient ? 1 : 4);
  }

  int ticksSinceWriting() {
    return ticksSinceWriting;
  }

  boolean isDeadlocked() {
    return fullTicks >= DEADLOCK_TICKS
        && fullTicks - DEADLOCK_TICKS
            >= MAX_EXTRA_TICKS
                - MAX_EXTRA_TICKS * bytes / Math.max(1, requests.readAheadHeldBytes());
  }

  /** Describes the limit that it has reached, for the log. */
  String reachedLimit() {
    return bytes >= settings.queryBufferBytes()
        ? "client-query-buffer-limit (" + settings.queryBufferBytes() + " bytes)"
        : "the heap share for all clients' pipelines ("
            + requests.inputLimitBytes()
            + " bytes, set by -Xmx)";
  }
}
