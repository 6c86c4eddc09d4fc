package io.flotilla.node.consistency;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.node.consistency.DigestComparison.Outcome;
import io.flotilla.node.consistency.DigestComparison.VersionedDigest;
import io.flotilla.statemachine.ids.NodeId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * This logic decides whether a serving replica is stopped. A false stop loses a copy of the data
 * and could cause an outage; a missed one only delays detection.
 */
final class DigestComparisonTest {
  private static NodeId id(int number) {
    return new NodeId(String.format("%040x", number));
  }

  /**
   * Builds a comparison for voters 0, 1, 2 … from one letter each: a digest, or {@code -} for no
   * response.
   */
  private static DigestComparison of(String letters) {
    return of(letters, "1".repeat(letters.length()));
  }

  /** Same, with each voter's version. */
  private static DigestComparison of(String letters, String versions) {
    Set<NodeId> voters = new TreeSet<>();
    Map<NodeId, VersionedDigest> found = new HashMap<>();
    for (int i = 0; i < letters.length(); i++) {
      voters.add(id(i));
      if (letters.charAt(i) != '-') {
        found.put(
            id(i), new VersionedDigest(letters.substring(i, i + 1), versions.substring(i, i + 1)));
      }
    }
    return new DigestComparison(new Voters(voters, Set.of()), found);
  }

  private static String outvoted(DigestComparison findings) {
    return findings.outvoted().stream()
        .map(id -> Integer.toString(Integer.parseInt(id.hex(), 16)))
        .collect(Collectors.joining());
  }

  @ParameterizedTest
  @CsvSource({
    // found, outcome, outvoted
    "a,     AGREED,     ''",
    "aa,    AGREED,     ''",
    "aaa,   AGREED,     ''",
    "aa-,   INCOMPLETE, ''",
    "a--,   INCOMPLETE, ''",
    "---,   INCOMPLETE, ''",
    "-,     INCOMPLETE, ''",
    // One of two is not a majority, whichever is correct.
    "ab,    DISAGREED,  ''",
    "aab,   DISAGREED,  2",
    "baa,   DISAGREED,  0",
    "aba,   DISAGREED,  1",
    "abc,   DISAGREED,  ''",
    // Unresponsive replicas still count as voters: one against one decides nothing.
    "ab-,   DISAGREED,  ''",
    "-ab,   DISAGREED,  ''",
    "aabb,  DISAGREED,  ''",
    "aaab,  DISAGREED,  3",
    "aa-b,  DISAGREED,  ''",
    "aaabb, DISAGREED,  34",
    "aaabc, DISAGREED,  34",
    "aabbc, DISAGREED,  ''",
    "aa--b, DISAGREED,  ''",
    "aaa-b, DISAGREED,  4",
  })
  void onlyStrictMajorityOfAllVotersOutvotes(String found, Outcome outcome, String outvoted) {
    DigestComparison findings = of(found);
    assertThat(findings.outcome()).isEqualTo(outcome);
    assertThat(outvoted(findings)).isEqualTo(outvoted);
  }

  /**
   * A newer version may digest the same state differently, so a partial upgrade must not stop any
   * node.
   */
  @ParameterizedTest
  @CsvSource({
    "aab, 112, ''",
    "baa, 122, ''",
    "aab, 111, 2",
    "aab, 121, ''",
    "aaab, 1112, ''",
    "aaab, 2111, ''",
    "aaaab, 21111, 4",
  })
  void onlyDigestsFromSameVersionOutvote(String found, String versions, String outvoted) {
    DigestComparison findings = of(found, versions);
    assertThat(findings.outcome()).as("it still raises an alert").isEqualTo(Outcome.DISAGREED);
    assertThat(outvoted(findings)).isEqualTo(outvoted);
  }

  @Test
  void nonVoterNeitherCountsNorIsOutvoted() {
    DigestComparison three = of("aab");
    Set<NodeId> two = Set.of(id(1), id(2));
    assertThat(new DigestComparison(new Voters(two, Set.of()), three.byNode()).outvoted())
        .isEmpty();
    DigestComparison without =
        new DigestComparison(new Voters(Set.of(id(0), id(1)), Set.of()), three.byNode());
    assertThat(without.outcome()).isEqualTo(Outcome.AGREED);
    assertThat(without.isOutvoted(id(2))).isFalse();
  }

  @Test
  void noReplicaIsOutvotedDuringMembershipChange() {
    DigestComparison three = of("aab");
    Voters joint = new Voters(three.voters().current(), Set.of(id(0), id(1), id(7)));
    assertThat(new DigestComparison(joint, three.byNode()).outvoted()).isEmpty();
  }

  @Test
  void opposingMajorityIsReportedOnlyForOutvotedReplica() {
    assertThat(of("aab").opposingMajority(id(2))).containsExactly(id(0), id(1));
    assertThat(of("aab").opposingMajority(id(0))).isEmpty();
  }

  /** For any digests, the replicas that keep running form a majority that agrees. */
  @Property
  void majorityAlwaysKeepsRunning(@ForAll("findings") String found) {
    DigestComparison findings = of(found);
    Set<NodeId> outvoted = findings.outvoted();
    int voters = found.length();
    assertThat(2 * (voters - outvoted.size())).isGreaterThan(voters);
    for (NodeId each : outvoted) {
      assertThat(findings.opposingMajority(each)).doesNotContainAnyElementsOf(outvoted);
      assertThat(2 * findings.opposingMajority(each).size()).isGreaterThan(voters);
    }
    assertThat(outvoted.isEmpty() || findings.outcome() == Outcome.DISAGREED).isTrue();
  }

  /** Losing a response never stops a replica that would have kept running with that response. */
  @Property
  void missingResponseStopsNoReplica(@ForAll("findings") String found, @ForAll int at) {
    int silent = Math.floorMod(at, found.length());
    String less = found.substring(0, silent) + "-" + found.substring(silent + 1);
    assertThat(of(found).outvoted()).containsAll(of(less).outvoted());
  }

  @Provide
  Arbitrary<String> findings() {
    return Arbitraries.of(List.of('a', 'b', 'c', '-'))
        .list()
        .ofMinSize(1)
        .ofMaxSize(7)
        .map(letters -> letters.stream().map(String::valueOf).collect(Collectors.joining()));
  }
}
