package io.flotilla.node.forwarding;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.shard.SimulatedReplicas;
import io.flotilla.node.shard.SimulatedReplicas.Host;
import io.flotilla.node.shard.hooks.NoListeners;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Gives each node of a simulated shard a real {@link Forwarder} and {@link Receiver}. Their links
 * encode every message, delay it and break; what was sent over a broken link may still arrive, long
 * after its copy on the next link.
 */
final class SimulatedOrigins {
  private final Admission admission =
      new Admission() {
        @Override
        public @Nullable Reply growthRejection(Command command, GroupId shard) {
          return faults && random.nextInt(60) == 0 ? Meter.OUT_OF_MEMORY : null;
        }

        @Override
        public @Nullable Reply blockingRejection(byte[][] argv, long blockedBytes) {
          return null;
        }
      };

  /** A node's forwarding. */
  record Node(Host host, LeaderHints hints, Forwarder forwarder, Receiver receiver) {}

  final SimulatedReplicas replicas;
  final List<Node> nodes = new ArrayList<>();

  /** Counts the runs that all leaders hold for other nodes. */
  final RequestMemoryLimit requests = new RequestMemoryLimit(1 << 20, 2 << 20, new MemoryPool(0));

  /** Has their memory: a use gets 3 MiB of it. */
  final MemoryPool pool = new MemoryPool(9 << 20);

  /** The nodes that keep sending to their leader for as long as it considers itself the leader. */
  final List<Node> lateLearners = new ArrayList<>();

  private final Random random;
  private final UnaryOperator<Message> tamper;
  private final List<Wire> wires = new ArrayList<>();
  private final int breakOneIn;
  private boolean faults;

  /** Whether the nodes learn of new leaders. */
  boolean spreadsHints = true;

  /**
   * Creates the nodes and connects them.
   *
   * @param tamper changes each message between nodes, to inject a bug
   */
  SimulatedOrigins(long seed, Random random, UnaryOperator<Message> tamper) {
    this.replicas = new SimulatedReplicas(seed);
    this.random = random;
    this.tamper = tamper;
    this.breakOneIn = 50 << random.nextInt(6);
    Duration deadline = Duration.ofMillis(20L << random.nextInt(5));
    for (Host host : replicas.hosts()) {
      LeaderHints hints = new LeaderHints();
      TrackingRelay relay = new TrackingRelay(host.home(), NoListeners.INSTANCE);
      Receiver receiver =
          new Receiver(
              host.home(),
              group -> host.shard(),
              SimulatedReplicas.TABLE,
              admission,
              new RunMemory(requests, pool, () -> Long.MAX_VALUE, host.home(), deadline),
              relay);
      Forwarder forwarder =
          new Forwarder(
              host.home(),
              1,
              () -> List.of(replicas.group()),
              hints,
              NoListeners.INSTANCE,
              () -> 0,
              deadline,
              replicas::nanos,
              HeapPlan.ofProcess());
      forwarder.setNetworkDelays(group -> seed % 4 == 0 ? 0 : 1_000_000);
      forwarder.start(host.id(), receiver, () -> false, true);
      nodes.add(new Node(host, hints, forwarder, receiver));
    }
    for (Node from : nodes) {
      nodes.stream().filter(to -> !to.equals(from)).forEach(to -> connect(from, to));
    }
    faults(false);
  }

  boolean hasFaults() {
    return faults;
  }

  void faults(boolean enabled) {
    faults = enabled;
    replicas.faultFree(!enabled);
  }

  private void connect(Node from, Node to) {
    Wire wire = new Wire(from, to);
    wires.add(wire);
    from.host.home().execute(() -> from.forwarder.linkUp(to.host.id(), wire.toLeader));
  }

