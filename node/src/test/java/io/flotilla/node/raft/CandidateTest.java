package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionHooks;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A candidate respects its rejoin fence, and an exception does not leave it without a timer. */
@Tag("cluster")
final class CandidateTest extends LostLeaderFixture {
  private static final String LEADER_START = "LeaderState.placeholder";

  @Test
  void soleVoterElectsItselfOnlyAfterReachingFence() throws IOException {
    cluster.start(b).rejoin(GROUP, new LogPosition(1, 2)).join();
    log.voters(List.of(b)).noOps(2).deliver(b, 0, 1);
    RaftServer.Division replica = cluster.division(b, GROUP);

    ElectionHooks.campaign(replica);
    await().until(() -> !replica.getInfo().isCandidate());
    assertThat(replica.getInfo().getCurrentTerm()).isOne();

    log.deliver(b, 2, 2);
    assertServes();
  }

  @Test
  void candidateCampaignsAgainAfterException() throws Exception {
    create(three, b);
    log.voters(three).deliver(b, 0, 0); // Only b can win.
    CompletableFuture<Void> asked = new CompletableFuture<>();
    CompletableFuture<Void> released = new CompletableFuture<>();
    cluster.interceptRpcs((subject, request) -> {
      asked.complete(null);
      return released.thenCompose(now -> request.get());
    });
    cluster.firewall().heal();
    assertThat(asked).succeedsWithin(TestTimeouts.WAIT);

    Thread election = await().until(this::electionThread, Optional::isPresent).orElseThrow();
    election.interrupt();
    assertThat(election.join(TestTimeouts.WAIT)).isTrue();
    released.complete(null);

    create(three, c);
    assertServes();
  }

  @Test
  void winnerHaltsIfItCannotStartLeading() throws IOException {
    CodeInjectionForTesting.put(
        LEADER_START,
        (local, remote, args) -> {
          throw new IllegalStateException("injected");
        });
    try {
      create(List.of(b), b);
      await()
          .untilAsserted(() -> assertThat(cluster.halts()).anyMatch(h -> h.contains("injected")));
    } finally {
      CodeInjectionForTesting.remove(LEADER_START);
    }
  }

  private Optional<Thread> electionThread() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().matches(b.hex() + ".*LeaderElection\\d+"))
        .findAny();
  }
}
