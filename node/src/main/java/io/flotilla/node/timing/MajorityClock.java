package io.flotilla.node.timing;

import io.flotilla.statemachine.ids.NodeId;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * The cluster's time: the median of the nodes' wall clocks (decision 0053). Everything that decides
 * about data uses it instead of this node's wall clock.
 *
 * <p>It advances with {@code nanoTime}, and moves only as far as a majority of all nodes proves it
 * to be early or late. A minority therefore cannot move it, even while other nodes are down. A
 * reading is an interval as wide as its round trip, so a slow response proves less, but nothing
 * wrong.
 *
 * <p>All offsets are a time minus this node's monotonic clock, in milliseconds. Thread-safe.
 */
public final class MajorityClock {
  /**
   * Skew that counts as a fault: well above NTP's residual error, well below what a user would
   * notice in a one-minute TTL.
   */
  public static final long SKEW_ALARM_MILLIS = 5_000;

  /** The wall clock is more precise than a reading, so it is used while it is this close. */
  static final long TOLERANCE_MILLIS = 100;

  /** Several pings. The clock of a node that has been silent for longer may have been set. */
  static final long MAX_READING_AGE_MILLIS = 2_000;

  /** How long a group's only voter waits for another node's clock after its start. */
  static final long ALONE_WAIT_MILLIS = 5_000;

  private static final long NANOS_PER_MILLI = 1_000_000;

  /** How far the nodes have agreed on the time since this node started. */
  private enum Agreement {
    /** No other node has responded. */
    ALONE,
    /** The known clocks are too few to tell which of them are right. */
    DISPUTED,
    /** The known clocks agree, and are half of all, or a node of an older version has responded. */
    PROVISIONAL,
    /** A majority has agreed, here or at another node. This is final. */
    CONFIRMED
  }

  /**
   * A node's response to a ping, in Unix milliseconds.
   *
   * @param wallMillis {@link #NONE} if its version does not report it
   * @param confirmedMillis its cluster time; {@link #NONE} unless that is confirmed
   */
  public record Reading(long wallMillis, long confirmedMillis) {
    public static final long NONE = Long.MIN_VALUE;

    public static final Reading EMPTY = new Reading(NONE, NONE);
  }

  /** A reading that was taken between these two times of the monotonic clock. */
  private record Sample(Reading reading, long sentMillis, long receivedMillis) {
    Range confirmedOffsets() {
      return new Range(
          reading.confirmedMillis - receivedMillis, reading.confirmedMillis - sentMillis);
    }
  }

  /** The offsets from the first to the last, inclusive. */
  private record Range(long first, long last) {
    long clamp(long offset) {
      return Math.clamp(offset, first, last);
    }

    boolean contains(long offset) {
      return clamp(offset) == offset;
    }
  }

  private final LongSupplier nanoTime;
  private final LongSupplier wallMillis;

  // Guarded by this.
  private final Map<NodeId, Sample> samples = new HashMap<>();
  private Set<NodeId> peers = Set.of();

  /** What a peer's responses leave open, if this node took its time against its own clock. */
  private @Nullable Range adopted;

  private volatile Agreement agreement = Agreement.ALONE;
  private volatile boolean followsWallClock = true;
  private volatile long offsetMillis;
  private volatile long firstPeersMillis;

  /** Creates a clock that shows the wall clock until it knows others. */
  public MajorityClock(LongSupplier nanoTime, LongSupplier wallMillis) {
    this.nanoTime = nanoTime;
    this.wallMillis = wallMillis;
  }

  /** Sets the cluster's other nodes. Without any, this node is the majority. */
  public synchronized void setPeers(Collection<NodeId> others) {
    if (peers.isEmpty() && followsWallClock) {
      firstPeersMillis = monotonicMillis();
      offsetMillis = wallMillis.getAsLong() - firstPeersMillis;
    }
    peers = Set.copyOf(others);
    samples.keySet().retainAll(peers);
    if (peers.isEmpty()) {
      agreement = Agreement.CONFIRMED;
    }
    followsWallClock = peers.isEmpty() || agreement == Agreement.ALONE;
  }

  /** This node's response to a ping. */
  public Reading read() {
    boolean confirmed = agreement == Agreement.CONFIRMED;
    return new Reading(wallMillis.getAsLong(), confirmed ? nowMillis() : Reading.NONE);
  }

  /** Records the response that has just arrived to a ping of that {@code nanoTime}. */
  public synchronized void record(NodeId peer, long sentNanos, Reading reading) {
    if (peers.contains(peer)) {
      Sample sample =
          new Sample(reading, Math.floorDiv(sentNanos, NANOS_PER_MILLI), monotonicMillis());
      samples.put(peer, sample);
      refineAdoptedTime(sample);
      update();
    }
  }

