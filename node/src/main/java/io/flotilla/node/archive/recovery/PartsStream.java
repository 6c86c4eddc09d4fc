package io.flotilla.node.archive.recovery;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.PrimitiveIterator;
import java.util.function.ToLongFunction;

/** The concatenated content of a snapshot's parts, which are fetched ahead. */
final class PartsStream extends InputStream {
  private final Prefetcher<String, byte[]> parts;
  private final PrimitiveIterator.OfLong sizes;
  private final Reporter reporter;
  private ByteArrayInputStream current = new ByteArrayInputStream(new byte[0]);

  /** Creates a stream that reports the stored size of each part that it reaches as progress. */
  PartsStream(
      ArchiveReader reader, List<String> keys, ToLongFunction<String> sizes, Reporter reporter) {
    this.parts = new Prefetcher<>(keys, sizes, reader::read);
    this.sizes = keys.stream().mapToLong(sizes).iterator();
    this.reporter = reporter;
  }

  private ByteArrayInputStream current() throws IOException {
    while (current.available() == 0 && parts.hasNext()) {
      current = new ByteArrayInputStream(parts.next());
      reporter.advance(sizes.nextLong());
    }
    return current;
  }

  @Override
  public int read() throws IOException {
    return current().read();
  }

  @Override
  public int read(byte[] into, int offset, int length) throws IOException {
    return length == 0 ? 0 : current().read(into, offset, length);
  }

  @Override
  public void close() {
    parts.close();
  }
}
