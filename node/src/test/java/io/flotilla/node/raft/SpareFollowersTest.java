package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.proposal.ShardLog.Voters;
import io.flotilla.node.raft.SpareFollowers.Verdict;
import io.flotilla.statemachine.metadata.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Why: entries that are held back from the wrong follower, or for too long, delay every write of
 * the shard, and nothing else would fail.
 */
final class SpareFollowersTest {
  private static final Duration LAG = Duration.ofMillis(25);
  private static final Duration LOOK = LAG.dividedBy(5);
  private static final List<NodeId> NODES =
      IntStream.range(0, 5).mapToObj(i -> new NodeId(String.format("%040x", i))).toList();
  private static final NodeId LEADER = NODES.get(0);
  private static final NodeId NEAR = NODES.get(1);
  private static final NodeId FAR = NODES.get(2);

  private Voters voters = new Voters(Set.of(LEADER, NEAR, FAR), Set.of());

  /** Those who answer, the quickest first. */
  private List<NodeId> answering = List.of(NEAR, FAR);

  private long now;
  private long index;
  private SpareFollowers spares = new SpareFollowers(LEADER, () -> voters, LAG, () -> now);

  @Test
  void theSlowerOfTwoIsSpareOnceTheLeaderIsBusy() {
    write(SpareFollowers.COMPARED_ENTRIES);
    assertThat(held()).isEmpty();
    write(2);
    assertThat(held()).containsExactly(FAR);
  }

  @Test
  void ofFiveVotersTheTwoSlowestAreSpareAndNoListener() {
    voters = new Voters(Set.copyOf(NODES), Set.of());
    NodeId listener = new NodeId("f".repeat(40));
    answering = List.of(listener, NODES.get(4), FAR, NEAR, NODES.get(3));
    becomeBusy();
    assertThat(held()).containsExactly(NEAR, NODES.get(3));
    assertThat(spares.verdict(listener, index)).isEqualTo(Verdict.SEND);
  }

  @Test
  void nobodyIsSpareWhomTheMajorityNeeds() {
    voters = new Voters(Set.of(LEADER, NEAR), Set.of());
    assertNobodyIsHeldWhileBusy();
    voters = new Voters(Set.of(LEADER, NEAR, FAR), Set.of(LEADER, FAR));
    assertNobodyIsHeldWhileBusy();
    voters = new Voters(Set.of(NEAR, FAR), Set.of());
    assertNobodyIsHeldWhileBusy();
    voters = new Voters(Set.of(LEADER, NEAR, FAR), Set.of());
    answering = List.of();
    spares.compareAgain();
    assertNobodyIsHeldWhileBusy();
  }

  @Test
  void nobodyIsSpareWithoutALag() {
    spares = new SpareFollowers(LEADER, () -> voters, Duration.ZERO, () -> now);
    assertNobodyIsHeldWhileBusy();
  }

  @Test
  void aFollowerThatCatchesUpIsNotTakenForTheQuickest() {
    index = 1000;
    answering = List.of(FAR);
    for (int i = 0; i < 2 * SpareFollowers.COMPARED_ENTRIES; i++) {
      write(1);
      spares.answered(NEAR, i, 1);
    }
    assertThat(spares.verdict(FAR, index)).isEqualTo(Verdict.SEND);
    assertThat(spares.verdict(NEAR, 20)).isEqualTo(Verdict.SEND);
    assertThat(held()).containsExactly(NEAR);
  }

  @Test
  void nothingIsHeldBeforeTheAppenderHasPromisedToLook() {
    for (int i = 0; i < 2 * SpareFollowers.COMPARED_ENTRIES; i++) {
      append(10);
    }
    assertThat(spares.verdict(FAR, index)).isEqualTo(Verdict.SEND_AND_LOOK);
    assertThat(spares.look(FAR, index, index)).isTrue();
    assertThat(spares.verdict(FAR, index)).isEqualTo(Verdict.HOLD);
  }

