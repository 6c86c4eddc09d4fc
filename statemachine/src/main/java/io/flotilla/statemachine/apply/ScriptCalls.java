package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.access.Denial;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.Dice;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.values.Budget;
import org.jspecify.annotations.Nullable;

/**
 * The commands that one call of a script makes: refused in Redis's words, paid for by the script,
 * and then run as any other.
 *
 * <p><b>When memory is short</b>, a script that has declared nothing may not begin by adding data.
 * Once it has written it may go on, as in Redis: half of its work would be worse.
 */
final class ScriptCalls implements Host {
  private static final int RULE_BYTES_A_STEP = 16;

  private static final Reply.Error NOT_ALLOWED =
      new Reply.Error("ERR This Redis command is not allowed from script");

  private final Execution execution;
  private final ReadContext context;
  private final Budget budget;
  private final boolean mayWrite;
  private final ScriptAccount account;
  private boolean mayAdd;

  ScriptCalls(
      Execution execution,
      ReadContext context,
      ScriptAccount account,
      boolean mayWrite,
      boolean mayAdd) {
    this.execution = execution;
    this.context = context;
    this.budget = account.budget();
    this.mayWrite = mayWrite;
    this.mayAdd = mayAdd;
    this.account = account;
  }

  @Override
  public Dice dice() {
    return context.dice();
  }

  @Override
  public Reply call(byte[][] argv) {
    budget.steps(account.callSteps());
    Command command = execution.find(argv);
    Denial denial =
        command != null && command.acceptsCount(argv.length) ? denial(command, argv) : null;
    if (denial != null) {
      execution.observer().denied(denial);
      return new Reply.Error("ERR ACL failure in script: " + denial.words());
    }
    if (command == null || command.body() instanceof Body.Node) {
      Reply answer =
          ScriptMessages.isOne(argv)
              ? ScriptMessages.publish(execution, account, mayWrite, argv)
              : NodeAnswers.answer(context, argv);
      if (answer != null) {
        if (command != null) {
          execution.observer().scriptCalled(command, argv, answer);
        }
        return answer;
      }
    }
    if (command != null
        && command.fullName().equals("cluster")) { // with a subcommand that Redis may have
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
    if (!mayAdd && command.has(Flag.DENYOOM)) {
      return Meter.OUT_OF_MEMORY;
    }
    mayAdd |= command.writes();
    Reply reply = account.paying(command, argv, () -> run(command, argv));
    return reply instanceof Reply.Elsewhere
        ? new Reply.Error("ERR Script attempted to access a non local key in a cluster node")
        : reply;
  }

  /** The observer hears of it before its price may end the script: what it wrote stays. */
  private Reply run(Command command, byte[][] argv) {
    Reply reply = execution.callWithin(context, command, argv);
    if (!(reply instanceof Reply.Elsewhere)
        && !MeteredScript.isLimitError(context.meter(), reply)) {
      execution.observer().scriptCalled(command, argv, reply);
    }
    return reply;
  }

  @Override
  public Reply mayCall(byte[][] argv) {
    budget.steps(account.callSteps());
    Command command = execution.find(argv);
    if (command == null || (command.body() instanceof Body.Container && argv.length > 1)) {
      return new Reply.Error("ERR Invalid command passed to redis.acl_check_cmd()");
    }
    return command.acceptsCount(argv.length)
        ? new Reply.Bool(denial(command, argv) == null)
        : new Reply.Error("ERR Wrong number of args for redis.acl_check_cmd()");
  }

  /** Each argument may be held against each of the caller's patterns. */
  private @Nullable Denial denial(Command command, byte[][] argv) {
    Rights caller = execution.caller();
    if (caller.areAll()) {
      return null;
    }
    for (byte[] argument : argv) {
      budget.steps(
          (1L + argument.length / Budget.BYTES_A_STEP)
              * (1 + caller.text().length() / RULE_BYTES_A_STEP));
    }
    return caller.unlimitedDenial(command, argv);
  }
}
