package io.flotilla.statemachine.coordinator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.statemachine.apply.ScriptCounts;
import io.flotilla.statemachine.coordinator.LargeValueCopiesTest.Kind;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.ChunkQueue;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A script or transaction that exceeds a limit has no effect. See also {@link LimitSearchTest}. */
final class StoppedRequestsTest extends ClusterScenarios {
  private static final long PLENTY = 1L << 40;

  private static final String TOO_LARGE = "SETRANGE huge 500000000 x";

  private static final String FILL = "for i = 1, 20000 do c('SET', 'k' .. i, i, 'EX', 1000) end ";

  private final SimulatedShard shard = SimulatedShard.standalone();
  private long spilledBytes;
  private boolean losesSpill;

  StoppedRequestsTest() {
    shard.budget = new EntryBudget(PLENTY, 50 << 20, PLENTY, PLENTY);
    shard.leader.setChunkQueues(CountingQueue::new);
  }

  private final class CountingQueue implements ChunkQueue {
    private final ChunkQueue chunks = new ChunkQueue.InMemory();

    @Override
    public void add(byte[] chunk) {
      spilledBytes += chunk.length;
      chunks.add(chunk);
    }

    @Override
    public byte @Nullable [] poll() throws IOException {
      if (losesSpill) {
        throw new IOException("No space left on device");
      }
      return chunks.poll();
    }

    @Override
    public void close() {
      chunks.close();
    }
  }

  private static String script(String source) {
    return "EVAL \"local c = redis.call " + source + "\" 0";
  }

  private String multi(String... lines) {
    return shown(shard.run(0, transaction(lines)));
  }

  private void assertStopped(String... lines) {
    shard.events.clear();
    assertThat(multi(lines)).startsWith("-EXECABORT Transaction discarded because of: OOM");
    assertThat(shard.events).isEmpty();
  }

  @Test
  void aDeletionDoesNotFollowACopyThatFoundNoMemory() {
    shard.run(script("for i = 1, 1000 do c('SADD', 'today', 'member' .. i) end"));
    shard.budget = new EntryBudget(PLENTY, 1000, PLENTY, PLENTY);
    assertStopped("SUNIONSTORE total today", "DEL today");
    assertThat(
            shown(shard.run(script("pcall(c, 'SUNIONSTORE', 'total', 'today') c('DEL', 'today')"))))
        .startsWith("-OOM");
    assertThat(multi("SCARD today", "EXISTS total")).isEqualTo("1000 0");
  }

  @Test
  void aScriptThatRunsOutOfStepsLosesNothing() {
    shard.apply(new LogEntry.Settle(0, 1, Map.of("command-max-steps", "1000000")));
    shard.run("RPUSH events a b c");
    assertThat(shown(shard.run(script("c('DEL', 'events') while true do c('INCR', 'n') end"))))
        .contains("command-max-steps");
    assertThat(multi("LLEN events", "GET n")).isEqualTo("3 nil");
  }

