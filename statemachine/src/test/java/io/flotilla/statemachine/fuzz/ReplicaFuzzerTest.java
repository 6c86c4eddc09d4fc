package io.flotilla.statemachine.fuzz;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.changes.ChangeRecorder;
import io.flotilla.statemachine.changes.KeyContents;
import io.flotilla.statemachine.changes.ModelReplica;
import io.flotilla.statemachine.changes.RespCommands;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.statemachine.transcripts.ServerSubject;
import io.flotilla.statemachine.transcripts.ServerVersion;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the differential fuzzer's cases on the state machine, and sends their change records to a
 * real Redis that is its replica. Keys, TTLs and stream groups must be equal. The master's clock is
 * a minute behind, so it still writes to keys that the replica takes as expired.
 */
@Tag("slow")
final class ReplicaFuzzerTest {

  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final int STEPS_PER_COMPARISON = 100;
  private static final Duration CLOCK_OFFSET = Duration.ofMinutes(1);

  private static final Pattern NEEDS_FIELD_TTLS =
      Pattern.compile("(?i)^H(P?EXPIRE(AT)?|[GS]ETEX) ");
  private static final Pattern NEEDS_REDIS_8_STREAMS =
      Pattern.compile("(?i)^(XNACK|XCFGSET|XIDMPRECORD) |^X(ADD|TRIM) .*(ACKED|IDMP)");

  private RealRedis redis;
  private ServerSubject replica;
  private ScriptedMaster link;

  @BeforeEach
  void attachReplica() throws IOException {
    assumeTrue(RealRedis.isInstalled(), "redis-server is not installed");
    redis = RealRedis.startStandalone();
    replica = redis.session(2);
    link = new ScriptedMaster(replica);
  }

  @AfterEach
  void stopReplica() throws IOException {
    if (RealRedis.isInstalled()) {
      link.close();
      replica.close();
      redis.close();
    }
  }

  @Test
  void replicaEqualsMaster() throws IOException {
    fuzz(TestScale.of(60), Fuzzer.commandGroups(), "");
    String stats = Notation.format(replica.execute(Notation.arguments("INFO stats")));
    assertThat(stats).contains("unexpected_error_replies:0");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "strings SET",
        "strings INCRBY",
        "keys DEL",
        "keys PEXPIREAT",
        "keys PERSIST",
        "hashes HSET",
        "hashes HDEL",
        "lists RPOP",
        "sets SREM",
        "sortedsets RESTORE",
        "sortedsets ZREMRANGEBYRANK",
        "streams XADD",
        "streams XTRIM",
        "streams XCLAIM",
        "streams XACK",
        "streams XGROUP"
      })
  void missingKindOfRecordIsDetected(String fault) {
    String[] groupAndName = fault.split(" ", 2);

    assertThatThrownBy(() -> fuzz(200, List.of(groupAndName[0], "strings"), groupAndName[1]))
        .hasMessageContaining("the replica's keys");
  }

  private void fuzz(int cases, List<String> groups, String droppedCommand) throws IOException {
    Generator generator =
        new Generator(
            Grammar.read(ServerVersion.TARGET),
            groups,
            new CommandFilter(TABLE, ServerVersion.TARGET));
    for (int i = 0; i < cases; i++) {
      new CaseRun(generator.of(TestSeed.get() * 1_000_000 + i), droppedCommand).run();
    }
  }

  private boolean hasFieldTtls() {
    ServerVersion version = redis.version();
    return version.isValkey() || !version.isBefore("7.4");
  }

  private boolean canHold(FuzzCommand line) {
    List<String> arguments = new ArrayList<>();
    for (int i = 0; i < line.size(); i++) {
      arguments.add(line.text(i).replace('\n', ' ').replace('\r', ' '));
    }
    String text = String.join(" ", arguments);
    boolean isRedis8 = !redis.version().isValkey() && !redis.version().isBefore("8.8");
    return (hasFieldTtls() || !NEEDS_FIELD_TTLS.matcher(text).find())
        && (isRedis8 || !NEEDS_REDIS_8_STREAMS.matcher(text).find());
  }

  private final class CaseRun {
    private final Generator.Case generated;
    private final String droppedCommand;
    private final Random random;
    private final BareMachine master = new BareMachine(TABLE);
    private final List<ByteString> unsent = new ArrayList<>(List.of(RespCommands.of("FLUSHALL")));
    private long nowMillis = System.currentTimeMillis() - CLOCK_OFFSET.toMillis();

    CaseRun(Generator.Case generated, String droppedCommand) {
      this.generated = generated;
      this.droppedCommand = droppedCommand;
      this.random = new Random(generated.seed());
      // The replica keeps its default limits. Only this one changes the bytes of a value.
      Map<String, String> limits = new TreeMap<>(generated.config().limits());
      limits.remove("hll-sparse-max-bytes");
      master.settings(limits);
      master.clock(nowMillis);
      master.reset();
      master.verifyReads(false);
    }

    void run() throws IOException {
      List<Step> steps = generated.steps();
      for (int i = 0; i < steps.size(); i++) {
        Step step = steps.get(i);
        record(() -> execute(step));
        if (random.nextInt(20) == 0) {
          master.clock(++nowMillis);
        }
        if (i % STEPS_PER_COMPARISON == 0 || i == steps.size() - 1) {
          compare(i);
        }
      }
    }

    private void execute(Step step) {
      List<FuzzCommand> lines =
          step.lines().stream().filter(ReplicaFuzzerTest.this::canHold).toList();
      switch (step.kind()) {
        case TRANSACTION -> master.transaction(lines.stream().map(FuzzCommand::argv).toList());
        case RESTORE_ORACLE_DUMP, RESTORE_OWN_DUMP -> {
          if (master.execute(lines.getFirst().argv()) instanceof Reply.Bulk payload) {
            master.execute(lines.getLast().replaced(3, payload.bytes()).argv());
          }
        }
        default -> lines.forEach(line -> master.execute(line.argv()));
      }
    }

    private void record(Runnable entries) {
      ChangeRecorder recorder = master.machine().changes();
      recorder.start(Long.MAX_VALUE);
      entries.run();
      ChangeRecorder.Result result = recorder.finish(0);
      if (!(result instanceof ChangeRecorder.Result.Recorded recorded)) {
        throw new AssertionError("seed " + generated.seed() + ": " + result);
      }
      recorded.changes().getChangesList().stream()
          .flatMap(change -> ModelReplica.parse(change.getCommands()).stream())
          .filter(argv -> !Ascii.text(argv[0]).equalsIgnoreCase(droppedCommand))
          .forEach(argv -> unsent.add(RespCommands.of((Object[]) argv)));
    }

    private void compare(int stepIndex) throws IOException {
      nowMillis += 5; // The short TTLs end.
      master.clock(nowMillis);
      record(() -> master.control(now -> new LogEntry.Sweep(now, master.machine().due(now, 1000))));
      ByteString sent = ByteString.copyFrom(unsent);
      unsent.clear();
      link.replicate(sent);
      Map<String, String> actual = new KeyContents(replica::execute, hasFieldTtls()).all();
      Map<String, String> expected = new KeyContents(master::execute, hasFieldTtls()).all();
      Map<String, String> unexpected = new TreeMap<>(actual);
      unexpected.entrySet().removeAll(expected.entrySet());
      expected.entrySet().removeAll(actual.entrySet());
      assertThat(unexpected)
          .as(() ->
              "the replica's keys with seed %s at step %s, after %s"
                  .formatted(generated.seed(), stepIndex, ModelReplica.lines(sent)))
          .isEqualTo(expected);
    }
  }
}
