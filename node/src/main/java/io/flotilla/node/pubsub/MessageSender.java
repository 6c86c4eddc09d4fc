package io.flotilla.node.pubsub;

import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.LinkStatus;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.proposal.ConnectionLoop;
import io.flotilla.statemachine.metadata.NodeId;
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
 * Brings what is published here to all other nodes, each message once and in order, also over a
 * link that breaks.
 *
 * <p>Messages stay in a {@link MessageLog} until every node has said that it heard them. When a
 * link comes up, the other node says where to go on. A node that is away for so long that the log
 * has dropped what it should have heard is told so, and closes its subscriptions. What a node has
 * not sent when it dies is gone with it.
 *
 * <p>Only so many frames are under way to a node; what comes meanwhile goes together in the next
 * one. Publishers wait while a node that listens is far behind; one that is silent is soon taken
 * for gone, and nobody waits for it.
 *
 * <p>Frames go over connections of their own, for a flood of messages must not hold up the rounds
 * that reads wait for. An older release skips them: it has no subscribers.
 */
public final class MessageSender implements OtherNodes {
  /** What other nodes may still have to hear: seconds of a flood, and a small part of the heap. */
  private static final long LOG_BYTES =
      Math.min(32L << 20, Math.max(4L << 20, Runtime.getRuntime().maxMemory() / 32));

  /** Enough to keep a link of some milliseconds busy. */
  private static final int FRAMES_UNDER_WAY = 16;

  private static final long TICK_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Messages that are on their way to the loop of the links, or wait for there to be links. */
  private final Queue<byte[]> queue = new ConcurrentLinkedQueue<>();

  private final AtomicBoolean posted = new AtomicBoolean();
  private final Backlog backlog;
  private final MessageLog log;
  private volatile @Nullable Links links;

  /** Keeps messages until there are links. */
  public MessageSender() {
    this(LOG_BYTES);
  }

  /**
   * Keeps messages until there are links.
   *
   * @param logBytes what nodes that are away can hear later
   */
  MessageSender(long logBytes) {
    this.log = new MessageLog(logBytes);
    this.backlog = new Backlog(logBytes / 2);
  }

  @Override
  public void publish(byte[] channel, byte[] text) {
    byte[] message = MessageFrames.message(channel, text);
    backlog.add(MessageLog.cost(message.length));
    queue.add(message);
    Links here = links;
    if (here != null) {
      post(here);
    }
  }

  @Override
  public void whenRelieved(Runnable task) {
    backlog.whenRelieved(task);
  }

  private void post(Links to) {
    if (posted.compareAndSet(false, true)) {
      to.loop.execute(to::takeAll);
    }
  }

  /**
   * Begins to send.
   *
   * @param loop the loop of the mesh
   * @param mesh connections that carry nothing else; they have no peers yet
   * @param incarnation this process of the node
   */
  public void connect(ConnectionLoop loop, PeerMesh mesh, long incarnation) {
    Links made = new Links(loop, mesh, incarnation);
    mesh.onLinkUp(made::up);
    mesh.onLinkDown(made::down);
    mesh.handle(FrameKind.PUBLISH_STANDING, (from, body, back) -> made.goOn(from, body));
    mesh.handle(FrameKind.PUBLISH_HEARD, (from, body, back) -> made.heard(from, body));
    links = made;
    post(made);
    made.tickLater();
  }

  /** What another node has heard. */
  private static final class Reader {
    /** Whether it has said where to go on. */
    private boolean listening;

    private long askedNanos;
    private long heard;
    private long next;
    private boolean lost;

    /** Where each frame ends that is under way. */
    private final ArrayDeque<Long> underWay = new ArrayDeque<>();
  }

  /** The links to all other nodes; on their loop. */
  private final class Links {
    private final ConnectionLoop loop;
    private final PeerMesh mesh;
    private final long incarnation;
    private final Map<NodeId, Reader> readers = new HashMap<>();

    /** Whether {@link #readers} has all nodes; before, nothing is forgotten. */
    private boolean complete;

    /** The last frame: mostly all nodes get the same. */
    private MessageFrames.Published last = new MessageFrames.Published(-1, -1, false, new byte[0]);

    /** Up to where messages no longer count in the backlog, by {@link MessageLog#costBefore}. */
    private long relieved;

    Links(ConnectionLoop loop, PeerMesh mesh, long incarnation) {
      this.loop = loop;
      this.mesh = mesh;
      this.incarnation = incarnation;
    }

    void takeAll() {
      posted.set(false);
      long now = System.nanoTime();
      for (byte[] message = queue.poll(); message != null; message = queue.poll()) {
        log.append(message, now);
      }
      readers.forEach(this::send);
      settle();
    }

    private Reader reader(NodeId node) {
      return readers.computeIfAbsent(node, any -> new Reader());
    }

    void up(NodeId node) {
      Reader reader = reader(node);
      reader.listening = false;
      reader.askedNanos = System.nanoTime();
      mesh.send(node, FrameKind.PUBLISH_ASK, MessageFrames.numbers(incarnation));
    }

    void down(NodeId node) {
      reader(node).listening = false;
      settle();
    }

    /** A node has said what it has heard, and for how long somebody has been listening. */
    void goOn(NodeId node, ByteBuffer body) {
      Reader reader = reader(node);
      if (body.getLong() == incarnation) {
        long heard = body.getLong();
        MessageLog.Place place = log.placeOf(heard, reader.askedNanos - body.getLong());
        reader.underWay.clear();
        reader.next = place.number();
        reader.heard = place.number();
        reader.lost = place.lost();
        reader.listening = true;
        send(node, reader);
        settle();
      }
    }

    void heard(NodeId node, ByteBuffer body) {
      Reader reader = reader(node);
      if (body.getLong() == incarnation && reader.listening) {
        reader.heard = Math.max(reader.heard, body.getLong());
        while (!reader.underWay.isEmpty() && reader.underWay.element() <= reader.heard) {
          reader.underWay.remove();
        }
        send(node, reader);
        settle();
      }
    }

    private void send(NodeId node, Reader reader) {
      while (reader.listening
          && reader.next < log.end()
          && reader.underWay.size() < FRAMES_UNDER_WAY) {
        if (reader.next < log.first()) {
          reader.next = log.first();
          reader.lost = true;
        }
        if (last.first() != reader.next || last.lost() != reader.lost) {
          last = MessageFrames.published(incarnation, log, reader.next, reader.lost);
        }
        mesh.send(node, FrameKind.PUBLISH, last.bytes());
        reader.next = last.end();
        reader.lost = false;
        reader.underWay.add(reader.next);
      }
    }

    /** Forgets what all have heard, and lets those publish who waited for whoever listens. */
    private void settle() {
      long heardByAll = log.end();
      long heardByListeners = log.end();
      for (Reader each : readers.values()) {
        heardByAll = Math.min(heardByAll, each.heard);
        heardByListeners = Math.min(heardByListeners, each.listening ? each.heard : log.end());
      }
      long before = relieved;
      relieved = log.costBefore(heardByListeners);
      if (complete) {
        log.forgetBefore(heardByAll);
      }
      backlog.add(before - relieved);
    }

    void tickLater() {
      loop.schedule(this::tick, TICK_NANOS);
    }

    private void tick() {
      Set<NodeId> nodes = mesh.links().stream().map(LinkStatus::node).collect(Collectors.toSet());
      readers.keySet().retainAll(nodes);
      nodes.forEach(this::reader);
      complete = true;
      settle();
      tickLater();
    }
  }
}
