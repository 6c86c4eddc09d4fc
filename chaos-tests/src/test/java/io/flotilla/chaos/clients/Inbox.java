package io.flotilla.chaos.clients;

import io.flotilla.testing.TestTimeouts;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** What a client's own threads have heard, for the test's thread. */
final class Inbox {
  private final BlockingQueue<String> heard = new LinkedBlockingQueue<>();

  void add(String what) {
    heard.add(what);
  }

  /** The next thing, when it has come. */
  String next() throws InterruptedException {
    String next = heard.poll(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
    if (next == null) {
      throw new AssertionError("nothing was heard");
    }
    return next;
  }
}
