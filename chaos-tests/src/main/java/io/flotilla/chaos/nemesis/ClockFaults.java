package io.flotilla.chaos.nemesis;

import static io.flotilla.chaos.nemesis.Target.ALL;
import static io.flotilla.chaos.nemesis.Target.LEADER;
import static io.flotilla.chaos.nemesis.Target.MAJORITY;
import static io.flotilla.chaos.nemesis.Target.METADATA_LEADER;
import static io.flotilla.chaos.nemesis.Target.MINORITY;
import static io.flotilla.chaos.nemesis.Target.ONE;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.nemesis.Fault.Injected;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;

/**
 * The faults that set wall clocks. Except for {@link #jumpMajority}, they keep a majority of the
 * clocks right, so every TTL must be exact.
 */
final class ClockFaults {
  private static final Duration STROBE = Duration.ofMillis(150);

  /** Longer than a node counts the last reading of another. */
  private static final Duration READING_LIFETIME = Duration.ofSeconds(3);

  /** Two nodes that start without a third take the earlier time if they are within 5 s. */
  private static final Duration MIN_LASTING_SKEW = Duration.ofSeconds(10);

  private static final Duration MIN_SKEW = Duration.ofMillis(100);
  private static final Duration MAX_SKEW = Duration.ofHours(1);

  private final Cluster cluster;

  /** The only nodes whose clocks may be wrong. */
  private List<Integer> minority = List.of();

  private int strobes;

  ClockFaults(Cluster cluster) {
    this.cluster = cluster;
  }

  /** Skews a minority. Healing sometimes corrects it; otherwise the next clock fault does. */
  synchronized Injected jump(Random random) {
    Target target = Target.any(random, ONE, MINORITY, LEADER, METADATA_LEADER);
    return skewAll(claim(target.choose(cluster, random)), MIN_LASTING_SKEW, random);
  }

  /** Skews so many clocks that the cluster's time moves. */
  Injected jumpMajority(Random random) {
    return skewAll(Target.any(random, MAJORITY, ALL).choose(cluster, random), MIN_SKEW, random);
  }

  /** Makes these nodes the minority, unless a strobe still uses the current one. */
  private List<Integer> claim(List<Integer> nodes) {
    if (strobes == 0 && !nodes.equals(minority)) {
      minority.forEach(node -> cluster.setClock(node, Duration.ZERO));
      if (!minority.isEmpty()) {
        LockSupport.parkNanos(READING_LIFETIME.toNanos());
      }
      minority = nodes;
    }
    return minority;
  }

  private Injected skewAll(List<Integer> nodes, Duration minSkew, Random random) {
    List<String> described =
        nodes.stream()
            .map(node -> {
              Duration ahead = skew(minSkew, random);
              cluster.setClock(node, ahead);
              return Cluster.nameOf(node) + ' ' + ahead.toMillis() + " ms";
            })
            .toList();
    boolean corrects = random.nextInt(3) == 0;
    return new Injected(
        String.join(", ", described),
        Faults.seconds(random, 1, 4),
        () -> {
          if (corrects) {
            nodes.forEach(node -> cluster.setClock(node, Duration.ZERO));
          }
        });
  }

  /** Returns a log-uniform offset in either direction. */
  private static Duration skew(Duration min, Random random) {
    double ratio = (double) MAX_SKEW.toMillis() / min.toMillis();
    long millis = Math.round(min.toMillis() * Math.pow(ratio, random.nextDouble()));
    return Duration.ofMillis(random.nextBoolean() ? millis : -millis);
  }

  /** Flips a clock back and forth several times per second. */
  synchronized Injected strobe(Random random) {
    int node = claim(Target.any(random, ONE, LEADER).choose(cluster, random)).getFirst();
    Duration ahead = skew(MIN_SKEW, random);
    strobes++;
    AtomicBoolean stopped = new AtomicBoolean();
    Thread strobe =
        Thread.ofPlatform()
            .name("strobe")
            .daemon(true)
            .start(() -> {
              while (!stopped.get()) {
                cluster.setClock(node, ahead);
                LockSupport.parkNanos(STROBE.toNanos());
                cluster.setClock(node, Duration.ZERO);
                LockSupport.parkNanos(STROBE.toNanos());
              }
            });
    return new Injected(
        Cluster.nameOf(node) + ' ' + ahead.toMillis() + " ms, strobing",
        Faults.seconds(random, 2, 5),
        () -> {
          stopped.set(true);
          try {
            strobe.join();
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
          onStrobeEnded();
        });
  }

  private synchronized void onStrobeEnded() {
    strobes--;
  }
}
