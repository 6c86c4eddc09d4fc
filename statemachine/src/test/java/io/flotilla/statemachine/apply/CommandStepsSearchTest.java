package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.fuzz.SampleCommands;
import io.flotilla.statemachine.keyspace.DatabasesWalk;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.Digest;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * A single command has no undo record, so it must reserve its work before it changes anything. This
 * runs it with fewer steps than {@code command-max-steps} can select.
 */
final class CommandStepsSearchTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  private static final class Shard {
    final ShardState state = new ShardState();
    final List<String> events = new ArrayList<>();
    final CommandExecutor executor;

    Shard() {
      state.initialize(new SipHash(1, 2));
      state.featureLevel = FeatureLevel.NEWEST;
      state.ownership.own(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1));
      state.databases().events((database, eventClass, event, key) -> events.add(event));
      executor = new CommandExecutor(TABLE, state);
    }

    Reply run(Command command, byte[][] argv, long steps, long version) {
      events.clear();
      state.databases().beginWrite(1_700_000_000_000L, version);
      executor.beginEntry(EntryBudget.UNLIMITED);
      executor.begin(Permissions.ALL, Scope.plain(0, false), true, 0, true, version);
      Meter meter = executor.meter();
      meter.worked(meter.stepsLeft() - steps);
      return executor.call(command, argv);
    }

    String digest() {
      Digest digest = new Digest();
      DatabasesWalk walk = state.databases().beginWalk(SlotSet.ALL, digest);
      boolean more = true;
      while (more) {
        more = walk.step(Integer.MAX_VALUE);
      }
      return digest.hex();
    }
  }

  @Test
  void aCommandThatRunsOutOfStepsHasNoEffect() {
    Random random = new Random(TestSeed.get());
    int stops = 0;
    for (List<byte[][]> commands : SampleCommands.of(TABLE, random, TestScale::of)) {
      Shard shard = new Shard();
      Shard reference = new Shard();
      long version = 0;
      for (byte[][] argv : commands) {
        Command command = shard.executor.findInternal(argv);
        if (command.runsScript()) {
          continue;
        }
        List<String> line = Stream.of(argv).map(Ascii::text).toList();
        String before = shard.digest();
        Reply expected = reference.run(command, argv, Long.MAX_VALUE, ++version);
        Meter meter = shard.executor.meter();
        long steps = 0;
        Reply reply = shard.run(command, argv, steps, version);
        while (reply.equals(meter.tooMuchWork()) && !reply.equals(expected)) {
          stops++;
          assertThat(meter.hasRejected()).as("%s is marked as stopped", line).isTrue();
          assertThat(shard.digest()).as("%s with %d steps", line, steps).isEqualTo(before);
          assertThat(shard.events).as("%s with %d steps", line, steps).isEmpty();
          steps += 8 + random.nextLong(steps / 2 + 16);
          reply = shard.run(command, argv, steps, version);
        }
        assertThat(Notation.inline(reply) + shard.events + shard.digest())
            .as("%s with %d steps", line, steps)
            .isEqualTo(Notation.inline(expected) + reference.events + reference.digest());
      }
    }
    assertThat(stops).isPositive();
  }
}
