package io.flotilla.node.sentinel;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;

/**
 * Builds replies in the shapes of Redis Sentinel. Some clients require every field, so those that
 * have no counterpart here are given with constant values.
 */
final class SentinelReplies {
  private SentinelReplies() {}

  /** Describes the master, as SENTINEL MASTER does. */
  static Reply master(SentinelView view, String name, Node master) {
    int others = view.otherSentinels().size();
    return instance(view, name, master, Objects.requireNonNull(master.plain()), "master")
        .add("info-refresh", view.silentMillis(master.id()))
        .add("role-reported", "master")
        .add("role-reported-time", 0)
        .add("config-epoch", view.cluster().namedMasterEpoch())
        .add("num-slaves", 0)
        .add("num-other-sentinels", others)
        .add("quorum", (others + 1) / 2 + 1)
        .add("failover-timeout", SentinelView.OVERDUE_AFTER_MILLIS)
        .add("parallel-syncs", 1)
        .reply();
  }

  /** Describes another Sentinel, as SENTINEL SENTINELS does. */
  static Reply sentinel(SentinelView view, Node node) {
    return instance(
            view, node.id().hex(), node, Objects.requireNonNull(node.sentinel()), "sentinel")
        .add("last-hello-message", view.silentMillis(node.id()))
        .add("voted-leader", "?")
        .add("voted-leader-epoch", 0)
        .reply();
  }

  private static Fields instance(
      SentinelView view, String name, Node node, Endpoint address, String role) {
    long silentMillis = view.silentMillis(node.id());
    Fields fields =
        new Fields()
            .add("name", name)
            .add("ip", address.host())
            .add("port", address.port())
            .add("runid", node.id().hex())
            .add("flags", view.isDown(node) ? "s_down," + role : role)
            .add("link-pending-commands", 0)
            .add("link-refcount", 1)
            .add("last-ping-sent", 0)
            .add("last-ok-ping-reply", silentMillis)
            .add("last-ping-reply", silentMillis);
    if (view.isDown(node)) {
      fields.add("s-down-time", silentMillis - SentinelView.DOWN_AFTER_MILLIS);
    }
    return fields.add("down-after-milliseconds", SentinelView.DOWN_AFTER_MILLIS);
  }

  /** A map whose values are all strings, including the numbers. */
  private static final class Fields {
    private final List<Reply> keysAndValues = new ArrayList<>();

    Fields add(String name, Object value) {
      keysAndValues.add(Reply.bulk(name));
      keysAndValues.add(Reply.bulk(value.toString()));
      return this;
    }

    Reply reply() {
      return new Reply.Map(keysAndValues);
    }
  }

  /** Returns the reply to HELP, given each subcommand's syntax followed by its description. */
  static Reply help(String command, String... entries) {
    List<Reply> lines = new ArrayList<>();
    lines.add(
        new Reply.Simple(command + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"));
    for (int i = 0; i < entries.length; i++) {
      lines.add(new Reply.Simple((i % 2 == 0 ? "" : "    ") + entries[i]));
    }
    return Reply.array(lines);
  }

  static Reply wrongArity(String command) {
    return Reply.error("ERR wrong number of arguments for '" + command + "' command");
  }

  /** Returns a command's or subcommand's name as error messages spell it. */
  static String lowerCase(byte[] word) {
    return Ascii.text(word).toLowerCase(Locale.ROOT);
  }
}
