package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ScriptRunner;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.statemachine.scripting.interpreter.Host;
import io.flotilla.statemachine.scripting.values.Budget;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Handles the commands that one script call invokes: validates them with Redis's error texts,
 * charges them to the script, and runs them like any other command.
 *
 * <p><b>Over the memory limit</b>, a script without declared flags may not add data as its first
 * write. Once it has written it may continue, as in Redis, because a half-finished script would be
 * worse.
 */
final class ScriptCalls implements Host {
  private static final int RULE_BYTES_PER_STEP = 16;

  /** The work of building a report such as INFO, apart from its size. */
  private static final int NODE_REPLY_STEPS = 20_000;

  /** Argument bytes that a node-level command hashes or compares per step. */
  private static final int HASHED_BYTES_PER_STEP = 4;

  static final Reply.Error NOT_ALLOWED =
      new Reply.Error("ERR This Redis command is not allowed from script");

  private static final Reply.Error UNKNOWN =
      new Reply.Error("ERR Unknown Redis command called from script");
  private static final Reply.Error NON_LOCAL_KEY =
      new Reply.Error("ERR Script attempted to access a non local key in a cluster node");
  private static final Reply.Error ON_ANOTHER_SHARD =
      new Reply.Error(
          "ERR Script attempted to access a database or key that is stored on another shard, or is"
              + " moving to one");
  private static final Reply.Error NO_CLUSTER =
      new Reply.Error("ERR This instance has cluster support disabled");

  private final CommandExecutor executor;
  private final ReadContext context;
  private final Budget budget;
  private final boolean mayWrite;
  private final ScriptBudget scriptBudget;
  private final ScriptPubSub pubSub;
  private boolean mayAdd;

  ScriptCalls(
      CommandExecutor executor,
      ScriptRunner.Call call,
      ScriptBudget scriptBudget,
      boolean mayWrite,
      boolean mayAdd) {
    this.executor = executor;
    this.context = call.context();
    this.budget = scriptBudget.budget();
    this.mayWrite = mayWrite;
    this.mayAdd = mayAdd;
    this.scriptBudget = scriptBudget;
    this.pubSub = new ScriptPubSub(executor, call, scriptBudget);
  }

  @Override
  public DeterministicRandom random() {
    return context.random();
  }

  @Override
  public void log(int level, Supplier<byte[]> message) {
    executor.observer().scriptLogged(level, message);
  }

  @Override
  public void metLimit(String message) {
    executor.noteLimit(message);
  }

  @Override
  public int featureLevel() {
    return context.featureLevel();
  }

  @Override
  public Reply call(byte[][] argv) {
    return call(argv, /* usesReply= */ true);
  }

  @Override
  public Reply callForEffect(byte[][] argv) {
    return call(argv, /* usesReply= */ false);
  }

  private Reply call(byte[][] argv, boolean usesReply) {
    budget.chargeSteps(scriptBudget.callSteps());
    Command command = executor.find(argv);
    Denial denial =
        command != null && command.acceptsCount(argv.length) ? denial(command, argv) : null;
    if (command != null && denial != null) {
      executor.observer().denied(denial);
      return rejected(command, new Reply.Error("ERR ACL failure in script: " + denial.message()));
    }
    Reply plainReply = executor.scope().isPlain() ? plainReply(argv) : null;
    if (plainReply != null) {
      if (command != null) {
        called(command, argv, plainReply);
      }
      return plainReply;
    }
    // A table without the node's commands resolves CLUSTER KEYSLOT to its container.
    if (command == null
        || command.body() instanceof Body.Node
        || command.body() instanceof Body.Container) {
      Reply nodeReply =
          ScriptPubSub.isPublish(argv)
              ? pubSub.publish(argv, mayWrite, usesReply)
              : NodeCommandReplies.reply(executor, context, argv);
      if (nodeReply == null
          && context.featureLevel() >= FeatureLevel.REDIS_8
          && !isRecorded(command)) {
        nodeReply = replyFromLevel3(argv);
      }
      if (nodeReply != null) {
        if (command != null) {
          called(command, argv, nodeReply);
        }
        return nodeReply;
      }
    }
    if (command != null
        && command.fullName().equals("cluster")) { // with a subcommand that Redis may support
      return NOT_ALLOWED;
    }
    if (command == null || (command.body() instanceof Body.Container && argv.length > 1)) {
      return UNKNOWN;
    }
    if (!command.acceptsCount(argv.length)) {
      return rejected(
          command, new Reply.Error("ERR Wrong number of args calling Redis command from script"));
    }
    if (isRecorded(command)) {
      return callNode(command, argv);
    }
    if (command.has(CommandFlag.NOSCRIPT) || command.body() instanceof Body.Node) {
      return rejected(command, NOT_ALLOWED);
    }
    if (command.writes() && !mayWrite) {
      return rejected(
          command, new Reply.Error("ERR Write commands are not allowed from read-only scripts."));
    }
    if (!mayAdd && command.has(CommandFlag.DENYOOM)) {
      return rejected(command, Meter.OUT_OF_MEMORY);
    }
    mayAdd |= command.writes();
    Reply reply = scriptBudget.runAndCharge(command, argv, () -> run(command, argv));
    if (reply instanceof Reply.Elsewhere) {
      return executor.scope().isPlain() ? ON_ANOTHER_SHARD : NON_LOCAL_KEY;
    }
    return reply;
  }