  /** Removes the error of a slow first response, which a tied median would never correct. */
  private synchronized void refineAdoptedTime(Sample sample) {
    Range open = adopted;
    if (open != null
        && open.contains(offsetMillis)
        && sample.reading.confirmedMillis != Reading.NONE) {
      Range shown = sample.confirmedOffsets();
      Range narrower = new Range(open.clamp(shown.first), open.clamp(shown.last));
      adopted = narrower;
      offsetMillis = narrower.clamp(offsetMillis);
    }
  }

  private synchronized void update() {
    long monotonic = monotonicMillis();
    long own = wallMillis.getAsLong() - monotonic;
    boolean confirmed = agreement == Agreement.CONFIRMED;
    // A dispute must not end because the other side falls silent.
    List<Sample> known =
        samples.values().stream()
            .filter(each -> each.reading.wallMillis != Reading.NONE)
            .filter(each -> !confirmed || monotonic - each.receivedMillis <= MAX_READING_AGE_MILLIS)
            .toList();
    long[] lower =
        sorted(
            own, known.stream().mapToLong(each -> each.reading.wallMillis - each.receivedMillis));
    long[] upper =
        sorted(own, known.stream().mapToLong(each -> each.reading.wallMillis - each.sentMillis));
    int majority = (peers.size() + 1) / 2 + 1;
    boolean hasMajority = lower.length >= majority;
    // Whatever the unknown clocks show, the median is between the clocks at these positions.
    int last = Math.min(majority, lower.length) - 1;
    int first = lower.length - 1 - last;

    long offset = offsetMillis;
    Agreement next = Agreement.CONFIRMED;
    if (!confirmed) {
      Sample witness =
          known.stream()
              .filter(each -> each.reading.confirmedMillis != Reading.NONE)
              .findAny()
              .orElse(null);
      if (witness != null) {
        Range shown = witness.confirmedOffsets();
        offset = shown.clamp(own);
        adopted = shown.contains(own) ? null : shown;
      } else {
        offset = Math.min(own, upper[first]); // In doubt, keys expire late.
        // Fewer than half of the clocks can all have the same fault, such as a wrong time zone.
        boolean tooFew = 2 * lower.length <= peers.size() && known.size() == samples.size();
        if (tooFew || lower[last] - upper[first] > SKEW_ALARM_MILLIS) {
          next = Agreement.DISPUTED;
        } else if (!hasMajority) {
          next = Agreement.PROVISIONAL;
        }
      }
    }
    offsetMillis = hasMajority ? Math.clamp(offset, lower[first], upper[last]) : offset;
    followsWallClock = peers.isEmpty();
    agreement = next;
  }

  private static long[] sorted(long own, LongStream others) {
    return LongStream.concat(LongStream.of(own), others).sorted().toArray();
  }

  /**
   * Whether {@link #nowMillis} may decide about a group's data. An elected leader has heard from a
   * quorum of the voters, so it waits only if their clocks disagree or are a minority of all.
   */
  public boolean isKnown(BooleanSupplier isOnlyVoter) {
    if (agreement == Agreement.DISPUTED) {
      update(); // This node's clock may have been corrected.
    }
    return switch (agreement) {
      case CONFIRMED, PROVISIONAL -> true;
      case DISPUTED -> false;
      case ALONE ->
          monotonicMillis() - firstPeersMillis >= ALONE_WAIT_MILLIS && isOnlyVoter.getAsBoolean();
    };
  }

  /** The cluster's time, in Unix milliseconds. It jumps if a majority of the clocks does. */
  public long nowMillis() {
    return correct(wallMillis.getAsLong());
  }

  private long correct(long wall) {
    if (followsWallClock) {
      return wall;
    }
    long estimate = monotonicMillis() + offsetMillis;
    return Math.abs(wall - estimate) <= TOLERANCE_MILLIS ? wall : estimate;
  }

  /** Whether the known clocks are too few to tell which of them are right. */
  public boolean isDisputed() {
    return agreement == Agreement.DISPUTED;
  }

  /** How far this node's wall clock is ahead; 0 in a dispute, in which it may be the right one. */
  public long ownAheadMillis() {
    long wall = wallMillis.getAsLong();
    return isDisputed() ? 0 : wall - correct(wall);
  }

  /** Returns how far a clock's current time is ahead of the cluster's; 0 unless it is alarming. */
  public long skewOf(long millis) {
    long ahead = millis - nowMillis();
    return isAlarming(ahead) ? ahead : 0;
  }

  /** Whether a clock that is this far ahead, or behind if it is negative, counts as faulty. */
  public static boolean isAlarming(long aheadMillis) {
    return Math.abs(aheadMillis) > SKEW_ALARM_MILLIS;
  }

  /** Describes a skew, as in "7200 s ahead of the cluster's time". */
  public static String describe(long aheadMillis) {
    return Math.round(Math.abs(aheadMillis) / 1000.0)
        + (aheadMillis > 0 ? " s ahead of" : " s behind")
        + " the cluster's time";
  }

  private long monotonicMillis() {
    return Math.floorDiv(nanoTime.getAsLong(), NANOS_PER_MILLI);
  }
}
