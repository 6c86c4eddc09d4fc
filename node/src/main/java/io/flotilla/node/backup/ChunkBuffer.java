package io.flotilla.node.backup;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.rdb.RdbSink;
import java.util.function.Consumer;

/** Buffers writes of any length and emits them as fixed-size chunks. */
final class ChunkBuffer implements RdbSink {
  /** Size of one message: a few milliseconds of work. */
  private static final int CHUNK_BYTES = 256 * 1024;

  private final Consumer<ByteString> output;
  private ByteString.Output chunk = ByteString.newOutput(CHUNK_BYTES);

  ChunkBuffer(Consumer<ByteString> output) {
    this.output = output;
  }

  @Override
  public void write(byte[] bytes, int from, int length) {
    int position = from;
    int end = from + length;
    while (position < end) {
      int part = Math.min(end - position, CHUNK_BYTES - chunk.size());
      chunk.write(bytes, position, part);
      position += part;
      if (chunk.size() == CHUNK_BYTES) {
        flush();
      }
    }
  }

  /** Emits the buffered bytes. */
  void flush() {
    if (chunk.size() > 0) {
      output.accept(chunk.toByteString());
      chunk = ByteString.newOutput(CHUNK_BYTES);
    }
  }
}
