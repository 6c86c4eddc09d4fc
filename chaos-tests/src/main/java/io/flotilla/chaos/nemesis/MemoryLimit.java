package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.nemesis.Fault.Injected;
import io.flotilla.proto.admin.SetConfigRequest;
import java.time.Duration;
import java.util.Random;
import org.awaitility.Awaitility;

/**
 * Lowers {@code maxmemory} below the size of the data. Without an eviction policy, the nodes must
 * reject new writes as a whole and still complete the transactions that are decided.
 */
final class MemoryLimit {
  private MemoryLimit() {}

  static Injected inject(NemesisContext context, Random random) {
    set(context.cluster(), "1");
    return new Injected(
        "maxmemory is 1 byte",
        Duration.ofMillis(500 + random.nextInt(2000)),
        () -> set(context.cluster(), "0"));
  }

  private static void set(Cluster cluster, String bytes) {
    SetConfigRequest request =
        SetConfigRequest.newBuilder().setName("maxmemory").setValue(bytes).build();
    Awaitility.await("maxmemory is " + bytes)
        .atMost(Cluster.HEALTH_TIMEOUT)
        .until(() ->
            cluster.tryCall(Cluster.CALL_TIMEOUT, admin -> admin.setConfig(request)).isPresent());
  }
}
