package io.flotilla.search.common;

import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** Reads the replies in which shards return their partial results. */
public final class Parts {
  private Parts() {}

  /** The elements of an array. */
  public static List<? extends Reply> list(Reply array) {
    return ((Reply.Array) array).elements();
  }

  /** One element of an array. */
  public static Reply at(Reply array, int index) {
    return list(array).get(index);
  }

  /** The sum of the integers at this index of each array. */
  public static long sum(List<Reply> arrays, int index) {
    return arrays.stream().mapToLong(array -> ((Reply.Int) at(array, index)).value()).sum();
  }
}
