package io.flotilla.chaos.resp;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * One RESP2 connection to one server, without retries, redirects or pooling.
 *
 * <p>After an exception from {@link #read}, the outcome of the sent commands is unknown and the
 * connection is unusable. Not thread-safe.
 */
public final class RespConnection implements Closeable {
  /** Replies in tests are far smaller; a larger one is a bug in the client or the server. */
  private static final int MAX_BULK_BYTES = 256 << 20;

  private final Socket socket;
  private final InputStream in;
  private final OutputStream out;

  private RespConnection(Socket socket) throws IOException {
    this.socket = socket;
    this.in = new BufferedInputStream(socket.getInputStream(), 1 << 16);
    this.out = new BufferedOutputStream(socket.getOutputStream(), 1 << 16);
  }

  /**
   * Connects. An exception means that nothing was sent.
   *
   * @param timeout the timeout for connecting and for every later read
   */
  public static RespConnection open(String host, int port, Duration timeout) throws IOException {
    Socket socket = new Socket();
    try {
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(Math.toIntExact(timeout.toMillis()));
      socket.connect(
          new InetSocketAddress(host, port), // tests use IP addresses, never host names
          Math.toIntExact(timeout.toMillis()));
      return new RespConnection(socket);
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  /** Sends a command and reads its reply. */
  public RespValue call(String... args) throws IOException {
    write(args);
    flush();
    return read();
  }

  /** Appends a command to the output buffer. */
  public void write(String... args) throws IOException {
    raw("*" + args.length + "\r\n");
    for (String arg : args) {
      byte[] bytes = arg.getBytes(StandardCharsets.UTF_8);
      raw("$" + bytes.length + "\r\n");
      out.write(bytes);
      raw("\r\n");
    }
  }

  /** Appends raw bytes to the output buffer. */
  public void raw(String bytes) throws IOException {
    out.write(bytes.getBytes(StandardCharsets.ISO_8859_1));
  }

  public void flush() throws IOException {
    out.flush();
  }

  /**
   * Whether reply bytes are available, so that {@link #read} need not wait for the reply to start.
   */
  public boolean hasMore() throws IOException {
    return in.available() > 0;
  }

  /** Reads one reply. */
  public RespValue read() throws IOException {
    String line = line();
    String rest = line.substring(1);
    return switch (line.charAt(0)) {
      case '+' -> new RespValue.Simple(rest);
      case '-' -> new RespValue.Failure(rest);
      case ':' -> new RespValue.Number(Long.parseLong(rest));
      case '$' -> bulk(Integer.parseInt(rest));
      case '*' -> array(Integer.parseInt(rest));
      default -> throw new IOException("not RESP2: " + line);
    };
  }

  private RespValue bulk(int length) throws IOException {
    if (length < 0) {
      return new RespValue.Null();
    }
    if (length > MAX_BULK_BYTES) {
      throw new IOException("bulk string too large: " + length + " bytes");
    }
    byte[] bytes = in.readNBytes(length + 2);
    if (bytes.length < length + 2) {
      throw new EOFException("connection closed inside a bulk string");
    }
    return new RespValue.Bulk(new String(bytes, 0, length, StandardCharsets.UTF_8));
  }

  private RespValue array(int length) throws IOException {
    if (length < 0) {
      return new RespValue.Null();
    }
    List<RespValue> elements = new ArrayList<>(length);
    for (int i = 0; i < length; i++) {
      elements.add(read());
    }
    return new RespValue.Array(elements);
  }

  private String line() throws IOException {
    StringBuilder line = new StringBuilder();
    while (true) {
      int c = in.read();
      if (c < 0) {
        throw new EOFException("the server closed the connection");
      }
      if (c == '\r') {
        if (in.read() != '\n') {
          throw new IOException("line not terminated by CRLF: " + line);
        }
        if (line.isEmpty()) {
          throw new IOException("empty line at the start of a reply");
        }
        return line.toString();
      }
      line.append((char) c);
    }
  }

  /** Whether the server has closed the connection or closes it within the timeout. */
  public boolean isClosedByServer() {
    try {
      while (in.read() >= 0) {
        // discard data still in flight
      }
      return true;
    } catch (java.net.SocketTimeoutException e) {
      return false;
    } catch (IOException e) {
      return true; // reset
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
