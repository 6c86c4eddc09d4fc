package io.flotilla.statemachine.commands.streams;

import static io.flotilla.statemachine.command.CommandFlag.BLOCKING;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.GroupReadKeys;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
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
 * XREAD and XREADGROUP: read from several streams after an ID, or after a group's last delivered
 * ID.
 *
 * <p>With BLOCK, the client blocks if there are no entries. A blocked group consumer is also woken,
 * with an error, if the stream or the group is deleted. With CLAIM, it is also woken when a pending
 * entry is released or has been idle long enough.
 */
final class StreamReadCommands {
  private static final KeySpec GROUP_READ_KEYS = KeySpec.halfAfterKeyword("STREAMS", 4, RO, ACCESS);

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
  private static final Reply.Error CLAIM_OF_XREAD =
      new Reply.Error(
          "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.");
  private static final Reply.Error IDLE_NO_INTEGER =
      new Reply.Error("ERR min-idle-time is not an integer or out of range");
  private static final Reply.Error IDLE_NEGATIVE =
      new Reply.Error("ERR min-idle-time must be a positive integer");
  private static final Reply.Error NO_GROUP =
      new Reply.Error("ERR Missing GROUP option for XREADGROUP");
  private static final Reply.Error DOLLAR_OF_GROUP =
      new Reply.Error(
          "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history"
              + " of this consumer by specifying a proper ID, or use the > ID to get new messages."
              + " The $ ID would just return an empty result set.");
  private static final Reply.Error PLUS_OF_GROUP =
      new Reply.Error(
          "ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history"
              + " of this consumer by specifying a proper ID, or use the > ID to get new messages."
              + " The + ID would just return an empty result set.");
  private static final Reply.Error NEW_OF_XREAD =
      new Reply.Error(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group>"
              + " <consumer> option.");

  static List<CommandSpec> specs() {
    return List.of(
        read(
                "XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
                StreamReadCommands::xread)
            .summary("Reads the entries after a given ID from each of several streams.")
            .since("5.0.0")
            .complexity("O(log(N)+M) for each stream of N entries, of which M are returned")
            .flags(BLOCKING)
            .keys(KeySpec.halfAfterKeyword("STREAMS", 1, RO, ACCESS)),
        write(
                "XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds]"
                    + " [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...]",
                StreamReadCommands::xreadgroup)
            .nameOf(1)
            .summary(
                "Delivers new entries to a consumer in a group, or rereads its pending entries.")
            .since("5.0.0")
            .complexity("O(log(N)+M*log(P)) for M of N entries returned, with P pending entries")
            .flags(BLOCKING)
            .keys(GROUP_READ_KEYS)
            .keyFinder(new GroupReadKeys(GROUP_READ_KEYS)));
  }

  private StreamReadCommands() {}

  /** Parsed arguments. The keys start at {@code firstKey} and are followed by one ID per key. */
  private record ReadOptions(
      int firstKey,
      int streams,
      long count,
      boolean blocks,
      int groupIndex,
      boolean noack,
      long minIdleMillis) {
    byte[] key(Arguments arguments, int stream) {
      return arguments.at(firstKey + stream);
    }

    int idIndex(int stream) {
      return firstKey + streams + stream;
    }
  }

