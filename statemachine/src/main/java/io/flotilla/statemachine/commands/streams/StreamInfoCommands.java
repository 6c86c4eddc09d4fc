package io.flotilla.statemachine.commands.streams;

import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.STALE;
import static io.flotilla.statemachine.command.CommandSpec.container;
import static io.flotilla.statemachine.command.CommandSpec.fixed;
import static io.flotilla.statemachine.command.CommandSpec.read;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Help;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.PendingEntry;
import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamProducers;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** XINFO and XPENDING: report the state of streams and consumer groups. */
final class StreamInfoCommands {
  /** The default COUNT of XINFO STREAM FULL, which limits each list in the reply. */
  private static final long DEFAULT_COUNT = 10;

  /** Typical size of an XINFO field name and its value. */
  private static final int FIELD_BYTES = 24;

  static List<CommandSpec> specs() {
    return List.of(
        read(
                "XPENDING key group [[IDLE min-idle-time] start end count [consumer]]",
                StreamInfoCommands::xpending)
            .summary("Reports a group's pending entries, as a summary or individually.")
            .since("5.0.0")
            .complexity("O(log(N)+M) for M of N pending entries scanned, or for M consumers")
            .tips("nondeterministic_output"),
        container("XINFO")
            .summary("Subcommands that inspect streams and consumer groups.")
            .since("5.0.0")
            .complexity("Depends on the subcommand"),
        read("XINFO CONSUMERS key group", StreamInfoCommands::consumers)
            .summary("Describes the consumers of a group.")
            .since("5.0.0")
            .complexity("O(N) for N consumers")
            .tips("nondeterministic_output"),
        read("XINFO GROUPS key", StreamInfoCommands::groups)
            .summary("Describes the consumer groups of a stream.")
            .since("5.0.0")
            .complexity("O(N) for N groups"),
        read("XINFO STREAM key [FULL [COUNT count]]", StreamInfoCommands::stream)
            .summary("Describes a stream, optionally in full detail.")
            .since("5.0.0")
            .complexity("O(N) for N blocks in the stream, plus the size of the FULL reply"),
        fixed(
                "XINFO HELP",
                Help.reply(
                    "XINFO",
                    "CONSUMERS <key> <groupname>",
                    "    Show consumers of <groupname>.",
                    "GROUPS <key>",
                    "    Show the stream consumer groups.",
                    "STREAM <key> [FULL [COUNT <count>]",
                    "    Show information about the stream."))
            .summary("Lists the subcommands.")
            .since("5.0.0")
            .complexity("O(1)")
            .flags(LOADING, STALE));
  }

  private StreamInfoCommands() {}

  // ---------------------------------------------------------------- XPENDING

  private static Reply xpending(ReadContext context, Arguments arguments) {
    int count = arguments.count();
    if (count != 3 && (count < 6 || count > 9)) {
      throw arguments.syntaxError();
    }
    if (count == 3) {
      return summary(context.meter(), group(context, arguments));
    }
    int start = 3;
    long minIdle = 0;
    if (arguments.is(3, "IDLE")) {
      minIdle = arguments.integer(4);
      if (count < 8) {
        throw arguments.syntaxError();
      }
      start = 5;
    }
    final long max = Math.max(0, arguments.integer(start + 2));
    StreamId from = StreamIds.startAt(arguments, start);
    StreamId to = StreamIds.endAt(arguments, start + 1);
    byte[] consumerName = start + 3 < count ? arguments.at(start + 3) : null;
    StreamGroup group = group(context, arguments);
    StreamConsumer consumer = consumerName == null ? null : group.consumer(consumerName);
    if (consumerName != null && consumer == null) {
      return Reply.EMPTY_ARRAY;
    }
    Meter meter = context.meter();
    List<Reply> replies = new ArrayList<>();
    StreamId next = from;
    while (next != null && replies.size() < max) {
      PendingEntry pending = pendingFrom(meter, group, consumer, next);
      if (pending == null || pending.id().isAfter(to)) {
        break;
      }
      long idle = context.nowMillis() - pending.deliveredMillis();
      if (minIdle == 0 || pending.isReleased() || idle >= minIdle) {
        meter.reply(5, EntryReplies.ID_BYTES + (long) pending.consumerName().length);
        replies.add(
            Reply.array(
                StreamIds.reply(pending.id()),
                Reply.bulk(pending.consumerName()),
                Reply.integer(pending.isReleased() ? -1 : Math.max(0, idle)),
                Reply.integer(pending.deliveries())));
      }
      next = pending.id().next();
    }
    return Reply.array(replies);
  }

