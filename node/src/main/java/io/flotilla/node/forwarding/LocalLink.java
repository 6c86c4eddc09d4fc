package io.flotilla.node.forwarding;

import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.ids.NodeId;
import java.util.function.BooleanSupplier;

/** The link from an origin to the shards that it leads itself. Messages are not encoded. */
final class LocalLink implements Link {
  private final Forwarder forwarder;
  private final Receiver.Origin origin;

  /** The messages in either direction that are queued or being handled. */
  private int inTransit;

  LocalLink(
      NodeId self,
      Forwarder forwarder,
      Receiver receiver,
      BooleanSupplier repliesAreFull,
      Reservation builtReplies) {
    this.forwarder = forwarder;
    this.origin =
        receiver.open(
            self,
            new Link() {
              @Override
              public void send(Message message) {
                sendToOrigin((Message.ToOrigin) message);
              }

              @Override
              public void addBuiltReplies(long deltaBytes) {
                builtReplies.add(deltaBytes);
              }

              @Override
              public boolean isLocal() {
                return true;
              }

              @Override
              public boolean isOpen() {
                return true;
              }

              @Override
              public boolean isCongested() {
                return repliesAreFull.getAsBoolean();
              }
            });
  }

  @Override
  public void send(Message message) {
    inTransit++;
    try {
      origin.onMessage((Message.ToLeader) message);
    } finally {
      inTransit--;
    }
  }

  /**
   * Delivers a result immediately, unless that would reorder messages or reenter the sender. The
   * shard starts its linger when it has completed a batch, and expects the replies to be written.
   */
  private void sendToOrigin(Message.ToOrigin message) {
    if (inTransit++ == 0 && message instanceof Message.Result) {
      deliver(message);
    } else {
      forwarder.home.execute(() -> deliver(message));
    }
  }

  private void deliver(Message.ToOrigin message) {
    try {
      forwarder.onMessage(message, this);
    } finally {
      inTransit--;
    }
  }

  @Override
  public boolean isOpen() {
    return true;
  }

  @Override
  public boolean isCongested() {
    return false;
  }
}
