package io.flotilla.statemachine.modules.json;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.datatypes.ElementChunks;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.ModuleType;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.ModuleWriter;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.JsonWriter;
import io.flotilla.statemachine.modules.json.document.PackedStream;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** The value of a JSON key: a reference to an immutable document. */
public final class JsonValue implements ModuleValue {
  private static final int OBJECT_BYTES = 24;

  /** This object, the root's node and an array header. */
  private static final int OVERHEAD_BYTES = 56;

  /** The leaves and branches of a tree take about this fraction of its content. */
  private static final int TREE_OVERHEAD_FRACTION = 12;

  /** Documents of up to this size have no tree. */
  private static final int SMALL_BYTES = 4096;

  /** The average size of an element, for {@link #weight}. */
  private static final int ELEMENT_BYTES = 16;

  private static final int CHUNK_BYTES = 32 << 10;

  private JsonNode root;

  /** Estimates what all updates have copied or dropped. It affects only the pace of snapshots. */
  private long replacedBytes;

  private @Nullable LongConsumer copyListener;

  /** Creates a value with this document. */
  public JsonValue(JsonNode root) {
    this.root = root.detached();
  }

  static long footprintOf(JsonNode root) {
    long bytes = root.footprint();
    return OVERHEAD_BYTES + bytes + (bytes > SMALL_BYTES ? bytes / TREE_OVERHEAD_FRACTION : 0);
  }

  /** The current document. */
  public JsonNode root() {
    return root;
  }

  /** Replaces the document with one that no longer shares about this many of its bytes. */
  void update(JsonNode newRoot, long unsharedBytes) {
    root = newRoot.detached();
    replacedBytes += unsharedBytes;
    if (copyListener != null) {
      copyListener.accept(unsharedBytes);
    }
  }

  @Override
  public ModuleType moduleType() {
    return JsonType.INSTANCE;
  }

  @Override
  public JsonValue copy() {
    return new JsonValue(root);
  }

  @Override
  public void reportCopies(@Nullable LongConsumer listener) {
    copyListener = listener;
  }

  @Override
  public long weight() {
    return 1 + root.size() / ELEMENT_BYTES;
  }

  @Override
  public void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    root.tallyHeap(tally);
  }

  @Override
  public long bytesUpTo(long limit) {
    return root.textLength();
  }

  @Override
  public long footprint() {
    return footprintOf(root);
  }

  @Override
  public void emit(ElementVisitor visitor) {
    PackedStream.emit(root, 0, root.size(), visitor::stringChunk);
  }

  @Override
  public ElementChunks capture() {
    JsonNode captured = root;
    long replacedBefore = replacedBytes;
    return new ElementChunks() {
      @Override
      public int count() {
        return (int) Math.ceilDiv(captured.size(), CHUNK_BYTES);
      }

      @Override
      public void emit(int chunk, ElementVisitor visitor) {
        long from = (long) chunk * CHUNK_BYTES;
        PackedStream.emit(captured, from, from + CHUNK_BYTES, visitor::stringChunk);
      }

      @Override
      public long unsharedBytes() {
        return Math.min(replacedBytes - replacedBefore, footprintOf(captured));
      }

      @Override
      public void close() {
        // the document is immutable, so the value preserves nothing for a capture
      }
    };
  }

  @Override
  public void writeRdb(ModuleWriter out) {
    out.beginString(root.textLength());
    JsonWriter.stream(root, out::writeStringPart);
  }

  @Override
  public void writeFingerprint(ModuleWriter out) {
    writeRdb(out);
  }
}
