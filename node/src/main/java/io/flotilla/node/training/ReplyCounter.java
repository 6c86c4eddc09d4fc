package io.flotilla.node.training;

import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;

/** Finds the end of a connection's RESP2 replies without storing them. */
final class ReplyCounter {
  /** Longer error messages are truncated. */
  private static final int MAX_LINE_BYTES = 256;

  private final byte[] line = new byte[MAX_LINE_BYTES];
  private final Consumer<String> errors;
  private int lineBytes;
  private int missingElements;
  private int missingBulkBytes;

  /** The listener receives each error, including those inside arrays. */
  ReplyCounter(Consumer<String> errors) {
    this.errors = errors;
  }

  void expect(int replies) {
    missingElements += replies;
  }

  /** Consumes the bytes, and returns whether all expected replies are complete. */
  boolean consume(byte[] bytes, int length) {
    int offset = 0;
    while (offset < length) {
      if (missingBulkBytes > 0) {
        int skipped = Math.min(missingBulkBytes, length - offset);
        missingBulkBytes -= skipped;
        offset += skipped;
        continue;
      }
      byte next = bytes[offset++];
      if (next == '\n') {
        endLine();
      } else if (next != '\r' && lineBytes < MAX_LINE_BYTES) {
        line[lineBytes++] = next;
      }
    }
    return missingElements == 0 && missingBulkBytes == 0;
  }

  private void endLine() {
    missingElements--;
    if (line[0] == '-') {
      errors.accept(new String(line, 1, lineBytes - 1, StandardCharsets.ISO_8859_1));
    } else if (line[0] == '*' && line[1] != '-') {
      missingElements += announcedLength();
    } else if (line[0] == '$' && line[1] != '-') {
      missingBulkBytes = announcedLength() + 2;
    }
    lineBytes = 0;
  }

  private int announcedLength() {
    int length = 0;
    for (int i = 1; i < lineBytes; i++) {
      length = length * 10 + line[i] - '0';
    }
    return length;
  }
}
