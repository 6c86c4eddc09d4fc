package io.flotilla.node.scripts;

import com.google.protobuf.ByteString;
import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.MetadataMemory;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.session.TestNode;
import io.flotilla.node.shard.InMemoryShard;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A test cluster without Raft logs: the real metadata state machine, and shards that are synced
 * when their version is queried.
 */
public final class MachineCluster implements ClusterAccess {
  /** The shard that does not respond, if any. */
  volatile @Nullable GroupId down;

  /** The shard that replies to every command with an error, if any. */
  volatile @Nullable GroupId failing;

  /** Runs once, just before the next change of the libraries is applied. */
  volatile Runnable concurrentChange = () -> {};

  /** Syncs the single node's users with the metadata and returns the version that it enforces. */
  public volatile LongSupplier users = () -> 0;

  /** Carries the node's proposals to {@link #commit}; tests replace it to inject faults. */
  public volatile Function<MetadataEntry, ApplyResult> proposer = this::commit;

  /** Edits the metadata that the node sees. */
  public volatile UnaryOperator<MetadataState.Builder> seen = UnaryOperator.identity();

  /** The pool for the metadata alone. */
  public final MemoryPool pool = new MemoryPool(512 << 20);

  private final MetadataMemory memory = new MetadataMemory(pool);
  private final List<InMemoryShard> shards;
  private final MetadataStateMachine machine =
      MetadataStateMachine.of(
          MetadataState.newBuilder()
              .setClusterId("f".repeat(40))
              .setVersion(1)
              .setFeatureLevel(FeatureLevel.NEWEST)
              .build());
  private long index = 1;

  /** Creates a cluster over a live list of shards, which may grow later. */
  public MachineCluster(List<InMemoryShard> shards) {
    this.shards = shards;
  }

  @Override
  public synchronized MetadataState metadata() {
    MetadataState.Builder state = machine.state().toBuilder();
    for (int i = 0; i < shards.size(); i++) {
      state.addShards(Shard.newBuilder().setNumber(i).setGroupId(shards.get(i).group().toString()));
    }
    state.addNodes(Node.newBuilder().setId(TestNode.A.hex()).setName("a"));
    return seen.apply(state).build();
  }

  @Override
  public ApplyResult change(MetadataEntry entry, Duration timeout) {
    return proposer.apply(entry);
  }

  @Override
  public MetadataMemory memory() {
    return memory;
  }

  /** Applies an entry to the metadata, bypassing {@link #proposer}. */
  public synchronized ApplyResult commit(MetadataEntry entry) {
    if (entry.hasReplaceLibraries()) {
      Runnable first = concurrentChange;
      concurrentChange = () -> {};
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
    apply(shard, new LogEntry.Libraries(0, state.getLibrariesVersion(), texts));
    return state.getLibrariesVersion();
  }

  @Override
  public long settingsVersion(GroupId shard) {
    return shard.equals(down) ? 0 : metadata().getSettingsVersion();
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
                new LogEntry.Batch(
                    new BatchId(TestNode.A, 1, 0), 0, List.of(new BatchItem.Single(command))))[0];
    return LoadOutcome.newBuilder()
        .setVerdict(LoadVerdict.LOAD_VERDICT_DONE)
        .setError(reply instanceof Reply.Error error ? error.text() : "")
        .build();
  }

  private Reply[] apply(GroupId group, LogEntry entry) {
    return shards.stream()
        .filter(shard -> shard.group().equals(group))
        .findAny()
        .orElseThrow()
        .apply(entry);
  }
}
