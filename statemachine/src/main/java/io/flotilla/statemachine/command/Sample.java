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
 * Ranks drawn by dice: what HRANDFIELD, SRANDMEMBER, ZRANDMEMBER and SPOP choose their elements by.
 *
 * <p>A collection has a canonical order, so a rank means the same element on every replica.
 */
public final class Sample {
  /**
   * The most elements that a command with a negative count answers. Redis would write until the
   * client's output buffer is over its limit; here the reply is built whole, and within MULTI on
   * every replica.
   */
  public static final long MAX_REPEATED = 1 << 20;

  /** The steps for drawing one rank and finding its element. */
  public static final int DRAW_STEPS = 32;

  /** From one drawn rank in this many, a bit for each rank is cheaper than a set of drawn ones. */
  private static final long DENSE_SHARE = 1024;

  private Sample() {}

  /** The count at this place; a negative one asks for elements that may repeat. */
  public static long count(Arguments arguments, int place) {
    return arguments.integer(place, -Long.MAX_VALUE, Long.MAX_VALUE);
  }

  /** {@code count} ranks below {@code size}, each drawn from all; at most {@link #MAX_REPEATED}. */
  public static long[] repeated(long size, long count, Dice dice) {
    checkRepeated(count);
    long[] ranks = new long[(int) count];
    for (int i = 0; i < ranks.length; i++) {
      ranks[i] = dice.below(size);
    }
    return ranks;
  }

  /**
   * {@code count} different ranks below {@code size}, in ascending order; every choice is equally
   * likely. Source: Floyd's sampling, in Bentley's "Programming pearls: a sample of brilliance",
   * 1987.
   */
  public static long[] distinct(long size, long count, Dice dice) {
    if (size <= Integer.MAX_VALUE && size / DENSE_SHARE <= count) {
      BitSet drawn = new BitSet((int) size);
      for (int top = (int) (size - count); top < size; top++) {
        int rank = (int) dice.below(top + 1L);
        drawn.set(drawn.get(rank) ? top : rank);
      }
      return drawn.stream().asLongStream().toArray();
    }
    SortedSet<Long> drawn = new TreeSet<>();
    for (long top = size - count; top < size; top++) {
      long rank = dice.below(top + 1);
      drawn.add(drawn.contains(rank) ? top : rank);
    }
    return drawn.stream().mapToLong(Long::longValue).toArray();
  }

  /**
   * Draws the reply of SRANDMEMBER, HRANDFIELD or ZRANDMEMBER and reserves it. An element that is
   * drawn again and again is copied once.
   *
   * @param count below {@code size}; negative for elements that may repeat
   * @param width the replies that one element yields
   * @param elementAt the replies for the element of a rank
   * @return the replies; none if nobody reads the reply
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
        count < 0 ? repeated(size, draws, context.dice()) : distinct(size, draws, context.dice());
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
    return replies;
  }

  private static long bytes(List<? extends Reply> element) {
    long bytes = 0;
    for (Reply part : element) {
      bytes += part instanceof Reply.Bulk bulk ? bulk.bytes().length : 0;
    }
    return bytes;
  }

  private static void checkRepeated(long count) {
    if (count > MAX_REPEATED) {
      throw new CommandException(new Reply.Error("ERR value is out of range"));
    }
  }
}
