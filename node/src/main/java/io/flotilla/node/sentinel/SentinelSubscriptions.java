package io.flotilla.node.sentinel;

import io.flotilla.node.session.ClientNames;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.stream.Stream;

/** The channels and patterns of one Sentinel client. Any thread may read them. */
final class SentinelSubscriptions {
  /** Enough for all of Redis Sentinel's channels, although few of them carry messages here. */
  static final int MAX_BYTES = 8 << 10;

  /** The approximate memory of a subscription, beyond its name. */
  private static final int OVERHEAD_BYTES = 96;

  /** Part of a connection's fixed memory, so that a client always learns of a failover. */
  private static final int UNCOUNTED_BYTES = 1024;

  private static final Reply TOO_MANY =
      Reply.error("ERR too many subscriptions for one Sentinel client; none of these was added");

  private final ClientNames reserved;
  private final Set<String> channels = new CopyOnWriteArraySet<>();
  private final Set<String> patterns = new CopyOnWriteArraySet<>();

  SentinelSubscriptions(ClientNames reserved) {
    this.reserved = reserved;
  }

  boolean isEmpty() {
    return channels.isEmpty() && patterns.isEmpty();
  }

  Set<String> names(boolean pattern) {
    return pattern ? patterns : channels;
  }

  boolean areAllowedBy(Permissions permissions) {
    return channels.stream().allMatch(name -> permissions.allowChannel(Ascii.bytes(name), false))
        && patterns.stream().allMatch(name -> permissions.allowChannel(Ascii.bytes(name), true));
  }

  void clear() {
    channels.clear();
    patterns.clear();
  }

  /** Runs SUBSCRIBE or PSUBSCRIBE, and returns its replies. */
  List<Reply> subscribe(List<String> names, boolean pattern) {
    Set<String> own = names(pattern);
    long bytes =
        Stream.of(
                channels.stream(),
                patterns.stream(),
                names.stream().filter(name -> !own.contains(name)))
            .flatMap(each -> each)
            .mapToLong(name -> name.length() + (long) OVERHEAD_BYTES)
            .sum();
    if (bytes > MAX_BYTES
        || reserved.reserve("subscriptions", (int) bytes - UNCOUNTED_BYTES) != null) {
      return List.of(TOO_MANY);
    }
    List<Reply> replies = new ArrayList<>();
    for (String name : names) {
      own.add(name);
      replies.add(confirmation(pattern ? "psubscribe" : "subscribe", Reply.bulk(name)));
    }
    return replies;
  }

  /** Runs UNSUBSCRIBE or PUNSUBSCRIBE, and returns its replies. No names mean all. */
  List<Reply> unsubscribe(List<String> names, boolean pattern) {
    Set<String> own = names(pattern);
    String kind = pattern ? "punsubscribe" : "unsubscribe";
    List<Reply> replies = new ArrayList<>();
    for (String name : names.isEmpty() ? List.copyOf(own) : names) {
      own.remove(name);
      replies.add(confirmation(kind, Reply.bulk(name)));
    }
    return replies.isEmpty() ? List.of(confirmation(kind, Reply.NIL)) : replies;
  }

  private Reply confirmation(String kind, Reply name) {
    return new Reply.Push(
        List.of(Reply.bulk(kind), name, Reply.integer((long) channels.size() + patterns.size())));
  }

  /** Returns what this client receives when the message is published. */
  List<Reply> deliveries(String channel, String message) {
    List<Reply> deliveries = new ArrayList<>();
    if (channels.contains(channel)) {
      deliveries.add(push("message", channel, message));
    }
    for (String pattern : patterns) {
      if (new Glob(Ascii.bytes(pattern)).matches(Ascii.bytes(channel))) {
        deliveries.add(push("pmessage", pattern, channel, message));
      }
    }
    return deliveries;
  }

  private static Reply push(String... texts) {
    return new Reply.Push(Stream.of(texts).map(Reply::bulk).toList());
  }
}
