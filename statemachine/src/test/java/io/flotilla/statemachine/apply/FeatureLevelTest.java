package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Old and new versions must apply the same log identically: the new version rejects commands that
 * the old one lacks until an entry raises the feature level.
 */
final class FeatureLevelTest {
  private static final Reply.Error UNKNOWN = Reply.error("ERR unknown command 'NEWER'");

  private static final CommandTable TABLE =
      new CommandTable(
          List.of(
              CommandGroup.of(
                  "test",
                  List.of(
                      List.of(
                          CommandSpec.write(
                                  "LEVEL key",
                                  (context, arguments) -> Reply.integer(context.featureLevel()))
                              .summary("Replies with the feature level."),
                          CommandSpec.write("NEWER key", (context, arguments) -> Reply.OK)
                              .summary("Writes from level 2 on.")
                              .level(2),
                          CommandSpec.read("NEWER-READ key", (context, arguments) -> Reply.OK)
                              .summary("Reads from level 2 on.")
                              .level(2))))));

  private final ShardStateMachine machine = new ShardStateMachine(TABLE, 1, check -> {});
  private long index;

  FeatureLevelTest() {
    apply(new LogEntry.Genesis(1, new SipHash(1, 2)));
    apply(new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
  }

  private Reply[] apply(LogEntry entry) {
    return machine.apply(1, ++index, entry);
  }

  private Reply run(BatchItem item) {
    BatchId id = new BatchId(new NodeId("ab".repeat(20)), 1, 1);
    return apply(new LogEntry.Batch(id, 1, List.of(item)))[0];
  }

  private Reply run(String line) {
    return run(new BatchItem.Single(argv(line)));
  }

  @Test
  void newerCommandIsUnknownUntilLevelIsRaised() {
    BatchItem transaction =
        new BatchItem.Transaction(List.of(), List.<byte[][]>of(argv("NEWER k")));
    for (int level = 0; level < 2; level++) {
      apply(new LogEntry.Raise(1, level));
      assertThat(run("NEWER k")).isEqualTo(UNKNOWN);
      assertThat(run(transaction)).isEqualTo(Reply.array(UNKNOWN));
    }
    apply(new LogEntry.Raise(1, 2));
    assertThat(run("NEWER k")).isEqualTo(Reply.OK);
    assertThat(run(transaction)).isEqualTo(Reply.array(Reply.OK));
  }

  @Test
  void newerReadIsUnknownUntilLevelIsRaised() {
    byte[][] argv = argv("NEWER-READ k");
    var command = requireNonNull(TABLE.find(argv));
    assertThat(machine.read(command, argv, 1, 1)).isInstanceOf(Reply.Error.class);
    apply(new LogEntry.Raise(1, 2));
    assertThat(machine.read(command, argv, 1, 1)).isEqualTo(Reply.OK);
  }

  @Test
  void commandCanQueryFeatureLevel() {
    apply(new LogEntry.Raise(1, 1));
    assertThat(run("LEVEL k")).isEqualTo(Reply.integer(1));
    apply(new LogEntry.Raise(1, 2));
    assertThat(run("LEVEL k")).isEqualTo(Reply.integer(2));
    apply(new LogEntry.Raise(1, 1)); // late or duplicate: the level never decreases
    assertThat(run("LEVEL k")).isEqualTo(Reply.integer(2));
  }

  @Test
  void unsupportedLevelStopsReplica() {
    assertThatThrownBy(() -> apply(new LogEntry.Raise(1, FeatureLevel.NEWEST + 1)))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("feature level " + (FeatureLevel.NEWEST + 1));
  }
}