  private static StreamGroup group(ReadContext context, Arguments arguments) {
    StreamValue stream = context.read(arguments.at(1), DataType.STREAM);
    StreamGroup group = stream == null ? null : stream.group(arguments.at(2));
    if (group == null) {
      throw StreamGroupCommands.noKeyOrGroup(arguments);
    }
    return group;
  }

  /** The next pending entry, of this consumer if there is one. */
  private static @Nullable PendingEntry pendingFrom(
      Meter meter, StreamGroup group, @Nullable StreamConsumer consumer, StreamId from) {
    meter.worked(StreamCosts.LOOKUP_STEPS);
    if (consumer == null) {
      return group.pendingFrom(from);
    }
    StreamId id = consumer.pendingFrom(from);
    return id == null ? null : group.pending(id);
  }

  private static Reply summary(Meter meter, StreamGroup group) {
    PendingEntry first = group.pendingFrom(StreamId.MIN);
    PendingEntry last = group.lastPending();
    if (first == null || last == null) {
      return Reply.array(Reply.ZERO, Reply.NIL, Reply.NIL, Reply.NIL_ARRAY);
    }
    meter.worked(2L * group.consumers().size());
    meter.reply(5, 2 * EntryReplies.ID_BYTES);
    List<Reply> consumers = new ArrayList<>();
    for (StreamConsumer consumer : group.consumers()) {
      if (consumer.pendingCount() > 0) {
        meter.reply(3, consumer.name().length);
        consumers.add(
            Reply.array(
                Reply.bulk(consumer.name()), Reply.bulk(Long.toString(consumer.pendingCount()))));
      }
    }
    return Reply.array(
        Reply.integer(group.pendingCount()),
        StreamIds.reply(first.id()),
        StreamIds.reply(last.id()),
        Reply.array(consumers));
  }

  // ---------------------------------------------------------------- XINFO

  /** A map that is reserved field by field; a nested reply reserves its own elements. */
  private static final class Fields {
    private final List<Reply> all = new ArrayList<>();
    private final Meter meter;

    Fields(Meter meter) {
      this.meter = meter;
      meter.reply(1, 0);
    }

    Fields name(byte[] name) {
      meter.reply(0, name.length);
      return add("name", Reply.bulk(name));
    }

    Fields add(String name, Reply value) {
      meter.reply(2, FIELD_BYTES);
      all.add(Reply.bulk(name));
      all.add(value);
      return this;
    }

    Fields add(String name, long value) {
      return add(name, Reply.integer(value));
    }

    Fields add(String name, StreamId id) {
      return add(name, StreamIds.reply(id));
    }

    Reply reply() {
      return new Reply.Map(all);
    }
  }

  private static StreamValue inspected(ReadContext context, Arguments arguments) {
    StreamValue stream = context.read(arguments.at(2), DataType.STREAM);
    if (stream == null) {
      throw new CommandException(RedisErrors.NO_SUCH_KEY);
    }
    return stream;
  }

  private static Reply countOrNil(long count) {
    return count == StreamGroup.UNKNOWN ? Reply.NIL : Reply.integer(count);
  }

  private static boolean isRedis8(ReadContext context) {
    return context.featureLevel() >= FeatureLevel.REDIS_8;
  }

  private static Reply lag(ReadContext context, StreamValue stream, StreamGroup group) {
    OptionalLong lag = stream.lagOf(group, isRedis8(context));
    return lag.isPresent() ? Reply.integer(lag.getAsLong()) : Reply.NIL;
  }

  private static Reply consumers(ReadContext context, Arguments arguments) {
    StreamGroup group = inspected(context, arguments).group(arguments.at(3));
    if (group == null) {
      throw StreamGroupCommands.noGroup(arguments, 2);
    }
    List<Reply> replies = new ArrayList<>();
    long now = context.nowMillis();
    for (StreamConsumer consumer : group.consumers()) {
      long active = consumer.activeMillis();
      replies.add(
          new Fields(context.meter())
              .name(consumer.name())
              .add("pending", consumer.pendingCount())
              .add("idle", Math.max(0, now - consumer.seenMillis()))
              .add("inactive", active == StreamConsumer.NEVER ? active : now - active)
              .reply());
    }
    return Reply.array(replies);
  }

  private static Reply groups(ReadContext context, Arguments arguments) {
    StreamValue stream = inspected(context, arguments);
    List<Reply> replies = new ArrayList<>();
    for (StreamGroup group : stream.groups()) {
      replies.add(
          new Fields(context.meter())
              .name(group.name())
              .add("consumers", group.consumers().size())
              .add("pending", group.pendingCount())
              .add("last-delivered-id", group.lastId())
              .add("entries-read", countOrNil(group.entriesRead()))
              .add("lag", lag(context, stream, group))
              .reply());
    }
    return Reply.array(replies);
  }

