package io.flotilla.cli.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Reads RESP2. Unlike a client library, it counts the bytes that it has consumed, which gives the
 * replication offset, and it can skip a string without holding it in memory.
 */
final class RespReader {
  private static final int MAX_LINE_BYTES = 64 << 10;

  /** The reply to COMMAND has nine levels. */
  private static final int MAX_DEPTH = 16;

  private static final int CRLF_BYTES = 2;

  /** This many digits cannot overflow a long. */
  private static final int MAX_SAFE_DIGITS = 18;

  private final InputStream in;
  private final byte[] buffer = new byte[64 << 10];
  private int position;
  private int limit;
  private long received;

  RespReader(InputStream in) {
    this.in = in;
  }

  long consumedBytes() {
    return received - (limit - position);
  }

  /** Reads a reply, and skips each string that is longer than the limit. */
  RedisReply reply(int maxStringBytes) throws IOException {
    return reply(maxStringBytes, 0);
  }

  private RedisReply reply(int maxStringBytes, int depth) throws IOException {
    byte type = next();
    while (type == '\r' || type == '\n') {
      type = next();
    }
    ByteString rest = restOfLine();
    if (type == '+' || type == ':' || type == '-') {
      return new RedisReply(
          type == '-' ? RedisReply.Type.ERROR : RedisReply.Type.SCALAR, rest, List.of());
    }
    if ((type != '$' && type != '*') || depth > MAX_DEPTH) {
      throw malformed();
    }
    long length = number(rest);
    if (length < 0) {
      return RedisReply.of(RedisReply.Type.NIL, "");
    }
    if (type == '*') {
      List<RedisReply> elements = new ArrayList<>();
      for (long i = 0; i < length; i++) {
        elements.add(reply(maxStringBytes, depth + 1));
      }
      return new RedisReply(RedisReply.Type.ARRAY, ByteString.EMPTY, elements);
    }
    if (length > maxStringBytes) {
      skip(length + CRLF_BYTES);
      return new RedisReply(RedisReply.Type.SKIPPED, rest, List.of());
    }
    return new RedisReply(RedisReply.Type.SCALAR, string((int) length), List.of());
  }

  private ByteString restOfLine() throws IOException {
    int length = 0;
    while (position + length == limit || buffer[position + length] != '\n') {
      if (position + length < limit) {
        length++;
      } else if (length < buffer.length) {
        fill();
      } else {
        throw malformed();
      }
    }
    int from = position;
    position += length + 1;
    return ByteString.copyFrom(
        buffer, from, length > 0 && buffer[position - 2] == '\r' ? length - 1 : length);
  }

  /** Reads the next line that is not empty. A master sends empty ones while it prepares an RDB. */
  String line() throws IOException {
    StringBuilder line = new StringBuilder();
    for (byte next = next(); next != '\n' || line.isEmpty(); next = next()) {
      if (line.length() == MAX_LINE_BYTES) {
        throw malformed();
      }
      if (next != '\r' && next != '\n') {
        line.append((char) (next & 0xff));
      }
    }
    return line.toString();
  }

  /** Skips the RDB file of a full resynchronization, and nothing after it. */
  void skipRdb() throws IOException {
    String header = line();
    if (!header.matches("\\$(\\d+|EOF:.+)")) {
      throw malformed();
    }
    if (header.startsWith("$EOF:")) {
      skipThrough(header.substring("$EOF:".length()).getBytes(ISO_8859_1));
    } else {
      skip(number(header.substring(1)));
    }
  }

  private void skipThrough(byte[] mark) throws IOException {
    while (true) {
      for (; position + mark.length <= limit; position++) {
        if (buffer[position] == mark[0]
            && Arrays.equals(buffer, position, position + mark.length, mark, 0, mark.length)) {
          position += mark.length;
          return;
        }
      }
      fill();
    }
  }

  private ByteString string(int length) throws IOException {
    byte[] bytes = new byte[length];
    int done = 0;
    while (done < length) {
      int count = Math.min(length - done, available());
      System.arraycopy(buffer, position, bytes, done, count);
      position += count;
      done += count;
    }
    skip(CRLF_BYTES);
    return UnsafeByteOperations.unsafeWrap(bytes);
  }

  private void skip(long length) throws IOException {
    long left = length;
    while (left > 0) {
      int count = (int) Math.min(left, available());
      position += count;
      left -= count;
    }
  }

  private byte next() throws IOException {
    if (position == limit) {
      fill();
    }
    return buffer[position++];
  }

  /** Waits for at least one byte, and returns how many are buffered. */
  private int available() throws IOException {
    if (position == limit) {
      fill();
    }
    return limit - position;
  }

  private void fill() throws IOException {
    System.arraycopy(buffer, position, buffer, 0, limit - position);
    limit -= position;
    position = 0;
    int count = in.read(buffer, limit, buffer.length - limit);
    if (count < 0) {
      throw new EOFException("the Redis server closed the connection");
    }
    limit += count;
    received += count;
  }

  static long number(ByteString digits) throws ProtocolException {
    int size = digits.size();
    long number = 0;
    for (int i = 0; i < size && i < MAX_SAFE_DIGITS; i++) {
      int digit = digits.byteAt(i) - '0';
      if (digit < 0 || digit > 9) {
        break;
      }
      number = 10 * number + digit;
      if (i == size - 1) {
        return number;
      }
    }
    return number(digits.toStringUtf8());
  }

  static long number(String digits) throws ProtocolException {
    try {
      return Long.parseLong(digits);
    } catch (NumberFormatException e) {
      throw malformed();
    }
  }

  static ProtocolException malformed() {
    return new ProtocolException("the server's reply does not follow the Redis protocol");
  }
}
