package io.flotilla.node.commands;

import io.flotilla.node.session.Front;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What is said of Redis commands that Flotilla does not have: that, and what to do instead.
 *
 * <p>They are not in the table, so COMMAND does not promise them. What makes no sense on Raft names
 * the Flotilla way.
 */
public final class Unsupported implements Front.Unsupported {
  private static final Map<String, String> INSTEAD = new HashMap<>();

  /** What Redis refuses there before it looks at anything else. */
  private static final Set<String> NEVER_IN_A_TRANSACTION = Set.of("save", "sync", "psync");

  static {
    instead(
        "the metadata group places replicas; see 'flotilla shards' and 'flotilla rebalance'",
        "replicaof",
        "slaveof",
        "cluster|replicate");
    instead(
        "replicas follow the shard's Raft log; there is no replication stream",
        "sync",
        "psync",
        "replconf");
    instead("leaders are elected; see 'flotilla transfer-leader'", "failover", "cluster|failover");
    instead(
        "a node joins with 'flotilla node add', and leaves with 'flotilla node remove'",
        "cluster|meet",
        "cluster|forget",
        "cluster|reset");
    instead(
        "the metadata group assigns slots; see 'flotilla slots move'",
        "cluster|addslots",
        "cluster|addslotsrange",
        "cluster|delslots",
        "cluster|delslotsrange",
        "cluster|flushslots");
    instead("epochs are the metadata group's", "cluster|bumpepoch", "cluster|set-config-epoch");
    instead(
        "the metadata group keeps the cluster's state; there is nothing to save",
        "cluster|saveconfig");
    instead(
        "failures are noticed by Raft, not by gossip; see 'flotilla status'",
        "cluster|count-failure-reports");
    instead("there are no modules", "module|load", "module|loadex", "module|unload");
    instead(
        "every acknowledged write is on disk already; see 'flotilla snapshot'",
        "save",
        "bgsave",
        "bgrewriteaof");
    instead("a cluster has one database", "swapdb");
  }

  private static void instead(String way, String... names) {
    for (String name : names) {
      INSTEAD.put(name, way);
    }
  }

  @Override
  public @Nullable Reply of(byte[][] argv, boolean inTransaction) {
    String name = Ascii.text(argv[0]).toLowerCase(Locale.ROOT);
    if (inTransaction && NEVER_IN_A_TRANSACTION.contains(name)) {
      return Reply.error("ERR Command not allowed inside a transaction");
    }
    String full =
        argv.length > 1 ? name + "|" + Ascii.text(argv[1]).toLowerCase(Locale.ROOT) : name;
    String way = INSTEAD.containsKey(full) ? INSTEAD.get(full) : INSTEAD.get(name);
    if (way != null) {
      String shown = INSTEAD.containsKey(full) ? full : name;
      return Reply.error(
          "ERR "
              + shown.toUpperCase(Locale.ROOT).replace('|', ' ')
              + " makes no sense on Flotilla: "
              + way);
    }
    return null;
  }

  static boolean has(String fullName) {
    return INSTEAD.containsKey(fullName);
  }
}
