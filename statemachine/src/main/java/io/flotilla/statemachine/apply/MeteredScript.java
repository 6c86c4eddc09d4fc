package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReplyDestination;
import io.flotilla.statemachine.command.ScriptRunner;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.BudgetExceeded;
import io.flotilla.statemachine.scripting.values.LuaString;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Charges a script to its item's {@link Meter}. Used for logged scripts from feature level 3 on,
 * and for reads at every level.
 *
 * <p>The interpreter charges a {@link Budget} that starts with what the item has left. The two are
 * reconciled around each command, so instructions and commands share one limit on work. The Lua
 * heap, the published messages and the running command's reply share the limit on reply bytes. A
 * command that exceeds either limit, or from feature level 7 on any other, aborts the script, even
 * within {@code pcall}.
 */
final class MeteredScript implements ScriptBudget {
  /** Maximum Lua heap size, regardless of free memory. Filling it takes about a second. */
  static final long MAX_HEAP_BYTES = 256L << 20;

  private static final long LEVEL_3_MAX_HEAP_BYTES = 512L << 20;

  /** The work of setting up the interpreter. */
  private static final int START_STEPS = 100;

  /** The work of passing a command to the shard; the command charges its own. */
  private static final int CALL_STEPS = 20;

  /** Overhead of a queued message. */
  private static final int MESSAGE_BYTES = 128;

  /** The heap that returning an element takes. A Lua string or table takes more than twice this. */
  private static final int RETURNED_ELEMENT_BYTES = 32;

  private final ReadContext context;
  private final Meter meter;
  private final Budget budget;
  private final boolean heapIsCapped;
  private final boolean checksCopies;

  /** KEYS and ARGV count in the Lua heap, but the request holds them anyway. */
  private final long argumentBytes;

  /** Steps of the budget that have also been charged to the meter. */
  private long reconciledSteps;

  private boolean commandRejected;
  private boolean hasWritten;

  /** The elements of the replies before the first write. */
  private long readElements;

  MeteredScript(ScriptRunner.Call call) {
    context = call.context();
    meter = context.meter();
    meter.worked(START_STEPS);
    argumentBytes = bytesOf(call.keys()) + bytesOf(call.arguments());
    checksCopies =
        call.context().isLogged() && call.context().featureLevel() >= FeatureLevel.REPLY_COPIES;
    long heapBytes = Math.min(meter.replyBytesLeft(), meter.destination().originBytesLeft());
    long maxHeapBytes =
        call.context().featureLevel() >= FeatureLevel.SMALLER_SCRIPT_HEAP
            ? MAX_HEAP_BYTES
            : LEVEL_3_MAX_HEAP_BYTES;
    heapIsCapped = heapBytes > maxHeapBytes;
    budget = Budget.metered(meter.stepsLeft(), Math.min(heapBytes, maxHeapBytes) + argumentBytes);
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
  public Reply runAndCharge(Command command, byte[][] argv, Supplier<Reply> run) {
    Reply reply = runAndReconcile(command, run);
    if (isReplyTooLarge(meter, reply)) {
      // The command had no effect, and the heap may have been mostly garbage.
      budget.collect();
      meter.retry();
      reply = runAndReconcile(command, run);
    }
    if (reply instanceof Reply.Error error && isLimitError(context, error)) {
      if (error.equals(ReplyDestination.SCRIPT_HEAP_FULL)) {
        throw budget.outOfMemory();
      }
      commandRejected = true;
      throw new BudgetExceeded(error.text());
    }
    hasWritten |= command.writes();
    if (checksCopies && !hasWritten) {
      readElements += ReplySize.elements(reply);
    }
    return reply;
  }

  /** Whether the reply reports an exceeded limit that aborts the script. */
  static boolean isLimitError(ReadContext context, Reply reply) {
    Meter meter = context.meter();
    return reply instanceof Reply.Error
        && (reply.equals(meter.tooMuchWork())
            || isReplyTooLarge(meter, reply)
            || (meter.hasRejected() && context.featureLevel() >= FeatureLevel.WHOLE_REQUESTS));
  }

  private static boolean isReplyTooLarge(Meter meter, Reply reply) {
    return reply instanceof Reply.Error
        && (reply.equals(ReplyDestination.SCRIPT_HEAP_FULL) || reply.equals(meter.replyTooLarge()));
  }

  /** The first write leaves space for returning what the script has read and may still hold. */
  private long bytesForReturning(Command command) {
    return hasWritten || !command.writes()
        ? 0
        : Math.min(readElements * RETURNED_ELEMENT_BYTES, budget.bytesUsed() / 2);
  }

  private Reply runAndReconcile(Command command, Supplier<Reply> run) {
    chargeMeter();
    if (checksCopies) {
      long bytesLeft = budget.bytesLeft() - bytesForReturning(command);
      meter.destination().limitScript(bytesLeft);
      if (command.writes() && !meter.destination().fits(0, 0)) {
        return ReplyDestination.SCRIPT_HEAP_FULL;
      }
    }
    meter.scriptHeap(Math.max(0, budget.bytesUsed() - argumentBytes));
    long before = meter.usedSteps();
    Reply reply = run.get();
    long steps = meter.usedSteps() - before;
    reconciledSteps += steps;
    budget.chargeSteps(steps);
    return reply;
  }

  private void chargeMeter() {
    meter.worked(budget.stepsUsed() - reconciledSteps);
    reconciledSteps = budget.stepsUsed();
  }

  @Override
  public @Nullable Reply chargeMessage(long bytes) {
    budget.chargeStepsForBytes(bytes);
    budget.retain(MESSAGE_BYTES + bytes);
    return null;
  }

  @Override
  public String error(BudgetExceeded overrun) {
    meter.discarded(budget.bytesUsed());
    if (commandRejected) {
      return overrun.message();
    }
    if (budget.stepsLeft() < 0) {
      return meter.tooMuchWork().text();
    }
    if (heapIsCapped) {
      return "ERR " + overrun.message();
    }
    ReplyDestination destination = meter.destination();
    return destination.originBytesLeft() < meter.replyBytesLeft()
        ? destination.tooLargeForOrigin().text()
        : meter.replyTooLarge().text();
  }

  @Override
  public void close() {
    chargeMeter();
    meter.retained(budget.retainedBytes());
  }
}
