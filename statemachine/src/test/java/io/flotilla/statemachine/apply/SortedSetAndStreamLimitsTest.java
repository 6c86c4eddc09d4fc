package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.BudgetedShard.tokens;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** These commands can store, return or compute far more than their arguments suggest. */
@Tag("slow")
final class SortedSetAndStreamLimitsTest {
  private static final int SIZE = 2000;
  private static final long PLENTY = 1L << 40;
  private static final EntryBudget SMALL_REPLIES = new EntryBudget(PLENTY, PLENTY, 30_000, PLENTY);
  private static final EntryBudget SMALL_GROWTH = new EntryBudget(30_000, 30_000, PLENTY, PLENTY);
  private static final String LARGE = "x".repeat(40_000);
  private static final String ALL_IDS = tokens(SIZE, i -> i + 1 + "-0");
  private static final String EVERYWHERE = "FROMLONLAT 0 0 BYRADIUS 9000 km";

  private static final byte[] LEVEL_2 = filled(2);
  private static final byte[] LEVEL_3 = filled(3);

  /**
   * Sorted sets z, geo and big (a small and a large member); a stream s, all pending in the group
   * read and none in the group fresh; a stream wide with one large entry and many groups and
   * consumers.
   */
  private static byte[] filled(int level) {
    BudgetedShard shard = BudgetedShard.atLevel(level);
    shard.run("ZADD z " + tokens(SIZE, i -> "0 m" + i));
    shard.run("GEOADD geo " + tokens(SIZE, i -> i / 100.0 + " 1 m" + i));
    shard.run("ZADD big 0 small 1 " + LARGE);
    shard.run("XADD wide 1 f " + LARGE);
    for (int i = 0; i < SIZE; i++) {
      shard.run("XADD s " + (i + 1) + " f v");
      shard.run("XGROUP CREATE wide g" + i + " 0");
    }
    shard.run("XGROUP CREATE s fresh 0");
    shard.run("XGROUP CREATE s read 0");
    shard.run("XREADGROUP GROUP read c STREAMS s >");
    shard.run("XGROUP CREATE s spread 0");
    for (int i = 0; i < SIZE; i++) {
      shard.run("XREADGROUP GROUP spread c" + i + " COUNT 1 STREAMS s >");
    }
    return shard.snapshot();
  }

  static Stream<String> largeReplies() {
    return Stream.of(
        "ZRANGE z 0 -1",
        "ZRANGE big 0 1",
        "ZREVRANGE z 0 -1 WITHSCORES",
        "ZRANGEBYSCORE z -inf +inf",
        "ZREVRANGEBYSCORE z +inf -inf",
        "ZRANGEBYLEX z - +",
        "ZREVRANGEBYLEX z + -",
        "ZPOPMIN z 1000",
        "ZPOPMAX big 2",
        "ZMPOP 1 z MIN COUNT 1000",
        "BZMPOP 0 1 z MAX COUNT 1000",
        "ZRANDMEMBER big -20",
        "ZRANDMEMBER z -1000",
        "ZRANDMEMBER z 1000",
        "ZRANDMEMBER z 5000",
        "ZSCAN z 0 COUNT 5000",
        "ZUNION 2 z geo",
        "ZINTER 2 z geo",
        "ZDIFF 2 z big",
        "GEOSEARCH geo " + EVERYWHERE,
        "GEORADIUS geo 0 0 9000 km COUNT 150 WITHCOORD",
        "GEORADIUSBYMEMBER_RO geo m1 9000 km",
        "GEOPOS geo " + tokens(500, i -> "m1"),
        "XRANGE s - +",
        "XREVRANGE s + -",
        "XREAD COUNT 1 STREAMS " + tokens(500, i -> "s") + " " + tokens(500, i -> "0"),
        "XREADGROUP GROUP fresh new STREAMS s >",
        "XREADGROUP GROUP fresh new COUNT 80 STREAMS s s > >",
        "XREADGROUP GROUP fresh new COUNT 80 STREAMS s s > 0",
        "XREADGROUP GROUP read c STREAMS s 0",
        "XCLAIM s read new 0 " + tokens(500, i -> "1-0") + " LASTID 9999",
        "XAUTOCLAIM s read new 0 0 COUNT 1000",
        "XAUTOCLAIM s read new 0 0 COUNT 1000 JUSTID",
        "XPENDING s read - + 1000",
        "XPENDING s spread",
        "XINFO STREAM wide",
        "XINFO STREAM s FULL COUNT 1",
        "XINFO GROUPS wide",
        "XINFO CONSUMERS s spread");
  }

