package io.flotilla.node.search;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.search.request.Round;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.ListingStamp;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * A request for one shard's part of a query.
 *
 * @param version a metadata version in which the name in {@code argv} refers to the index
 * @param slots the slots that the caller expects on the shard, and has no result for yet
 * @param id identifies the call when it is cancelled; 0 from a version that cancels none
 * @param round null for the only round of level 5, and for requests without rows
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record QueryCall(
    GroupId group,
    long indexId,
    long version,
    long timeoutNanos,
    SlotSet slots,
    byte[][] argv,
    long id,
    @Nullable Round round) {
  /** The error if the name no longer refers to that index. */
  static final Reply.Error INDEX_CHANGED =
      Reply.error("TRYAGAIN The index was dropped or replaced during the search");

  /** The partial result for some of the requested slots, and its stamp if that was requested. */
  record Part(SlotSet slots, Reply result, @Nullable ListingStamp stamp) {
    /** The response of a node that cannot serve any of them now. */
    static final Part NONE = new Part(SlotSet.NONE, Reply.NIL);

    Part(SlotSet slots, Reply result) {
      this(slots, result, null);
    }

    Reply toReply() {
      Reply served = Reply.bulk(write(slots, new ByteSink(16)).toByteArray());
      return stamp == null
          ? Reply.array(served, result)
          : Reply.array(served, stamp.toReply(), result);
    }

    static Part of(@Nullable Reply reply) {
      if (!(reply instanceof Reply.Array array)) {
        return NONE;
      }
      Reply.Bulk slots = (Reply.Bulk) array.elements().getFirst();
      return new Part(
          readSlots(new ByteSource(slots.bytes())),
          array.elements().getLast(),
          array.elements().size() > 2 ? ListingStamp.of(array.elements().get(1)) : null);
    }
  }

  ByteSink encode() {
    ByteSink sink =
        new ByteSink(256)
            .u64(group.uuid().getMostSignificantBits())
            .u64(group.uuid().getLeastSignificantBits())
            .varint(indexId)
            .varint(version)
            .varint(timeoutNanos);
    write(slots, sink).varint(argv.length);
    Arrays.stream(argv).forEach(sink::block);
    sink.u64(id);
    if (round != null) {
      round.encode(sink);
    }
    return sink;
  }

  static QueryCall decode(ByteSource source) {
    GroupId group = new GroupId(new UUID(source.u64(), source.u64()));
    long indexId = source.varint();
    long version = source.varint();
    long timeoutNanos = source.varint();
    SlotSet slots = readSlots(source);
    byte[][] argv = new byte[source.count(1)][];
    Arrays.setAll(argv, i -> source.block());
    long id = source.remaining() > 0 ? source.u64() : 0;
    Round round = source.remaining() > 0 ? Round.decode(source) : null;
    return new QueryCall(group, indexId, version, timeoutNanos, slots, argv, id, round);
  }

  /** The size of a query, from which the time to parse it follows. */
  static long bytes(byte[][] argv) {
    return Arrays.stream(argv).mapToLong(each -> each.length).sum();
  }

  private static ByteSink write(SlotSet slots, ByteSink sink) {
    List<ClusterView.SlotRange> ranges = slots.ranges(ClusterView.SlotRange::new);
    sink.varint(ranges.size());
    ranges.forEach(range -> sink.varint(range.first()).varint(range.last()));
    return sink;
  }

  private static SlotSet readSlots(ByteSource source) {
    List<ClusterView.SlotRange> ranges = new ArrayList<>();
    for (int left = source.count(2); left > 0; left--) {
      ranges.add(new ClusterView.SlotRange((int) source.varint(), (int) source.varint()));
    }
    return slotsOf(ranges);
  }

  static SlotSet slotsOf(List<ClusterView.SlotRange> ranges) {
    return SlotSet.of(ranges, ClusterView.SlotRange::first, ClusterView.SlotRange::last);
  }
}
