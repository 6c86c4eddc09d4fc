package io.flotilla.statemachine.command;

import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Draws random ranks, by which HRANDFIELD, SRANDMEMBER, ZRANDMEMBER and SPOP choose their elements.
 *
 * <p>A collection has a canonical order, so a rank identifies the same element on every replica.
 */
public final class RandomSample {
  /**
   * Maximum number of elements returned for a negative count. Redis would write until the client's
   * output buffer exceeds its limit; here the whole reply is built in memory, and within MULTI on
   * every replica.
   */
  public static final long MAX_REPEATED = 1 << 20;

  /** The steps for drawing one rank and finding its element. */
  public static final int DRAW_STEPS = 32;

  /**
   * If at least one in this many ranks is drawn, a bitmap is cheaper than a set of the drawn ranks.
   */
  private static final long DENSE_SHARE = 1024;

  private RandomSample() {}

  /** Parses the count at this index. A negative count allows repeated elements. */
  public static long count(Arguments arguments, int index) {
    return arguments.integer(index, -Long.MAX_VALUE, Long.MAX_VALUE);
  }

  /**
   * Draws {@code count} ranks below {@code size} with replacement; at most {@link #MAX_REPEATED}.
   */
  public static long[] repeated(long size, long count, DeterministicRandom random) {
    checkRepeated(count);
    long[] ranks = new long[(int) count];
    for (int i = 0; i < ranks.length; i++) {
      ranks[i] = random.below(size);
    }
    return ranks;
  }

  /**
   * {@code count} different ranks below {@code size}, in ascending order; every choice is equally
   * likely. Source: Floyd's sampling, in Bentley's "Programming pearls: a sample of brilliance",
   * 1987.
   */
  public static long[] distinct(long size, long count, DeterministicRandom random) {
    if (size <= Integer.MAX_VALUE && size / DENSE_SHARE <= count) {
      BitSet drawn = new BitSet((int) size);
      for (int top = (int) (size - count); top < size; top++) {
        int rank = (int) random.below(top + 1L);
        drawn.set(drawn.get(rank) ? top : rank);
      }
      return drawn.stream().asLongStream().toArray();
    }
    SortedSet<Long> drawn = new TreeSet<>();
    for (long top = size - count; top < size; top++) {
      long rank = random.below(top + 1);
      drawn.add(drawn.contains(rank) ? top : rank);
    }
    return drawn.stream().mapToLong(Long::longValue).toArray();
  }

  /**
   * Draws the reply of SRANDMEMBER, HRANDFIELD or ZRANDMEMBER and reserves it. An element that is
   * drawn repeatedly is copied only once.
   *
   * @param count below {@code size}; negative to allow repeated elements
   * @param width the number of replies per element
   * @param elementAt returns the replies for the element at a rank
   * @return the replies; empty if no client reads the reply
   */
  public static List<Reply> draw(
      ReadContext context,
      long size,
      long count,
      int width,
      LongFunction<List<? extends Reply>> elementAt) {
    checkRepeated(-count);
    Meter meter = context.meter();
    long draws = Math.abs(count);
    meter.reply(draws * width, 0);
    meter.work(Math.min(draws, size) * DRAW_STEPS);
    long[] ranks =
        count < 0
            ? repeated(size, draws, context.random())
            : distinct(size, draws, context.random());
    boolean caching = draws > size;
    List<@Nullable List<? extends Reply>> cache =
        new ArrayList<>(Collections.nCopies(caching ? (int) size : 0, null));
    List<Reply> replies = new ArrayList<>();
    for (long rank : ranks) {
      List<? extends Reply> element = caching ? cache.get((int) rank) : null;
      if (element != null) {
        meter.sharedReply(bytes(element));
      } else {
        element = elementAt.apply(rank);
        meter.reply(0, bytes(element));
        if (caching) {
          cache.set((int) rank, element);
        }
      }
      if (meter.isReplyNeeded()) {
        replies.addAll(element);
      }
    }
    meter.reply(0, 0); // checks the shared bytes
    return replies;
  }

  private static long bytes(List<? extends Reply> element) {
    long bytes = 0;
    for (Reply part : element) {
      bytes += part instanceof Reply.Bulk bulk ? bulk.length() : 0;
    }
    return bytes;
  }

  private static void checkRepeated(long count) {
    if (count > MAX_REPEATED) {
      throw CommandException.ofLimit(new Reply.Error("ERR value is out of range"));
    }
  }
}
