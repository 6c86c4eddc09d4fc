package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.redis.RespFrame;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.List;
import javax.net.SocketFactory;

/** A {@link RespSocket} that renders replies as typed text for tests to compare. */
public final class RespClient implements AutoCloseable {
  private final RespSocket socket;

  public RespClient(int port) {
    this(port, SocketFactory.getDefault());
  }

  public RespClient(int port, SocketFactory sockets) {
    try {
      socket =
          new RespSocket(
              sockets,
              new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
              TestTimeouts.WAIT);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Sends raw bytes. */
  public void raw(String bytes) {
    try {
      socket.raw(bytes);
      socket.flush();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Sends one request per line, with arguments separated by spaces, in a single write. */
  public void pipeline(String... lines) {
    StringBuilder bytes = new StringBuilder();
    for (String line : lines) {
      bytes.append(RespSocket.encode(line.split(" ", -1)));
    }
    raw(bytes.toString());
  }

  /** Sends one request and returns its rendered reply. */
  public String call(String line) {
    pipeline(line);
    return reply();
  }

  /** Sends one request and expects this reply. */
  public RespClient expect(String line, String reply) {
    assertThat(call(line)).as(line).isEqualTo(reply);
    return this;
  }

  /** Expects this reply next. */
  public RespClient expectNext(String reply) {
    assertThat(reply()).isEqualTo(reply);
    return this;
  }

  /**
   * The next reply: {@code OK}, {@code (error) …}, {@code 1}, {@code "bulk"}, {@code nil}, {@code
   * [a, b]}, {@code {k: v}} …
   */
  public String reply() {
    try {
      return render(socket.readFrame());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Closes the sending side, and keeps reading. */
  public void shutdownOutput() {
    try {
      socket.shutdownOutput();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Reads all remaining bytes until the server closes the connection. */
  public String readToEnd() {
    try {
      return socket.readToEnd();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Whether the server closes the connection without sending another byte. */
  public boolean isClosedByServer() {
    try {
      return socket.readByte() == -1;
    } catch (SocketTimeoutException stillOpen) {
      return false;
    } catch (IOException e) {
      return true;
    }
  }

  public int localPort() {
    return socket.localPort();
  }

  private static String render(RespFrame frame) {
    String head = frame.header();
    List<String> elements = frame.elements().stream().map(RespClient::render).toList();
    return switch (frame.type()) {
      case '+' -> head;
      case '-' -> "(error) " + head;
      case ':', '(' -> head;
      case ',' -> "double " + head;
      case '#' -> head.equals("t") ? "true" : "false";
      case '_' -> "nil";
      case '$', '=' -> frame.isNull() ? "nil" : "\"" + frame.body() + "\"";
      case '*' -> frame.isNull() ? "nil array" : elements.toString();
      case '~' -> "set" + elements;
      case '>' -> "push" + elements;
      case '%' -> {
        List<String> pairs = new ArrayList<>();
        for (int i = 0; i < elements.size(); i += 2) {
          pairs.add(elements.get(i) + ": " + elements.get(i + 1));
        }
        yield "{" + String.join(", ", pairs) + "}";
      }
      default -> throw new AssertionError(frame);
    };
  }

  @Override
  public void close() {
    try {
      socket.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
