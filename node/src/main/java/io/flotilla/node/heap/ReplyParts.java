package io.flotilla.node.heap;

import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Accessors for a reply's parts and the heap that they occupy. */
public final class ReplyParts {
  /** Headers of 12 bytes, as before JDK 25, and the alignment of the array. */
  private static final int STRING_EXTRA_BYTES = 12;

  /** The list, and the unused slots of its initial capacity. */
  private static final int AGGREGATE_EXTRA_BYTES = 60;

  private ReplyParts() {}

  /**
   * The elements of an aggregate, or the two forms of a reply that has them; empty for any other
   * reply.
   */
  public static List<? extends Reply> elements(Reply reply) {
    return switch (reply) {
      case Reply.Bulk bulk -> List.of();
      case Reply.Simple simple -> List.of();
      case Reply.Int number -> List.of();
      case Reply.Array array -> array.elements();
      case Reply.Map map -> map.keysAndValues();
      case Reply.Set set -> set.elements();
      case Reply.Pairs pairs -> pairs.firstsAndSeconds();
      case Reply.MapOfPairs map -> map.keysAndValues();
      case Reply.Push push -> push.elements();
      case Reply.ByProtocol forms -> List.of(forms.resp2(), forms.resp3());
      default -> List.of();
    };
  }

  /** The array or the pages of a bulk or verbatim string; null for any other reply. */
  public static @Nullable Object string(Reply reply) {
    if (reply instanceof Reply.Bulk bulk) {
      return bulk.pages() == null ? bulk.bytes() : bulk.pages();
    }
    return reply instanceof Reply.Verbatim verbatim ? verbatim.bytes() : null;
  }

  /** The length of a bulk or verbatim string; −1 for any other reply. */
  public static int stringLength(Reply reply) {
    if (reply instanceof Reply.Bulk bulk) {
      return bulk.length();
    }
    return reply instanceof Reply.Verbatim verbatim ? verbatim.bytes().length : -1;
  }

  /** Visits the bulk and verbatim strings of a reply at all depths. */
  public static void forEachString(Reply reply, Consumer<Reply> visitor) {
    if (stringLength(reply) >= 0) {
      visitor.accept(reply);
    } else {
      elements(reply).forEach(each -> forEachString(each, visitor));
    }
  }

  /** The heap that a reply occupies, given its size by content. Pages have no padding. */
  public static long heapBytes(Reply reply, long contentBytes) {
    return contentBytes + bytesBeyondContent(reply);
  }

  private static long bytesBeyondContent(Reply reply) {
    long bytes = extraBytes(reply);
    if (string(reply) instanceof byte[] array) {
      return bytes + HeapSize.paddingOf(array.length);
    }
    for (Reply element : elements(reply)) {
      bytes += bytesBeyondContent(element);
    }
    return bytes;
  }

  /** The overhead of one element's objects beyond {@link ReplySize#ELEMENT_BYTES}. */
  public static int extraBytes(Reply reply) {
    if (stringLength(reply) >= 0) {
      return STRING_EXTRA_BYTES;
    }
    return elements(reply).isEmpty() ? 0 : AGGREGATE_EXTRA_BYTES;
  }
}
