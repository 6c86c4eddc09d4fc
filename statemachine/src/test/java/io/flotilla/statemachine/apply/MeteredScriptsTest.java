package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.compiler.Compiler;
import io.flotilla.statemachine.settings.ClusterSettings;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Scripts are charged to their item's meter. {@link ScriptsTest} covers the limits of feature level
 * 2.
 */
final class MeteredScriptsTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final long MIB = 1 << 20;
  private static final long STEPS = 1_000_000;
  private static final String OUT_OF_STEPS = "may run for 1000000 steps (command-max-steps)";
  private static final String OUT_OF_MEMORY = "may take 8388608 bytes";

  private EntryBudget budget = new EntryBudget(1024 * MIB, 16 * MIB, 8 * MIB, STEPS / 2);
  private ShardStateMachine machine = new ShardStateMachine(TABLE, 1, check -> {});

  MeteredScriptsTest() {
    apply(new LogEntry.Genesis(1, new SipHash(1, 2)));
    apply(new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    apply(new LogEntry.Raise(1, FeatureLevel.ENTRY_BUDGET));
  }

  // ---------------------------------------------------------------- work

  @Test
  void scriptRunsMillionSimpleCommandsByDefault() {
    String script = "for i = 1, 1e6 do redis.call('SET', 'k', 'value:' .. i) end return 1";

    assertThat(eval(script)).isEqualTo("1");
  }

  @Test
  void commandIsNotChargedForCollectionLength() {
    eval("for i = 0, 99999 do redis.call('RPUSH', 'q', i) end");
    limitSteps(STEPS);

    eval("for i = 0, 999 do redis.call('RPUSH', 'd', i) redis.call('LREM', 'q', 1, i) end");

    assertThat(run("LLEN", "d")).isEqualTo("1000");
    assertThat(run("LLEN", "q")).isEqualTo("99000");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "while true do pcall(redis.call, 'INCR', 'n') end",
        "while true do redis.pcall('INCR', 'n') end",
        "while true do redis.pcall('NOSUCHCOMMAND') end",
        "return pcall(loadstring, (' '):rep(15e4))"
      })
  void stepLimitAbortsScriptAndNamesSetting(String script) {
    limitSteps(STEPS);

    assertThat(eval(script)).startsWith("-\"ERR one command").contains(OUT_OF_STEPS);
  }

  @Test
  void instructionsAndCommandsShareOneLimit() {
    limitSteps(STEPS);
    String instructions = "for i = 1, 600000 do end ";
    String commands = "local s = ('x'):rep(64000) for i = 1, 500 do redis.call('SET', 'k', s) end ";

    assertThat(eval(instructions)).isEqualTo("nil");
    assertThat(eval(commands)).isEqualTo("nil");
    assertThat(eval(instructions + commands)).contains(OUT_OF_STEPS);
    assertThat(eval(commands + instructions)).contains(OUT_OF_STEPS);
  }

  @Test
  void transactionScriptsShareOneLimit() {
    limitSteps(STEPS);
    byte[][] runaway = bytes("EVAL", "redis.call('INCR', 'started') while true do end", "0");

    run(new BatchItem.Transaction(List.of(), Collections.nCopies(20, runaway)));

    assertThat(run("GET", "started")).isEqualTo("\"1\"");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "HRANDFIELD|h|-150000",
        "EVAL|local t, s = {}, ('x'):rep(1e5) for i = 1, 999 do t[i] = s .. i end|0"
      })
  void transactionIsChargedForDiscardedResultsFromLevel4(String command) {
    eval("for i = 1, 40 do redis.call('HSET', 'h', i .. ('x'):rep(1e5), 1) end");
    limitSteps(40 * STEPS);
    BatchItem repeated =
        new BatchItem.Transaction(
            List.of(), Collections.nCopies(12, bytes(command.split("\\|", -1))));
    assertThat(run(repeated)).contains(OUT_OF_MEMORY).doesNotContain("command-max-steps");

    apply(new LogEntry.Raise(1, FeatureLevel.DISCARDED_RESULTS));

    assertThat(run(repeated)).contains(OUT_OF_MEMORY, "command-max-steps");
    assertThat(
            run(
                new BatchItem.Transaction(
                    List.of(), List.of(bytes(command.split("\\|", -1)), bytes("SET", "k", "1")))))
        .doesNotContain("command-max-steps");
  }

  @Test
  void longScriptExhaustsEntryBudget() {
    BatchItem quick = item("EVAL", "return 1", "0");

    Reply[] replies = batch(quick, quick, item("EVAL", "for i = 1, 1e6 do end", "0"), quick);

    assertThat(replies).containsExactly(Reply.ONE, Reply.ONE, Reply.NIL, Reply.DEFERRED);
  }

  @Test
  void readOnlyScriptObeysStepLimit() {
    limitSteps(STEPS);
    byte[][] argv = bytes("EVAL_RO", "for i = 1, 2e6 do end", "0");

    Reply reply = machine.read(Objects.requireNonNull(TABLE.find(argv)), argv, 1, 1);

    assertThat(String.valueOf(reply)).contains(OUT_OF_STEPS);
  }

  /** Numbers whose two halves have the same sum collide in a Lua table. */
  @Test
  void collidingKeysAreCharged() {
    limitSteps(STEPS);
    String fill =
        "local t = {} for i = 1, 5000 do t[struct.unpack('>d', struct.pack('>I4I4', %s))] = 1 end";

    assertThat(eval(fill.formatted("2^30 + i, i"))).isEqualTo("nil");
    assertThat(eval(fill.formatted("2^30 + i, 2^20 - i"))).contains(OUT_OF_STEPS);
  }

  /** Close to the limit, almost every allocation starts a census of the whole heap. */
  @Test
  void repeatedCensusesAreCharged() {
    limitSteps(5 * STEPS);
    String garbage = "local s = ('x'):rep(1e5) for i = 1, 1000 do local copy = s .. i end";

    assertThat(eval(garbage)).isEqualTo("nil");
    assertThat(eval("local t for i = 1, 65000 do t = {t} end " + garbage))
        .contains("command-max-steps");
  }

  // ---------------------------------------------------------------- memory

  @Test
  void overwritesDoNotCountAsGrowth() {
    String loop = "local s = ('x'):rep(1e6) for i = 1, 300 do redis.call('SET', %s, s) end";

    assertThat(eval(loop.formatted("'k'"))).isEqualTo("nil");
    assertThat(eval(loop.formatted("i"))).contains("OOM", "may store 16777216 bytes");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "return pcall(string.rep, 'x', 1e7)",
        "local s, t = ('x'):rep(1e3), {} for i = 1, 1e4 do t[i] = s end return t",
        "local s, t = ('x'):rep(1e3), {} for i = 1, 1e4 do t[i] = {ok = s} end return t",
        "local t = {1} for i = 1, 17 do t = {t, t} end return t",
        "local a, b = {}, {} a[1], a[2], b[1], b[2] = b, b, a, a return a",
        "local s = ('x'):rep(1e6) for i = 1, 10 do redis.pcall('PUBLISH', 'c', s) end",
        "local f, t = loadstring('return ' .. ('x'):rep(1e5)), {}"
            + " for i = 1, 100 do t[i] = {pcall(f)} end",
        "local f, t = loadstring('local t = {} t.' .. ('x'):rep(5e4) .. '()'), {}"
            + " for i = 1, 200 do t[i] = {pcall(f)} end"
      })
  void heapReplyAndMessagesShareReplyLimit(String script) {
    assertThat(eval(script)).startsWith("-\"OOM").contains(OUT_OF_MEMORY);
  }

  @Test
  void heapLimitWithAmpleMemoryDependsOnFeatureLevel() {
    budget = new EntryBudget(4096 * MIB, 2048 * MIB, 2048 * MIB, STEPS);
    String script = "return #('x'):rep(6e8)";

    assertThat(eval(script)).contains("script needs more than 536870912 bytes");
    apply(new LogEntry.Raise(1, FeatureLevel.SMALLER_SCRIPT_HEAP));
    assertThat(eval(script)).contains("script needs more than 268435456 bytes");
  }

  @Test
  void commandReplySharesLimitWithLiveHeapOnly() {
    eval("local s = ('x'):rep(1e3) for i = 1, 3000 do redis.call('RPUSH', 'l', s) end");
    String heap = "local s = ('x'):rep(6e6) ";
    String read = "return #redis.pcall('LRANGE', 'l', 0, -1)";

    assertThat(eval(heap + "s = nil " + read)).isEqualTo("3000");
    assertThat(eval(heap + read)).startsWith("-\"OOM").contains(OUT_OF_MEMORY);
  }

  @Test
  void commandOverStepLimitAbortsScript() {
    limitSteps(STEPS);
    run("MSET", "a", "x".repeat(5000), "b", "x".repeat(5000));

    assertThat(eval("redis.pcall('LCS', 'a', 'b', 'LEN') return 1")).contains("command-max-steps");
  }

  @Test
  void argumentsDoNotCountAgainstHeap() {
    String script = "return redis.call('SET', 'k', ARGV[1])";

    assertThat(run("EVAL", script, "0", "x".repeat(10_000_000))).isEqualTo("OK");
  }

  @Test
  void publishedMessagesCountAgainstTransactionAndEntry() {
    byte[][] publisher = bytes("EVAL", "redis.call('PUBLISH', 'c', ('x'):rep(3e6))", "0");

    assertThat(run(new BatchItem.Transaction(List.of(), List.of(publisher, publisher))))
        .startsWith("[nil, -\"OOM");
    assertThat(batch(new BatchItem.Single(publisher), new BatchItem.Single(publisher)))
        .containsExactly(Reply.NIL, Reply.DEFERRED);
  }

  // ---------------------------------------------------------------- compilation

  @Test
  void oversizedSourceIsNotCompiled() {
    String longest = " ".repeat(Compiler.MAX_TEXT_BYTES);

    assertThat(eval(longest)).isEqualTo("nil");
    assertThat(eval(longest + " ")).contains("limit of 524288 bytes");
    assertThat(run("SCRIPT", "LOAD", longest + " ")).contains("limit of 524288 bytes");
    assertThat(eval("return select(2, loadstring((' '):rep(524289)))"))
        .contains("limit of 524288 bytes");
    assertThat(eval("return a" + "+a".repeat(Compiler.MAX_TOKENS / 2))).contains("100000 tokens");
  }

  @Test
  void compilationReservesMemory() {
    assertThat(eval("return a" + "+a".repeat(40_000))).contains(OUT_OF_MEMORY);
    assertThat(eval("return loadstring('return a' .. ('+a'):rep(4e4))")).contains(OUT_OF_MEMORY);
  }

  @Test
  void compilationIsChargedOnlyForCodeThatIsNotCached() {
    String cached = denseScript(0);
    run("SCRIPT", "LOAD", cached);
    limitSteps(STEPS);

    assertThat(eval(cached)).isEqualTo("0");
    assertThat(eval(denseScript(1))).contains(OUT_OF_STEPS);
  }

  @Test
  void restoredReplicaCachesSameScripts() throws IOException {
    int count = 8;
    for (int i = 0; i < count; i++) {
      run("SCRIPT", "LOAD", denseScript(i));
    }
    eval(denseScript(0));
    limitSteps(STEPS);
    byte[] snapshot = snapshot();
    List<Boolean> cached = runnableWithoutCompiling(count);

    machine = new ShardStateMachine(TABLE, 1, check -> {});
    machine.restore(new ByteArrayInputStream(snapshot));

    assertThat(cached).startsWith(true, false).endsWith(true);
    assertThat(runnableWithoutCompiling(count)).isEqualTo(cached);
  }

  private List<Boolean> runnableWithoutCompiling(int count) {
    Boolean[] ran = new Boolean[count];
    for (int i = 0; i < count; i++) {
      ran[i] = run("EVALSHA", Sha1.hex(Ascii.bytes(denseScript(i))), "0").equals("" + i);
    }
    return List.of(ran);
  }

  /** Returns the number at once, and compiles to 1.3 MB. */
  private static String denseScript(int number) {
    return "do return " + number + " end return a" + "  +  a".repeat(25_000);
  }

  // ---------------------------------------------------------------- helpers

  private void limitSteps(long steps) {
    apply(
        new LogEntry.Settle(
            1, 1, Map.of(ClusterSettings.COMMAND_MAX_STEPS.name(), Long.toString(steps))));
  }

  private String eval(String script) {
    return run("EVAL", script, "0");
  }

  private String run(String... args) {
    return run(item(args));
  }

  private String run(BatchItem item) {
    return Notation.inline(batch(item)[0]);
  }

  private Reply[] batch(BatchItem... items) {
    BatchId id = new BatchId(new NodeId("ab".repeat(20)), 1, machine.appliedIndex());
    return apply(new LogEntry.Batch(id, 1, List.of(items), budget));
  }

  private Reply[] apply(LogEntry entry) {
    return machine.apply(1, machine.appliedIndex() + 1, entry);
  }

  private static BatchItem item(String... args) {
    return new BatchItem.Single(bytes(args));
  }

  private static byte[][] bytes(String... args) {
    return Arrays.stream(args).map(Ascii::bytes).toArray(byte[][]::new);
  }

  private byte[] snapshot() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    machine.beginSnapshot(bytes::writeBytes);
    boolean more = true;
    while (more) {
      more = machine.step(Integer.MAX_VALUE);
    }
    return bytes.toByteArray();
  }
}
