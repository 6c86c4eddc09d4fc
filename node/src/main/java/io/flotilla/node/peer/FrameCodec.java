package io.flotilla.node.peer;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.GroupTerm;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.guards.HealthReport;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.node.shard.hooks.MemoryReport;
import io.flotilla.node.shard.readindex.ProgressReport;
import io.flotilla.node.shard.readindex.ProgressReport.Progress;
import io.flotilla.node.shard.readindex.ReadIndexRequest;
import io.flotilla.node.shard.readindex.ReadIndexResponse;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/**
 * Hand-written codec for the hot-path frames: a ReadIndex round takes microseconds, and these
 * bodies are fixed sequences of numbers. All numbers are big-endian.
 *
 * <pre>
 *   CONFIRM, CONFIRMED := incarnation:u64 round:u64 count:u16 (group:16 bytes, term:u64)*
 *   INDEX_ASK          := incarnation:u64 number:u64 group:16 bytes
 *   INDEX_ANSWER       := incarnation:u64 number:u64 index:i64
 *   LEADER_HINT        := group:16 bytes term:u64 node:20 bytes
 *   PROGRESS           := wantsReply:u8 count:u16 (group:16 bytes applied:i64 flags:u8)*
 *                         flags: 1 leader, 2 caught up, 4 wants appends without delay
 * </pre>
 *
 * <p>Golden tests pin the encoding, because two releases communicate during a rolling upgrade.
 */
final class FrameCodec {
  private static final int GROUP_TERM_BYTES = 24;
  private static final int NODE_BYTES = 20;
  private static final int PROGRESS_BYTES = 25;
  private static final int LEADS = 1;
  private static final int CAUGHT_UP = 2;
  private static final int WANTS_HURRY = 4;

  // The flags of a health report.
  private static final int OUT_OF_DISK = 1;
  private static final int PLAIN_PORT_CLOSED = 2;
  private static final int HAS_BEEN_READY = 4;
  private static final int RESTORES_INDEXES = 8;

  private FrameCodec() {}

  static byte[] confirm(TermCheckRequest frame) {
    return round(frame.incarnation(), frame.round(), frame.groups());
  }

  static byte[] confirmed(TermCheckResponse frame) {
    return round(frame.incarnation(), frame.round(), frame.groups());
  }

  private static byte[] round(long incarnation, long round, List<GroupTerm> groups) {
    ByteBuffer out =
        ByteBuffer.allocate(Long.BYTES * 2 + Short.BYTES + groups.size() * GROUP_TERM_BYTES);
    out.putLong(incarnation).putLong(round).putShort((short) groups.size());
    for (int i = 0; i < groups.size(); i++) {
      GroupTerm each = groups.get(i);
      put(out, each.group()).putLong(each.term());
    }
    return out.array();
  }

  static TermCheckRequest confirm(ByteBuffer in) {
    try {
      TermCheckRequest frame = new TermCheckRequest(in.getLong(), in.getLong(), groups(in));
      requireEnd(in);
      return frame;
    } catch (BufferUnderflowException e) {
      throw truncated(FrameKind.CONFIRM);
    }
  }

  static TermCheckResponse confirmed(ByteBuffer in) {
    try {
      TermCheckResponse frame = new TermCheckResponse(in.getLong(), in.getLong(), groups(in));
      requireEnd(in);
      return frame;
    } catch (BufferUnderflowException e) {
      throw truncated(FrameKind.CONFIRMED);
    }
  }

