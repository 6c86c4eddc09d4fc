package io.flotilla.chaos.witness;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.CodedOutputStream;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.log.OpenSender;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

/**
 * Tests that the log checker parses the documented format and that each violation can be triggered.
 */
final class CommittedLogCheckerTest {
  private static LogRecords.Item item(String command) {
    return LogRecords.Item.of(List.of(command.split(" ", -1)));
  }

  private static LogRecords.Entry entry(long index, String... commands) {
    return at(index, index, commands);
  }

  private static LogRecords.Entry at(long timestampMillis, long index, String... commands) {
    return new LogRecords.Entry(
        1,
        index,
        timestampMillis,
        Arrays.stream(commands).map(CommittedLogCheckerTest::item).toList());
  }

  private static LogRecords.Entry transaction(
      long index, Map<String, Long> watched, String... commands) {
    return new LogRecords.Entry(
        1, index, index, List.of(new LogRecords.Item(split(commands), true, watched)));
  }

  private static List<List<String>> split(String... commands) {
    return Arrays.stream(commands).map(c -> List.of(c.split(" ", -1))).toList();
  }

  private static RecordedRequest ok(
      long invoked, long completed, String reply, String... commands) {
    return new RecordedRequest(
        split(commands), commands.length > 1, reply, false, false, invoked, completed);
  }

  private static RecordedRequest failed(String command) {
    return new RecordedRequest(split(command), false, null, true, false, 40, 50);
  }

  private static RecordedRequest unknown(String command) {
    return new RecordedRequest(split(command), false, null, false, false, 60, Long.MAX_VALUE);
  }

  private static List<String> check(List<LogRecords.Entry> log, RecordedRequest... requests) {
    return new CommittedLogChecker(Map.of("g", log)).check(List.of(requests));
  }

  private static void assertViolation(
      String message, List<LogRecords.Entry> log, RecordedRequest... requests) {
    assertThat(check(log, requests)).singleElement().asString().contains(message);
  }

  @Test
  void writeLoggedBeforeTheShardHasSlotsDoesNotRun() {
    LogRecords.Entry assignment =
        new LogRecords.Entry(
            1,
            5,
            5,
            List.of(),
            MoveStep.getDefaultInstance(),
            OpenSender.getDefaultInstance(),
            0,
            true,
            LogRecords.Order.NONE);
    String write = "INCRBY n 2";
    RecordedRequest request = ok(0, 10, ":2", write);

    assertThat(check(List.of(entry(4, write), assignment, entry(6, write)), request)).isEmpty();
    assertViolation("in the log 0 times", List.of(entry(4, write), assignment), request);
    assertViolation("in the log 2 times", List.of(assignment, entry(6, write, write)), request);
  }

  @Test
  void writesLoggedOnceInOrderPass() {
    assertThat(
            check(
                List.of(entry(4, "RPUSH x 1", "INCRBY n 2"), entry(5, "RPUSH x 2")),
                ok(0, 10, ":1", "RPUSH x 1"),
                ok(0, 10, ":2", "INCRBY n 2"),
                ok(20, 30, ":2", "RPUSH x 2"),
                ok(25, 28, "nil", "GET none"),
                ok(25, 28, "[\"1]", "LRANGE x 0 -1"),
                ok(31, 32, "[\"1 \"2]", "LRANGE x 0 -1"),
                failed("RPUSH x 3"),
                unknown("RPUSH x 4")))
        .isEmpty();
  }

