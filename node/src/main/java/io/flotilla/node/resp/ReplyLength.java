package io.flotilla.node.resp;

import io.flotilla.node.heap.ReplyParts;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** The approximate length of a reply on the wire, in either protocol. */
final class ReplyLength {
  /** A type byte, a short length and two line ends. */
  private static final int FRAMING_BYTES = 8;

  private ReplyLength() {}

  /** The length of a reply without its elements. */
  static long ownLength(Reply reply) {
    return FRAMING_BYTES
        + switch (reply) {
          case Reply.Bulk bulk -> (long) bulk.length();
          case Reply.Simple simple -> simple.text().length();
          case Reply.Error error -> error.text().length();
          case Reply.Verbatim verbatim -> verbatim.bytes().length;
          case Reply.BigNumber number -> number.digits().length();
          default -> 0;
        };
  }

  /** Whether a reply is longer than this. Visits no more elements than necessary. */
  static boolean isLongerThan(Reply reply, int bytes) {
    return subtract(bytes, reply) < 0;
  }

  private static long subtract(long bytes, Reply reply) {
    long left = bytes - ownLength(reply);
    List<? extends Reply> elements = ReplyParts.elements(reply);
    for (int i = 0, n = elements.size(); i < n && left >= 0; i++) {
      Reply element = elements.get(i);
      if (element instanceof Reply.Bulk bulk) {
        left -= FRAMING_BYTES + (long) bulk.length();
      } else if (element instanceof Reply.Double) {
        left -= FRAMING_BYTES;
      } else {
        left = subtract(left, element);
      }
    }
    return left;
  }
}
