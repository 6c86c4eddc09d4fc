package io.flotilla.statemachine.modules.sketch;

import static io.flotilla.statemachine.modules.sketch.SketchType.require;

import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.datatypes.CopiedBlocks;
import io.flotilla.statemachine.datatypes.ElementChunks;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.ModuleReader;
import io.flotilla.statemachine.datatypes.ModuleWriter;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Objects;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Byte array of a fixed length, stored in copy-on-write pages. Numbers are little-endian, as in
 * Redis's tables, and are aligned, so none spans two pages.
 *
 * <p>A {@link #copy} shares all pages. Both tables then copy a page before they first write to it.
 * All pages exist from the start, so that the heap holds what the creating command has reserved.
 */
public final class PagedTable {
  private static final int PAGE_SHIFT = 15;

  /** The length of every page but the last. */
  public static final int PAGE_BYTES = 1 << PAGE_SHIFT;

  private static final int OFFSET_MASK = PAGE_BYTES - 1;

  /** This object and its two arrays. */
  private static final int TABLE_OVERHEAD_BYTES = 80;

  /** A page's array header, reference and ownership flag. */
  private static final int PAGE_OVERHEAD_BYTES = 24;

  private static final VarHandle INTS =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle LONGS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private final int length;
  private final byte[][] pages;

  /** Whether only this table refers to a page. It differs between replicas. */
  private final boolean[] owned;

  private long copiedBytes;

  /** During a checkpoint, the earlier content of the blocks that were written. */
  private @Nullable CopiedBlocks saved;

  private LongConsumer onSaved = bytes -> {};

  /** In the result of {@link #atCheckpoint}, the blocks that take precedence over the pages. */
  private @Nullable CopiedBlocks overlay;

  /** Creates a table of zeros. */
  public PagedTable(int length) {
    this(length, new byte[pageCount(length)][]);
    Arrays.setAll(pages, page -> new byte[pageLength(page)]);
    Arrays.fill(owned, true);
  }

  private PagedTable(int length, byte[][] pages) {
    this.length = length;
    this.pages = pages;
    this.owned = new boolean[pages.length];
  }

  /** Creates a table without pages, which is usable only after {@link #decode}. */
  public static PagedTable toDecode(int length) {
    return new PagedTable(length, new byte[pageCount(length)][]);
  }

  /** Reads an RDB string that must have this length. */
  public static PagedTable readRdb(ModuleReader in, long length) {
    byte[] bytes = in.readString();
    require(bytes.length == length, "table length");
    return of(bytes, in);
  }

  /** Creates a table from an RDB string, which stays on the heap until its pages are complete. */
  public static PagedTable of(byte[] bytes, ModuleReader in) {
    require(bytes.length > 0, "table length");
    SketchType.requireSupportedSize(bytes.length);
    in.reserveCopy(bytes.length);
    PagedTable table = new PagedTable(bytes.length);
    table.setBytes(0, bytes);
    return table;
  }

  /** The heap size of a table of this length. */
  public static long footprint(long length) {
    return TABLE_OVERHEAD_BYTES + length + Math.ceilDiv(length, PAGE_BYTES) * PAGE_OVERHEAD_BYTES;
  }

  private static int pageCount(int length) {
    return Math.ceilDiv(length, PAGE_BYTES);
  }

  private int pageLength(int page) {
    return Math.min(PAGE_BYTES, length - page * PAGE_BYTES);
  }

  /** The length in bytes. */
  public int length() {
    return length;
  }

  long copiedBytes() {
    return copiedBytes;
  }

  /** Returns an independent table, in time proportional to the number of pages. */
  public PagedTable copy() {
    Arrays.fill(owned, false);
    return new PagedTable(length, pages.clone());
  }

  void beginCheckpoint(LongConsumer onCopy) {
    onSaved = onCopy;
    saved = new CopiedBlocks(at -> getBytes(at, Math.min(CopiedBlocks.BLOCK_BYTES, length - at)));
  }

  /** Returns the content at the checkpoint, only for {@link #emit} and until the next write. */
  PagedTable atCheckpoint() {
    PagedTable view = new PagedTable(length, pages);
    view.overlay = Objects.requireNonNull(saved);
    return view;
  }

  void releaseCheckpoint() {
    saved = null;
  }

  void rollBack() {
    CopiedBlocks blocks = Objects.requireNonNull(saved);
    saved = null;
    blocks.forEach((block, offset) -> setBytes(offset, block));
  }

  /** The byte at this offset, from 0 to 255. */
  public int getByte(int at) {
    return pages[at >>> PAGE_SHIFT][at & OFFSET_MASK] & 0xff;
  }

  /** Sets the byte at this offset. */
  public void setByte(int at, int value) {
    writablePage(at, 1)[at & OFFSET_MASK] = (byte) value;
  }

  /** The unsigned 32-bit number at this offset. */
  public long getUnsignedInt(int at) {
    return Integer.toUnsignedLong((int) INTS.get(pages[at >>> PAGE_SHIFT], at & OFFSET_MASK));
  }

  /** Sets the unsigned 32-bit number at this offset. */
  public void setUnsignedInt(int at, long value) {
    INTS.set(writablePage(at, Integer.BYTES), at & OFFSET_MASK, (int) value);
  }

  /** The 64-bit number at this offset. */
  public long getLong(int at) {
    return (long) LONGS.get(pages[at >>> PAGE_SHIFT], at & OFFSET_MASK);
  }

  /** Sets the 64-bit number at this offset. */
  public void setLong(int at, long value) {
    LONGS.set(writablePage(at, Long.BYTES), at & OFFSET_MASK, value);
  }

  /** Returns a copy of this range. */
  public byte[] getBytes(int from, int count) {
    byte[] bytes = new byte[count];
    int done = 0;
    while (done < count) {
      int at = from + done;
      int part = Math.min(count - done, PAGE_BYTES - (at & OFFSET_MASK));
      System.arraycopy(pages[at >>> PAGE_SHIFT], at & OFFSET_MASK, bytes, done, part);
      done += part;
    }
    return bytes;
  }

  /** Overwrites the range that starts at this offset. */
  public void setBytes(int from, byte[] bytes) {
    int done = 0;
    while (done < bytes.length) {
      int at = from + done;
      int part = Math.min(bytes.length - done, PAGE_BYTES - (at & OFFSET_MASK));
      System.arraycopy(bytes, done, writablePage(at, part), at & OFFSET_MASK, part);
      done += part;
    }
  }

  /**
   * Reads the first bytes, as {@link #emit} wrote them, and clears the rest. Each page is allocated
   * when its bytes arrive, so the input can be released at the same pace.
   */
  public void decode(ByteSource source, int count) {
    for (int page = 0; page < pages.length; page++) {
      byte[] read = source.raw(Math.clamp(count - page * PAGE_BYTES, 0, pageLength(page)));
      pages[page] = read.length == pageLength(page) ? read : Arrays.copyOf(read, pageLength(page));
    }
    Arrays.fill(owned, true);
  }

  /** Writes the table as one RDB string. */
  public void writeRdb(ModuleWriter out) {
    out.beginString(length);
    for (byte[] page : pages) {
      out.writeStringPart(page, 0, page.length);
    }
  }

  /** Emits this many of the first bytes. */
  void emit(ElementVisitor visitor, int count) {
    for (int at = 0; at < count; at += PAGE_BYTES) {
      byte[] page = pages[at >>> PAGE_SHIFT];
      if (overlay != null) {
        page = page.clone();
        overlay.applyTo(page, at);
      }
      visitor.stringChunk(page, 0, Math.min(PAGE_BYTES, count - at));
    }
  }

  /** Captures this many of the first bytes, with a chunk for each page. */
  ElementChunks capture(int count) {
    return new Capture(count);
  }

  private byte[] writablePage(int at, int count) {
    if (saved != null) {
      onSaved.accept(saved.copy(at, at + count));
    }
    int page = at >>> PAGE_SHIFT;
    if (!owned[page]) {
      pages[page] = pages[page].clone();
      owned[page] = true;
      copiedBytes += pages[page].length;
    }
    return pages[page];
  }

  private final class Capture implements ElementChunks {
    private static final byte[] RELEASED = new byte[0];

    private final int bytes;
    private final byte[][] captured;
    private final long copiedBefore = copiedBytes;

    Capture(int bytes) {
      this.bytes = bytes;
      this.captured = Arrays.copyOf(pages, pageCount(bytes));
      Arrays.fill(owned, 0, captured.length, false);
    }

    @Override
    public int count() {
      return captured.length;
    }

    @Override
    public void emit(int chunk, ElementVisitor visitor) {
      visitor.stringChunk(captured[chunk], 0, Math.min(PAGE_BYTES, bytes - chunk * PAGE_BYTES));
      captured[chunk] = RELEASED;
    }

    @Override
    public long unsharedBytes() {
      return Math.min(length, copiedBytes - copiedBefore);
    }

    @Override
    public void close() {
      Arrays.fill(captured, RELEASED);
    }
  }
}
