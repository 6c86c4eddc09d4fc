package io.flotilla.node.raft.transport;

import io.flotilla.node.descriptors.ConnectionLimit;
import io.flotilla.node.tls.ClusterSecret;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInboundHandlerAdapter;
import org.apache.ratis.thirdparty.io.netty.channel.ServerChannel;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.Epoll;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollServerSocketChannel;
import org.apache.ratis.thirdparty.io.netty.channel.socket.nio.NioServerSocketChannel;

/** Configures the listener of Ratis's gRPC transport, which has its own copy of Netty. */
public final class GrpcListener {
  private GrpcListener() {}

  /** Returns the parameters for a server that limits its connections and checks the secret. */
  public static Parameters parameters(ClusterSecret secret, ConnectionLimit limit) {
    GrpcAuthentication authentication = GrpcAuthentication.install(secret);
    Parameters parameters = new Parameters();
    GrpcConfigKeys.Server.setServicesCustomizer(
        parameters,
        (server, services) -> {
          server.channelFactory(() -> listener(limit));
          return secret.exists() ? server.intercept(authentication) : server;
        });
    return parameters;
  }

  /** The channel must be of the kind that Ratis has chosen for its event loops. */
  private static ServerChannel listener(ConnectionLimit limit) {
    ServerChannel listener =
        Epoll.isAvailable() ? new EpollServerSocketChannel() : new NioServerSocketChannel();
    listener
        .pipeline()
        .addFirst(
            new ChannelInboundHandlerAdapter() {
              @Override
              public void channelRead(ChannelHandlerContext context, Object accepted) {
                ConnectionLimit.Permit permit = limit.tryAcquire();
                if (permit == null) {
                  ((Channel) accepted).unsafe().closeForcibly();
                } else {
                  var unused =
                      ((Channel) accepted).closeFuture().addListener(closed -> permit.release());
                  context.fireChannelRead(accepted);
                }
              }
            });
    return listener;
  }
}
