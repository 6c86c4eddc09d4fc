package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;

/** Buffers RESP commands, without the lock and the allocations per write of the JDK's streams. */
final class RespWriter {
  /** A type, ten digits and CRLF. */
  private static final int MAX_HEADER_BYTES = 13;

  private final OutputStream out;
  private final byte[] buffer = new byte[32 << 10];
  private int size;

  RespWriter(OutputStream out) {
    this.out = out;
  }

  void command(List<ByteString> arguments) throws IOException {
    header('*', arguments.size());
    for (int i = 0; i < arguments.size(); i++) {
      ByteString argument = arguments.get(i);
      header('$', argument.size());
      if (argument.size() + 2 > buffer.length - size) {
        flush();
        argument.writeTo(out);
      } else {
        argument.copyTo(buffer, size);
        size += argument.size();
      }
      endLine();
    }
  }

  private void header(char type, int count) throws IOException {
    if (size + MAX_HEADER_BYTES > buffer.length) {
      flush();
    }
    buffer[size++] = (byte) type;
    digits(count);
    endLine();
  }

  private void digits(int number) {
    if (number >= 10) {
      digits(number / 10);
    }
    buffer[size++] = (byte) ('0' + number % 10);
  }

  private void endLine() {
    buffer[size++] = '\r';
    buffer[size++] = '\n';
  }

  void flush() throws IOException {
    if (size > 0) {
      out.write(buffer, 0, size);
      size = 0;
    }
  }
}
