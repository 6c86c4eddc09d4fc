package io.flotilla.node.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.recovery.DirectoryRecovery;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.MoveSlotsRequest;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.transactions.DiscardTransactionRequest;
import io.flotilla.proto.transactions.ListLocalTransactionsRequest;
import io.flotilla.proto.transactions.ListTransactionsRequest;
import io.flotilla.proto.transactions.ShardTransactions;
import io.flotilla.proto.transactions.TransactionReport;
import io.flotilla.proto.transactions.TransactionsGrpc;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The operator's view of transactions whose coordinator is gone. The test writes their steps to the
 * logs itself. The hash tags b, c and a belong to shards 0, 1 and 2.
 */
@Tag("cluster")
@SuppressWarnings("NullAway.Init") // initialized before each test
final class OpenTransactionsTest {
  private static final NodeId COORDINATOR = new NodeId("f".repeat(40));

  private NodesInProcess nodes;
  private ManagedChannel channel;
  private long number;

  @BeforeEach
  void start(@TempDir Path directory) throws InterruptedException {
    nodes =
        new NodesInProcess(directory, 2)
            .with("cluster.shards", "3")
            .with("raft.skip-entries", "[" + new UUID(0, 0) + "/1/1]") // delays the resolvers
            .withStableLeaders()
            .withPlainPorts();
    nodes.startAll();
    channel =
        Grpc.newChannelBuilderForAddress(
                "127.0.0.1", nodes.port("n1", "admin"), InsecureChannelCredentials.create())
            .build();
  }

  @AfterEach
  void stop() {
    channel.shutdownNow();
    nodes.close();
  }

  @Test
  void decidedTransactionIsListedBackedUpAndDiscarded() throws IOException {
    TransactionId id = decide("c", "committed-value");

    TransactionReport report = list();
    assertThat(report.getShardsList()).map(ShardTransactions::getOpen).containsExactly(0, 1, 0);
    assertThat(report.getShards(0).getCommitRecords()).isOne();
    assertThat(report.getShards(1).getHomeShardsList()).containsExactly(0);
    assertThat(report.getShards(1).getTransactions(0).getId()).isEqualTo(id.toString());
    await().until(() -> list().getShards(1).getOldestLockMillis() >= 1000);
    await()
        .untilAsserted(() ->
            assertThat(metrics("n1") + metrics("n2"))
                .contains(
                    "flotilla_shard_transactions_open{shard=\"1\"} 1",
                    "flotilla_shard_commit_records{shard=\"0\"} 1")
                .containsPattern("flotilla_shard_oldest_lock_seconds\\S+ [1-9]"));
    assertThat(backup()).contains("committed-value");

    assertThatThrownBy(() -> discard("1-2-3")).hasMessageStartingWith("INVALID_ARGUMENT");
    discard(id.toString());
    assertThatThrownBy(() -> discard(id.toString())).hasMessageStartingWith("NOT_FOUND");
    assertThat(list().getShardsList()).allMatch(shard -> shard.getTransactionsCount() == 0);
    try (RespClient client = new RespClient(nodes.port("n1", "plain"))) {
      client.expect("EXISTS c", "0").expect("MSET a 1 b 2", "OK");
    }
    assertThat(list().getCommits()).isOne();
    assertThat(metrics("n1")).contains("flotilla_transactions_committed_total 1");
    ListLocalTransactionsRequest linearizable =
        ListLocalTransactionsRequest.newBuilder().setLinearizable(true).build();
    await()
        .until(() ->
            TransactionsGrpc.newBlockingStub(channel).listLocal(linearizable).getShardsCount() > 0);
  }

  @Test
  void unsafeRecoveryLeavesNoKeyLocked() throws InterruptedException {
    // A slot moves after the release of a lock that the last snapshot has.
    TransactionId released = newId(0);
    lock(1, released, "{c}moved");
    await().until(() -> replica("n1", 1).hasOpenTransactions());
    requireNonNull(nodes.node("n1").member()).raft().takeSnapshot(shard(1).group()).join();
    discard(released.toString());
    moveToLastShard(HashSlot.of(Ascii.bytes("c")));

    decide("a", "committed");
    lock(2, newId(0), "{a}undecided");
    lock(2, new TransactionId(shard(0).id(), 1 << 20, 1), "{a}lost-sender");
    lock(2, new TransactionId(new ShardId("e".repeat(40)), 1, 1), "{a}lost-home");
    nodes.names().forEach(nodes::stop);

    nodes.with("raft.skip-entries", "[]");
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(output, true, ISO_8859_1);
    NodeExitCode exit =
        new DirectoryRecovery(nodes.config("n1", nodes.names()), true, out).run(out);
    assertThat(exit).as(output.toString(ISO_8859_1)).isEqualTo(NodeExitCode.STOPPED);
    nodes.start(List.of("n1"), nodes.names());

    try (RespClient client = new RespClient(nodes.port("n1", "plain"))) {
      client
          .expect("GET a", "\"committed\"")
          .expect("DEL {a}undecided {a}lost-sender {a}lost-home", "0");
    }
    await().until(() -> !replica("n1", 0).hasOpenTransactions());
  }

