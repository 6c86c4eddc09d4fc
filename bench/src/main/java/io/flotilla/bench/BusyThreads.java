package io.flotilla.bench;

/** Threads that compete with the servers for CPU time until they are closed. */
final class BusyThreads implements AutoCloseable {
  private volatile boolean closed;

  BusyThreads(int count) {
    for (int i = 0; i < count; i++) {
      Thread.ofPlatform().daemon().start(this::spin);
    }
  }

  private void spin() {
    while (!closed) {
      Thread.onSpinWait();
    }
  }

  @Override
  public void close() {
    closed = true;
  }
}
