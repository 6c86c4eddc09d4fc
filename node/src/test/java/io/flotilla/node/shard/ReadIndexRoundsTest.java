package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.GroupTerm;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.node.shard.readindex.ReadIndexRounds;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/**
 * One test per statement in docs/internals/replication.md#reads about frames, quorums, message loss
 * and deadlines.
 */
final class ReadIndexRoundsTest {
  private static final NodeId A = node(1);
  private static final NodeId B = node(2);
  private static final NodeId C = node(3);
  private static final NodeId D = node(4);
  private static final NodeId E = node(5);
  private static final long INCARNATION = 42;
  private static final long DEADLINE = 1000;
  private static final long RESEND = 100;

  private static NodeId node(int number) {
    return new NodeId("%040x".formatted(number));
  }

  private static GroupId group(int number) {
    return new GroupId(new UUID(0, number));
  }

  private record Sent(NodeId to, TermCheckRequest frame) {}

  private final List<Sent> sent = new ArrayList<>();
  private final List<String> outcomes = new ArrayList<>();

  private final ReadIndexRounds rounds =
      new ReadIndexRounds(
          A,
          INCARNATION,
          DEADLINE,
          RESEND,
          log -> ((ScriptedLog) log).point(),
          new ReadIndexRounds.Driver() {
            @Override
            public void send(NodeId to, TermCheckRequest frame) {
              sent.add(new Sent(to, frame));
            }

            @Override
            public void confirmed(ShardLog log, long term, long readIndex) {
              outcomes.add(name(log) + " confirmed at " + term + " up to " + readIndex);
            }

            @Override
            public void failed(ShardLog log, Failure cause) {
              outcomes.add(name(log) + " " + cause.getClass().getSimpleName());
            }

            private String name(ShardLog log) {
              return "g" + log.group().uuid().getLeastSignificantBits();
            }
          });

  private static ScriptedLog log(int group, long term, long index, Set<NodeId> voters) {
    return log(group, term, index, voters, Set.of());
  }

  private static ScriptedLog log(
      int group, long term, long index, Set<NodeId> voters, Set<NodeId> old) {
    ScriptedLog log = new ScriptedLog(group(group), A);
    log.lead(term);
    log.committed = index;
    log.voters = new Voters(voters, old);
    return log;
  }

  private void respond(NodeId from, long round, int group, long term) {
    rounds.onResponse(
        from,
        new TermCheckResponse(INCARNATION, round, List.of(new GroupTerm(group(group), term))));
  }

  @Test
  void oneFramePerPeerCarriesAllItsGroups() {
    rounds.begin(List.of(log(1, 3, 10, Set.of(A, B, C)), log(2, 4, 20, Set.of(A, B, D))), 0);
    assertThat(sent)
        .containsExactlyInAnyOrder(
            new Sent(
                B,
                new TermCheckRequest(
                    INCARNATION,
                    1,
                    List.of(new GroupTerm(group(1), 3), new GroupTerm(group(2), 4)))),
            new Sent(C, new TermCheckRequest(INCARNATION, 1, List.of(new GroupTerm(group(1), 3)))),
            new Sent(D, new TermCheckRequest(INCARNATION, 1, List.of(new GroupTerm(group(2), 4)))));
  }

  @Test
  void groupsAreDecidedIndependently() {
    rounds.begin(List.of(log(1, 3, 10, Set.of(A, B, C)), log(2, 4, 20, Set.of(A, D, E))), 0);
    respond(B, 1, 1, 3);
    assertThat(outcomes).containsExactly("g1 confirmed at 3 up to 10");
    respond(D, 1, 2, 4);
    assertThat(outcomes).hasSize(2).last().isEqualTo("g2 confirmed at 4 up to 20");
    assertThat(rounds.hasPending()).isFalse();
  }

  @Test
  void singleVoterIsQuorum() {
    rounds.begin(List.of(log(1, 3, 10, Set.of(A))), 0);
    assertThat(outcomes).containsExactly("g1 confirmed at 3 up to 10");
    assertThat(sent).isEmpty();
    assertThat(rounds.hasPending()).isFalse();
  }

