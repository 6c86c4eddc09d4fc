package io.flotilla.chaos.amplification;

import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.amplification.Case;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** An independent client of the shard that writes continuously and records how long it stalls. */
final class StallProbe implements AutoCloseable {
  private static final Duration PAUSE = Duration.ofMillis(20);
  private static final int REPORTED_STALLS = 8;

  private final Supplier<InetSocketAddress> leader;
  private final Map<String, Duration> longestByActivity = new HashMap<>();
  private volatile boolean closed;
  private String activity = "the start";
  private String stalledActivity = activity;
  private long acknowledgedNanos = System.nanoTime();
  private long acknowledged;
  private long failed;

  StallProbe(Supplier<InetSocketAddress> leader) {
    this.leader = leader;
  }

  void start() {
    Thread.ofPlatform().name("stall-probe").daemon().start(this::run);
  }

  /** Sets the name of the test's current activity. */
  synchronized void during(String newActivity) {
    activity = newActivity;
  }

  private void run() {
    while (!closed) {
      InetSocketAddress node = leader.get();
      try (RespConnection connection =
          RespConnection.open(node.getHostString(), node.getPort(), TestTimeouts.WAIT)) {
        boolean served = true;
        while (served && !closed) {
          LockSupport.parkNanos(PAUSE.toNanos());
          sending();
          served = connection.call("SET", Case.TAG + "probe", "1") instanceof RespValue.Simple;
          recordResult(served);
        }
      } catch (IOException e) {
        recordResult(false);
        LockSupport.parkNanos(PAUSE.toNanos());
      }
    }
  }

  private synchronized void sending() {
    stalledActivity = activity;
  }

  private synchronized void recordResult(boolean served) {
    if (!served) {
      failed++;
      return;
    }
    long now = System.nanoTime();
    longestByActivity.merge(
        stalledActivity,
        Duration.ofNanos(now - acknowledgedNanos),
        (a, b) -> a.compareTo(b) > 0 ? a : b);
    acknowledgedNanos = now;
    acknowledged++;
  }

  /** The counts of writes, and the longest gaps between acknowledged ones. */
  synchronized String report() {
    return "another client: %d writes acknowledged, %d failed; its longest stalls:%n"
            .formatted(acknowledged, failed)
        + longestFirst()
            .limit(REPORTED_STALLS)
            .map(stall -> "%7d ms  %s%n".formatted(stall.getValue().toMillis(), stall.getKey()))
            .collect(Collectors.joining());
  }

  /** The activities so far, by the longest gap that each has caused. */
  synchronized List<String> activitiesByStall() {
    return longestFirst().map(Map.Entry::getKey).toList();
  }

  private Stream<Map.Entry<String, Duration>> longestFirst() {
    return longestByActivity.entrySet().stream()
        .sorted(Map.Entry.<String, Duration>comparingByValue().reversed());
  }

  @Override
  public void close() {
    closed = true;
  }
}