  @Test
  void missingDuplicateFailedUnsentAndReorderedWritesAreReported() {
    assertViolation("in the log 0 times", List.of(entry(4)), ok(0, 10, ":1", "RPUSH x 1"));
    assertViolation(
        "in the log 2 times", List.of(entry(4, "RPUSH x 1", "RPUSH x 1")), unknown("RPUSH x 1"));
    assertViolation(
        "failed write is in the log", List.of(entry(4, "RPUSH x 1")), failed("RPUSH x 1"));
    assertViolation("no client sent it", List.of(entry(4, "RPUSH x 1")));
    assertViolation(
        "in reverse order",
        List.of(entry(4, "SADD x 2"), entry(5, "SADD x 1")),
        ok(0, 10, ":1", "SADD x 1"),
        ok(20, 30, ":1", "SADD x 2"));
    assertThat(check(List.of(entry(4), entry(6))))
        .singleElement()
        .asString()
        .contains("is missing entries");
  }

  @Test
  void replyThatDiffersFromModelIsReported() {
    List<LogRecords.Entry> log = List.of(entry(4, "RPUSH x 1"), entry(5, "RPUSH x 2"));
    assertViolation(
        "the log yields :2", log, ok(0, 10, ":1", "RPUSH x 1"), ok(20, 30, ":1", "RPUSH x 2"));
    // Two increments by the same amount have the same text; their replies distinguish them.
    List<LogRecords.Entry> counter = List.of(entry(4, "INCRBY n 1"), entry(5, "INCRBY n 1"));
    assertThat(check(counter, ok(0, 10, ":1", "INCRBY n 1"), ok(20, 30, ":2", "INCRBY n 1")))
        .isEmpty();
    assertViolation(
        "yields that reply 1 times",
        counter,
        ok(0, 10, ":2", "INCRBY n 1"),
        ok(20, 30, ":2", "INCRBY n 1"));
    assertViolation(
        "expected at most 2 times",
        List.of(entry(4, "INCRBY n 1", "INCRBY n 1", "INCRBY n 1")),
        ok(0, 10, ":1", "INCRBY n 1"),
        ok(20, 30, ":2", "INCRBY n 1"));
  }

  @Test
  void staleAndFutureReadsAreReported() {
    List<LogRecords.Entry> log = List.of(entry(4, "SET k a", "SET other b"), entry(5, "SET k c"));
    RecordedRequest a = ok(0, 10, "OK", "SET k a");
    RecordedRequest c = ok(20, 30, "OK", "SET k c");
    RecordedRequest other = ok(0, 10, "OK", "SET other b");
    assertThat(check(log, a, c, other, ok(25, 40, "\"a", "GET k"))).isEmpty();
    assertViolation("no log position", log, a, c, other, ok(31, 40, "\"a", "GET k"));
    assertViolation("no log position", log, a, c, other, ok(11, 19, "\"c", "GET k"));
    // Another client's read has already observed the new value.
    assertViolation(
        "no log position",
        log,
        a,
        c,
        other,
        ok(21, 22, "\"c", "GET k"),
        ok(23, 24, "\"a", "GET k"));
    assertViolation("no log position", log, a, c, other, ok(50, 60, "\"x", "GET nowhere"));
    assertViolation("no log position", log, a, c, other, ok(50, 60, "[\"c nil]", "MGET k other"));
  }

  @Test
  void keysExpireByLogTimestamps() {
    List<LogRecords.Entry> log =
        List.of(
            at(100, 4, "SET k v PX 50"), at(149, 5, "SET x 1"), at(150, 6), at(90, 7, "SET x 2"));
    RecordedRequest set = ok(0, 10, "OK", "SET k v PX 50");
    RecordedRequest first = ok(20, 30, "OK", "SET x 1");
    RecordedRequest second = ok(50, 60, "OK", "SET x 2");
    assertThat(check(log, set, first, second, ok(35, 36, "\"v", "GET k"))).isEmpty();
    assertThat(check(log, set, first, second, ok(35, 36, "nil", "GET k"))).isEmpty();
    assertViolation("no log position", log, set, first, second, ok(12, 13, "nil", "GET k"));
    assertViolation("no log position", log, set, first, second, ok(70, 71, "\"v", "GET k"));
  }