  /** Commits a SET at shard 0, and leaves the key locked on its own shard. */
  private TransactionId decide(String key, String value) {
    int owner = key.equals("c") ? 1 : 2;
    TransactionId id = newId(0);
    lock(0, id, "b");
    lock(owner, id, key);
    byte[][] set = {Ascii.bytes("SET"), Ascii.bytes(key), Ascii.bytes(value)};
    Effects effects = Effects.of(List.of(new Operation.Call(0, 0, false, set, null)));
    append(
        0,
        new TransactionStep.Decide(
            id, Effects.NONE, new TreeMap<>(Map.of(shard(owner).id(), effects))));
    return id;
  }

  private TransactionId newId(int home) {
    return new TransactionId(
        shard(home).id(), leader(home).openSender(COORDINATOR, 1).join(), ++number);
  }

  private void lock(int shard, TransactionId id, String key) {
    List<DatabaseKey> keys = List.of(new DatabaseKey(Ascii.bytes(key)));
    append(shard, new TransactionStep.Lock(id, keys, List.of(), false, false, false, true));
  }

  private void append(int shard, TransactionStep step) {
    ShardReplica leader = leader(shard);
    long sender = leader.openSender(COORDINATOR, 1).join();
    number++;
    BatchItem item =
        new BatchItem.Forwarded(
            sender,
            number,
            number,
            false,
            0,
            Scope.plain(0, true),
            new BatchItem.Single(StepCodec.encode(step)));
    BatchId batch = new BatchId(COORDINATOR, 1, number);
    leader.propose(now -> new LogEntry.Batch(batch, now, List.of(item), null)).join();
  }

  private ClusterView.Shard shard(int shard) {
    return nodes.node("n1").views().get().shards().get(shard);
  }

  private ShardReplica replica(String node, int shard) {
    return requireNonNull(
        requireNonNull(nodes.node(node).member()).shards().shard(shard(shard).group()));
  }

  private ShardReplica leader(int shard) {
    return await()
        .until(
            () -> replica(replica("n1", shard).isLeading() ? "n1" : "n2", shard),
            ShardReplica::isLeading);
  }

  private TransactionReport list() {
    return await()
        .until(
            () ->
                TransactionsGrpc.newBlockingStub(channel)
                    .list(ListTransactionsRequest.getDefaultInstance()),
            report ->
                report.getUnreachableNodesCount() == 0
                    && report.getShardsList().stream().noneMatch(ShardTransactions::getUnknown));
  }

  private void discard(String id) {
    var unused =
        TransactionsGrpc.newBlockingStub(channel)
            .discard(DiscardTransactionRequest.newBuilder().setId(id).build());
  }

  private String backup() {
    StringBuilder file = new StringBuilder();
    AdminGrpc.newBlockingStub(channel)
        .backup(BackupRequest.getDefaultInstance())
        .forEachRemaining(part -> file.append(part.getData().toString(ISO_8859_1)));
    return file.toString();
  }

  private void moveToLastShard(int slot) {
    AdminGrpc.AdminBlockingStub admin = AdminGrpc.newBlockingStub(channel);
    MoveSlotsRequest.Builder move = MoveSlotsRequest.newBuilder().setToShard("2");
    move.addSlotsBuilder().setFirst(slot).setLast(slot);
    var unused = admin.moveSlots(move.build());
    await()
        .until(() ->
            admin
                    .listOperations(ListOperationsRequest.getDefaultInstance())
                    .getOperations(0)
                    .getState()
                == OperationState.OPERATION_STATE_DONE);
  }

  private String metrics(String node) throws IOException {
    URI uri = URI.create("http://127.0.0.1:" + nodes.port(node, "http") + "/metrics");
    try (InputStream in = uri.toURL().openStream()) {
      return new String(in.readAllBytes(), ISO_8859_1);
    }
  }
}
