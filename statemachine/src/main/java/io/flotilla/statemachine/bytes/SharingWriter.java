package io.flotilla.statemachine.bytes;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import java.util.ArrayList;
import java.util.List;

/** Collects a large encoding in parts, which alternate between copied bytes and a shared string. */
public final class SharingWriter implements BlockWriter {
  private final List<ByteString> parts = new ArrayList<>();
  private final int maxCopiedBytes;
  private final ByteSink sink;

  /** Creates a writer that shares a string if it would extend the copied part to this size. */
  public SharingWriter(int maxCopiedBytes) {
    this.maxCopiedBytes = maxCopiedBytes;
    this.sink = new ByteSink(maxCopiedBytes);
  }

  /** The sink for everything but the strings. */
  public ByteSink sink() {
    return sink;
  }

  @Override
  public void accept(byte[] bytes) {
    sink.varint(bytes.length);
    if (sink.size() + bytes.length < maxCopiedBytes) {
      sink.raw(bytes, 0, bytes.length);
    } else {
      share(UnsafeByteOperations.unsafeWrap(bytes));
    }
  }

  @Override
  public void acceptPages(PagedBytes pages, ByteSink unused) {
    sink.varint(pages.length());
    share(pages.toByteString());
  }

  private void share(ByteString string) {
    endCopiedPart();
    parts.add(string);
  }

  private void endCopiedPart() {
    parts.add(UnsafeByteOperations.unsafeWrap(sink.toByteArray()));
    sink.clear();
  }

  /** Returns the parts, of which the first and the last are copied. */
  public List<ByteString> finish() {
    endCopiedPart();
    return parts;
  }
}
