package io.flotilla.statemachine.modules.cms;

import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ModuleReader;
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.Sketch;
import io.flotilla.statemachine.modules.sketch.SketchType;
import java.nio.ByteBuffer;
import java.util.function.IntFunction;

/**
 * The serialized forms of a {@link CountMinSketch}.
 *
 * <pre>
 * RDB     width, depth, total, counters
 * header  u32 width, u32 depth, u64 total
 * </pre>
 */
public final class CountMinType extends SketchType {
  /** The only instance. */
  public static final CountMinType INSTANCE = new CountMinType();

  private static final int HEADER_BYTES = 16;

  private CountMinType() {
    super(18, 0);
  }

  @Override
  public DataType<CountMinSketch> dataType() {
    return CountMinSketch.TYPE;
  }

  static byte[] header(CountMinSketch sketch) {
    byte[] header = new byte[HEADER_BYTES];
    fields(header).putInt(sketch.width).putInt(sketch.depth).putLong(sketch.total());
    return header;
  }

  @Override
  protected Sketch allocate(byte[] header) {
    require(header.length == HEADER_BYTES, "header length");
    ByteBuffer in = fields(header);
    return validated(in.getInt(), in.getInt(), in.getLong(), PagedTable::toDecode);
  }

  @Override
  public CountMinSketch readRdb(ModuleReader in, int version, SipHash hash) {
    return validated(
        in.readInteger(),
        in.readInteger(),
        in.readInteger(),
        bytes -> PagedTable.readRdb(in, bytes));
  }

  private static CountMinSketch validated(
      long width, long depth, long total, IntFunction<PagedTable> table) {
    require(width > 0 && depth > 0, "dimensions");
    require(total >= 0, "total count");
    long bytes = CountMinSketch.bytesFor(width, depth);
    requireSupportedSize(bytes);
    return new CountMinSketch((int) width, (int) depth, total, table.apply((int) bytes));
  }
}
