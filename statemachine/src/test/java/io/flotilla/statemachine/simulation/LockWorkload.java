package io.flotilla.statemachine.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.LockFootprint;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.List;
import java.util.Random;

/** Generates steps that lock and unlock the keys of a {@link BlockingWorkload}, without effects. */
final class LockWorkload {
  private static final NodeId NODE = new NodeId("cc".repeat(20));
  private static final ShardId HOME = new ShardId("5".repeat(40));

  private final Random random;
  private long number;

  LockWorkload(Random random) {
    this.random = random;
  }

  /** Returns the entry that registers the steps' sender, and fails on any event of a locked key. */
  static LogEntry attach(ShardStateMachine machine) {
    TransactionId nobody = new TransactionId(HOME, 0, 0);
    machine.observer((database, eventClass, event, key) -> {
      List<DatabaseKey> keys = List.of(new DatabaseKey(database, key));
      assertThat(machine.locks().blocks(LockFootprint.of(lock(nobody, keys, false))))
          .as("%s on the locked key %s", event, Ascii.text(key))
          .isFalse();
    });
    return new LogEntry.OpenSender(0, NODE, 1);
  }

  BatchItem next(ShardStateMachine machine) {
    List<BatchItem> aborts = aborts(machine);
    if (!aborts.isEmpty() && random.nextInt(3) > 0) {
      return aborts.get(random.nextInt(aborts.size()));
    }
    long sender = machine.senderId(NODE, 1);
    List<DatabaseKey> keys =
        random
            .ints(random.nextInt(8) == 0 ? 0 : 1 + random.nextInt(2), 0, BlockingWorkload.KEYS)
            .mapToObj(key -> new DatabaseKey(Ascii.bytes("{k}" + key)))
            .toList();
    return item(
        sender, lock(new TransactionId(HOME, sender, number + 1), keys, random.nextBoolean()));
  }

  /** The steps that release all locks. */
  List<BatchItem> aborts(ShardStateMachine machine) {
    return machine.transactions().open().stream()
        .map(open -> item(0, new TransactionStep.Abort(open.id())))
        .toList();
  }

  private static TransactionStep.Lock lock(
      TransactionId id, List<DatabaseKey> keys, boolean waits) {
    return new TransactionStep.Lock(id, keys, List.of(), keys.isEmpty(), waits, false, false);
  }

  private BatchItem item(long sender, TransactionStep step) {
    number++;
    return new BatchItem.Forwarded(
        sender,
        number,
        number,
        false,
        0,
        Scope.CLUSTER,
        new BatchItem.Single(StepCodec.encode(step)));
  }
}
