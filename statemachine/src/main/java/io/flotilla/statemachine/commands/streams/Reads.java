package io.flotilla.statemachine.commands.streams;

import static io.flotilla.statemachine.command.Flag.BLOCKING;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.Row.read;
import static io.flotilla.statemachine.command.Row.write;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.command.Wait;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * XREAD and XREADGROUP: what came to several streams behind an id, or behind what a group has read.
 *
 * <p>With BLOCK the client waits where nothing came. Who waits as a consumer of a group is woken
 * also when the stream or the group has gone, and is told so.
 */
final class Reads {
  /** The feature level that lets clients wait. */
  private static final int BLOCKING_LEVEL = 2;

  private static final Reply.Error TIMEOUT_NO_INTEGER =
      new Reply.Error("ERR timeout is not an integer or out of range");
  private static final Reply.Error TIMEOUT_NEGATIVE = new Reply.Error("ERR timeout is negative");
  private static final Reply.Error TIMEOUT_OUT_OF_RANGE =
      new Reply.Error("ERR timeout is out of range");
  private static final Reply.Error GROUP_OF_XREAD =
      new Reply.Error(
          "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.");
  private static final Reply.Error NOACK_OF_XREAD =
      new Reply.Error(
          "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.");
  private static final Reply.Error NO_GROUP =
      new Reply.Error("ERR Missing GROUP option for XREADGROUP");
  private static final Reply.Error DOLLAR_OF_GROUP =
      new Reply.Error(
          "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history"
              + " of this consumer by specifying a proper ID, or use the > ID to get new messages."
              + " The $ ID would just return an empty result set.");
  private static final Reply.Error NEW_OF_XREAD =
      new Reply.Error(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group>"
              + " <consumer> option.");

  static List<Row> rows() {
    return List.of(
        read(
                "XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
                Reads::xread)
            .summary("Tells the entries of several streams behind an id each.")
            .since("5.0.0")
            .complexity("O(log(N)+M) for each stream of N entries, M of which are told")
            .flags(BLOCKING)
            .keys(KeySpec.halfBehind("STREAMS", 1, RO, ACCESS)),
        write(
                "XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS"
                    + " key [key ...] id [id ...]",
                Reads::xreadgroup)
            .nameOf(1)
            .summary("Delivers new entries to a consumer of a group, or tells what it has pending.")
            .since("5.0.0")
            .complexity("O(log(N)+M*log(P)) for M entries told of N, P of them pending")
            .flags(BLOCKING)
            .keys(KeySpec.halfBehind("STREAMS", 4, RO, ACCESS)));
  }

  private Reads() {}

  /** What is asked; the keys stand from {@code firstKey} on, and so many ids behind them. */
  private record Asked(
      int firstKey, int streams, long count, boolean blocks, int groupPlace, boolean noack) {
    byte[] key(Arguments arguments, int stream) {
      return arguments.at(firstKey + stream);
    }

    int idPlace(int stream) {
      return firstKey + streams + stream;
    }
  }

  private static Asked asked(ReadContext context, Arguments arguments, boolean ofGroup) {
    boolean blocks = false;
    boolean noack = false;
    long count = 0;
    int groupPlace = 0;
    for (int i = 1; i < arguments.count(); i++) {
      int more = arguments.count() - i - 1;
      if (arguments.is(i, "BLOCK") && more > 0) {
        blocks = true;
        checkTimeout(context, arguments, ++i);
      } else if (arguments.is(i, "COUNT") && more > 0) {
        count = Math.max(0, arguments.integer(++i));
      } else if (arguments.is(i, "STREAMS") && more > 0) {
        if (more % 2 != 0) {
          throw new CommandException(
              "ERR Unbalanced '"
                  + (ofGroup ? "xreadgroup" : "xread")
                  + "' list of streams: for each stream key an ID or '"
                  + (ofGroup ? ">" : "$")
                  + "' must be specified.");
        }
        if (ofGroup && groupPlace == 0) {
          throw new CommandException(NO_GROUP);
        }
        return new Asked(
            i + 1, more / 2, count == 0 ? Long.MAX_VALUE : count, blocks, groupPlace, noack);
      } else if (arguments.is(i, "GROUP") && more >= 2) {
        if (!ofGroup) {
          throw new CommandException(GROUP_OF_XREAD);
        }
        groupPlace = i + 1;
        i += 2;
      } else if (arguments.is(i, "NOACK")) {
        if (!ofGroup) {
          throw new CommandException(NOACK_OF_XREAD);
        }
        noack = true;
      } else {
        throw arguments.syntaxError();
      }
    }
    throw arguments.syntaxError();
  }

  private static void checkTimeout(ReadContext context, Arguments arguments, int place) {
    long timeout = arguments.integer(place, TIMEOUT_NO_INTEGER);
    if (timeout < 0) {
      throw new CommandException(TIMEOUT_NEGATIVE);
    }
    if (timeout > Long.MAX_VALUE - context.nowMillis()) {
      throw new CommandException(TIMEOUT_OUT_OF_RANGE);
    }
  }

