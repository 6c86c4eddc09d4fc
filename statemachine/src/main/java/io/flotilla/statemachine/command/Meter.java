package io.flotilla.statemachine.command;

import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Enforces the limits of one item (a command, a script or a transaction) on stored bytes, reply
 * bytes and work.
 *
 * <p>A command reserves what it needs <em>before</em> it allocates or changes anything. A
 * reservation that does not fit throws {@link CommandException}, so the command has no effect. A
 * command whose cost is proportional to its arguments reserves nothing: the arguments are charged
 * before it runs, and its reply afterward.
 *
 * <pre>{@code
 * context.meter().store(newLength - oldLength);     // SETRANGE
 * context.meter().reply(count, bytesOfTheElements); // LRANGE
 * context.meter().work(rows * columns);             // LCS
 * }</pre>
 *
 * <p>Every amount must depend only on the command and the logical content of the keyspace. One that
 * depends on the memory layout of a value would make a restored replica diverge. Changing an amount
 * requires a new feature level.
 */
public final class Meter {
  /** The steps for looking up, copying or storing one element. A step is about 10 ns. */
  public static final int ELEMENT_STEPS = 8;

  /** Bytes copied or compared per step. */
  public static final int BYTES_PER_STEP = 64;

  /** Redis's reply to a write for which there is no memory. */
  public static final Reply.Error OUT_OF_MEMORY =
      new Reply.Error("OOM command not allowed when used memory > 'maxmemory'.");

  /** A rejected reservation is charged at most this fraction of the item's step limit. */
  private static final int REJECTION_STEPS_FRACTION = 64;

  /** A discarded result is charged at most this fraction of the item's step limit. */
  private static final int DISCARD_STEPS_FRACTION = 8;

  /** See {@link #checkFree}. */
  private static final long FINISHING_BYTES = 64 << 10;

  /** Cap on any single amount, so that sums cannot overflow. */
  private static final long MAX_AMOUNT = 1L << 56;

  /**
   * Commands announce their steps before they write. For example, 40 steps of ZREM copy two leaves
   * of 2 KiB and two branches of 8 KiB, 48 of LSET copy 16 KiB, and 2 of a sketch save one block.
   */
  private static final int COPIED_BYTES_PER_STEP = 512;

  /** Up to this size, {@link #displacedBytes} counts only the growth that arguments have caused. */
  private static final int SMALL_ARGUMENT_BYTES = 16 << 10;

  /**
   * The limits of one item.
   *
   * @param freeBytes the total that it may add to the dataset
   * @param growthBytes the bytes that it may add beyond its own arguments
   * @param replyBytes the memory for its replies and temporary results
   * @param steps the work that it may do
   */
  public record Limits(long freeBytes, long growthBytes, long replyBytes, long steps) {
    /** For entries below feature level 3, which must replay as they first ran. */
    public static final Limits NONE =
        new Limits(Long.MAX_VALUE, Long.MAX_VALUE, Long.MAX_VALUE, Long.MAX_VALUE);
  }

  private Limits limits = Limits.NONE;
  private boolean replyNeeded = true;

  // Per item.
  private final ReplyDestination destination = new ReplyDestination();
  private long argumentBytes;
  private long grownBytes;
  private long createdBytes;
  private long slotBytes;
  private long copiedBytes;
  private long sharedBytes;
  private long steps;
  private long scriptHeapBytes;
  private long discardedBytes;
  private boolean rejected;
  private long copyingSteps;
  private long storedBytes;
  private long thresholdBytes = Long.MAX_VALUE;
  private Runnable thresholdListener = () -> {};
  private @Nullable LongConsumer storeListener;

  // Per command.
  private long commandStartSteps;
  private long storedBytesBeforeCommand;
  private boolean copying;
  private long reservedBytes;
  private long commandCopiedBytes;
  private long commandSharedBytes;
  private long commandElements;
  private long scratchBytes;
  private boolean replyReserved;
  private int scriptDepth;

  // ---------------------------------------------------------------- for commands

  /** Reserves stored bytes that are not among the command's arguments. */
  public void store(long bytes) {
    if (bytes <= 0) {
      return;
    }
    long wanted = reservedBytes + Math.min(bytes, MAX_AMOUNT);
    checkGrowth(wanted);
    reservedBytes = wanted;
    countStored(bytes);
  }

  /**
   * Checks that the heap is free for this many further stored bytes, without reserving them. An
   * item that has begun to add data may finish, so that a new key gets its TTL.
   */
  public void checkFree(long bytes) {
    checkFree(bytes, grownBytes > 0 ? FINISHING_BYTES : 0);
  }