  @Test
  void nonVotingLeaderDoesNotCount() {
    rounds.begin(List.of(log(1, 3, 10, Set.of(B, C, D))), 0);
    respond(B, 1, 1, 3);
    assertThat(outcomes).isEmpty();
    respond(C, 1, 1, 3);
    assertThat(outcomes).containsExactly("g1 confirmed at 3 up to 10");
  }

  @Test
  void twoOfFourIsNotQuorum() {
    rounds.begin(List.of(log(1, 3, 10, Set.of(A, B, C, D))), 0);
    respond(B, 1, 1, 3);
    assertThat(outcomes).isEmpty();
    respond(C, 1, 1, 3);
    assertThat(outcomes).hasSize(1);
  }

  @Test
  void jointConfigurationNeedsBothQuorums() {
    rounds.begin(List.of(log(1, 3, 10, Set.of(A, D, E), Set.of(A, B, C))), 0);
    respond(D, 1, 1, 3);
    respond(E, 1, 1, 3);
    assertThat(outcomes).isEmpty();
    respond(B, 1, 1, 3);
    assertThat(outcomes).containsExactly("g1 confirmed at 3 up to 10");
  }

  @Test
  void nonVotersAndDuplicatesDoNotCount() {
    rounds.begin(List.of(log(1, 3, 10, Set.of(A, B, C, D, E))), 0);
    respond(B, 1, 1, 3);
    respond(B, 1, 1, 3);
    respond(node(9), 1, 1, 3);
    respond(A, 1, 1, 3);
    assertThat(outcomes).isEmpty();
    respond(C, 1, 1, 3);
    assertThat(outcomes).hasSize(1);
  }

  @Test
  void lowerTermOrMissingGroupDoesNotCount() {
    rounds.begin(List.of(log(1, 3, 10, Set.of(A, B, C))), 0);
    respond(B, 1, 1, 2);
    rounds.onResponse(C, new TermCheckResponse(INCARNATION, 1, List.of()));
    assertThat(outcomes).isEmpty();
    assertThat(rounds.hasPending()).isTrue();
    respond(B, 1, 1, 3);
    assertThat(outcomes).as("the same voter has caught up").hasSize(1);
  }

  @Test
  void higherTermFailsGroup() {
    rounds.begin(List.of(log(1, 3, 10, Set.of(A, B, C))), 0);
    respond(B, 1, 1, 4);
    assertThat(outcomes).containsExactly("g1 NotLeader");
    respond(C, 1, 1, 3);
    assertThat(outcomes).hasSize(1);
  }

  @Test
  void responseToOtherRoundOrIncarnationIsIgnored() {
    ScriptedLog log = log(1, 3, 10, Set.of(A, B, C));
    rounds.begin(List.of(log), 0);
    respond(B, 1, 1, 3);
    rounds.begin(List.of(log), 10);
    respond(C, 1, 1, 3);
    respond(B, 3, 1, 3);
    rounds.onResponse(
        B, new TermCheckResponse(INCARNATION - 1, 2, List.of(new GroupTerm(group(1), 3))));
    assertThat(outcomes).hasSize(1);
    respond(B, 2, 1, 3);
    assertThat(outcomes).hasSize(2);
  }

  @Test
  void framesAreResentToSilentPeersWithSameRound() {
    rounds.begin(List.of(log(1, 3, 10, Set.of(A, B, C, D, E))), 0);
    respond(B, 1, 1, 3);
    sent.clear();
    rounds.tick(RESEND - 1);
    assertThat(sent).isEmpty();
    rounds.tick(RESEND);
    assertThat(sent)
        .hasSize(3)
        .allMatch(s -> s.frame().round() == 1 && !s.to().equals(B) && !s.to().equals(A));
    respond(C, 1, 1, 3);
    assertThat(outcomes).hasSize(1);
  }

  /** Completes round 1, which asks all voters, with responses from these. */
  private ScriptedLog confirmedOnceBy(Set<NodeId> voters, NodeId... first) {
    ScriptedLog log = log(1, 3, 10, voters);
    rounds.begin(List.of(log), 0);
    for (NodeId voter : first) {
      respond(voter, 1, 1, 3);
    }
    sent.clear();
    outcomes.clear();
    return log;
  }

