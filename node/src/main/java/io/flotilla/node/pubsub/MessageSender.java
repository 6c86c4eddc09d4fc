package io.flotilla.node.pubsub;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.peer.AckWaiters;
import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.LinkStatus;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Sends the messages published on this node to all other nodes, once and in order, even across
 * reconnects.
 *
 * <p>Messages stay in a {@link MessageLog} until every node has acknowledged them. When a link
 * comes up, the other node reports where to resume. If it was away so long that the log dropped
 * messages that it should have received, it is notified and closes the affected subscriptions.
 * Messages that a node has not sent when it dies are lost.
 *
 * <p>The number of frames in flight to a node is limited; messages published in the meantime are
 * batched into the next frame. Publishers are throttled while a connected node is far behind. An
 * unresponsive node is soon considered disconnected and no longer delays them.
 *
 * <p>Frames use dedicated connections, so that a flood of messages cannot delay ReadIndex rounds.
 * Older versions ignore the frames; they have no subscribers.
 */
public final class MessageSender implements PubSubPeers {

  /** Enough to saturate a link with a few milliseconds of latency. */
  private static final int MAX_FRAMES_IN_FLIGHT = 16;

  /** The most that can be resent: seconds of heavy traffic. */
  private static final long MAX_LOG_BYTES = 32 << 20;

  private static final long TICK_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Messages waiting for the links' event loop, or for the links to be created. */
  private final Queue<byte[]> queue = new ConcurrentLinkedQueue<>();

  private final AtomicBoolean posted = new AtomicBoolean();
  private final PublishBacklog backlog;
  private final MessageLog log;
  private final Reservation kept;
  private volatile @Nullable Links links;

  /** Creates a sender that buffers messages until it is connected. */
  public MessageSender(MemoryPool pool) {
    this(MAX_LOG_BYTES, pool);
  }

  /**
   * Creates a sender that buffers messages until it is connected.
   *
   * @param logBytes the size of the resend buffer for disconnected nodes
   */
  MessageSender(long logBytes, MemoryPool pool) {
    this.log = new MessageLog(logBytes, pool);
    this.backlog = new PublishBacklog(logBytes / 2, pool);
    this.kept = pool.open(MemoryUse.PUBSUB);
  }

  @Override
  public void publish(byte[] channel, byte[] payload) {
    send(PubSubPeerFrames.message(channel, payload));
  }

  /** Queues an encoded message for all other nodes. */
  void send(byte[] message) {
    backlog.add(MessageLog.cost(message.length));
    queue.add(message);
    Links current = links;
    if (current != null) {
      post(current);
    }
  }

  @Override
  public void whenBelowLimit(Runnable task) {
    backlog.whenBelowLimit(task);
  }

  /** Runs the task, on any thread, once the other nodes have acknowledged the messages so far. */
  void whenAcknowledged(Runnable task) {
    Links current = links;
    if (current == null) {
      task.run();
    } else {
      current.loop.execute(() -> {
        if (!queue.isEmpty()) {
          current.drainQueue();
        }
        current.waiters.await(log.end(), task);
      });
    }
  }

  /** Whether publishers are being throttled. */
  boolean isBacklogged() {
    return backlog.isFull();
  }

  private void post(Links target) {
    if (posted.compareAndSet(false, true)) {
      target.loop.execute(target::drainQueue);
    }
  }

  /**
   * Starts sending.
   *
   * @param loop the mesh's event loop
   * @param mesh dedicated connections that have no peers yet
   * @param incarnation identifies this process of the node
   */
  public void connect(ConnectionLoop loop, PeerMesh mesh, long incarnation) {
    Links created = new Links(loop, mesh, incarnation);
    mesh.onLinkUp(created::up);
    mesh.onLinkDown(created::down);
    mesh.handle(FrameKind.PUBLISH_POSITION, (from, body, back) -> created.onResume(from, body));
    mesh.handle(FrameKind.PUBLISH_ACK, (from, body, back) -> created.acked(from, body));
    links = created;
    post(created);
    created.tickLater();
  }

  /** The delivery progress of another node. */
  private static final class PeerProgress {
    /** Whether it has reported its resume position. */
    private boolean connected;

    private long requestedNanos;
    private long acked;
    private long next;
    private Loss loss = Loss.NONE;

    /** The end position of each frame in flight. */
    private final ArrayDeque<Long> inFlight = new ArrayDeque<>();
  }

  /** The links to all other nodes. Confined to their event loop. */
  private final class Links {
    private final ConnectionLoop loop;
    private final PeerMesh mesh;
    private final long incarnation;
    private final AckWaiters waiters;
    private final Map<NodeId, PeerProgress> peers = new HashMap<>();

    /** Whether {@link #peers} contains all nodes; until then, the log is not truncated. */
    private boolean complete;

    /** The last frame built, cached because all nodes usually get the same one. */
    private PubSubPeerFrames.Published last =
        new PubSubPeerFrames.Published(-1, -1, Loss.NONE, new byte[0]);

