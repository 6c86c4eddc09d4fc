package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.apply.ReplyRecorder.Placement;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.log.RecordedReplies;
import io.flotilla.statemachine.reply.Reply;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A leader records what only it knows, and a follower reaches the same replies and state. */
final class RecordedRepliesTest {
  private static final CommandTable TABLE =
      new CommandTable(
          Stream.concat(
                  CommandGroups.ALL.stream(),
                  Stream.of(
                      CommandGroup.of(
                          "server",
                          List.of(
                              List.of(
                                  CommandSpec.node("LOLWUT [VERSION version]")
                                      .summary("Draws."))))))
              .toList());

  private final ShardStateMachine leader = new ShardStateMachine(TABLE, 1, check -> {});
  private final ShardStateMachine follower = new ShardStateMachine(TABLE, 1, check -> {});
  private long nowMillis = 1_700_000_000_000L;
  private long maxBytes = Long.MAX_VALUE;
  private EntryBudget budget = EntryBudget.UNLIMITED;

  RecordedRepliesTest() {
    apply(new LogEntry.Genesis(nowMillis, new SipHash(1, 2)));
    apply(new LogEntry.Own(nowMillis, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    apply(new LogEntry.Raise(nowMillis, FeatureLevel.RECORDED_REPLIES));
    leader.observer(
        new StateMachineObserver() {
          @Override
          public void onEvent(
              int database, NotificationClass eventClass, String event, byte[] key) {}

          @Override
          public int receivers(boolean plain, byte[] channel) {
            return channel.length;
          }

          @Override
          public Reply nodeReply(Command command, boolean plain, byte[][] argv) {
            return Reply.bulk("leader " + Ascii.text(argv[argv.length - 1]));
          }
        });
  }

  @AfterEach
  void replicasHaveEqualStates() {
    assertThat(snapshot(leader)).isEqualTo(snapshot(follower));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "return redis.call('LOLWUT', 'version', 5)",
        "local r = redis.pcall; return r(\"lolwut\", [[version]], '5')",
        "return redis.call('lolwut', 'version', redis.call('incrby', 'n', 5))",
        "local name = 'lolwut'; return redis.call(name, 'version', 5)",
        "return redis.call(ARGV[1], 'version', 5)",
        "return redis['call']('lolwut', 'version', 5)",
        "return select(2, pcall(redis.call, 'lolwut', 'version', 5))",
        "local function run(...) return redis.call(...) end return run('lolwut', 'version', 5)",
        "return redis.call('echo', redis.call(('lolwut'):upper(), 'version', 5))"
      })
  void scriptGetsTheLeadersReply(String source) {
    boolean passed = source.contains("ARGV");
    assertThat(CallForecast.mentionsCommand(Ascii.bytes(source))).isEqualTo(!passed);
    assertThat(run(eval(source, passed ? "lolwut" : "x"))).isEqualTo("\"leader 5\"");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "redis.call('publish', c, 1) | false | false",
        "if redis.call('del', k) then redis.call(ARGV[1], c, 1) end | false | false",
        "return redis.call('publish', KEYS[1], 1) | false | true",
        "return redis.call('publish', KEYS[1] .. c, 1) | true | true",
        "return redis.call('publish', 'c', ARGV[1]) | true | true",
        "n = redis.call('spublish', c, 1) | true | true",
        "n = n + redis.call('publish', c, 1) | true | true",
        "return pcall(redis.call, 'publish', c, 1) | true | true"
      })
  void onlyAUsedCountNeedsADryRun(String source, boolean withFewPatterns, boolean withMany) {
    assertThat(recorder().usesUnlistedCount(eval(source), true)).isEqualTo(withFewPatterns);
    assertThat(recorder().usesUnlistedCount(eval(source), false)).isEqualTo(withMany);
  }

  @Test
  void channelsMayComeFromEarlierItemsAndRandomChoices() {
    BatchItem publish = eval("return redis.call('publish', redis.call('spop', 's'), 1)");
    List<BatchItem> items =
        List.of(
            eval("for i = 100, 999 do redis.call('sadd', 's', i) end return 1"), publish, publish);
    ReplyRecorder recorder = recorder();
    recorder.recordCounts(items);
    assertThat(apply(batch(items, recorder))).isEqualTo("133");
  }

