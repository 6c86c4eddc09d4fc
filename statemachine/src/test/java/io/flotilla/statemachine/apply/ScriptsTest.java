package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.apply.Effects.Effect;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * What holds of scripts because they run in a log: what they do stands beside the other commands as
 * if it were one, and a replica that was restored runs them as one that replayed. What they answer
 * is compared with a real Redis by transcripts. The shard is at feature level 2, whose limits must
 * not change; {@link MeteredScriptsTest} has those of level 3.
 */
final class ScriptsTest {
  private static final CommandTable TABLE = new CommandTable(Families.ALL);

  private final List<String> heard = new ArrayList<>();
  private final List<String> writeCalls = new ArrayList<>();
  private ShardMachine machine = machine();
  private long index;

  ScriptsTest() {
    apply(new Entry.Genesis(1, new SipHash(1, 2)));
    apply(new Entry.Own(1, List.of(new Entry.SlotRange(0, HashSlot.COUNT / 2, 1))));
    apply(new Entry.Raise(1, 2));
  }

  private ShardMachine machine() {
    ShardMachine fresh = new ShardMachine(TABLE, 1, check -> {});
    fresh
        .effects()
        .tell(effect -> {
          if (effect instanceof Effect.Served served) {
            heard.add(Notation.inline(served.reply()));
          }
        });

    fresh.writeCalls((time, seed, argv) -> writeCalls.add(Ascii.text(argv[0])));
    return fresh;
  }

