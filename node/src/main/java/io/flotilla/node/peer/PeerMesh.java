package io.flotilla.node.peer;

import io.flotilla.node.descriptors.ConnectionLimit;
import io.flotilla.node.metadata.HostAddresses;
import io.flotilla.node.resp.EventLoops;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.PortTls;
import io.flotilla.statemachine.ids.NodeId;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.WriteBufferWaterMark;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains the connections between this node and all others, and sends and dispatches frames.
 *
 * <p>Each node keeps one TCP connection to every other node. Requests use the sender's connection
 * and responses return over that same connection, so a round trip needs a connection in one
 * direction only. Delivery is best effort: a frame may be lost with its connection or dropped when
 * the send buffer is full, so callers that need a response must retry.
 *
 * <p>Everything runs on one event loop, the home loop of {@link EventLoops}: a ReadIndex round
 * mostly waits for the kernel, and each context switch would cost as much as the round's own work.
 * Frames written in one pass are flushed once.
 *
 * <p>The {@link Handshake} checks the cluster and node ids, so that a wrong address is rejected
 * with a clear message; {@link HandshakeProofs} authenticate the peers. Only TLS protects the
 * traffic after the handshake.
 */
public final class PeerMesh implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PeerMesh.class);

  /** Interval at which each connection is checked and pinged. */
  static final long TICK_MILLIS = 500;

  /** The age of the last pong at which the next one is late. */
  private static final long PONG_LATE_MILLIS = TICK_MILLIS + 50;

  /**
   * A connection that has received nothing for this long (six pings) is closed and reopened: after
   * a partition heals, TCP may wait many seconds before it retransmits.
   */
  static final long READ_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(3);

  /** A frame carries a ReadIndex round, a hint or a pub/sub message, never a snapshot. */
  public static final int FRAME_BYTES_MAX = 4 << 20;

  private static final int CONNECT_TIMEOUT_MILLIS = 2_000;

  private final Handshake handshake;
  private final EventLoops loops;
  private final EventLoop loop;
  private final PortTls tls;

  /** The listening channel; null for a mesh created by {@link #secondary}. */
  private @Nullable Channel listener;

  private final PeerCounters counters = new PeerCounters();
  private final ExecutorService dnsExecutor =
      Executors.newSingleThreadExecutor(Thread.ofPlatform().daemon().name("peer-lookup").factory());
  private final @Nullable FrameHandler[] handlers = new @Nullable FrameHandler[256];
  private final List<Consumer<NodeId>> upListeners = new CopyOnWriteArrayList<>();
  private final List<Consumer<NodeId>> downListeners = new CopyOnWriteArrayList<>();

  /** Accessed on the event loop only. */
  private final Map<NodeId, OutboundPeer> peers = new HashMap<>();

  /** Backs {@link #links}; written on the event loop, read from any thread. */
  private final Map<NodeId, LinkStatus> statuses = new ConcurrentHashMap<>();

  private final Set<InboundPeer> inbound = ConcurrentHashMap.newKeySet();

  /** The log entry size limit of each peer that advertised one; event loop only. */
  private final Map<NodeId, Integer> entryLimits = new HashMap<>();

  private final List<IntConsumer> entryLimitListeners = new CopyOnWriteArrayList<>();
  private String lastRejection = "";

  private final int frameBytesMax;

  /** The name of this mesh's connections in the log. */
  private final String linkName;

  /**
   * Limits the unsent bytes per connection; further frames are dropped, since they would arrive too
   * late to matter.
   */
  private final WriteBufferWaterMark sendWatermark;

  private volatile boolean closed;
  private volatile HostAddresses hosts = new HostAddresses();
  private volatile @Nullable MajorityClock clock;
  private volatile @Nullable InetSocketAddress discoveryAddress;

  /** Does not connect until {@link #peers} or listen until {@link #listen}. */
  private PeerMesh(
      Handshake handshake, EventLoops loops, PortTls tls, int frameBytesMax, String linkName) {
    this.tls = tls;
    this.handshake = handshake;
    this.frameBytesMax = frameBytesMax;
    this.linkName = linkName;
    this.sendWatermark = new WriteBufferWaterMark(frameBytesMax, 2 * frameBytesMax);
    this.loops = loops;
    this.loop = loops.homeEventLoop();
  }

  private void listen(InetSocketAddress address, ConnectionLimit connections) throws IOException {
    var bound =
        new ServerBootstrap()
            .group(loop)
            .channelFactory(loops.nodeListener(connections))
            .option(ChannelOption.SO_REUSEADDR, true)
            .option(ChannelOption.AUTO_READ, false)
            .childOption(ChannelOption.TCP_NODELAY, true)
            .childOption(ChannelOption.ALLOCATOR, PooledByteBufAllocator.DEFAULT)
            .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, sendWatermark)
            .childHandler(
                new ChannelInitializer<Channel>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    InboundPeer peer = new InboundPeer(PeerMesh.this, channel.remoteAddress());
                    tls.accepted(channel, () -> channel.pipeline().addLast(peer));
                  }
                })
            .bind(address)
            .awaitUninterruptibly();
    if (!bound.isSuccess()) {
      dnsExecutor.shutdownNow();
      throw new IOException(
          "cannot listen for peers on " + address + ": " + bound.cause().getMessage(),
          bound.cause());
    }
    listener = bound.channel();
    log.info("listening for peers: address={}", bound.channel().localAddress());
  }

  /**
   * Binds the port. Accepts no peer until {@link #accept}, and connects to none until {@link
   * #peers}.
   *
   * @param clusterId this node's cluster; empty until it joins one, and all peers are rejected
   *     until then
   * @param incarnation identifies this process of the node
   * @param address the bind address; port 0 picks a free port
   * @param loops the mesh runs on their home loop
   * @param frameBytesMax the largest frame; each connection may buffer twice as much
   * @param maxEntryBytes the largest log entry that this node accepts, advertised to peers; 0
   *     advertises no limit
   * @param history compares the histories of the data directories in every handshake
   * @throws IOException if the address cannot be bound, for example because the port is in use
   */
  public static PeerMesh start(
      Supplier<String> clusterId,
      NodeId self,
      long incarnation,
      InetSocketAddress address,
      EventLoops loops,
      int frameBytesMax,
      int maxEntryBytes,
      PortTls tls,
      ClusterSecret secret,
      HistoryCheck history,
      ConnectionLimit connections)
      throws IOException {
    PeerMesh mesh =
        new PeerMesh(
            new Handshake(clusterId, self, incarnation, maxEntryBytes, secret, history),
            loops,
            tls,
            frameBytesMax,
            "link");
    mesh.listen(address, connections);
    return mesh;
  }

  /**
   * Creates a second set of connections to the same peers, for bursty traffic that must not delay
   * this mesh. Its frames arrive at the peers' primary mesh, and responses return over the new
   * connections. It does not listen, and needs its own call to {@link #peers}.
   *
   * @param name the name of its connections in the log
   */
  public PeerMesh secondary(String name) {
    return new PeerMesh(handshake, loops, tls, frameBytesMax, name).withHosts(hosts);
  }

  /** Shares the node's knowledge of IP addresses with this mesh. Call before any other method. */
  public PeerMesh withHosts(HostAddresses shared) {
    hosts = shared;
    shared.onSource(peer -> onLoop(() -> peerConnected(peer)));
    return this;
  }

  /**
   * Exchanges the nodes' clocks with every ping. Call before {@link #accept} and {@link #peers}.
   */
  public PeerMesh withClock(MajorityClock shared) {
    clock = shared;
    return this;
  }

  /** Sets an address that leads to this mesh's port on any node. Call before {@link #peers}. */
  public void setDiscoveryAddress(InetSocketAddress address) {
    discoveryAddress = address;
  }

  // ------------------------------------------------------------------------------ public API

  /**
   * Starts accepting connections, which wait in the listen backlog until then. Call once the
   * handlers are registered: a peer sends some frames only once, when its link comes up.
   */
  public PeerMesh accept() {
    Channel open = requireListener();
    post(() -> open.config().setAutoRead(true)); // after the queued registrations
    return this;
  }

  /** The address on which this mesh listens. */
  public InetSocketAddress address() {
    return (InetSocketAddress) requireListener().localAddress();
  }

  private Channel requireListener() {
    Channel open = listener;
    if (open == null) {
      throw new IllegalStateException("a secondary mesh has no listen address");
    }
    return open;
  }

  /**
   * Registers the only handler for a frame kind. Call before {@link #accept} and {@link #peers}, so
   * that no frame is missed.
   */
  public void handle(FrameKind kind, FrameHandler handler) {
    onLoop(() -> {
      if (handlers[kind.number()] != null) {
        throw new IllegalStateException("duplicate handler for " + kind);
      }
      handlers[kind.number()] = handler;
    });
  }

  /** Adds a listener that is called on the mesh's event loop whenever a link comes up. */
  public void onLinkUp(Consumer<NodeId> listener) {
    upListeners.add(listener);
  }

  /**
   * Adds a listener that is called on the mesh's event loop whenever an established link is lost.
   */
  public void onLinkDown(Consumer<NodeId> listener) {
    downListeners.add(listener);
  }

  /**
   * Adds a listener for changes in the smallest log entry size limit that peers have advertised
   * since {@link #peers} added them; {@link Integer#MAX_VALUE} if none has. Called on the mesh's
   * event loop.
   */
  public void onEntryLimit(IntConsumer listener) {
    entryLimitListeners.add(listener);
  }

  /**
   * Sets the peers to connect to, with the candidate addresses of each, most likely first; this
   * node is skipped. Thread-safe; call again after every change.
   *
   * @param addresses evaluated on the mesh's event loop, so that the later of two changes wins
   */
  public void peers(Supplier<Map<NodeId, List<InetSocketAddress>>> addresses) {
    onLoop(() -> {
      if (!closed) {
        connect(Map.copyOf(addresses.get()));
      }
    });
  }

  private void connect(Map<NodeId, List<InetSocketAddress>> wanted) {
    for (NodeId known : List.copyOf(peers.keySet())) {
      if (!wanted.containsKey(known)) {
        OutboundPeer removed = peers.remove(known);
        if (removed != null) {
          removed.forget();
          statuses.remove(known);
        }
      }
    }
    if (entryLimits.keySet().retainAll(wanted.keySet())) {
      notifyEntryLimit();
    }
    wanted.forEach((node, candidates) -> {
      if (node.equals(handshake.self())) {
        return;
      }
      OutboundPeer peer = peers.get(node);
      if (peer == null) {
        peer = new OutboundPeer(this, node, candidates);
        peers.put(node, peer);
        peer.connect();
      } else {
        peer.updateAddresses(candidates);
      }
    });
  }

  /** Sends a frame to a node if it is connected. Thread-safe. */
  public void send(NodeId to, FrameKind kind, byte[] body) {
    onLoop(() -> {
      if (write(to, kind, body)) {
        flushSoon(to);
      }
    });
  }

  /** Sends a frame to every connected node. Thread-safe. */
  public void broadcast(FrameKind kind, byte[] body) {
    onLoop(() -> {
      for (OutboundPeer peer : peers.values()) {
        if (peer.isUp()) {
          peer.write(kind, body.length, out -> out.put(body));
          peer.flushSoon();
        }
      }
    });
  }

  /** The status of all links, ordered by node. Thread-safe. */
  public List<LinkStatus> links() {
    List<LinkStatus> all = new ArrayList<>(statuses.values());
    all.sort((x, y) -> x.node().compareTo(y.node()));
    return all;
  }

  /** The connections that peers have opened. Thread-safe. */
  public List<InboundLink> inboundLinks() {
    return inbound.stream().flatMap(peer -> Stream.ofNullable(peer.link())).toList();
  }

  /** The status of the link to a node; null if it is not a peer. Thread-safe. */
  public @Nullable LinkStatus link(NodeId node) {
    return statuses.get(node);
  }

  /** Whether every link is up and has received its last pong on time. */
  public boolean areAllResponding(long nowMillis) {
    for (LinkStatus link : statuses.values()) {
      if (link.state() != LinkStatus.State.UP
          || Math.abs(nowMillis - link.lastReceivedMillis()) > PONG_LATE_MILLIS) {
        return false;
      }
    }
    return true;
  }

  /** See {@link LinkStatus#minRoundTripNanos}. Thread-safe. */
  public long minRoundTripNanos(NodeId node) {
    LinkStatus status = link(node);
    return status == null ? -1 : status.minRoundTripNanos();
  }

  /** The established connection to a node, or null. Call on the mesh's event loop. */
  public @Nullable PeerConnection connection(NodeId node) {
    OutboundPeer peer = peers.get(node);
    return peer == null ? null : peer.connection();
  }

  /** Traffic counters. */
  public PeerCounters counters() {
    return counters;
  }

  /** Closes all connections; the event loops keep running. */
  @Override
  public void close() {
    closed = true;
    if (listener != null) {
      listener.close().awaitUninterruptibly();
    }
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    onLoop(() -> {
      peers.values().forEach(OutboundPeer::forget);
      peers.clear();
      for (InboundPeer each : List.copyOf(inbound)) {
        each.closeChannel();
      }
      done.complete(true);
    });
    if (!loop.inEventLoop() && !loop.isShuttingDown()) {
      done.join();
    }
    dnsExecutor.shutdownNow();
    if (listener != null) {
      log.info("stopped listening for peers");
    }
  }

  // ------------------------------------------------------------------------------ event loop only

  /** Queues a frame; the caller must flush. */
  boolean write(NodeId to, FrameKind kind, byte[] body) {
    return write(to, kind, body.length, out -> out.put(body));
  }

  /** Queues a frame whose body is written directly into the send buffer; the caller must flush. */
  boolean write(NodeId to, FrameKind kind, int bytes, Consumer<ByteBuffer> body) {
    OutboundPeer peer = peers.get(to);
    if (peer == null) {
      counters.dropped();
      return false;
    }
    return peer.write(kind, bytes, body);
  }

  void flush() {
    for (OutboundPeer peer : peers.values()) {
      peer.flush();
    }
  }

  /** See {@link FrameChannel#flushSoon}. */
  void flushSoon(NodeId to) {
    OutboundPeer peer = peers.get(to);
    if (peer != null) {
      peer.flushSoon();
    }
  }

  void dispatch(NodeId from, int kind, ByteBuffer body, FrameHandler.Responder responder) {
    counters.received();
    FrameHandler handler = handlers[kind];
    if (handler == null) {
      counters.unknown();
    } else if (!handshake.history().isRejected()) {
      handler.frame(from, body, responder);
    }
  }

  /** Whether this rejection differs from the last one logged; a rejected peer keeps retrying. */
  boolean shouldLog(String rejection, boolean meantOtherNode) {
    if (discoveryAddress != null && meantOtherNode) {
      return false; // Most connections to the discovery address reach another node than intended.
    }
    boolean changed = !rejection.equals(lastRejection);
    lastRejection = rejection;
    return changed;
  }

  void accepted(InboundPeer peer) {
    inbound.add(peer);
  }

  /** Called when a peer has completed the handshake on a connection that it opened. */
  void peerConnected(NodeId peer) {
    OutboundPeer outbound = peers.get(peer);
    if (outbound != null && !closed) {
      outbound.skipBackoff();
    }
  }

  void inboundClosed(InboundPeer peer) {
    inbound.remove(peer);
  }

  MajorityClock.Reading readClock() {
    MajorityClock shared = clock;
    return shared == null ? MajorityClock.Reading.EMPTY : shared.read();
  }

  void recordClock(NodeId peer, PingFrames.Pong pong) {
    MajorityClock shared = clock;
    if (shared != null) {
      shared.record(peer, pong.sentNanos(), pong.reading());
    }
  }

  void updateStatus(LinkStatus status) {
    statuses.put(status.node(), status);
  }

  /** Records the log entry size limit that a peer advertised; 0 means none. */
  void setEntryLimit(NodeId peer, int maxEntryBytes) {
    Integer before =
        maxEntryBytes > 0 ? entryLimits.put(peer, maxEntryBytes) : entryLimits.remove(peer);
    if ((before == null ? 0 : before) != maxEntryBytes) {
      notifyEntryLimit();
    }
  }

  private void notifyEntryLimit() {
    int min =
        entryLimits.values().stream().mapToInt(Integer::intValue).min().orElse(Integer.MAX_VALUE);
    entryLimitListeners.forEach(listener -> listener.accept(min));
  }

  void linkIsUp(NodeId peer) {
    for (Consumer<NodeId> each : upListeners) {
      each.accept(peer);
    }
  }

  void linkIsDown(NodeId peer) {
    for (Consumer<NodeId> each : downListeners) {
      each.accept(peer);
    }
  }

  void onLoop(Runnable task) {
    if (loop.inEventLoop()) {
      task.run();
    } else {
      post(task);
    }
  }

  /** Runs the task after the loop's queued tasks, even if the caller is on the loop. */
  void post(Runnable task) {
    if (!loop.isShuttingDown()) {
      loop.execute(task);
    }
  }

  void schedule(Runnable task, long delayNanos) {
    if (!loop.isShuttingDown()) {
      var unused = loop.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
    }
  }

  Bootstrap bootstrap() {
    return new Bootstrap()
        .group(loop)
        .channel(loops.socket())
        .option(ChannelOption.TCP_NODELAY, true)
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_TIMEOUT_MILLIS)
        .option(ChannelOption.ALLOCATOR, PooledByteBufAllocator.DEFAULT)
        .option(ChannelOption.WRITE_BUFFER_WATER_MARK, sendWatermark);
  }

  HostAddresses hosts() {
    return hosts;
  }

  @Nullable InetSocketAddress discoveryAddress() {
    return discoveryAddress;
  }

  Executor dnsExecutor() {
    return dnsExecutor;
  }

  PortTls tls() {
    return tls;
  }

  Handshake handshake() {
    return handshake;
  }

  String linkName() {
    return linkName;
  }

  int frameBytesMax() {
    return frameBytesMax;
  }

  boolean isClosed() {
    return closed;
  }
}