  private void checkFree(long bytes, long extraBytes) {
    if (bytes > 0 && grownBytes + pinnedBytes() + bytes - extraBytes > limits.freeBytes) {
      chargeRejection(bytes);
      throw new CommandException(OUT_OF_MEMORY);
    }
  }

  /** Reserves all or part of a reply, with this many elements and total bytes. */
  public void reply(long elements, long bytes) {
    long more = product(elements, ReplySize.ELEMENT_BYTES) + Math.min(bytes, MAX_AMOUNT);
    checkReply(more);
    commandElements += elements;
    checkDestination(more);
    commandCopiedBytes += more;
    replyReserved = true;
    worked(product(elements, ELEMENT_STEPS / 2) + bytes / BYTES_PER_STEP);
  }

  /**
   * Records reply bytes that are shared with the keyspace's immutable arrays. They count against
   * the entry's budget, but use memory only in the {@link #destination}. A command that shares more
   * than one value must call {@link #reply} afterward, which checks that and reserves their
   * elements.
   */
  public void sharedReply(long bytes) {
    commandSharedBytes += Math.min(bytes, MAX_AMOUNT);
    replyReserved = true;
  }

  /**
   * Checks that this many more reply bytes fit in the {@link #destination}. A write that returns a
   * stored value without reserving it must call this before it changes anything.
   */
  public void checkDestination(long moreBytes) {
    if (!destination.fits(commandElements, commandCopiedBytes + commandSharedBytes + moreBytes)) {
      chargeRejection(moreBytes);
      throw new CommandException(destination.rejection());
    }
  }

  /** The space for the copy of the running command's reply. */
  public ReplyDestination destination() {
    return destination;
  }

  /**
   * Charges a reply of one stored value, of which this many bytes are copied. It is never rejected,
   * so that any stored value can be read, but it can fail the rest of the transaction.
   */
  public void valueReply(long bytes) {
    commandCopiedBytes += ReplySize.ELEMENT_BYTES + bytes;
    replyReserved = true;
    worked(bytes / BYTES_PER_STEP);
  }

  /** Reserves temporary memory, which is released when the command ends. */
  public void scratch(long bytes) {
    long more = Math.clamp(bytes, 0, MAX_AMOUNT);
    checkReply(more);
    scratchBytes += more;
  }

  /** Reserves work that can exceed one pass over the data that the command names. */
  public void work(long count) {
    long more = Math.clamp(count, 0, MAX_AMOUNT);
    if (more > limits.steps - steps) {
      rejected = true;
      throw new CommandException(tooMuchWork());
    }
    worked(more);
  }

  /**
   * Charges work of at most one pass over the data, before or after it is done. This never fails
   * the running command, but can abort the script or fail the rest of the transaction.
   */
  public void worked(long count) {
    steps = Math.min(steps + Math.clamp(count, 0, MAX_AMOUNT), MAX_AMOUNT);
    checkThreshold();
  }

  /** Notes that the running command modifies a value whose changed parts are copied first. */
  public void copiesOnWrite() {
    copying = true;
    checkThreshold();
  }

  /** Reports the bytes that the item stores, those of a large write before it runs. */
  public void onStore(LongConsumer listener) {
    storeListener = listener;
  }

  /** Runs the listener once, before {@link #displacedBytes} exceeds the threshold. */
  public void onDisplacedBytesAbove(long threshold, Runnable listener) {
    thresholdBytes = threshold;
    thresholdListener = listener;
  }

  /**
   * The most memory that the item needs in addition if the old contents of large values are kept:
   * the copies of their changed parts, and whatever it has stored in place of deleted data.
   */
  public long displacedBytes() {
    long announced = copying ? steps - commandStartSteps + reservedBytes / BYTES_PER_STEP : 0;
    return storedBytes + product(copyingSteps + announced, COPIED_BYTES_PER_STEP);
  }

  private void countStored(long bytes) {
    storedBytes = Math.min(storedBytes + Math.clamp(bytes, 0, MAX_AMOUNT), MAX_AMOUNT);
    if (storeListener != null && bytes > 0) {
      storeListener.accept(bytes);
    }
    checkThreshold();
  }

  private void checkThreshold() {
    if (thresholdBytes != Long.MAX_VALUE && displacedBytes() > thresholdBytes) {
      thresholdBytes = Long.MAX_VALUE;
      thresholdListener.run();
    }
  }

  /**
   * Whether any client reads the running command's reply. If not, a command that has reserved its
   * whole reply may skip building it and return {@link Reply#NIL}. Nothing else may depend on this,
   * because it differs between replicas.
   */
  public boolean isReplyNeeded() {
    return replyNeeded || scriptDepth > 0;
  }

