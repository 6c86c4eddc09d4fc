package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.coordinator.Coordinator.Outcome.Replied;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The members of a group get what they would get if they ran one after another. */
final class GroupMembersTest extends ClusterScenarios {
  private static final long MAX_STEPS = 1_000_000;
  private static final String ENDLESS =
      "EVAL \"redis.call('INCR', 'a') redis.call('INCR', 'b') while true do end\" 1 a";

  private Replied runGroup(BatchItem... items) {
    return runGroup(false, items);
  }

  private Replied runGroup(boolean isPipeline, BatchItem... items) {
    List<ShardId> watchShards =
        Stream.of(items)
            .flatMap(item -> Footprint.watchedBy(item).stream())
            .map(watched -> cluster.ownerOf(Ascii.text(watched.key())).id)
            .toList();
    CoordinatedRequest request =
        new CoordinatedRequest(
            CoordinatedRequest.Kind.GROUP,
            IntStream.range(0, items.length)
                .mapToObj(i ->
                    new CoordinatedRequest.Item(
                        Scope.plain(0, true), items[i], isPipeline && i > 0))
                .toList(),
            watchShards,
            (database, eventClass, event, key) -> {});
    SimulatedClient client =
        new SimulatedClient(cluster)
            .start(it -> it.outcome = Coordinator.run(SimulatedShard.TABLE, it, request));
    cluster.deliverAll();
    return (Replied) requireNonNull(client.outcome);
  }

  private static List<String> outcomes(Replied group) {
    return IntStream.range(0, group.replies().size())
        .mapToObj(i ->
            group.alone().get(i)
                ? "alone"
                : group.postponed().get(i) ? "later" : shown(group.replies().get(i)))
        .toList();
  }

  private void limitSteps() {
    Map<String, String> settings = Map.of("command-max-steps", Long.toString(MAX_STEPS));
    cluster.members.forEach(shard -> shard.apply(new LogEntry.Settle(0, 1, settings)));
  }

  private static BatchItem watching(SimulatedShard owner, String key, String... lines) {
    long token = Long.parseLong(shown(owner.read("WATCH " + key)));
    return new BatchItem.Transaction(
        List.of(new BatchItem.Watched(Ascii.bytes(key), token)),
        Stream.of(lines).map(Notation::arguments).toList());
  }

  private BatchItem watching(String key, String... lines) {
    return watching(cluster.ownerOf(key), key, lines);
  }

  @Test
  void runawayScriptFailsAloneAndWithoutEffect() {
    limitSteps();
    BatchItem write = transaction("INCR a", "INCR b");
    List<String> outcomes = outcomes(runGroup(write, single(ENDLESS), write));

    assertThat(outcomes.get(1)).startsWith("-ERR").contains("command-max-steps");
    assertThat(List.of(outcomes.get(0), outcomes.get(2))).containsExactly("1 1", "2 2");
    assertThat(cluster.sent).filteredOn(TransactionStep.Kind.DECIDE::equals).hasSize(1);
  }

  @Test
  void memberThatNeedsOtherLimitsRunsAloneBeforeTheRestOfItsPipeline() {
    BatchItem write = single("MSET a 1 b 1");
    BatchItem large = single("EVAL \"return string.rep('x', 2e6)\" 1 a");

    assertThat(outcomes(runGroup(write, large, write))).containsExactly("OK", "alone", "OK");
    assertThat(outcomes(runGroup(true, write, large, write)))
        .containsExactly("OK", "alone", "later");
  }

  @Test
  void longPipelineCommitsTheMembersThatFitItsBudget() {
    limitSteps();
    BatchItem[] scripts =
        Stream.generate(() ->
                single("EVAL \"for i = 1, 100000 do end return redis.call('INCR', 'a')\" 2 a b"))
            .limit(60)
            .toArray(BatchItem[]::new);
    Replied group = runGroup(true, scripts);

    int ran = group.postponed().nextSetBit(0);
    assertThat(ran).isBetween(2, 10);
    assertThat(group.postponed().cardinality()).isEqualTo(60 - ran);
    assertThat(run("GET a")).isEqualTo(Integer.toString(ran));
  }

  @Test
  void stepLimitAppliesToEachMember() {
    limitSteps();
    BatchItem small =
        single("EVAL \"for i = 1, 100000 do end return redis.call('INCR', 'a')\" 2 a b");
    long stepsPerLoop = runGroup(small, small).steps().getFirst() / 100_000;
    BatchItem nearLimit =
        single(
            "EVAL \"for i = 1, %d do end return redis.call('INCR', 'a')\" 2 a b"
                .formatted(MAX_STEPS * 95 / 100 / stepsPerLoop));

    assertThat(runGroup(small, nearLimit).replies())
        .containsExactly(Reply.integer(3), Reply.integer(4))
        .doesNotContain(Meter.tooMuchWork(MAX_STEPS));
  }

  @Test
  void eachMemberIsChargedForItsOwnWork() {
    cluster.ownerOf("b").run("SETBIT b 80000000 1");
    List<Long> steps =
        runGroup(single("MSET a 1 c 1"), transaction("INCR a", "BITCOUNT b"), single("DEL a c"))
            .steps();

    assertThat(steps.get(1)).isGreaterThan(100 * Math.max(steps.get(0), steps.get(2)));
  }

