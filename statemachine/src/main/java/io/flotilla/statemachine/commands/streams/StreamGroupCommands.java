package io.flotilla.statemachine.commands.streams;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.STALE;
import static io.flotilla.statemachine.command.CommandSpec.container;
import static io.flotilla.statemachine.command.CommandSpec.fixed;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.INSERT;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Help;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.ClaimOrder;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** XGROUP: creates and deletes consumer groups and consumers. */
final class StreamGroupCommands {
  private static final Reply.Error NO_KEY =
      new Reply.Error(
          "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want"
              + " to use the MKSTREAM option to create an empty stream automatically.");
  private static final Reply.Error BUSY =
      new Reply.Error("BUSYGROUP Consumer Group name already exists");
  private static final Reply.Error ENTRIES_READ =
      new Reply.Error("ERR value for ENTRIESREAD must be positive or -1");

  /** Maximum argument count of XGROUP CREATE, whose options may be repeated. */
  private static final int MAX_CREATE_ARGS = 8;

  static List<CommandSpec> specs() {
    return List.of(
        container("XGROUP")
            .summary("Subcommands that manage consumer groups.")
            .since("5.0.0")
            .complexity("Depends on the subcommand"),
        write(
                "XGROUP CREATE key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]",
                StreamGroupCommands::create)
            .summary("Adds a consumer group that reads the entries after a given ID.")
            .since("5.0.0")
            .complexity("O(log(N)) for N groups")
            .flags(DENYOOM)
            .keyFlags(RW, INSERT),
        write("XGROUP CREATECONSUMER key group consumer", StreamGroupCommands::createConsumer)
            .summary("Adds a consumer to a group.")
            .since("6.2.0")
            .complexity("O(log(N)) for N consumers")
            .flags(DENYOOM)
            .keyFlags(RW, INSERT),
        write("XGROUP DELCONSUMER key group consumer", StreamGroupCommands::deleteConsumer)
            .summary("Removes a consumer and returns how many entries it had pending.")
            .since("5.0.0")
            .complexity("O(M*log(N)) for N pending entries, of which the consumer owns M")
            .keyFlags(RW, DELETE),
        write("XGROUP DESTROY key group", StreamGroupCommands::destroy)
            .summary("Removes a consumer group.")
            .since("5.0.0")
            .complexity("O(log(N)) for N groups; pending entries are freed in the background")
            .keyFlags(RW, DELETE),
        write(
                "XGROUP SETID key group <id | $> [ENTRIESREAD entries-read]",
                StreamGroupCommands::setId)
            .summary("Moves a group's read position.")
            .since("5.0.0")
            .complexity("O(1)"),
        fixed(
                "XGROUP HELP",
                Help.reply(
                    "XGROUP",
                    "CREATE <key> <groupname> <id|$> [option]",
                    "    Create a new consumer group. Options are:",
                    "    * MKSTREAM",
                    "      Create the empty stream if it does not exist.",
                    "    * ENTRIESREAD entries_read",
                    "      Set the group's entries_read counter (internal use).",
                    "CREATECONSUMER <key> <groupname> <consumer>",
                    "    Create a new consumer in the specified group.",
                    "DELCONSUMER <key> <groupname> <consumer>",
                    "    Remove the specified consumer.",
                    "DESTROY <key> <groupname>",
                    "    Remove the specified group.",
                    "SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]",
                    "    Set the current group ID and entries_read counter."))
            .summary("Lists the subcommands.")
            .since("5.0.0")
            .complexity("O(1)")
            .flags(LOADING, STALE));
  }

  private StreamGroupCommands() {}

  // ---------------------------------------------------------------- shared helpers

  /** The error for a group that does not exist. */
  static CommandException noGroup(Arguments arguments, int keyIndex) {
    return new CommandException(
        "NOGROUP No such consumer group '"
            + arguments.text(keyIndex + 1)
            + "' for key name '"
            + arguments.text(keyIndex)
            + "'");
  }

  /** The error for a key or group that does not exist. */
  static CommandException noKeyOrGroup(Arguments arguments) {
    return new CommandException(noKeyOrGroup(arguments, 1, 2));
  }

  /** Redis's error text for a key or group that does not exist. */
  static String noKeyOrGroup(Arguments arguments, int keyIndex, int groupIndex) {
    return "NOGROUP No such key '"
        + arguments.text(keyIndex)
        + "' or consumer group '"
        + arguments.text(groupIndex)
        + "'";
  }

  /** Redis's error for a subcommand with invalid arguments. */
  static CommandException subcommandError(Arguments arguments) {
    return new CommandException(
        "ERR unknown subcommand or wrong number of arguments for '"
            + arguments.text(1)
            + "'. Try "
            + arguments.text(0).toUpperCase(Locale.ROOT)
            + " HELP.");
  }

  /** Reserves memory for the consumer that {@link #touchConsumer} would create. */
  static void reserveConsumer(WriteContext context, StreamGroup group, byte[] name) {
    context.meter().worked(2 * StreamCosts.LOOKUP_STEPS);
    if (group.consumer(name) == null) {
      context.meter().store(StreamGroup.CONSUMER_BYTES + name.length);
    }
  }

  /** Reserves what building the group's claim order takes, if it has none yet. */
  static void reserveClaimOrder(Meter meter, StreamGroup group) {
    if (!group.hasClaimOrder()) {
      meter.store(group.pendingCount() * ClaimOrder.ENTRY_BYTES);
      meter.worked(group.pendingCount() * StreamCosts.PENDING_STEPS);
    }
  }