  void step() {
    replicas.step();
    Wire wire = wires.get(random.nextInt(wires.size()));
    if (faults && wire.originOpen && random.nextInt(breakOneIn) == 0) {
      wire.breakAtOrigin();
    } else if (wire.originOpen || !faults || random.nextInt(20) == 0) {
      wire.deliver();
    }
    // Each node learns of a new leader at its own time.
    ShardLog.LeaderHint hint = anyNode().host.leader().get();
    if (spreadsHints && hint != null && random.nextInt(8) == 0) {
      Node node = anyNode();
      if (!faults || !lateLearners.contains(node) || !presumedLeaderLeads(node)) {
        node.hints.offer(replicas.group(), hint);
      }
    }
  }

  private boolean presumedLeaderLeads(Node origin) {
    ShardLog.LeaderHint hint = origin.hints.leader(replicas.group());
    return hint != null
        && nodes.stream()
            .anyMatch(node -> node.host.id().equals(hint.node()) && node.host.shard().isLeading());
  }

  void step(int count) {
    for (int i = 0; i < count; i++) {
      step();
    }
  }

  void stepUntil(BooleanSupplier condition) {
    for (int i = 0; !condition.getAsBoolean(); i++) {
      assertThat(i).as("steps until the condition holds").isLessThan(200_000);
      if (i % 500 == 0) {
        replicas.campaignIfLeaderless();
      }
      step();
    }
  }

  /** Breaks every link, so that the origins send their open runs again. */
  void breakLinks() {
    wires.stream().filter(wire -> wire.originOpen).toList().forEach(Wire::breakAtOrigin);
  }

  Node anyNode() {
    return nodes.get(random.nextInt(nodes.size()));
  }

  /** One connection from an origin to another node. */
  private final class Wire {
    final Node from;
    final Node to;
    final Pipe toLeader = new Pipe(() -> this.originOpen);
    final Pipe toOrigin = new Pipe(() -> this.leaderOpen);
    final Receiver.Origin origin;
    boolean originOpen = true;
    boolean leaderOpen = true;

    Wire(Node from, Node to) {
      this.from = from;
      this.to = to;
      this.origin = to.receiver.open(from.host.id(), toOrigin);
    }

    void breakAtOrigin() {
      originOpen = false;
      from.host.home().execute(() -> from.forwarder.linkDown(to.host.id()));
      connect(from, to);
    }

    void deliver() {
      if (faults && toLeader.messages.peek() instanceof Message.Execute && random.nextInt(8) == 0) {
        toLeader.messages.add(toLeader.messages.remove()); // as when a run waits at the leader
      }
      for (int n = random.nextInt(4); n > 0 && !toLeader.messages.isEmpty(); n--) {
        Message message = tamper.apply(toLeader.messages.remove());
        if (faults && message instanceof Message.Execute run && random.nextInt(40) == 0) {
          toOrigin.send(MemoryRejection.OVERLOADED.resultOf(run.group(), run.attempt()));
        } else {
          to.host.home().execute(() -> origin.onMessage((Message.ToLeader) message));
        }
      }
      for (int n = random.nextInt(4); n > 0 && originOpen && !toOrigin.messages.isEmpty(); n--) {
        Message message = tamper.apply(toOrigin.messages.remove());
        from.host
            .home()
            .execute(() -> from.forwarder.onMessage((Message.ToOrigin) message, toLeader));
      }
      if (!originOpen && (toLeader.messages.isEmpty() || random.nextInt(4) == 0)) {
        wires.remove(this);
        to.host
            .home()
            .execute(() -> {
              leaderOpen = false;
              origin.closed();
            });
      }
    }
  }

  /** One direction of a wire. */
  private final class Pipe implements Link {
    final Queue<Message> messages = new ArrayDeque<>();
    private final BooleanSupplier open;

    Pipe(BooleanSupplier open) {
      this.open = open;
    }

    @Override
    public void send(Message message) {
      ByteSink sink = new ByteSink(64);
      MessageCodec.encode(message, sink, sink::block);
      if (isOpen()) {
        messages.add(MessageCodec.decode(new ByteSource(sink.toByteArray())));
      }
    }

    @Override
    public boolean isOpen() {
      return open.getAsBoolean();
    }

    @Override
    public boolean isCongested() {
      return faults && random.nextInt(50) == 0;
    }

    @Override
    public boolean hasBacklog() {
      return isCongested();
    }
  }
}
