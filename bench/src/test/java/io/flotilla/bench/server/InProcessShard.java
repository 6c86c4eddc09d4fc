package io.flotilla.bench.server;

import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/** A shard state machine that owns all slots and has no log or network. Its clock is frozen. */
public final class InProcessShard {
  private static final NodeId NODE = new NodeId("ab".repeat(20));
  private static final long NOW_MILLIS = 1000;

  private final CommandTable table = new CommandTable(CommandGroups.ALL);
  private final ShardStateMachine machine = new ShardStateMachine(table, 1, check -> {});
  private long index;

  public InProcessShard() {
    apply(new LogEntry.Raise(NOW_MILLIS, FeatureLevel.NEWEST));
    apply(new LogEntry.Genesis(NOW_MILLIS, new SipHash(3, 4)));
    apply(new LogEntry.Own(NOW_MILLIS, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
  }

  /** Splits a command at its spaces. */
  public static byte[][] arguments(String line) {
    return Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new);
  }

  /** Runs a write as an entry of its own, or a read as the leader does; throws on an error. */
  public void run(byte[][] argv) {
    Command command = Objects.requireNonNull(table.find(argv));
    Reply reply;
    if (command.body() instanceof Body.Read) {
      reply = machine.read(command, argv, NOW_MILLIS, index);
    } else {
      BatchId id = new BatchId(NODE, 1, index + 1);
      reply = apply(new LogEntry.Batch(id, NOW_MILLIS, List.of(new BatchItem.Single(argv))))[0];
    }
    if (reply == null || reply instanceof Reply.Error) {
      throw new BenchException(command.fullName() + " failed: " + reply);
    }
  }

  private Reply[] apply(LogEntry entry) {
    return machine.apply(1, ++index, entry);
  }
}
