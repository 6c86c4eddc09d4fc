package io.flotilla.statemachine.command;

/**
 * PRNG that gives the same results on every replica: SplitMix64, seeded from (group, log index,
 * position in the entry). A read runs only on the leader and uses a node-local seed.
 */
public final class DeterministicRandom {
  private long state;

  /** Creates a generator with this seed. */
  public DeterministicRandom(long seed) {
    state = seed;
  }

  /** Restarts from another seed. */
  public void reseed(long seed) {
    state = seed;
  }

  /** Returns the seed that reproduces the sequence from this point on. */
  public long state() {
    return state;
  }

  /**
   * The next 64 bits. Source: Steele, Lea, Flood, "Fast splittable pseudorandom number generators",
   * 2014.
   */
  public long next() {
    state += 0x9e3779b97f4a7c15L;
    return mix(state);
  }

  /** Returns a uniformly distributed number from 0 to {@code bound} − 1. */
  public long below(long bound) {
    if (bound <= 0) {
      throw new IllegalArgumentException("bound must be positive: " + bound);
    }
    long limit = Long.MAX_VALUE - Long.MAX_VALUE % bound;
    long bits = next() >>> 1;
    while (bits >= limit) {
      bits = next() >>> 1;
    }
    return bits % bound;
  }

  /** Mixes several numbers into a seed. */
  public static long seed(long one, long two, long three) {
    return mix(mix(mix(one) + two) + three);
  }

  private static long mix(long bits) {
    long z = (bits ^ (bits >>> 30)) * 0xbf58476d1ce4e5b9L;
    z = (z ^ (z >>> 27)) * 0x94d049bb133111ebL;
    return z ^ (z >>> 31);
  }
}
