package io.flotilla.node.migration;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.apply.SlotMoves;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.MetadataInvariants;
import io.flotilla.statemachine.metadata.MetadataMachine;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.metadata.Verdict;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.stream.Collectors;

/**
 * Two shards and the metadata as bare machines, on a node each; shard 0 begins with all slots. Each
 * call is a point at which things happen.
 */
public final class MovingCluster implements MoveLinks {
  private static final CommandTable TABLE = new CommandTable(Families.ALL);

  final List<ShardMachine> machines = new ArrayList<>();
  final long[] clocks = {1_000_000, 1_000_000};

  /** Runs before and after each entry of a mover. */
  public volatile Runnable between = () -> {};

  /** Every step so far, to be said again. */
  final List<Runnable> echoes = new ArrayList<>();

  long roomBytes = Long.MAX_VALUE;

  private final MetadataMachine metadata;
  private long index = 1;

  public MovingCluster() {
    MetadataState.Builder state =
        MetadataState.newBuilder()
            .setClusterId("f".repeat(40))
            .setVersion(1)
            .setEpoch(1)
            .setFeatureLevel(FeatureLevel.NEWEST)
            .addSlots(
                OwnedSlots.newBuilder()
                    .setRange(SlotRange.newBuilder().setLast(HashSlot.COUNT - 1))
                    .setEpoch(1));
    for (int shard = 0; shard < 2; shard++) {
      String id = Integer.toString(shard).repeat(40);
      state.addNodes(
          Node.newBuilder()
              .setId(id)
              .setName("n" + shard)
              .setMetadataVoter(true)
              .setFeatureLevel(FeatureLevel.NEWEST));
      state.addShards(
          Shard.newBuilder()
              .setId(id)
              .setNumber(shard)
              .setGroupId(id)
              .addReplicas(id)
              .setLeader(id)
              .setEpoch(1));
      machines.add(new ShardMachine(TABLE, shard, check -> {}));
      apply(shard, stamp -> new Entry.Genesis(stamp, new SipHash(1, 2)));
      apply(shard, stamp -> new Entry.Raise(stamp, FeatureLevel.NEWEST));
    }
    apply(0, stamp -> new Entry.Own(stamp, List.of(new Entry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    metadata = MetadataMachine.of(state.build());
  }

  Reply[] apply(int shard, LongFunction<Entry> entry) {
    return machines.get(shard).apply(1, ++index, entry.apply(clocks[shard]));
  }

  Reply say(int shard, String... words) {
    Item item = new Item.Single(Arrays.stream(words).map(Ascii::bytes).toArray(byte[][]::new));
    return apply(
        shard,
        stamp ->
            new Entry.Batch(new BatchId(new NodeId("a".repeat(40)), 1, 1), stamp, List.of(item)))[
        0];
  }

  @Override
  public MetadataState metadata() {
    return metadata.state();
  }

  @Override
  public Verdict change(MetadataEntry entry) {
    echoes.add(() -> metadata.apply(++index, entry));
    between.run();
    Verdict verdict = metadata.apply(++index, entry);
    MetadataInvariants.check(metadata());
    between.run();
    return verdict;
  }

  @Override
  public MoveStanding step(Shard shard, MoveStep step, Duration timeout) {
    Runnable taking = () -> apply(shard.getNumber(), stamp -> new Entry.Move(stamp, step));
    echoes.add(taking);
    between.run();
    taking.run();
    between.run();
    return machines.get(shard.getNumber()).moves().standing(step.getNumber());
  }

  @Override
  public Map<String, WeighResponse> weigh(List<Node> nodes, SlotSet slots) {
    return metadata().getShardsList().stream()
        .collect(
            Collectors.toMap(
                Shard::getLeader,
                shard ->
                    WeighResponse.newBuilder()
                        .setRoomBytes(roomBytes)
                        .putBytesByGroup(
                            shard.getGroupId(),
                            machines.get(shard.getNumber()).moves().bytesOf(slots))
                        .build()));
  }

  /** Has a new leader of the shard do all that there is to do. */
  void drive(int shard) {
    SlotMover mover =
        new SlotMover(
            metadata().getShards(shard).getId(),
            this,
            new MoveSource() {
              @Override
              public boolean isLeading() {
                return true;
              }

              @Override
              public <T> T look(Function<SlotMoves, T> look) {
                return look.apply(machines.get(shard).moves());
              }

              @Override
              public void cutOver(Runnable steps) {
                steps.run();
              }

              @Override
              public long nowMillis() {
                return clocks[shard];
              }

              @Override
              public void rest(Duration time) {}
            });
    for (int round = 0; mover.advance(); round++) {
      assertThat(round).as("rounds of %s", metadata()).isLessThan(50);
    }
  }
}
