package io.flotilla.node.transactions;

import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;

/**
 * Orders this node's blocked clients that consume from the same keys. Only the oldest one waits at
 * the shards, so an element wakes one client per node, and the node serves them in arrival order.
 *
 * <p>Thread-safe.
 */
final class WaitQueues {
  /**
   * Identifies the clients that the same elements satisfy.
   *
   * @param keys the encoded type and keys
   */
  record Key(ByteBuffer keys) {
    static Key of(Collection<TransactionStep.Await> steps) {
      TransactionStep all =
          new TransactionStep.Await(
              steps.iterator().next().type(),
              steps.stream().flatMap(step -> step.keys().stream()).distinct().sorted().toList(),
              List.of());
      return new Key(ByteBuffer.wrap(StepCodec.encode(all)[1]));
    }
  }

  private final Map<Key, SequencedSet<Position>> queues = new HashMap<>();

  /**
   * Adds a client at the end of a queue.
   *
   * @param onFirst runs when it has become the first, unless it is so from the start; must not
   *     block
   */
  synchronized Position join(Key key, Runnable onFirst) {
    SequencedSet<Position> queue = queues.computeIfAbsent(key, unused -> new LinkedHashSet<>());
    Position position = new Position(key, queue, onFirst);
    queue.add(position);
    return position;
  }

  /** A client's place in its queue, which it keeps while its attempts find nothing. */
  final class Position {
    private final Key key;
    private final SequencedSet<Position> queue;
    private final Runnable onFirst;
    private volatile boolean first;

    private Position(Key key, SequencedSet<Position> queue, Runnable onFirst) {
      this.key = key;
      this.queue = queue;
      this.onFirst = onFirst;
      this.first = queue.isEmpty();
    }

    boolean isFirst() {
      return first;
    }

    /** Leaves the queue. Called once. */
    void leave() {
      synchronized (WaitQueues.this) {
        queue.remove(this);
        if (queue.isEmpty()) {
          queues.remove(key);
        } else if (first) {
          queue.getFirst().first = true;
          queue.getFirst().onFirst.run();
        }
      }
    }
  }
}
