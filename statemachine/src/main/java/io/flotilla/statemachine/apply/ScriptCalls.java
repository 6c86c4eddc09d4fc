package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.Dice;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.values.Budget;

/**
 * The commands that one call of a script makes: refused in Redis's words, paid for by the script,
 * and then run as any other.
 *
 * <p><b>Price.</b> A quick command costs a constant. Any other may walk through the values of its
 * keys without answering much, so it costs by their size, too: else a loop around one of them could
 * hold up a shard for hours within its steps.
 */
final class ScriptCalls implements Host {
  private static final int CALL_STEPS = 100;

  /** How many elements a command may walk through for a step. */
  private static final int ELEMENTS_A_STEP = 64;

  private static final Reply.Error NOT_ALLOWED = new Reply.Error("ERR This Redis command is not allowed from script");

private final Execution execution;
  private final ReadContext context;
  private final Budget budget;
  private final boolean mayWrite;

  ScriptCalls(Execution execution, ReadContext context, Budget budget, boolean mayWrite) {
    this.execution = execution;
    this.context = context;
    this.budget = budget;
    this.mayWrite = mayWrite;
  }

  @Override
  public Dice dice() {
    return context.dice();
  }

  @Override
  public Reply call(byte[][] argv) {
    budget.steps(CALL_STEPS);
    Command command = execution.find(argv);
    if (command == null || command.body() instanceof Body.Node) {
      Reply answer =
          ScriptMessages.isOne(argv)
              ? ScriptMessages.publish(execution, budget, mayWrite, argv)
              : NodeAnswers.answer(context, argv);
      if (answer != null) {
        return answer;
      }
    }
    if (command != null && command.fullName().equals("cluster")) { // with a subcommand that Redis may have
return NOT_ALLOWED;
}
if (command == null || (command.body() instanceof Body.Container && argv.length > 1)) {
      return new Reply.Error("ERR Unknown Redis command called from script");
    }
    if (!command.acceptsCount(argv.length)) {
      return new Reply.Error("ERR Wrong number of args calling Redis command from script");
    }
    if (command.has(Flag.NOSCRIPT) || command.body() instanceof Body.Node) {
      return NOT_ALLOWED;
    }
    if (command.writes() && !mayWrite) {
      return new Reply.Error("ERR Write commands are not allowed from read-only scripts.");
    }
    if (!command.isQuick()) {
      budget.steps(weight(command, argv) / ELEMENTS_A_STEP);
    }
    Reply reply = execution.callWithin(context, command, argv);
    return reply instanceof Reply.Elsewhere
        ? new Reply.Error("ERR Script attempted to access a non local key in a cluster node")
        : reply;
  }

  /** How many elements the command's keys have, or how many keys there are if it names none. */
  private long weight(Command command, byte[][] argv) {
    if (command.keySpecs().isEmpty()) {
      return context.keyspace().size();
    }
    int[] places = command.keyPlaces(argv);
    long weight = 0;
    if (places != null) {
      for (int place : places) {
        Value value = context.readAny(argv[place]);
        weight += value == null ? 0 : value.weight();
      }
    }
    return weight;
  }
}