  @Test
  void transactionCommitsIfWatchedKeysAreUnchanged() {
    List<LogRecords.Entry> log =
        List.of(
            entry(4, "SET k a"),
            transaction(5, Map.of("k", 4L), "SET k b"),
            transaction(6, Map.of("k", 4L), "SET k c"));
    RecordedRequest a = ok(0, 10, "OK", "SET k a");
    RecordedRequest b = exec(20, 30, "[OK]", "SET k b");
    assertThat(check(log, a, b, exec(20, 30, "nil", "SET k c"))).isEmpty();
    assertViolation("the log yields nil", log, a, b, exec(20, 30, "[OK]", "SET k c"));
    assertViolation(
        "the log yields [OK]",
        log,
        a,
        exec(20, 30, "nil", "SET k b"),
        exec(20, 30, "nil", "SET k c"));
  }

  @Test
  void eachItemHasItsOwnVersionFromLevel4() {
    List<LogRecords.Entry> log =
        List.of(
            entry(2, "SET other 1"),
            new LogRecords.Entry(
                1,
                3,
                3,
                List.of(),
                MoveStep.getDefaultInstance(),
                OpenSender.getDefaultInstance(),
                4,
                false,
                LogRecords.Order.NONE),
            entry(4, "SET k a", "SET k b"),
            transaction(5, Map.of("k", 5L), "SET k c"),
            transaction(6, Map.of("k", 6L), "SET k d"));
    assertThat(
            check(
                log,
                ok(0, 10, "OK", "SET other 1"),
                ok(0, 10, "OK", "SET k a"),
                ok(0, 10, "OK", "SET k b"),
                exec(20, 30, "nil", "SET k c"),
                exec(20, 30, "[OK]", "SET k d")))
        .isEmpty();
  }

  private static RecordedRequest exec(long invoked, long completed, String reply, String command) {
    return new RecordedRequest(split(command), true, reply, false, false, invoked, completed);
  }

  @Test
  void randomPopsAreCountedAndLibraryRetriesAreAllowed() {
    List<LogRecords.Entry> log =
        List.of(entry(4, "SADD s 1", "SPOP s"), entry(5, "SADD t 1", "SADD t 1"));
    RecordedRequest add = ok(0, 10, ":1", "SADD s 1");
    RecordedRequest twice = new RecordedRequest(split("SADD t 1"), false, ":0", false, true, 0, 10);
    assertThat(check(log, add, twice, ok(0, 10, "\"1", "SPOP s"))).isEmpty();
    assertThat(check(log, add, twice, ok(0, 10, "\"1", "SPOP s"), ok(0, 10, "\"2", "SPOP s")))
        .isNotEmpty();
    assertViolation(
        "in the log 2 times", log, add, ok(0, 10, "\"1", "SPOP s"), ok(0, 10, ":1", "SADD t 1"));
  }

  @Test
  void segmentIsParsedUpToTornTail() throws IOException {
    ByteArrayOutputStream batch = new ByteArrayOutputStream();
    batch.write(new byte[] {6, 1, 0, 5, 99}); // recorded replies and microseconds
    batch.write(1);
    batch.write(new byte[28]);
    batch.write(new byte[] {7, 9, 3}); // number, timestamp, three items
    batch.write(new byte[] {3 << 1});
    block(batch, "RPUSH");
    block(batch, "x");
    block(batch, "1");
    batch.write(new byte[] {1 << 1 | 1, 1}); // a transaction of one command, one key watched
    block(batch, "w");
    batch.write(new byte[] {5, 2});
    block(batch, "INCR");
    block(batch, "n");
    batch.write(new byte[] {0, 0, 1, 2, 40, 6, 4, 0, 1 << 1 | 1, 1}); // the same, forwarded
    block(batch, "w");
    batch.write(new byte[] {5, 2});
    block(batch, "INCR");
    block(batch, "n");
    batch.write(2); // the watched key's database
    byte[] machine = field(1, batch.toByteArray());
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    body.write(new byte[] {1 << 3, 2, 2 << 3, 77});
    body.write(field(3, machine));
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    file.write("RaftLog1".getBytes(StandardCharsets.UTF_8));
    record(file, body.toByteArray());
    record(file, new byte[] {1 << 3, 2, 2 << 3, 78}); // a Ratis-internal entry
    file.write(new byte[] {100, 1, 2, 3}); // torn

    assertThat(LogRecords.read(file.toByteArray()))
        .containsExactly(
            new LogRecords.Entry(
                2,
                77,
                9,
                List.of(
                    item("RPUSH x 1"),
                    new LogRecords.Item(split("INCR n"), true, Map.of("w", -3L)),
                    new LogRecords.Item(
                        split("INCR n"),
                        true,
                        Map.of("w", -3L),
                        new LogRecords.Forwarded(40, 6, 4, 5, 2)))),
            new LogRecords.Entry(2, 78, 0, List.of()));
  }

