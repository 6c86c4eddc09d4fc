package io.flotilla.statemachine.changes;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.changes.Change;
import io.flotilla.proto.changes.EntryChanges;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class ChangeRecorderTest {

  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final long NOW = 1_800_000_000_000L;

  private final BareMachine master = new BareMachine(TABLE);

  ChangeRecorderTest() {
    master.reset();
    master.clock(NOW);
  }

  private Reply run(String line) {
    return master.execute(Notation.arguments(line));
  }

  private ChangeRecorder.Result record(long maxBytes, Runnable entry) {
    master.machine().changes().start(maxBytes);
    entry.run();
    return master.machine().changes().finish(1);
  }

  private EntryChanges record(Runnable entry) {
    return ((ChangeRecorder.Result.Recorded) record(Long.MAX_VALUE, entry)).changes();
  }

  private static String text(EntryChanges changes) {
    List<ByteString> commands = changes.getChangesList().stream().map(Change::getCommands).toList();
    return String.join("; ", ModelReplica.lines(ByteString.copyFrom(commands)));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          DBSIZE               | SET k v EX 10              | SET k v PXAT 1800000010000
          SET k v              | SET k w NX                 | ``
          SET k v              | LPUSH k x                  | ``
          SET k v              | EXPIRE k 5                 | PEXPIREAT k 1800000005000
          SET k v              | EXPIRE k -1                | DEL k
          SET k 1              | INCRBYFLOAT k 0.5          | SET k 1.5
          SET k v              | DELEX k IFEQ v             | DEL k
          SADD s m             | SPOP s                     | DEL s
          RPUSH b x y          | BLPOP a b 0                | LPOP b
          RPUSH b x y          | BLMPOP 0 2 a b RIGHT       | RPOP b 1
          RPUSH a x            | BLMOVE a b LEFT RIGHT 0    | LMOVE a b LEFT RIGHT
          RPUSH a x            | BRPOPLPUSH a b 0           | RPOPLPUSH a b
          ZADD z 1 a 2 b       | BZPOPMAX y z 0             | ZPOPMAX z
          ZADD z 1 a 2 b       | BZMPOP 0 1 z MIN COUNT 5   | ZPOPMIN z 5
          ZADD z 0 a 0 b 0 c   | ZREMRANGEBYLEX z [b +      | ZREMRANGEBYRANK z 1 2
          DBSIZE               | ZADD z CH 0x10 0xa 1e3 b   | ZADD z CH 16 0xa 1000 b
          DBSIZE               | ZINCRBY z 0x1p-1 a         | ZINCRBY z 0.5 a
          DBSIZE               | GEOADD g NX 0x1 +2.50 0x3  | GEOADD g NX 1 2.5 0x3
          BLPOP q 0            | RPUSH q x                  | RPUSH q x; LPOP q
          DBSIZE               | XADD x * f v               | XADD x 1800000000000-0 f v
          XADD x 1 f v         | XADD x IDMP p i * f v      | MULTI; XADD x 1800000000000-0 f v; XIDMPRECORD x p i 1800000000000-0; EXEC
          TOPK.RESERVE t 9 9000 7 0.9 | TOPK.ADD t a        | TOPK.ADD t a
          XADD x 1 f v         | XADD x MINID 2 2 f v       | XADD x MAXLEN 1 2-0 f v
          HSET h f v           | HEXPIRE h 1 FIELDS 1 f     | HPEXPIREAT h 1800000001000 FIELDS 1 f
          HSETEX h EX 9 FIELDS 1 f v | HPERSIST h FIELDS 1 f | MULTI; HPEXPIREAT h 35184372088832 FIELDS 1 f; HPERSIST h FIELDS 1 f; EXEC
          SET a x              | BITOP NOT b a              | BITOP NOT b a
          SET a x              | BITOP ONE b a              | SET b x
          ZADD z 1.5 a         | ZUNIONSTORE z 1 z WEIGHTS 0.9 | ZUNIONSTORE z 1 z WEIGHTS 0.9
          ZADD z 1 a           | ZUNIONSTORE u 3 z z z      | ZUNIONSTORE u 3 z z z
          DBSIZE               | EVAL "redis.call('incr','a') redis.call('incr','a')" 1 a | MULTI; incr a; incr a; EXEC
          SET flotilla:import:1:{1} v | RENAME flotilla:import:1:{1} k | SET k v
          """)
  void writeHasThisRecord(String before, String write, String expected) {
    run(before);

    assertThat(text(record(() -> run(write)))).isEqualTo(expected);
  }

  @Test
  void expirationPrecedesTheWriteThatFindsIt() {
    run("SET k 5 PX 10");
    run("HSETEX h PX 10 FIELDS 1 f v");
    run("HSET h g v");
    master.clock(NOW + 10);

    assertThat(text(record(() -> run("INCR k")))).isEqualTo("MULTI; DEL k; INCR k; EXEC");
    List<DatabaseKey> due = master.machine().due(NOW + 10, 10);
    assertThat(text(record(() -> master.control(now -> new LogEntry.Sweep(now, due)))))
        .isEqualTo("HDEL h f");
  }

  @ParameterizedTest
  @CsvSource({
    "HSET k, HSET k f v",
    "HSET k, HINCRBYFLOAT k 7 1",
    "HSET k, HGETDEL k FIELDS 1 8",
    "RPUSH k, LPUSH k v",
    "SADD k, SPOP k 2",
    "ZADD k, ZADD k 1 m",
    "ZADD k, ZREMRANGEBYSCORE k 0 5000",
    "XADD k 1, XADD k MAXLEN ~ 5 * f v",
    "XADD k 1, XGROUP CREATE k g $",
    "SADD k, EXPIRE k 100",
    "SADD k, SORT k DESC STORE other",
    "SADD k, SORT k BY {k}:* GET # STORE other",
    "SADD k, PFMERGE other",
    "SADD k, ZINTERSTORE other 2 k k WEIGHTS 0.5 0",
    "ZADD k, ZDIFFSTORE other 2 k absent",
    "ZADD k, ZRANGESTORE other k 5 +inf BYSCORE",
    "SADD k, RENAME k other"
  })
  void smallWriteToLargeValueHasSmallRecord(String prefix, String write) {
    run(
        IntStream.range(0, 20_000)
            .mapToObj(i -> " " + i)
            .collect(Collectors.joining("", prefix, "")));

    assertThat(record(() -> run(write)).getSerializedSize()).isBetween(20, 100);
  }

  @Test
  void recordsNameWhatTheReplicaNeeds() {
    assertThat(record(() -> run("JSON.SET j $ 1")).getRequirementsList()).containsExactly("ReJSON");
    assertThat(record(() -> run("TOPK.RESERVE t 3")).getRequirementsList()).containsExactly("bf");
    assertThat(record(() -> run("HSETEX h EX 9 FIELDS 1 f v")).getRequirementsList())
        .containsExactly("hash-field-ttl");
    assertThat(record(() -> run("HSETEX h FIELDS 1 f v")).getRequirementsList()).isEmpty();
  }

  @Test
  void resultsThatOnlyTheRecordsKeepAreLimited() {
    run("SETRANGE source 1000000 x");
    String script =
        "EVAL \"for i = 1, ARGV[1] do redis.call('BITOP', 'ONE', 'result' .. i, 'source') end\" 0 ";

    assertThat(record(100_000, () -> run(script + 1)))
        .isInstanceOf(ChangeRecorder.Result.Recorded.class);
    assertThat(record(5_000_000, () -> run(script + 9)))
        .isInstanceOf(ChangeRecorder.Result.Lost.class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "ZUNIONSTORE out 3 z z z",
        "ZUNIONSTORE out 1 z WEIGHTS 0x2",
        "ZUNIONSTORE out 1 z AGGREGATE COUNT AGGREGATE SUM",
        "ZUNIONSTORE out 1 z WEIGHTS 1e-310",
        "ZRANGESTORE out z - + BYLEX",
        "ZRANGESTORE out z 0x0 9 BYSCORE",
        "SORT z BY {z}:* ALPHA STORE out",
        "SORT hex STORE out"
      })
  void resultThatAReplicaCannotReproduceIsSent(String write) {
    run("ZADD z 0.1 a 0.2 b");
    run("RPUSH hex 0x10");

    assertThat(text(record(() -> run(write)))).startsWith("RESTORE out ");
  }

  @Test
  void temporaryValueIsSentOnlyIfALaterRecordUsesIt() {
    run("SETRANGE source 1000000 x");
    String script =
        "EVAL \"for i = 1, 20 do redis.call('BITOP', 'ONE', 'tmp', 'source') end %s redis.call('DEL', 'tmp')\" 0";
    ChangeRecorder.Result unused = record(3_000_000, () -> run(script.formatted("")));
    EntryChanges used = record(() -> run(script.formatted("redis.call('COPY', 'tmp', 'kept')")));

    assertThat(text(((ChangeRecorder.Result.Recorded) unused).changes())).isEqualTo("DEL tmp");
    assertThat(used.getSerializedSize()).isBetween(1_000_000, 1_001_000);
  }

  /** A new command must get a record whose size follows its request, or a reason here. */
  @Test
  void onlyKnownCommandsSendWholeValues() {
    List<String> valueIsInTheRequestOrSmall =
        List.of(
            "set",
            "setex",
            "psetex",
            "setnx",
            "getset",
            "msetnx",
            "msetex",
            "restore",
            "restore-asking",
            "incrbyfloat",
            "increx",
            "getdel",
            "delex",
            "delifeq",
            "pfdebug");
    List<String> chooseTheirRecord =
        List.of(
            "bitop",
            "sort",
            "zunionstore",
            "zinterstore",
            "zdiffstore",
            "zrangestore",
            "spop",
            "zremrangebyrank",
            "zremrangebyscore",
            "zremrangebylex",
            "flushdb",
            "flushall",
            "swapdb");
    List<String> dependOnTheMathLibrary =
        List.of("georadius", "georadiusbymember", "geosearchstore");

    assertThat(TABLE.all())
        .filteredOn(
            each -> each.has(CommandFlag.WRITE) && Propagation.of(each) == Propagation.STATE)
        .extracting(Command::fullName)
        .isSubsetOf(
            Stream.of(valueIsInTheRequestOrSmall, chooseTheirRecord, dependOnTheMathLibrary)
                .flatMap(List::stream)
                .toList());
  }

  @Test
  void lackOfMemoryLosesTheRecordsButNotTheWrite() {
    String value = "v".repeat(2000);

    assertThat(record(1000, () -> run("SET k " + value)))
        .isInstanceOf(ChangeRecorder.Result.Lost.class);
    assertThat(run("STRLEN k")).isEqualTo(Reply.integer(2000));
    assertThat(text(record(() -> run("DEL k")))).isEqualTo("DEL k");
  }
}
