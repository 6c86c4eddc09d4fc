package io.flotilla.statemachine.modules.sketch;

import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.datatypes.Checkpoint;
import io.flotilla.statemachine.datatypes.ElementChunks;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.ModuleWriter;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.function.UnaryOperator;

/**
 * Value of a probabilistic type: a short header and one or more tables. Its snapshot encoding is
 * the header, preceded by its length, and then the bytes of the tables.
 */
public abstract class Sketch implements ModuleValue {
  /** The limit on the tables and items of one value, which DUMP can always serialize. */
  public static final int MAX_BYTES = 256 << 20;

  /** The value's own object, and its object for each table. */
  private static final int OBJECT_BYTES = 64;

  /** The approximate size of the header's fields for each table. */
  private static final int HEADER_BYTES = 64;

  /** Creates the value. */
  protected Sketch() {}

  /** The heap size of a layer, or of the first table, with this length. */
  public static long layerFootprint(long tableBytes) {
    return OBJECT_BYTES + PagedTable.footprint(tableBytes);
  }

  /** The parameters and counters, which determine the number and lengths of the tables. */
  public abstract byte[] header();

  /** The tables, oldest first. */
  public abstract List<PagedTable> tables();

  /** Returns a copy of everything but the tables, for which it has the function's results. */
  protected abstract Sketch withTables(UnaryOperator<PagedTable> mapping);

  @Override
  public final Sketch copy() {
    return withTables(PagedTable::copy);
  }

  /** Saves blocks instead of sharing pages, because adding one item writes to many pages. */
  @Override
  public final Checkpoint checkpoint(LongConsumer onCopy) {
    Sketch saved = withTables(UnaryOperator.identity());
    List<PagedTable> tables = saved.tables();
    tables.forEach(table -> table.beginCheckpoint(onCopy));
    return new Checkpoint() {
      @Override
      public Sketch earlier() {
        return saved.withTables(PagedTable::atCheckpoint);
      }

      @Override
      public Sketch rollBack() {
        tables.forEach(PagedTable::rollBack);
        return saved;
      }

      @Override
      public void release() {
        tables.forEach(PagedTable::releaseCheckpoint);
      }
    };
  }

  /** How many of a table's first bytes are content. */
  protected int usedBytes(PagedTable table) {
    return table.length();
  }

  /** The total length of the tables. */
  public final long tableBytes() {
    long bytes = 0;
    for (PagedTable table : tables()) {
      bytes += table.length();
    }
    return bytes;
  }

  @Override
  public final long pagedBytes() {
    return tableBytes();
  }

  @Override
  public final long copiedPageBytes() {
    return tables().stream().mapToLong(PagedTable::copiedBytes).sum();
  }

  @Override
  public long weight() {
    return tables().size();
  }

  @Override
  public long bytesUpTo(long limit) {
    long bytes = 0;
    for (PagedTable table : tables()) {
      bytes += HEADER_BYTES + usedBytes(table);
    }
    return bytes;
  }

  /** Pages have no padding. */
  @Override
  public void tallyHeap(HeapTally tally) {
    tally.add(footprint());
  }

  @Override
  public long footprint() {
    long bytes = OBJECT_BYTES;
    for (PagedTable table : tables()) {
      bytes += layerFootprint(table.length());
    }
    return bytes;
  }

  @Override
  public void emit(ElementVisitor visitor) {
    byte[] header = header();
    visitor.element(header, 0, header.length);
    tables().forEach(table -> table.emit(visitor, usedBytes(table)));
  }

  @Override
  public ElementChunks capture() {
    return new SketchCapture(
        header(), tables().stream().map(table -> table.capture(usedBytes(table))).toList());
  }

  @Override
  public void writeFingerprint(ModuleWriter out) {
    writeRdb(out);
  }
}