  /** The end of a command that found no entries. */
  private static Reply nothing(
      ReadContext context, Arguments arguments, Asked asked, boolean ofGroup, byte[][] again) {
    if (!asked.blocks || context.isInTransaction()) {
      return Reply.NIL_ARRAY;
    }
    if (context.featureLevel() < BLOCKING_LEVEL) {
      throw new CommandException(
          "ERR "
              + (ofGroup ? "XREADGROUP" : "XREAD")
              + " with BLOCK finds no entries and would wait, which this cluster learns by"
              + " 'flotilla upgrade finalize'");
    }
    List<byte[]> keys = List.of(arguments.all()).subList(asked.firstKey, asked.idPlace(0));
    return context.await(new Wait(DataType.STREAM, ofGroup, keys, again, Reply.NIL_ARRAY));
  }

  // ---------------------------------------------------------------- XREAD

  private static Reply xread(ReadContext context, Arguments arguments) {
    Asked asked = asked(context, arguments, false);
    context.meter().worked(2L * asked.streams * StreamCosts.LOOKUP_STEPS);
    List<StreamId> behind = new ArrayList<>();
    for (int i = 0; i < asked.streams; i++) {
      StreamValue stream = context.read(asked.key(arguments, i), DataType.STREAM);
      String id = arguments.text(asked.idPlace(i));
      if (id.equals("$")) {
        behind.add(stream == null ? StreamId.MIN : stream.lastId());
      } else if (id.equals(">")) {
        throw new CommandException(NEW_OF_XREAD);
      } else {
        behind.add(StreamIds.at(arguments, asked.idPlace(i)));
      }
    }
    List<Reply> found = new ArrayList<>();
    for (int i = 0; i < asked.streams; i++) {
      byte[] key = asked.key(arguments, i);
      StreamValue stream = context.read(key, DataType.STREAM);
      EntryReplies.Page page =
          stream == null
              ? null
              : EntryReplies.after(context, key, stream, behind.get(i), asked.count);
      if (page != null) {
        context.meter().reply(2, key.length);
        found.add(Reply.bulk(key));
        found.add(page.reply());
      }
    }
    if (found.isEmpty()) {
      byte[][] again = arguments.all().clone(); // "from now on" is from the last id of now
      for (int i = 0; i < asked.streams; i++) {
        again[asked.idPlace(i)] = Ascii.bytes(behind.get(i).toString());
      }
      return nothing(context, arguments, asked, false, again);
    }
    return new Reply.MapOfPairs(found);
  }

  // ---------------------------------------------------------------- XREADGROUP

  private static Reply xreadgroup(WriteContext context, Arguments arguments) {
    Asked asked = asked(context, arguments, true);
    byte[] groupName = arguments.at(asked.groupPlace);
    byte[] consumerName = arguments.at(asked.groupPlace + 1);
    long nameBytes = (long) groupName.length + consumerName.length;
    context.meter().work((asked.streams - 1) * (nameBytes / Meter.BYTES_PER_STEP));
    List<GroupRead> reads = new ArrayList<>();
    boolean served = false;
    for (int i = 0; i < asked.streams; i++) {
      byte[] key = asked.key(arguments, i);
      StreamValue stream = context.modify(key, DataType.STREAM);
      StreamGroup group = stream == null ? null : stream.group(groupName);
      if (stream == null || group == null) {
        throw new CommandException(
            Groups.noKeyOrGroup(arguments, asked.firstKey + i, asked.groupPlace)
                + " in XREADGROUP with GROUP option");
      }
      StreamId behind = historyBehind(arguments, asked.idPlace(i));
      reads.add(new GroupRead(key, stream, group, consumerName, behind, !asked.noack));
      served |= behind != null || stream.lastEntryId().isAfter(group.lastId());
    }
    if (!served && asked.blocks && context.featureLevel() < BLOCKING_LEVEL) {
      return nothing(context, arguments, asked, true, arguments.all()); // before anything changes
    }
    List<Reply> found = GroupRead.run(context, reads, asked.count);
    return found.isEmpty()
        ? nothing(context, arguments, asked, true, arguments.all())
        : new Reply.MapOfPairs(found);
  }

  /** Behind which id the consumer's own pending entries are wanted; null for new entries. */
  private static @Nullable StreamId historyBehind(Arguments arguments, int place) {
    String id = arguments.text(place);
    if (id.equals("$")) {
      throw new CommandException(DOLLAR_OF_GROUP);
    }
    if (id.equals(">")) {
      return null;
    }
    StreamId behind = StreamIds.at(arguments, place);
    return behind.equals(StreamId.MAX) ? null : behind; // as in Redis, which writes > so
  }
}
