package io.flotilla.node.peer;

import io.flotilla.node.guards.FaultReport;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.node.timing.Ticks;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Exchanges {@link FaultReport}s over whichever connection between two nodes still works.
 *
 * <pre>
 *   FAULTS := flags:u8 fitness:u8 fsyncMillis:u32 count:u16 (node:20 port:u8)* [delayPercent:u8]
 * </pre>
 *
 * <p>A report goes to the peer port, or to the Raft port of a node whose peer port is unreachable.
 * A node that cannot reach the sender responds on the sender's connection. Nodes that do not know
 * the frame skip it, and later versions may append fields. Thread-safe.
 */
public final class FaultFrames {
  private static final Duration REPEAT_EVERY = Duration.ofSeconds(1);

  /** An older report is no evidence that its node is healthy. */
  private static final Duration VALID_FOR = Duration.ofSeconds(2);

  private static final int DISK_WAITING = 1;
  private static final int RESPONSE = 2;
  private static final int HEADER_BYTES = 8;
  private static final int NODE_BYTES = 20;
  private static final int UNKNOWN_DELAY_PERCENT = 100;

  /** Indexed by wire value. */
  private static final List<FaultReport.Port> PORTS =
      List.of(
          FaultReport.Port.RAFT,
          FaultReport.Port.PEER,
          FaultReport.Port.ADMIN,
          FaultReport.Port.CLIENT,
          FaultReport.Port.PLAIN);

  private record Timed(FaultReport report, long nanos) {
    boolean isOlderThan(Duration age) {
      return System.nanoTime() - nanos > age.toNanos();
    }
  }

  private final PeerMesh peerMesh;
  private final @Nullable PeerMesh raftMesh;
  private final Map<NodeId, Timed> received = new ConcurrentHashMap<>();
  private volatile @Nullable Timed sent;

  /**
   * @param raftMesh null if Raft uses gRPC
   */
  public FaultFrames(PeerMesh peerMesh, @Nullable PeerMesh raftMesh) {
    this.peerMesh = peerMesh;
    this.raftMesh = raftMesh;
    peerMesh.handle(FrameKind.FAULTS, this::receive);
    if (raftMesh != null) {
      raftMesh.handle(FrameKind.FAULTS, this::receive);
    }
  }

  /** Returns a new map of the nodes to which a link is down. */
  public Map<NodeId, FaultReport.Port> unreachable() {
    Map<NodeId, FaultReport.Port> ports = new HashMap<>();
    for (LinkStatus peerLink : peerMesh.links()) {
      LinkStatus raftLink = raftMesh == null ? null : raftMesh.link(peerLink.node());
      if (raftLink != null && raftLink.state() != LinkStatus.State.UP) {
        ports.put(peerLink.node(), FaultReport.Port.RAFT);
      } else if (peerLink.state() != LinkStatus.State.UP) {
        ports.put(peerLink.node(), FaultReport.Port.PEER);
      }
    }
    return ports;
  }

  /** Sends this node's report if it has changed or is due to be repeated. */
  public void publish(FaultReport report) {
    Timed last = sent;
    if (last != null
        && last.report.equals(report)
        && !Ticks.occurred(last.nanos, System.nanoTime(), REPEAT_EVERY.toNanos())) {
      return;
    }
    sent = new Timed(report, System.nanoTime());
    byte[] frame = encode(report, 0);
    peerMesh.broadcast(FrameKind.FAULTS, frame);
    if (raftMesh != null) {
      for (NodeId node : report.unreachable().keySet()) {
        raftMesh.send(node, FrameKind.FAULTS, frame);
      }
    }
  }

  /** Returns the other nodes' recent reports. */
  public Map<NodeId, FaultReport> reports() {
    received.values().removeIf(each -> each.isOlderThan(VALID_FOR));
    Map<NodeId, FaultReport> reports = new HashMap<>();
    received.forEach((node, each) -> reports.put(node, each.report));
    return reports;
  }

  private void receive(NodeId from, ByteBuffer body, FrameHandler.Responder responder) {
    received.put(from, new Timed(decode(body.duplicate()), System.nanoTime()));
    Timed own = sent;
    if ((body.get() & RESPONSE) == 0 && own != null && own.report.unreachable().containsKey(from)) {
      responder.send(FrameKind.FAULTS, encode(own.report, RESPONSE));
    }
  }

  static byte[] encode(FaultReport report, int flags) {
    int count = report.unreachable().size();
    ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES + count * (NODE_BYTES + 1) + 1);
    out.put((byte) (flags | (report.diskWaiting() ? DISK_WAITING : 0)))
        .put((byte) report.fitness().number())
        .putInt(report.fsyncMillis())
        .putShort((short) count);
    report
        .unreachable()
        .forEach((node, port) ->
            out.put(HexFormat.of().parseHex(node.hex())).put((byte) PORTS.indexOf(port)));
    return out.put((byte) report.delayPercent()).array();
  }

  static FaultReport decode(ByteBuffer in) {
    try {
      boolean diskWaiting = (in.get() & DISK_WAITING) != 0;
      LeaderFitness fitness = LeaderFitness.ofNumber(in.get());
      int fsyncMillis = in.getInt();
      Map<NodeId, FaultReport.Port> unreachable = new HashMap<>();
      byte[] node = new byte[NODE_BYTES];
      for (int left = Short.toUnsignedInt(in.getShort()); left > 0; left--) {
        int port = Byte.toUnsignedInt(in.get(node).get());
        if (port < PORTS.size()) {
          unreachable.put(new NodeId(HexFormat.of().formatHex(node)), PORTS.get(port));
        }
      }
      int delayPercent = in.hasRemaining() ? Byte.toUnsignedInt(in.get()) : UNKNOWN_DELAY_PERCENT;
      return new FaultReport(fitness, diskWaiting, fsyncMillis, delayPercent, unreachable);
    } catch (BufferUnderflowException e) {
      throw new MalformedFrameException("truncated FAULTS frame");
    }
  }
}
