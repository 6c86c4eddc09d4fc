package io.flotilla.statemachine.commands.hyperloglogs;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HyperLogLog;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The HyperLogLog commands. */
public final class HyperLogLogCommands {
  /** The command group. */
  public static final CommandGroup GROUP =
      CommandGroup.of(
          "hyperloglog",
          AclCategory.HYPERLOGLOG,
          List.of(CardinalityCommands.specs(), HyperLogLogDebugCommands.specs()));

  private static final Reply.Error NOT_HLL =
      new Reply.Error("WRONGTYPE Key is not a valid HyperLogLog string value.");
  private static final Reply.Error CORRUPT =
      new Reply.Error("INVALIDOBJ Corrupted HLL object detected");

  /** The steps for one pass over all registers. */
  static final int PASS_STEPS = HyperLogLog.REGISTERS / 8;

  private HyperLogLogCommands() {}

  /** The steps for one pass over its registers or runs. */
  static long passSteps(HyperLogLog hll) {
    return hll.isDense() ? PASS_STEPS : hll.length() / 2;
  }

  /** The steps for raising one register. The sparse encoding must search for it. */
  static long raiseSteps(HyperLogLog hll) {
    return hll.isDense() ? 1 : Meter.ELEMENT_STEPS + hll.length() / 8;
  }

  /** Returns a private copy of the key's HyperLogLog, or null if the key does not exist. */
  static @Nullable HyperLogLog read(ReadContext context, byte[] key) {
    StringValue string = context.read(key, DataType.STRING);
    if (string == null) {
      return null;
    }
    if (!HyperLogLog.isHyperLogLog(string)) {
      throw new CommandException(NOT_HLL);
    }
    // Charge for the copy and, if sparse, for validating the runs.
    int length = string.length();
    context.meter().work(length / (length == HyperLogLog.DENSE_BYTES ? Meter.BYTES_PER_STEP : 4));
    context.meter().scratch(length > HyperLogLog.MAX_VALID_BYTES ? length : 0);
    return HyperLogLog.of(string);
  }

  /** Fails the command if the runs do not cover exactly all registers. */
  static void check(HyperLogLog hll) {
    if (!hll.isValid()) {
      throw new CommandException(CORRUPT);
    }
  }
}
