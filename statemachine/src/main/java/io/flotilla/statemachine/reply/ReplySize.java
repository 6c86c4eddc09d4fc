package io.flotilla.statemachine.reply;

import java.util.List;

/**
 * Estimates the heap size of a reply from its content alone, so that all replicas get the same
 * result.
 */
public final class ReplySize {
  /** Overhead of one element: the object, an array header and a list slot. */
  public static final int ELEMENT_BYTES = 40;

  private ReplySize() {}

  /** The size of a reply, as if it shared nothing with the keyspace. */
  public static long of(Reply reply) {
    return ELEMENT_BYTES
        + switch (reply) {
          case Reply.Bulk bulk -> bulk.length();
          case Reply.Simple simple -> simple.text().length();
          case Reply.Error error -> error.text().length();
          case Reply.Array array -> of(array.elements());
          case Reply.Map map -> of(map.keysAndValues());
          case Reply.Set set -> of(set.elements());
          case Reply.Pairs pairs -> of(pairs.firstsAndSeconds());
          case Reply.MapOfPairs map -> of(map.keysAndValues());
          case Reply.Push push -> of(push.elements());
          case Reply.ByProtocol forms -> of(forms.resp2()) + of(forms.resp3());
          case Reply.Verbatim verbatim -> verbatim.bytes().length;
          case Reply.BigNumber number -> number.digits().length();
          default -> 0;
        };
  }

  /** The number of elements in a reply at all depths, itself and implicit pairs included. */
  public static long elements(Reply reply) {
    return 1
        + switch (reply) {
          case Reply.Array array -> elements(array.elements());
          case Reply.Map map -> elements(map.keysAndValues());
          case Reply.Set set -> elements(set.elements());
          case Reply.Pairs pairs ->
              elements(pairs.firstsAndSeconds()) + pairs.firstsAndSeconds().size() / 2;
          case Reply.MapOfPairs map ->
              elements(map.keysAndValues()) + map.keysAndValues().size() / 2;
          case Reply.ByProtocol forms -> elements(forms.resp2()) + elements(forms.resp3());
          default -> 0;
        };
  }

  private static long elements(List<? extends Reply> replies) {
    return replies.stream().mapToLong(ReplySize::elements).sum();
  }

  private static long of(List<? extends Reply> elements) {
    long bytes = 0;
    for (Reply element : elements) {
      // Most elements are strings, and the recursive call is not inlined.
      bytes +=
          element instanceof Reply.Bulk bulk ? ELEMENT_BYTES + (long) bulk.length() : of(element);
    }
    return bytes;
  }
}
