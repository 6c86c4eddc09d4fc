package io.flotilla.node.psync;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.Reservation;
import io.flotilla.proto.changes.ChangeBatch;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.proto.nodes.RecordChangesResponse;
import io.flotilla.proto.nodes.RecordedShard;
import io.flotilla.proto.nodes.ShardPosition;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** Three nodes with one shard, whose responses to a lease a test sets. This node is "a". */
public final class FakeSources implements ChangeRpc {

  static final List<String> NODES = List.of("a", "b", "c");
  static final Shard SHARD =
      Shard.newBuilder().setId("s").setGroupId("g").addAllReplicas(NODES).build();

  /** A node that is missing does not respond. */
  final Map<String, RecordedShard> logs = new ConcurrentHashMap<>();

  final AtomicLong nanos = new AtomicLong();
  final MemoryPool pool = new MemoryPool(256 << 20);
  volatile boolean diskHasRoom = true;

  /** Gets the reservation of each read, which then fails. */
  volatile Consumer<Reservation> onRead = memory -> {};

  /** An environment with these nodes, which has no backups. */
  public StreamEnvironment environment() {
    MetadataState.Builder metadata = MetadataState.newBuilder().addShards(SHARD);
    NODES.forEach(id -> metadata.addNodes(Node.newBuilder().setId(id)));
    MetadataState state = metadata.build();
    return new StreamEnvironment(
        "a",
        () -> state,
        this,
        (unused, output) -> {
          throw new IllegalStateException("there are no backups");
        },
        Executors.newVirtualThreadPerTaskExecutor(),
        pool,
        Path.of(System.getProperty("java.io.tmpdir")),
        () -> diskHasRoom,
        1 << 20,
        Duration.ofMinutes(5),
        false,
        nanos::get);
  }

  @Override
  public RecordChangesResponse record(Node node, RecordChangesRequest request) throws IOException {
    RecordedShard log = logs.get(node.getId());
    if (log == null) {
      throw new IOException("unreachable");
    }
    return RecordChangesResponse.newBuilder().addShards(log).build();
  }

  @Override
  public void read(Node node, ShardPosition after, Reservation memory, Consumer<ChangeBatch> output)
      throws IOException {
    onRead.accept(memory);
    throw new IOException("unreachable");
  }

  @Override
  public long commitBarrier(Node leader, String groupId) throws IOException {
    throw new IOException("unreachable");
  }

  @Override
  public void awaitMetadata() {}
}