  private static List<GroupTerm> groups(ByteBuffer in) {
    int count = Short.toUnsignedInt(in.getShort());
    if (count * GROUP_TERM_BYTES > in.remaining()) {
      throw new BufferUnderflowException();
    }
    List<GroupTerm> groups = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      groups.add(new GroupTerm(group(in), in.getLong()));
    }
    return groups;
  }

  static byte[] readIndexRequest(ReadIndexRequest frame) {
    ByteBuffer out = ByteBuffer.allocate(Long.BYTES * 4);
    out.putLong(frame.incarnation()).putLong(frame.number());
    return put(out, frame.group()).array();
  }

  static ReadIndexRequest readIndexRequest(ByteBuffer in) {
    try {
      ReadIndexRequest frame = new ReadIndexRequest(in.getLong(), in.getLong(), group(in));
      requireEnd(in);
      return frame;
    } catch (BufferUnderflowException e) {
      throw truncated(FrameKind.READ_INDEX_REQUEST);
    }
  }

  static byte[] readIndexResponse(ReadIndexResponse frame) {
    return ByteBuffer.allocate(Long.BYTES * 3)
        .putLong(frame.incarnation())
        .putLong(frame.number())
        .putLong(frame.index())
        .array();
  }

  static ReadIndexResponse readIndexResponse(ByteBuffer in) {
    try {
      ReadIndexResponse frame = new ReadIndexResponse(in.getLong(), in.getLong(), in.getLong());
      requireEnd(in);
      return frame;
    } catch (BufferUnderflowException e) {
      throw truncated(FrameKind.READ_INDEX_RESPONSE);
    }
  }

  static byte[] leaderHint(GroupId group, LeaderHint hint) {
    ByteBuffer out = ByteBuffer.allocate(Long.BYTES * 3 + NODE_BYTES);
    return put(out, group)
        .putLong(hint.term())
        .put(HexFormat.of().parseHex(hint.node().hex()))
        .array();
  }

  /** A group's leader as reported by another node. */
  record Hint(GroupId group, LeaderHint hint) {}

  static Hint leaderHint(ByteBuffer in) {
    try {
      GroupId group = group(in);
      long term = in.getLong();
      byte[] node = new byte[NODE_BYTES];
      in.get(node);
      requireEnd(in);
      return new Hint(group, new LeaderHint(term, new NodeId(HexFormat.of().formatHex(node))));
    } catch (BufferUnderflowException e) {
      throw truncated(FrameKind.LEADER_HINT);
    }
  }

  static byte[] progress(ProgressReport report) {
    int count = report.replicas().size();
    ByteBuffer out = ByteBuffer.allocate(1 + Short.BYTES + count * PROGRESS_BYTES);
    out.put((byte) (report.wantsResponse() ? 1 : 0)).putShort((short) count);
    report
        .replicas()
        .forEach((group, each) -> {
          int flags =
              (each.leads() ? LEADS : 0)
                  | (each.caughtUp() ? CAUGHT_UP : 0)
                  | (each.wantsEagerCommits() ? WANTS_HURRY : 0);
          put(out, group).putLong(each.applied()).put((byte) flags);
        });
    return out.array();
  }

  static ProgressReport progress(ByteBuffer in) {
    try {
      boolean wantsResponse = in.get() != 0;
      Map<GroupId, Progress> replicas = new HashMap<>();
      for (int left = Short.toUnsignedInt(in.getShort()); left > 0; left--) {
        GroupId group = group(in);
        long applied = in.getLong();
        int flags = in.get();
        replicas.put(
            group,
            new Progress(
                applied,
                (flags & LEADS) != 0,
                (flags & CAUGHT_UP) != 0,
                (flags & WANTS_HURRY) != 0));
      }
      requireEnd(in);
      return new ProgressReport(wantsResponse, replicas);
    } catch (BufferUnderflowException e) {
      throw truncated(FrameKind.PROGRESS);
    }
  }

  static byte[] memory(MemoryReport report) {
    int count = report.shardBytes().size();
    ByteBuffer out = ByteBuffer.allocate(4 * Long.BYTES + 2 + Short.BYTES + count * 3 * Long.BYTES);
    out.putLong(report.heapBytes())
        .putLong(report.thresholdBytes())
        .putLong(report.ceilingBytes())
        .putLong(report.uncountedBytes())
        .put((byte) (report.rejectsWrites() ? 1 : 0))
        .put((byte) 0) // Older versions announce a full collection here.
        .putShort((short) count);
    report.shardBytes().forEach((group, bytes) -> put(out, group).putLong(bytes));
    return out.array();
  }

  static MemoryReport memory(ByteBuffer in) {
    try {
      long heap = in.getLong();
      long threshold = in.getLong();
      long ceiling = in.getLong();
      long uncounted = in.getLong();
      boolean rejects = in.get() != 0;
      byte unusedCollectionClaim = in.get();
      Map<GroupId, Long> shardBytes = new HashMap<>();
      for (int left = Short.toUnsignedInt(in.getShort()); left > 0; left--) {
        shardBytes.put(group(in), in.getLong());
      }
      requireEnd(in);
      return new MemoryReport(heap, threshold, ceiling, uncounted, rejects, shardBytes);
    } catch (BufferUnderflowException e) {
      throw truncated(FrameKind.MEMORY);
    }
  }

  static byte[] health(HealthReport report) {
    int count = report.unhealthy().size();
    ByteBuffer out = ByteBuffer.allocate(2 + Short.BYTES + count * 2 * Long.BYTES);
    out.put((byte) report.fitness().number())
        .put(
            (byte)
                ((report.outOfDisk() ? OUT_OF_DISK : 0)
                    | (report.plainPortClosed() ? PLAIN_PORT_CLOSED : 0)
                    | (report.hasBeenReady() ? HAS_BEEN_READY : 0)
                    | (report.restoresIndexes() ? RESTORES_INDEXES : 0)))
        .putShort((short) count);
    report.unhealthy().forEach(group -> put(out, group));
    return out.array();
  }

  static HealthReport health(ByteBuffer in) {
    try {
      LeaderFitness fitness = LeaderFitness.ofNumber(in.get());
      int flags = in.get();
      Set<GroupId> unhealthy = new HashSet<>();
      for (int left = Short.toUnsignedInt(in.getShort()); left > 0; left--) {
        unhealthy.add(group(in));
      }
      requireEnd(in);
      return new HealthReport(
          fitness,
          (flags & OUT_OF_DISK) != 0,
          (flags & PLAIN_PORT_CLOSED) != 0,
          unhealthy,
          (flags & HAS_BEEN_READY) != 0,
          (flags & RESTORES_INDEXES) != 0);
    } catch (BufferUnderflowException e) {
      throw truncated(FrameKind.HEALTH);
    }
  }

  static ByteBuffer put(ByteBuffer out, GroupId group) {
    return out.putLong(group.uuid().getMostSignificantBits())
        .putLong(group.uuid().getLeastSignificantBits());
  }

  static GroupId group(ByteBuffer in) {
    return new GroupId(new UUID(in.getLong(), in.getLong()));
  }

  private static void requireEnd(ByteBuffer in) {
    if (in.hasRemaining()) {
      throw new MalformedFrameException(in.remaining() + " trailing bytes in frame");
    }
  }

  private static MalformedFrameException truncated(FrameKind kind) {
    return new MalformedFrameException("truncated " + kind.name() + " frame");
  }
}
