package io.flotilla.node.forwarding;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.MalformedFrameException;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The origin's half of a link's flow control: it reserves memory for the results that the leader's
 * {@link ResultWindow} holds. Confined to the home loop.
 */
final class ResultGrants {
  /** Several times as long as a client that does not read can keep the memory. */
  private static final long MAX_WAIT_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final long REFUSED = -1;

  private final FrameLink link;
  private final MemoryPool pool;
  private final ConnectionLoop home;

  /** The credit beyond the base, which would otherwise keep an idle link's memory from others. */
  private final Reservation reserved;

  private long grantedBytes;
  private @Nullable Reservation awaited;

  ResultGrants(FrameLink link, MemoryPool pool, ConnectionLoop home) {
    this.link = link;
    this.pool = pool;
    this.home = home;
    this.reserved = pool.open(MemoryUse.REPLIES);
    grant(ResultWindow.BASE_BYTES);
  }

  void onRequest(ByteBuffer body) {
    if (body.remaining() < 3 * Long.BYTES || awaited != null) {
      throw new MalformedFrameException("invalid request for memory for results");
    }
    release(body.getLong());
    long neededBytes = body.getLong();
    long wantedBytes = Math.min(body.getLong(), pool.limitBytes(MemoryUse.REPLIES) / 4);
    // A new reservation does not overtake those of other links.
    Reservation more = pool.open(MemoryUse.REPLIES);
    awaited = more;
    if ((wantedBytes > neededBytes && more.tryAdd(wantedBytes)) || more.tryAdd(neededBytes)) {
      onReserved(more);
    } else if (neededBytes > pool.maxReservationBytes()) {
      refuse();
    } else {
      more.await(neededBytes, () -> home.execute(() -> onReserved(more)));
      home.schedule(() -> timeOut(more), MAX_WAIT_NANOS);
    }
  }

  private void onReserved(Reservation more) {
    if (more.equals(awaited)) {
      awaited = null;
      grant(more.bytes());
      more.close();
    }
  }

  private void timeOut(Reservation more) {
    if (more.cancel()) {
      refuse();
    }
  }

  private void refuse() {
    awaited = null;
    link.sendNumbers(FrameKind.FORWARD_CREDIT, REFUSED);
  }

  private void grant(long bytes) {
    release(-bytes);
    link.sendNumbers(FrameKind.FORWARD_CREDIT, bytes);
  }

  /** Ends the credit of results that have arrived. */
  void release(long bytes) {
    grantedBytes -= bytes;
    reserved.set(Math.max(0, grantedBytes - ResultWindow.BASE_BYTES));
  }

  void close() {
    if (awaited != null) {
      awaited.close();
      awaited = null;
    }
    release(grantedBytes);
  }
}
