package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.CharRange;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.StringLength;
import org.junit.jupiter.api.Test;

/** Preferred leaders stay in zone "a" while it is healthy, and return to it without flapping. */
final class LeaderZoneTest {
  private final Set<String> down = new HashSet<>();
  private NodeCondition absence = NodeCondition.FAILED;
  private final LeaderEligibility eligibility =
      new LeaderEligibility(node -> down.contains(node.hex()) ? absence : NodeCondition.FIT);
  private final MetadataState.Builder state = MetadataState.newBuilder();
  private long nowNanos;

  @Property(tries = 200)
  void leadersAreInTheZoneWherePossibleAndBalancedAndStable(
      @ForAll @CharRange(from = 'a', to = 'd') @StringLength(min = 1, max = 8) String zones,
      @ForAll @IntRange(min = 1, max = 16) int shards,
      @ForAll @IntRange(max = 255) int downMask) {
    form(zones, shards);
    IntStream.range(0, 8).filter(i -> (downMask >> i & 1) == 1).forEach(i -> down.add(id(i)));
    advance(15);
    List<String> leaders = leaders();
    for (Shard shard : state.getShardsList()) {
      List<String> up = shard.getReplicasList().stream().filter(n -> !down.contains(n)).toList();
      List<String> inZone =
          up.stream().filter(n -> zones.charAt(Integer.parseInt(n)) == 'a').toList();
      if (!up.isEmpty()) {
        int load = Collections.frequency(leaders, shard.getPreferredLeader());
        assertThat(inZone.isEmpty() ? up : inZone)
            .contains(shard.getPreferredLeader())
            .allMatch(other -> Collections.frequency(leaders, other) >= load - 1);
      }
    }
    advance(1);
    assertThat(leaders()).isEqualTo(leaders);
  }

  @Test
  void repeatedFailuresDelayTheReturnUntilTheNodeIsStable() {
    form("abc", 4);
    for (int expected : List.of(3, 5, 11, 23, 47, 95, 159, 159)) {
      failZone();
      assertThat(secondsUntilReturn()).isEqualTo(expected);
    }
    advance(600);
    failZone();
    assertThat(secondsUntilReturn()).isEqualTo(3);
  }

  @Test
  void nodeThatKeepsCrashingBacksOffWithoutALeaderZone() {
    form("aaa", 3);
    for (int expected : List.of(3, 5, 11, 23)) {
      down.add(id(0));
      advance(expected == 3 ? 4 : 2);
      assertThat(leaders()).doesNotContain(id(0));
      assertThat(secondsUntilReturn()).isEqualTo(expected);
    }
    down.add(id(0));
    advance(2);
    down.clear();
    advance(1);
    assertThat(eligibility.passedOver())
        .containsExactly(
            "node n0 is passed over as a leader because it has failed repeatedly, and waits another"
                + " 47 s");
  }

  @Test
  void orderlyRestartsAndReconnectionsAreNoFailures() {
    form("aaa", 3);
    for (int i = 0; i < 5; i++) {
      down.add(id(0));
      absence = NodeCondition.LEAVING;
      advance(1);
      absence = NodeCondition.FAILED;
      advance(5);
      assertThat(secondsUntilReturn()).isEqualTo(3);

      down.add(id(0));
      advance(1);
      assertThat(secondsUntilReturn()).isZero();
      advance(5);
    }
  }

  @Test
  void briefRecoveriesMoveNoLeader() {
    form("abc", 4);
    failZone();
    List<String> fallback = leaders();
    for (int i = 0; i < 5; i++) {
      down.clear();
      advance(2);
      assertThat(leaders()).isEqualTo(fallback);
      down.add(id(0));
      advance(1);
    }
  }

  @Test
  void newMetadataLeaderContinuesTheFallback() {
    form("abc", 4);
    failZone();
    List<String> fallback = leaders();
    eligibility.clear();
    advance(1);
    assertThat(leaders()).isEqualTo(fallback);
    assertThat(secondsUntilReturn()).isEqualTo(3);
  }

  @Test
  void drainIsNotAFailure() {
    form("abc", 4);
    state.getNodesBuilder(0).setDraining(true);
    advance(2);
    state.getNodesBuilder(0).setDraining(false);
    assertThat(secondsUntilReturn()).isEqualTo(3);
  }

  @Test
  void nodesWithoutAZoneAreNotALeaderZone() {
    form("abc", 3);
    state.clearSettings().getNodesBuilder(0).clearZone();
    advance(1);
    assertThat(leaders()).containsExactlyInAnyOrder(id(0), id(1), id(2));
  }

  private static String id(int node) {
    return "%040d".formatted(node);
  }

  /** Creates one node for each letter of {@code zones}, and then sets the leader zone. */
  private void form(String zones, int shards) {
    state.clear();
    down.clear();
    eligibility.clear();
    for (int i = 0; i < zones.length(); i++) {
      state.addNodesBuilder().setId(id(i)).setName("n" + i).setZone(zones.substring(i, i + 1));
    }
    state.addAllShards(
        BootstrapPlan.plan(state.getNodesList(), shards, 3, new Random(1))
            .getCluster()
            .getShardsList());
    advance(1);
    state.addSettingsBuilder().setName(ClusterSettings.LEADER_ZONE.name()).setValue("a");
    advance(1);
  }

  private void advance(int seconds) {
    for (int i = 0; i < seconds; i++) {
      nowNanos += Duration.ofSeconds(1).toNanos();
      MetadataState seen = state.build();
      eligibility.observe(seen, nowNanos);
      Map<String, String> spread =
          PreferredLeaders.spread(
              seen.getShardsList(), eligibility.usable(seen), LeaderZone.of(seen));
      for (Shard.Builder shard : state.getShardsBuilderList()) {
        shard.setPreferredLeader(spread.getOrDefault(shard.getId(), ""));
      }
    }
  }

  private List<String> leaders() {
    return state.getShardsList().stream().map(Shard::getPreferredLeader).toList();
  }

  private void failZone() {
    assertThat(leaders()).containsOnly(id(0));
    down.add(id(0));
    advance(4);
    assertThat(leaders()).containsExactlyInAnyOrder(id(1), id(1), id(2), id(2));
  }

  private int secondsUntilReturn() {
    down.clear();
    advance(1); // the first healthy observation
    int seconds = 0;
    for (; seconds < 1000 && !leaders().contains(id(0)); seconds++) {
      advance(1);
    }
    return seconds;
  }
}
