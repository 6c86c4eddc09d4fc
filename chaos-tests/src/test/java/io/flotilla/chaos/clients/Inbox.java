package io.flotilla.chaos.clients;

import io.flotilla.testing.TestTimeouts;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Queue that passes messages from a client's threads to the test thread. */
final class Inbox {
  private final BlockingQueue<String> received = new LinkedBlockingQueue<>();

  void add(String message) {
    received.add(message);
  }

  /** Waits for the next message and returns it. */
  String next() throws InterruptedException {
    String next = received.poll(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
    if (next == null) {
      throw new AssertionError("no message received");
    }
    return next;
  }
}
