package io.flotilla.node.pubsub;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.ShrinkingMap;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.routing.Router;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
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
import java.util.function.Predicate;

/**
 * The subscribers whose connections belong to one event loop.
 *
 * <p>Messages are queued, and a single task delivers all pending ones, so many messages cost a
 * subscriber one flush. A task yields after a limited amount of work, so that the loop can serve
 * its sockets.
 *
 * <p>Confined to the event loop, except for {@link #offer} and {@link #whenDelivered}.
 */
final class LoopSubscribers {
  /** Work limit of one task: a few milliseconds, or a few MB. */
  private static final int MAX_UNITS_PER_TASK = 4096;

  /** Number of bytes that cost about as much as one more subscriber. */
  private static final int UNIT_BYTES = 1024;

  /**
   * Queue limit. Well above the point where publishing clients get backpressure, so only shards
   * reach it.
   */
  private static final long MAX_QUEUED_BYTES = 64L << 20;

  /** A task that waits until this many bytes have been delivered. */
  private record Waiter(long bytes, Runnable task) {}

  private final ConnectionLoop loop;
  private final PublishBacklog backlog;
  private final MemoryPool pool;
  private final Map<Subject, Set<Subscriber>> subscribers = new ShrinkingMap<>(HashMap::new);
  private final Queue<Message> queue = new ConcurrentLinkedQueue<>();
  private final AtomicBoolean posted = new AtomicBoolean();
  private final AtomicLong offeredBytes = new AtomicLong();
  private final AtomicLong deliveredBytes = new AtomicLong();
  private final Queue<Waiter> waiters = new ArrayDeque<>();
  private List<Subscriber> unflushed = new ArrayList<>();
  private boolean watchingRoutes;

  LoopSubscribers(ConnectionLoop loop, PublishBacklog backlog, MemoryPool pool) {
    this.pool = pool;
    this.loop = loop;
    this.backlog = backlog;
  }

  void add(Topic topic, String name, Subscriber subscriber) {
    subscribers
        .computeIfAbsent(new Subject(topic, name), any -> new LinkedHashSet<>(2))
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

  /** Queues a message for delivery, in order. May be called from any thread. */
  void offer(Message message) {
    backlog.add(message.bytes());
    offeredBytes.addAndGet(message.bytes());
    queue.add(message);
    post();
  }

  /** Runs the task once the messages offered so far have been passed to their connections. */
  void whenDelivered(Runnable task) {
    long offered = offeredBytes.get();
    if (deliveredBytes.get() >= offered) {
      task.run();
    } else {
      loop.execute(() -> {
        waiters.add(new Waiter(offered, task));
        releaseWaiters();
      });
    }
  }

  private void releaseWaiters() {
    while (!waiters.isEmpty() && waiters.element().bytes() <= deliveredBytes.get()) {
      waiters.remove().task().run();
    }
  }

  private void post() {
    if (posted.compareAndSet(false, true)) {
      loop.execute(this::deliver);
    }
  }

  private void deliver() {
    posted.set(false);
    long bytes = 0;
    long units = 0;
    long maxQueuedBytes = Math.min(MAX_QUEUED_BYTES, pool.capacityBytes());
    while (units < MAX_UNITS_PER_TASK) {
      Message message = queue.poll();
      if (message == null) {
        break;
      }
      bytes += message.bytes();
      if (offeredBytes.get() - deliveredBytes.get() - bytes > maxQueuedBytes) {
        drop(message);
        units++;
      } else {
        units += 1 + (long) deliver(message) * (1 + message.payload().length / UNIT_BYTES);
      }
    }
    List<Subscriber> recipients = unflushed;
    unflushed = new ArrayList<>();
    recipients.forEach(Subscriber::flush);
    deliveredBytes.addAndGet(bytes);
    backlog.add(-bytes);
    releaseWaiters();
    if (!queue.isEmpty()) {
      post();
    }
  }

  private int deliver(Message message) {
    Reply channel = message.channelName();
    int recipients =
        push(new Subject(message.topic(), message.channel()), message, message.toPush(channel));
    for (String pattern : message.patterns()) {
      recipients +=
          push(new Subject(Topic.PATTERN, pattern), message, message.toPush(channel, pattern));
    }
    return recipients;
  }

  /** Drops a message and closes the subscribers that should have received it. */
  private void drop(Message message) {
    Predicate<Subscriber> recipients = message.audience()::includes;
    close(new Subject(message.topic(), message.channel()), recipients);
    message.patterns().forEach(pattern -> close(new Subject(Topic.PATTERN, pattern), recipients));
  }

  private void close(Subject subject, Predicate<Subscriber> selected) {
    for (Subscriber each : List.copyOf(subscribers.getOrDefault(subject, Set.of()))) {
      if (selected.test(each)) {
        remove(subject.topic(), subject.name(), each);
        each.session().connection().abort();
      }
    }
  }

  private int push(Subject subject, Message message, Reply push) {
    Set<Subscriber> all = subscribers.getOrDefault(subject, Set.of());
    for (Subscriber each : all) {
      if (message.audience().includes(each) && each.push(subject, message, push)) {
        unflushed.add(each);
      }
    }
    return all.size();
  }

  /** Closes the subscribers of a pattern. */
  void closePattern(String pattern) {
    close(new Subject(Topic.PATTERN, pattern), each -> true);
  }

  /** Closes the subscribers that may have missed a message from another node. */
  void closeAfterLoss(Loss loss) {
    for (Subject subject : List.copyOf(subscribers.keySet())) {
      close(subject, each -> loss.affects(subject.topic(), subject.name(), each));
    }
  }

  // ------------------------------------------------------------------ shard channels

  /**
   * Starts watching the routes, to unsubscribe cluster clients from a shard channel when this node
   * stops leading its shard.
   */
  void watchRoutes(Router router) {
    if (!watchingRoutes) {
      watchingRoutes = true;
      checkRoutes(router);
    }
  }

  private void checkRoutes(Router router) {
    RouteTable routes = router.table();
    for (Subject subject : List.copyOf(subscribers.keySet())) {
      if (subject.topic() == Topic.SHARD_CHANNEL) {
        byte[] name = Ascii.bytes(subject.name());
        if (!(routes.route(HashSlot.of(name), false) instanceof Route.Local)) {
          List.copyOf(subscribers.getOrDefault(subject, Set.of())).stream()
              .filter(each -> !each.session().isPlain() && each.has(subject))
              .forEach(each -> each.session().push(each.unsubscribe(Topic.SHARD_CHANNEL, name)));
        }
      }
    }
    router.onChange(routes, () -> loop.execute(() -> checkRoutes(router)));
  }
}
