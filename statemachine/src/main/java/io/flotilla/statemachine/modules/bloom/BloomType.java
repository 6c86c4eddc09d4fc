package io.flotilla.statemachine.modules.bloom;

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
import java.util.List;
import java.util.function.IntFunction;

/**
 * The serialized forms of a {@link BloomFilter}.
 *
 * <pre>
 * RDB     items, layers, options, expansion;
 *         per layer: capacity, error, probes, bits per item, bits, 0, bitmap, items
 * header  u64 items, u32 layers, u32 options, u32 expansion;
 *         per layer: u64 bytes, bits, items; f64 error, bits per item; u32 probes; u64 capacity; u8 0
 * </pre>
 */
public final class BloomType extends SketchType {
  /** The only instance. */
  public static final BloomType INSTANCE = new BloomType();

  /** Redis's options for 64-bit hashes and a size that is not rounded to a power of two. */
  private static final int SCALING_OPTIONS = 5;

  private static final int NONSCALING_OPTIONS = 13;
  private static final int FILTER_FIELD_BYTES = 20;
  private static final int LAYER_FIELD_BYTES = 53;

  private record Header(
      boolean scaling, long expansion, long items, List<LayerShape> shapes, List<Long> layerItems)
      implements FilterChunks.Header {
    @Override
    public long footprint() {
      return shapes.stream().mapToLong(shape -> Sketch.layerFootprint(shape.bytes())).sum();
    }

    @Override
    public Sketch allocate(IntFunction<PagedTable> table) {
      List<BloomLayer> layers = new ArrayList<>();
      for (int i = 0; i < shapes.size(); i++) {
        LayerShape shape = shapes.get(i);
        layers.add(new BloomLayer(shape, layerItems.get(i), table.apply((int) shape.bytes())));
      }
      return new BloomFilter(scaling, expansion, items, layers);
    }
  }

  private BloomType() {
    super(16, 4);
  }

  @Override
  public DataType<BloomFilter> dataType() {
    return BloomFilter.TYPE;
  }

  @Override
  protected Sketch allocate(byte[] header) {
    return parseHeader(header).allocate(PagedTable::toDecode);
  }

  static byte[] header(BloomFilter filter) {
    byte[] header = new byte[FILTER_FIELD_BYTES + LAYER_FIELD_BYTES * filter.layers.size()];
    ByteBuffer out = fields(header);
    out.putLong(filter.items()).putInt(filter.layers.size());
    out.putInt(options(filter)).putInt((int) filter.expansion);
    for (BloomLayer layer : filter.layers) {
      LayerShape shape = layer.shape;
      out.putLong(shape.bytes()).putLong(shape.bits()).putLong(layer.items);
      out.putDouble(shape.error()).putDouble(shape.bitsPerItem());
      out.putInt(shape.probes()).putLong(shape.capacity()).put((byte) 0);
    }
    return header;
  }

  static FilterChunks.Header parseHeader(byte[] header) {
    require(header.length >= FILTER_FIELD_BYTES, "header length");
    ByteBuffer in = fields(header);
    final long items = count(in.getLong(), "number of items");
    int layers = layerCount(in.getInt());
    require(header.length == FILTER_FIELD_BYTES + LAYER_FIELD_BYTES * layers, "header length");
    boolean scaling = isScaling(in.getInt());
    long expansion = expansion(in.getInt(), scaling);
    List<LayerShape> shapes = new ArrayList<>();
    List<Long> layerItems = new ArrayList<>();
    for (int i = 0; i < layers; i++) {
      long bytes = in.getLong();
      long bits = in.getLong();
      layerItems.add(count(in.getLong(), "number of items"));
      double error = in.getDouble();
      double bitsPerItem = in.getDouble();
      int probes = in.getInt();
      shapes.add(LayerShape.validated(in.getLong(), error, probes, bitsPerItem, bits, bytes));
      requireUnrounded(in.get());
    }
    requireSupportedSize(shapes.stream().mapToLong(LayerShape::bytes).sum());
    return new Header(scaling, expansion, items, shapes, layerItems);
  }

  static void writeFields(BloomFilter filter, ModuleWriter out, boolean withBitsPerItem) {
    out.writeInteger(filter.items());
    out.writeInteger(filter.layers.size());
    out.writeInteger(options(filter));
    out.writeInteger(filter.expansion);
    for (BloomLayer layer : filter.layers) {
      out.writeInteger(layer.shape.capacity());
      out.writeDouble(layer.shape.error());
      out.writeInteger(layer.shape.probes());
      if (withBitsPerItem) {
        out.writeDouble(layer.shape.bitsPerItem());
      }
      out.writeInteger(layer.shape.bits());
      out.writeInteger(0);
      layer.bitmap.writeRdb(out);
      out.writeInteger(layer.items);
    }
  }

  @Override
  public BloomFilter readRdb(ModuleReader in, int version, SipHash hash) {
    long items = count(in.readInteger(), "number of items");
    int layerCount = layerCount(in.readInteger());
    boolean scaling = isScaling(in.readInteger());
    long expansion = expansion(in.readInteger(), scaling);
    List<BloomLayer> layers = new ArrayList<>();
    long bytes = 0;
    for (int i = 0; i < layerCount; i++) {
      layers.add(readLayer(in));
      bytes += layers.getLast().shape.bytes();
      requireSupportedSize(bytes);
    }
    return new BloomFilter(scaling, expansion, items, layers);
  }

  private static BloomLayer readLayer(ModuleReader in) {
    long capacity = in.readInteger();
    double error = in.readDouble();
    long probes = in.readInteger();
    double bitsPerItem = in.readDouble();
    long bits = in.readInteger();
    requireUnrounded(in.readInteger());
    byte[] bitmap = in.readString();
    return new BloomLayer(
        LayerShape.validated(capacity, error, probes, bitsPerItem, bits, bitmap.length),
        count(in.readInteger(), "number of items"),
        PagedTable.of(bitmap, in));
  }

  private static int options(BloomFilter filter) {
    return filter.scaling ? SCALING_OPTIONS : NONSCALING_OPTIONS;
  }

  private static boolean isScaling(long options) {
    if (options != SCALING_OPTIONS && options != NONSCALING_OPTIONS) {
      throw new UnsupportedValueException("a Bloom filter with the options " + options);
    }
    return options == SCALING_OPTIONS;
  }

  private static int layerCount(long layers) {
    return inRange(layers, 1, BloomFilter.MAX_LAYERS, "number of layers");
  }

  private static long expansion(long expansion, boolean scaling) {
    return inRange(expansion, scaling ? 1 : 0, Integer.MAX_VALUE, "expansion");
  }

  private static void requireUnrounded(long sizeExponent) {
    if (sizeExponent != 0) {
      throw new UnsupportedValueException("a Bloom filter that is rounded to a power of two");
    }
  }
}
