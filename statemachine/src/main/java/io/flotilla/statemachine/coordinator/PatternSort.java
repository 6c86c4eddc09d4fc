package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.commands.keys.SortByLookups;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.ValueTransfer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;

/** Runs one SORT whose BY or GET patterns read keys on any shards. */
final class PatternSort implements SortByLookups.KeyReader {
  private final Execution execution;
  private final int database;
  private final long maxBytes;
  private long reservedBytes;
  private boolean stores;

  PatternSort(Execution execution, int database, long maxBytes) {
    this.execution = execution;
    this.database = database;
    this.maxBytes = maxBytes;
  }

  Reply run(Permissions caller, Command command, byte[][] argv) {
    try {
      caller.checkSortPatterns(command, argv);
      SortByLookups sort = new SortByLookups(command, argv);
      byte[] destination = sort.destination();
      stores = destination != null;
      List<Reply> output = sort.output(this);
      return destination == null ? Reply.array(output) : store(output, destination);
    } catch (CommandException rejected) {
      return rejected.reply();
    }
  }

  @Override
  public Supplier<Reply> read(byte[][] argv) {
    // A set that is stored gets a defined order, as it does in a script.
    Operation.Call call =
        stores
            ? new Operation.Call(database, 0, true, argv, null)
            : execution.newCall(database, argv);
    return execution.attempt.readAtLeader(new DatabaseKey(database, argv[1]), call);
  }

  @Override
  public void reserve(long bytes) {
    reservedBytes += bytes;
    if (reservedBytes > maxBytes) {
      throw execution.attempt.overLimit(Meter.replyTooLarge(maxBytes));
    }
  }

  /** SORT itself stores a temporary list, so that the encoding and the events are its own. */
  private Reply store(List<Reply> output, byte[] destination) {
    byte[] temporary = Arrays.copyOf(destination, destination.length + 1);
    Workspace.Stored list = new Workspace.Stored(new DatabaseKey(database, temporary), null);
    if (!output.isEmpty()) {
      List<byte[]> push = new ArrayList<>(List.of(Ascii.bytes("RPUSH"), temporary));
      output.forEach(
          each -> push.add(each instanceof Reply.Bulk bulk ? bulk.bytes() : new byte[0]));
      list =
          execution
              .runOn(List.of(list), database, push.toArray(byte[][]::new))
              .changes()
              .getFirst()
              .stored();
    }
    DatabaseKey key = new DatabaseKey(database, destination);
    ValueTransfer.Description description =
        ValueTransfer.Description.of(read(ValueTransfer.describe(destination, 0, false)).get());
    Workspace.Stored old =
        new Workspace.Stored(
            key, description == null ? null : new Operand(execution, key, description).payload());
    byte[][] sort = {
      Ascii.bytes("SORT"),
      temporary,
      Ascii.bytes("BY"),
      Ascii.bytes("nosort"),
      Ascii.bytes("STORE"),
      destination
    };
    Workspace.Result result = execution.runOn(List.of(list, old), database, sort);
    for (Workspace.Change change : result.changes()) {
      var unused =
          execution.send(
              new Operation.Call(database, 0, false, change.stored().toCommand(), change.events()),
              true);
    }
    return result.reply();
  }
}
