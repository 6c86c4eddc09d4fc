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
        .add("num-slaves", view.replicas().size())
        .add("num-other-sentinels", others)
        .add("quorum", (others + 1) / 2 + 1)
        .add("failover-timeout", SentinelView.OVERDUE_AFTER_MILLIS)
        .add("parallel-syncs", 1)
        .reply();
  }

  /** Describes a node other than the master, as SENTINEL REPLICAS does. */
  static Reply replica(SentinelView view, Node node, Node master, long offset) {
    Endpoint address = replicaAddress(node);
    Endpoint source = Objects.requireNonNull(master.plain());
    boolean unavailable = view.unavailable().contains(node.id());
    return instance(
            view, address.toString(), node, address, unavailable ? "slave,disconnected" : "slave")
        .add("info-refresh", view.silentMillis(node.id()))
        .add("role-reported", "slave")
        .add("role-reported-time", 0)
        .add("master-link-down-time", unavailable ? view.silentMillis(node.id()) : 0)
        .add("master-link-status", unavailable ? "err" : "ok")
        .add("master-host", source.host())
        .add("master-port", source.port())
        .add("slave-priority", 100)
        .add("slave-repl-offset", offset)
        .add("replica-announced", 1)
        .reply();
  }

  static Endpoint replicaAddress(Node node) {
    return Objects.requireNonNull(node.replica() == null ? node.plain() : node.replica());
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
    boolean down = view.isDown(node) || role.endsWith("disconnected");
    Fields fields =
        new Fields()
            .add("name", name)
            .add("ip", address.host())
            .add("port", address.port())
            .add("runid", node.id().hex())
            .add("flags", down ? "s_down," + role : role)
            .add("link-pending-commands", 0)
            .add("link-refcount", 1)
            .add("last-ping-sent", 0)
            .add("last-ok-ping-reply", silentMillis)
            .add("last-ping-reply", silentMillis);
    if (down) {
      fields.add("s-down-time", Math.max(0, silentMillis - SentinelView.DOWN_AFTER_MILLIS));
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

  /** Returns a command's or subcommand's name as error messages spell it. */
  static String lowerCase(byte[] word) {
    return Ascii.text(word).toLowerCase(Locale.ROOT);
  }
}
