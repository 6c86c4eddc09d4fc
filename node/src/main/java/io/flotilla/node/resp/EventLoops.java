package io.flotilla.node.resp;

import io.flotilla.node.descriptors.ConnectionLimit;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.netty.channel.ChannelFactory;
import io.netty.channel.EventLoop;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * The threads that read and write this node's client and peer sockets.
 *
 * <p>They are shared deliberately: if a client socket, a peer socket and the ReadIndex rounds are
 * on one thread, a read needs no context switch outside the kernel. Uses epoll where available, and
 * Java's selectors otherwise.
 */
public final class EventLoops implements AutoCloseable {
  /** How long shutdown waits for the threads. */
  private static final long STOP_SECONDS = 5;

  private final boolean epoll;
  private final int count;
  private final MultiThreadIoEventLoopGroup group;
  private final Map<EventLoop, NettyLoop> loops = new ConcurrentHashMap<>();
  private final EventLoop first;

  /** Creates the given number of threads, which start on first use. */
  public EventLoops(int count) {
    this(count, SocketTransport.preferred());
  }

  /** Creates threads with this name for a server that does not share those of the clients. */
  public EventLoops(int count, String name) {
    this(count, SocketTransport.preferred(), name);
  }

  /** Creates the threads for the given transport, which must be available. */
  public EventLoops(int count, SocketTransport transport) {
    this(count, transport, "sockets");
  }

  private EventLoops(int count, SocketTransport transport, String name) {
    this.epoll = transport == SocketTransport.EPOLL;
    this.count = count;
    this.group =
        new MultiThreadIoEventLoopGroup(
            count,
            new DefaultThreadFactory(name),
            epoll ? EpollIoHandler.newFactory() : NioIoHandler.newFactory());
    this.first = group.next();
  }

  /** The first loop, which drives ReadIndex rounds and serves peer connections. */
  public ConnectionLoop home() {
    return loop(first);
  }

  /** The first loop, as a Netty event loop. */
  public EventLoop homeEventLoop() {
    return first;
  }

  NettyLoop loop(EventLoop eventLoop) {
    return loops.computeIfAbsent(eventLoop, NettyLoop::new);
  }

  /** All loops, as a Netty group. */
  public MultiThreadIoEventLoopGroup group() {
    return group;
  }

  int count() {
    return count;
  }

  /** {@code epoll} or {@code nio}. */
  public String kind() {
    return epoll ? "epoll" : "nio";
  }

  boolean isEpoll() {
    return epoll;
  }

  /** Creates a listener for Redis clients, whose pools may keep connections that send nothing. */
  ChannelFactory<ServerChannel> clientListener(ConnectionLimit limit) {
    return () -> listener(new LimitedAccepts(limit, /* closesSilent= */ false));
  }

  /** Creates a listener for nodes and tools. */
  public ChannelFactory<ServerChannel> nodeListener(ConnectionLimit limit) {
    return () -> listener(new LimitedAccepts(limit, /* closesSilent= */ true));
  }

  private ServerChannel listener(LimitedAccepts accepts) {
    ServerChannel listener = epoll ? new EpollServerSocketChannel() : new NioServerSocketChannel();
    listener.pipeline().addFirst(accepts);
    return listener;
  }

  /** The client channel class for these loops. */
  public Class<? extends SocketChannel> socket() {
    return epoll ? EpollSocketChannel.class : NioSocketChannel.class;
  }

  /** Closes any open sockets and stops the threads. Blocks for a bounded time. */
  @Override
  public void close() {
    group
        .shutdownGracefully(0, STOP_SECONDS, TimeUnit.SECONDS)
        .awaitUninterruptibly(STOP_SECONDS, TimeUnit.SECONDS);
  }
}
