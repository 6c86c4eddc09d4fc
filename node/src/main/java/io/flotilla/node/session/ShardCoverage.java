package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.statemachine.commands.scripts.ScriptingCommands;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Selects the shards that a keyless command runs on, and merges their replies into one.
 *
 * <p>A Redis node is one keyspace, whereas a Flotilla node may lead several shards or none. To a
 * client, the node's shards together look like the single keyspace that it expects.
 */
enum ShardCoverage {
  /** All shards; sums their integers. */
  SUM {
    @Override
    Reply fold(List<Reply> replies) {
      long sum = 0;
      for (Reply reply : replies) {
        if (!(reply instanceof Reply.Int number)) {
          return reply;
        }
        sum += number.value();
      }
      return Reply.integer(sum);
    }
  },
  /**
   * All shards; OK if all succeed, and an error that promises no effect only if all reject the
   * command. Clients retry after such an error, which would delete writes acknowledged in between.
   */
  ALL {
    @Override
    Reply fold(List<Reply> replies) {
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
  },
  /** All shards; concatenates their arrays. */
  CONCATENATION {
    @Override
    Reply fold(List<Reply> replies) {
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
  },
  /** All shards; picks one shard's reply at random, weighted by key count. */
  CHOICE {
    @Override
    Reply fold(List<Reply> replies) { // each shard's choice, followed by its key count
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

    private long weight(List<Reply> replies, int at) {
      boolean some = replies.get(at) instanceof Reply.Bulk;
      return some && replies.get(at + 1) instanceof Reply.Int keys ? keys.value() : 0;
    }
  },
  /** One shard at a time, in slot order; see {@link ScanStep}. */
  WALK {
    @Override
    Reply fold(List<Reply> replies) {
      return replies.isEmpty() ? ScanStep.EMPTY_REPLY : replies.get(0);
    }
  },
  /** All shards; takes the element-wise minimum of their arrays. */
  MIN {
    @Override
    Reply fold(List<Reply> replies) {
      List<Reply> min = new ArrayList<>();
      for (Reply reply : replies) {
        if (!(reply instanceof Reply.Array array)) {
          return reply;
        }
        for (int i = 0; i < array.elements().size(); i++) {
          Reply each = array.elements().get(i);
          if (i == min.size()) {
            min.add(each);
          } else if (each instanceof Reply.Int number
              && min.get(i) instanceof Reply.Int other
              && number.value() < other.value()) {
            min.set(i, each);
          }
        }
      }
      return Reply.array(min);
    }

    @Override
    Reply replyWithoutShards(byte[][] argv) {
      return Reply.array(Collections.nCopies(argv.length - 2, Reply.ZERO));
    }
  },

  /** All shards; takes the script from any that caches it. */
  SCRIPT {
    @Override
    Reply fold(List<Reply> replies) {
      Reply error = ScriptingCommands.NO_SCRIPT;
      for (Reply reply : replies) {
        if (!(reply instanceof Reply.Error)) {
          return reply;
        }
        error = reply.equals(ScriptingCommands.NO_SCRIPT) ? error : reply;
      }
      return error;
    }
  },

  /** Any one shard, because the reply is the same on all. */
  ANY {
    @Override
    Reply fold(List<Reply> replies) {
      return replies.isEmpty() ? ErrorReplies.CLUSTER_DOWN : replies.get(0);
    }
  };

  private static final Reply READ_ONLY =
      Reply.error("READONLY You can't write against a read only replica.");

  static ShardCoverage of(String fullName) {
    return switch (fullName) {
      case "dbsize" -> SUM;
      case "flushall", "flushdb" -> ALL;
      case "script|exists" -> MIN;
      case "script|show" -> SCRIPT;
      case "keys" -> CONCATENATION;
      case "randomkey" -> CHOICE;
      case "scan" -> WALK;
      default -> ANY;
    };
  }

  /** Merges the shards' replies, of which there are none if no shard was queried. */
  abstract Reply fold(List<Reply> replies);

  /** The reply if this node leads no shard. */
  Reply replyWithoutShards(byte[][] argv) {
    return fold(List.of());
  }

  /** Whether the command only reads keys, so that a replica can serve it. */
  boolean readsKeys() {
    return this == SUM || this == CONCATENATION || this == CHOICE || this == WALK;
  }

  /** The shards to query, out of those that the client sees. */
  List<Shard> select(List<Shard> shards) {
    return this == ANY && !shards.isEmpty() ? shards.subList(0, 1) : shards;
  }
}
