package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.Scripts;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.Overrun;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Charges a script to its item's {@link Meter}: logged scripts from feature level 3 on, and reads
 * at every level.
 *
 * <p>The interpreter counts in a {@link Budget} that starts with what the item has left. Around
 * each command the two are reconciled, so instructions and commands share one limit on work. The
 * Lua heap, the published messages and the running command's reply share the limit on reply bytes.
 * A command that passes either limit ends the script, even within {@code pcall}.
 */
final class MeteredScript implements ScriptAccount {
  /** The largest Lua heap however much memory is free: a larger one means long GC pauses. */
  static final long MAX_HEAP_BYTES = 512L << 20;

  /** The work of setting up the interpreter. */
  private static final int START_STEPS = 100;

  /** The work of passing a command to the shard; the command charges its own. */
  private static final int CALL_STEPS = 20;

  /** What a waiting message takes beside its bytes. */
  private static final int MESSAGE_BYTES = 128;

  private final Meter meter;
  private final Budget budget;
  private final boolean heapIsCapped;

  /** KEYS and ARGV count in the Lua heap, but the request holds them anyway. */
  private final long argumentBytes;

  /** The steps of the budget that the meter has too. */
  private long reconciledSteps;

  private boolean commandRefused;

  MeteredScript(Scripts.Call call) {
    meter = call.context().meter();
    meter.worked(START_STEPS);
    argumentBytes = bytesOf(call.keys()) + bytesOf(call.arguments());
    heapIsCapped = meter.replyBytesLeft() > MAX_HEAP_BYTES;
    budget =
        Budget.metered(
            meter.stepsLeft(), Math.min(meter.replyBytesLeft(), MAX_HEAP_BYTES) + argumentBytes);
  }

  private static long bytesOf(List<byte[]> texts) {
    long bytes = 0;
    for (byte[] text : texts) {
      bytes += LuaString.OVERHEAD_BYTES + text.length;
    }
    return bytes;
  }

  @Override
  public Budget budget() {
    return budget;
  }

  @Override
  public int callSteps() {
    return CALL_STEPS;
  }

  @Override
  public Reply paying(Command command, byte[][] argv, Supplier<Reply> run) {
    Reply reply = reconciling(run);
    if (isReplyTooLarge(reply)) {
      // The command had no effect, and the heap may have been mostly garbage.
      budget.collect();
      reply = reconciling(run);
    }
    if (reply instanceof Reply.Error error && isLimitError(meter, error)) {
      commandRefused = true;
      throw new Overrun(error.text());
    }
    return reply;
  }

  /** Whether the reply says that a command passed a limit which ends its script. */
  static boolean isLimitError(Meter meter, Reply reply) {
    return reply instanceof Reply.Error
        && (reply.equals(meter.tooMuchWork()) || reply.equals(meter.replyTooLarge()));
  }

  private boolean isReplyTooLarge(Reply reply) {
    return reply instanceof Reply.Error && reply.equals(meter.replyTooLarge());
  }

  private Reply reconciling(Supplier<Reply> command) {
    chargeMeter();
    meter.scriptHeap(Math.max(0, budget.bytesUsed() - argumentBytes));
    long before = meter.usedSteps();
    Reply reply = command.get();
    long steps = meter.usedSteps() - before;
    reconciledSteps += steps;
    budget.steps(steps);
    return reply;
  }

  private void chargeMeter() {
    meter.worked(budget.stepsUsed() - reconciledSteps);
    reconciledSteps = budget.stepsUsed();
  }

  @Override
  public @Nullable Reply payForMessage(long bytes) {
    budget.stepsForBytes(bytes);
    budget.retain(MESSAGE_BYTES + bytes);
    return null;
  }

  @Override
  public String error(Overrun overrun) {
    if (commandRefused) {
      return overrun.words();
    }
    if (budget.stepsLeft() < 0) {
      return meter.tooMuchWork().text();
    }
    return heapIsCapped ? "ERR " + overrun.words() : meter.replyTooLarge().text();
  }

  @Override
  public void close() {
    chargeMeter();
    meter.retained(budget.retainedBytes());
  }
}
