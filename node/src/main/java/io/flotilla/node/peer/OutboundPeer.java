package io.flotilla.node.peer;

import com.google.protobuf.ByteString;
import io.flotilla.node.peer.LinkStatus.State;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.statemachine.metadata.NodeId;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The connection from this node to one peer: made, kept and made again.
 *
 * <pre>
 *            ┌───────────────────────── backoff ◄──────────────┐
 *            ▼                                                 │
 *   look up ─► connect ─► greet ─► UP ── lost, silent, moved ──┤
 *      └─────────┴──────────┴── failed, refused ───────────────┘
 *                                     forgotten ─► gone
 * </pre>
 *
 * <p>A peer may have moved, and several places be known for it, of which some are out of date or
 * another node's by now. They are tried in turn, and the greeting tells whether it is there.
 *
 * <p>Backoff doubles from 50 ms to 2 s with each time that all places were tried, with some chance
 * in it so that a cluster does not connect in step; a connection that came up resets it. One line
 * is logged when it comes up and one when it goes down, none for attempts in between.
 *
 * <p>Threads: the mesh's loop, but for looking the address up.
 */
final class OutboundPeer {
  private static final Logger log = LoggerFactory.getLogger(OutboundPeer.class);

  /** Soon enough that a restarted peer is found within a fraction of an election. */
  private static final long FIRST_BACKOFF_MILLIS = 50;

  /** Rare enough that a node which is gone for good costs nothing. */
  private static final long LAST_BACKOFF_MILLIS = 2_000;

  private final PeerMesh mesh;
  private final NodeId peer;

  /** Where it may be, the likeliest place first; never empty. */
  private List<InetSocketAddress> places;

  /** Which of them it is at, or is looked for at. */
  private int place;

  private State state = State.DOWN;
  private long sinceMillis = System.currentTimeMillis();
  private String trouble = "not tried yet";
  private long heardMillis;
  private long roundTripNanos = -1;
  private long backoffMillis = FIRST_BACKOFF_MILLIS;
  private @Nullable Link link;
  private boolean said;
  private boolean forgotten;

  /** Counts attempts, so that what an older one brings late is ignored. */
  private long attempt;

  OutboundPeer(PeerMesh mesh, NodeId peer, List<InetSocketAddress> places) {
    if (places.isEmpty()) {
      throw new IllegalArgumentException("there is no place to look for node " + peer);
    }
    this.mesh = mesh;
    this.peer = peer;
    this.places = places;
  }

  boolean write(FrameKind kind, int bytes, Consumer<ByteBuffer> body) {
    Link up = link;
    if (up == null || state != State.UP) {
      mesh.counters().dropped();
      return false;
    }
    return up.write(kind, bytes, body);
  }

  void flush() {
    if (link != null) {
      link.flush();
    }
  }

  boolean isUp() {
    return state == State.UP;
  }

  private InetSocketAddress address() {
    return places.get(place);
  }

  private String where() {
    InetSocketAddress address = address();
    return address.getHostString() + ":" + address.getPort();
  }

  private void tell() {
    mesh.told(
        new LinkStatus(
            peer,
            where(),
            state,
            sinceMillis,
            heardMillis,
            roundTripNanos,
            state == State.UP ? "" : trouble));
  }

  /**
   * The peer may be at these places; where it has been found it is left, if that is one of them.
   */
  void seek(List<InetSocketAddress> newPlaces) {
    if (newPlaces.equals(places) || newPlaces.isEmpty()) {
      return;
    }
    int still = newPlaces.indexOf(address());
    if (still < 0 || state != State.UP) {
      backoffMillis = FIRST_BACKOFF_MILLIS;
      down("it may be elsewhere");
      still = 0;
    }
    places = newPlaces;
    place = still;
  }

  /** The peer is no more: no further attempts. */
  void forget() {
    forgotten = true;
    down("it was forgotten");
  }

  private void become(State next) {
    state = next;
    sinceMillis = System.currentTimeMillis();
    tell();
  }

  // ------------------------------------------------------------------------------ the way up

  void connect() {
    long mine = ++attempt;
    become(State.CONNECTING);
    InetSocketAddress target = address();
    mesh.lookUps()
        .execute(() -> {
          try {
            InetAddress found = InetAddress.getByName(target.getHostString());
            mesh.onLoop(() -> connect(mine, new InetSocketAddress(found, target.getPort())));
          } catch (UnknownHostException e) {
            mesh.onLoop(() -> {
              if (mine == attempt) {
                down("the host " + target.getHostString() + " is not known");
              }
            });
          }
        });
  }

