package io.flotilla.node.resp;

import io.flotilla.node.heap.ReplyParts;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.List;

/** A position in a large reply that is encoded one chunk at a time. Single-threaded. */
final class ReplyCursor {
  private final Protocol protocol;

  /** The remaining elements of each open aggregate, the innermost last. */
  private final ArrayDeque<Iterator<? extends Reply>> open = new ArrayDeque<>(4);

  /** The string being written; complete up to {@link #offset}. */
  private Reply string = Reply.EMPTY_BULK;

  private int stringLength;
  private int offset;

  ReplyCursor(Reply reply, Protocol protocol) {
    this.protocol = protocol;
    open.add(List.of(reply).iterator());
  }

  /**
   * Encodes about this many more bytes.
   *
   * @return whether the reply is complete
   */
  boolean advance(ReplyEncoder encoder, long bytes) {
    long end = encoder.position() + bytes;
    while (!open.isEmpty()) {
      long remaining = end - encoder.position();
      if (offset == stringLength && !open.getLast().hasNext()) {
        open.removeLast();
      } else if (remaining <= 0) {
        return false;
      } else if (offset < stringLength) {
        continueString(encoder, (int) Math.min(remaining, stringLength - offset));
      } else {
        begin(encoder, open.getLast().next(), remaining);
      }
    }
    return true;
  }

  private void begin(ReplyEncoder encoder, Reply reply, long remaining) {
    int length = ReplyParts.stringLength(reply);
    if (length > remaining) {
      encoder.beginString(reply, length, protocol);
      string = reply;
      stringLength = length;
      offset = 0;
      return;
    }
    List<? extends Reply> elements = encoder.begin(reply, protocol);
    if (!elements.isEmpty()) {
      open.add(elements.iterator());
    }
  }

  private void continueString(ReplyEncoder encoder, int length) {
    encoder.raw(string, offset, length);
    offset += length;
    if (offset == stringLength) {
      encoder.endString();
    }
  }
}
