package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A shard's transactions at the moment of its part of a listing. From the stamps of all parts,
 * {@link StampedParts} decides whether the listing shows part of a transaction.
 *
 * @param index the applied index
 * @param lastChange an index after which nothing has changed that the listing can show
 * @param restoredIndex the index of the snapshot whose dependencies the replica does not know
 * @param served the slots that the shard served
 * @param dependencies for each other shard, the last entry that an applied step or move came after
 * @param holders the transactions that had locked a key that the listing can show
 * @param records the {@linkplain #fingerprint fingerprints} of those with a commit record here
 */
public record ListingStamp(
    long index,
    long lastChange,
    long restoredIndex,
    SlotSet served,
    SortedMap<ShardId, Dependency> dependencies,
    List<Holder> holders,
    List<Long> records) {
  /**
   * The entry of another shard with this index, which this shard has needed since one of its own.
   */
  public record Dependency(long index, long sinceIndex) {}

  /** A transaction with locks. */
  public record Holder(ShardId home, long fingerprint) {}

  /** Abbreviates an ID. A collision only makes a listing start again. */
  public static long fingerprint(TransactionId id) {
    return DeterministicRandom.seed(id.home().hex().hashCode(), id.sender(), id.counter());
  }

  /** Encodes it for the client's node. */
  public Reply toReply() {
    ByteSink sink = new ByteSink(256).signed(index).signed(lastChange).signed(restoredIndex);
    StepCodec.writeAll(
        served.ranges(List::of),
        sink,
        range -> sink.varint(range.getFirst()).varint(range.getLast()));
    StepCodec.writeAll(
        dependencies.entrySet(),
        sink,
        each ->
            StepCodec.write(each.getKey(), sink)
                .varint(each.getValue().index())
                .varint(each.getValue().sinceIndex()));
    List<ShardId> homes = holders.stream().map(Holder::home).distinct().toList();
    StepCodec.writeAll(homes, sink, home -> StepCodec.write(home, sink));
    StepCodec.writeAll(
        holders, sink, each -> sink.varint(homes.indexOf(each.home())).u64(each.fingerprint()));
    StepCodec.writeAll(records, sink, sink::u64);
    return Reply.bulk(sink.toByteArray());
  }

  /** Reverses {@link #toReply}. */
  public static ListingStamp of(Reply reply) {
    ByteSource source = new ByteSource(((Reply.Bulk) reply).bytes());
    long index = source.signed();
    long lastChange = source.signed();
    long restoredIndex = source.signed();
    List<List<Integer>> ranges =
        StepCodec.list(source, () -> List.of((int) source.varint(), (int) source.varint()));
    SortedMap<ShardId, Dependency> dependencies = new TreeMap<>();
    for (int left = source.count(1); left > 0; left--) {
      dependencies.put(StepCodec.shard(source), new Dependency(source.varint(), source.varint()));
    }
    List<ShardId> homes = StepCodec.list(source, () -> StepCodec.shard(source));
    return new ListingStamp(
        index,
        lastChange,
        restoredIndex,
        SlotSet.of(ranges, List::getFirst, List::getLast),
        dependencies,
        StepCodec.list(source, () -> new Holder(homes.get((int) source.varint()), source.u64())),
        StepCodec.list(source, source::u64));
  }
}
