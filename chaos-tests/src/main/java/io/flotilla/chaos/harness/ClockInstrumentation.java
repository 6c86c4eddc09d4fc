package io.flotilla.chaos.harness;

import io.flotilla.chaos.cluster.NodeProcesses;
import java.util.List;

/**
 * Source edits that make a node's wall clock settable from outside. They are applied like a {@link
 * SeededFault}, because releases have no such hook. (Under libfaketime, the nodes' JVMs stalled for
 * most of a minute.)
 *
 * <p>The offset affects the node's vote on the cluster's time, and its leases. Timeouts and
 * elections use {@code nanoTime}, which cannot be set.
 */
final class ClockInstrumentation {
  private static final String CLOCKS =
      "node/src/main/java/io/flotilla/node/shard/hooks/Clocks.java";

  private ClockInstrumentation() {}

  static List<SeededFault.Edit> edits() {
    return List.of(
        new SeededFault.Edit(
            CLOCKS,
            "new Clocks(System::nanoTime, System::currentTimeMillis);",
            """
            new Clocks(System::nanoTime, Clocks::offsetWallMillis);

              private static volatile long offsetMillis;

              private static long offsetWallMillis() {
                return System.currentTimeMillis() + offsetMillis;
              }

              private static void readOffset(java.nio.file.Path file) {
                try {
                  offsetMillis = Long.parseLong(java.nio.file.Files.readString(file).strip());
                } catch (java.io.IOException | NumberFormatException e) {
                  return; // Keep the previous offset.
                }
              }

              static {
                String name = System.getenv("%s");
                if (name != null) {
                  java.nio.file.Path file = java.nio.file.Path.of(name);
                  readOffset(file);
                  Thread.ofPlatform().daemon().start(() -> {
                    while (true) {
                      readOffset(file);
                      java.util.concurrent.locks.LockSupport.parkNanos(20_000_000);
                    }
                  });
                }
              }
            """
                .formatted(NodeProcesses.CLOCK)));
  }
}