    /** The part of {@link MessageLog#releasedCost} that has been subtracted from the backlog. */
    private long released;

    /** The lowest position that a connected node has acknowledged. */
    private long ackedByConnected;

    /** The connected nodes at that position. Nothing can be released until all have advanced. */
    private int slowestPeers;

    Links(ConnectionLoop loop, PeerMesh mesh, long incarnation) {
      this.loop = loop;
      this.mesh = mesh;
      this.incarnation = incarnation;
      this.waiters = new AckWaiters(loop, System::nanoTime);
    }

    void drainQueue() {
      posted.set(false);
      long now = System.nanoTime();
      for (byte[] message = queue.poll(); message != null; message = queue.poll()) {
        log.append(message, PubSubPeerFrames.isKeyspaceEvent(message), now);
      }
      peers.forEach(this::sendFrames);
      releaseAcked();
    }

    private PeerProgress progress(NodeId node) {
      return peers.computeIfAbsent(node, any -> new PeerProgress());
    }

    void up(NodeId node) {
      PeerProgress progress = progress(node);
      progress.connected = false;
      progress.requestedNanos = System.nanoTime();
      waiters.acknowledged(node, progress.acked);
      requestPosition(node);
      releaseAcked();
    }

    private void requestPosition(NodeId node) {
      mesh.send(node, FrameKind.PUBLISH_POSITION_REQUEST, PubSubPeerFrames.numbers(incarnation));
    }

    void down(NodeId node) {
      progress(node).connected = false;
      waiters.disconnected(node);
      releaseAcked();
    }

    /** Handles a node's report of what it has received and how long it has had subscribers. */
    void onResume(NodeId node, ByteBuffer body) {
      PeerProgress progress = progress(node);
      if (body.getLong() == incarnation && !progress.connected) {
        long acked = body.getLong();
        MessageLog.ResumePoint resumePoint =
            log.resumePoint(acked, progress.requestedNanos - body.getLong());
        progress.inFlight.clear();
        progress.next = resumePoint.number();
        progress.acked = resumePoint.number();
        progress.loss = resumePoint.loss();
        progress.connected = true;
        waiters.acknowledged(node, progress.acked);
        sendFrames(node, progress);
        releaseAcked();
      }
    }

    void acked(NodeId node, ByteBuffer body) {
      PeerProgress progress = progress(node);
      if (body.getLong() == incarnation && progress.connected) {
        long position = body.getLong();
        if (progress.acked == ackedByConnected && position > progress.acked) {
          slowestPeers--;
        }
        progress.acked = Math.max(progress.acked, position);
        while (!progress.inFlight.isEmpty() && progress.inFlight.element() <= progress.acked) {
          progress.inFlight.remove();
        }
        waiters.acknowledged(node, progress.acked);
        sendFrames(node, progress);
        if (slowestPeers == 0) {
          releaseAcked();
        }
      }
    }

    private void sendFrames(NodeId node, PeerProgress progress) {
      while (progress.connected
          && progress.next < log.end()
          && progress.inFlight.size() < MAX_FRAMES_IN_FLIGHT) {
        if (log.hasDroppedFrom(progress.next)) {
          progress.loss = Loss.MESSAGES;
        }
        progress.next = log.firstFrom(progress.next); // other gaps were reported at the resume
        if (last.first() != progress.next || last.loss() != progress.loss) {
          last = PubSubPeerFrames.published(incarnation, log, progress.next, progress.loss);
        }
        mesh.send(node, FrameKind.PUBLISH, last.bytes());
        progress.next = last.end();
        progress.loss = Loss.NONE;
        progress.inFlight.add(progress.next);
      }
    }

    /**
     * Truncates what all nodes have acknowledged, and releases the publishers that waited for
     * connected nodes.
     */
    private void releaseAcked() {
      long ackedByAll = log.end();
      ackedByConnected = log.end();
      slowestPeers = 0;
      for (PeerProgress each : peers.values()) {
        ackedByAll = Math.min(ackedByAll, each.acked);
        if (each.connected && each.acked <= ackedByConnected) {
          slowestPeers = each.acked == ackedByConnected ? slowestPeers + 1 : 1;
          ackedByConnected = each.acked;
        }
      }
      if (complete) {
        log.truncateBefore(ackedByAll);
      }
      log.deliveredBefore(ackedByConnected);
      long before = released;
      released = log.releasedCost();
      kept.set(log.keptCost());
      backlog.add(before - released);
    }

    void tickLater() {
      loop.schedule(this::tick, TICK_NANOS);
    }

    private void tick() {
      Set<NodeId> nodes = mesh.links().stream().map(LinkStatus::node).collect(Collectors.toSet());
      peers.keySet().retainAll(nodes);
      for (NodeId node : nodes) {
        if (!progress(node).connected && mesh.connection(node) != null) {
          requestPosition(node); // An older version ignores the request while it starts.
        }
      }
      complete = true;
      releaseAcked();
      tickLater();
    }
  }
}
