package io.flotilla.node.commands;

import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Error replies for Redis commands that Flotilla does not support.
 *
 * <p>These commands are not in the command table, so COMMAND does not advertise them. For commands
 * that do not apply to Raft, the error names the Flotilla alternative.
 */
public final class UnsupportedCommands implements SessionContext.Unsupported {
  private static final Map<String, String> ALTERNATIVES = new HashMap<>();

  /** Commands that Redis rejects in a transaction before any other check. */
  private static final Set<String> FORBIDDEN_IN_TRANSACTION = Set.of("save", "sync", "psync");

  static {
    register(
        "the metadata group places replicas; see 'flotilla shards' and 'flotilla rebalance'",
        "cluster|replicate");
    register("leaders are elected; see 'flotilla transfer-leader'", "failover", "cluster|failover");
    register(
        "a node joins with 'flotilla node add', and leaves with 'flotilla node remove'",
        "cluster|meet",
        "cluster|forget",
        "cluster|reset");
    register(
        "the metadata group assigns slots; see 'flotilla slots move'",
        "cluster|addslots",
        "cluster|addslotsrange",
        "cluster|delslots",
        "cluster|delslotsrange",
        "cluster|flushslots");
    register(
        "slots move through the shards' logs; see CLUSTER MIGRATESLOTS and 'flotilla slots move'",
        "cluster|migration",
        "cluster|syncslots");
    register("a shard deletes the keys of a slot when the slot moves away", "trimslots");
    register(
        "delete the keys that CLUSTER GETKEYSINSLOT returns, or use FLUSHALL", "cluster|flushslot");
    register("to load the keys of another server, see 'flotilla import'", "client|import-source");
    register(
        "set an LFU maxmemory-policy and run 'redis-cli --hotkeys'",
        "hotkeys",
        "hotkeys|get",
        "hotkeys|help",
        "hotkeys|reset",
        "hotkeys|start",
        "hotkeys|stop");
    register("the metadata group manages epochs", "cluster|bumpepoch", "cluster|set-config-epoch");
    register(
        "Raft detects failures, not gossip; see 'flotilla status'",
        "cluster|count-failure-reports");
    register("SLOWLOG shows slow queries", "ft.explain", "ft.explaincli", "ft.profile");
    register("pass DIALECT and TIMEOUT with each query", "ft.config");
    register(
        "use a prefix query instead of suggestions",
        "ft.sugadd",
        "ft.sugdel",
        "ft.sugget",
        "ft.suglen");
    register(
        "use a fuzzy query instead of spelling correction",
        "ft.spellcheck",
        "ft.dictadd",
        "ft.dictdel",
        "ft.dictdump");
    register("list the synonyms in the query", "ft.synupdate", "ft.syndump");
    register("there are no loadable modules", "module|load", "module|loadex", "module|unload");
    // Only while the command table hides them.
    register(
        "it needs feature level 4; run 'flotilla upgrade finalize', or 'flotilla backup FILE' for an RDB file",
        "save",
        "bgsave",
        "sync",
        "replconf");
    register(
        "it needs feature level 4; run 'flotilla upgrade finalize'",
        "bgrewriteaof",
        "replicaof",
        "slaveof",
        "cluster|saveconfig");
    register("it needs feature level 6; run 'flotilla upgrade finalize'", "ft.alter", "psync");
    // Only at the cluster port: see PortGate.
    register("a cluster has one database", "swapdb");
  }

  private static void register(String alternative, String... names) {
    for (String name : names) {
      ALTERNATIVES.put(name, alternative);
    }
  }

  @Override
  public @Nullable Reply of(byte[][] argv, boolean inTransaction) {
    String name = Ascii.text(argv[0]).toLowerCase(Locale.ROOT);
    if (inTransaction && FORBIDDEN_IN_TRANSACTION.contains(name)) {
      return Reply.error("ERR Command not allowed inside a transaction");
    }
    String full =
        argv.length > 1 ? name + "|" + Ascii.text(argv[1]).toLowerCase(Locale.ROOT) : name;
    return errorOf(has(full) ? full : name);
  }

  /** Returns the error for a command; null if it is not listed here. */
  static @Nullable Reply errorOf(String fullName) {
    String alternative = ALTERNATIVES.get(fullName);
    return alternative == null
        ? null
        : Reply.error(
            "ERR "
                + fullName.toUpperCase(Locale.ROOT).replace('|', ' ')
                + " is not supported on Flotilla: "
                + alternative);
  }

  static boolean has(String fullName) {
    return ALTERNATIVES.containsKey(fullName);
  }
}
