package io.flotilla.node.shard;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;

/**
 * Records every random draw of a simulated run, so that the run can be replayed from a subset of
 * them.
 *
 * <p>A run is a function of its tape, which makes shrinking possible: removing or zeroing any part
 * of a failing tape gives another run, which is a simpler counterexample if it also fails ({@link
 * Shrinker}). This is the method of Hypothesis (MacIver and Donaldson, 2020).
 *
 * <p>A tape has one segment per step of the run. If a replayed step draws more or fewer values than
 * before, or is missing, later steps still get their original draws. A choice among options is made
 * by relative position, so it often stays the same with a few more or fewer options. Without both
 * properties, a removal would change everything after it, and rare events would not recur.
 */
final class Tape extends Random {
  private static final long serialVersionUID = 1L;
  private static final int[] NOTHING = {};

  private final int[][] played;
  private final boolean recording;
  private final transient SplittableRandom source;
  private final transient SplittableRandom faultFreeSource = new SplittableRandom(7);
  private final transient List<int[]> segments = new ArrayList<>();
  private int[] drawn = new int[64];
  private int count;
  private boolean faultFree;

  private Tape(long seed, boolean recording, int[][] played) {
    super(0);
    this.source = new SplittableRandom(seed);
    this.recording = recording;
    this.played = played;
  }

  /** Creates a recording tape from a seed. */
  static Tape recording(long seed) {
    return new Tape(seed, true, new int[0][]);
  }

  /**
   * Creates a tape that replays recorded draws. Draws past the end of a segment come from a fixed
   * seed.
   */
  static Tape playing(int[][] segments) {
    return new Tape(0, false, segments);
  }

  /** While enabled, draws are not recorded and come from a fixed seed. */
  void faultFree(boolean enabled) {
    faultFree = enabled;
  }

  /** Starts a step, and with it a new segment. */
  void step() {
    if (!faultFree) {
      segments.add(Arrays.copyOf(drawn, count));
      count = 0;
    }
  }

  /** Whether a replaying tape has reached its last segment. */
  boolean isExhausted() {
    return !recording && segments.size() + 1 >= played.length;
  }

  /** The draws so far, by segment. */
  int[][] drawn() {
    List<int[]> all = new ArrayList<>(segments);
    all.add(Arrays.copyOf(drawn, count));
    return all.toArray(int[][]::new);
  }

  /** The number of draws so far. */
  int size() {
    return count + segments.stream().mapToInt(segment -> segment.length).sum();
  }

  @Override
  public int nextInt(int bound) {
    return (int) ((next(31) * (long) bound) >> 31);
  }

  @Override
  protected int next(int bits) {
    if (faultFree) {
      return faultFreeSource.nextInt() >>> (Integer.SIZE - bits);
    }
    int[] segment = segments.size() < played.length ? played[segments.size()] : NOTHING;
    int draw = count < segment.length ? segment[count] : source.nextInt();
    if (count == drawn.length) {
      drawn = Arrays.copyOf(drawn, count * 2);
    }
    drawn[count++] = draw;
    return draw >>> (Integer.SIZE - bits);
  }
}