  private Reply[] apply(Entry entry) {
    Reply[] replies =
        machine.apply(1, ++index, EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry))));
    machine.effects().release();
    return replies;
  }

  private List<String> run(Item... items) {
    Entry.Batch batch =
        new Entry.Batch(new BatchId(new NodeId("ab".repeat(20)), 1, index), 1, List.of(items));
    return Arrays.stream(apply(batch)).map(Notation::inline).toList();
  }

  private String run(String... words) {
    return run(item(words)).getFirst();
  }

  private static Item item(String... words) {
    return new Item.Single(bytes(words));
  }

  private static byte[][] bytes(String... words) {
    return Arrays.stream(words).map(Ascii::bytes).toArray(byte[][]::new);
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

  /** Else a replica that took a snapshot would answer NOSCRIPT where the others write. */
  @Test
  void textsAreInSnapshots() throws IOException {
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

  /** A local that lasted from call to call would differ on a replica that was restored. */
  @Test
  void librariesAreInSnapshotsAndTheirLocalsBeginAnew() throws IOException {
    String counter =
        "#!lua name=lib\nlocal n = 0 redis.register_function('f', function() n = n + 1 return n end)";
    Entry libraries = new Entry.Libraries(1, 7, List.of(ByteString.copyFromUtf8(counter)));
    apply(libraries);
    assertThat(run(item("FCALL", "f", "0"), item("FCALL", "f", "0"))).containsExactly("1", "1");
    byte[] snapshot = snapshot();

    machine = machine();
    machine.restore(new ByteArrayInputStream(snapshot));
    apply(new Entry.Libraries(1, 6, List.of())); // from a leader that follows the metadata late

    assertThat(run("FCALL", "f", "0")).isEqualTo("1");
  }

  private static String sha1(String text) {
    return Sha1.hex(Ascii.bytes(text));
  }

  /** Clients that write values into their scripts must not fill the heap. */
  @Test
  void theTextWhoseUseIsLongestAgoIsForgottenFirst() {
    String used = "return 'used'";
    String unused = "return 'unused'";
    run("SCRIPT", "LOAD", used);
    run("SCRIPT", "LOAD", unused);
    for (int i = 0; i < KeptScripts.MOST - 1; i++) {
      if (i == 9) {
        run("EVALSHA", sha1(used), "0");
      }
      run("SCRIPT", "LOAD", "return " + i);
    }

    assertThat(run("SCRIPT", "EXISTS", sha1(used), sha1(unused), sha1("return 9")))
        .isEqualTo("[1, 0, 1]");
  }

  @Test
  void whoWaitsIsServedBehindTheScript() {
    apply(
        new Entry.Batch(
            new BatchId(new NodeId("ab".repeat(20)), 1, 9),
            1,
            List.of(new Item.Single(argv("BLPOP {b}q 0")))));

    String reply =
        run(
            "EVAL",
            "redis.call('RPUSH', KEYS[1], 'a', 'b') return redis.call('LLEN', KEYS[1])",
            "1",
            "{b}q");

    assertThat(reply).isEqualTo("2");
    assertThat(heard).containsExactly("[\"{b}q\", \"a\"]");
  }

  /** Who repeats the calls elsewhere must not do twice what a script did. */
  @Test
  void writesOfAScriptAreToldOneByOne() {
    writeCalls.clear();
    run("EVAL", "redis.call('SET', KEYS[1], 1) redis.call('INCR', KEYS[1])", "1", "{b}a");
    run("SET", "{b}a", "1");

    assertThat(writeCalls).containsExactly("SET", "INCR", "SET");
  }

  /** A script may use keys that it has not declared, but none of another shard. */
  @Test
  void aKeyOfAnotherShardIsAnError() {
    String foreign = "a"; // slot 15495
    assertThat(run("EVAL", "return redis.call('SET', '{b}x', 1)", "0")).isEqualTo("OK");
    assertThat(run("EVAL", "return redis.call('SET', '" + foreign + "', 1)", "0"))
        .contains("Script attempted to access a non local key in a cluster node");
    assertThat(HashSlot.of(Ascii.bytes(foreign))).isGreaterThan(HashSlot.COUNT / 2);
  }

  /** In MULTI a script is a command as others are, and the transaction goes on behind its error. */
  @Test
  void scriptsRunInTransactions() {
    List<String> replies =
        run(
            new Item.Transaction(
                List.of(),
                List.of(
                    bytes("EVAL", "return redis.call('BLPOP', KEYS[1], 0)", "1", "{b}none"),
                    bytes("EVAL", "error('no')", "0"),
                    bytes("BLPOP", "{b}none", "0"),
                    bytes("INCR", "{b}n"))));

    assertThat(replies.getFirst()).startsWith("[nil, -").endsWith(", nil[], 1]");
  }

  /** Whatever a script loops around, the shard must go on soon. */
  @Test
  void runawaysEndAndKeepWhatTheyWrote() {
    assertThat(run("EVAL", "while true do redis.call('INCR', KEYS[1]) end", "1", "{b}n"))
        .contains("steps");
    assertThat(Long.parseLong(run("INCR", "{b}n"))).isBetween(100_000L, 2_000_000L);
    assertThat(run("EVAL", "local t = {} while true do t[#t + 1] = ('x'):rep(1000) .. #t end", "0"))
        .contains("bytes of memory");
    assertThat(run("EVAL", "local t = {1} for i = 1, 60 do t = {t, t} end return t", "0"))
        .startsWith("-");
  }

  /**
   * Keys are no part of a script's own memory: without a bound of theirs, one entry would end every
   * replica.
   */
  @ParameterizedTest
  @ValueSource(strings = {"'APPEND', '{b}k', s", "'COPY', '{b}list', '{b}k'"})
  void whatAScriptStoresIsBounded(String command) {
    String script =
        "local s = ('x'):rep(1e6) redis.call('RPUSH', '{b}list', s) for i = 1, 300 do redis.call("
            + command
            + ") redis.call('DEL', '{b}k') end";

    assertThat(run("EVAL", script, "0")).contains("script stored more than");
  }

  @Test
  void aCommandPaysForWhatItWalksThroughAndNotForTheSizeOfItsKey() {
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

  /** A string that a script holds once is copied for each place that it has in the reply. */
  @ParameterizedTest
  @ValueSource(strings = {"s", "{ok = s}"})
  void aReplyIsBounded(String element) {
    String script =
        "local s, t = ('x'):rep(1e6), {} for i = 1, 1e5 do t[i] = " + element + " end return t";

    assertThat(run("EVAL", script, "0")).containsPattern("script (ran for|needs) more than");
  }

  /** Followers must refuse what the leader refuses, whatever their own heaps hold. */
  @Test
  void thatMemoryWasShortStandsInTheLog() {
    byte[][] adding = bytes("EVAL", "return redis.call('INCR', KEYS[1])", "1", "{b}n");

    List<String> replies = run(new Item.Single(adding, true, Rights.ALL), new Item.Single(adding));

    assertThat(replies.getFirst()).contains("OOM command not allowed");
    assertThat(replies.getLast()).isEqualTo("1");
  }

  /** Below the level, old programs are in the cluster, which do not know the commands. */
  @Test
  void anOldClusterHasNoScripts() {
    machine = machine();
    index = 0;
    apply(new Entry.Genesis(1, new SipHash(1, 2)));
    apply(new Entry.Own(1, List.of(new Entry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    apply(new Entry.Raise(1, 1));

    assertThat(run("EVAL", "return 1", "0")).contains("unknown command");
    assertThat(run("SCRIPT", "EXISTS", "x")).isEqualTo("[0]");
  }

  /** A small request must not make its proposer hold gigabytes. */
  @Test
  void whatTheScriptsOfATransactionPublishIsBoundedTogether() {
    byte[][] loud =
        bytes(
            "EVAL",
            "local s = string.rep('x', 1e6) for i = 1, 25 do redis.call('publish', 'c', s) end",
            "0");
    List<String> replies =
        run(new Item.Transaction(List.of(), List.of(loud, loud, loud)), new Item.Single(loud));
    assertThat(replies.getFirst()).containsOnlyOnce("may publish 64 MiB");
    assertThat(replies.getLast()).doesNotContain("ERR");
  }
}
