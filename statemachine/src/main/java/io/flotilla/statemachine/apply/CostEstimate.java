package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Estimates the resource usage of one batch's items, for a shard below feature level 3.
 *
 * <p>Such a shard applies its log without limits. The leader therefore checks each item first,
 * rejects one that would exceed the budget, and ends the batch once the budget is exhausted. The
 * cost of a script cannot be predicted, so scripts only end the batch, after a fixed number of
 * them.
 *
 * <p>Runs on the shard loop and does not modify state.
 */
public final class CostEstimate {
  private static final int MAX_SCRIPTS = 64;

  /** Reads whose values total less than this are estimated without a trial run. */
  private static final long SMALL_BYTES = 64 * 1024;

  /** A compressed string expands by at most this factor. */
  private static final int MAX_EXPANSION = 90;

  private final CommandExecutor executor;
  private final Keyspace keyspace;
  private final EntryBudget budget;
  private final BiFunction<Command, byte[][], Reply> trial;

  /** Projected sizes of the keys that the admitted items will grow. */
  private final Map<ByteBuffer, Long> grownKeys = new LinkedHashMap<>();

  private final Meter meter = new Meter();
  private final EntryUsage usage = new EntryUsage();
  private int scripts;
  private boolean mayExpand;

  /** Creates an estimate for this state; {@code trial} executes a read as the leader would now. */
  CostEstimate(
      CommandExecutor executor,
      Keyspace keyspace,
      EntryBudget budget,
      long maxSteps,
      BiFunction<Command, byte[][], Reply> trial) {
    this.executor = executor;
    this.keyspace = keyspace;
    this.budget = budget;
    this.trial = trial;
    usage.begin(budget, maxSteps);
  }

  /**
   * Whether a write can store much more data than its arguments contain. May be called from any
   * thread.
   */
  public static boolean mayAmplify(Command command, byte[][] argv) {
    return command.runsScript()
        || paddedLength(command.fullName(), argv) > 0
        || LegacyScriptCosts.destinationKey(command, argv) != null;
  }

  /** Whether the batch should end before the next item. */
  public boolean isExhausted() {
    return usage.isExhausted() || scripts >= MAX_SCRIPTS || mayExpand;
  }

  /**
   * Adds an item to the batch and returns null, or returns the error reply if it would exceed the
   * budget.
   */
  public Reply.@Nullable Error admit(BatchItem item) {
    List<byte[][]> commands =
        switch (item) {
          case BatchItem.Single single -> List.<byte[][]>of(single.argv());
          case BatchItem.Transaction transaction -> transaction.commands();
          case BatchItem.LocalRead read -> List.of();
          case BatchItem.Chunked chunk -> List.of();
          case BatchItem.Forwarded forwarded ->
              throw new IllegalArgumentException("forwarded commands always have a budget");
        };
    meter.beginItem(usage.itemLimits(), false);
    try {
      for (byte[][] argv : commands) {
        estimate(argv);
      }
    } catch (CommandException rejected) {
      return item instanceof BatchItem.Transaction
          ? RedisErrors.execAbort(rejected.reply())
          : rejected.reply();
    }
    usage.charge(meter);
    return null;
  }

  private void estimate(byte[][] argv) {
    Command command = executor.find(argv);
    int[] keys =
        command == null || !command.acceptsCount(argv.length) ? null : command.keyIndexes(argv);
    if (command == null || keys == null) {
      return;
    }
    meter.beginCommand(0, 0);
    meter.reply(1, 0);
    long grownBytes = 0;
    if (command.runsScript()) {
      scripts++;
    } else if (command.body() instanceof Body.Read) {
      estimateRead(command, argv, keys);
    } else {
      grownBytes = estimateWrite(command, argv, keys);
    }
    meter.endCommand(Reply.OK, grownBytes);
  }