  @Test
  void aBunchLeavesAfterTheLag() {
    becomeBusy();
    long first = index;
    for (int looks = 1; looks < 5; looks++) {
      now += LOOK.toNanos();
      write(1);
      assertThat(spares.verdict(FAR, first)).isEqualTo(Verdict.HOLD);
    }
    now += LOOK.toNanos();
    write(1);
    assertThat(spares.verdict(FAR, index)).isEqualTo(Verdict.SEND);
    write(1);
    assertThat(held()).containsExactly(FAR);
  }

  @Test
  void aBunchLeavesWhenItIsFull() {
    becomeBusy();
    long first = index;
    write(SpareFollowers.BUNCH_ENTRIES);
    assertThat(spares.verdict(FAR, first)).isEqualTo(Verdict.SEND);
    assertThat(held()).containsExactly(FAR);
    first = index;
    for (int i = 0; i < SpareFollowers.BUNCH_BYTES / SpareFollowers.SMALL_ENTRY_BYTES; i++) {
      append(SpareFollowers.SMALL_ENTRY_BYTES);
    }
    assertThat(spares.verdict(FAR, first)).isEqualTo(Verdict.SEND);
  }

  @Test
  void aCommitThatStallsIsSeenWithinTwoLooks() {
    becomeBusy();
    now += LOOK.toNanos();
    assertThat(spares.look(FAR, index, index - 1)).isTrue();
    now += LOOK.toNanos();
    assertThat(spares.look(FAR, index, index - 1)).isFalse();
    assertThat(held()).isEmpty();
  }

  @Test
  void aPauseOrALargeEntryEndsIt() {
    becomeBusy();
    now += LAG.toNanos();
    assertThat(spares.look(FAR, index, index)).isFalse();
    becomeBusy();
    append(SpareFollowers.SMALL_ENTRY_BYTES + 1);
    assertThat(held()).isEmpty();
  }

  @Test
  void whoNeedsAllHasThemForAsLongAsHeSaid() {
    becomeBusy();
    spares.needAll(LAG);
    assertThat(held()).isEmpty();
    assertNobodyIsHeldWhileBusy();
    now += LAG.toNanos();
    becomeBusy();
  }

  @Test
  void aShortNeedDoesNotEndALongerOne() {
    spares.needAll(LAG.multipliedBy(10));
    spares.needAll(LAG);
    now += LAG.toNanos();
    assertNobodyIsHeldWhileBusy();
  }

  @Test
  void aFollowerThatHasBecomeQuickerTakesTheOthersPlace() {
    becomeBusy();
    answering = List.of(FAR, NEAR);
    for (int i = 0; i < 5 * SpareFollowers.LAGS_OF_A_CHOICE; i++) {
      now += LOOK.toNanos();
      write(1);
    }
    becomeBusy();
    assertThat(held()).containsExactly(NEAR);
  }

  private void becomeBusy() {
    write(SpareFollowers.COMPARED_ENTRIES + 2);
    assertThat(held()).isNotEmpty();
  }

  private void assertNobodyIsHeldWhileBusy() {
    for (int i = 0; i < 3 * SpareFollowers.COMPARED_ENTRIES; i++) {
      write(1);
      assertThat(held()).isEmpty();
    }
  }

  /** Entries that are committed, with a look of each appender behind each. */
  private void write(int entries) {
    for (int i = 0; i < entries; i++) {
      append(10);
      NODES.forEach(node -> spares.look(node, index, index));
    }
  }

  private void append(int bytes) {
    spares.appending(++index, bytes);
    answering.forEach(node -> spares.answered(node, index, 100L + answering.indexOf(node)));
  }

  /** Who is not sent the newest entry. */
  private List<NodeId> held() {
    List<NodeId> held = new ArrayList<>(NODES);
    held.removeIf(node -> spares.verdict(node, index) != Verdict.HOLD);
    return held;
  }
}
