package io.flotilla.bench.server;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** A RESP2 connection for probes and data loading. Replies are returned as their first line. */
public final class RespConnection implements AutoCloseable {
  private final Socket socket;
  private final InputStream in;
  private final OutputStream out;

  public RespConnection(int port, Duration timeout) throws IOException {
    socket = new Socket();
    try {
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(Math.toIntExact(timeout.toMillis()));
      socket.connect(
          new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
          Math.toIntExact(timeout.toMillis()));
      in = new BufferedInputStream(socket.getInputStream(), 1 << 16);
      out = new BufferedOutputStream(socket.getOutputStream(), 1 << 16);
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  public void write(String... args) throws IOException {
    StringBuilder text = new StringBuilder(64).append('*').append(args.length).append("\r\n");
    for (String arg : args) {
      text.append('$').append(arg.length()).append("\r\n").append(arg).append("\r\n");
    }
    out.write(text.toString().getBytes(StandardCharsets.ISO_8859_1));
  }

  public void flush() throws IOException {
    out.flush();
  }

  /** Reads one non-array reply. Returns the body of a bulk string, otherwise the first line. */
  public String read() throws IOException {
    String line = line();
    if (line.charAt(0) != '$' || line.equals("$-1")) {
      return line;
    }
    int length = Integer.parseInt(line.substring(1));
    byte[] body = in.readNBytes(length + 2);
    if (body.length < length + 2) {
      throw new EOFException("connection closed in the middle of a bulk string");
    }
    return new String(body, 0, length, StandardCharsets.ISO_8859_1);
  }

  private String line() throws IOException {
    StringBuilder line = new StringBuilder();
    int c = in.read();
    while (c != '\r') {
      if (c < 0) {
        throw new EOFException("connection closed");
      }
      line.append((char) c);
      c = in.read();
    }
    if (in.read() != '\n' || line.isEmpty()) {
      throw new IOException("invalid RESP2 reply: " + line);
    }
    return line.toString();
  }

  public String call(String... args) throws IOException {
    write(args);
    flush();
    return read();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
