package io.flotilla.bench.load;

import io.flotilla.bench.server.BenchException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;

/** A subscriber whose own thread discards the messages. */
public final class BackgroundSubscriber implements AutoCloseable {
  private final Socket socket;
  private volatile String failure = "";

  /** Returns once the server has confirmed the subscription. */
  public BackgroundSubscriber(int port, String channel) throws IOException {
    socket = new Socket(InetAddress.getLoopbackAddress(), port);
    socket
        .getOutputStream()
        .write(("SUBSCRIBE " + channel + "\r\n").getBytes(StandardCharsets.US_ASCII));
    InputStream in = socket.getInputStream();
    if (in.read() != '*') {
      socket.close();
      throw new BenchException("SUBSCRIBE failed at port " + port);
    }
    Thread.ofPlatform().daemon().start(() -> discard(in));
  }

  private void discard(InputStream in) {
    try {
      in.transferTo(OutputStream.nullOutputStream());
      failure = "the server closed the connection";
    } catch (IOException e) {
      failure = e.toString();
    }
  }

  /** Fails if the subscriber was disconnected, which makes publishing cheaper. */
  public void requireConnected() {
    if (!failure.isEmpty()) {
      throw new BenchException("a subscriber was disconnected: " + failure);
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
