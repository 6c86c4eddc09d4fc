package io.flotilla.chaos.amplification;

import static java.util.Collections.nCopies;

import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A cluster, its data, and what happens to it while its memory is checked.
 *
 * @param heapMebibytes the heap of each node
 * @param fillPercent the data as a part of the smallest heap; filling ends early if it is refused
 * @param valueBytes the size of the values that fill it
 * @param phases these run one after the other
 * @param emptiesInTurn whether each shard is filled, saved and emptied before the restart
 * @param seed determines the remaining choices, such as the moments and nodes of the checks
 */
record MemoryEpisode(
    List<Integer> heapMebibytes,
    int shards,
    int fillPercent,
    int valueBytes,
    List<Phase> phases,
    boolean emptiesInTurn,
    long seed) {
  private static final int KIB = 1 << 10;
  private static final int MIB = 1 << 20;

  /** Large heaps are rarer, because they take longer to fill. */
  private static final List<Integer> HEAPS =
      List.of(256, 256, 256, 256, 384, 384, 512, 512, 512, 512, 1024, 2048);

  /** The sizes at which a node or G1 changes how it handles a request, a reply or an array. */
  private static final List<Integer> THRESHOLDS =
      List.of(4 * KIB, 16 * KIB, 64 * KIB, 256 * KIB, 512 * KIB, MIB, 4 * MIB, 16 * MIB, 64 * MIB);

  private static final int MAX_KEYS = 30_000;

  /** Three loads stay below a common limit on the test's open files. */
  private static final int MAX_CLIENTS = 3000;

  /** Each of them may take a large part of a second per command. */
  private static final int MAX_FORM_CLIENTS = 24;

  /** How a client handles its socket. */
  enum Pace {
    /** Reads its replies, and then sends again. */
    PROMPT,
    /** Starts to read a second after it has sent. */
    LATE,
    /** Keeps sending, and reads. */
    PIPELINED,
    /** Keeps sending, and never reads. */
    UNREAD,
    /** Never sends the end of its first request. */
    UNFINISHED
  }

  enum Event {
    NOTHING,
    /** All replicas take a snapshot. */
    SNAPSHOTS,
    /** One node is killed, and catches up after the others have continued without it. */
    CATCH_UP,
    /** Two nodes are paused, so that nothing that the third accepts can complete. */
    NO_QUORUM
  }

  /** Clients that do the same, at all nodes. */
  record Load(Workload workload, int bytes, int clients, Pace pace, boolean plain) {}

  /**
   * Loads that run together, and the events during which a node is checked.
   *
   * @param use the events repeat until a check shows this use's reservations; null for none
   */
  record Phase(List<Load> loads, List<Event> events, @Nullable UseLoad use) {}

  /** Draws the episode that has this number among those of a seed. */
  static MemoryEpisode draw(long seed, int number) {
    SplittableRandom random = new SplittableRandom(new SplittableRandom(seed).nextLong() + number);
    int heap = pick(random, HEAPS);
    List<Integer> heaps =
        random.nextInt(4) > 0
            ? nCopies(3, heap)
            : List.of(heap, pick(random, HEAPS), pick(random, HEAPS));
    long smallest = (long) heaps.stream().min(Integer::compare).orElseThrow() * MIB;
    return new MemoryEpisode(
        heaps,
        pick(random, List.of(1, 3, 3, 3, 3, 8)),
        pick(random, List.of(0, 20, 35, 45, 100)),
        Math.max((int) (smallest / MAX_KEYS), size(random, 2 * MIB)),
        List.of(
            new Phase(
                Stream.generate(() -> load(random, smallest)).limit(2 + random.nextInt(2)).toList(),
                Stream.generate(() -> pick(random, List.of(Event.values()))).limit(2).toList(),
                null)),
        random.nextInt(5) == 0,
        random.nextLong());
  }

  /** One request of each client adds up to between a quarter of the heap and twice the heap. */
  private static Load load(SplittableRandom random, long heapBytes) {
    Workload workload =
        random.nextInt(8) == 0 ? Workload.FORM : pick(random, List.of(Workload.values()));
    int maxRequestBytes = (int) Math.max(64 * MIB, heapBytes / 8);
    int bytes = size(random, Math.min(workload.sizes.maxBytes, maxRequestBytes));
    double intensity = Math.pow(2, random.nextDouble(-3, 0));
    int maxClients = workload == Workload.FORM ? MAX_FORM_CLIENTS : (int) (intensity * MAX_CLIENTS);
    return new Load(
        workload,
        bytes,
        Math.clamp((long) (2 * heapBytes * intensity / bytes), 3, maxClients),
        pick(random, List.of(Pace.values())),
        random.nextInt(3) > 0 || workload.needsPlainPort());
  }

  /** Two thirds of the sizes are just below or above a threshold. */
  private static int size(SplittableRandom random, int maxBytes) {
    if (random.nextInt(3) == 0) {
      return (int) Math.exp(random.nextDouble(Math.log(KIB), Math.log(maxBytes)));
    }
    int threshold = pick(random, THRESHOLDS.stream().filter(each -> each <= maxBytes).toList());
    return threshold + pick(random, List.of(-threshold / 16, -200, 0, 1));
  }

  private static <T> T pick(SplittableRandom random, List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  long smallestHeapBytes() {
    return (long) heapMebibytes.stream().min(Integer::compare).orElseThrow() * MIB;
  }
}