  /** The delivery count after one more delivery. In Redis 8, the maximum stays the maximum. */
  static long nextDelivery(ReadContext context, long deliveries) {
    boolean saturates = context.featureLevel() >= FeatureLevel.REDIS_8;
    return saturates && deliveries == Long.MAX_VALUE ? deliveries : deliveries + 1;
  }

  /** Returns the named consumer, creating it if needed, and updates its seen time. */
  static StreamConsumer touchConsumer(
      WriteContext context, byte[] key, StreamGroup group, byte[] name) {
    StreamConsumer consumer = group.consumer(name);
    if (consumer == null) {
      consumer = group.addConsumer(name, context.nowMillis());
      context.notifyEvent(NotificationClass.STREAM, "xgroup-createconsumer", key);
    }
    consumer.markSeen(context.nowMillis());
    return consumer;
  }

  // ---------------------------------------------------------------- XGROUP

  /** Returns the stream, which must exist. */
  private static StreamValue stream(WriteContext context, Arguments arguments) {
    StreamValue stream = context.modify(arguments.at(2), DataType.STREAM);
    if (stream == null) {
      throw new CommandException(NO_KEY);
    }
    return stream;
  }

  private static StreamGroup group(StreamValue stream, Arguments arguments) {
    StreamGroup group = stream.group(arguments.at(3));
    if (group == null) {
      throw noGroup(arguments, 2);
    }
    return group;
  }

  /** The options that follow the ID in CREATE and SETID. */
  private record Options(boolean createsStream, long entriesRead) {
    static Options of(Arguments arguments, boolean creates) {
      boolean createsStream = false;
      long entriesRead = StreamGroup.UNKNOWN;
      for (int i = 5; i < arguments.count(); i++) {
        if (creates && arguments.is(i, "MKSTREAM")) {
          createsStream = true;
        } else if (arguments.is(i, "ENTRIESREAD") && i + 1 < arguments.count()) {
          entriesRead = arguments.integer(++i);
          if (entriesRead < StreamGroup.UNKNOWN) {
            throw new CommandException(ENTRIES_READ);
          }
        } else {
          throw subcommandError(arguments);
        }
      }
      return new Options(createsStream, entriesRead);
    }

    /** In Redis 8, a group cannot be set to have read more entries than were added. */
    long entriesReadOf(ReadContext context, StreamValue stream) {
      boolean isCapped = context.featureLevel() >= FeatureLevel.REDIS_8;
      return isCapped && stream.entriesAdded() >= 0
          ? Math.min(entriesRead, stream.entriesAdded())
          : entriesRead;
    }
  }

  private static Reply create(WriteContext context, Arguments arguments) {
    Options options = Options.of(arguments, true);
    byte[] key = arguments.at(2);
    StreamValue stream = context.modify(key, DataType.STREAM);
    if (stream == null && !options.createsStream) {
      throw new CommandException(NO_KEY);
    }
    if (arguments.count() > MAX_CREATE_ARGS) {
      throw subcommandError(arguments);
    }
    StreamId last = arguments.text(4).equals("$") ? lastIdOf(stream) : StreamIds.at(arguments, 4);
    if (stream == null) {
      stream = StreamValue.empty();
    }
    if (stream.group(arguments.at(3)) != null) {
      throw new CommandException(BUSY);
    }
    context.meter().worked(2 * StreamCosts.LOOKUP_STEPS);
    stream.addGroup(arguments.at(3), last, options.entriesReadOf(context, stream));
    context.streamMetadataChanged(key, stream, "xgroup-create");
    return Reply.OK;
  }

  private static StreamId lastIdOf(@Nullable StreamValue stream) {
    return stream == null ? StreamId.MIN : stream.lastId();
  }

  private static Reply setId(WriteContext context, Arguments arguments) {
    Options options = Options.of(arguments, false);
    StreamValue stream = stream(context, arguments);
    StreamGroup group = group(stream, arguments);
    if (arguments.count() != 5 && arguments.count() != 7) {
      throw subcommandError(arguments);
    }
    StreamId last =
        arguments.text(4).equals("$") ? stream.lastId() : StreamIds.idOrMinMaxAt(arguments, 4);
    group.setReadPosition(last, options.entriesReadOf(context, stream));
    context.streamMetadataChanged(arguments.at(2), stream, "xgroup-setid");
    return Reply.OK;
  }

  private static Reply destroy(WriteContext context, Arguments arguments) {
    StreamValue stream = stream(context, arguments);
    StreamGroup group = stream.group(arguments.at(3));
    if (group == null) {
      return Reply.ZERO;
    }
    stream.remove(group);
    context.streamMetadataChanged(arguments.at(2), stream, "xgroup-destroy");
    return Reply.ONE;
  }

  private static Reply createConsumer(WriteContext context, Arguments arguments) {
    StreamValue stream = stream(context, arguments);
    StreamGroup group = group(stream, arguments);
    if (group.consumer(arguments.at(4)) != null) {
      return Reply.ZERO;
    }
    reserveConsumer(context, group, arguments.at(4));
    group.addConsumer(arguments.at(4), context.nowMillis());
    context.streamMetadataChanged(arguments.at(2), stream, "xgroup-createconsumer");
    return Reply.ONE;
  }

  private static Reply deleteConsumer(WriteContext context, Arguments arguments) {
    StreamValue stream = stream(context, arguments);
    StreamGroup group = group(stream, arguments);
    StreamConsumer consumer = group.consumer(arguments.at(4));
    if (consumer == null) {
      return Reply.ZERO;
    }
    final long pending = consumer.pendingCount();
    context.meter().worked((1 + pending) * StreamCosts.LOOKUP_STEPS);
    group.remove(consumer);
    context.streamMetadataChanged(arguments.at(2), stream, "xgroup-delconsumer");
    return Reply.integer(pending);
  }
}