  private void connect(long mine, InetSocketAddress target) {
    if (mine != attempt) {
      return;
    }
    Bootstrap bootstrap =
        mesh.bootstrap()
            .handler(
                new ChannelInitializer<Channel>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    mesh.tls().connecting(channel);
                    channel.pipeline().addLast(new Link(mine));
                  }
                });
    ChannelFuture connecting = bootstrap.connect(target);
    var unused =
        connecting.addListener(done -> {
          if (!done.isSuccess() && mine == attempt) {
            down("no connection: " + done.cause().getMessage());
          }
        });
  }

  private void up(Link newLink) {
    link = newLink;
    heardMillis = System.currentTimeMillis();
    become(State.UP);
    backoffMillis = FIRST_BACKOFF_MILLIS;
    said = false;
    mesh.counters().connected();
    log.info("the {} to node {} at {} is up", mesh.linkName(), peer.brief(), where());
    mesh.linkIsUp(peer);
  }

  private void down(String why) {
    attempt++;
    boolean wasUp = state == State.UP;
    boolean inVain = state == State.CONNECTING;
    Link old = link;
    link = null;
    trouble = why;
    become(State.DOWN);
    if (old != null) {
      old.closeChannel();
    }
    if (wasUp) {
      mesh.counters().disconnected();
      mesh.linkIsDown(peer);
    }
    if (!said && !mesh.isClosed()) {
      said = true;
      log.info("the {} to node {} at {} is down: {}", mesh.linkName(), peer.brief(), where(), why);
    }
    if (inVain) {
      place = (place + 1) % places.size();
    }
    if (!forgotten && !mesh.isClosed()) {
      long wait = backoffMillis / 2 + ThreadLocalRandom.current().nextLong(backoffMillis);
      if (place == 0) {
        backoffMillis = Math.min(LAST_BACKOFF_MILLIS, backoffMillis * 2);
      }
      long mine = attempt;
      mesh.schedule(
          () -> {
            if (mine == attempt && !forgotten) {
              connect();
            }
          },
          TimeUnit.MILLISECONDS.toNanos(wait));
    }
  }

  /** One attempt's connection. */
  private final class Link extends FrameChannel {
    private final long mine;
    private final byte[] hello = mesh.handshake().hello(peer);
    private @Nullable Proofs proofs;
    private boolean proved;
    private boolean greeted;
    private String why = "the peer closed it";

    Link(long mine) {
      super(OutboundPeer.this.mesh);
      this.mine = mine;
    }

    @Override
    void opened() {
      if (mine != attempt) {
        closeChannel();
        return;
      }
      link = this;
      write(FrameKind.HELLO, hello);
    }

    @Override
    void received(int kind, ByteBuffer body) {
      if (mine != attempt) {
        return;
      }
      if (!greeted) {
        answered(kind, body);
      } else if (kind == FrameKind.PONG.number()) {
        if (body.remaining() == Long.BYTES) {
          roundTripNanos = System.nanoTime() - body.getLong();
          heardMillis = System.currentTimeMillis();
          tell();
        }
      } else {
        mesh().dispatch(peer, kind, body, this);
      }
    }

    private void answered(int kind, ByteBuffer body) {
      ClusterSecret secret = mesh().handshake().secret();
      if (kind == FrameKind.CHALLENGE.number() && secret.exists() && proofs == null) {
        proofs = new Proofs(secret, ByteString.copyFrom(hello), ByteString.copyFrom(body));
        write(FrameKind.PROOF, proofs.of(Proofs.End.CONNECTS).toByteArray());
        return;
      }
      Handshake.Answer answer = mesh().handshake().read(peer, kind, body);
      proved = proofs != null && proofs.isOf(Proofs.End.ACCEPTS, answer.proof());
      if (answer.trouble() != null || lacksProof()) {
        mesh().counters().refused();
        down(Objects.requireNonNullElse(answer.trouble(), Handshake.NO_PROOF));
        return;
      }
      greeted = true;
      greeted();
      mesh().takes(peer, answer.longestEntryBytes());
      up(this);
    }

    private boolean lacksProof() {
      return !proved && mesh().handshake().secret().isRequired();
    }

    @Override
    void tick(long nowNanos) {
      if (silenceNanos(nowNanos) > PeerMesh.SILENCE_NANOS) {
        trouble("nothing was heard for too long");
        closeChannel();
      } else if (greeted && lacksProof()) {
        trouble(Handshake.NO_PROOF);
        closeChannel();
      } else if (greeted) {
        write(FrameKind.PING, ByteBuffer.allocate(Long.BYTES).putLong(nowNanos).array());
      }
    }

    @Override
    void trouble(String what) {
      why = what;
    }

    @Override
    void closed() {
      if (mine == attempt) {
        down(why);
      }
    }

    @Override
    public String toString() {
      return "node " + peer.brief() + " at " + where();
    }
  }
}
