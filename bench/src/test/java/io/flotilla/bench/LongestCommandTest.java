package io.flotilla.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.flotilla.bench.load.GrowingStructure;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A shard runs one command at a time, so a command that resizes or scans a whole structure delays
 * every client. No O(1) or O(log N) command may do work in proportion to the structure's size.
 *
 * <p>The test counts steps of the state machine, and allocated bytes for copies made by the JDK.
 */
@Tag("soak")
final class LongestCommandTest {
  private static final int ELEMENTS = 300_000;

  /**
   * A pass over the structure takes at least one step per element. The costliest legal command
   * converts a compact encoding, whose size is fixed.
   */
  private static final long MAX_STEPS = ELEMENTS / 2;

  /**
   * A copy of the elements takes at least one object of 16 bytes each. Doubling an array of
   * references, as the expiry heap does, is a single memory copy and stays below this.
   */
  private static final long MAX_BYTES = 16L * ELEMENTS;

  /** Shows that both limits can fail: LREM scans the list, and LRANGE copies it. */
  private static final GrowingStructure LINEAR =
      new GrowingStructure(
          "linear",
          ELEMENTS,
          i -> "RPUSH k " + i,
          i -> i == 0 ? "LREM k 0 absent" : i == 1 ? "LRANGE k 0 -1" : "LLEN k",
          i -> "LPOP k");

  static List<GrowingStructure> structures() {
    return GrowingStructure.all(ELEMENTS);
  }

  @ParameterizedTest
  @MethodSource("structures")
  void commandCostIsSublinear(GrowingStructure structure) throws Exception {
    Map.Entry<String, Long> steps = maxSteps(structure);
    GrowingStructure.Costliest bytes = maxBytes(structure);
    System.out.println(structure + ": most steps " + steps + "; most bytes " + bytes);

    assertThat(steps.getValue()).as("steps of %s", steps.getKey()).isBetween(1L, MAX_STEPS);
    assertThat(bytes.cost()).as("bytes of %s", bytes.command()).isBetween(1L, MAX_BYTES);
  }

  @Test
  void linearCommandsExceedTheLimits() throws Exception {
    assertThat(maxSteps(LINEAR).getValue()).isGreaterThan(MAX_STEPS);
    assertThat(maxBytes(LINEAR).cost()).isGreaterThan(MAX_BYTES);
  }

  private static GrowingStructure.Costliest maxBytes(GrowingStructure structure) {
    ThreadMXBean threads = ManagementFactory.getPlatformMXBean(ThreadMXBean.class);
    // The second run excludes class loading.
    return structure.costliest(2, threads::getCurrentThreadAllocatedBytes);
  }

  @SuppressWarnings("unchecked") // only JDK types are shared with the other class loader
  private static Map.Entry<String, Long> maxSteps(GrowingStructure structure) throws Exception {
    Class<?> copy = new StepCountingLoader().loadClass(MaxSteps.class.getName());
    return ((Function<String, Map.Entry<String, Long>>) copy.getConstructor().newInstance())
        .apply(structure.name());
  }

  /** Runs inside the counting loader: from a structure's name to its costliest command. */
  public static final class MaxSteps implements Function<String, Map.Entry<String, Long>> {
    @Override
    public Map.Entry<String, Long> apply(String name) {
      GrowingStructure.Costliest worst =
          structures().stream()
              .filter(structure -> structure.name().equals(name))
              .findFirst()
              .orElse(LINEAR)
              .costliest(1, StepCountingLoader.Steps::count);
      return Map.entry(worst.command(), worst.cost());
    }
  }
}
