package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.raft.storage.GroupDirectories;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Shows why Flotilla does not read through Ratis: its {@code LINEARIZABLE} reads return old values
 * on a partitioned leader, because one leadership confirmation is reused until the next commit.
 *
 * <p>If this test fails after a Ratis upgrade, its read path may have been fixed. Review it, and
 * keep our ReadIndex rounds until they are proven unnecessary.
 */
@Tag("cluster")
@Tag("soak")
class RatisOwnReadPathIsStaleTest {

  @TempDir Path dir;

  @Test
  void partitionedRatisLeaderServesStaleLinearizableReads() throws Exception {
    try (Firewall firewall = new Firewall();
        BareRatis ratis = new BareRatis(dir, firewall)) {
      PartitionedLeader.ReadResults results = PartitionedLeader.run(ratis, firewall, ratis.nodes());

      assertThat(results.stale()).as("stale reads: %s", results).isPositive();
    }
  }

  /** Three plain Ratis servers, each with a register and no Flotilla code. */
  private static final class BareRatis implements PartitionedLeader.Register, AutoCloseable {

    private final RaftGroup group;
    private final ElectionDriver elections;
    private final Map<NodeId, RaftServer> servers = new LinkedHashMap<>();
    private final ClientId client = ClientId.randomId();
    private final AtomicLong calls = new AtomicLong();

    BareRatis(Path dir, Firewall firewall) throws IOException {
      List<RaftPeer> peers = new ArrayList<>();
      for (int i = 0; i < 3; i++) {
        peers.add(
            RaftPeer.newBuilder()
                .setId(String.format("%040x", i + 1))
                .setAddress("127.0.0.1:" + TestPorts.one())
                .build());
      }
      group = RaftGroup.valueOf(RaftGroupId.valueOf(new UUID(1, 1)), peers);
      RaftSettings settings = RaftCluster.stable().withTransport(RaftSettings.Transport.GRPC);
      for (RaftPeer peer : peers) {
        int port =
            Integer.parseInt(peer.getAddress().substring(peer.getAddress().indexOf(':') + 1));
        RaftProperties properties =
            RatisSettings.properties(
                settings, "127.0.0.1", port, dir.resolve(peer.getId().toString()));
        RaftServerConfigKeys.Read.setOption(
            properties, RaftServerConfigKeys.Read.Option.LINEARIZABLE);
        java.nio.file.Files.createDirectories(
            dir.resolve(peer.getId().toString()).resolve(GroupDirectories.GROUPS_DIRECTORY));
        RaftServer server =
            RaftServer.newBuilder()
                .setServerId(peer.getId())
                .setGroup(group)
                .setProperties(properties)
                .setStateMachine(new LastValue())
                .setOption(RaftStorage.StartupOption.RECOVER)
                .build();
        server.start();
        servers.put(new NodeId(peer.getId().toString()), server);
      }
      List<RaftServer.Division> divisions = nodes().stream().map(this::at).toList();
      elections = new ElectionDriver(() -> divisions, firewall);
    }

    List<NodeId> nodes() {
      return List.copyOf(servers.keySet());
    }

    private RaftServer.Division at(NodeId node) {
      try {
        return Objects.requireNonNull(servers.get(node)).getDivision(group.getGroupId());
      } catch (IOException e) {
        throw new AssertionError(e);
      }
    }

    @Override
    public NodeId leaderOtherThan(@Nullable NodeId not) {
      List<NodeId> found = new ArrayList<>();
      await("a leader")
          .pollInterval(Duration.ofMillis(5))
          .until(() -> {
            found.clear();
            nodes().stream()
                .filter(n -> !n.equals(not) && at(n).getInfo().isLeaderReady())
                .forEach(found::add);
            return !found.isEmpty();
          });
      return found.getFirst();
    }

    @Override
    public boolean leads(NodeId node) {
      return at(node).getInfo().isLeader();
    }

    @Override
    public boolean write(NodeId at, String value) {
      return submit(at, value, RaftClientRequest.writeRequestType()) != null;
    }

    @Override
    public @Nullable String read(NodeId at) {
      return submit(at, "read", RaftClientRequest.readRequestType());
    }

    private @Nullable String submit(NodeId at, String text, RaftClientRequest.Type type) {
      RaftClientRequest request =
          RaftClientRequest.newBuilder()
              .setClientId(client)
              .setServerId(at(at).getId())
              .setGroupId(group.getGroupId())
              .setCallId(calls.incrementAndGet())
              .setMessage(Message.valueOf(text))
              .setType(type)
              .build();
      try {
        RaftClientReply reply =
            ((RaftClientAsynchronousProtocol) at(at))
                .submitClientRequestAsync(request)
                .get(TestTimeouts.WAIT.toMillis(), TimeUnit.MILLISECONDS);
        return reply.isSuccess() ? reply.getMessage().getContent().toStringUtf8() : null;
      } catch (IOException | ExecutionException | TimeoutException e) {
        return null;
      } catch (InterruptedException e) {
        throw new AssertionError(e);
      }
    }

    @Override
    public void close() {
      elections.close();
      servers.values().parallelStream()
          .forEach(s -> {
            try {
              s.close();
            } catch (IOException e) {
              throw new AssertionError(e);
            }
          });
    }
  }

  /** A register: the last entry is its value. */
  private static final class LastValue extends BaseStateMachine {
    private volatile String value = "";

    @Override
    public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
      LogEntryProto entry = Objects.requireNonNull(transaction.getLogEntry());
      value = entry.getStateMachineLogEntry().getLogData().toStringUtf8();
      updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
      return CompletableFuture.completedFuture(Message.valueOf(value));
    }

    @Override
    public CompletableFuture<Message> query(Message request) {
      return CompletableFuture.completedFuture(Message.valueOf(value));
    }
  }
}
