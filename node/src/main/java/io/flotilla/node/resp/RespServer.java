package io.flotilla.node.resp;

import io.flotilla.node.descriptors.ConnectionLimit;
import io.flotilla.node.tls.PortTls;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.socket.nio.NioChannelOption;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import jdk.net.ExtendedSocketOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Listens for Redis clients and gives each connection a session on one of its event loops.
 *
 * <p>Uses epoll where available, and Java's selectors otherwise. A connection stays on the loop
 * that accepted it.
 */
public final class RespServer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(RespServer.class);

  /** Redis's tcp-backlog: connections that the kernel may queue before they are accepted. */
  private static final int BACKLOG = 511;

  private static final int KEEPALIVE_PROBES = 3;

  /** Keepalive takes four system calls, which a connection that closes sooner does not need. */
  private static final long KEEPALIVE_DELAY_MILLIS = 100;

  /** Creates the handler for each new connection. Called on the connection's loop. */
  public interface Sessions {
    /** Returns the handler for this connection; may reply and close immediately. */
    ConnectionHandler open(Connection connection);
  }

  /**
   * Listener options.
   *
   * @param address the address to bind; port 0 picks a free port
   * @param loops the number of event loops, and thus of threads that serve clients
   * @param limits the limits for one request
   * @param requestMemory the memory for all requests together
   * @param authenticated whether clients start out authenticated
   * @param sockets the settings that can change at run time
   * @param tls whether plain or encrypted connections are accepted
   * @param connections the limit on sockets, beyond which they are closed without a reply
   */
  public record Options(
      InetSocketAddress address,
      int loops,
      RequestLimits limits,
      RequestMemoryLimit requestMemory,
      ReplyMemoryLimit replies,
      boolean authenticated,
      SocketSettings sockets,
      PortTls tls,
      ConnectionLimit connections) {}

  private final Options options;
  private final Sessions sessions;
  private final EventLoops loops;
  private final boolean ownLoops;
  private final ChannelGroup children = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);
  private final Channel listener;

  private RespServer(Options options, EventLoops loops, boolean ownLoops, Sessions sessions)
      throws IOException {
    this.options = options;
    this.sessions = sessions;
    this.loops = loops;
    this.ownLoops = ownLoops;
    ServerBootstrap bootstrap =
        new ServerBootstrap()
            .group(loops.group())
            .channelFactory(loops.clientListener(options.connections()))
            .option(ChannelOption.SO_BACKLOG, BACKLOG)
            .option(ChannelOption.SO_REUSEADDR, true)
            .option(ChannelOption.RECVBUF_ALLOCATOR, new BatchedAccepts())
            .childOption(ChannelOption.TCP_NODELAY, true)
            .childOption(ChannelOption.ALLOCATOR, PooledByteBufAllocator.DEFAULT)
            .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
            .childHandler(new Initializer());
    var bound = bootstrap.bind(options.address()).awaitUninterruptibly();
    if (!bound.isSuccess()) {
      if (ownLoops) {
        loops.close();
      }
      throw new IOException(
          "cannot listen for clients on " + options.address() + ": " + bound.cause().getMessage(),
          bound.cause());
    }
    this.listener = bound.channel();
    log.info(
        "listening for clients: address={} eventLoops={} transport={}",
        listener.localAddress(),
        loops.count(),
        loops.kind());
  }

  /**
   * As in Redis: the first probe after the idle time, then three probes within the same time again.
   */
  private static void keepAlive(ChannelConfig socket, boolean epoll, int idleSeconds) {
    socket.setOption(ChannelOption.SO_KEEPALIVE, true);
    socket.setOption(
        epoll
            ? EpollChannelOption.TCP_KEEPIDLE
            : NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE),
        idleSeconds);
    socket.setOption(
        epoll
            ? EpollChannelOption.TCP_KEEPINTVL
            : NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL),
        Math.max(1, idleSeconds / KEEPALIVE_PROBES));
    socket.setOption(
        epoll
            ? EpollChannelOption.TCP_KEEPCNT
            : NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPCOUNT),
        KEEPALIVE_PROBES);
  }

  /**
   * Starts listening on dedicated event loops.
   *
   * @throws IOException if the address cannot be bound, for example because the port is in use
   */
  public static RespServer start(Options options, SocketTransport transport, Sessions sessions)
      throws IOException {
    return new RespServer(options, new EventLoops(options.loops(), transport), true, sessions);
  }

  /** Starts listening with this host's preferred transport. */
  public static RespServer start(Options options, Sessions sessions) throws IOException {
    return start(options, SocketTransport.preferred(), sessions);
  }

  /** Starts listening on the loops of another server, which keeps owning them. */
  public static RespServer start(Options options, EventLoops loops, Sessions sessions)
      throws IOException {
    return new RespServer(options, loops, false, sessions);
  }

  /** Stops accepting connections. The open ones are still served. */
  public void stopListening() {
    listener.close().awaitUninterruptibly();
  }

  public boolean isListening() {
    return listener.isActive();
  }

  /** The loops that serve the connections, for work that should share their threads. */
  public EventLoops loops() {
    return loops;
  }

  /** The bound address. */
  public InetSocketAddress address() {
    return (InetSocketAddress) listener.localAddress();
  }

  /**
   * Stops listening, closes the connections and stops the loops. Blocks until done, for a bounded
   * time.
   */
  @Override
  public void close() {
    listener.close().awaitUninterruptibly();
    children.close().awaitUninterruptibly();
    if (ownLoops) {
      loops.close();
    }
    log.info("stopped listening for clients: address={}", options.address());
  }

  private final class Initializer extends ChannelInitializer<Channel> {
    @Override
    protected void initChannel(Channel channel) {
      children.add(channel);
      int idleSeconds = options.sockets().keepAliveSeconds();
      if (idleSeconds > 0) {
        var timer =
            channel
                .eventLoop()
                .schedule(
                    () -> keepAlive(channel.config(), loops.isEpoll(), idleSeconds),
                    KEEPALIVE_DELAY_MILLIS,
                    TimeUnit.MILLISECONDS);
        var unused = channel.closeFuture().addListener(closed -> timer.cancel(false));
      }
      NettyConnection connection = new NettyConnection(loops.loop(channel.eventLoop()), options);
      channel.config().setRecvByteBufAllocator(new LimitedReads(connection::maxReadBytes));
      options.tls().accepted(channel, () -> serve(channel, connection));
    }

    private void serve(Channel channel, NettyConnection connection) {
      channel.pipeline().addLast(connection);
      connection.open(channel, sessions);
    }
  }
}
