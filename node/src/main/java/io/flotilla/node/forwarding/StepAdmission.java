package io.flotilla.node.forwarding;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.shard.Request;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionStep;
import org.jspecify.annotations.Nullable;

/** The leader's rules for the steps of a transaction that it receives. */
final class StepAdmission {
  private static final byte[][] EVAL = {Ascii.bytes("EVAL")};

  private StepAdmission() {}

  /**
   * The error for a logged step; null if it may proceed. As for a script, an OOM error only marks a
   * LOCK, because its evaluation decides whether it adds data.
   */
  static @Nullable Reply rejection(Receiver receiver, ShardReplica shard, byte[][] argv) {
    TransactionStep.Kind kind = StepCodec.kindOf(argv);
    if (kind == TransactionStep.Kind.AWAIT) {
      return receiver.admission.blockingRejection(argv, shard.blockedBytes());
    }
    if (kind != TransactionStep.Kind.LOCK) {
      return null;
    }
    Command script = requireNonNull(receiver.table.find(EVAL));
    Reply rejection = receiver.admission.growthRejection(script, shard.group());
    return rejection == null
            || isOutOfMemory(rejection)
            || ((TransactionStep.Lock) StepCodec.decode(argv)).mayGrow()
        ? rejection
        : null;
  }

  static boolean isOutOfMemory(@Nullable Reply rejection) {
    return rejection instanceof Reply.Error error && error.code().equals("OOM");
  }

  /**
   * How an unlogged step reads. One with a transaction ID needs no ReadIndex round, because DECIDE
   * proves that the locks were held. One that follows a LOCK must stay behind it.
   */
  static Request.Kind readKind(byte[][] argv, boolean followsLock) {
    return followsLock || StepCodec.isReadWithoutLocks(argv)
        ? Request.Kind.READ
        : Request.Kind.STALE_READ;
  }
}
