package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.command.ScriptRunner;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.WrongTypeException;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;

/**
 * Runs a command's function for a transaction across shards, which has already checked its keys.
 */
final class DirectCalls {
  private DirectCalls() {}

  /**
   * Runs a read or a write, and charges the context's meter. A write needs a {@link WriteContext}.
   */
  static Reply run(ReadContext context, Command command, Operation.Call call) {
    byte[][] argv = call.argv();
    Meter meter = context.meter();
    Databases databases = context.databases();
    context.scope(Scope.plain(call.database(), false));
    context.inScript(call.inScript());
    if (context instanceof WriteContext writer) {
      // Evaluation and replay group the calls differently, so none may depend on earlier padding.
      writer.begin(/* transaction= */ true);
    }
    context.random().reseed(call.randomSeed());
    long bytesBefore = databases.bytes();
    Reply reply;
    try {
      long bytes = CommandExecutor.argumentBytes(argv);
      meter.received(bytes);
      CommandExecutor.chargeArguments(meter, command, argv, bytes);
      reply =
          switch (command.body()) {
            case Command.Body.Write write ->
                write.function().execute((WriteContext) context, new Arguments(argv));
            case Command.Body.Read read -> read.function().execute(context, new Arguments(argv));
            case Command.Body.Fixed fixed -> fixed.reply();
            default -> RedisErrors.notForShard(command.fullName());
          };
    } catch (CommandException rejected) {
      reply = meter.replyTo(rejected);
    } catch (WrongTypeException wrongType) {
      reply = new Reply.Error(String.valueOf(wrongType.getMessage()));
    }
    databases.endCommand();
    meter.endCommand(reply, databases.bytes() - bytesBefore);
    return reply;
  }

  /** A context for {@link #run}, in which blocking commands do not block. */
  static WriteContext writeContext(
      Databases databases, EncodingLimits limits, int featureLevel, ScriptRunner scripts) {
    return new WriteContext(databases, limits, new DeterministicRandom(0), featureLevel, scripts);
  }
}
