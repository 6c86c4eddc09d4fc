package io.flotilla.node.archive.recovery;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Iterator;
import java.util.List;
import java.util.function.Consumer;

/** The concatenated content of a snapshot's parts, which are fetched ahead. */
final class PartsStream extends InputStream {
  private final Prefetcher<String, byte[]> parts;
  private final Iterator<String> keys;
  private final Consumer<String> onPart;
  private ByteArrayInputStream current = new ByteArrayInputStream(new byte[0]);

  /** Creates a stream that reports the key of each part that it reaches. */
  PartsStream(ArchiveReader reader, List<String> keys, Consumer<String> onPart) {
    this.parts = new Prefetcher<>(keys, reader::read);
    this.keys = keys.iterator();
    this.onPart = onPart;
  }

  private ByteArrayInputStream current() throws IOException {
    while (current.available() == 0 && parts.hasNext()) {
      current = new ByteArrayInputStream(parts.next());
      onPart.accept(keys.next());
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