  private List<NodeId> takeRecipients() {
    List<NodeId> recipients = sent.stream().map(Sent::to).toList();
    sent.clear();
    return recipients;
  }

  @Test
  void laterRoundsAskOnlyFastestMajorityForAllGroups() {
    Set<NodeId> voters = Set.of(A, B, C, D, E);
    rounds.begin(List.of(confirmedOnceBy(voters, E, C), log(2, 4, 20, voters)), 1);
    assertThat(takeRecipients()).containsExactlyInAnyOrder(C, E);
    respond(C, 2, 1, 3);
    assertThat(outcomes).isEmpty();
    respond(E, 2, 1, 3);
    assertThat(outcomes).containsExactly("g1 confirmed at 3 up to 10");
  }

  @Test
  void silentPeerIsReplacedAfterShortDelay() {
    ScriptedLog log = confirmedOnceBy(Set.of(A, B, C), B);
    rounds.begin(List.of(log), 0);
    rounds.tick(rounds.fallbackNanos() - 1);
    assertThat(takeRecipients()).containsExactly(B);
    rounds.tick(rounds.fallbackNanos());
    assertThat(takeRecipients()).contains(C);
    respond(C, 2, 1, 3);
    assertThat(outcomes).hasSize(1);
    rounds.begin(List.of(log), RESEND);
    assertThat(takeRecipients()).containsExactly(C);
  }

  @Test
  void peerThatCannotConfirmIsReplacedImmediately() {
    rounds.begin(List.of(confirmedOnceBy(Set.of(A, B, C), B)), 0);
    assertThat(takeRecipients()).containsExactly(B);
    respond(B, 2, 1, 2);
    assertThat(takeRecipients()).contains(C);
    respond(B, 2, 1, 2);
    assertThat(sent).as("the response to the repeated check causes no further one").isEmpty();
  }

  @Test
  void degradedGroupDoesNotRedirectOthers() {
    ScriptedLog healthy = confirmedOnceBy(Set.of(A, B, C), B);
    rounds.begin(List.of(log(2, 4, 20, Set.of(A, B, C))), 0);
    respond(B, 2, 2, 3);
    respond(C, 2, 2, 4);
    assertThat(outcomes).hasSize(1);
    sent.clear();
    rounds.begin(List.of(healthy), 0);
    assertThat(takeRecipients()).containsExactly(B);
  }

  @Test
  void degradedGroupDoesNotSelectFastestMajority() {
    rounds.begin(List.of(log(2, 4, 20, Set.of(A, B, C))), 0);
    respond(B, 1, 2, 3);
    respond(C, 1, 2, 4);
    sent.clear();
    rounds.begin(List.of(log(1, 3, 10, Set.of(A, B, C))), 0);
    assertThat(takeRecipients()).containsExactlyInAnyOrder(B, C);
  }

  @Test
  void allVotersAreComparedAgainPeriodically() {
    ScriptedLog log = confirmedOnceBy(Set.of(A, B, C), B);
    rounds.begin(List.of(log), 10 * RESEND);
    assertThat(takeRecipients()).containsExactlyInAnyOrder(B, C);
  }

  @Test
  void jointConfigurationAsksAllVoters() {
    confirmedOnceBy(Set.of(A, B, C), B);
    rounds.begin(List.of(log(1, 3, 10, Set.of(A, B, C), Set.of(A, C, D))), 0);
    assertThat(takeRecipients()).containsExactlyInAnyOrder(B, C, D);
  }

  @Test
  void roundWithoutResponsesFailsAtDeadline() {
    rounds.begin(List.of(log(1, 3, 10, Set.of(A, B, C))), 0);
    rounds.tick(DEADLINE);
    assertThat(outcomes).containsExactly("g1 Unconfirmed");
    assertThat(rounds.hasPending()).isFalse();
    respond(B, 1, 1, 3);
    assertThat(outcomes).hasSize(1);
  }