  private static ReadOptions options(
      ReadContext context, Arguments arguments, boolean isGroupRead) {
    boolean blocks = false;
    boolean noack = false;
    long count = 0;
    long minIdle = ConsumerGroupRead.NO_CLAIM;
    int groupIndex = 0;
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
                  + (isGroupRead ? "xreadgroup" : "xread")
                  + "' list of streams: for each stream key an ID"
                  + (isGroupRead ? " or '>'" : isRedis8(context) ? ", '+', or '$'" : " or '$'")
                  + " must be specified.");
        }
        if (isGroupRead && groupIndex == 0) {
          throw new CommandException(NO_GROUP);
        }
        return new ReadOptions(
            i + 1,
            more / 2,
            count == 0 ? Long.MAX_VALUE : count,
            blocks,
            groupIndex,
            noack,
            minIdle);
      } else if (arguments.is(i, "GROUP") && more >= 2) {
        if (!isGroupRead) {
          throw new CommandException(GROUP_OF_XREAD);
        }
        groupIndex = i + 1;
        i += 2;
      } else if (arguments.is(i, "CLAIM") && more > 0 && isRedis8(context)) {
        if (!isGroupRead) {
          throw new CommandException(CLAIM_OF_XREAD);
        }
        minIdle = arguments.integer(++i, IDLE_NO_INTEGER);
        if (minIdle < 0) {
          throw new CommandException(IDLE_NEGATIVE);
        }
      } else if (arguments.is(i, "NOACK")) {
        if (!isGroupRead) {
          throw new CommandException(NOACK_OF_XREAD);
        }
        noack = true;
      } else {
        throw arguments.syntaxError();
      }
    }
    throw arguments.syntaxError();
  }

  private static boolean isRedis8(ReadContext context) {
    return context.featureLevel() >= FeatureLevel.REDIS_8;
  }

  private static void checkTimeout(ReadContext context, Arguments arguments, int index) {
    long timeout = arguments.integer(index, TIMEOUT_NO_INTEGER);
    if (timeout < 0) {
      throw new CommandException(TIMEOUT_NEGATIVE);
    }
    if (timeout > Long.MAX_VALUE - context.nowMillis()) {
      throw new CommandException(TIMEOUT_OUT_OF_RANGE);
    }
  }

  /** Completes a command that found no entries: replies nil or blocks. */
  private static Reply nilOrBlock(
      ReadContext context,
      Arguments arguments,
      ReadOptions options,
      boolean isGroupRead,
      byte[][] retryArgv,
      long retryAtMillis) {
    if (!options.blocks || context.isInTransaction()) {
      return Reply.NIL_ARRAY;
    }
    if (context.featureLevel() < FeatureLevel.BLOCKING) {
      throw new CommandException(
          "ERR "
              + (isGroupRead ? "XREADGROUP" : "XREAD")
              + " with BLOCK finds no entries and would wait, which this cluster learns by"
              + " 'flotilla upgrade finalize'");
    }
    List<byte[]> keys = List.of(arguments.all()).subList(options.firstKey, options.idIndex(0));
    return context.await(
        new BlockingCondition(
            DataType.STREAM, isGroupRead, keys, retryArgv, Reply.NIL_ARRAY, retryAtMillis));
  }

  // ---------------------------------------------------------------- XREAD

  private static Reply xread(ReadContext context, Arguments arguments) {
    ReadOptions options = options(context, arguments, false);
    context.meter().worked(2L * options.streams * StreamCosts.LOOKUP_STEPS);
    List<StreamId> after = new ArrayList<>();
    for (int i = 0; i < options.streams; i++) {
      StreamValue stream = context.read(options.key(arguments, i), DataType.STREAM);
      String id = arguments.text(options.idIndex(i));
      if (id.equals("$")) {
        after.add(stream == null ? StreamId.MIN : stream.lastId());
      } else if (id.equals("+") && isRedis8(context)) {
        StreamId beforeLast = stream == null ? null : stream.lastEntryId().previous();
        after.add(beforeLast == null ? StreamId.MIN : beforeLast);
      } else if (id.equals(">")) {
        throw new CommandException(NEW_OF_XREAD);
      } else {
        after.add(StreamIds.at(arguments, options.idIndex(i)));
      }
    }
    List<Reply> found = new ArrayList<>();
    for (int i = 0; i < options.streams; i++) {
      byte[] key = options.key(arguments, i);
      context.countLookup(key);
      StreamValue stream = context.read(key, DataType.STREAM);
      EntryReplies.Page page =
          stream == null
              ? null
              : EntryReplies.after(context, key, stream, after.get(i), options.count);
      if (page != null) {
        context.meter().reply(2, key.length);
        found.add(Reply.bulk(key));
        found.add(page.reply());
      }
    }
    if (found.isEmpty()) {
      byte[][] retryArgv = arguments.all().clone(); // pin $ to the current last ID
      for (int i = 0; i < options.streams; i++) {
        retryArgv[options.idIndex(i)] = Ascii.bytes(after.get(i).toString());
      }
      return nilOrBlock(context, arguments, options, false, retryArgv, BlockingCondition.NEVER);
    }
    return new Reply.MapOfPairs(found);
  }

  // ---------------------------------------------------------------- XREADGROUP

  private static Reply xreadgroup(WriteContext context, Arguments arguments) {
    ReadOptions options = options(context, arguments, true);
    byte[] groupName = arguments.at(options.groupIndex);
    byte[] consumerName = arguments.at(options.groupIndex + 1);
    long nameBytes = (long) groupName.length + consumerName.length;
    context.meter().work((options.streams - 1) * (nameBytes / Meter.BYTES_PER_STEP));
    List<ConsumerGroupRead> reads = new ArrayList<>();
    boolean served = false;
    for (int i = 0; i < options.streams; i++) {
      byte[] key = options.key(arguments, i);
      context.countLookup(key);
      StreamValue stream = context.modify(key, DataType.STREAM);
      StreamGroup group = stream == null ? null : stream.group(groupName);
      if (stream == null || group == null) {
        throw new CommandException(
            StreamGroupCommands.noKeyOrGroup(arguments, options.firstKey + i, options.groupIndex)
                + " in XREADGROUP with GROUP option");
      }
      StreamId after = historyAfter(context, arguments, options.idIndex(i));
      reads.add(new ConsumerGroupRead(key, stream, group, consumerName, after, !options.noack));
      served |= after != null || stream.lastEntryId().isAfter(group.lastId());
    }
    if (!served && options.blocks && context.featureLevel() < FeatureLevel.BLOCKING) {
      // before any change
      return nilOrBlock(
          context, arguments, options, true, arguments.all(), BlockingCondition.NEVER);
    }
    for (int i = 0; i < options.streams; i++) {
      context.countLookup(options.key(arguments, i)); // Redis looks up each stream twice.
    }
    List<Reply> found = ConsumerGroupRead.run(context, reads, options.count, options.minIdleMillis);
    return found.isEmpty()
        ? nilOrBlock(
            context,
            arguments,
            options,
            true,
            arguments.all(),
            ConsumerGroupRead.nextIdleAtMillis(reads))
        : new Reply.MapOfPairs(found);
  }

  /** Returns the ID after which to read the consumer's pending entries, or null for new entries. */
  private static @Nullable StreamId historyAfter(
      ReadContext context, Arguments arguments, int index) {
    String id = arguments.text(index);
    if (id.equals("$")) {
      throw new CommandException(DOLLAR_OF_GROUP);
    }
    if (id.equals("+") && isRedis8(context)) {
      throw new CommandException(PLUS_OF_GROUP);
    }
    if (id.equals(">")) {
      return null;
    }
    StreamId after = StreamIds.at(arguments, index);
    return after.equals(StreamId.MAX) ? null : after; // Redis represents > this way
  }
}
