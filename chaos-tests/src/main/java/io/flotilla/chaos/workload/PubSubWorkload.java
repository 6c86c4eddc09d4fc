package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.text;

import io.flotilla.chaos.check.PubSubDelivery;
import io.flotilla.chaos.check.PubSubDelivery.Message;
import io.flotilla.chaos.check.PubSubDelivery.Subscription;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Pub/Sub workload: no message may be duplicated, out of publisher order or spurious, and the
 * delivery rate is reported. Half of the clients publish, each through one node until that fails.
 * The other half subscribe, each on one connection until it closes, so messages must cross nodes.
 */
public final class PubSubWorkload implements Workload {
  private static final int CHANNELS = 3;
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  /** How long a subscriber reads in one step. */
  private static final Duration LISTEN = Duration.ofMillis(20);

  /** How long to wait for in-flight messages at the end of the run. */
  private static final Duration DRAIN_TIME = Duration.ofMillis(500);

  /** Elements of a message push: "message", the channel and the payload. */
  private static final int MESSAGE_ELEMENTS = 3;

  private final String run;
  private final AtomicLong sessions = new AtomicLong();
  private final History<Message, Long> history;
  private final Map<Integer, Publisher> publishers = new HashMap<>();
  private final Map<Integer, Subscriber> subscribers = new HashMap<>();
  private final List<Subscription> ended = new ArrayList<>();

  public PubSubWorkload(String run, AtomicInteger processes) {
    this.run = run;
    this.history = new History<>(processes);
  }

  @Override
  public String name() {
    return "pubsub";
  }

  @Override
  public int clients(int nodes) {
    return 2 * nodes;
  }

  private String channel(int number) {
    return run + ":pubsub:" + number;
  }

  @Override
  public void step(ClientWorker worker) {
    if (worker.number() % 2 == 0) {
      publisher(worker).publish(worker);
    } else {
      subscriber(worker).listen(worker, LISTEN);
    }
  }

  private synchronized Publisher publisher(ClientWorker worker) {
    return publishers.computeIfAbsent(worker.number(), n -> new Publisher());
  }

  private synchronized Subscriber subscriber(ClientWorker worker) {
    return subscribers.computeIfAbsent(worker.number(), n -> new Subscriber());
  }

  private synchronized void ended(Subscription subscription) {
    ended.add(subscription);
  }

  private synchronized List<Subscription> subscriptions() {
    return List.copyOf(ended);
  }

  /** A publisher. Not thread-safe. */
  private final class Publisher {
    private int node = -1;
    private long session;
    private long number;

    void publish(ClientWorker worker) {
      if (node < 0) {
        node = worker.random().nextInt(worker.client().nodes().size());
        session = sessions.incrementAndGet();
        number = 0;
      }
      Message message = new Message(channel(worker.random().nextInt(CHANNELS)), session, ++number);
      Completion<Long> completion =
          worker.perform(
              history,
              message,
              () ->
                  worker
                      .client()
                      .sendTo(node, "PUBLISH", message.channel(), session + ":" + message.number()),
              RespValue::number);
      if (!(completion instanceof Completion.Ok<Long>)) {
        node = -1;
      }
    }
  }

  /** A subscriber. Not thread-safe. */
  private final class Subscriber {
    private @Nullable RespConnection connection;
    private String channel = "";
    private long fromNanos;
    private long lastReceivedNanos;
    private List<Message> received = List.of();

    void listen(ClientWorker worker, Duration time) {
      RespConnection open = connection;
      try {
        open = open == null ? subscribe(worker) : open;
        long deadline = System.nanoTime() + time.toNanos();
        while (System.nanoTime() < deadline) {
          if (open.hasMore()) {
            receive(worker, open.read());
          } else {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
          }
        }
        if (!open.hasMore() && System.nanoTime() - lastReceivedNanos > TIMEOUT.toNanos()) {
          throw new IOException("no reply to PING; assuming the connection is partitioned");
        }
        open.write("PING");
        open.flush();
      } catch (IOException e) {
        end();
      }
    }

    private RespConnection subscribe(ClientWorker worker) throws IOException {
      List<InetSocketAddress> nodes = worker.client().nodes();
      InetSocketAddress node = nodes.get(worker.random().nextInt(nodes.size()));
      RespConnection open = RespConnection.open(node.getHostString(), node.getPort(), TIMEOUT);
      connection = open;
      channel = channel(worker.random().nextInt(CHANNELS));
      received = new ArrayList<>();
      fromNanos = Long.MAX_VALUE;
      RespValue reply = open.call("SUBSCRIBE", channel);
      if (reply instanceof RespValue.Failure) {
        throw new IOException(reply.toString());
      }
      fromNanos = System.nanoTime();
      lastReceivedNanos = fromNanos;
      return open;
    }

    private void receive(ClientWorker worker, RespValue push) {
      lastReceivedNanos = System.nanoTime();
      List<RespValue> fields = push instanceof RespValue.Array array ? array.elements() : List.of();
      if (!fields.isEmpty() && text(fields.getFirst()).equals("pong")) {
        return;
      }
      if (fields.size() != MESSAGE_ELEMENTS || !text(fields.getFirst()).equals("message")) {
        worker.unexpected("subscriber received an unexpected reply: " + push);
        return;
      }
      String[] message = text(elements(push).get(2)).split(":", 2);
      received.add(
          new Message(text(fields.get(1)), Long.parseLong(message[0]), Long.parseLong(message[1])));
    }

    void end() {
      RespConnection open = connection;
      if (open == null) {
        return;
      }
      connection = null;
      if (fromNanos != Long.MAX_VALUE) {
        ended(new Subscription(channel, fromNanos, lastReceivedNanos, List.copyOf(received)));
      }
      try {
        open.close();
      } catch (IOException e) {
        throw new AssertionError("cannot close socket", e);
      }
    }
  }

  @Override
  public boolean finish(ClientWorker worker) {
    // All clients have stopped, so collect the messages still in flight.
    for (Subscriber subscriber : subscribers.values()) {
      if (subscriber.connection != null) {
        subscriber.listen(worker, DRAIN_TIME);
        subscriber.end();
      }
    }
    return true;
  }

  @Override
  public List<String> check() {
    return PubSubDelivery.check(operations(), subscriptions());
  }

  @Override
  public String summary() {
    return PubSubDelivery.statistics(operations(), subscriptions()).toString();
  }

  @Override
  public List<Operation<Message, Long>> operations() {
    return history.operations();
  }
}
