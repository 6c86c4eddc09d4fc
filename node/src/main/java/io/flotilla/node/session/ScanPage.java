package io.flotilla.node.session;

import io.flotilla.statemachine.commands.keys.ScanCommand;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.List;

/**
 * The reply to one SCAN, which continues into further shards until it has COUNT keys. Applications
 * that scan once with a large COUNT would otherwise miss the keys of those shards.
 */
final class ScanPage {
  /** Limits the round trips if the shards' slots are interleaved. */
  private static final int MAX_RANGES = 256;

  /** A page of this size visits no further shard. */
  private static final long MAX_BYTES = 2 << 20;

  private final byte[][] argv;
  private final List<Reply> keys = new ArrayList<>(0);
  private byte[][] nextCall;
  private int ranges;
  private long bytes;

  ScanPage(byte[][] argv) {
    this.argv = argv;
    this.nextCall = argv;
  }

  /** The arguments for the next range of slots. */
  byte[][] nextCall() {
    return nextCall;
  }

  /** Takes the keys of a range that has ended, unless they complete the page. */
  boolean continuesAfter(Reply reply) {
    long count = ScanCommand.countOf(argv);
    long missing = count - keys.size() - keysOf(reply).size();
    bytes += ReplySize.of(reply);
    if (ScanStep.endsRange(reply)
        || missing <= 0
        || bytes > MAX_BYTES
        || ranges + 1 >= Math.min(count, MAX_RANGES)) {
      return false;
    }
    ranges++;
    keys.addAll(keysOf(reply));
    nextCall = ScanCommand.withCount(argv, missing);
    nextCall[1] = ((Reply.Bulk) ((Reply.Array) reply).elements().getFirst()).bytes();
    return true;
  }

  /** The whole reply. After an error, the client's next call repeats the range that has failed. */
  Reply endedBy(Reply last) {
    if (ranges == 0) {
      return last;
    }
    if (!(last instanceof Reply.Array array)) {
      return Reply.array(Reply.bulk(nextCall[1]), Reply.array(keys));
    }
    keys.addAll(keysOf(last));
    return Reply.array(array.elements().getFirst(), Reply.array(keys));
  }

  private static List<? extends Reply> keysOf(Reply reply) {
    return ((Reply.Array) ((Reply.Array) reply).elements().get(1)).elements();
  }
}