  @Test
  void errorsThatRedisAlsoReturnsKeepTheWrites() {
    assertThat(multi("SET a x", "LPUSH a 1", "INCR n")).matches("OK -WRONGTYPE.* 1");
    assertThat(shown(shard.run(script("c('INCR', 'n') c('LPUSH', 'a', 1)")))).contains("WRONGTYPE");
    assertThat(shown(shard.run(script("c('INCR', 'n') error('no')")))).startsWith("-ERR");
    assertThat(multi("GET n")).isEqualTo("3");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"SRANDMEMBER s -2000000", "BF.RESERVE f 0.0001 1000000000", "OBJECT IDLETIME s"})
  void aFixedLimitAlsoStopsTheRequest(String command) {
    shard.run("SADD s 1");
    assertThat(multi("INCR n", command)).startsWith("-EXECABORT");
    String call = "c('" + command.replace(" ", "', '") + "')";
    assertThat(shown(shard.run(script("c('INCR', 'n') " + call)))).startsWith("-ERR");
    assertThat(multi("GET n")).isEqualTo("nil");
  }

  @Test
  void aScriptMayDoWithoutAReplyThatWasNotRecorded() {
    shard.run("SADD s 1");
    assertThat(
            shown(shard.run(script("pcall(c, 'OBJECT', 'IDLETIME', 's') return c('INCR', 'n')"))))
        .isEqualTo("1");
    assertThat(
            shown(
                shard.run(
                    script("c('INCR', 'n') pcall(c, 'OBJECT', 'IDLETIME', 's') error('mine')"))))
        .contains("mine");
    assertThat(multi("GET n")).isEqualTo("2");
  }

  @Test
  void aClusterClientsScriptIsUndoneAtALockedKey() {
    hold("MSET d 5 b 5");
    BatchItem item = single("EVAL \"redis.call('INCR', 'a') redis.pcall('GET', 'd')\" 1 a");
    assertThat(shown(cluster.ownerOf("a").batch(List.of(item))[0])).startsWith("-TRYAGAIN");
    cluster.deliverAll();
    assertThat(run("GET a")).isEqualTo("nil");
  }

  @ParameterizedTest(name = "with {0} bytes for the record")
  @ValueSource(longs = {PLENTY, 100_000})
  void flushesAndSwapsAreUndoneDuringASnapshot(long replyBytes) {
    shard.run(script(FILL + "c('SELECT', 3) c('XADD', 's', '1-1', 'f', 1) c('HSET', 'h', 'f', 1)"));
    String token = shown(shard.read("WATCH k7"));
    long bytes = shard.leader.bytes();
    shard.budget = new EntryBudget(PLENTY, 50 << 20, replyBytes, PLENTY);
    shard.beginCheck();
    shard.leader.step(50_000);
    assertStopped(
        "INCR k1",
        "DEL k2",
        "SET new 1",
        "SWAPDB 0 3",
        "XGROUP CREATE s g 0",
        "FLUSHALL",
        script(FILL),
        "SWAPDB 0 5",
        "FLUSHALL",
        "SET k3 x",
        TOO_LARGE);
    assertThat(spilledBytes > 0).isEqualTo(replyBytes != PLENTY);
    assertThat(shard.leader.bytes()).isEqualTo(bytes);
    assertThat(shown(shard.read("WATCH k7"))).isEqualTo(token);
    assertThat(
            multi(
                "DBSIZE",
                "MGET k1 k2 k3 new",
                "TTL k9",
                "INCR k19999",
                "SELECT 3",
                "XINFO GROUPS s",
                "DBSIZE"))
        .isEqualTo("20000 1 2 3 nil 1000 20000 OK  2");
    shard.endCheck();
    shard.rebuildFollower();
    shard.assertReplicasAgree();
    assertThat(shard.leader.due(shard.nowMillis + 1_000_000, 30_000)).hasSize(20_000);
  }

  @Test
  void anUndoneFlushLeavesTheScriptCacheAndTheArchiveAlone() {
    shard.apply(new LogEntry.Archived(0, 1, true, 0));
    String sha1 = shown(shard.run("SCRIPT LOAD \"return 7\""));
    ScriptCounts counts = shard.leader.scriptCounts();
    assertStopped("SCRIPT FLUSH", "SCRIPT LOAD \"return 8\"", "FLUSHALL", TOO_LARGE);
    assertThat(shard.leader.scriptCounts()).isEqualTo(counts);
    assertThat(shown(shard.run("EVALSHA " + sha1 + " 0"))).isEqualTo("7");
    assertThat(shard.leader.archiveState().getFlushesList()).isEmpty();
  }

  @Test
  void aSlotMoveDoesNotRepeatAStoppedWrite() {
    SimulatedShard source = cluster.ownerOf("b");
    BooleanSupplier move = cluster.beginMove("b", cluster.ownerOf("c"));
    source.budget = shard.budget;
    assertThat(shown(source.run(0, transaction("INCR b", "SETRANGE {b}2 500000000 x"))))
        .startsWith("-EXECABORT");
    assertThat(move.getAsBoolean()).isTrue();
    assertThat(run("GET b")).isEqualTo("nil");
  }

  @Test
  void theNextRequestOfTheEntryGetsTheMemoryOfAStoppedOne() {
    shard.budget = new EntryBudget(100_000, PLENTY, PLENTY, PLENTY);
    Reply[] replies =
        shard.batch(
            List.of(transaction("SETRANGE a 70000 x", TOO_LARGE), single("SETRANGE b 70000 x")));
    assertThat(shown(replies[1])).isEqualTo("70001");
  }

  @Test
  void aFullShardDeletesMoreThanItsRecordHolds() {
    shard.run(script(FILL + "for i = 1, 50000 do c('ZADD', 'z', i, i) end"));
    shard.budget = new EntryBudget(0, 0, 200_000, PLENTY);
    assertThat(
            multi(
                script("for i = 1, 20000 do c('DEL', 'k' .. i) end"),
                "ZREMRANGEBYRANK z 0 999",
                "DBSIZE"))
        .isEqualTo("nil 1000 1");
    assertThat(spilledBytes).isGreaterThan(1_000_000);
  }

  /** The first write stays within the record's memory, and the loop copies most of the value. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          LIST | c('LSET', 'b', i * 5, 'x')
          SORTED_SET | c('ZREM', 'b', i * 50)
          HASH | c('HDEL', 'b', i * 30)
          CONSUMERS | c('XDEL', 'b', i * 30) c('XACK', 'b', 'g', i * 25)
          JSON | c('JSON.SET', 'b', '$[' .. i * 200 .. ']', 1)
          BITMAP | c('SETBIT', 'b', i * 9000, 1)
          BLOOM | c('BF.ADD', 'b', i)
          CUCKOO | c('CF.ADD', 'b', i)
          """)
  void aLargeValueSpillsOnceItsCopiedPartsFillTheRecord(Kind kind, String write) {
    shard.run(kind.build);
    byte[] before = ((Reply.Bulk) shard.read("DUMP b")).bytes();
    shard.budget = new EntryBudget(PLENTY, 50 << 20, 400_000, PLENTY);
    assertStopped(script("local i = 1 " + write), TOO_LARGE);
    assertThat(spilledBytes).isZero();
    assertStopped(script("for i = 1, 999 do " + write + " end"), TOO_LARGE);
    assertThat(spilledBytes).isPositive();
    assertThat(((Reply.Bulk) shard.read("DUMP b")).bytes()).isEqualTo(before);
  }

  @Test
  void aKeyThatIsCreatedAgainAfterASpillInRenameIsRemoved() {
    shard.run(script("for i = 1, 600 do c('SET', 'old' .. i, string.rep('x', 1000)) end"));
    shard.budget = new EntryBudget(PLENTY, 50 << 20, 1 << 20, PLENTY);
    assertStopped(
        script(
            "for i = 1, 600 do c('SET', 'tmp', string.rep('y', 5000)) c('DEL', 'old' .. i) c('RENAME', 'tmp', 'k' .. i) end"),
        "SET tmp left",
        script("for i = 1, 5000 do c('SET', 'n' .. i, i) end"),
        TOO_LARGE);
    assertThat(multi("GET tmp", "DBSIZE")).isEqualTo("nil 600");
  }

  /** With so little memory, the record spills within nearly every command. */
  @Test
  void spillsAtAnyPointOfARandomTransactionLeaveNoTrace() {
    Random random = new Random(TestSeed.get());
    List<String> templates =
        List.of(
            "SET K V",
            "DEL K",
            "RENAME K K",
            "COPY K K REPLACE",
            "MOVE K 1",
            "RPUSH K V",
            "LMOVE K K LEFT RIGHT",
            "LREM K 1 none",
            "EXPIRE K 100",
            "XGROUP CREATE K V 0 MKSTREAM",
            "SELECT 0",
            "SELECT 1",
            "FLUSHDB",
            "SWAPDB 0 1");
    Supplier<Stream<String>> lines =
        () ->
            random
                .ints(12, 0, templates.size())
                .mapToObj(i -> Pattern.compile("\\b[KV]\\b").matcher(templates.get(i)))
                .map(each ->
                    each.replaceAll(it ->
                        it.group().equals("K")
                            ? "k" + random.nextInt(4)
                            : "v".repeat(1 << random.nextInt(16))));
    for (int i = 0; i < TestScale.of(1500); i++) {
      shard.budget = new EntryBudget(PLENTY, 50 << 20, PLENTY, PLENTY);
      multi(lines.get().filter(line -> !line.equals("FLUSHDB")).toArray(String[]::new));
      String before = LimitSearchTest.keys(shard, /* withVersions= */ true);
      shard.budget = new EntryBudget(PLENTY, 50 << 20, 1500 + random.nextInt(2000), PLENTY);
      assertStopped(Stream.concat(lines.get(), Stream.of(TOO_LARGE)).toArray(String[]::new));
      assertThat(LimitSearchTest.keys(shard, /* withVersions= */ true)).isEqualTo(before);
    }
  }

  @Test
  void writesThatKeepAVersionSpillTheirKeyOnce() {
    shard.run(script("for i = 1, 100 do c('HSET', 'h' .. i, 'f', string.rep('x', 9000)) end"));
    shard.budget = new EntryBudget(PLENTY, 50 << 20, 1 << 20, PLENTY);
    assertStopped(
        script("for n = 0, 4999 do c('HDEL', 'h' .. n % 100 + 1, 'none') end"), TOO_LARGE);
    assertThat(spilledBytes).isBetween(1L, 1_000_000L);
  }

  @Test
  void aLargeValueSpillsOnlyIfOtherDataTakesItsPlace() {
    shard.run(script("for i = 1, 1000 do c('RPUSH', 'q', string.rep('x', 5000)) end"));
    shard.budget = new EntryBudget(PLENTY, 50 << 20, 1 << 20, PLENTY);
    assertStopped("RPUSH q job", "RENAME q r", "SETRANGE blob 3000000 x", TOO_LARGE);
    assertThat(spilledBytes).isZero();
    assertStopped("LTRIM q 0 9", "SETRANGE blob 3000000 x", TOO_LARGE);
    assertThat(spilledBytes).isGreaterThan(5_000_000);
    assertThat(multi("LLEN q")).isEqualTo("1000");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "c('BF.RESERVE', 'f', 0.0001, 10000, 'EXPANSION', 32768) for i = 1, 11000 do c('BF.MADD', 'f', i) end",
        "c('CF.RESERVE', 'f', 16384, 'EXPANSION', 32768) for i = 1, 20000 do c('CF.INSERT', 'f', 'ITEMS', i) end",
        "assert(loadstring(string.rep(' ', 800000)))"
      })
  void aScriptIsUndoneAtTheSizeOfAFilterOrAChunk(String source) {
    assertThat(shown(shard.run(script("c('INCR', 'n') " + source)))).startsWith("-ERR");
    assertThat(multi("DBSIZE")).isEqualTo("0");
  }

  @Test
  void aLostSpillMattersOnlyToARequestThatIsStopped() {
    losesSpill = true;
    shard.budget = new EntryBudget(PLENTY, 50 << 20, 200_000, PLENTY);
    assertThat(multi(script(FILL), "DBSIZE")).isEqualTo("nil 20000");
    assertThatThrownBy(() -> multi(script(FILL), TOO_LARGE))
        .isInstanceOf(UncheckedIOException.class)
        .hasMessageContaining("No space left on device");
  }
}
