package io.flotilla.node.forwarding;

import io.flotilla.node.forwarding.IncomingMessage.LongString;
import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.heap.ReplyParts;
import io.flotilla.statemachine.apply.ReplyRecorder;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.Consumer;

/**
 * The size of a message.
 *
 * @param bytes by content, as the limits on one request or reply count it
 * @param heapBytes the heap that it occupies
 * @param decodingBytes the most that its pieces and its decoded copy occupy together
 */
record Footprint(long bytes, long heapBytes, long decodingBytes) {
  /** The objects of a run at its leader, and those of each of its calls. */
  private static final int RUN_BYTES = 512;

  private static final int CALL_BYTES = 320;

  static Footprint of(Message message) {
    long bytes = MessageCodec.estimateBytes(message);
    Strings strings = new Strings();
    long objectBytes = 0;
    if (message instanceof Message.Execute run) {
      objectBytes = RUN_BYTES + (long) CALL_BYTES * run.calls().size();
      for (int i = 0; i < run.calls().size() && bytes >= HeapSize.MIN_PADDED_BYTES; i++) {
        for (byte[][] argv : ReplyRecorder.commandsOf(run.calls().get(i).item())) {
          for (byte[] argument : argv) {
            strings.add(argument.length);
          }
        }
      }
    } else if (bytes >= HeapSize.MIN_PADDED_BYTES && message instanceof Message.Result result) {
      // The origin receives each string into one array, even if it is in pages here.
      Consumer<Reply> add = string -> strings.add(ReplyParts.stringLength(string));
      result.outcomes().forEach(each -> ReplyParts.forEachString(each.reply(), add));
    }
    long heapBytes = bytes + objectBytes + strings.paddingBytes;
    // Decoding frees the pieces and copies no long string, so one other is on the heap twice.
    return new Footprint(
        bytes, heapBytes, heapBytes + (isLarge(bytes) ? strings.maxCopiedLength : 0));
  }

  /** Assumes the worst, given only the size by content. */
  static Footprint atMost(long bytes) {
    return new Footprint(bytes, 2 * bytes, 2 * bytes);
  }

  /** Whether the message travels in pieces. */
  boolean isLarge() {
    return isLarge(bytes);
  }

  private static boolean isLarge(long bytes) {
    return bytes > FrameLink.MAX_SMALL_BYTES;
  }

  private static final class Strings {
    long paddingBytes;
    long maxCopiedLength;

    void add(int length) {
      paddingBytes += HeapSize.paddingOf(length);
      if (length < LongString.MIN_BYTES) {
        maxCopiedLength = Math.max(maxCopiedLength, length);
      }
    }
  }
}
