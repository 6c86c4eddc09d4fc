package io.flotilla.testing.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.net.SocketFactory;

/**
 * One RESP2 or RESP3 connection, without retries, redirects or pooling. Unlike client libraries, it
 * preserves the exact reply types. Strings have one character per byte.
 *
 * <p>After an exception, the outcome of the sent commands is unknown. One thread may write while
 * another reads.
 */
public final class RespSocket implements Closeable {
  private static final int BUFFER_BYTES = 64 << 10;

  private final Socket socket;
  private final InputStream in;
  private final OutputStream out;

  /** Connects to a loopback port. */
  public RespSocket(int port, Duration timeout) throws IOException {
    this(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), timeout);
  }

  /** Connects without TLS. */
  public RespSocket(InetSocketAddress address, Duration timeout) throws IOException {
    this(SocketFactory.getDefault(), address, timeout);
  }

  /** Connects. The timeout applies to connecting and to every later read. */
  public RespSocket(SocketFactory sockets, InetSocketAddress address, Duration timeout)
      throws IOException {
    int millis = Math.toIntExact(timeout.toMillis());
    socket = sockets.createSocket();
    try {
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(millis);
      socket.connect(address, millis);
      in = new BufferedInputStream(socket.getInputStream(), BUFFER_BYTES);
      out = new BufferedOutputStream(socket.getOutputStream(), BUFFER_BYTES);
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  /** Returns the request for a command. */
  public static String encode(String... args) {
    StringBuilder request = new StringBuilder(64).append('*').append(args.length).append("\r\n");
    for (String arg : args) {
      request.append('$').append(arg.length()).append("\r\n").append(arg).append("\r\n");
    }
    return request.toString();
  }

  /** Sends a command and returns the {@linkplain RespFrame#text text} of its reply. */
  public String call(String... args) throws IOException {
    write(args);
    flush();
    return read();
  }

  /** Appends a command to the output buffer. */
  public void write(String... args) throws IOException {
    raw(encode(args));
  }

  /** Appends a command with binary arguments to the output buffer. */
  public void write(byte[][] args) throws IOException {
    raw("*" + args.length + "\r\n");
    for (byte[] arg : args) {
      raw("$" + arg.length + "\r\n");
      out.write(arg);
      raw("\r\n");
    }
  }

  /** Appends bytes to the output buffer. */
  public void raw(String bytes) throws IOException {
    out.write(bytes.getBytes(ISO_8859_1));
  }

  /** Sends the output buffer. */
  public void flush() throws IOException {
    out.flush();
  }

  /** Whether the next reply has begun to arrive. */
  public boolean hasMore() throws IOException {
    return in.available() > 0;
  }

  /** Reads one reply and returns its {@linkplain RespFrame#text text}. */
  public String read() throws IOException {
    return readFrame().text();
  }

  /** Reads one reply or push. */
  public RespFrame readFrame() throws IOException {
    char type = next();
    if ("+-:(,#_$=*~>%".indexOf(type) < 0) {
      throw new IOException("invalid reply type: " + type);
    }
    String header = restOfLine();
    return switch (type) {
      case '$', '=' -> new RespFrame(type, header, body(Integer.parseInt(header)), List.of());
      case '*', '~', '>' -> new RespFrame(type, header, "", elements(Integer.parseInt(header)));
      case '%' -> new RespFrame(type, header, "", elements(2 * Integer.parseInt(header)));
      default -> new RespFrame(type, header, "", List.of());
    };
  }

  /** Reads one byte, or returns -1 if the server has closed the connection. */
  public int readByte() throws IOException {
    return in.read();
  }

  /** Reads all remaining bytes, until the server closes or resets the connection. */
  public String readToEnd() throws IOException {
    ByteArrayOutputStream rest = new ByteArrayOutputStream();
    try {
      in.transferTo(rest);
    } catch (SocketException reset) {
      // The server closed the connection before it had read all requests.
    }
    return rest.toString(ISO_8859_1);
  }

  /** Closes the sending side. */
  public void shutdownOutput() throws IOException {
    socket.shutdownOutput();
  }

  public int localPort() {
    return socket.getLocalPort();
  }

  private List<RespFrame> elements(int count) throws IOException {
    List<RespFrame> elements = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      elements.add(readFrame());
    }
    return elements;
  }

  private String body(int length) throws IOException {
    if (length == -1) {
      return "";
    }
    byte[] bytes = in.readNBytes(length);
    if (!restOfLine().isEmpty()) {
      throw new IOException("bulk string is longer than its declared " + length + " bytes");
    }
    return new String(bytes, ISO_8859_1);
  }

  private String restOfLine() throws IOException {
    StringBuilder line = new StringBuilder();
    for (char c = next(); c != '\r'; c = next()) {
      line.append(c);
    }
    if (next() != '\n') {
      throw new IOException("line not terminated by CRLF: " + line);
    }
    return line.toString();
  }

  private char next() throws IOException {
    int next = in.read();
    if (next < 0) {
      throw new EOFException("connection closed by the server");
    }
    return (char) next;
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
