package io.flotilla.testcontainers;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.testcontainers.containers.ContainerLaunchException;
import org.testcontainers.containers.wait.strategy.AbstractWaitStrategy;

/**
 * Waits until the mapped plain port answers DBSIZE, which needs a serving leader for every shard.
 * Unlike the strategies of Testcontainers, it fails as soon as the node has exited.
 */
final class ServingWaitStrategy extends AbstractWaitStrategy {
  private static final int POLL_MILLIS = 100;
  private static final int SOCKET_TIMEOUT_MILLIS = 5_000;

  private final Supplier<@Nullable String> password;

  ServingWaitStrategy(Supplier<@Nullable String> password) {
    this.password = password;
  }

  @Override
  protected void waitUntilReady() {
    long startNanos = System.nanoTime();
    while (true) {
      try {
        probe();
        return;
      } catch (IOException e) {
        if (!waitStrategyTarget.isRunning()) {
          throw failure("exited during startup", e);
        }
        if (System.nanoTime() - startNanos > startupTimeout.toNanos()) {
          throw failure("served no command within " + startupTimeout.toSeconds() + " s", e);
        }
      }
      try {
        Thread.sleep(POLL_MILLIS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new ContainerLaunchException("Interrupted while waiting for Flotilla", e);
      }
    }
  }

  private void probe() throws IOException {
    int port = waitStrategyTarget.getMappedPort(FlotillaContainer.PLAIN_PORT);
    try (Socket socket = new Socket()) {
      socket.connect(
          new InetSocketAddress(waitStrategyTarget.getHost(), port), SOCKET_TIMEOUT_MILLIS);
      socket.setSoTimeout(SOCKET_TIMEOUT_MILLIS);
      BufferedReader replies =
          new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
      String secret = password.get();
      if (secret != null) {
        call(socket, replies, "AUTH", secret);
      }
      call(socket, replies, "DBSIZE");
    }
  }

  /** Sends a command whose reply is one line, and throws if that is an error. */
  private static void call(Socket socket, BufferedReader replies, String... command)
      throws IOException {
    StringBuilder request = new StringBuilder("*" + command.length + "\r\n");
    for (String word : command) {
      request.append('$').append(word.getBytes(UTF_8).length).append("\r\n");
      request.append(word).append("\r\n");
    }
    socket.getOutputStream().write(request.toString().getBytes(UTF_8));
    String reply = replies.readLine();
    if (reply == null || reply.startsWith("-")) {
      throw new IOException(
          command[0] + " failed: " + (reply == null ? "connection closed" : reply));
    }
  }

  private ContainerLaunchException failure(String event, IOException cause) {
    return new ContainerLaunchException(
        "Flotilla " + event + ". Its log:\n" + waitStrategyTarget.getLogs(), cause);
  }
}
