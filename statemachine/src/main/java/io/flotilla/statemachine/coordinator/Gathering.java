package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandKeys;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.ValueTransfer;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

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
    List<DatabaseKey> sources =
        command.writes() ? CommandKeys.sources(database, command, argv) : keys;
    if (ReadPattern.of(command) == ReadPattern.EVERYTHING
        || execution.attempt.placement().featureLevel() < FeatureLevel.PARTIAL_VALUES) {
      return runOn(wholeValues(keys, sources), database, argv, UnaryOperator.identity());
    }
    PartialValues partial = new PartialValues(execution, shards, command, keys);
    byte[][] equivalent = partial.fetch(argv, sources);
    return runOn(partial.values(), database, equivalent, partial::complete);
  }

  private List<Workspace.Stored> wholeValues(List<DatabaseKey> keys, List<DatabaseKey> sources) {
    SortedMap<DatabaseKey, Supplier<Reply>> fetches = new TreeMap<>();
    for (DatabaseKey key : sources) {
      fetches.computeIfAbsent(
          key, each -> execution.send(each.database(), ValueTransfer.fetch(each.key())));
    }
    for (DatabaseKey key : keys) {
      fetches.computeIfAbsent(
          key, each -> execution.send(each.database(), ValueTransfer.fetchUncounted(each.key())));
    }
    List<Workspace.Stored> values = new ArrayList<>();
    fetches.forEach((key, reply) -> values.add(Workspace.Stored.of(key, reply.get())));
    return values;
  }

  private Reply runOn(
      List<Workspace.Stored> values,
      int database,
      byte[][] argv,
      UnaryOperator<Workspace.Change> completion) {
    if (values.stream().mapToLong(each -> each.payload() == null ? 0 : each.payload().length).sum()
        > shards.maxCommandBytes()) {
      throw AttemptFailed.step(Shards.Failure.TOO_LARGE, AttemptMemory.TOO_LARGE);
    }
    long timeMillis = execution.attempt.time.earliestMillis();
    Workspace.Result result =
        execution
            .workspaceWithEnvironment()
            .run(execution.newCall(database, argv), values, timeMillis, shards.memoryBytes());
    Reply reply = execution.replyOf(result);
    // A completion may read a key that one of the writes deletes.
    for (Workspace.Change change : result.changes().stream().map(completion).toList()) {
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
