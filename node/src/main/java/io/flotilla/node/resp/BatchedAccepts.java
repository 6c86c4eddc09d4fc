package io.flotilla.node.resp;

import io.netty.channel.RecvByteBufAllocator;
import io.netty.channel.ServerChannelRecvByteBufAllocator;
import io.netty.util.UncheckedBooleanSupplier;

/**
 * Lets a listener accept many connections in one pass of its loop. Netty's epoll transport accepts
 * only one, so on a busy loop, clients would time out in the accept queue, and join it again.
 */
final class BatchedAccepts implements RecvByteBufAllocator {
  /** Opening this many sessions takes a few milliseconds. */
  static final int MAX_PER_PASS = 64;

  @Override
  public ExtendedHandle newHandle() {
    return new Batch(
        (ExtendedHandle)
            new ServerChannelRecvByteBufAllocator().maxMessagesPerRead(MAX_PER_PASS).newHandle());
  }

  private static final class Batch extends DelegatingHandle implements ExtendedHandle {
    private final ExtendedHandle counting;

    Batch(ExtendedHandle counting) {
      super(counting);
      this.counting = counting;
    }

    @Override
    public boolean continueReading(UncheckedBooleanSupplier maybeMoreData) {
      return counting.continueReading(UncheckedBooleanSupplier.TRUE_SUPPLIER);
    }
  }
}
