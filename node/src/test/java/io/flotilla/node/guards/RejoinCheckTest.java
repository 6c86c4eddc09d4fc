package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.guards.FaultReport.Port;
import io.flotilla.node.guards.RejoinCheck.Contact;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** A started node waits for the voters that run, and for those that a quorum may need. */
final class RejoinCheckTest {
  private static final NodeId VOTER = new NodeId("a".repeat(40));
  private static final NodeId WITNESS = new NodeId("b".repeat(40));

  private static boolean awaits(Contact contact, Map<NodeId, Port> unreachableFromWitness) {
    return RejoinCheck.awaits(
        VOTER,
        contact,
        Map.of(WITNESS, new FaultReport(LeaderFitness.FIT, false, 0, 0, unreachableFromWitness)),
        RejoinCheck.REPORT_WAIT);
  }

  @Test
  void spareVoterIsOneBeyondTheQuorum() {
    assertThat(RejoinCheck.hasSpareVoter(3, 1)).isFalse();
    assertThat(RejoinCheck.hasSpareVoter(4, 1)).isFalse();
    assertThat(RejoinCheck.hasSpareVoter(5, 1)).isTrue();
    assertThat(RejoinCheck.hasSpareVoter(5, 2)).isFalse();
  }

  @Test
  void awaitsRunningVoterUntilAllLinksAreUp() {
    assertThat(awaits(Contact.NONE, Map.of())).isTrue();
    assertThat(awaits(Contact.NONE, Map.of(VOTER, Port.CLIENT))).isTrue();
    assertThat(awaits(Contact.REPORTING, Map.of(VOTER, Port.RAFT))).isTrue();
    assertThat(RejoinCheck.awaits(VOTER, Contact.LINKED, Map.of(), Duration.ZERO)).isFalse();
  }

  @Test
  void awaitsDeadOrLoadingVoterOnlyUntilReportsAreDue() {
    assertThat(RejoinCheck.awaits(VOTER, Contact.NONE, Map.of(), RejoinCheck.REPORT_WAIT)).isTrue();
    assertThat(awaits(Contact.NONE, Map.of(VOTER, Port.RAFT))).isFalse();
    assertThat(awaits(Contact.STARTING, Map.of())).isFalse();
  }
}