  private static Reply stream(ReadContext context, Arguments arguments) {
    StreamValue stream = inspected(context, arguments);
    boolean full = arguments.count() > 3;
    long count = DEFAULT_COUNT;
    if (full) {
      boolean counted = arguments.count() == 6;
      if (!arguments.is(3, "FULL")
          || (arguments.count() != 4 && !counted)
          || (counted && !arguments.is(4, "COUNT"))) {
        throw StreamGroupCommands.subcommandError(arguments);
      }
      long requested = counted ? arguments.integer(5) : DEFAULT_COUNT;
      count = requested < 0 ? DEFAULT_COUNT : requested == 0 ? Long.MAX_VALUE : requested;
    }
    Meter meter = context.meter();
    Fields fields =
        new Fields(meter)
            .add("length", stream.size())
            .add("radix-tree-keys", stream.blockCount())
            .add(
                "radix-tree-nodes",
                stream.nodeCount(context.featureLevel() >= FeatureLevel.SIZES_BY_CONTENT))
            .add("last-generated-id", stream.lastId())
            .add("max-deleted-entry-id", stream.maxDeletedId())
            .add("entries-added", stream.entriesAdded())
            .add("recorded-first-entry-id", stream.firstEntryId());
    if (isRedis8(context)) {
      addProducers(context, stream, fields);
    }
    if (full) {
      fields.add(
          "entries", EntryReplies.range(meter, stream, StreamId.MIN, StreamId.MAX, count, false));
      List<Reply> replies = new ArrayList<>();
      for (StreamGroup group : stream.groups()) {
        replies.add(full(context, stream, group, count));
      }
      return fields.add("groups", Reply.array(replies)).reply();
    }
    return fields
        .add("groups", stream.groups().size())
        .add("first-entry", orNil(EntryReplies.at(meter, stream, stream.firstEntryId())))
        .add("last-entry", orNil(EntryReplies.at(meter, stream, stream.lastEntryId())))
        .reply();
  }

  private static void addProducers(ReadContext context, StreamValue stream, Fields fields) {
    StreamProducers producers = StreamProducerCommands.producersOf(context, stream);
    StreamProducers.Counts live = producers.live(context.nowMillis());
    long expired = producers.stored().messages() - live.messages();
    context.meter().worked(expired * StreamCosts.LOOKUP_STEPS);
    fields
        .add("idmp-duration", producers.durationSeconds())
        .add("idmp-maxsize", producers.maxSize())
        .add("pids-tracked", live.producers())
        .add("iids-tracked", live.messages())
        .add("iids-added", producers.added())
        .add("iids-duplicates", producers.duplicates());
  }

  private static Reply orNil(@Nullable Reply reply) {
    return reply == null ? Reply.NIL : reply;
  }

  private static Reply full(
      ReadContext context, StreamValue stream, StreamGroup group, long count) {
    Meter meter = context.meter();
    List<Reply> consumers = new ArrayList<>();
    for (StreamConsumer consumer : group.consumers()) {
      consumers.add(
          new Fields(meter)
              .name(consumer.name())
              .add("seen-time", consumer.seenMillis())
              .add("active-time", consumer.activeMillis())
              .add("pel-count", consumer.pendingCount())
              .add("pending", pending(meter, group, consumer, count))
              .reply());
    }
    Fields fields =
        new Fields(meter)
            .name(group.name())
            .add("last-delivered-id", group.lastId())
            .add("entries-read", countOrNil(group.entriesRead()))
            .add("lag", lag(context, stream, group))
            .add("pel-count", group.pendingCount());
    if (isRedis8(context)) {
      fields.add("nacked-count", group.releasedCount());
    }
    return fields
        .add("pending", pending(meter, group, null, count))
        .add("consumers", Reply.array(consumers))
        .reply();
  }

  /** Lists the first pending entries of one consumer, or of all consumers with their names. */
  private static Reply pending(
      Meter meter, StreamGroup group, @Nullable StreamConsumer consumer, long count) {
    List<Reply> replies = new ArrayList<>();
    StreamId next = StreamId.MIN;
    while (next != null && replies.size() < count) {
      PendingEntry pending = pendingFrom(meter, group, consumer, next);
      if (pending == null) {
        break;
      }
      long nameBytes = consumer == null ? pending.consumerName().length : 0;
      meter.reply(5, EntryReplies.ID_BYTES + nameBytes);
      List<Reply> details = new ArrayList<>();
      details.add(StreamIds.reply(pending.id()));
      if (consumer == null) {
        details.add(Reply.bulk(pending.consumerName()));
      }
      details.add(Reply.integer(pending.deliveredMillis()));
      details.add(Reply.integer(pending.deliveries()));
      replies.add(Reply.array(details));
      next = pending.id().next();
    }
    return Reply.array(replies);
  }
}