  static Stream<String> largeGrowth() {
    return Stream.of(
        "ZADD z 1 " + "x".repeat(20_000),
        "GEOADD geo 1 1 " + "x".repeat(20_000),
        "ZUNIONSTORE big 1 z",
        "ZINTERSTORE big 2 z geo",
        "ZDIFFSTORE big 2 z none",
        "ZRANGESTORE big z 0 -1",
        "ZRANGESTORE z big 0 -1",
        "GEOSEARCHSTORE big geo " + EVERYWHERE,
        "GEORADIUS geo 0 0 9000 km STORE big",
        "GEORADIUSBYMEMBER geo m1 9000 km STOREDIST big",
        "XREADGROUP GROUP fresh new STREAMS s >",
        "XREADGROUP GROUP read " + LARGE + " STREAMS s >",
        "XCLAIM s fresh new 0 " + ALL_IDS + " FORCE JUSTID",
        "XAUTOCLAIM s read " + LARGE + " 0 0");
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("largeReplies")
  void replyOverLimitIsRejected(String line) {
    assertRejectedFromLevel3(SMALL_REPLIES, line, "replies and temporary results");
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("largeGrowth")
  void growthOverLimitIsRejected(String line) {
    assertRejectedFromLevel3(SMALL_GROWTH, line, "OOM command not allowed when used memory");
  }

  private static void assertRejectedFromLevel3(EntryBudget budget, String line, String error) {
    assertRejected(budget, line, error);
    assertThat(BudgetedShard.restoredFrom(LEVEL_2).run(budget, line)[0] instanceof Reply.Error)
        .as("%.60s at level 2", line)
        .isFalse();
  }

  private static void assertRejected(EntryBudget budget, String line, String error) {
    BudgetedShard untouched = BudgetedShard.restoredFrom(LEVEL_3);
    untouched.run("EXISTS none");
    for (boolean repliesNeeded : new boolean[] {true, false}) {
      BudgetedShard shard = BudgetedShard.restoredFrom(LEVEL_3);
      shard.machine.repliesNeeded(repliesNeeded);

      Reply reply = shard.run(budget, line)[0];

      assertThat(reply instanceof Reply.Error rejected ? rejected.text() : "no error")
          .as("%.60s", line)
          .contains(error);
      assertThat(shard.events).isEmpty();
      assertThat(shard.snapshot()).isEqualTo(untouched.snapshot());
    }
  }

  @Test
  void keyRepeatedOverStepLimitIsRejected() {
    String keys = " 100000 " + tokens(100_000, i -> "z");
    for (String command : List.of("ZUNION", "ZINTER", "ZINTERCARD", "ZUNIONSTORE big")) {
      assertRejected(EntryBudget.UNLIMITED, command + keys, "command-max-steps");
    }
  }

  @Test
  void singleMemberIsNeverRejected() {
    for (String line : List.of("ZRANGE big 1 1", "BZPOPMAX big 0", "ZMPOP 1 big MAX")) {
      Reply reply = BudgetedShard.restoredFrom(LEVEL_3).run(SMALL_REPLIES, line)[0];

      assertThat(reply).as(line).isInstanceOf(Reply.Array.class);
    }
  }

  @Test
  void searchWithCountRetainsOnlyAboutCountMatches() {
    String search = "GEOSEARCH geo FROMLONLAT 10.001 1 BYRADIUS 9000 km COUNT 3";

    Reply reply = BudgetedShard.restoredFrom(LEVEL_3).run(SMALL_REPLIES, search)[0];

    assertThat(Notation.inline(reply)).containsSubsequence("m1000", "m1001", "m999");
  }

  static Stream<Arguments> steps() {
    return Stream.of(
        arguments("XPENDING s read 5 5 1", 0, 1000),
        arguments("XINFO GROUPS s", 0, 1000),
        arguments("XGROUP CREATECONSUMER s spread new", 0, 1000),
        arguments("XADD wide 2 f v", 0, 1000),
        arguments("XRANGE s - + COUNT 1", 0, 1000),
        arguments("ZRANGEBYSCORE z -inf +inf LIMIT 1900 1", 0, 1000),
        arguments("ZREMRANGEBYRANK z 5 5", 0, 1000),
        arguments("ZINTERCARD 2 z geo LIMIT 1", 0, 1000),
        arguments("GEOSEARCH geo FROMLONLAT 1 1 BYRADIUS 1 km", 0, 2000),
        arguments("XPENDING s read IDLE 5000 - + 1", SIZE, 100 * SIZE),
        arguments("XAUTOCLAIM s read c 5000 0 COUNT 1000", SIZE, 100 * SIZE),
        arguments("XGROUP DELCONSUMER s read c", SIZE, 100 * SIZE),
        arguments("XTRIM s MAXLEN 0", SIZE, 100 * SIZE),
        arguments("ZREMRANGEBYRANK z 1 -1", SIZE, 100 * SIZE),
        arguments("ZSCAN z 0 MATCH none COUNT 5000", SIZE, 100 * SIZE),
        arguments("ZINTERCARD 2 z geo", SIZE, 100 * SIZE),
        arguments("GEOSEARCH geo " + EVERYWHERE + " COUNT 1", SIZE, 100 * SIZE),
        arguments("ZDIFF 1002 z " + tokens(1000, i -> "k" + i) + " geo", SIZE, 200 * SIZE));
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("steps")
  void workIsChargedByElementsVisited(String line, int min, int max) {
    assertThat(takesMoreThan(line, min)).as("%.60s", line).isTrue();
    assertThat(takesMoreThan(line, max)).as("%.60s", line).isFalse();
  }

  private static boolean takesMoreThan(String line, int steps) {
    EntryBudget budget = new EntryBudget(PLENTY, PLENTY, PLENTY, steps);
    Reply[] replies = BudgetedShard.restoredFrom(LEVEL_3).run(budget, line, "EXISTS none");
    assertThat(replies[0]).isNotInstanceOf(Reply.Error.class);
    return replies[1] instanceof Reply.Deferred;
  }
}