  /** The work that the item may still do; negative once it has done too much. */
  public long stepsLeft() {
    return limits.steps - steps;
  }

  /** The limits of the running item. */
  public Limits limits() {
    return limits;
  }

  /** The product of two counts, capped so that sums of such products cannot overflow. */
  public static long product(long a, long b) {
    return Math.multiplyHigh(a, b) != 0 || a * b < 0 ? MAX_AMOUNT : Math.min(a * b, MAX_AMOUNT);
  }

  // ---------------------------------------------------------------- for the state machine

  /** Starts an item. */
  public void beginItem(Limits itemLimits, boolean isReplyNeeded) {
    limits = itemLimits;
    replyNeeded = isReplyNeeded;
    destination.beginItem();
    argumentBytes = 0;
    grownBytes = 0;
    createdBytes = 0;
    slotBytes = 0;
    copiedBytes = 0;
    sharedBytes = 0;
    steps = 0;
    scriptDepth = 0;
    discardedBytes = 0;
    rejected = false;
    copying = false;
    copyingSteps = 0;
    storedBytes = 0;
    thresholdBytes = Long.MAX_VALUE;
    storeListener = null;
    scriptHeapBytes = 0;
    resetCommand();
  }

  /**
   * Returns the reply of a command that changed nothing, or throws if its origin cannot take it.
   */
  public Reply checkedRead(Reply reply) {
    if (scriptDepth == 0 && destination.isLimited() && !(reply instanceof Reply.Error)) {
      checkDestination(replyReserved ? 0 : ReplySize.of(reply));
    }
    return reply;
  }

  /**
   * Records the size of arguments that came with the request and are therefore already on the heap.
   */
  public void received(long bytes) {
    argumentBytes += bytes;
  }

  /**
   * Starts a command.
   *
   * @param storedArgumentBytes the size of its arguments if it may store them, otherwise 0
   * @throws CommandException if they do not fit, or the item has already exceeded a limit
   */
  public void beginCommand(long storedArgumentBytes, long baseSteps) {
    resetCommand();
    if (steps > limits.steps) {
      rejected = true;
      throw new CommandException(tooMuchWork());
    }
    if (copiedBytes > limits.replyBytes) {
      rejected = true;
      throw new CommandException(replyTooLarge());
    }
    worked(baseSteps);
    if (storedArgumentBytes > 0) {
      checkGrowth(storedArgumentBytes);
      countStored(storedArgumentBytes > SMALL_ARGUMENT_BYTES ? storedArgumentBytes : 0);
    }
  }

  /** Whether the item has added so many tables of slots that {@link #beforeMovingKey} is due. */
  public boolean hasManySlotTables() {
    return slotBytes > FINISHING_BYTES;
  }

  /** Called before a command that stores no arguments, but can give a slot its first key. */
  public void beforeMovingKey() {
    checkGrowth(1);
  }

  /**
   * Ends a command. A reply that the command did not reserve is charged by its size. The reply to a
   * script's call is not retained; the script is charged for the Lua values built from it.
   *
   * @param netBytes the command's net change to the size of the dataset
   */
  public void endCommand(Reply reply, long netBytes) {
    grownBytes += netBytes;
    countStored(netBytes - (storedBytes - storedBytesBeforeCommand));
    if (scriptDepth == 0) {
      boolean reserved = replyReserved && !(reply instanceof Reply.Error);
      long size = reserved ? commandCopiedBytes : ReplySize.of(reply);
      copiedBytes += size;
      sharedBytes += reserved ? commandSharedBytes : 0;
      destination.add(reserved ? size + commandSharedBytes : size);
      if (!reserved) {
        worked(size / BYTES_PER_STEP);
      }
    }
    if (!(reply instanceof Reply.Error)) {
      createdBytes = Math.min(createdBytes + reservedBytes, MAX_AMOUNT);
      worked(reservedBytes / BYTES_PER_STEP);
    }
    resetCommand();
  }

  /**
   * Charges a command's net change to the tables of slots. Only those that the item has added earn
   * credit, because an undo record may keep the others.
   */
  public void addSlotTables(long netBytes) {
    slotBytes = Math.max(0, slotBytes + netBytes);
  }

  /** Records memory that a command or script had reserved when it exceeded a limit. */
  public void discarded(long bytes) {
    discardedBytes = Math.max(discardedBytes, bytes);
    rejected = true;
  }

  /** Returns the reply of a command that has thrown, and notes whether it met a limit. */
  public Reply.Error replyTo(CommandException failure) {
    rejected |= failure.isLimit();
    return failure.reply();
  }

  /** Called before a script repeats the command that was rejected, with more memory. */
  public void retry() {
    rejected = false;
  }

