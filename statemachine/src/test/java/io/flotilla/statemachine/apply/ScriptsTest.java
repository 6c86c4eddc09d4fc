package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the properties of scripts that follow from running in a log: a script is atomic relative to
 * other commands, and a restored replica runs it like one that replayed the log. Script replies are
 * compared with a real Redis in transcript tests. The shard is at feature level 2, whose limits
 * must not change; {@link MeteredScriptsTest} covers those of level 3.
 */
final class ScriptsTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  private final List<String> servedReplies = new ArrayList<>();
  private final List<String> writeCalls = new ArrayList<>();
  private ShardStateMachine machine = machine();
  private long index;

  ScriptsTest() {
    apply(new LogEntry.Genesis(1, new SipHash(1, 2)));
    apply(new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT / 2, 1))));
    apply(new LogEntry.Raise(1, 2));
  }

  private ShardStateMachine machine() {
    ShardStateMachine fresh = new ShardStateMachine(TABLE, 1, check -> {});
    fresh
        .effects()
        .setListener(effect -> {
          if (effect instanceof Effect.Served served) {
            servedReplies.add(Notation.inline(served.reply()));
          }
        });

    fresh.writeCallListener(
        (time, seed, argv, reply, grownBytes) -> writeCalls.add(Ascii.text(argv[0])));
    return fresh;
  }

  private Reply[] apply(LogEntry entry) {
    Reply[] replies =
        machine.apply(1, ++index, EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry))));
    machine.effects().release();
    return replies;
  }

  private List<String> run(BatchItem... items) {
    LogEntry.Batch batch =
        new LogEntry.Batch(new BatchId(new NodeId("ab".repeat(20)), 1, index), 1, List.of(items));
    return Arrays.stream(apply(batch)).map(Notation::inline).toList();
  }

  private String run(String... args) {
    return run(item(args)).getFirst();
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

  /** Otherwise a replica restored from a snapshot would reply NOSCRIPT while the others write. */
  @Test
  void snapshotIncludesScriptCache() throws IOException {
    run("SCRIPT", "LOAD", "return 'loaded'");
    run("EVAL", "return 'run'", "0");
    byte[] snapshot = snapshot();

    machine = machine();
    machine.restore(new ByteArrayInputStream(snapshot));

    assertThat(run("EVALSHA", "9cb3ac8f4fdea3d9c4f0a5c6a2e9d5a0c7e1d2b3", "0"))
        .contains("NOSCRIPT");
    assertThat(run("EVALSHA", sha1("return 'loaded'"), "0")).isEqualTo("\"loaded\"");
    assertThat(run("EVALSHA", sha1("return 'run'"), "0")).isEqualTo("\"run\"");
  }

  /** A Lua local that persisted between calls would differ on a restored replica. */
  @Test
  void snapshotIncludesLibrariesAndLocalsResetPerCall() throws IOException {
    String counter =
        "#!lua name=lib\nlocal n = 0 redis.register_function('f', function() n = n + 1 return n end)";
    LogEntry libraries = new LogEntry.Libraries(1, 7, List.of(ByteString.copyFromUtf8(counter)));
    apply(libraries);
    assertThat(run(item("FCALL", "f", "0"), item("FCALL", "f", "0"))).containsExactly("1", "1");
    byte[] snapshot = snapshot();

    machine = machine();
    machine.restore(new ByteArrayInputStream(snapshot));
    apply(new LogEntry.Libraries(1, 6, List.of())); // from a leader whose metadata is stale

    assertThat(run("FCALL", "f", "0")).isEqualTo("1");
  }

  @Test
  void logMessageJoinsStringsAndNumbersUpToALimit() {
    List<String> messages = new ArrayList<>();
    machine.observer(
        new StateMachineObserver() {
          @Override
          public void onEvent(int database, NotificationClass type, String event, byte[] key) {}

          @Override
          public void scriptLogged(int level, Supplier<byte[]> message) {
            messages.add(level + ":" + Ascii.text(message.get()));
          }
        });

    run("EVAL", "redis.log(3, 'a', {}, 1.5) redis.log(2, string.rep('x', 5000), 'y')", "0");

    assertThat(messages).containsExactly("3:a 1.5", "2:" + "x".repeat(1024));
  }

  private static String sha1(String text) {
    return Sha1.hex(Ascii.bytes(text));
  }

  /** Clients that embed values in their scripts must not fill the heap. */
  @Test
  void scriptCacheEvictsLeastRecentlyUsed() {
    String used = "return 'used'";
    String unused = "return 'unused'";
    run("SCRIPT", "LOAD", used);
    run("SCRIPT", "LOAD", unused);
    for (int i = 0; i < ScriptCache.MAX_SCRIPTS - 1; i++) {
      if (i == 9) {
        run("EVALSHA", sha1(used), "0");
      }
      run("SCRIPT", "LOAD", "return " + i);
    }

    assertThat(run("SCRIPT", "EXISTS", sha1(used), sha1(unused), sha1("return 9")))
        .isEqualTo("[1, 0, 1]");
  }

  @Test
  void blockedClientIsServedAfterScript() {
    apply(
        new LogEntry.Batch(
            new BatchId(new NodeId("ab".repeat(20)), 1, 9),
            1,
            List.of(new BatchItem.Single(argv("BLPOP {b}q 0")))));

    String reply =
        run(
            "EVAL",
            "redis.call('RPUSH', KEYS[1], 'a', 'b') return redis.call('LLEN', KEYS[1])",
            "1",
            "{b}q");

    assertThat(reply).isEqualTo("2");
    assertThat(servedReplies).containsExactly("[\"{b}q\", \"a\"]");
  }

  /** Replaying the calls elsewhere must not apply a script's writes twice. */
  @Test
  void scriptWritesAreReportedIndividually() {
    writeCalls.clear();
    run("EVAL", "redis.call('SET', KEYS[1], 1) redis.call('INCR', KEYS[1])", "1", "{b}a");
    run("SET", "{b}a", "1");

    assertThat(writeCalls).containsExactly("SET", "INCR", "SET");
  }

  /** A script may access undeclared keys, but not keys of another shard. */
  @Test
  void nonLocalKeyReturnsError() {
    String foreign = "a"; // slot 15495
    assertThat(run("EVAL", "return redis.call('SET', '{b}x', 1)", "0")).isEqualTo("OK");
    assertThat(run("EVAL", "return redis.call('SET', '" + foreign + "', 1)", "0"))
        .contains("Script attempted to access a non local key in a cluster node");
    assertThat(HashSlot.of(Ascii.bytes(foreign))).isGreaterThan(HashSlot.COUNT / 2);
  }

  /** In MULTI a script is an ordinary command, and the transaction continues after its error. */
  @Test
  void scriptsRunInTransactions() {
    List<String> replies =
        run(
            new BatchItem.Transaction(
                List.of(),
                List.of(
                    bytes("EVAL", "return redis.call('BLPOP', KEYS[1], 0)", "1", "{b}none"),
                    bytes("EVAL", "error('no')", "0"),
                    bytes("BLPOP", "{b}none", "0"),
                    bytes("INCR", "{b}n"))));

    assertThat(replies.getFirst()).startsWith("[nil, -").endsWith(", nil[], 1]");
  }

  /** No script loop may stall the shard for long. */
  @Test
  void runawayScriptsAbortAndKeepTheirWrites() {
    assertThat(run("EVAL", "while true do redis.call('INCR', KEYS[1]) end", "1", "{b}n"))
        .contains("steps");
    assertThat(Long.parseLong(run("INCR", "{b}n"))).isBetween(100_000L, 2_000_000L);
    assertThat(run("EVAL", "local t = {} while true do t[#t + 1] = ('x'):rep(1000) .. #t end", "0"))
        .contains("bytes of memory");
    assertThat(run("EVAL", "local t = {1} for i = 1, 60 do t = {t, t} end return t", "0"))
        .startsWith("-");
  }

  /**
   * Keys do not count toward a script's memory. Without a separate limit, one entry could crash
   * every replica.
   */
  @ParameterizedTest
  @ValueSource(strings = {"'APPEND', '{b}k', s", "'COPY', '{b}list', '{b}k'"})
  void bytesStoredByScriptAreLimited(String command) {
    String script =
        "local s = ('x'):rep(1e6) redis.call('RPUSH', '{b}list', s) for i = 1, 300 do redis.call("
            + command
            + ") redis.call('DEL', '{b}k') end";

    assertThat(run("EVAL", script, "0")).contains("script stored more than");
  }

  @Test
  void commandIsChargedByElementsVisitedNotKeySize() {
    run("EVAL", "for i = 1, 20000 do redis.call('ZADD', '{b}z', i, i) end", "0");

    assertThat(
            run(
                "EVAL",
                "for i = 1, 20000 do redis.call('ZRANGE', '{b}z', 0, 0) redis.call('ZSCAN', '{b}z', 0) end return 1",
                "0"))
        .isEqualTo("1");
    assertThat(run("EVAL", "for i = 1, 100 do redis.call('SORT', '{b}z', 'LIMIT', 0, 1) end", "0"))
        .contains("steps");
  }

  /** A string that a script holds once is copied for each occurrence in the reply. */
  @ParameterizedTest
  @ValueSource(strings = {"s", "{ok = s}"})
  void replySizeIsLimited(String element) {
    String script =
        "local s, t = ('x'):rep(1e6), {} for i = 1, 1e5 do t[i] = " + element + " end return t";

    assertThat(run("EVAL", script, "0")).containsPattern("script (ran for|needs) more than");
  }

  /** Followers must reject what the leader rejects, regardless of their own heap usage. */
  @Test
  void overLimitFlagIsLogged() {
    byte[][] adding = bytes("EVAL", "return redis.call('INCR', KEYS[1])", "1", "{b}n");

    List<String> replies =
        run(new BatchItem.Single(adding, true, Permissions.ALL), new BatchItem.Single(adding));

    assertThat(replies.getFirst()).contains("OOM command not allowed");
    assertThat(replies.getLast()).isEqualTo("1");
  }

  /** Below that level the cluster may contain old versions, which lack these commands. */
  @Test
  void scriptsAreUnavailableAtLevel1() {
    machine = machine();
    index = 0;
    apply(new LogEntry.Genesis(1, new SipHash(1, 2)));
    apply(new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    apply(new LogEntry.Raise(1, 1));

    assertThat(run("EVAL", "return 1", "0")).contains("unknown command");
    assertThat(run("SCRIPT", "EXISTS", "x")).isEqualTo("[0]");
  }

  /** A small request must not make its proposer hold gigabytes. */
  @Test
  void transactionScriptsSharePublishLimit() {
    byte[][] publisher =
        bytes(
            "EVAL",
            "local s = string.rep('x', 1e6) for i = 1, 25 do redis.call('publish', 'c', s) end",
            "0");
    List<String> replies =
        run(
            new BatchItem.Transaction(List.of(), List.of(publisher, publisher, publisher)),
            new BatchItem.Single(publisher));
    assertThat(replies.getFirst()).containsOnlyOnce("may publish 64 MiB");
    assertThat(replies.getLast()).doesNotContain("ERR");
  }
}
