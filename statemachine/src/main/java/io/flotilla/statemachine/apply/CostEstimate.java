package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Errors;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.Item;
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
 * Estimates what the items of one batch would use, for a shard below feature level 3.
 *
 * <p>Such a shard applies whatever is in its log. So the leader looks at each item first, refuses
 * one that would not fit the budget, and ends the batch once the budget is used up. What a script
 * does cannot be known beforehand: scripts only end the batch, after a fixed number of them.
 *
 * <p>On the shard's loop; it changes nothing.
 */
public final class CostEstimate {
  private static final int MAX_SCRIPTS = 64;

  /** A read of values that are smaller than this in all is not tried out. */
  private static final long SMALL_BYTES = 64 * 1024;

  /** A compressed string expands by at most this factor. */
  private static final int MAX_EXPANSION = 90;

  private final Execution execution;
  private final Keyspace keyspace;
  private final EntryBudget budget;
  private final BiFunction<Command, byte[][], Reply> trial;

  /** The sizes that keys will have after the admitted items, where that is more than they have. */
  private final Map<ByteBuffer, Long> grownKeys = new LinkedHashMap<>();

  private final Meter meter = new Meter();
  private final EntryAccount account = new EntryAccount();
  private int scripts;
  private boolean mayExpand;

  /** Estimates on this state; {@code trial} answers a read as the leader would now. */
  CostEstimate(
      Execution execution,
      Keyspace keyspace,
      EntryBudget budget,
      long maxSteps,
      BiFunction<Command, byte[][], Reply> trial) {
    this.execution = execution;
    this.keyspace = keyspace;
    this.budget = budget;
    this.trial = trial;
    account.begin(budget, maxSteps);
  }

  /** Whether a write can store much more than its arguments take. Any thread. */
  public static boolean mayAmplify(Command command, byte[][] argv) {
    return command.runsScript()
        || paddedLength(command.fullName(), argv) > 0
        || CommandPrices.filledKey(command, argv) != null;
  }

  /** Whether the batch should end before the next item. */
  public boolean isExhausted() {
    return account.isExhausted() || scripts >= MAX_SCRIPTS || mayExpand;
  }

  /** Adds an item to the batch; the error to answer it with instead if it would not fit. */
  public Reply.@Nullable Error admit(Item item) {
    List<byte[][]> commands =
        switch (item) {
          case Item.Single single -> List.<byte[][]>of(single.argv());
          case Item.Transaction transaction -> transaction.commands();
          case Item.LocalRead read -> List.of();
          case Item.Parcel parcel -> List.of();
        };
    meter.beginItem(account.itemLimits(), false);
    try {
      for (byte[][] argv : commands) {
        estimate(argv);
      }
    } catch (CommandException refused) {
      return item instanceof Item.Transaction ? Errors.execAbort(refused.reply()) : refused.reply();
    }
    account.charge(meter);
    return null;
  }

  private void estimate(byte[][] argv) {
    Command command = execution.find(argv);
    int[] keys =
        command == null || !command.acceptsCount(argv.length) ? null : command.keyPlaces(argv);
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

  /** Tries the read out, unless its values are small. It cannot see what earlier items add. */
  private void estimateRead(Command command, byte[][] argv, int[] keys) {
    long presentBytes = 0;
    long addedBytes = 0;
    for (int place : keys) {
      presentBytes += presentBytes(argv[place]);
      addedBytes += bytes(argv[place]) - presentBytes(argv[place]);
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
    meter.reply(0, execution.lastRead().copiedBytes);
    meter.worked(execution.lastRead().steps);
  }

  /** The bytes that the write adds beyond its arguments. */
  private long estimateWrite(Command command, byte[][] argv, int[] keys) {
    String name = command.fullName();
    mayExpand |=
        name.startsWith("restore")
            && Meter.product(argv[3].length, MAX_EXPANSION) > budget.sharedReplyBytes();
    long padded = paddedLength(name, argv);
    if (padded > 0) {
      return padded > StringValue.MAX_LENGTH ? 0 : grow(argv[1], padded);
    }
    byte[] target = CommandPrices.filledKey(command, argv);
    if (target == null || name.startsWith("restore") || name.startsWith("pf")) {
      return 0;
    }
    Set<ByteBuffer> sources = new LinkedHashSet<>();
    long sum = 0;
    long largest = 0;
    long smallest = Long.MAX_VALUE;
    for (int place : keys) {
      if (isSameArgument(argv[place], target)) {
        continue;
      }
      long bytes = bytes(argv[place]);
      meter.worked(bytes / Meter.BYTES_PER_STEP);
      sum += sources.add(ByteBuffer.wrap(argv[place])) ? bytes : 0;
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
          if (Ascii.spells(argv[i], "SET") || Ascii.spells(argv[i], "INCRBY")) {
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
