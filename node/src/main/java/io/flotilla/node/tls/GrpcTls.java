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

/** Puts a {@link PortTls} below gRPC, whose own TLS cannot share a port with plain callers. */
public final class GrpcTls {
  private GrpcTls() {}

  /** For a server. */
  public static void install(PortTls tls, NettyServerBuilder server) {
    if (tls instanceof EncryptedPort) {
      server.protocolNegotiator(
          new Below(InternalProtocolNegotiators.serverPlaintext(), tls::accepted));
    }
  }

  /** For a channel that is plain so far. */
  public static void install(PortTls tls, NettyChannelBuilder channel) {
    if (tls instanceof EncryptedPort) {
      InternalNettyChannelBuilder.setProtocolNegotiatorFactory(
          channel,
          () ->
              new Below(
                  InternalProtocolNegotiators.plaintext(),
                  (socket, then) -> {
                    tls.connecting(socket);
                    then.run();
                  }));
    }
  }

  /** Lets gRPC's plain negotiation begin when the socket is prepared. */
  private record Below(ProtocolNegotiator plain, BiConsumer<Channel, Runnable> prepare)
      implements ProtocolNegotiator {
    @Override
    public ChannelHandler newHandler(GrpcHttp2ConnectionHandler grpc) {
      return new ChannelInboundHandlerAdapter() {
        @Override
        public void userEventTriggered(ChannelHandlerContext here, Object event) {
          if (event instanceof ProtocolNegotiationEvent) {
            prepare.accept(
                here.channel(),
                () -> {
                  here.pipeline().replace(this, null, plain.newHandler(grpc));
                  here.fireUserEventTriggered(event);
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
