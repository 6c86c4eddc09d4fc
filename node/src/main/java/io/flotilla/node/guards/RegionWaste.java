package io.flotilla.node.guards;

import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.regex.Pattern;
import javax.management.JMException;
import javax.management.ObjectName;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the ends of G1's old regions that are too short for another object. Every other
 * collection fills them, but after a full one the JVM reports them as free. With values of a third
 * of a region, a heap that appears to be 67% full then has no room at all.
 *
 * <p>Only the region table of the diagnostic command {@code VM.info} shows them. It takes
 * milliseconds, so it is read only after a full collection, and while it shows much waste.
 *
 * <p>Thread-safe.
 */
final class RegionWaste {
  private static final Logger log = LoggerFactory.getLogger(RegionWaste.class);

  static final RegionWaste OF_PROCESS = new RegionWaste();

  /** The bottom, top and end of an old or humongous region. */
  private static final Pattern REGION =
      Pattern.compile(
          "\\|0x\\w+, 0x(\\p{XDigit}+), 0x(\\p{XDigit}+)\\|\\s*\\d+%\\|\\s*(?:O|H[SC])\\|");

  private static final long NEGLIGIBLE_BYTES = 4 << 20;
  private static final Duration MAX_AGE = Duration.ofSeconds(1);

  private final @Nullable GarbageCollectorMXBean fullCollector =
      ManagementFactory.getGarbageCollectorMXBeans().stream()
          .filter(collector -> collector.getName().equals("G1 Old Generation"))
          .findAny()
          .orElse(null);

  private volatile long fullCollections;
  private long measuredNanos;
  private volatile long bytes;

  private RegionWaste() {}

  /** The heap that is unusable but not reported as used. */
  long bytes() {
    return countFullCollections() == fullCollections ? bytes : refresh();
  }

  /** Like {@link #bytes}, but also notices regions that other collections have filled or freed. */
  synchronized long refresh() {
    long count = countFullCollections();
    if (count != fullCollections
        || (bytes > 0 && System.nanoTime() - measuredNanos > MAX_AGE.toNanos())) {
      long measured = measure();
      bytes = measured > NEGLIGIBLE_BYTES ? measured : 0;
      measuredNanos = System.nanoTime();
      fullCollections = count;
    }
    return bytes;
  }

  private long countFullCollections() {
    return fullCollector == null ? 0 : fullCollector.getCollectionCount();
  }

  private static long measure() {
    try {
      ObjectName commands = new ObjectName("com.sun.management:type=DiagnosticCommand");
      Object info =
          ManagementFactory.getPlatformMBeanServer().invoke(commands, "vmInfo", null, null);
      return REGION
          .matcher(String.valueOf(info))
          .results()
          .mapToLong(region ->
              Long.parseUnsignedLong(region.group(2), 16)
                  - Long.parseUnsignedLong(region.group(1), 16))
          .sum();
    } catch (JMException e) {
      log.warn("cannot read the JVM's region table, so the free heap may be overestimated", e);
      return 0;
    }
  }
}
