package io.flotilla.chaos.amplification;

import io.flotilla.testing.TestTimeouts;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A connection that reads RESP2 and RESP3 replies up to 1 GiB, and keeps only their errors. */
final class DrainingClient implements Closeable {
  private static final String END_MARKER = "end of the exchange";

  /** Shared values let a small node send terabytes. This is four times its heap. */
  private static final long MAX_BULK_BYTES = 1L << 30;

  /** Many clients can send one large argument without each having a copy. */
  private static final int SLICE_BYTES = 32 << 10;

  private final Socket socket = new Socket();
  private final InputStream in;
  private @Nullable String firstError;
  private long bulkBytes;

  /**
   * Summary of the replies received.
   *
   * @param error the first error, including errors nested in a reply; null if there was none
   * @param bulkBytes the total size of all bulk strings
   */
  record Outcome(@Nullable String error, long bulkBytes) {}

  DrainingClient(InetSocketAddress node) throws IOException {
    this(node, 0);
  }

  /**
   * Limits the kernel's buffers, unless the size is 0, so that what is not read stays in a node.
   */
  DrainingClient(InetSocketAddress node, int bufferBytes) throws IOException {
    if (bufferBytes > 0) {
      socket.setSendBufferSize(bufferBytes);
      socket.setReceiveBufferSize(bufferBytes);
    }
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(Math.toIntExact(TestTimeouts.WAIT.toMillis()));
    socket.connect(new InetSocketAddress(node.getHostString(), node.getPort()));
    in = new BufferedInputStream(socket.getInputStream());
  }

  /**
   * Pipelines requests on a new connection, and reads until they are done or the node closes it.
   */
  static Outcome exchange(InetSocketAddress node, List<List<String>> requests) throws IOException {
    // Commands have any number of replies; RESET leaves whatever state they put the connection in.
    List<List<String>> all = new ArrayList<>(requests);
    all.add(List.of("RESET"));
    all.add(List.of("ECHO", END_MARKER));
    try (DrainingClient client = new DrainingClient(node)) {
      Thread.startVirtualThread(() -> client.send(all));
      return client.drain(true);
    }
  }

  /** Sends requests. If the connection breaks, the reader sees that too. */
  void send(List<List<String>> requests) {
    try {
      write(requests);
    } catch (IOException closed) {
      // A node may reject a request and close the connection before it has read all of it.
    }
  }

  /** Sends requests, and fails if the connection breaks. */
  void write(List<List<String>> requests) throws IOException {
    write(requests, "\r\n");
  }

  /** Sends requests without the line end that completes the last one. */
  void sendUnfinished(List<List<String>> requests) throws IOException {
    write(requests, "");
  }

  private void write(List<List<String>> requests, String end) throws IOException {
    OutputStream out = new BufferedOutputStream(socket.getOutputStream());
    String lineEnd = "";
    for (List<String> request : requests) {
      out.write(bytes(lineEnd + "*" + request.size()));
      lineEnd = "\r\n";
      for (String arg : request) {
        out.write(bytes("\r\n$" + arg.length() + "\r\n"));
        for (int from = 0; from < arg.length(); from += SLICE_BYTES) {
          out.write(bytes(arg.substring(from, Math.min(arg.length(), from + SLICE_BYTES))));
        }
      }
    }
    out.write(bytes(requests.isEmpty() ? "" : end));
    out.flush();
  }

  /** Sends requests for {@link #readToMarker}. */
  void writeWithMarker(List<List<String>> requests) throws IOException {
    List<List<String>> all = new ArrayList<>(requests);
    all.add(List.of("PING", END_MARKER));
    write(all);
  }

  /** Reads the replies to the last requests, and fails if the connection breaks. */
  Outcome readToMarker() throws IOException {
    firstError = null;
    bulkBytes = 0;
    for (boolean done = false; !done; ) {
      done = skipReply();
    }
    return new Outcome(firstError, bulkBytes);
  }

  /** Reads one reply, and fails if the connection breaks. */
  Outcome readNext() throws IOException {
    firstError = null;
    bulkBytes = 0;
    skipReply();
    return new Outcome(firstError, bulkBytes);
  }

  /** Reads one reply, however long it takes to come. */
  Outcome awaitReply() throws IOException {
    socket.setSoTimeout(0);
    return drain(false);
  }

  private Outcome drain(boolean untilMarker) throws IOException {
    int replies = 0;
    try {
      while (!skipReply() && untilMarker) {
        replies++;
      }
    } catch (EOFException | SocketException closed) {
      if (replies == 0 && firstError == null && bulkBytes <= MAX_BULK_BYTES) {
        firstError = "the connection was closed";
      }
    }
    return new Outcome(firstError, bulkBytes);
  }

  /** Reads a reply, and returns whether it is the end marker. */
  private boolean skipReply() throws IOException {
    String line = line();
    String rest = line.substring(1);
    switch (line.charAt(0)) {
      case '-' -> firstError = firstError == null ? rest : firstError;
      case '$', '=' -> {
        return skipBulk(Integer.parseInt(rest));
      }
      case '*', '~', '>' -> skipReplies(Long.parseLong(rest));
      case '%' -> skipReplies(2 * Long.parseLong(rest));
      case '+', ':', '_', ',', '#', '(' -> {}
      default -> throw new IOException("not RESP: " + line);
    }
    return false;
  }

  private void skipReplies(long count) throws IOException {
    for (long i = 0; i < count; i++) {
      skipReply();
    }
  }

  private boolean skipBulk(int length) throws IOException {
    if (length == END_MARKER.length()) {
      return new String(in.readNBytes(length + 2), StandardCharsets.ISO_8859_1)
          .startsWith(END_MARKER);
    }
    if (length >= 0) {
      in.skipNBytes(length + 2L);
      bulkBytes += length;
      if (bulkBytes > MAX_BULK_BYTES) {
        socket.close(); // The next read ends the exchange.
      }
    }
    return false;
  }

  private String line() throws IOException {
    StringBuilder line = new StringBuilder();
    for (int c = in.read(); c != '\n'; c = in.read()) {
      if (c < 0) {
        throw new EOFException();
      }
      line.append((char) c);
    }
    return line.substring(0, line.length() - 1);
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.ISO_8859_1);
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
