package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests the Redis version that scripts and functions see. */
final class ScriptVersionTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  private static final String LIBRARY =
      """
      #!lua name=versions
      local number = redis.REDIS_VERSION_NUM
      if number < 0x080000 then
        redis.register_function('old', function() return 1 end)
      end
      redis.register_function('version', function() return {redis.REDIS_VERSION, number} end)
      """;

  private ShardStateMachine machine = new ShardStateMachine(TABLE, 1, check -> {});

  ScriptVersionTest() {
    apply(new LogEntry.Genesis(1, new SipHash(1, 2)));
    apply(new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    apply(new LogEntry.Raise(1, 2));
    apply(new LogEntry.Libraries(1, 1, List.of(ByteString.copyFromUtf8(LIBRARY))));
  }

  @Test
  void versionFollowsTheFeatureLevel() {
    reports("7.2.4", 0x070204);
    raise();
    reports("8.8.0", 0x080800);
  }

  @Test
  void pinnedVersionAppliesFromLevelThreeAndSurvivesSnapshot() throws IOException {
    pin("7.4.1");
    reports("7.2.4", 0x070204);
    raise();
    reports("7.4.1", 0x070401);

    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    machine.beginSnapshot(snapshot::writeBytes);
    boolean more = true;
    while (more) {
      more = machine.step(Integer.MAX_VALUE);
    }
    machine = new ShardStateMachine(TABLE, 1, check -> {});
    machine.restore(new ByteArrayInputStream(snapshot.toByteArray()));
    reports("7.4.1", 0x070401);

    pin("from a damaged backup");
    reports("8.8.0", 0x080800);
  }

  @Test
  void functionThatIsNoLongerRegisteredFails() {
    assertThat(run("FCALL", "old", "0")).isEqualTo("1");
    raise();
    assertThat(run("FCALL", "old", "0")).contains("does not register this function");
  }

  @Test
  void newSubcommandYieldsItsContainerBelowItsLevel() {
    byte[][] argv = {Ascii.bytes("SCRIPT"), Ascii.bytes("SHOW"), Ascii.bytes("x")};

    assertThat(TABLE.find(argv, 2)).hasToString("script");
    assertThat(TABLE.find(argv, FeatureLevel.REDIS_8)).hasToString("script|show");
  }

  private void reports(String version, int number) {
    String expected = "[\"" + version + "\", " + number + "]";
    assertThat(run("EVAL", "return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}", "0"))
        .isEqualTo(expected);
    assertThat(run("FCALL", "version", "0")).isEqualTo(expected);
  }

  private void raise() {
    apply(new LogEntry.Raise(1, FeatureLevel.REDIS_8));
  }

  private void pin(String version) {
    apply(
        new LogEntry.Settle(1, machine.appliedIndex(), Map.of("reported-redis-version", version)));
  }

  private String run(String... args) {
    BatchId id = new BatchId(new NodeId("ab".repeat(20)), 1, machine.appliedIndex());
    byte[][] argv = Arrays.stream(args).map(Ascii::bytes).toArray(byte[][]::new);
    return Notation.inline(
        apply(new LogEntry.Batch(id, 1, List.of(new BatchItem.Single(argv))))[0]);
  }

  private Reply[] apply(LogEntry entry) {
    return machine.apply(1, machine.appliedIndex() + 1, entry);
  }
}
