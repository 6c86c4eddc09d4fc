package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataVerdict;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.ReplaceLibraries;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.AdoptResponse;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * {@link MetadataClient} resends an entry whose reply was lost. No command may then report that
 * nothing happened because of what its own first attempt did.
 */
final class RetriedChangeTest {
  private static final String UNKNOWN = "(error) TIMEOUT outcome unknown: ";

  @AutoClose private final TestNode node = TestNode.leading(1);
  @AutoClose private final RespClient client = node.connect();

  @AutoClose("shutdownNow")
  private final ScheduledExecutorService executor = Executors.newSingleThreadScheduledExecutor();

  /** Runs in place of the next change, whose reply is then lost. */
  private final AtomicReference<@Nullable Consumer<MetadataEntry>> fault = new AtomicReference<>();

  @BeforeEach
  void proposeThroughRemoteLeader() {
    FakeLog log = new FakeLog(TestNode.A);
    log.leading = false;
    LeaderHints hints = new LeaderHints();
    MetadataGroup group = log.group(new ClusterViews(), hints);
    hints.offer(FakeLog.GROUP, new LeaderHint(3, TestNode.B));
    MetadataClient metadata =
        new MetadataClient(
            group, hints, id -> new Endpoint("127.0.0.1", 7301), new RemoteLeader(), executor);
    node.cluster.proposer =
        entry -> {
          try {
            return metadata.change(entry, TestTimeouts.WAIT).join();
          } catch (CompletionException e) {
            throw e.getCause() instanceof MetadataUnavailableException cause ? cause : e;
          }
        };
  }

  @Test
  void deluserCountsTheUserThatItsFirstAttemptDeleted() {
    client.expect("ACL SETUSER ada on", "OK");
    fault.set(this::commit);
    client.expect("ACL DELUSER ada", "1").expect("ACL GETUSER ada", "nil");
  }

  @Test
  void setuserDoesNotApplyItsRulesTwice() {
    client.expect("ACL SETUSER ada on >secret", "OK");
    fault.set(this::commit);
    client.expect("ACL SETUSER ada <secret", "OK");
  }

  @Test
  void deluserTriesAgainIfItsFirstAttemptWasNotApplied() {
    client.expect("ACL SETUSER ada on", "OK");
    fault.set(lost -> commit(setMaxmemory("1", 0)));
    client.expect("ACL DELUSER ada", "1").expect("ACL GETUSER ada", "nil");
  }

  @Test
  void setuserHasAnUnknownOutcomeIfAnotherClientChangedTheUserMeanwhile() {
    client.expect("ACL SETUSER ada on >secret", "OK");
    fault.set(entry -> {
      commit(entry);
      commit(
          MetadataEntry.newBuilder()
              .setPutUser(entry.getPutUser().toBuilder().clearRules())
              .build());
    });
    assertThat(client.call("ACL SETUSER ada <secret")).startsWith(UNKNOWN);
  }

  @Test
  void deluserIsRejectedOnlyBeforeFirstDeletion() {
    client.expect("ACL SETUSER ada on", "OK").expect("ACL SETUSER bob on", "OK");
    node.cluster.proposer =
        entry -> {
          if (entry.getPutUser().getName().equals("bob")) {
            throw new MetadataUnavailableException(false, "no leader");
          }
          return node.cluster.commit(entry);
        };
    assertThat(client.call("ACL DELUSER nobody bob")).startsWith("(error) CLUSTERDOWN ");
    assertThat(client.call("ACL DELUSER ada bob"))
        .startsWith("(error) TIMEOUT partially applied: ");
  }

  @Test
  void functionCommandsRecognizeTheirFirstAttempt() {
    fault.set(this::commit);
    assertThat(loadLibrary()).isEqualTo("\"lib\"");
    fault.set(this::commit);
    client.expect("FUNCTION DELETE lib", "OK");
  }

  @Test
  void functionLoadHasAnUnknownOutcomeIfTheLibraryWasReplacedMeanwhile() {
    fault.set(entry -> {
      commit(entry);
      commit(
          MetadataEntry.newBuilder()
              .setReplaceLibraries(
                  ReplaceLibraries.newBuilder()
                      .setIfLibrariesVersion(node.cluster.metadata().getLibrariesVersion())
                      .addLibraries(
                          Library.newBuilder()
                              .setName("lib")
                              .setCode(ByteString.copyFromUtf8(library("g")))))
              .build());
    });
    assertThat(loadLibrary()).startsWith(UNKNOWN);
  }

  /** The admin API reports a conflict as "nothing was done". */
  @Test
  void conflictIsReportedOnlyIfNoEarlierAttemptCanHaveBeenApplied() {
    commit(setMaxmemory("1", 0));
    MetadataEntry change = setMaxmemory("2", node.cluster.metadata().getSettingsVersion());
    fault.set(entry -> {
      commit(entry);
      commit(setMaxmemory("3", 0));
    });
    assertThatThrownBy(() -> node.cluster.change(change, TestTimeouts.WAIT))
        .isInstanceOfSatisfying(
            MetadataUnavailableException.class, e -> assertThat(e.outcomeUnknown()).isTrue());
    assertThat(node.cluster.change(change, TestTimeouts.WAIT))
        .isInstanceOf(ApplyResult.Conflict.class);
  }

  private void commit(MetadataEntry entry) {
    assertThat(node.cluster.commit(entry)).isInstanceOf(ApplyResult.Applied.class);
  }

  private String loadLibrary() {
    String code = library("f");
    client.raw("*3\r\n$8\r\nFUNCTION\r\n$4\r\nLOAD\r\n$" + code.length() + "\r\n" + code + "\r\n");
    return client.reply();
  }

  private static String library(String function) {
    return "#!lua name=lib\nredis.register_function('" + function + "', function() return 1 end)";
  }

  private static MetadataEntry setMaxmemory(String value, long ifVersion) {
    return MetadataEntry.newBuilder()
        .setPutSetting(
            PutSetting.newBuilder()
                .setName("maxmemory")
                .setValue(value)
                .setIfSettingsVersion(ifVersion))
        .build();
  }

  private final class RemoteLeader implements MetadataRpc {
    @Override
    public CompletableFuture<MetadataVerdict> propose(
        Endpoint admin, MetadataEntry entry, Duration timeout) {
      Consumer<MetadataEntry> instead = entry.hasBarrier() ? null : fault.getAndSet(null);
      if (instead == null) {
        return CompletableFuture.completedFuture(node.cluster.commit(entry).message());
      }
      instead.accept(entry);
      return CompletableFuture.failedFuture(new IOException("connection reset"));
    }

    @Override
    public CompletableFuture<Greeting> greet(Endpoint admin, GreetRequest request, Duration t) {
      throw new AssertionError("unexpected greeting");
    }

    @Override
    public CompletableFuture<AdoptResponse> adopt(
        Endpoint admin, AdoptRequest request, Duration t) {
      throw new AssertionError("unexpected adoption");
    }
  }
}
