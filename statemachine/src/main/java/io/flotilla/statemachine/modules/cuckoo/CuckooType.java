package io.flotilla.statemachine.modules.cuckoo;

import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ModuleReader;
import io.flotilla.statemachine.datatypes.ModuleWriter;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import io.flotilla.statemachine.modules.sketch.FilterChunks;
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.Sketch;
import io.flotilla.statemachine.modules.sketch.SketchType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntFunction;

/**
 * The serialized forms of a {@link CuckooFilter}.
 *
 * <pre>
 * RDB     layers, buckets, items, deletions, bucket size, iterations, expansion;
 *         per layer: buckets, table
 * header  u64 items, buckets, deletions, layers; u16 bucket size, iterations, expansion
 * </pre>
 */
public final class CuckooType extends SketchType {
  /** The only instance. */
  public static final CuckooType INSTANCE = new CuckooType();

  /** Redis can be configured to create more layers than Flotilla does. */
  private static final int MAX_LOADED_LAYERS = 1024;

  private static final int HEADER_BYTES = 38;

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Header(CuckooShape shape, long items, long deletions, int[] layerBytes)
      implements FilterChunks.Header {
    @Override
    public long footprint() {
      return Arrays.stream(layerBytes).mapToLong(Sketch::layerFootprint).sum();
    }

    @Override
    public Sketch allocate(IntFunction<PagedTable> table) {
      return new CuckooFilter(
          shape, items, deletions, Arrays.stream(layerBytes).mapToObj(table).toList());
    }
  }

  private CuckooType() {
    super(17, 4);
  }

  @Override
  public DataType<CuckooFilter> dataType() {
    return CuckooFilter.TYPE;
  }

  @Override
  protected Sketch allocate(byte[] header) {
    return parseHeader(header).allocate(PagedTable::toDecode);
  }

  static byte[] header(CuckooFilter filter) {
    CuckooShape shape = filter.shape;
    byte[] header = new byte[HEADER_BYTES];
    fields(header)
        .putLong(filter.items)
        .putLong(shape.buckets())
        .putLong(filter.deletions)
        .putLong(filter.layers.size())
        .putChar((char) shape.bucketSize())
        .putChar((char) shape.maxIterations())
        .putChar((char) shape.expansion());
    return header;
  }

  static FilterChunks.Header parseHeader(byte[] header) {
    require(header.length == HEADER_BYTES, "header length");
    ByteBuffer in = fields(header);
    long items = count(in.getLong(), "number of items");
    long buckets = in.getLong();
    long deletions = count(in.getLong(), "number of deletions");
    int layers = layerCount(in.getLong());
    CuckooShape shape = CuckooShape.validated(buckets, in.getChar(), in.getChar(), in.getChar());
    return new Header(shape, items, deletions, shape.layerBytes(layers));
  }

  static void writeFields(CuckooFilter filter, ModuleWriter out) {
    CuckooShape shape = filter.shape;
    out.writeInteger(filter.layers.size());
    out.writeInteger(shape.buckets());
    out.writeInteger(filter.items);
    out.writeInteger(filter.deletions);
    out.writeInteger(shape.bucketSize());
    out.writeInteger(shape.maxIterations());
    out.writeInteger(shape.expansion());
    for (PagedTable layer : filter.layers) {
      out.writeInteger(layer.length() / shape.bucketSize());
      layer.writeRdb(out);
    }
  }

  @Override
  public CuckooFilter readRdb(ModuleReader in, int version, SipHash hash) {
    int layerCount = layerCount(in.readInteger());
    long buckets = in.readInteger();
    long items = count(in.readInteger(), "number of items");
    long deletions = count(in.readInteger(), "number of deletions");
    CuckooShape shape =
        CuckooShape.validated(buckets, in.readInteger(), in.readInteger(), in.readInteger());
    List<PagedTable> layers = new ArrayList<>();
    for (int bytes : shape.layerBytes(layerCount)) {
      require(in.readInteger() == bytes / shape.bucketSize(), "number of buckets");
      layers.add(PagedTable.readRdb(in, bytes));
    }
    return new CuckooFilter(shape, items, deletions, layers);
  }

  private static int layerCount(long layers) {
    require(layers > 0, "number of layers");
    if (layers > MAX_LOADED_LAYERS) {
      throw new UnsupportedValueException(
          "a cuckoo filter with more than " + MAX_LOADED_LAYERS + " layers");
    }
    return (int) layers;
  }
}
