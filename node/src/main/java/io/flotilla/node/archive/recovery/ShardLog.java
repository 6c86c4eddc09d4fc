package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import io.flotilla.proto.archive.BaseShard;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.ids.ShardId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The part of a shard's archived log that continues from a base without a hole.
 *
 * @param start the shard's snapshot in the base; it has no parts if the shard was added later
 * @param startMillis the time of the base, or when the shard was added
 * @param chain segments with rising last indexes, each of which adjoins or overlaps the previous
 * @param afterHole the first segment beyond the chain, if entries are missing before it
 */
record ShardLog(
    Shard shard,
    BaseShard start,
    long startMillis,
    List<Segment> chain,
    @Nullable Segment afterHole) {

  static ShardLog of(Shard shard, BaseShard start, long startMillis, SegmentChains segments) {
    SegmentChains.Chain chain = segments.after(start.getIndex());
    return new ShardLog(shard, start, startMillis, chain.segments(), chain.afterHole());
  }

  String groupId() {
    return shard.getGroupId();
  }

  ShardId shardId() {
    return new ShardId(shard.getId());
  }

  String name() {
    return "shard " + shard.getNumber();
  }

  long lastIndex() {
    return chain.isEmpty() ? start.getIndex() : chain.getLast().key().lastIndex();
  }

  /** Whether the chain holds this entry, and the base does not. */
  boolean has(long index) {
    return start.getIndex() < index && index <= lastIndex();
  }

  /** The time up to which the shard's data is known. */
  long endMillis() {
    return chain.isEmpty()
        ? startMillis
        : Math.max(startMillis, chain.getLast().key().timeMillis());
  }

  /** The segments that hold the entries after the base, up to this index. */
  List<Segment> segmentsThrough(long index) {
    int count = 0;
    for (long last = start.getIndex(); last < index; count++) {
      last = chain.get(count).key().lastIndex();
    }
    return chain.subList(0, count);
  }

  /** Describes why the chain ends. */
  String describeEnd() {
    if (afterHole == null) {
      return "the log of " + name() + " ends at entry " + lastIndex();
    }
    return "the log of "
        + name()
        + " lacks entries "
        + (lastIndex() + 1)
        + " to "
        + (afterHole.key().firstIndex() - 1)
        + ": the objects before "
        + afterHole.key().key()
        + " are missing or were never uploaded";
  }
}
