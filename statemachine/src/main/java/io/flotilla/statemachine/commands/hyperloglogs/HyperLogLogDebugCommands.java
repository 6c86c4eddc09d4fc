package io.flotilla.statemachine.commands.hyperloglogs;

import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.READONLY;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReplyMerge;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.HyperLogLog;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** PFDEBUG and PFSELFTEST: inspect and test HyperLogLog internals. */
final class HyperLogLogDebugCommands {
  private static final Reply.Error NO_KEY = new Reply.Error("ERR The specified key does not exist");
  private static final Reply.Error NOT_SPARSE = new Reply.Error("ERR HLL encoding is not sparse");

  /** Elements added by the self-test: takes a few milliseconds and is enough to become dense. */
  private static final int SELF_TEST_ELEMENTS = 10_000;

  /** Six times the standard error, 1.04 / √16384, so that an unlucky run does not fail. */
  private static final double TOLERANCE = 6 * 1.04 / 128;

  static List<CommandSpec> specs() {
    return List.of(
        write("PFDEBUG subcommand key", HyperLogLogDebugCommands::pfdebug)
            .summary("Shows a HyperLogLog's registers, runs or encoding, or converts it to dense.")
            .since("2.8.9")
            .complexity("O(N) for N = 16384 registers")
            .flags(ADMIN, DENYOOM)
            .keys(KeySpec.at(2, RW, ACCESS)),
        read("PFSELFTEST", HyperLogLogDebugCommands::pfselftest)
            .covers(Coverage.ANY_SHARD, ReplyMerge.NONE)
            .summary("Checks that the sparse and dense encodings give the same estimates.")
            .since("2.8.9")
            .complexity("O(1)")
            .flags(ADMIN)
            .withoutFlags(READONLY));
  }

  private HyperLogLogDebugCommands() {}

  private static Reply pfdebug(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(2);
    HyperLogLog hll = HyperLogLogCommands.read(context, key);
    if (hll == null) {
      throw new CommandException(NO_KEY);
    }
    return switch (arguments.text(1).toLowerCase(Locale.ROOT)) {
      case "getreg" -> {
        context.meter().reply(HyperLogLog.REGISTERS, 0);
        makeDense(context, key, hll);
        byte[] registers = new byte[HyperLogLog.REGISTERS];
        hll.mergeInto(registers);
        List<Reply> replies = new ArrayList<>(registers.length);
        for (byte register : registers) {
          replies.add(Reply.integer(register));
        }
        yield Reply.array(replies);
      }
      case "decode" -> {
        if (hll.isDense()) {
          throw new CommandException(NOT_SPARSE);
        }
        HyperLogLogCommands.check(hll);
        context.meter().worked(4L * hll.length());
        yield Reply.bulk(hll.runs());
      }
      case "encoding" -> new Reply.Simple(hll.isDense() ? "dense" : "sparse");
      case "todense" -> {
        boolean sparse = !hll.isDense();
        makeDense(context, key, hll);
        yield Reply.yesNo(sparse);
      }
      default ->
          throw new CommandException("ERR Unknown PFDEBUG subcommand '" + arguments.text(1) + "'");
    };
  }

  private static void makeDense(WriteContext context, byte[] key, HyperLogLog hll) {
    if (!hll.isDense()) {
      HyperLogLogCommands.check(hll);
      context.meter().store(HyperLogLog.DENSE_BYTES);
      context.meter().worked(HyperLogLogCommands.PASS_STEPS);
      hll.toDense();
      context.changedSilently(key, hll.string());
    }
  }

  /** At each power of ten, both encodings must agree and be within the tolerance. */
  private static Reply pfselftest(ReadContext context, Arguments arguments) {
    HyperLogLog sparse = HyperLogLog.empty();
    HyperLogLog dense = HyperLogLog.empty();
    dense.toDense();
    long seed = context.random().next();
    int checkpoint = 10;
    for (int added = 1; added <= SELF_TEST_ELEMENTS; added++) {
      byte[] element = Ascii.bytes(Long.toHexString(seed ^ added));
      context.meter().work(2 * Meter.ELEMENT_STEPS + HyperLogLogCommands.raiseSteps(sparse));
      sparse.add(element, context.limits().hllSparseMaxBytes());
      dense.add(element, 0);
      if (added == checkpoint) {
        sparse.invalidateCount();
        dense.invalidateCount();
        long count = dense.count();
        if (sparse.count() != count) {
          return new Reply.Error("ERR TESTFAILED dense/sparse disagree");
        }
        if (StrictMath.abs(count - added) > StrictMath.ceil(TOLERANCE * added)) {
          return new Reply.Error(
              "ERR TESTFAILED Too big error. card:" + added + " abserr:" + (count - added));
        }
        checkpoint *= 10;
      }
    }
    return Reply.OK;
  }
}