  @Test
  void eachMemberHasItsOwnWatch() {
    BatchItem changed = watching("{b}1", "INCR a");
    cluster.ownerOf("b").run("SET {b}1 x");
    BatchItem first = watching("{b}2", "INCR a", "INCR {b}2");
    BatchItem second = watching("{b}2", "INCR a", "INCR {b}2");
    BatchItem other = watching("c", "INCR a");

    assertThat(outcomes(runGroup(changed, first, second, other)))
        .containsExactly("nil", "1 1", "later", "2");
    assertThat(outcomes(runGroup(second, other))).containsExactly("nil", "3");
  }

  @Test
  void watchedKeyThatExpiresByTheTimeOfTheGroupFailsItsMember() {
    cluster.ownerOf("b").run("SET b 1 PX 100");
    BatchItem item = watching("b", "INCR a");
    cluster.ownerOf("a").nowMillis += 200;

    assertThat(outcomes(runGroup(item, single("INCR a")))).containsExactly("nil", "1");
  }

  @Test
  void blockingPopsShareTheirRounds() {
    cluster.ownerOf("c").run("RPUSH c" + " x".repeat(30_000));
    BatchItem[] pops =
        Stream.of("BRPOP a b c 1", "BLMOVE c d LEFT RIGHT 1")
            .flatMap(line -> Stream.generate(() -> single(line)).limit(20))
            .toArray(BatchItem[]::new);

    assertThat(outcomes(runGroup(pops))).containsOnly("c x", "x");
    assertThat(cluster.sent).hasSizeLessThan(12);
  }

  @ParameterizedTest
  @CsvSource({
    "BLPOP b 0, RPUSH b x, RPUSH b y, false",
    "BLPOP b 0, RPUSH b x, LPOP b, true",
    "BZPOPMIN b 0, ZADD b 0 x, ZADD b 1 y, false",
    "BZPOPMIN b 0, ZADD b 0 x, ZADD b 0 x, true",
    "BZPOPMIN b 0, ZADD b 0 x, ZADD b CH 1 x, true",
    "XREAD BLOCK 0 STREAMS b 0, XADD b * f 1, XADD b MAXLEN ~ 100 * f 2, false",
    "XREAD BLOCK 0 STREAMS b 0, XADD b * f 1, XADD b MAXLEN 1 * f 2, true",
    "XREAD BLOCK 0 STREAMS b 0, XADD b 1 f 1, XADD b MINID 2 2 f 2, true",
    "XREAD BLOCK 0 STREAMS b 0, XADD b * f 1, XTRIM b MAXLEN 0, true"
  })
  void memberTakesNothingFromABlockedClient(
      String blocked, String first, String second, boolean isPostponed) {
    cluster.ownerOf("b").run(blocked);
    Replied group = runGroup(transaction(first, "INCR a"), single(second), single("INCR a"));

    assertThat(group.postponed().get(1)).isEqualTo(isPostponed);
    assertThat(outcomes(group).getLast()).isEqualTo("2");
  }

  /** The members that run, in their order, must match one shard that runs them one by one. */
  @Test
  void randomGroupsEqualTheirMembersOneAfterAnother() {
    Random random = new Random(TestSeed.get());
    SimulatedShard reference = SimulatedShard.standalone();
    List<Member> members = new ArrayList<>();
    for (int round = 0; round < TestScale.of(300); round++) {
      if (random.nextInt(3) == 0) {
        String blocked = "BZPOPMIN " + anyKey(random, "z") + " 0";
        reference.run(blocked);
        cluster.ownerOf(blocked.split(" ", -1)[1]).run(blocked);
      }
      while (members.size() < 8) {
        members.add(anyMember(random, reference));
      }
      Replied group = runGroup(members.stream().map(Member::item).toArray(BatchItem[]::new));
      List<Member> postponed = new ArrayList<>();
      for (int i = 0; i < members.size(); i++) {
        if (group.postponed().get(i)) {
          postponed.add(members.get(i));
        } else {
          assertThat(shown(group.replies().get(i)))
              .as("round %d, member %d", round, i)
              .isEqualTo(shown(reference.run(0, members.get(i).ofReference)));
        }
      }
      assertThat(postponed).hasSizeLessThan(members.size());
      members = postponed;
    }
    for (String key : List.of("{a}z", "{b}z", "{c}z")) {
      assertThat(run("ZRANGE " + key + " 0 -1"))
          .isEqualTo(shown(reference.read("ZRANGE " + key + " 0 -1")));
    }
  }

  private record Member(BatchItem item, BatchItem ofReference) {}

  private Member anyMember(Random random, SimulatedShard reference) {
    String[] lines = {anyCommand(random), anyCommand(random)};
    if (random.nextInt(3) > 0) {
      return new Member(transaction(lines), transaction(lines));
    }
    String key = anyKey(random, "n");
    return new Member(watching(key, lines), watching(reference, key, lines));
  }

  private static String anyCommand(Random random) {
    return switch (random.nextInt(7)) {
      case 0 -> "INCR " + anyKey(random, "n");
      case 1 -> "SETNX " + anyKey(random, "n") + " 5";
      case 2 -> "ZADD " + anyKey(random, "z") + " 0 signal";
      case 3 -> "ZPOPMIN " + anyKey(random, "z");
      case 4 -> "RPUSH " + anyKey(random, "l") + " " + random.nextInt(100);
      case 5 -> "BRPOP " + anyKey(random, "l") + " " + anyKey(random, "l") + " 1";
      default -> "BLMOVE " + anyKey(random, "l") + " " + anyKey(random, "l") + " LEFT RIGHT 1";
    };
  }

  private static String anyKey(Random random, String name) {
    return "{" + "abc".charAt(random.nextInt(3)) + "}" + name;
  }
}
