package io.flotilla.node.scripts;

import com.google.protobuf.ByteString;
import io.flotilla.node.errands.ClusterReach;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.MachineShard;
import io.flotilla.node.session.TestNode;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.MetadataMachine;
import io.flotilla.statemachine.metadata.Verdict;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A cluster without logs: the real metadata machine, and shards that are fed when they are asked
 * how far they are.
 */
public final class MachineCluster implements ClusterReach {
  /** The shard that does not answer, if any. */
  volatile @Nullable GroupId down;

  /** The shard that answers every command with an error, if any. */
  volatile @Nullable GroupId failing;

  /** Runs once, just before the next change of the libraries is applied. */
  volatile Runnable overtaker = () -> {};

  /** Has its one node follow the metadata's users; how far it obeys them then. */
  public volatile LongSupplier users = () -> 0;

  /** Carries the node's proposals to {@link #commit}; tests replace it to inject faults. */
  public volatile Function<MetadataEntry, Verdict> proposer = this::commit;

  private final List<MachineShard> shards;
  private final MetadataMachine machine =
      MetadataMachine.of(
          MetadataState.newBuilder()
              .setClusterId("f".repeat(40))
              .setVersion(1)
              .setFeatureLevel(FeatureLevel.NEWEST)
              .build());
  private long index = 1;

  /** Of the shards that this list has, now or later. */
  public MachineCluster(List<MachineShard> shards) {
    this.shards = shards;
  }

  @Override
  public synchronized MetadataState metadata() {
    MetadataState.Builder state = machine.state().toBuilder();
    for (int i = 0; i < shards.size(); i++) {
      state.addShards(Shard.newBuilder().setNumber(i).setGroupId(shards.get(i).group().toString()));
    }
    return state.addNodes(Node.newBuilder().setId(TestNode.A.hex()).setName("a")).build();
  }

  @Override
  public Verdict change(MetadataEntry entry, Duration timeout) {
    return proposer.apply(entry);
  }

  /** Applies an entry to the metadata, bypassing {@link #proposer}. */
  public synchronized Verdict commit(MetadataEntry entry) {
    if (entry.hasReplaceLibraries()) {
      Runnable first = overtaker;
      overtaker = () -> {};
      first.run();
    }
    return machine.apply(++index, entry);
  }

  @Override
  public long librariesVersion(GroupId shard) {
    if (shard.equals(down)) {
      return 0;
    }
    MetadataState state = metadata();
    List<ByteString> texts = state.getLibrariesList().stream().map(Library::getCode).toList();
    apply(shard, new Entry.Libraries(0, state.getLibrariesVersion(), texts));
    return state.getLibrariesVersion();
  }

  @Override
  public long usersVersion(String node) {
    return users.getAsLong();
  }

  @Override
  public LoadOutcome run(GroupId shard, byte[][] command) {
    if (shard.equals(down)) {
      return LoadOutcome.newBuilder().setVerdict(LoadVerdict.LOAD_VERDICT_NOT_DONE).build();
    }
    Reply reply =
        shard.equals(failing)
            ? Reply.error("OOM no room")
            : apply(
                shard,
                new Entry.Batch(
                    new BatchId(TestNode.A, 1, 0), 0, List.of(new Item.Single(command))))[0];
    return LoadOutcome.newBuilder()
        .setVerdict(LoadVerdict.LOAD_VERDICT_DONE)
        .setError(reply instanceof Reply.Error error ? error.text() : "")
        .build();
  }

  private Reply[] apply(GroupId group, Entry entry) {
    return shards.stream()
        .filter(shard -> shard.group().equals(group))
        .findAny()
        .orElseThrow()
        .apply(entry);
  }
}
