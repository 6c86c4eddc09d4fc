package io.flotilla.chaos.resp;

import io.flotilla.testing.redis.RespFrame;
import io.flotilla.testing.redis.RespSocket;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** A {@link RespSocket} with UTF-8 arguments, whose replies are {@link RespValue}s. */
public final class RespConnection implements Closeable {
  private final RespSocket socket;

  private RespConnection(RespSocket socket) {
    this.socket = socket;
  }

  /**
   * Connects. An exception means that nothing was sent.
   *
   * @param timeout the timeout for connecting and for every later read
   */
  public static RespConnection open(String host, int port, Duration timeout) throws IOException {
    return new RespConnection(new RespSocket(new InetSocketAddress(host, port), timeout));
  }

  /** Sends a command and reads its reply. */
  public RespValue call(String... args) throws IOException {
    write(args);
    flush();
    return read();
  }

  /** Appends a command to the output buffer. */
  public void write(String... args) throws IOException {
    socket.write(
        Arrays.stream(args)
            .map(arg -> arg.getBytes(StandardCharsets.UTF_8))
            .toArray(byte[][]::new));
  }

  /** Appends raw bytes to the output buffer. */
  public void raw(String bytes) throws IOException {
    socket.raw(bytes);
  }

  public void flush() throws IOException {
    socket.flush();
  }

  /**
   * Whether reply bytes are available, so that {@link #read} need not wait for the reply to start.
   */
  public boolean hasMore() throws IOException {
    return socket.hasMore();
  }

  /** Reads one reply. */
  public RespValue read() throws IOException {
    return valueOf(socket.readFrame());
  }

  private static RespValue valueOf(RespFrame frame) throws IOException {
    return switch (frame.type()) {
      case '+' -> new RespValue.Simple(frame.header());
      case '-' -> new RespValue.Failure(frame.header());
      case ':' -> new RespValue.Number(Long.parseLong(frame.header()));
      case '$' ->
          frame.isNull()
              ? new RespValue.Null()
              : new RespValue.Bulk(new String(frame.bytes(), StandardCharsets.UTF_8));
      case '*' -> {
        List<RespValue> elements = new ArrayList<>(frame.elements().size());
        for (RespFrame element : frame.elements()) {
          elements.add(valueOf(element));
        }
        yield frame.isNull() ? new RespValue.Null() : new RespValue.Array(elements);
      }
      default -> throw new IOException("not RESP2: " + frame.text());
    };
  }

  /** Whether the server has closed the connection or closes it within the timeout. */
  public boolean isClosedByServer() {
    try {
      while (socket.readByte() >= 0) {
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
