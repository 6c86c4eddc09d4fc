package io.flotilla.node.resp;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.util.UncheckedBooleanSupplier;
import java.util.function.IntSupplier;

/** Netty's sizing of socket reads, limited to what the connection has memory for. */
final class LimitedReads extends AdaptiveRecvByteBufAllocator {
  private final IntSupplier maxBytes;

  LimitedReads(IntSupplier maxBytes) {
    this.maxBytes = maxBytes;
  }

  @Override
  public ExtendedHandle newHandle() {
    return new LimitedHandle((ExtendedHandle) super.newHandle());
  }

  private final class LimitedHandle extends DelegatingHandle implements ExtendedHandle {
    private final ExtendedHandle adaptive;

    LimitedHandle(ExtendedHandle adaptive) {
      super(adaptive);
      this.adaptive = adaptive;
    }

    @Override
    public ByteBuf allocate(ByteBufAllocator allocator) {
      return allocator.ioBuffer(Math.min(guess(), maxBytes.getAsInt()));
    }

    @Override
    public boolean continueReading(UncheckedBooleanSupplier maybeMoreData) {
      return adaptive.continueReading(maybeMoreData);
    }
  }
}
