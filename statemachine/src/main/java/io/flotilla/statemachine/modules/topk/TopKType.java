package io.flotilla.statemachine.modules.topk;

import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.ModuleReader;
import io.flotilla.statemachine.datatypes.ModuleWriter;
import io.flotilla.statemachine.datatypes.UnsupportedValueException;
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.Sketch;
import io.flotilla.statemachine.modules.sketch.SketchType;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The serialized forms of a {@link TopK}.
 *
 * <pre>
 * RDB     k, width, depth, decay, buckets, heap, k items that end with NUL
 *         heap entry: u32 fingerprint, u32 length, an unused 8-byte pointer, u32 count, 4 bytes of padding
 * header  u32 k, width, depth; f64 decay. In a snapshot, the heap follows the buckets.
 * </pre>
 */
public final class TopKType extends SketchType {
  /** The only instance. */
  public static final TopKType INSTANCE = new TopKType();

  private static final int HEADER_BYTES = 20;
  private static final int ENTRY_BYTES = 24;
  private static final int LENGTH_OFFSET = 4;
  private static final int COUNT_OFFSET = 16;

  private TopKType() {
    super(19, 0);
  }

  @Override
  public DataType<TopK> dataType() {
    return TopK.TYPE;
  }

  static byte[] header(TopK sketch) {
    byte[] header = new byte[HEADER_BYTES];
    ByteBuffer out = fields(header).putInt(sketch.heap.size());
    out.putInt(sketch.width).putInt(sketch.depth).putDouble(sketch.decay);
    return header;
  }

  @Override
  protected Sketch allocate(byte[] header) {
    require(header.length == HEADER_BYTES, "header length");
    ByteBuffer in = fields(header);
    int k = in.getInt();
    int width = in.getInt();
    int depth = in.getInt();
    double decay = in.getDouble();
    PagedTable buckets = PagedTable.toDecode(validatedTableBytes(k, width, depth, decay));
    return new TopK(width, depth, decay, buckets, ItemHeap.empty(k));
  }

  @Override
  public TopK decode(ByteSource source, SipHash hash) {
    TopK sketch = (TopK) super.decode(source, hash);
    ItemHeap heap = ItemHeap.decode(source, sketch.heap.size());
    return new TopK(sketch.width, sketch.depth, sketch.decay, sketch.buckets, heap);
  }

  static void writeTable(TopK sketch, ModuleWriter out) {
    out.writeInteger(sketch.heap.size());
    out.writeInteger(sketch.width);
    out.writeInteger(sketch.depth);
    out.writeDouble(sketch.decay);
    sketch.buckets.writeRdb(out);
  }

  static void writeHeap(ItemHeap heap, ModuleWriter out) {
    out.beginString((long) heap.size() * ENTRY_BYTES);
    byte[] entryBytes = new byte[ENTRY_BYTES];
    ByteBuffer fields = fields(entryBytes);
    for (int i = 0; i < heap.size(); i++) {
      ItemHeap.Entry entry = heap.get(i);
      fields.putInt(0, (int) entry.fingerprint());
      fields.putInt(LENGTH_OFFSET, entry.item().length).putInt(COUNT_OFFSET, (int) entry.count());
      out.writeStringPart(entryBytes, 0, ENTRY_BYTES);
    }
    byte[] terminator = new byte[1];
    for (int i = 0; i < heap.size(); i++) {
      byte[] item = heap.get(i).item();
      out.beginString(item.length + 1L);
      out.writeStringPart(item, 0, item.length);
      out.writeStringPart(terminator, 0, 1);
    }
  }

  @Override
  public TopK readRdb(ModuleReader in, int version, SipHash hash) {
    long k = in.readInteger();
    long width = in.readInteger();
    long depth = in.readInteger();
    double decay = in.readDouble();
    PagedTable buckets = PagedTable.readRdb(in, validatedTableBytes(k, width, depth, decay));
    ItemHeap heap = readHeap(in, (int) k);
    requireSupportedSize(TopK.limitedBytes(buckets.length(), k, heap.itemBytes()));
    return new TopK((int) width, (int) depth, decay, buckets, heap);
  }

  private static ItemHeap readHeap(ModuleReader in, int k) {
    ByteBuffer fields = fields(in.readString());
    require(fields.capacity() == k * ENTRY_BYTES, "heap length");
    in.reserve(ItemHeap.emptyFootprint(k));
    ItemHeap.Entry[] entries = new ItemHeap.Entry[k];
    for (int i = 0; i < k; i++) {
      byte[] terminated = in.readString();
      int length = terminated.length - 1;
      require(length >= 0 && terminated[length] == 0, "item");
      long fingerprint = Integer.toUnsignedLong(fields.getInt(i * ENTRY_BYTES));
      long count = Integer.toUnsignedLong(fields.getInt(i * ENTRY_BYTES + COUNT_OFFSET));
      entries[i] =
          count == 0
              ? ItemHeap.Entry.UNUSED
              : new ItemHeap.Entry(fingerprint, count, Arrays.copyOf(terminated, length));
    }
    return new ItemHeap(entries);
  }

  private static int validatedTableBytes(long k, long width, long depth, double decay) {
    require(k > 0 && width > 0 && depth > 0, "dimensions");
    require(decay > 0 && decay <= 1, "decay");
    if (k > TopK.MAX_K) {
      throw new UnsupportedValueException("a Top-K sketch of more than " + TopK.MAX_K + " items");
    }
    long bytes = TopK.bytesFor(width, depth);
    requireSupportedSize(bytes);
    return (int) bytes;
  }
}
