package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandKeys;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.ValueTransfer;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;

/** Runs a command at the coordinator, on values that it fetches from their shards. */
final class Gathering {
  private final Execution execution;
  private final Shards shards;

  Gathering(Execution execution, Shards shards) {
    this.execution = execution;
    this.shards = shards;
  }

  Reply run(int database, Command command, byte[][] argv, List<DatabaseKey> keys) {
    execution.requestEnvironment();
    SortedMap<DatabaseKey, Supplier<Reply>> fetches = new TreeMap<>();
    for (DatabaseKey key : command.writes() ? CommandKeys.sources(database, command, argv) : keys) {
      fetches.computeIfAbsent(
          key, each -> execution.send(each.database(), ValueTransfer.fetch(each.key())));
    }
    for (DatabaseKey key : keys) {
      fetches.computeIfAbsent(
          key, each -> execution.send(each.database(), ValueTransfer.fetchUncounted(each.key())));
    }
    List<Workspace.Stored> values = new ArrayList<>();
    fetches.forEach((key, reply) -> values.add(Workspace.Stored.of(key, reply.get())));
    if (values.stream().mapToLong(each -> each.payload() == null ? 0 : each.payload().length).sum()
        > shards.maxCommandBytes()) {
      throw AttemptFailed.step(Shards.Failure.TOO_LARGE, Attempt.TOO_LARGE);
    }
    long timeMillis = execution.attempt.time.earliestMillis();
    Workspace.Result result =
        execution
            .workspaceWithEnvironment()
            .run(execution.newCall(database, argv), values, timeMillis, shards.memoryBytes());
    Reply reply = execution.replyOf(result);
    for (Workspace.Change change : result.changes()) {
      var unused =
          execution.send(
              new Operation.Call(
                  change.stored().key().database(),
                  0,
                  false,
                  change.stored().toCommand(),
                  change.events()),
              true);
    }
    return reply;
  }
}
