package io.flotilla.node.forwarding;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/** A connection from an origin to another node, for simulations in other packages. */
public final class SimulatedConnection {
  private final Forwarder forwarder;
  private final NodeId leader;
  private final Direction toLeader;
  private final Direction toOrigin;
  private final Receiver.Origin origin;

  /**
   * Opens the connection.
   *
   * @param outbound runs tasks in order on the receiver's loop, after the network's delay
   * @param inbound does the same on the forwarder's loop
   */
  public SimulatedConnection(
      NodeId from,
      Forwarder forwarder,
      NodeId to,
      Receiver receiver,
      Executor outbound,
      Executor inbound) {
    this.forwarder = forwarder;
    this.leader = to;
    this.toLeader = new Direction(outbound, this::receiveAtLeader);
    this.toOrigin = new Direction(inbound, this::receiveAtOrigin);
    this.origin = receiver.open(from, toOrigin);
    forwarder.home.execute(() -> forwarder.linkUp(to, toLeader));
  }

  /** Breaks the connection. The receiver notices that after the delay. */
  public void close(long delayNanos) {
    forwarder.home.execute(() -> {
      toLeader.open = false;
      forwarder.linkDown(leader);
    });
    Runnable notice =
        () -> {
          toOrigin.open = false;
          origin.closed();
        };
    forwarder.home.schedule(() -> toLeader.network.execute(notice), delayNanos);
  }

  private void receiveAtLeader(Message message) {
    if (toOrigin.open) {
      origin.onMessage((Message.ToLeader) message);
    }
  }

  private void receiveAtOrigin(Message message) {
    if (toLeader.open) {
      forwarder.onMessage((Message.ToOrigin) message, toLeader);
    }
  }

  private static final class Direction implements Link {
    private final Executor network;
    private final Consumer<Message> handler;
    private boolean open = true;

    Direction(Executor network, Consumer<Message> handler) {
      this.network = network;
      this.handler = handler;
    }

    @Override
    public void send(Message message) {
      if (open) {
        ByteSink sink = new ByteSink(64);
        MessageCodec.encode(message, sink, sink::block);
        network.execute(() ->
            handler.accept(
                MessageCodec.decode(
                    new ByteSource(ByteBuffer.wrap(sink.array(), 0, sink.size())))));
      }
    }

    @Override
    public boolean isOpen() {
      return open;
    }

    @Override
    public boolean isCongested() {
      return false;
    }
  }
}
