package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.shard.SimulatedShard.Node;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.OpenTransaction;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Takes locks on the keys of a {@link SimulatedShard} while its node leads, and releases any. */
final class SimulatedLocker implements ConnectionListener {
  private static final ShardId HOME = new ShardId("5".repeat(40));
  private static final int MAX_PENDING_LOCKS = 3;

  private final Node node;
  private @Nullable CompletableFuture<Long> sender;
  private long number;
  private int pendingLocks;
  private int pendingAborts;

  /** The LOCK steps that have succeeded. */
  long granted;

  SimulatedLocker(Node node) {
    this.node = node;
  }

  /** Whether no step is pending and this replica has no locks. */
  boolean isQuiet() {
    return pendingLocks == 0 && pendingAborts == 0 && !node.shard.hasLocks();
  }

  void sendSome() {
    Random random = node.world.random;
    if (!node.shard.isLeading() || !node.shard.features().supportsChains()) {
      return;
    }
    if (node.shard.hasLocks()
        && pendingAborts == 0
        && (!node.world.sending || random.nextInt(3) == 0)) {
      for (OpenTransaction open : node.query(machine -> machine.transactions().open())) {
        pendingAborts++;
        send(0, new TransactionStep.Abort(open.id()), () -> pendingAborts--);
      }
    }
    if (!node.world.sending) {
      return;
    }
    if (sender == null || sender.isCompletedExceptionally()) {
      // The node's own ID may belong to its forwarder.
      sender = node.shard.openSender(new NodeId("f" + node.member.id.hex().substring(1)), 1);
    } else if (sender.isDone() && pendingLocks < MAX_PENDING_LOCKS && random.nextInt(6) == 0) {
      List<DatabaseKey> keys =
          node.world.lockedKeys.stream()
              .filter(name -> random.nextBoolean())
              .map(name -> new DatabaseKey(Ascii.bytes(name)))
              .toList();
      TransactionId id = new TransactionId(HOME, sender.join(), number + 1);
      pendingLocks++;
      send(
          id.sender(),
          new TransactionStep.Lock(
              id, keys, List.of(), keys.isEmpty(), random.nextBoolean(), false, false),
          () -> pendingLocks--);
    }
  }

  private void send(long senderId, TransactionStep step, Runnable completed) {
    BatchItem item = new BatchItem.Single(StepCodec.encode(step));
    Request request =
        new Request(
            new BatchItem.Forwarded(senderId, ++number, 1, false, 0, Scope.CLUSTER, item), null) {
          @Override
          protected void onReply(Reply reply) {
            granted += reply instanceof Reply.Array ? 1 : 0;
            completed.run();
          }

          @Override
          protected void failed(Failure failure) {
            completed.run();
          }
        };
    node.home.now(() -> node.shard.strand(node.home, this).submit(request));
  }

  @Override
  public void onRequestsCompleted() {}

  @Override
  public void onBackpressureReleased() {}
}
