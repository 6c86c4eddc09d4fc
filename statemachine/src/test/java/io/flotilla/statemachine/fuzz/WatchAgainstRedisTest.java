package io.flotilla.statemachine.fuzz;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.commands.transactions.TransactionCommands;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.statemachine.transcripts.RespConnection;
import io.flotilla.statemachine.transcripts.ServerVersion;
import io.flotilla.testing.TestSeed;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Watches a key of each random write, and compares the outcome of EXEC with that of Redis 8. */
@Tag("slow")
final class WatchAgainstRedisTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final int CASES = Integer.getInteger("watch.cases", 10);

  private final BareMachine ours = new BareMachine(TABLE);
  private final Random random = new Random(TestSeed.get());
  private final Map<String, String> differences = new TreeMap<>();

  @Test
  void sameWritesAbort() {
    assumeTrue(RealRedis.isInstalled(), "redis-server is not installed");
    try (RealRedis redis = RealRedis.startStandalone();
        RespConnection theirs = redis.connect()) {
      ServerVersion version = redis.version();
      assumeTrue(version.meets("8.8"), "older versions signal other writes");
      Grammar grammar = Grammar.read(version);
      Generator generator =
          new Generator(grammar, grammar.names(), new CommandFilter(TABLE, version));
      ours.verifyReads(false);
      for (int i = 0; i < CASES; i++) {
        ours.clock(System.currentTimeMillis());
        ours.reset();
        theirs.call("FLUSHALL");
        generator.of(random.nextLong()).steps().stream()
            .filter(Step::isPipelined)
            .flatMap(step -> step.lines().stream())
            .forEach(line -> compare(line, theirs));
      }
    }
    assertThat(differences.values()).as("with seed %s", TestSeed.get()).isEmpty();
  }

  private void compare(FuzzCommand line, RespConnection theirs) {
    Command command = requireNonNull(TABLE.find(line.argv()));
    int[] keys = command.acceptsCount(line.size()) ? command.keyIndexes(line.argv()) : null;
    if (!command.writes() || keys == null || keys.length == 0) {
      return;
    }
    byte[] key = line.argv()[keys[random.nextInt(keys.length)]];
    byte[][] watch = {Ascii.bytes("WATCH"), key};
    long token = ((Reply.Int) ((Reply.Array) ours.execute(watch)).elements().getFirst()).value();
    Reply reply = ours.execute(line.argv());
    byte[][] check = TransactionCommands.checkTokenArguments(key, token);
    boolean runs =
        Reply.ONE.equals(ours.machine().read(TransactionCommands.CHECK_TOKEN, check, 0, 0));

    theirs.call(watch);
    theirs.call(line.argv());
    theirs.call("MULTI");
    // Redis does not signal a key that BITFIELD creates with writes that all fail.
    boolean createdSilently = line.name().equals("BITFIELD") && token < 0 && !runs;
    if (runs != (theirs.call("EXEC") instanceof Reply.Array) && !createdSilently) {
      differences.putIfAbsent(
          line.name() + runs,
          "%s returns %s and %s %s%n"
              .formatted(
                  line,
                  Notation.inline(reply),
                  runs ? "does not signal" : "signals",
                  Ascii.text(key)));
    }
  }
}
