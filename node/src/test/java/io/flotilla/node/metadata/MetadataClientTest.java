package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataVerdict;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.AdoptResponse;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.testing.TestTimeouts;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * A change gets a result on any node despite leader changes, and a failure without a result reports
 * whether the change may have been applied.
 */
class MetadataClientTest {
  private static final NodeId SELF = new NodeId("a".repeat(40));
  private static final NodeId OTHER = new NodeId("b".repeat(40));
  private static final Endpoint OTHERS_ADMIN = new Endpoint("127.0.0.1", 7301);
  private static final Duration SHORT = Duration.ofMillis(300);
  private static final MetadataVerdict APPLIED =
      MetadataVerdict.newBuilder().setKind(MetadataVerdict.Kind.KIND_APPLIED).setVersion(5).build();

  private final FormationPlan plan =
      BootstrapPlan.plan(List.of(FakeNodes.node(SELF.hex(), "n1", 7300)), 1, 1, new SecureRandom());
  private final MetadataEntry form =
      MetadataEntry.newBuilder().setFormCluster(plan.getCluster()).build();
  private final FakeLog log = new FakeLog(SELF);
  private final LeaderHints hints = new LeaderHints();
  private final MetadataGroup group = log.group(new ClusterViews(), hints);
  private final Deque<CompletableFuture<MetadataVerdict>> responses = new ArrayDeque<>();
  private final ScheduledExecutorService executor = Executors.newSingleThreadScheduledExecutor();
  private final MetadataClient client =
      new MetadataClient(
          group, hints, node -> node.equals(OTHER) ? OTHERS_ADMIN : null, new FakeRpc(), executor);

  /** Fake remote node that returns scripted responses. */
  private final class FakeRpc implements MetadataRpc {
    @Override
    public CompletableFuture<Greeting> greet(Endpoint admin, GreetRequest request, Duration t) {
      throw new AssertionError("unexpected greeting");
    }

    @Override
    public CompletableFuture<AdoptResponse> adopt(
        Endpoint admin, AdoptRequest request, Duration t) {
      throw new AssertionError("unexpected adoption");
    }

    @Override
    public CompletableFuture<MetadataVerdict> propose(
        Endpoint admin, MetadataEntry entry, Duration timeout) {
      assertThat(admin).isEqualTo(OTHERS_ADMIN);
      assertThat(entry).isEqualTo(form);
      synchronized (responses) {
        return responses.isEmpty()
            ? CompletableFuture.failedFuture(new MetadataRpc.RejectedException("not-leader"))
            : responses.remove();
      }
    }
  }

  @AfterEach
  void stop() {
    executor.shutdownNow();
  }

  private void awaitProposals(int count) {
    await().until(() -> log.proposed.size() >= count);
  }

  @Test
  void leaderProposesToLocalLog() {
    log.applies = true;
    assertThat(client.change(form, TestTimeouts.WAIT).join())
        .isInstanceOf(ApplyResult.Applied.class);
    assertThat(client.change(form, TestTimeouts.WAIT).join())
        .as("a repeated change is not applied twice")
        .isInstanceOf(ApplyResult.Already.class);
    assertThat(client.barrier(TestTimeouts.WAIT).join().version())
        .isEqualTo(group.state().getVersion());
  }

  @Test
  void proposalWithoutOutcomeIsRetriedWithSameEntry() {
    CompletableFuture<ApplyResult> result = client.change(form, TestTimeouts.WAIT);
    awaitProposals(2);
    log.proposed.forEach(log::apply);
    log.applies = true; // for a third attempt, if the second has timed out too
    assertThat(result.join()).isInstanceOf(ApplyResult.Already.class);
    assertThat(group.state().getClusterId()).isEqualTo(plan.getCluster().getClusterId());
  }

  @Test
  void unknownAndRejectedProposalsAreRetried() {
    CompletableFuture<ApplyResult> result = client.change(form, TestTimeouts.WAIT);
    awaitProposals(1);
    log.proposed.getLast().unknown("leadership was lost");
    awaitProposals(2);
    log.applies = true;
    log.proposed.getLast().rejected(io.flotilla.node.consensus.Proposal.Rejection.OVERLOADED);
    assertThat(result.join()).isInstanceOf(ApplyResult.Applied.class);
  }

  @Test
  void followerRetriesAtHintedLeaderUntilResult() {
    log.leading = false;
    synchronized (responses) {
      responses.add(
          CompletableFuture.failedFuture(new MetadataRpc.RejectedException("not-leader")));
      responses.add(CompletableFuture.failedFuture(new java.io.IOException("connection reset")));
      responses.add(CompletableFuture.completedFuture(APPLIED));
    }
    CompletableFuture<ApplyResult> result = client.change(form, TestTimeouts.WAIT);
    hints.offer(FakeLog.GROUP, new LeaderHint(3, OTHER));
    assertThat(result.join()).isEqualTo(new ApplyResult.Applied(5));
  }

  @Test
  void timeoutWithoutLeaderReportsNotApplied() {
    log.leading = false;
    assertThatThrownBy(() -> client.change(form, SHORT).join())
        .isInstanceOf(CompletionException.class)
        .cause()
        .isInstanceOfSatisfying(
            MetadataUnavailableException.class, e -> assertThat(e.outcomeUnknown()).isFalse());
  }

  @Test
  void timeoutAfterProposalReportsUnknownOutcome() {
    assertThatThrownBy(() -> client.change(form, SHORT).join())
        .isInstanceOf(CompletionException.class)
        .cause()
        .isInstanceOfSatisfying(
            MetadataUnavailableException.class, e -> assertThat(e.outcomeUnknown()).isTrue());
    assertThat(log.proposed).isNotEmpty();
  }
}
