package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.nemesis.Fault.Injected;
import java.time.Duration;
import java.util.Random;

/**
 * Lowers {@code maxmemory} below the size of the data. Without an eviction policy, the nodes must
 * reject new writes as a whole and still complete the transactions that are decided.
 */
final class MemoryLimit {
  private MemoryLimit() {}

  static Injected inject(NemesisContext context, Random random) {
    context.cluster().setConfig("maxmemory", "1");
    return new Injected(
        "maxmemory is 1 byte",
        Duration.ofMillis(500 + random.nextInt(2000)),
        () -> context.cluster().setConfig("maxmemory", "0"));
  }
}
