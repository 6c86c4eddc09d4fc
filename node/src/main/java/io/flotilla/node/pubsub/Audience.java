package io.flotilla.node.pubsub;

import io.flotilla.node.proposal.ConnectionLoop;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.routing.Router;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The subscribers whose connections live on one event loop.
 *
 * <p>Messages wait in one queue, and one task passes on all that are there: many messages cost a
 * subscriber one flush. A task ends when it has done much, so that the loop's sockets get their
 * turn.
 *
 * <p>Threads: the loop, but for {@link #offer}.
 */
final class Audience {
  /** How much is told in one task: a few milliseconds' worth, or some MB. */
  private static final int UNITS_AT_ONCE = 4096;

  /** So many bytes cost about as much as one more subscriber. */
  private static final int UNIT_BYTES = 1024;

  /**
   * What may wait here: well above where publishing clients are held back, so only shards reach it.
   */
  private static final long MOST_QUEUED_BYTES = 64L << 20;

  private record Subject(Topic topic, String name) {}

  private final ConnectionLoop loop;
  private final Backlog backlog;
  private final Map<Subject, Set<Subscriber>> subscribers = new HashMap<>();
  private final Queue<Message> queue = new ConcurrentLinkedQueue<>();
  private final AtomicBoolean posted = new AtomicBoolean();
  private final AtomicLong queuedBytes = new AtomicLong();
  private List<Subscriber> unflushed = new ArrayList<>();
  private boolean following;

  Audience(ConnectionLoop loop, Backlog backlog) {
    this.loop = loop;
    this.backlog = backlog;
  }

  void add(Topic topic, String name, Subscriber subscriber) {
    subscribers
        .computeIfAbsent(new Subject(topic, name), any -> new LinkedHashSet<>())
        .add(subscriber);
  }

  void remove(Topic topic, String name, Subscriber subscriber) {
    Subject subject = new Subject(topic, name);
    Set<Subscriber> all = subscribers.get(subject);
    if (all != null && all.remove(subscriber) && all.isEmpty()) {
      subscribers.remove(subject);
    }
  }

  // ------------------------------------------------------------------ messages

  /** Passes a message on, soon, behind those before it. Any thread. */
  void offer(Message message) {
    backlog.add(message.bytes());
    queuedBytes.addAndGet(message.bytes());
    queue.add(message);
    post();
  }

  private void post() {
    if (posted.compareAndSet(false, true)) {
      loop.execute(this::passOn);
    }
  }

  private void passOn() {
    posted.set(false);
    long bytes = 0;
    long units = 0;
    while (units < UNITS_AT_ONCE) {
      Message message = queue.poll();
      if (message == null) {
        break;
      }
      bytes += message.bytes();
      if (queuedBytes.addAndGet(-message.bytes()) > MOST_QUEUED_BYTES) {
        drop(message);
        units++;
      } else {
        units += 1 + (long) passOn(message) * (1 + message.text().length / UNIT_BYTES);
      }
    }
    List<Subscriber> told = unflushed;
    unflushed = new ArrayList<>();
    told.forEach(Subscriber::flush);
    backlog.add(-bytes);
    if (!queue.isEmpty()) {
      post();
    }
  }

  private int passOn(Message message) {
    Reply channel = message.channelName();
    int told = tell(new Subject(message.topic(), message.channel()), message.told(channel));
    for (String pattern : message.patterns()) {
      told += tell(new Subject(Topic.PATTERN, pattern), message.told(channel, pattern));
    }
    return told;
  }

  /** Who does not hear a message that was for him is closed. */
  private void drop(Message message) {
    close(new Subject(message.topic(), message.channel()));
    message.patterns().forEach(pattern -> close(new Subject(Topic.PATTERN, pattern)));
  }

  private void close(Subject subject) {
    Set<Subscriber> all = subscribers.remove(subject);
    if (all != null) {
      all.forEach(each -> each.session().connection().abort());
    }
  }

  private int tell(Subject subject, Reply message) {
    Set<Subscriber> all = subscribers.getOrDefault(subject, Set.of());
    for (Subscriber each : all) {
      if (each.tell(message)) {
        unflushed.add(each);
      }
    }
    return all.size();
  }

  /** Closes the subscribers of a pattern. */
  void closePattern(String pattern) {
    close(new Subject(Topic.PATTERN, pattern));
  }

  /** Closes all who may have missed a message of another node. */
  void closeListeners() {
    List.copyOf(subscribers.keySet()).stream()
        .filter(subject -> subject.topic() != Topic.SHARD_CHANNEL)
        .forEach(this::close);
  }

  // ------------------------------------------------------------------ shard channels

  /** From now on, who hears a shard channel is told when this node no longer leads its shard. */
  void follow(Router router) {
    if (!following) {
      following = true;
      look(router);
    }
  }

  private void look(Router router) {
    RouteTable routes = router.table();
    for (Subject subject : List.copyOf(subscribers.keySet())) {
      if (subject.topic() == Topic.SHARD_CHANNEL) {
        byte[] name = Ascii.bytes(subject.name());
        if (!(routes.route(HashSlot.of(name), false) instanceof Route.Local)) {
          List.copyOf(subscribers.getOrDefault(subject, Set.of()))
              .forEach(each -> each.session().push(each.unsubscribe(Topic.SHARD_CHANNEL, name)));
        }
      }
    }
    router.onChange(routes, () -> loop.execute(() -> look(router)));
  }
}
