package io.flotilla.statemachine.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.StreamProducers;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests what transcripts cannot about released entries, CLAIM and idempotent XADD. */
class Redis8StreamStateTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  private static final List<String> SETUP =
      List.of(
          "XADD s 9000000000000-0 f 0",
          "XCFGSET s IDMP-MAXSIZE 7",
          "XADD s IDMP p a * f 1",
          "XADD s IDMP p a * f 1",
          "XADD s IDMP q b * f 2",
          "XGROUP CREATE s g 0",
          "XREADGROUP GROUP g c STREAMS s >",
          "XNACK s g FATAL IDS 1 9000000000000-2",
          "XNACK s g SILENT IDS 1 9000000000000-0");

  /** DUMP of Redis 8.8.0 after {@link #SETUP}. */
  private static final String REDIS_PAYLOAD =
      "1b01100000082f79cd90000000000000000000c327301130000000140003010001010181660200010220"
          + "0a4001000460094000800900022001020401ff03810000082f79cd900002810000082f79cd9000000000"
          + "03010167810000082f79cd90000203030000082f79cd9000000000000000000000000000000000000000"
          + "00082f79cd90000000000000000001e2a2dcb7a2010000010000082f79cd900000000000000000020000"
          + "000000000000817fffffffffffffff010163e2a2dcb7a2010000e2a2dcb7a2010000010000082f79cd90"
          + "000000000000000001020000082f79cd900000000000000000020000082f79cd90000000000000000000"
          + "406407020170010161810000082f79cd9000010171010162810000082f79cd90000202010e00c7cbb8a3"
          + "b9f731a9";

  /** DUMP of Redis 8.8.0 after {@code XADD k 1 a b}. */
  private static final String REDIS_PLAIN_PAYLOAD =
      "1b0110000000000000000100000000000000001d1d0000000a0001010001010181610200010201000100"
          + "018162020401ff010100010000000100406440640000000e003403bdc3ee727431";

  private final BareMachine machine = new BareMachine(TABLE);
  private final List<String> served = new ArrayList<>();

  private String run(String line) {
    String reply = Notation.inline(machine.execute(Notation.arguments(line)));
    machine.machine().effects().release();
    return reply;
  }

  private byte[] dump(String key) {
    return ((Reply.Bulk) machine.execute(Notation.arguments("DUMP " + key))).bytes();
  }

  private void restore(String key, byte[] payload) {
    byte[][] argv = {Ascii.bytes("RESTORE"), Ascii.bytes(key), Ascii.bytes("0"), payload};
    assertThat(machine.execute(argv)).isEqualTo(Reply.OK);
  }

  private void assertHasStateOfSetup(String key) {
    assertThat(run("XINFO STREAM " + key + " FULL"))
        .contains(
            "\"idmp-maxsize\": 7, \"pids-tracked\": 2, \"iids-tracked\": 2",
            "\"iids-added\": 2, \"iids-duplicates\": 1",
            "\"pel-count\": 3, \"nacked-count\": 2",
            "[\"9000000000000-2\", \"\", 0, 9223372036854775807]");
    assertThat(run("XADD " + key + " IDMP q b * f 3")).isEqualTo("\"9000000000000-2\"");
    assertThat(run("XREADGROUP GROUP g d CLAIM 1000 STREAMS " + key + " >"))
        .containsSubsequence("9000000000000-2", "9000000000000-0")
        .doesNotContain("9000000000000-1");
  }

  @Test
  void stateSurvivesSnapshotCopyAndDump() {
    SETUP.forEach(this::run);
    long bytes = machine.machine().bytes();
    machine.restoreFromSnapshot();
    assertThat(machine.machine().bytes()).isEqualTo(bytes);
    run("COPY s {s}copy");
    restore("restored", dump("s"));

    List.of("s", "{s}copy", "restored").forEach(this::assertHasStateOfSetup);
  }

  @Test
  void restoresPayloadOfRedis() {
    restore("s", HexFormat.of().parseHex(REDIS_PAYLOAD));

    assertHasStateOfSetup("s");
  }

  @Test
  void streamWithoutNewStateKeepsTheFormatOfRedis7() {
    restore("s", HexFormat.of().parseHex(REDIS_PLAIN_PAYLOAD));
    run("XGROUP CREATE s g 0");
    run("XREADGROUP GROUP g c CLAIM 0 STREAMS s >");
    assertThat(dump("s")).startsWith(19);

    run("XNACK s g FAIL IDS 1 1-0");
    assertThat(dump("s")).startsWith(27);

    run("XACK s g 1-0");
    assertThat(dump("s")).startsWith(19);
  }

  @Test
  void messagesExpireAndLaterWritesFreeTheirMemory() {
    String first = run("XADD s IDMP p a * f 1");
    for (int i = 0; i < 10; i++) {
      run("XADD s IDMP p" + i + " a * f 1");
    }
    machine.advance(99_999);
    assertThat(run("XADD s IDMP p a * f 1")).isEqualTo(first);
    long bytes = machine.machine().bytes();

    machine.advance(1);

    assertThat(run("XINFO STREAM s")).contains("\"pids-tracked\": 0, \"iids-tracked\": 0");
    assertThat(run("XADD s IDMP p a * f 1")).isNotEqualTo(first);
    assertThat(machine.machine().bytes()).isLessThan(bytes - 10 * StreamProducers.OVERHEAD_BYTES);
  }

  @Test
  void settingsGiveTheLimitsOfNewStreams() {
    machine.settings(java.util.Map.of("stream-idmp-duration", "5", "stream-idmp-maxsize", "6"));
    machine.reset();
    run("XADD s IDMPAUTO p * f 1");

    assertThat(run("XINFO STREAM s")).contains("\"idmp-duration\": 5, \"idmp-maxsize\": 6");
  }

  /** Leaves entry 1-0 pending, and records the replies of the readers that block later. */
  private long deliverOneEntry() {
    machine
        .machine()
        .effects()
        .setListener(effect -> served.add(Notation.inline(((Effect.Served) effect).reply())));
    run("XADD s 1-0 f 1");
    run("XGROUP CREATE s g 0");
    run("XREADGROUP GROUP g c STREAMS s >");
    return machine.machine().replicatedTimeMillis();
  }

  /** Does what the leader does periodically. */
  private void sweepAt(long millis) {
    machine.clock(millis);
    machine.control(now -> new LogEntry.Sweep(now, machine.machine().dueForRetry(now, 10)));
    machine.machine().effects().release();
  }

  @Test
  void blockedReadersClaimInTurnAsTheEntryBecomesIdle() {
    long start = deliverOneEntry();
    assertThat(run("XREADGROUP GROUP g d BLOCK 0 CLAIM 500 STREAMS s >")).isEqualTo("waits");
    assertThat(run("XREADGROUP GROUP g e BLOCK 0 CLAIM 500 STREAMS s >")).isEqualTo("waits");
    assertThat(machine.machine().dueForRetry(start + 499, 10)).isEmpty();

    sweepAt(start + 500);
    assertThat(served).containsExactly("{(\"s\", [[\"1-0\", [\"f\", \"1\"], 500, 1]])}");
    assertThat(machine.machine().dueForRetry(start + 999, 10)).isEmpty();

    sweepAt(start + 1100);
    assertThat(served).hasSize(2).last().asString().endsWith("600, 2]])}");
    assertThat(machine.machine().dueForRetry(Long.MAX_VALUE - 1, 10)).isEmpty();
  }

  @Test
  void releaseAndBackdatedClaimWakeBlockedReaders() {
    deliverOneEntry();
    run("XREADGROUP GROUP g d BLOCK 0 CLAIM 500 STREAMS s >");
    run("XREADGROUP GROUP g e BLOCK 0 CLAIM 500 STREAMS s >");

    run("XNACK s g FAIL IDS 1 1-0");
    assertThat(served).hasSize(1);

    run("XCLAIM s g c 0 1-0 IDLE 500");
    assertThat(served).hasSize(2);
  }

  @Test
  void readersWithAndWithoutClaimDoNotShareReplies() {
    deliverOneEntry();
    run("XGROUP CREATE s h $");
    run("XREADGROUP GROUP h c BLOCK 0 STREAMS s >");
    run("XREADGROUP GROUP g d BLOCK 0 CLAIM 500 STREAMS s >");

    run("XADD s 2-0 f 2");

    assertThat(served)
        .containsExactly(
            "{(\"s\", [[\"2-0\", [\"f\", \"2\"]]])}",
            "{(\"s\", [[\"2-0\", [\"f\", \"2\"], 0, 0]])}");
  }

  @Test
  void previousFeatureLevelAnswersAsRedis72() {
    BareMachine old = new BareMachine(TABLE, FeatureLevel.REDIS_8 - 1);
    old.execute(Notation.arguments("XGROUP CREATE s g 0 MKSTREAM ENTRIESREAD 5"));

    for (String line :
        List.of(
            "XADD s IDMP p a * f 1",
            "XADD s ACKED * f 1",
            "XTRIM s MAXLEN 0 DELREF",
            "XREAD STREAMS s +",
            "XREADGROUP GROUP g c CLAIM 0 STREAMS s >",
            "XNACK s g FAIL IDS 1 1-0",
            "XCFGSET s IDMP-MAXSIZE 1",
            "XDELEX s IDS 1 1-0")) {
      assertThat(old.execute(Notation.arguments(line))).as(line).isInstanceOf(Reply.Error.class);
    }
    assertThat(Notation.inline(old.execute(Notation.arguments("XINFO STREAM s FULL"))))
        .contains("\"entries-read\": 5")
        .doesNotContain("idmp", "nacked");
  }
}
