package io.flotilla.node.resp;

import io.flotilla.node.heap.HeapSize;
import java.util.function.Consumer;

/**
 * Counts one connection's requests, from their first byte until their reply, and decides whether
 * the next one may be read. The amounts are reserved through {@link ConnectionMemory}.
 *
 * <p>Confined to the connection's loop.
 */
final class RequestAdmission {
  /**
   * The heap of an idle connection with its session, measured at 3.7 KiB, and one short request.
   */
  private static final long FIXED_BYTES = 5 << 10;

  /** What TLS adds to that, measured at 5.1 KiB. */
  private static final long TLS_BYTES = 6 << 10;

  /** The objects of a pending request on its way to a shard, beyond those that its cost counts. */
  private static final long PENDING_BYTES = 320;

  /** Bytes buffered behind a blocked command: several times a socket's default receive buffer. */
  private static final long MAX_BLOCKED_INPUT_BYTES = 1 << 20;

  /** A request must grow by this much in two seconds while others wait for its memory. */
  private static final long MIN_PROGRESS_BYTES = 16 << 10;

  private static final int MAX_SLOW_TICKS = 20;

  /** Five seconds: half of the time for which other requests wait in vain. */
  private static final int MAX_IDLE_TICKS = 50;

  private final RequestMemoryLimit node;
  private final ConnectionMemory memory;
  private final PipelineWindow.Share window;

  /** Total cost of the requests passed to the handler and not yet released. */
  private long inFlight;

  /** Bytes that the session retains from released requests. */
  private long retained;

  /** The heap that requests occupy beyond {@link #inFlight} and {@link #retained}. */
  private long extraHeapBytes;

  /** The total heap that the next request waits for; 0 if it does not wait. */
  private long wantedBytes;

  /** The amounts last reported to {@link RequestMemoryLimit}. */
  private long reported;

  private long reportedInputBytes;
  private long fixedBytes;

  /** The input at the partial request's last progress, and the ticks since. */
  private long progressBytes;

  private int slowTicks;
  private int idleTicks;
  private long readsAtLastTick;

  /**
   * Creates the state of a connection that has no requests.
   *
   * @param onWaitEnded receives whether the waiting request got its memory
   */
  RequestAdmission(RequestMemoryLimit node, NettyLoop loop, Consumer<Boolean> onWaitEnded) {
    this.node = node;
    this.window = loop.window().new Share();
    this.memory =
        new ConnectionMemory(
            node,
            loop,
            isReserved -> {
              wantedBytes = 0;
              onWaitEnded.accept(isReserved);
            });
  }

  void open(boolean isEncrypted) {
    fixedBytes = FIXED_BYTES + (isEncrypted ? TLS_BYTES : 0);
    node.connections.add(fixedBytes);
  }

  void close() {
    inFlight = 0;
    window.close();
    memory.close();
    node.connections.add(-fixedBytes);
    node.input.add(-reportedInputBytes);
    node.count(-reported);
    reported = 0;
  }

  /** A request without memory waits for the connection's earlier ones, and then for the pool. */
  boolean admits(long requestBytes, boolean isOneWord) {
    long totalBytes = heapBytesWith(requestBytes);
    if (memory.tryReserve(totalBytes, retained + requestBytes, inFlight > 0)
        || (isOneWord && inFlight == 0)) {
      return true;
    }
    wantedBytes = totalBytes;
    return false;
  }

  /** Starts the wait of a request that was not admitted. Returns false if it can never fit. */
  boolean awaitMemory() {
    if (wantedBytes == 0 || inFlight > 0 || memory.isWaiting() || memory.await(wantedBytes)) {
      return true;
    }
    wantedBytes = 0;
    return false;
  }

  /** Reserves memory for the session, given that of the request that is being received. */
  boolean tryReserve(long moreBytes, long partialBytes) {
    long totalBytes = heapBytesWith(partialBytes) + moreBytes;
    return memory.tryReserve(totalBytes, retained + moreBytes, false)
        || memory.mayOverdraw(totalBytes);
  }

  void started(long cost) {
    inFlight += withOverhead(cost);
    extraHeapBytes += PENDING_BYTES;
    slowTicks = 0;
    window.started();
  }

  void released(long cost) {
    inFlight -= withOverhead(cost);
    if (cost != 0) {
      extraHeapBytes -= PENDING_BYTES;
      window.answered();
    }
    wantedBytes = memory.isWaiting() ? wantedBytes : 0;
  }

  void retain(long deltaBytes) {
    retained += deltaBytes;
  }

  void addHeap(long deltaBytes) {
    extraHeapBytes += deltaBytes;
  }

  /** Brings the reservation and the node's statistics up to date. */
  void report(RequestDecoder decoder) {
    long held = heldBytes() + decoder.unread() + decoder.bufferedBytes();
    if (held != reported) {
      node.count(held - reported);
      reported = held;
    }
    long length = decoder.windowBytes();
    long windowBytes =
        Math.max(0, length + HeapSize.paddingOf(length) - ConnectionMemory.OWN_BYTES);
    node.input.add(windowBytes - reportedInputBytes);
    reportedInputBytes = windowBytes;
    memory.set(heapBytesWith(decoder.heapBytes()));
  }

  /** The size of the complete requests that the connection holds, by content. */
  long heldBytes() {
    return inFlight + retained;
  }

  boolean hasRequestsInFlight() {
    return inFlight != 0;
  }

  boolean isWaitingForPool() {
    return memory.isWaiting();
  }

  boolean acceptsRequests() {
    return inFlight < node.maxPerConnectionBytes() && wantedBytes == 0;
  }

  boolean hasRoomInWindow() {
    return window.hasRoom();
  }

  /** A blocked client's input can stay indefinitely, so it leaves half of the memory to others. */
  long maxBufferedBytes(boolean isBlocked) {
    if (isBlocked && node.input.bytes() < node.inputLimitBytes() / 2) {
      return MAX_BLOCKED_INPUT_BYTES;
    }
    return node.isInputFull() ? ConnectionMemory.OWN_BYTES : RequestLimits.MAX_LINE_BYTES;
  }

  /** Limits the time for which a request waits. */
  void tick() {
    memory.tick();
  }

  /** Called once per tick; returns whether a partial request keeps others waiting for too long. */
  boolean checkSlowRequest(boolean isReceiving, long bytesIn) {
    if (!isReceiving || bytesIn - progressBytes >= MIN_PROGRESS_BYTES) {
      progressBytes = bytesIn;
      slowTicks = 0;
      return false;
    }
    return ++slowTicks >= MAX_SLOW_TICKS && memory.isWantedByOthers();
  }

  /** The same for an open transaction whose client does nothing. */
  boolean checkIdleTransaction(boolean mayDecode, long reads) {
    idleTicks =
        retained > 0 && inFlight == 0 && mayDecode && reads == readsAtLastTick ? idleTicks + 1 : 0;
    readsAtLastTick = reads;
    return idleTicks >= MAX_IDLE_TICKS && memory.isWantedByOthers();
  }

  private long heapBytesWith(long requestBytes) {
    return heldBytes()
        + extraHeapBytes
        + (requestBytes == 0 ? 0 : withOverhead(requestBytes) + PENDING_BYTES);
  }

  /** A dropped or malformed request has no cost and is not in flight. */
  private static long withOverhead(long cost) {
    return cost == 0 ? 0 : cost + RequestMemoryLimit.REQUEST_OVERHEAD_BYTES;
  }
}
