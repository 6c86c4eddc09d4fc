package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.modules.ModuleTypes;
import io.flotilla.statemachine.modules.sketch.SketchType;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Reports the memory of a large value while it is decoded from a snapshot's fragments. */
final class PartialValue {
  /** Allows for the indexes of a stream or a JSON document, which are not encoded. */
  private static final int BYTES_PER_ENCODED_BYTE = 2;

  private final LongConsumer listener;
  private @Nullable Value collection;
  private long encodedBytes;

  /** 0 until decoding begins, and so for a string, which need not be held whole. */
  private int factor;

  PartialValue(LongConsumer listener) {
    this.listener = listener;
  }

  Value decode(int tag, ByteSource source, SipHash hash) {
    factor = ModuleTypes.withSnapshotTag(tag) instanceof SketchType ? 1 : BYTES_PER_ENCODED_BYTE;
    return ValueCodec.decode(tag, source, hash, begun -> collection = begun);
  }

  /** Counts the fragment that is decoded next, and returns it. */
  byte[] add(byte[] fragment) {
    encodedBytes += fragment.length;
    if (factor > 0) {
      listener.accept(collection == null ? factor * encodedBytes : collection.footprint());
    }
    return fragment;
  }
}
