package io.flotilla.node.resp;

import io.flotilla.node.descriptors.ConnectionLimit;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;

/**
 * Applies a {@link ConnectionLimit} to a listener. It runs on the thread that accepts, because
 * sockets would otherwise pile up uncounted in front of a busy event loop.
 */
final class LimitedAccepts extends ChannelInboundHandlerAdapter {
  private final ConnectionLimit limit;
  private final boolean closesSilent;

  /**
   * @param closesSilent whether a socket that has sent nothing gives way to a new one
   */
  LimitedAccepts(ConnectionLimit limit, boolean closesSilent) {
    this.limit = limit;
    this.closesSilent = closesSilent;
  }

  @Override
  public void channelRead(ChannelHandlerContext listener, Object accepted) {
    Channel socket = (Channel) accepted;
    ConnectionLimit.Permit permit = limit.tryAcquire();
    if (permit == null) {
      socket.unsafe().closeForcibly(); // It has no event loop yet.
      return;
    }
    if (closesSilent) {
      // From the front of the pipeline, because gRPC's handler would wait 10 s for the client.
      ChannelHandlerContext front =
          socket.pipeline().addFirst(new FirstRead(permit)).firstContext();
      permit.closeIfSilent(() -> {
        var unused = front.close();
      });
    }
    var unused = socket.closeFuture().addListener(closed -> permit.release());
    listener.fireChannelRead(socket);
  }

  private static final class FirstRead extends ChannelInboundHandlerAdapter {
    private final ConnectionLimit.Permit permit;

    FirstRead(ConnectionLimit.Permit permit) {
      this.permit = permit;
    }

    @Override
    public void channelRead(ChannelHandlerContext socket, Object bytes) {
      permit.received();
      socket.fireChannelRead(bytes);
      socket.pipeline().remove(this);
    }
  }
}
