package io.flotilla.statemachine.modules.sketch;

import io.flotilla.statemachine.datatypes.ElementChunks;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import java.util.List;

/** Capture of a {@link Sketch}: a chunk for its header, and then the chunks of each table. */
final class SketchCapture implements ElementChunks {
  private final byte[] header;
  private final List<ElementChunks> tables;
  private final int count;

  /** The table that is being emitted, and the number of its first chunk. */
  private int table;

  private int firstChunk = 1;

  SketchCapture(byte[] header, List<ElementChunks> tables) {
    this.header = header;
    this.tables = tables;
    this.count = 1 + tables.stream().mapToInt(ElementChunks::count).sum();
  }

  @Override
  public int count() {
    return count;
  }

  @Override
  public void emit(int chunk, ElementVisitor visitor) {
    if (chunk == 0) {
      visitor.element(header, 0, header.length);
      return;
    }
    while (chunk - firstChunk >= tables.get(table).count()) {
      firstChunk += tables.get(table++).count();
    }
    tables.get(table).emit(chunk - firstChunk, visitor);
  }

  @Override
  public long unsharedBytes() {
    long bytes = header.length;
    for (ElementChunks each : tables) {
      bytes += each.unsharedBytes();
    }
    return bytes;
  }

  @Override
  public void close() {
    tables.forEach(ElementChunks::close);
  }
}
