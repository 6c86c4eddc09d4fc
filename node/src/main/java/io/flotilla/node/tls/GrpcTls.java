package io.flotilla.node.tls;

import io.grpc.netty.GrpcHttp2ConnectionHandler;
import io.grpc.netty.InternalNettyChannelBuilder;
import io.grpc.netty.InternalProtocolNegotiator.ProtocolNegotiator;
import io.grpc.netty.InternalProtocolNegotiators;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.netty.ProtocolNegotiationEvent;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.util.AsciiString;
import java.util.function.BiConsumer;

/**
 * Installs a {@link PortTls} underneath gRPC, whose own TLS cannot share a port with plaintext
 * callers.
 */
public final class GrpcTls {
  private GrpcTls() {}

  /** Installs TLS on a server. */
  public static void install(PortTls tls, NettyServerBuilder server) {
    if (tls instanceof TlsPort) {
      server.protocolNegotiator(
          new DeferredNegotiator(InternalProtocolNegotiators.serverPlaintext(), tls::accepted));
    }
  }

  /** Installs TLS on a plaintext channel. */
  public static void install(PortTls tls, NettyChannelBuilder channel) {
    if (tls instanceof TlsPort) {
      InternalNettyChannelBuilder.setProtocolNegotiatorFactory(
          channel,
          () ->
              new DeferredNegotiator(
                  InternalProtocolNegotiators.plaintext(),
                  (socket, then) -> {
                    tls.connecting(socket);
                    then.run();
                  }));
    }
  }

  /** Starts gRPC's plaintext negotiation once the socket is prepared. */
  private record DeferredNegotiator(ProtocolNegotiator plain, BiConsumer<Channel, Runnable> prepare)
      implements ProtocolNegotiator {
    @Override
    public ChannelHandler newHandler(GrpcHttp2ConnectionHandler grpc) {
      return new ChannelInboundHandlerAdapter() {
        @Override
        public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
          if (event instanceof ProtocolNegotiationEvent) {
            prepare.accept(
                ctx.channel(),
                () -> {
                  ctx.pipeline().replace(this, null, plain.newHandler(grpc));
                  ctx.fireUserEventTriggered(event);
                });
          }
        }
      };
    }

    @Override
    public AsciiString scheme() {
      return AsciiString.cached("http");
    }

    @Override
    public void close() {}
  }
}
