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
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.SlotMoves;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.RegionPadding;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.MetadataInvariants;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.stream.Collectors;

/**
 * Two shards, on one node each, and the metadata as bare state machines; shard 0 starts with all
 * slots. Each call is a point where a test can inject events.
 */
public final class MovingCluster implements MigrationRpc {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  final List<ShardStateMachine> machines = new ArrayList<>();
  final long[] clocks = {1_000_000, 1_000_000};

  /** Runs before and after each entry of a mover. */
  public volatile Runnable between = () -> {};

  /** All steps so far, for replaying as duplicates. */
  final List<Runnable> replays = new ArrayList<>();

  /** The steps that were applied, by their index, which is unique across both logs. */
  final SortedMap<Long, MoveStep> steps = new TreeMap<>();

  /** How many more OPEN steps have no effect, as when database 0 is locked. */
  int refusedOpens;

  long freeBytes = Long.MAX_VALUE;
  long freeHeapBytes = Long.MAX_VALUE;
  long spareBytes = Long.MAX_VALUE;

  private final MetadataStateMachine metadata;
  private long index = 1;

  public MovingCluster() {
    this(FeatureLevel.NEWEST);
  }

  MovingCluster(int level) {
    MetadataState.Builder state =
        MetadataState.newBuilder()
            .setClusterId("f".repeat(40))
            .setVersion(1)
            .setEpoch(1)
            .setFeatureLevel(level)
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
      machines.add(new ShardStateMachine(TABLE, shard, check -> {}));
      apply(shard, timestamp -> new LogEntry.Genesis(timestamp, new SipHash(1, 2)));
      apply(shard, timestamp -> new LogEntry.Raise(timestamp, level));
    }
    apply(
        0,
        timestamp ->
            new LogEntry.Own(timestamp, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    metadata = MetadataStateMachine.of(state.build());
  }

  Reply[] apply(int shard, LongFunction<LogEntry> entry) {
    return machines.get(shard).apply(1, ++index, entry.apply(clocks[shard]));
  }

  Reply execute(int shard, String... args) {
    BatchItem item =
        new BatchItem.Single(Arrays.stream(args).map(Ascii::bytes).toArray(byte[][]::new));
    return apply(
        shard,
        timestamp ->
            new LogEntry.Batch(
                new BatchId(new NodeId("a".repeat(40)), 1, 1), timestamp, List.of(item)))[0];
  }

  @Override
  public MetadataState metadata() {
    return metadata.state();
  }

  @Override
  public ApplyResult change(MetadataEntry entry) {
    replays.add(() -> metadata.apply(++index, entry));
    between.run();
    ApplyResult result = metadata.apply(++index, entry);
    MetadataInvariants.check(metadata());
    between.run();
    return result;
  }

  @Override
  public MoveStanding step(Shard shard, MoveStep step, Duration timeout) {
    if (step.hasOpen() && refusedOpens > 0) {
      refusedOpens--;
      return machines.get(shard.getNumber()).moves().status(step.getNumber());
    }
    Runnable applyStep =
        () -> apply(shard.getNumber(), timestamp -> new LogEntry.Move(timestamp, step));
    replays.add(applyStep);
    between.run();
    applyStep.run();
    steps.put(index, step);
    between.run();
    return machines.get(shard.getNumber()).moves().status(step.getNumber());
  }

  @Override
  public Map<String, WeighResponse> weigh(List<Node> nodes, SlotSet slots) {
    return metadata().getShardsList().stream()
        .collect(
            Collectors.toMap(
                Shard::getLeader,
                shard ->
                    WeighResponse.newBuilder()
                        .setRoomBytes(freeBytes)
                        .setSpareBytes(spareBytes)
                        .setFreeHeapBytes(freeHeapBytes)
                        .putHeapBytesByGroup(
                            shard.getGroupId(),
                            machines
                                .get(shard.getNumber())
                                .moves()
                                .heapBoundOf(slots.stream().toArray())
                                .bytes(RegionPadding.MIN_REGION_BYTES))
                        .setLargestStringBytes(
                            machines
                                .get(shard.getNumber())
                                .moves()
                                .largestMutableStringBytes(slots))
                        .putBytesByGroup(
                            shard.getGroupId(),
                            machines.get(shard.getNumber()).moves().bytesOf(slots))
                        .build()));
  }

  /** Runs a new leader's mover on the shard until it has no work left. */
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
              public <T> T read(Function<SlotMoves, T> reader) {
                return reader.apply(machines.get(shard).moves());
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
              public void sleep(Duration time) {}
            });
    for (int round = 0; mover.advance(); round++) {
      assertThat(round).as("rounds of %s", metadata()).isLessThan(50);
    }
  }
}
