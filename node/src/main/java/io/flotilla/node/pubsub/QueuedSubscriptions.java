package io.flotilla.node.pubsub;

import io.flotilla.node.session.Session;
import io.flotilla.node.session.TransactionLimits;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Follows a connection's subscriptions through a transaction, to check that each command fits. */
final class QueuedSubscriptions implements TransactionLimits.Part {
  private final @Nullable Subscriber subscriber;

  /** Whether each name that the transaction has changed is subscribed. */
  private final Map<Topic, Map<String, Boolean>> changed = new EnumMap<>(Topic.class);

  /** The kinds of which it has ended all earlier subscriptions. */
  private final Set<Topic> cleared = EnumSet.noneOf(Topic.class);

  /** The change in the number of names, and in their total length. */
  private long names;

  private long nameBytes;

  private QueuedSubscriptions(Session session) {
    subscriber = session.featureIfUsed(Subscriber.class);
  }

  static QueuedSubscriptions of(Session session, TransactionLimits transaction) {
    return transaction.part(QueuedSubscriptions.class, () -> new QueuedSubscriptions(session));
  }

  /** Adds the names of a command, or returns false if they do not fit. */
  boolean trySubscribe(PubSubBroker broker, Topic topic, byte[][] argv) {
    if (!broker.hasCapacityFor(argv, names, nameBytes)) {
      return false;
    }
    for (int i = 1; i < argv.length; i++) {
      set(topic, Ascii.text(argv[i]), true);
    }
    return true;
  }

  void unsubscribe(Topic topic, byte[][] argv) {
    for (int i = 1; i < argv.length; i++) {
      set(topic, Ascii.text(argv[i]), false);
    }
    if (argv.length == 1) {
      List.copyOf(changesOf(topic).keySet()).forEach(name -> set(topic, name, false));
      earlierNames(topic).forEach(name -> set(topic, name, false));
      cleared.add(topic);
      changed.remove(topic);
    }
  }

  /** Drops the names, which have no reservation, before the transaction waits for anything. */
  @Override
  public void finish(Consumer<Reply> callback) {
    changed.clear();
    callback.accept(Reply.OK);
  }

  private void set(Topic topic, String name, boolean subscribed) {
    Boolean known = changesOf(topic).get(name);
    if ((known == null ? earlierNames(topic).contains(name) : known) != subscribed) {
      changesOf(topic).put(name, subscribed);
      names += subscribed ? 1 : -1;
      nameBytes += subscribed ? name.length() : -name.length();
    }
  }

  private Map<String, Boolean> changesOf(Topic topic) {
    return changed.computeIfAbsent(topic, any -> new HashMap<>());
  }

  private Set<String> earlierNames(Topic topic) {
    return subscriber == null || cleared.contains(topic) ? Set.of() : subscriber.namesOf(topic);
  }
}