  @Test
  void timeAndRandomChoicesSurviveReadsAndAnInterveningEntry() {
    BatchItem publish =
        eval(
            "return math.min(1, redis.call('publish', redis.call('time')[2] .. math.random(), 1))");
    run(multi("TIME"));
    ReplyRecorder recorder = recorder();
    recorder.recordCounts(List.of(publish, publish));
    apply(new LogEntry.Advance(nowMillis + 5));
    BatchItem loggedRead = new BatchItem.Single(Lines.argv("EXISTS k"));
    assertThat(apply(batch(List.of(publish, loggedRead, publish), recorder))).isEqualTo("101");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "for i = 1, 2001 do local k = r('randomkey') idle(k) r('del', k) end",
        "r('del', 'k1', 'k2') r('set', 'new', 1) r('set', 'k3', 1) idle('k' .. r('dbsize') - 100)",
        "r('del', 'k10', 'k11') r('set', 'k1x', 1) idle('k' .. #r('keys', 'k1?'))",
        "r('del', 'k10') idle('k' .. #r('scan', 0, 'match', 'k1?', 'count', 9999)[2])",
        "r('flushall') if r('setnx', 'k1', 1) == 1 then idle('k1') end"
      })
  void dryRunListsKeysAfterItsOwnWrites(String body) {
    createIdleKeys();
    String prelude = "local r = redis.call local function idle(k) r('object', 'idletime', k) end ";
    assertThat(run(eval(prelude + body + " return 1"))).isEqualTo("1");
  }

  @Test
  void wrapperMayInspectAKeyOnlyOnSomePaths() {
    run(multi("SET k 1"));
    BatchItem item =
        eval(
            "local function r(...) return redis.call(...) end"
                + " return math.random(2) == 1 and r('object', 'idletime', 'k') or 0");
    assertThat(Stream.generate(() -> run(item)).limit(30)).containsOnly("0");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "if redis.call('del', KEYS[1]) == 1 then redis.call(ARGV[1], KEYS[2], 0) return 1 end",
        "local next = redis.call('lindex', KEYS[2], 0) redis.call(ARGV[1], KEYS[3] .. ':' .. next, 0)",
        "redis.call('hset', KEYS[1], 'info', 1) redis.call('publish', KEYS[2] .. '@' .. ARGV[2], 1)"
      })
  void locksAndQueuesThatPublishShareAnEntryWithoutCounts(String source) {
    ReplyRecorder recorder = recorder();
    BatchItem item = eval(source, "PUBLISH", "info");
    assertThat(recorder.add(item, true, true)).isEqualTo(Placement.ANYWHERE);
    assertThat(recorder.add(item, false, true)).isEqualTo(Placement.ANYWHERE);
    assertThat(recorder.usesUnlistedCount(item, false)).isFalse();
    assertThat(recorder.recorded()).isEqualTo(RecordedReplies.NONE);
  }

  @Test
  void unforeseenCallFails() {
    assertThat(run(eval("return redis.call('lol' .. 'wut')"))).contains("did not record the reply");
  }

  @Test
  void ordinaryScriptsRecordNothing() {
    ReplyRecorder recorder = recorder();
    for (String source :
        List.of(
            "return redis.call('hset', 'h', 'info', 1)", "return redis.call(ARGV[1], 'help')")) {
      assertThat(recorder.add(eval(source, "get"), false, true)).isEqualTo(Placement.ANYWHERE);
    }
    assertThat(recorder.recorded()).isEqualTo(RecordedReplies.NONE);
  }

  @Test
  void literalCallsShareAnEntryButDryRunsDoNot() {
    ReplyRecorder recorder = recorder();
    BatchItem literal = eval("return redis.call('lolwut')");
    assertThat(recorder.add(literal, false, true)).isEqualTo(Placement.ANYWHERE);
    assertThat(recorder.add(literal, false, true)).isEqualTo(Placement.ANYWHERE);
    assertThat(recorder.recorded().replies()).hasSize(1);
    assertThat(recorder.add(multi("OBJECT IDLETIME k"), false, true))
        .isEqualTo(Placement.LATER_ENTRY);
    assertThat(recorder.add(multi("OBJECT IDLETIME k"), true, true)).isEqualTo(Placement.FIRST);
    assertThat(recorder.add(multi("OBJECT IDLETIME k"), true, true))
        .isEqualTo(Placement.LATER_ENTRY);
  }

  @Test
  void idleTimeIsThatAtThePositionInTheTransaction() {
    run(multi("SET k 1"));
    nowMillis += 7000;
    read("GET k");
    nowMillis += 3000;
    String idle = "OBJECT IDLETIME k";
    assertThat(
            run(
                multi(
                    idle,
                    "TTL k",
                    idle,
                    "CLIENT NO-TOUCH ON",
                    "STRLEN k",
                    idle,
                    "CLIENT NO-TOUCH OFF",
                    "STRLEN k",
                    idle)))
        .isEqualTo("[3, -1, 3, OK, 1, 3, OK, 1, 0]");
    assertThat(leader.stats().keyspaceMisses()).isZero();
  }

  @Test
  void frequencyCountsTheLeadersReads() {
    apply(
        new LogEntry.Settle(
            nowMillis, 1, Map.of("maxmemory-policy", "allkeys-lfu", "lfu-log-factor", "0")));
    run(multi("SET k 1"));
    read("GET k");
    read("GET k");
    assertThat(run(multi("OBJECT FREQ k", "STRLEN k", "OBJECT FREQ k"))).isEqualTo("[7, 1, 8]");
    assertThat(run(multi("OBJECT FREQ k"))).isEqualTo("[8]");
  }

  @Test
  void cleanupScriptDeletesTheIdleKeysThatItFinds() {
    createIdleKeys();
    read("GET k7");
    assertThat(
            run(
                eval(
                    """
                    redis.call('set', 'new', 1)
                    local cursor, deleted = '0', 0
                    repeat
                      local page = redis.call('scan', cursor)
                      cursor = page[1]
                      for _, key in ipairs(page[2]) do
                        if redis.call('object', 'idletime', key) > 30 then
                          deleted = deleted + redis.call('del', key)
                        end
                      end
                    until cursor == '0'
                    return {deleted, redis.call('exists', 'k7', 'new')}
                    """)))
        .isEqualTo("[2000, 2]");
  }

  @Test
  void keysMayComeFromWritesAndRandomChoices() {
    createIdleKeys();
    assertThat(
            run(
                eval(
                    """
                    local function idle(key) return redis.call('object', 'idletime', key) end
                    return {idle(redis.call('randomkey')), idle(redis.call('spop', 'all')),
                      idle('k' .. math.random(2000)), redis.call('scard', 'all')}
                    """)))
        .isEqualTo("[60, 60, 60, 1999]");
  }

  @Test
  void scanPageMayShiftBeforeTheEntryIsApplied() {
    createIdleKeys();
    BatchItem item =
        eval(
            "for _, key in ipairs(redis.call('scan', 0)[2]) do redis.call('object', 'idletime', key) end return 1");
    ReplyRecorder recorder = recorder();
    recorder.add(item, true, true);
    run(eval("redis.call('del', redis.call('scan', 0)[2][1])"));
    assertThat(apply(batch(List.of(item), recorder))).isEqualTo("1");
  }

  @Test
  void functionsAndCachedScriptsAreForeseen() {
    createIdleKeys();
    String body = "return redis.call('object', 'idletime', 'k1')";
    apply(
        new LogEntry.Libraries(
            nowMillis,
            1,
            List.of(
                ByteString.copyFromUtf8(
                    "#!lua name=l\nredis.register_function('f', function() " + body + " end)"))));
    run(eval(body));
    assertThat(run(multi("FCALL f 0"))).isEqualTo("[60]");
    assertThat(run(multi("EVALSHA " + Sha1.hex(Ascii.bytes(body)) + " 0"))).isEqualTo("[60]");
  }

  @Test
  void functionMayInspectAKeyOnlyOnSomePaths() {
    String library =
        """
        #!lua name=l
        redis.register_function('sample', function()
          return redis.call('exists', 'k') == 1 and math.random(2) == 1
            and redis.call('object', 'idletime', 'k') or 0
        end)
        """;
    apply(new LogEntry.Libraries(nowMillis, 1, List.of(ByteString.copyFromUtf8(library))));
    BatchItem call = multi("FCALL sample 0");
    // An earlier item of its batch may create the key.
    Placement behindOthers = recorder().add(call, false, true);
    run(multi("SET k 1"));

    assertThat(Stream.generate(() -> run(call)).limit(20)).containsOnly("[0]");
    assertThat(behindOthers).isEqualTo(Placement.LATER_ENTRY);
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 2000})
  void dryRunLeavesValuesOfAllTypesUnchanged(int elements) {
    String source =
        """
        local r = redis.call
        for i = 1, ARGV[1] do
          local n = r('incr', 'n')
          r('append', 'string', n) r('rpush', 'list', n) r('sadd', 'set', 'm' .. n)
          r('zincrby', 'zset', n, i) r('hincrby', 'hash', i, n)
          r('hexpire', 'hash', 99999 - n, 'fields', 1, i)
          r('xadd', 'stream', 'idmpauto', 'p', '*', 'f', n)
          r('xreadgroup', 'group', 'g', 'c', 'streams', 'stream', '>')
        end
        r('lpop', 'list') r('spop', 'set') r('zpopmin', 'zset') r('xtrim', 'stream', 'maxlen', ARGV[1])
        return r('object', 'idletime', 'n')
        """;
    run(multi("XGROUP CREATE stream g 0 MKSTREAM"));
    for (int i = 0; i < 3; i++) {
      assertThat(run(eval(source, Integer.toString(elements)))).isEqualTo("0");
      run(multi("INFO", "SLOTUSAGE")); // compares the replicas' counted sizes
    }
  }

  @Test
  void keysBeyondTheLimitFail() {
    createIdleKeys();
    maxBytes = 30;
    assertThat(run(multi("OBJECT IDLETIME k1", "OBJECT IDLETIME k2")))
        .startsWith("[60, ")
        .contains("did not record the access statistics");
  }

  @Test
  void dryRunStopsWhenItHasCopiedTooManyPagesOfFilters() {
    apply(new LogEntry.Raise(nowMillis, FeatureLevel.PROBABILISTIC_TYPES));
    run(multi("BF.RESERVE a 0.01 2000000", "BF.RESERVE b 0.01 2000000"));
    budget = new EntryBudget(1 << 30, 1 << 20, 1 << 20, 1 << 30);
    String script =
        "for _, k in ipairs(ARGV) do for i = 1, 50 do redis.call('bf.add', k, #ARGV .. i) end end"
            + " return redis.call('object', 'idletime', 'a')";

    assertThat(run(eval(script, "a"))).isEqualTo("0");
    assertThat(run(eval(script, "a", "b"))).contains("did not record");
  }

  @Test
  void settingsOfATransactionEndWithIt() {
    assertThat(run(multi("HSET a f v", "CONFIG SET hash-max-listpack-entries 0", "HSET b f v")))
        .isEqualTo("[1, OK, 1]");
    assertThat(
            run(multi("HSET c f v", "OBJECT ENCODING a", "OBJECT ENCODING b", "OBJECT ENCODING c")))
        .isEqualTo("[1, \"listpack\", \"hashtable\", \"listpack\"]");
  }

  @Test
  void levelThreeKeepsItsReply() {
    BudgetedShard shard = BudgetedShard.atLevel(3);
    shard.run("SET k 1");
    assertThat(shard.run("EVAL return(redis.call('object','idletime','k')) 0"))
        .isEqualTo(Reply.ZERO);
  }

  private void createIdleKeys() {
    run(
        eval(
            "for i = 1, 2000 do redis.call('set', 'k' .. i, i) redis.call('sadd', 'all', 'k' .. i) end"));
    nowMillis += 60_000;
  }

  @Test
  void forecastsAreCountedWhileTheyAreCached() {
    String calls = ("redis.pcall('lolwut'" + ",''".repeat(30) + ") ").repeat(16);
    recorder().add(eval(calls), true, true);
    long costliestBytes = leader.forecastBytes();
    assertThat(costliestBytes).isBetween(10_000L, 11_000L);

    for (int i = 0; i < 300; i++) {
      recorder().add(eval(calls + "return " + i), true, true);
    }

    assertThat(leader.forecastBytes()).isEqualTo(256 * costliestBytes);
  }

  private static BatchItem eval(String source, String... arguments) {
    return new BatchItem.Single(
        Stream.concat(Stream.of("EVAL", source, "0"), Stream.of(arguments))
            .map(Ascii::bytes)
            .toArray(byte[][]::new));
  }

  private static BatchItem multi(String... lines) {
    return new BatchItem.Transaction(List.of(), Stream.of(lines).map(Lines::argv).toList());
  }

  private void read(String line) {
    byte[][] argv = Lines.argv(line);
    leader.read(Objects.requireNonNull(TABLE.find(argv)), argv, nowMillis, 0);
  }

  private ReplyRecorder recorder() {
    return leader.recorder(budget, nowMillis * 1000, maxBytes);
  }

  private String run(BatchItem item) {
    ReplyRecorder recorder = recorder();
    recorder.add(item, true, true);
    return apply(batch(List.of(item), recorder));
  }

  private LogEntry batch(List<BatchItem> items, ReplyRecorder recorder) {
    BatchId id = new BatchId(new NodeId("ab".repeat(20)), 1, 1);
    return new LogEntry.Batch(id, nowMillis, items, EntryBudget.UNLIMITED)
        .with(recorder.recorded());
  }

  private String apply(LogEntry entry) {
    long index = leader.appliedIndex() + 1;
    String replies = shown(leader.apply(1, index, entry));
    LogEntry decoded = EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry)));
    assertThat(shown(follower.apply(1, index, decoded))).isEqualTo(replies);
    return replies;
  }

  private static String shown(Reply[] replies) {
    return Stream.of(replies).map(PlainShard::shown).collect(Collectors.joining());
  }

  private static byte[] snapshot(ShardStateMachine machine) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    machine.beginSnapshot(bytes::writeBytes);
    while (machine.hasWork()) {
      machine.step(Integer.MAX_VALUE);
    }
    return bytes.toByteArray();
  }
}
