package io.flotilla.node.raft;

import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Blocks a running node's journal in its next write to a linked segment, until closed. The logs
 * then accept and replicate entries, but flush none.
 */
public final class HungJournal implements AutoCloseable {
  private final CompletableFuture<Void> resumed = new CompletableFuture<>();

  public HungJournal(RaftHost host) throws ReflectiveOperationException {
    for (Object segment : (Set<?>) field(host.journal(), "segments")) {
      Object lock = field(segment, "bufferLock");
      CompletableFuture<Void> held = new CompletableFuture<>();
      Thread.ofPlatform()
          .daemon()
          .start(() -> {
            synchronized (lock) {
              held.complete(null);
              resumed.join();
            }
          });
      held.join();
    }
  }

  private static Object field(Object owner, String name) throws ReflectiveOperationException {
    var field = owner.getClass().getDeclaredField(name);
    field.setAccessible(true);
    return field.get(owner);
  }

  @Override
  public void close() {
    resumed.complete(null);
  }
}
