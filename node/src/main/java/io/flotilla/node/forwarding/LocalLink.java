package io.flotilla.node.forwarding;

import io.flotilla.statemachine.ids.NodeId;
import java.util.function.BooleanSupplier;

/** The link from an origin to the shards that it leads itself. Messages are not encoded. */
final class LocalLink implements Link {
  private final Receiver.Origin origin;

  LocalLink(NodeId self, Forwarder forwarder, Receiver receiver, BooleanSupplier repliesAreFull) {
    this.origin =
        receiver.open(
            self,
            new Link() {
              @Override
              public void send(Message message) {
                forwarder.home.execute(
                    () -> forwarder.onMessage((Message.ToOrigin) message, LocalLink.this));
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
    origin.onMessage((Message.ToLeader) message);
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
