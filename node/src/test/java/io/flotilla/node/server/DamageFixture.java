package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ShardVerification;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.VerifyRequest;
import io.flotilla.proto.admin.VerifyResponse;
import io.flotilla.proto.admin.VerifyVerdict;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Three nodes with two shards, and a model of the writes that they have acknowledged. */
abstract class DamageFixture {
  private static final int KEYS = 20;

  NodesInProcess nodes;

  private final Map<String, String> model = new TreeMap<>();
  private int writes;

  @BeforeEach
  void startNodes(@TempDir Path directory) throws InterruptedException {
    nodes =
        new NodesInProcess(directory, 3)
            .with("cluster.shards", "2")
            .withLongDeadlines()
            .withPlainPorts();
    nodes.startAll();
    awaitHealthy();
    write("n1", KEYS);
  }

  @AfterEach
  void stopNodes() {
    nodes.close();
    assertThat(nodes.halted()).isNull();
  }

  void start(String... names) throws InterruptedException {
    nodes.start(List.of(names), nodes.names());
  }

  ClusterMember member(String node) {
    return Objects.requireNonNull(nodes.node(node).member());
  }

  RaftHost raft(String node) {
    return member(node).raft();
  }

  NodeId id(String node) {
    return raft(node).self();
  }

  <T> T admin(String node, Function<AdminGrpc.AdminBlockingStub, T> call) {
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", nodes.port(node, "admin"))
            .usePlaintext()
            .build();
    try {
      return call.apply(
          AdminGrpc.newBlockingStub(channel)
              .withWaitForReady()
              .withDeadlineAfter(TestTimeouts.WAIT));
    } finally {
      channel.shutdownNow();
    }
  }

  List<String> problems(String node) {
    return admin(node, stub -> stub.status(StatusRequest.getDefaultInstance())).getProblemsList();
  }

  /** A node that has just started rejects the request until it has applied the metadata. */
  void awaitHealthy() {
    await()
        .ignoreExceptionsMatching(e -> e.toString().contains("is not serving yet"))
        .untilAsserted(() -> assertThat(problems("n1")).isEmpty());
  }

  /** Returns the results of the shards and the metadata group, once every replica has reported. */
  List<ShardVerification> verify() {
    return await()
        .until(
            () -> {
              VerifyResponse response =
                  admin("n1", stub -> stub.verify(VerifyRequest.getDefaultInstance()));
              return Stream.concat(
                      response.getShardsList().stream(), Stream.of(response.getMetadata()))
                  .toList();
            },
            all ->
                all.stream()
                    .noneMatch(
                        each -> each.getVerdict() == VerifyVerdict.VERIFY_VERDICT_INCOMPLETE));
  }

  /** Appends, so that no later write hides a lost or repeated one. */
  void write(String node, int count) {
    try (RespClient client = new RespClient(nodes.port(node, "plain"))) {
      for (int i = 0; i < count; i++) {
        String key = "key" + (writes % KEYS);
        String value = "value" + writes++;
        client.expect(
            "APPEND " + key + " " + value,
            Integer.toString(model.merge(key, value, String::concat).length()));
      }
    }
  }

  /** Waits for full health, and checks every key, every replica's data and every membership. */
  void assertIntact(String node) {
    awaitHealthy();
    try (RespClient client = new RespClient(nodes.port(node, "plain"))) {
      model.forEach((key, value) -> client.expect("GET " + key, '"' + value + '"'));
    }
    assertThat(verify()).allMatch(each -> each.getVerdict() == VerifyVerdict.VERIFY_VERDICT_AGREE);
    for (GroupId group : raft(node).groups()) {
      assertThat(Objects.requireNonNull(raft(node).log(group)).voters().current())
          .containsExactlyInAnyOrder(id("n1"), id("n2"), id("n3"));
    }
  }
}
