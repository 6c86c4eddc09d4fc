package io.flotilla.node.session;

import io.flotilla.statemachine.command.ReplyMerge;
import io.flotilla.statemachine.commands.scripts.ScriptingCommands;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Merges the shards' replies to a keyless command into one.
 *
 * <p>A Redis node is one keyspace, whereas a Flotilla node may lead several shards or none. To a
 * client, the node's shards together look like the single keyspace that it expects.
 */
final class ShardReplies {
  private static final Reply READ_ONLY =
      Reply.error("READONLY You can't write against a read only replica.");

  private ShardReplies() {}

  /** Merges the replies, of which there are none if this node leads no shard. */
  static Reply merge(ReplyMerge merge, List<Reply> replies, byte[][] argv) {
    return switch (merge) {
      case NONE -> replies.isEmpty() ? ErrorReplies.CLUSTER_DOWN : replies.getFirst();
      case SUM -> sum(replies);
      case ALL_SUCCEEDED -> allSucceeded(replies);
      case CONCATENATION -> concatenation(replies);
      case RANDOM -> random(replies);
      case CURSOR -> throw new IllegalArgumentException("SCAN queries one shard at a time");
      case MIN, MAX ->
          replies.isEmpty()
              ? Reply.array(Collections.nCopies(argv.length - 2, Reply.ZERO))
              : extremes(replies, merge == ReplyMerge.MIN);
      case SCRIPT -> script(replies);
    };
  }

  private static Reply sum(List<Reply> replies) {
    long sum = 0;
    for (Reply reply : replies) {
      if (!(reply instanceof Reply.Int number)) {
        return reply;
      }
      sum += number.value();
    }
    return Reply.integer(sum);
  }

  /**
   * Returns an error that promises no effect only if all shards reject the command. Clients retry
   * after such an error, which would delete writes acknowledged in between.
   */
  private static Reply allSucceeded(List<Reply> replies) {
    List<Reply.Error> errors = new ArrayList<>();
    for (Reply reply : replies) {
      if (reply instanceof Reply.Error error) {
        if (ErrorReplies.isOutcomeUnknown(error)) {
          return error;
        }
        errors.add(error);
      }
    }
    if (!errors.isEmpty() && errors.size() < replies.size()) {
      return Reply.error(
          "TIMEOUT partially applied: only some of this node's shards ran the command: "
              + errors.getFirst().text());
    }
    return replies.isEmpty() ? READ_ONLY : replies.get(0);
  }

  private static Reply concatenation(List<Reply> replies) {
    List<Reply> all = new ArrayList<>();
    for (Reply reply : replies) {
      switch (reply) {
        case Reply.Array array -> all.addAll(array.elements());
        case Reply.Set set -> all.addAll(set.elements());
        default -> {
          return reply;
        }
      }
    }
    return Reply.array(all);
  }

  private static Reply random(
      List<Reply> replies) { // each shard's choice, followed by its key count
    long all = 0;
    for (int i = 0; i < replies.size(); i += 2) {
      all += weight(replies, i);
    }
    long drawn = all == 0 ? 0 : ThreadLocalRandom.current().nextLong(all);
    for (int i = 0; i < replies.size(); i += 2) {
      drawn -= weight(replies, i);
      if (drawn < 0) {
        return replies.get(i);
      }
    }
    return replies.stream().filter(Reply.Error.class::isInstance).findFirst().orElse(Reply.NIL);
  }

  private static long weight(List<Reply> replies, int at) {
    boolean some = replies.get(at) instanceof Reply.Bulk;
    return some && replies.get(at + 1) instanceof Reply.Int keys ? Math.max(1, keys.value()) : 0;
  }

  private static Reply extremes(List<Reply> replies, boolean smallest) {
    List<Reply> merged = new ArrayList<>();
    for (Reply reply : replies) {
      if (!(reply instanceof Reply.Array array)) {
        return reply;
      }
      for (int i = 0; i < array.elements().size(); i++) {
        Reply each = array.elements().get(i);
        if (i == merged.size()) {
          merged.add(each);
        } else if (each instanceof Reply.Int number
            && merged.get(i) instanceof Reply.Int other
            && (number.value() < other.value()) == smallest) {
          merged.set(i, each);
        }
      }
    }
    return Reply.array(merged);
  }

  private static Reply script(List<Reply> replies) {
    Reply error = ScriptingCommands.NO_SCRIPT;
    for (Reply reply : replies) {
      if (!(reply instanceof Reply.Error)) {
        return reply;
      }
      error = reply.equals(ScriptingCommands.NO_SCRIPT) ? error : reply;
    }
    return error;
  }
}
