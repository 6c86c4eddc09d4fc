package io.flotilla.statemachine.commands.streams;

import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.ClaimOrder;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.PendingEntry;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/** XNACK: takes pending entries from their consumers, so that others can claim them at once. */
final class StreamReleaseCommand {
  private static final Reply.Error MODE =
      new Reply.Error("ERR mode must be SILENT, FAIL, or FATAL");
  private static final Reply.Error NUMIDS =
      new Reply.Error("ERR numids must be a positive integer");
  private static final Reply.Error NUMIDS_MISMATCH =
      new Reply.Error("ERR number of IDs doesn't match numids");
  private static final Reply.Error RETRYCOUNT =
      new Reply.Error("ERR Invalid RETRYCOUNT value, must be >= 0");
  private static final Reply.Error NO_IDS =
      new Reply.Error("ERR syntax error, expected IDS keyword");

  static List<CommandSpec> specs() {
    return List.of(
        write(
                "XNACK key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count]"
                    + " [FORCE]",
                StreamReleaseCommand::xnack)
            .summary("Releases pending entries from their consumers without acknowledging them.")
            .since("8.8.0")
            .level(FeatureLevel.REDIS_8)
            .complexity("O(log(N)) for each ID, with N pending entries")
            .flags(FAST));
  }

  private StreamReleaseCommand() {}

  /** What a release does to the delivery count. */
  private enum Mode {
    /** The delivery does not count. */
    SILENT,
    /** The delivery counts. */
    FAIL,
    /** The count becomes the maximum, which marks the entry as one that cannot be processed. */
    FATAL;

    static Mode at(Arguments arguments, int index) {
      for (Mode mode : values()) {
        if (arguments.is(index, mode.name())) {
          return mode;
        }
      }
      throw new CommandException(MODE);
    }
  }

  /** The parsed arguments; a retry count of −1 means not specified. */
  private record Options(Mode mode, List<StreamId> ids, long retryCount, boolean force) {
    static Options of(Arguments arguments) {
      Mode mode = Mode.at(arguments, 3);
      int firstId = 0;
      int idCount = 0;
      long retryCount = -1;
      boolean force = false;
      for (int i = 4; i < arguments.count(); i++) {
        boolean more = i + 1 < arguments.count();
        if (more && arguments.is(i, "IDS")) {
          long count = arguments.integer(++i, 1, Long.MAX_VALUE, NUMIDS);
          firstId = i + 1;
          if (count > arguments.count() - firstId) {
            throw new CommandException(NUMIDS_MISMATCH);
          }
          idCount = (int) count;
          i += idCount;
        } else if (more && arguments.is(i, "RETRYCOUNT")) {
          retryCount = arguments.integer(++i);
          if (retryCount < 0) {
            throw new CommandException(RETRYCOUNT);
          }
        } else if (arguments.is(i, "FORCE")) {
          force = true;
        } else {
          throw new CommandException("ERR Unrecognized XNACK option '" + arguments.text(i) + "'");
        }
      }
      if (idCount == 0) {
        throw new CommandException(NO_IDS);
      }
      return new Options(mode, StreamIds.from(arguments, firstId, idCount), retryCount, force);
    }

    long deliveriesAfter(long before) {
      if (retryCount >= 0) {
        return retryCount;
      }
      return switch (mode) {
        case SILENT -> before == 0 ? 0 : before - 1;
        case FAIL -> before;
        case FATAL -> Long.MAX_VALUE;
      };
    }
  }

  private static Reply xnack(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    StreamValue stream = context.modify(key, DataType.STREAM);
    StreamGroup group = stream == null ? null : stream.group(arguments.at(2));
    if (stream == null || group == null) {
      throw StreamGroupCommands.noKeyOrGroup(arguments);
    }
    Options options = Options.of(arguments);
    Meter meter = context.meter();
    List<StreamId> released = new ArrayList<>();
    for (StreamId id : options.ids) {
      meter.worked(StreamCosts.SEEK_STEPS + 2 * StreamCosts.PENDING_STEPS);
      if (group.pending(id) != null) {
        released.add(id);
      } else if (options.force && !id.isZero() && stream.contains(id)) {
        meter.store(StreamGroup.PENDING_BYTES + ClaimOrder.ENTRY_BYTES);
        released.add(id);
      }
    }
    if (released.isEmpty()) {
      return Reply.ZERO;
    }
    StreamGroupCommands.reserveClaimOrder(meter, group);
    for (StreamId id : released) {
      PendingEntry before = group.pending(id);
      group.release(id, options.deliveriesAfter(before == null ? 0 : before.deliveries()));
    }
    context.changedSilently(key, stream);
    context.signalReady(key);
    return Reply.integer(released.size());
  }
}
