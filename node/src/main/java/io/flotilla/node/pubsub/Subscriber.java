package io.flotilla.node.pubsub;

import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.ClientMemory;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * What one connection has subscribed to. While that is anything, the client is of the class {@code
 * pubsub}: it may be silent as long as it likes, and must take what it is told.
 *
 * <p>Threads: the connection's loop, but for {@link #describe}.
 */
final class Subscriber implements SessionFeature {
  private final Session session;
  private final Exchange exchange;
  private final Map<Topic, Set<String>> names = new EnumMap<>(Topic.class);

  /** Whether it was told something that has not been flushed. */
  private boolean unflushed;

  private long heldBytes;

  private volatile int channels;
  private volatile int patterns;
  private volatile int shardChannels;

  private Subscriber(Session session, Exchange exchange) {
    this.session = session;
    this.exchange = exchange;
  }

  static Subscriber of(Session session, Exchange exchange) {
    return session.feature(Subscriber.class, each -> new Subscriber(each, exchange));
  }

  Session session() {
    return session;
  }

  /** Subscribes, if it has not yet; what the client is told. */
  Reply subscribe(Topic topic, byte[] argument) {
    String name = Ascii.text(argument);
    if (names.computeIfAbsent(topic, any -> new LinkedHashSet<>()).add(name)) {
      exchange.add(topic, name, this);
      heldBytes += name.length() + ClientMemory.AROUND_A_NAME_BYTES;
      count();
    }
    return told(topic.subscribed(), Reply.bulk(argument), topic);
  }

  /** Ends a subscription, if there is one; what the client is told. */
  Reply unsubscribe(Topic topic, byte[] argument) {
    String name = Ascii.text(argument);
    Set<String> all = names.get(topic);
    if (all != null && all.remove(name)) {
      exchange.remove(topic, name, this);
      heldBytes -= name.length() + ClientMemory.AROUND_A_NAME_BYTES;
      count();
    }
    return told(topic.unsubscribed(), Reply.bulk(argument), topic);
  }

  /** What the client is told that ends all subscriptions and has none. */
  Reply toldOfNone(Topic topic) {
    return told(topic.unsubscribed(), Reply.NIL, topic);
  }

  /** The names to which it has subscribed, the oldest first. */
  List<String> names(Topic topic) {
    return List.copyOf(names.getOrDefault(topic, Set.of()));
  }

  private Reply told(String word, Reply name, Topic topic) {
    int count = topic == Topic.SHARD_CHANNEL ? shardChannels : channels + patterns;
    return new Reply.Push(List.of(Reply.bulk(word), name, Reply.integer(count)));
  }

  private void count() {
    channels = names.getOrDefault(Topic.CHANNEL, Set.of()).size();
    patterns = names.getOrDefault(Topic.PATTERN, Set.of()).size();
    shardChannels = names.getOrDefault(Topic.SHARD_CHANNEL, Set.of()).size();
    boolean any = channels + patterns + shardChannels > 0;
    session.client().type(any ? ClientType.PUBSUB : ClientType.NORMAL);
  }

  /**
   * Tells it something, which leaves with {@link #flush}.
   *
   * @return whether it is the first thing since then
   */
  boolean tell(Reply message) {
    boolean first = !unflushed;
    unflushed = true;
    session.pushMore(message);
    return first;
  }

  void flush() {
    unflushed = false;
    session.flushPushes();
  }

  /** As in Redis, whoever hears what he may hear no more is closed. */
  @Override
  public void recheck(Rights rights) {
    boolean allowed =
        names.entrySet().stream()
            .allMatch(each ->
                each.getValue().stream()
                    .allMatch(name ->
                        rights.allowChannel(Ascii.bytes(name), each.getKey() == Topic.PATTERN)));
    if (!allowed) {
      session.connection().abort();
    }
  }

  @Override
  public void reset() {
    names.forEach((topic, all) -> all.forEach(name -> exchange.remove(topic, name, this)));
    names.clear();
    heldBytes = 0;
    count();
  }

  @Override
  public long heldBytes() {
    return heldBytes;
  }

  @Override
  public void closed() {
    reset();
  }

  @Override
  public void describe(ClientDescription client) {
    client.set("sub", channels).set("psub", patterns).set("ssub", shardChannels);
    if (channels + patterns + shardChannels > 0) {
      client.flag('P');
    }
  }
}