  /**
   * Does a trial run of the read unless its values are small. The trial cannot see data that
   * earlier items add.
   */
  private void estimateRead(Command command, byte[][] argv, int[] keys) {
    long presentBytes = 0;
    long addedBytes = 0;
    for (int keyIndex : keys) {
      presentBytes += presentBytes(argv[keyIndex]);
      addedBytes += bytes(argv[keyIndex]) - presentBytes(argv[keyIndex]);
    }
    meter.reply(0, addedBytes);
    boolean repeats = command.fullName().contains("rand") || command.fullName().equals("lcs");
    if (keys.length > 0 && !repeats && Meter.product(presentBytes, argv.length) < SMALL_BYTES) {
      meter.reply(0, presentBytes);
      return;
    }
    if (trial.apply(command, argv) instanceof Reply.Error error && error.code().equals("OOM")) {
      throw new CommandException(error);
    }
    meter.reply(0, executor.lastRead().copiedBytes);
    meter.worked(executor.lastRead().steps);
  }

  /** The bytes that the write adds beyond its arguments. */
  private long estimateWrite(Command command, byte[][] argv, int[] keys) {
    String name = command.fullName();
    mayExpand |=
        name.startsWith("restore")
            && Meter.product(argv[3].length, MAX_EXPANSION) > budget.sharedReplyBytes();
    long padded = paddedLength(name, argv);
    if (padded > 0) {
      return padded > StringValue.LEVEL_3_MAX_LENGTH ? 0 : grow(argv[1], padded);
    }
    byte[] target = LegacyScriptCosts.destinationKey(command, argv);
    if (target == null || name.startsWith("restore") || name.startsWith("pf")) {
      return 0;
    }
    Set<ByteBuffer> sources = new LinkedHashSet<>();
    long sum = 0;
    long largest = 0;
    long smallest = Long.MAX_VALUE;
    for (int keyIndex : keys) {
      if (isSameArgument(argv[keyIndex], target)) {
        continue;
      }
      long bytes = bytes(argv[keyIndex]);
      meter.worked(bytes / Meter.BYTES_PER_STEP);
      sum += sources.add(ByteBuffer.wrap(argv[keyIndex])) ? bytes : 0;
      largest = Math.max(largest, bytes);
      smallest = Math.min(smallest, bytes);
    }
    meter.work(0);
    return grow(
        target,
        name.equals("bitop") ? largest : name.contains("inter") ? Math.min(smallest, sum) : sum);
  }

  @SuppressWarnings("ReferenceEquality") // the target may be among the sources as well
  private static boolean isSameArgument(byte[] a, byte[] b) {
    return a == b;
  }

  private long grow(byte[] key, long newBytes) {
    long more = Math.max(0, newBytes - bytes(key));
    meter.store(more);
    if (more > 0) {
      grownKeys.put(ByteBuffer.wrap(key), newBytes);
    }
    return more;
  }

  /** The length to which the command pads its string, or 0. */
  private static long paddedLength(String name, byte[][] argv) {
    return switch (name) {
      case "setrange" -> argv[3].length == 0 ? 0 : number(argv[2]);
      case "setbit" -> number(argv[2]) / Byte.SIZE;
      case "bitfield" -> {
        long bits = 0;
        for (int i = 2; i + 2 < argv.length; i++) {
          if (Ascii.equalsIgnoreCase(argv[i], "SET") || Ascii.equalsIgnoreCase(argv[i], "INCRBY")) {
            bits = Math.max(bits, bitOffset(argv[i + 1], argv[i + 2]));
          }
        }
        yield bits / Byte.SIZE;
      }
      default -> 0;
    };
  }

  /** An offset such as {@code #5} counts fields of the type, such as {@code u8}. */
  private static long bitOffset(byte[] type, byte[] offset) {
    return offset.length > 0 && offset[0] == '#' && type.length > 0
        ? Meter.product(numberAfterPrefix(type), numberAfterPrefix(offset))
        : number(offset);
  }

  private static long numberAfterPrefix(byte[] argument) {
    return number(Arrays.copyOfRange(argument, 1, argument.length));
  }

  private static long number(byte[] argument) {
    return Integers.isStrict(argument) ? Math.max(0, Integers.parseStrict(argument)) : 0;
  }

  private long bytes(byte[] key) {
    return Math.max(presentBytes(key), grownKeys.getOrDefault(ByteBuffer.wrap(key), 0L));
  }

  private long presentBytes(byte[] key) {
    Value value = keyspace.inspect(key);
    return value == null ? 0 : value.footprint();
  }
}
