package io.flotilla.node.pubsub;

import io.flotilla.node.session.BoundCommand;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import org.jspecify.annotations.Nullable;

/**
 * Collects the Pub/Sub commands that a plain connection runs in one pass of its loop, and withholds
 * their replies for one round trip to the other nodes. Confined to the connection's loop.
 */
final class AckRound implements SessionFeature {
  /** Limits the withheld replies. This many commands take longer than their round trip. */
  private static final int MAX_COMMANDS = 4096;

  private final Session session;
  private final PlainPubSub nodes;
  private int commands;
  private boolean hasMessages;
  private boolean hasSubscriptionChanges;

  AckRound(Session session, PlainPubSub nodes) {
    this.session = session;
    this.nodes = nodes;
  }

  void addMessage(@Nullable BoundCommand admitted) {
    hasMessages = true;
    add(admitted);
  }

  void addSubscriptionChange(@Nullable BoundCommand admitted) {
    hasSubscriptionChanges = true;
    add(admitted);
  }

  private void add(@Nullable BoundCommand admitted) {
    if (commands++ == 0) {
      session.withheldReplies().begin();
      session.connection().loop().execute(this::start);
    }
    session.withheldReplies().admit(commands < MAX_COMMANDS ? admitted : null);
  }

  private void start() {
    session.withheldReplies().admit(null);
    Runnable end = () -> session.connection().loop().execute(session.withheldReplies()::end);
    Runnable announced = hasMessages ? () -> nodes.whenDelivered(end) : end;
    if (hasSubscriptionChanges) {
      nodes.whenAnnounced(announced);
    } else {
      announced.run();
    }
    commands = 0;
    hasMessages = false;
    hasSubscriptionChanges = false;
  }
}