  private boolean isRecorded(@Nullable Command command) {
    return command != null
        && context.featureLevel() >= FeatureLevel.RECORDED_REPLIES
        && CallForecast.needsNode(command);
  }

  private Reply callNode(Command command, byte[][] argv) {
    if (command.hasSubcommands() && argv.length > 1) {
      return UNKNOWN;
    }
    budget.chargeSteps(NODE_REPLY_STEPS);
    for (byte[] argument : argv) {
      budget.chargeSteps(Meter.ELEMENT_STEPS + (long) argument.length);
    }
    Reply reply = executor.localValues().nodeReply(context, command, argv);
    if (command.fullName().equals("info")) {
      reply = KeyCounts.fill(reply, context);
    }
    // An error may follow a long search.
    budget.chargeSteps(reply instanceof Reply.Error ? 10L * NODE_REPLY_STEPS : ReplySize.of(reply));
    if (reply.equals(NOT_ALLOWED)) {
      return rejected(command, NOT_ALLOWED);
    }
    if (!(reply instanceof Reply.Error)) {
      executor.observer().nodeCommandCalled(command, executor.scope().isPlain());
    }
    called(command, argv, reply);
    return reply;
  }

  private void called(Command command, byte[][] argv, Reply reply) {
    executor.observer().scriptCalled(command, executor.scope().database(), argv, reply);
  }

  private Reply rejected(Command command, Reply.Error error) {
    executor.observer().scriptCallRejected(command, error);
    return error;
  }

  /** Runs the commands that differ at the plain port, and returns null for all others. */
  private @Nullable Reply plainReply(byte[][] argv) {
    if (executor.isSelect(argv)) {
      return executor.select(argv);
    }
    if (argv.length < 2 || !Ascii.equalsIgnoreCase(argv[0], "CLUSTER")) {
      return null;
    }
    // Redis checks the noscript flag first, and RESET is the only subcommand that has it.
    return Ascii.equalsIgnoreCase(argv[1], "RESET") ? NOT_ALLOWED : NO_CLUSTER;
  }

  /** Returns null if the node-level command is not available to scripts. */
  private @Nullable Reply replyFromLevel3(byte[][] argv) {
    for (byte[] argument : argv) {
      budget.chargeSteps(Meter.ELEMENT_STEPS + (long) argument.length / HASHED_BYTES_PER_STEP);
    }
    Reply reply = pubSub.introspect(argv);
    return reply != null ? reply : NodeCommandReplies.replyFromLevel3(executor, context, argv);
  }

  /** Notifies the observer before the charge can abort the script, because the command has run. */
  private Reply run(Command command, byte[][] argv) {
    Reply reply = executor.callFromScript(context, command, argv);
    if (!(reply instanceof Reply.Elsewhere) && !MeteredScript.isLimitError(context, reply)) {
      called(command, argv, reply);
    }
    return reply;
  }

  @Override
  public Reply checkPermission(byte[][] argv) {
    budget.chargeSteps(scriptBudget.callSteps());
    Command command = executor.find(argv);
    if (command == null || (command.body() instanceof Body.Container && argv.length > 1)) {
      return new Reply.Error("ERR Invalid command passed to redis.acl_check_cmd()");
    }
    return command.acceptsCount(argv.length)
        ? new Reply.Bool(denial(command, argv) == null)
        : new Reply.Error("ERR Wrong number of args for redis.acl_check_cmd()");
  }

  /** Charges for matching each argument against each of the caller's patterns. */
  private @Nullable Denial denial(Command command, byte[][] argv) {
    Permissions caller = executor.caller();
    if (caller.allowsAll()) {
      return null;
    }
    for (byte[] argument : argv) {
      budget.chargeSteps(
          (1L + argument.length / Budget.BYTES_PER_STEP)
              * (1 + caller.text().length() / RULE_BYTES_PER_STEP));
    }
    return caller.unlimitedDenial(command, argv);
  }
}