  /** Begins rounds 1 to 3 at the times 1 to 3, with the read indexes 11 to 13. */
  private ScriptedLog threeRoundsInFlight(Set<NodeId> voters) {
    ScriptedLog log = log(1, 3, 10, voters);
    for (int round = 1; round <= 3; round++) {
      log.committed++;
      rounds.begin(List.of(log), round);
    }
    sent.clear();
    return log;
  }

  @Test
  void roundConfirmsEarlierRoundsButNoLaterOne() {
    threeRoundsInFlight(Set.of(A, B, C));
    respond(B, 2, 1, 3);
    assertThat(outcomes).hasSize(2).containsOnly("g1 confirmed at 3 up to 12");
    respond(B, 1, 1, 3);
    respond(C, 2, 1, 3);
    assertThat(outcomes).hasSize(2);
    respond(C, 3, 1, 3);
    assertThat(outcomes).hasSize(3).endsWith("g1 confirmed at 3 up to 13");
    assertThat(rounds.hasPending()).isFalse();
  }

  @Test
  void roundsOfEarlierTermGetReadIndexOfConfirmedTerm() {
    ScriptedLog log = threeRoundsInFlight(Set.of(A, B, C));
    log.lead(5);
    log.committed = 50;
    rounds.begin(List.of(log), 4);
    respond(B, 4, 1, 5);
    assertThat(outcomes).hasSize(4).containsOnly("g1 confirmed at 5 up to 50");
  }

  @Test
  void responsesToDifferentRoundsFormNoQuorum() {
    threeRoundsInFlight(Set.of(A, B, C, D, E));
    respond(B, 1, 1, 3);
    respond(C, 2, 1, 3);
    assertThat(outcomes).isEmpty();
  }

  @Test
  void lastRemainingVoterConfirmsEarlierRounds() {
    ScriptedLog log = threeRoundsInFlight(Set.of(A, B));
    log.voters = new Voters(Set.of(A), Set.of());
    rounds.begin(List.of(log), 4);
    assertThat(outcomes).hasSize(4).containsOnly("g1 confirmed at 3 up to 13");
    assertThat(rounds.hasPending()).isFalse();
  }

  @Test
  void higherTermFailsAllRoundsOfGroup() {
    threeRoundsInFlight(Set.of(A, B, C));
    respond(B, 2, 1, 4);
    respond(C, 3, 1, 3);
    assertThat(outcomes).hasSize(3).containsOnly("g1 NotLeader");
  }

  @Test
  void roundWithoutReadPointFailsEarlierRounds() {
    ScriptedLog log = threeRoundsInFlight(Set.of(A, B, C));
    log.loseLeadership();
    rounds.begin(List.of(log), 4);
    respond(B, 3, 1, 3);
    assertThat(outcomes).hasSize(4).containsOnly("g1 NotLeader");
  }

  @Test
  void overlappingRoundsHaveTheirOwnDeadlines() {
    threeRoundsInFlight(Set.of(A, B, C));
    rounds.tick(DEADLINE + 2);
    respond(B, 3, 1, 3);
    assertThat(outcomes)
        .containsExactly("g1 Unconfirmed", "g1 Unconfirmed", "g1 confirmed at 3 up to 13");
  }

  @Test
  void onlyNewestRoundOfGroupIsResent() {
    threeRoundsInFlight(Set.of(A, B, C));
    rounds.tick(RESEND + 3);
    assertThat(sent).hasSize(2).allMatch(s -> s.frame().round() == 3);
  }

  @Test
  void distantVotersAreAllAskedImmediately() {
    ScriptedLog log = threeRoundsInFlight(Set.of(A, B, C));
    rounds.tick(RESEND / 2);
    respond(B, 3, 1, 3);
    rounds.begin(List.of(log), RESEND / 2);
    assertThat(takeRecipients()).containsExactlyInAnyOrder(B, C);
  }

  @Test
  void nonLeaderFailsWithoutSendingFrames() {
    ScriptedLog log = log(1, 3, 10, Set.of(A, B, C));
    log.loseLeadership();
    rounds.begin(List.of(log), 0);
    assertThat(outcomes).containsExactly("g1 NotLeader");
    assertThat(sent).isEmpty();
  }
}