  /** Called when the item has been undone, so that it has stored nothing. */
  public void undone() {
    slotBytes = 0;
    grownBytes = 0;
  }

  /** Whether a command or script of the item has failed because of a limit. */
  public boolean hasRejected() {
    return rejected;
  }

  /**
   * Charges a step for each byte that a failed command of a transaction has discarded. Each such
   * command can fill the whole reply limit again, and collecting that costs far more than building
   * it.
   */
  public void chargeDiscarded(Reply reply) {
    if (reply instanceof Reply.Error) {
      worked(Math.min(discardedBytes, limits.steps / DISCARD_STEPS_FRACTION));
    }
    discardedBytes = 0;
  }

  /** Starts a script. Commands until {@link #endScript} belong to it. */
  public void beginScript() {
    scriptDepth++;
    scratchBytes = 0; // used by its compilation
  }

  /** Sets the size of the running script's heap, which shares the limit on reply bytes. */
  public void scriptHeap(long bytes) {
    scriptHeapBytes = bytes;
  }

  /** Charges memory that stays in use after the script, such as the messages it published. */
  public void retained(long bytes) {
    copiedBytes += bytes;
  }

  /** Ends a script and releases its heap. */
  public void endScript() {
    scriptDepth--;
    destination.endScript();
    scriptHeapBytes = 0;
  }

  /** The part of the reply limit that the item's earlier commands have not used. */
  public long replyBytesLeft() {
    return Math.max(0, limits.replyBytes - copiedBytes);
  }

  /**
   * The bytes that the item has added to the dataset beyond its arguments, or keeps alive through
   * its replies.
   */
  public long usedGrowthBytes() {
    return Math.max(0, grownBytes + pinnedBytes() - argumentBytes);
  }

  /** The item's net change to the size of the dataset. */
  public long grownBytes() {
    return grownBytes;
  }

  /** The size of the item's replies, shared bytes included. */
  public long usedReplyBytes() {
    return copiedBytes + sharedBytes;
  }

  /** The memory that the item's replies take. */
  public long copiedReplyBytes() {
    return copiedBytes;
  }

  /** The work that the item has done. */
  public long usedSteps() {
    return steps;
  }

  private void resetCommand() {
    copyingSteps += copying ? steps - commandStartSteps : 0;
    copying = false;
    commandStartSteps = steps;
    storedBytesBeforeCommand = storedBytes;
    reservedBytes = 0;
    commandCopiedBytes = 0;
    commandSharedBytes = 0;
    commandElements = 0;
    scratchBytes = 0;
    replyReserved = false;
  }

  /**
   * The heap beside the dataset: the tables of further slots, and the values that the item created
   * and deleted again, if a reply shares them.
   */
  private long pinnedBytes() {
    return slotBytes + Math.min(sharedBytes, createdBytes);
  }

  /** Many commands copy an element to learn its size, so a rejection is not free. */
  private void chargeRejection(long bytes) {
    discarded(commandCopiedBytes + scratchBytes);
    worked(Math.min(bytes / BYTES_PER_STEP, limits.steps / REJECTION_STEPS_FRACTION));
  }

  private void checkGrowth(long moreBytes) {
    checkFree(moreBytes, 0);
    if (grownBytes + pinnedBytes() + moreBytes - argumentBytes > limits.growthBytes) {
      chargeRejection(moreBytes);
      throw new CommandException(
          "OOM command not allowed: one command, script or transaction may store "
              + limits.growthBytes
              + " bytes beyond its arguments with the memory that is free now (-Xmx)");
    }
  }

  private void checkReply(long moreBytes) {
    long held = copiedBytes + scriptHeapBytes + commandCopiedBytes + scratchBytes;
    if (held + moreBytes > limits.replyBytes) {
      chargeRejection(moreBytes);
      throw new CommandException(replyTooLarge());
    }
  }

  /** The error for exceeding the limit on reply bytes. */
  public Reply.Error replyTooLarge() {
    return replyTooLarge(limits.replyBytes);
  }

  /** The error for exceeding this limit on reply bytes. */
  public static Reply.Error replyTooLarge(long limitBytes) {
    return new Reply.Error(
        "OOM command not allowed: the replies and temporary results of one command, script or"
            + " transaction may take "
            + limitBytes
            + " bytes with the memory that is free now (-Xmx)");
  }

  /** The error for exceeding the limit on work. */
  public Reply.Error tooMuchWork() {
    return tooMuchWork(limits.steps);
  }

  /** The error for exceeding this limit on work. */
  public static Reply.Error tooMuchWork(long limitSteps) {
    return new Reply.Error(
        "ERR one command, script or transaction may run for "
            + limitSteps
            + " steps (command-max-steps)");
  }
}
