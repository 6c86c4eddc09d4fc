package io.flotilla.statemachine.commands.keys;

import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StreamBlockSequence;
import io.flotilla.statemachine.datatypes.StreamBuilder;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;

/**
 * {@code RESTORE key 0 payload APPEND}, which Redis does not have: adds the entries of a {@link
 * StreamBlockSequence} to a stream, as an XADD for each would. An import loads large streams this
 * way.
 */
final class StreamAppend implements StreamBlockSequence.EntryVisitor {
  /** The steps for validating and copying one field and its value. */
  private static final int PAIR_STEPS = 4;

  private static final Reply.Error WITH_TTL =
      new Reply.Error("ERR APPEND keeps the key's TTL, so the ttl argument must be 0");
  private static final Reply.Error OUT_OF_ORDER =
      new Reply.Error("ERR APPEND needs ascending IDs that are greater than the stream's last ID");

  private final Meter meter;
  private final StreamBuilder builder;
  private long reservedBytes;

  private StreamAppend(WriteContext context) {
    meter = context.meter();
    builder = new StreamBuilder(context.limits());
  }

  static Reply run(WriteContext context, Arguments arguments) {
    if (arguments.integer(2) != 0) {
      throw new CommandException(WITH_TTL);
    }
    byte[] key = arguments.at(1);
    StreamValue existing = context.modify(key, DataType.STREAM);
    StreamValue more = new StreamAppend(context).read(arguments.at(3));
    StreamValue stream = existing == null ? StreamValue.empty() : existing;
    if (!more.firstEntryId().isAfter(stream.lastId())) {
      throw new CommandException(OUT_OF_ORDER);
    }
    stream.addAll(more);
    context.changed(key, stream, NotificationClass.STREAM, "xadd");
    return Reply.OK;
  }

  private StreamValue read(byte[] payload) {
    if (payload.length == 0) {
      throw new CommandException(DumpRestoreCommands.BAD_FORMAT);
    }
    try {
      StreamBlockSequence.read(payload, this);
    } catch (CorruptException corrupt) {
      throw new CommandException(DumpRestoreCommands.BAD_FORMAT);
    }
    return builder.build();
  }

  /** Shared field names are compared for each entry, and stored again for each new block. */
  @Override
  public void entry(long ms, long seq, byte[] array, int[] offsets, int pairs, int sharedBytes) {
    if (!builder.accepts(ms, seq)) {
      throw new CommandException(OUT_OF_ORDER);
    }
    meter.work((pairs + 1L) * PAIR_STEPS + sharedBytes / Meter.BYTES_PER_STEP);
    builder.add(ms, seq, array, offsets, pairs);
    long footprint = builder.footprint();
    if (footprint > reservedBytes) {
      meter.store(footprint - reservedBytes);
      reservedBytes = footprint;
    }
  }
}