  private static void block(ByteArrayOutputStream out, String text) throws IOException {
    out.write(text.length());
    out.write(text.getBytes(StandardCharsets.UTF_8));
  }

  private static byte[] field(int number, byte[] bytes) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    CodedOutputStream coded = CodedOutputStream.newInstance(out);
    coded.writeByteArray(number, bytes);
    coded.flush();
    return out.toByteArray();
  }

  /** The log checker also covers the script workloads. */
  @Test
  void scriptIsModeledAsCompareAndSet() {
    String eval = String.join(" ", CasScript.compareAndSet("r", 5, 6, false));
    List<LogRecords.Entry> log =
        List.of(
            entry(4, "FCALL flotillachaos 1 r 0 5"),
            new LogRecords.Entry(
                1,
                5,
                5,
                List.of(LogRecords.Item.of(List.of(CasScript.compareAndSet("r", 5, 6, false))))));
    RecordedRequest evaluated =
        new RecordedRequest(
            List.of(List.of(CasScript.compareAndSet("r", 5, 6, false))),
            false,
            ":1",
            false,
            false,
            20,
            30);
    assertThat(eval).startsWith("EVAL ").endsWith(" 1 r 5 6");
    RecordedRequest called = ok(0, 10, ":1", "FCALL flotillachaos 1 r 0 5");
    assertThat(check(log, called, evaluated, ok(40, 50, "\"6", "GET r"))).isEmpty();
    assertViolation(
        "read matches no log position", log, called, evaluated, ok(40, 50, "\"5", "GET r"));
    assertViolation(
        "the log yields :1", log, ok(0, 10, ":0", "FCALL flotillachaos 1 r 0 5"), evaluated);
  }

  /**
   * The model does not know which push serves a blocked BLPOP, but each push must still be in the
   * log once.
   */
  @Test
  void pushesToBlockedClientsMustBeLoggedOnce() {
    List<LogRecords.Entry> log =
        List.of(entry(4, "BLPOP q 0.100"), entry(5, "RPUSH q 1", "RPUSH q 2"), entry(6, "LPOP q"));
    RecordedRequest blocked = ok(0, 30, "[\"q \"1]", "BLPOP q 0.100");
    RecordedRequest first = ok(10, 20, ":1", "RPUSH q 1");
    RecordedRequest second = ok(10, 20, ":1", "RPUSH q 2");
    RecordedRequest popped = ok(40, 50, "\"2", "LPOP q");
    assertThat(check(log, blocked, first, second, popped)).isEmpty();
    assertViolation("no client sent it", log, blocked, first, popped);
  }

  private static void record(ByteArrayOutputStream file, byte[] body) throws IOException {
    byte[] withLength = new byte[CodedOutputStream.computeByteArraySizeNoTag(body)];
    CodedOutputStream.newInstance(withLength).writeByteArrayNoTag(body);
    CRC32C crc = new CRC32C();
    crc.update(withLength);
    file.write(withLength);
    file.write(ByteBuffer.allocate(4).putInt((int) crc.getValue()).array());
  }
}
