package io.flotilla.chaos.check;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Checks what subscriptions received against what was published. Delivery is at most once, so a
 * lost message is counted but is not a violation. A message that is duplicated, out of publisher
 * order, or never published is a violation.
 */
public final class PubSubDelivery {
  private PubSubDelivery() {}

  /**
   * A message.
   *
   * @param session identifies a period in which one publisher used one node; messages are ordered
   *     within it
   * @param number increases within a session
   */
  public record Message(String channel, long session, long number) {}

  /**
   * The messages that one connection received on one channel, from the SUBSCRIBE reply until it
   * closed.
   *
   * @param toNanos the last time it was known to be connected
   */
  public record Subscription(
      String channel, long fromNanos, long toNanos, List<Message> received) {}

  /**
   * Actual deliveries compared with those expected on a fault-free network.
   *
   * @param expected the sum, over acknowledged messages, of the subscriptions that were active from
   *     before the publish until after its reply
   */
  public record Statistics(long published, long expected, long delivered) {
    @Override
    public String toString() {
      return delivered + " of " + expected + " deliveries of " + published + " messages";
    }
  }

  /** Returns all violations. */
  public static List<String> check(
      List<Operation<Message, Long>> published, List<Subscription> subscriptions) {
    Map<Message, Operation<Message, Long>> sent = sent(published);
    List<String> violations = new ArrayList<>();
    for (Subscription subscription : subscriptions) {
      Map<Long, Message> last = new HashMap<>();
      Set<Message> received = new HashSet<>();
      for (Message message : subscription.received()) {
        Operation<Message, Long> publish = sent.get(message);
        if (publish == null) {
          violations.add("received a message that was never published: " + message);
        } else if (publish.completion() instanceof Completion.Fail<Long> fail) {
          violations.add(message + " was received although its publish failed: " + fail.reason());
        }
        if (!message.channel().equals(subscription.channel())) {
          violations.add(message + " was received on channel " + subscription.channel());
        }
        Message before = last.put(message.session(), message);
        if (!received.add(message)) {
          violations.add(message + " was received twice");
        } else if (before != null && before.number() > message.number()) {
          violations.add(message + " was received out of order, after " + before);
        }
      }
    }
    return violations;
  }

  /** Counts actual and expected deliveries. */
  public static Statistics statistics(
      List<Operation<Message, Long>> published, List<Subscription> subscriptions) {
    long expected = 0;
    long delivered = 0;
    long acknowledged = 0;
    List<Set<Message>> received = new ArrayList<>();
    subscriptions.forEach(s -> received.add(new HashSet<>(s.received())));
    for (Operation<Message, Long> each : published) {
      if (!(each.completion() instanceof Completion.Ok<Long>)) {
        continue;
      }
      acknowledged++;
      for (int i = 0; i < subscriptions.size(); i++) {
        Subscription subscription = subscriptions.get(i);
        if (subscription.channel().equals(each.action().channel())
            && subscription.fromNanos() < each.invokedNanos()
            && subscription.toNanos() > each.completedNanos()) {
          expected++;
          delivered += received.get(i).contains(each.action()) ? 1 : 0;
        }
      }
    }
    return new Statistics(acknowledged, expected, delivered);
  }

  private static Map<Message, Operation<Message, Long>> sent(
      List<Operation<Message, Long>> published) {
    Map<Message, Operation<Message, Long>> sent = new HashMap<>();
    for (Operation<Message, Long> each : published) {
      if (sent.put(each.action(), each) != null) {
        throw new IllegalArgumentException(each.action() + " occurs twice in the history");
      }
    }
    return sent;
  }
}
