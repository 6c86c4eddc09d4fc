package io.flotilla.statemachine.commands.streams;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** XADD, XDEL, XTRIM and XSETID: add and remove stream entries. */
final class StreamWriteCommands {
  private static final Reply.Error ZERO_ID =
      new Reply.Error("ERR The ID specified in XADD must be greater than 0-0");
  private static final Reply.Error EXHAUSTED =
      new Reply.Error(
          "ERR The stream has exhausted the last possible ID, unable to add more items");
  private static final Reply.Error ID_TOO_SMALL =
      new Reply.Error(
          "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  private static final Reply.Error ADDED_NEGATIVE =
      new Reply.Error("ERR entries_added must be positive");
  private static final Reply.Error BELOW_GIVEN_DELETED =
      new Reply.Error(
          "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
  private static final Reply.Error BELOW_DELETED =
      new Reply.Error(
          "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  private static final Reply.Error BELOW_TOP =
      new Reply.Error("ERR The ID specified in XSETID is smaller than the target stream top item");
  private static final Reply.Error ADDED_BELOW_LENGTH =
      new Reply.Error(
          "ERR The entries_added specified in XSETID is smaller than the target stream length");

  static List<CommandSpec> specs() {
    return List.of(
        write(
                "XADD key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [IDMPAUTO pid | IDMP pid iid]"
                    + " [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id>"
                    + " field value [field value ...]",
                StreamWriteCommands::xadd)
            .summary("Adds an entry to a stream and returns its ID.")
            .since("5.0.0")
            .complexity("O(1) to add, O(N) to trim N entries")
            .flags(DENYOOM, FAST)
            .tips("nondeterministic_output"),
        write("XDEL key id [id ...]", StreamWriteCommands::xdel)
            .summary("Deletes entries by ID and returns how many existed.")
            .since("5.0.0")
            .complexity("O(log(N)) for each ID, in a stream of N entries")
            .flags(FAST)
            .keyFlags(RW, DELETE),
        write(
                "XTRIM key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]",
                StreamWriteCommands::xtrim)
            .summary("Removes the oldest entries of a stream and returns how many.")
            .since("5.0.0")
            .complexity("O(N) for N entries trimmed, in whole blocks")
            .keyFlags(RW, DELETE)
            .tips("nondeterministic_output"),
        write(
                "XSETID key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
                StreamWriteCommands::xsetid)
            .summary("Sets a stream's last ID, entries-added counter and highest deleted ID.")
            .since("5.0.0")
            .complexity("O(1)")
            .flags(DENYOOM, FAST));
  }

  private StreamWriteCommands() {}

  private static Reply xadd(WriteContext context, Arguments arguments) {
    TrimOptions trim = TrimOptions.of(context, arguments, true);
    int elements = arguments.count() - trim.idIndex() - 1;
    if (elements < 2 || elements % 2 != 0) {
      throw new CommandException(RedisErrors.wrongArity("xadd"));
    }
    StreamIds.Pattern given = trim.id();
    if (given != null && !given.autoSeq() && given.id().isZero()) {
      throw new CommandException(ZERO_ID);
    }
    byte[] key = arguments.at(1);
    StreamValue stream = context.modify(key, DataType.STREAM);
    if (stream == null) {
      if (!trim.createsStream()) {
        return Reply.NIL;
      }
      stream = context.create(key, StreamValue.empty());
    }
    byte[][] all = arguments.all();
    byte[][] fieldsAndValues = Arrays.copyOfRange(all, trim.idIndex() + 1, all.length);
    IdempotentMessage message = trim.message();
    byte[] iid = message == null ? null : message.iidFor(context, stream, fieldsAndValues);
    if (message != null && iid != null) {
      StreamId original = StreamProducerCommands.find(context, stream, message.producer(), iid);
      if (original != null) {
        StreamProducerCommands.producersOf(context, stream).countDuplicate();
        context.changedSilently(key, stream);
        return StreamIds.reply(original);
      }
      StreamProducerCommands.reserveMessage(context.meter());
    }
    if (stream.lastId().equals(StreamId.MAX)) {
      throw new CommandException(EXHAUSTED);
    }
    StreamId id = idFor(stream.lastId(), given, context.nowMillis());
    if (id == null || !id.isAfter(stream.lastId())) {
      throw new CommandException(ID_TOO_SMALL);
    }
    context.meter().worked(StreamCosts.APPEND_STEPS);
    stream.add(id, fieldsAndValues, context.limits());
    StreamProducerCommands.removeExpired(context, stream);
    if (message != null && iid != null) {
      StreamProducerCommands.record(context, stream, message.producer(), iid, id);
    }
    context.changed(key, stream, NotificationClass.STREAM, "xadd");
    if (trim.apply(stream, context.meter(), context.featureLevel()) > 0) {
      context.changed(key, stream, NotificationClass.STREAM, "xtrim");
    }
    return StreamIds.reply(id);
  }

  /**
   * Returns the ID for a new entry after {@code last}, or null if its millisecond has no sequence
   * numbers left.
   */
  private static @Nullable StreamId idFor(
      StreamId last, StreamIds.@Nullable Pattern given, long nowMillis) {
    if (given == null) {
      return Long.compareUnsigned(nowMillis, last.ms()) > 0
          ? new StreamId(nowMillis, 0)
          : last.next();
    }
    if (!given.autoSeq() || given.id().ms() != last.ms()) {
      return given.id();
    }
    return last.seq() == -1 ? null : last.next();
  }

  private static Reply xdel(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    StreamValue stream = context.modify(key, DataType.STREAM);
    if (stream == null) {
      return Reply.ZERO;
    }
    context.meter().worked((arguments.count() - 2L) * StreamCosts.SEEK_STEPS);
    int deleted = 0;
    for (StreamId id : StreamIds.from(arguments, 2)) {
      deleted += stream.delete(id) ? 1 : 0;
    }
    if (deleted > 0) {
      context.changed(key, stream, NotificationClass.STREAM, "xdel");
    }
    return Reply.integer(deleted);
  }

  private static Reply xtrim(WriteContext context, Arguments arguments) {
    TrimOptions trim = TrimOptions.of(context, arguments, false);
    byte[] key = arguments.at(1);
    StreamValue stream = context.modify(key, DataType.STREAM);
    if (stream == null) {
      return Reply.ZERO;
    }
    long trimmed = trim.apply(stream, context.meter(), context.featureLevel());
    if (trimmed > 0) {
      context.changed(key, stream, NotificationClass.STREAM, "xtrim");
    }
    return Reply.integer(trimmed);
  }

  private static Reply xsetid(WriteContext context, Arguments arguments) {
    StreamId last = StreamIds.at(arguments, 2);
    StreamId maxDeleted = StreamId.MIN;
    long added = -1;
    for (int i = 3; i < arguments.count(); i += 2) {
      boolean more = i + 1 < arguments.count();
      if (more && arguments.is(i, "ENTRIESADDED")) {
        added = arguments.integer(i + 1);
        if (added < 0) {
          throw new CommandException(ADDED_NEGATIVE);
        }
      } else if (more && arguments.is(i, "MAXDELETEDID")) {
        maxDeleted = StreamIds.at(arguments, i + 1);
        if (maxDeleted.isAfter(last)) {
          throw new CommandException(BELOW_GIVEN_DELETED);
        }
      } else {
        throw arguments.syntaxError();
      }
    }
    byte[] key = arguments.at(1);
    StreamValue stream = context.modify(key, DataType.STREAM);
    if (stream == null) {
      throw new CommandException(RedisErrors.NO_SUCH_KEY);
    }
    if (stream.maxDeletedId().isAfter(last)) {
      throw new CommandException(BELOW_DELETED);
    }
    if (stream.size() > 0) {
      if (stream.lastEntryId().isAfter(last)) {
        throw new CommandException(BELOW_TOP);
      }
      if (added != -1 && stream.size() > added) {
        throw new CommandException(ADDED_BELOW_LENGTH);
      }
    }
    stream.setMetadata(
        last,
        added == -1 ? stream.entriesAdded() : added,
        maxDeleted.isZero() ? stream.maxDeletedId() : maxDeleted);
    context.streamMetadataChanged(key, stream, "xsetid");
    return Reply.OK;
  }
}
