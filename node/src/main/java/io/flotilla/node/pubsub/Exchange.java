package io.flotilla.node.pubsub;

import io.flotilla.node.proposal.ConnectionLoop;
import io.flotilla.node.routing.Router;
import io.flotilla.node.session.MatchBudget;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.command.CommandException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Who on this node hears what, and the way of a message to them.
 *
 * <pre>
 *   PUBLISH here ──┬─▶ Exchange ─▶ an Audience for each event loop ─▶ its subscribers
 *                  │      ▲
 *                  │      └── MessageReceiver ◀── the other nodes
 *                  └─▶ MessageSender ─▶ all other nodes
 * </pre>
 *
 * <p>Every message goes to every node, whether somebody listens there or not: so a client that was
 * told that it has subscribed hears whatever is published from then on, at any node. There is no
 * table of interests that could be a moment old.
 *
 * <p>Any thread, unless it says otherwise.
 */
public final class Exchange {
  /**
   * What may wait for this node's event loops before those who publish wait too: some hundred
   * milliseconds of a loop's work.
   */
  private static final long BACKLOG_BYTES = 16L << 20;

  /** What a subscription takes beside its name, about: entries here, there and at the session. */
  private static final long OVERHEAD_BYTES = 300;

  /** The subscribers of one name, whose bytes the pattern and all listings share. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Heard(int subscribers, byte[] name, Glob pattern) {
    static Heard first(byte[] name) {
      return new Heard(1, name, new Glob(name));
    }

    Heard plus(int more) {
      return new Heard(subscribers + more, name, pattern);
    }
  }

  private final long mostBytes;
  private final Backlog backlog = new Backlog(BACKLOG_BYTES);
  private final Map<ConnectionLoop, Audience> audiences = new ConcurrentHashMap<>();
  private final Map<String, Heard> channels = new ConcurrentHashMap<>();
  private final Map<String, Heard> patterns = new ConcurrentHashMap<>();
  private final Map<String, Heard> shardChannels = new ConcurrentHashMap<>();

  /** What all subscriptions take. */
  private long bytes;

  /** How many subscriptions hear what other nodes publish. */
  private int listening;

  /** Since when there has been at least one of them. */
  private long listeningSinceNanos;

  /**
   * An exchange without subscribers.
   *
   * @param mostBytes what all subscriptions together may take
   */
  public Exchange(long mostBytes) {
    this.mostBytes = mostBytes;
  }

  private Map<String, Heard> of(Topic topic) {
    return switch (topic) {
      case CHANNEL -> channels;
      case PATTERN -> patterns;
      case SHARD_CHANNEL -> shardChannels;
    };
  }

  // ------------------------------------------------------------------ subscriptions

  /** Whether there is room for subscriptions to all arguments behind the command's name. */
  synchronized boolean hasRoomFor(byte[][] argv) {
    long more = 0;
    for (int i = 1; i < argv.length; i++) {
      more += OVERHEAD_BYTES + argv[i].length;
    }
    return bytes + more <= mostBytes;
  }

  /** On the subscriber's loop. */
  void add(Topic topic, String name, Subscriber subscriber) {
    audience(subscriber).add(topic, name, subscriber);
    synchronized (this) {
      Heard before = of(topic).get(name);
      of(topic).put(name, before == null ? Heard.first(Ascii.bytes(name)) : before.plus(1));
      bytes += OVERHEAD_BYTES + name.length();
      if (topic != Topic.SHARD_CHANNEL && listening++ == 0) {
        listeningSinceNanos = System.nanoTime();
      }
    }
  }

  /** On the subscriber's loop. */
  void remove(Topic topic, String name, Subscriber subscriber) {
    audience(subscriber).remove(topic, name, subscriber);
    synchronized (this) {
      Heard before = of(topic).get(name);
      if (before == null || before.subscribers() == 1) {
        of(topic).remove(name);
      } else {
        of(topic).put(name, before.plus(-1));
      }
      bytes -= OVERHEAD_BYTES + name.length();
      listening -= topic == Topic.SHARD_CHANNEL ? 0 : 1;
    }
  }

  private Audience audience(Subscriber subscriber) {
    return audiences.computeIfAbsent(
        subscriber.session().connection().loop(), loop -> new Audience(loop, backlog));
  }

  /** On the subscriber's loop, before it subscribes to a shard channel. */
  void follow(Subscriber subscriber, Router router) {
    audience(subscriber).follow(router);
  }

  /** How many subscribers a name has. */
  int subscribers(Topic topic, String name) {
    Heard heard = of(topic).get(name);
    return heard == null ? 0 : heard.subscribers();
  }

  /** The names that have subscribers. The arrays are shared and must not be modified. */
  List<byte[]> names(Topic topic) {
    return of(topic).values().stream().map(Heard::name).toList();
  }

  /** How many names have subscribers. */
  int count(Topic topic) {
    return of(topic).size();
  }

  // ------------------------------------------------------------------ messages

  /**
   * Passes a message on to the subscribers of this node, behind all that were passed on before it
   * by the same thread.
   *
   * @return how many hear it, a client once for each of its subscriptions
   */
  int passOn(byte[] channel, byte[] text) {
    String name = Ascii.text(channel);
    int subscribers = subscribers(Topic.CHANNEL, name);
    List<String> matching = List.of();
    if (!patterns.isEmpty()) {
      matching = new ArrayList<>();
      MatchBudget budget = new MatchBudget(channel);
      for (Map.Entry<String, Heard> each : patterns.entrySet()) {
        if (matches(each.getKey(), each.getValue().pattern(), channel, budget)) {
          matching.add(each.getKey());
          subscribers += each.getValue().subscribers();
        }
      }
    }
    offer(subscribers, new Message(Topic.CHANNEL, name, text, matching));
    return subscribers;
  }

  /** An open subscription has heard everything, so one whose pattern is too costly is closed. */
  private boolean matches(String name, Glob pattern, byte[] channel, MatchBudget budget) {
    try {
      return budget.matchesAgain(pattern, channel);
    } catch (CommandException tooCostly) {
      audiences.forEach((loop, audience) -> loop.execute(() -> audience.closePattern(name)));
      return false;
    }
  }

  /** As {@link #passOn}, for a shard channel. */
  int passOnInShard(byte[] channel, byte[] text) {
    String name = Ascii.text(channel);
    int subscribers = subscribers(Topic.SHARD_CHANNEL, name);
    offer(subscribers, new Message(Topic.SHARD_CHANNEL, name, text, List.of()));
    return subscribers;
  }

  private void offer(int subscribers, Message message) {
    if (subscribers > 0) {
      audiences.values().forEach(each -> each.offer(message));
    }
  }

  /** Runs the task when the loops keep up with what is published: mostly now. */
  void whenRelieved(Runnable task) {
    backlog.whenRelieved(task);
  }

  /** For how long somebody has been listening without a break; 0 if nobody does. */
  synchronized long listeningNanos() {
    return listening == 0 ? 0 : Math.max(0, System.nanoTime() - listeningSinceNanos);
  }

  /**
   * Messages of another node are lost. An open subscription has heard everything, so those that
   * have not are closed, and their clients subscribe again.
   */
  void missed() {
    audiences.forEach((loop, audience) -> loop.execute(audience::closeListeners));
  }
}
