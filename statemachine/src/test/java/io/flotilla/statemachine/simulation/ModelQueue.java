package io.flotilla.statemachine.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/**
 * Workers that wait at one list of a {@link ModelShard}, held against two plain queues: each
 * element goes to the oldest worker, once.
 */
final class ModelQueue {
  private static final NodeId NODE = new NodeId("cc".repeat(20));

  private final ModelShard shard;
  private final ArrayDeque<String> elements = new ArrayDeque<>();
  private final List<Waiter.Name> workers = new ArrayList<>();
  private long number;
  private long served;

  ModelQueue(ModelShard shard) {
    this.shard = shard;
  }

  /** How many workers got an element after waiting. */
  long served() {
    return served;
  }

  void step(Random random, long stamp) {
    switch (random.nextInt(6)) {
      case 0 -> withdraw(random, stamp);
      case 1, 2 -> push(stamp);
      default -> pop(stamp);
    }
  }

  /** The new leader has applied the first entry of its term. */
  void elected() {
    workers.forEach(worker -> assertThat(shard.fateOf(worker)).isEqualTo("dropped"));
    workers.clear();
  }

  private void push(long stamp) {
    String element = "job" + number;
    commit(stamp, "RPUSH", "queue", element);
    if (workers.isEmpty()) {
      elements.add(element);
    } else {
      assertThat(shard.fateOf(workers.removeFirst())).isEqualTo(popped(element));
      served++;
    }
  }

  private void pop(long stamp) {
    long index = commit(stamp, "BLPOP", "queue", "0");
    if (elements.isEmpty()) {
      workers.add(new Waiter.Name(index, 0));
    } else {
      assertThat(shard.repliesTo(index)).containsExactly(popped(elements.remove()));
    }
  }

  private void withdraw(Random random, long stamp) {
    if (!workers.isEmpty()) {
      Waiter.Name worker = workers.remove(random.nextInt(workers.size()));
      shard.commit(new Entry.Withdraw(stamp, worker));
      shard.leader().catchUp();
      assertThat(shard.fateOf(worker)).isEqualTo("withdrawn");
    }
  }

  private static String popped(String element) {
    return "[\"queue\" \"" + element + "\"]";
  }

  private long commit(long stamp, String... words) {
    Item item = new Item.Single(Arrays.stream(words).map(Ascii::bytes).toArray(byte[][]::new));
    long index =
        shard.commit(new Entry.Batch(new BatchId(NODE, 1, ++number), stamp, List.of(item)));
    shard.leader().catchUp();
    return index;
  }
}
