package io.flotilla.statemachine.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/**
 * Workers blocked on one list of a {@link ModelShard}, checked against two plain queues: each
 * element goes to the oldest worker, exactly once.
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

  /** The number of workers that got an element after blocking. */
  long served() {
    return served;
  }

  void step(Random random, long timestamp) {
    switch (random.nextInt(6)) {
      case 0 -> withdraw(random, timestamp);
      case 1, 2 -> push(timestamp);
      default -> pop(timestamp);
    }
  }

  /** Called after the new leader has applied the first entry of its term. */
  void elected() {
    workers.forEach(worker -> assertThat(shard.outcomeOf(worker)).isEqualTo("dropped"));
    workers.clear();
  }

  private void push(long timestamp) {
    String element = "job" + number;
    commit(timestamp, "RPUSH", "queue", element);
    if (workers.isEmpty()) {
      elements.add(element);
    } else {
      assertThat(shard.outcomeOf(workers.removeFirst())).isEqualTo(popped(element));
      served++;
    }
  }

  private void pop(long timestamp) {
    long index = commit(timestamp, "BLPOP", "queue", "0");
    if (elements.isEmpty()) {
      workers.add(new Waiter.Name(index, 0));
    } else {
      assertThat(shard.repliesTo(index)).containsExactly(popped(elements.remove()));
    }
  }

  private void withdraw(Random random, long timestamp) {
    if (!workers.isEmpty()) {
      Waiter.Name worker = workers.remove(random.nextInt(workers.size()));
      shard.commit(new LogEntry.Withdraw(timestamp, worker));
      shard.leader().catchUp();
      assertThat(shard.outcomeOf(worker)).isEqualTo("withdrawn");
    }
  }

  private static String popped(String element) {
    return "[\"queue\" \"" + element + "\"]";
  }

  private long commit(long timestamp, String... args) {
    BatchItem item =
        new BatchItem.Single(Arrays.stream(args).map(Ascii::bytes).toArray(byte[][]::new));
    long index =
        shard.commit(new LogEntry.Batch(new BatchId(NODE, 1, ++number), timestamp, List.of(item)));
    shard.leader().catchUp();
    return index;
  }
}
