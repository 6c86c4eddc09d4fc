package io.flotilla.statemachine.modules.sketch;

import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.Function;
import java.util.function.IntFunction;

/**
 * SCANDUMP and LOADCHUNK, which copy a filter in chunks. The first chunk is the header, with the
 * cursor 1. The tables follow as if they were concatenated, and a chunk's cursor is its end offset
 * plus one. No chunk spans two tables.
 */
public final class FilterChunks {
  /** Small enough not to delay other commands, whether it is read or written. */
  private static final int MAX_CHUNK_BYTES = 1 << 20;

  private static final Reply.Error BAD_DATA = new Reply.Error("ERR received bad data");
  private static final Reply.Error BAD_CURSOR =
      new Reply.Error("ERR Second argument must be numeric");
  private static final Reply.Error BAD_OFFSET =
      new Reply.Error("ERR invalid offset - no link found");
  private static final Reply.Error CHUNK_TOO_LONG =
      new Reply.Error("ERR invalid chunk - Too big for current filter");

  /** A validated header, for which nothing has been allocated yet. */
  public interface Header {
    /** The heap size of its tables. */
    long footprint();

    /** Creates the filter, with the tables that this function returns for their lengths. */
    Sketch allocate(IntFunction<PagedTable> table);
  }

  private FilterChunks() {}

  /**
   * Runs {@code SCANDUMP key iterator}.
   *
   * @param end the data that accompanies the final cursor, 0
   */
  public static Reply scanDump(
      ReadContext context, Arguments arguments, DataType<? extends Sketch> type, Reply end) {
    Sketch filter =
        SketchCommands.existing(context.read(arguments.at(1), type), SketchCommands.NOT_FOUND);
    long cursor = arguments.integer(2, BAD_CURSOR);
    SketchCommands.check(cursor >= 0, BAD_OFFSET);
    if (cursor == 0) {
      byte[] header = filter.header();
      context.meter().reply(2, header.length);
      return Reply.array(Reply.ONE, Reply.bulk(header));
    }
    long offset = cursor - 1;
    for (PagedTable table : filter.tables()) {
      if (offset < table.length()) {
        int count = (int) Math.min(MAX_CHUNK_BYTES, table.length() - offset);
        context.meter().reply(2, count);
        return Reply.array(
            Reply.integer(cursor + count), Reply.bulk(table.getBytes((int) offset, count)));
      }
      offset -= table.length();
    }
    return Reply.array(Reply.ZERO, end);
  }

  /** Runs {@code LOADCHUNK key iterator data}. */
  public static Reply loadChunk(
      WriteContext context,
      Arguments arguments,
      DataType<? extends Sketch> type,
      Function<byte[], Header> parser,
      String event) {
    long cursor = arguments.integer(2, BAD_CURSOR);
    byte[] data = arguments.at(3);
    Sketch filter = context.modify(arguments.at(1), type);
    if (cursor == 1) {
      SketchCommands.check(filter == null, SketchCommands.ITEM_EXISTS);
      Header header = parse(parser, data);
      context.meter().store(header.footprint());
      filter = header.allocate(PagedTable::new);
    } else {
      filter = SketchCommands.existing(filter, SketchCommands.NOT_FOUND);
      SketchCommands.check(cursor > data.length, BAD_DATA);
      overwrite(filter, cursor - 1 - data.length, data);
    }
    SketchCommands.changed(context, arguments, filter, event);
    return Reply.OK;
  }

  private static Header parse(Function<byte[], Header> parser, byte[] data) {
    try {
      return parser.apply(data);
    } catch (CorruptException e) {
      throw new CommandException(BAD_DATA);
    } catch (UnsupportedValueException e) {
      throw new CommandException("ERR " + e.getMessage() + " is not supported");
    }
  }

  private static void overwrite(Sketch filter, long start, byte[] data) {
    long offset = start;
    for (PagedTable table : filter.tables()) {
      if (offset < table.length()) {
        SketchCommands.check(offset + data.length <= table.length(), CHUNK_TOO_LONG);
        table.setBytes((int) offset, data);
        return;
      }
      offset -= table.length();
    }
    throw new CommandException(BAD_OFFSET);
  }
}
