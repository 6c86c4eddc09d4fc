package io.flotilla.node.shard;

import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.UnloggedRead;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.reply.Reply;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * Runs reads in one pass of the shard loop until they have used up a budget of reply bytes or work.
 * A read that starts gets its full limits, regardless of what earlier reads used. Quick reads, such
 * as GET, have a separate budget, so they do not wait for slow ones. Confined to the shard loop.
 */
final class ReadPass {
  /** The reply bytes after which no further read starts. */
  private static final long MAX_BYTES = 4 << 20;

  /** The work after which no further read starts: about 10 ms. */
  private static final long MAX_STEPS = 1_000_000;

  /** The largest reply for {@link ReplyCapacity#SMALL}. */
  private static final long SMALL_BYTES = 16 << 10;

  private static final Reply DISCONNECTED = Reply.error("ERR the client has disconnected");

  private final ShardReplica shard;
  private final ShardStateMachine machine;
  private final LocalShards node;
  private final SplittableRandom random = new SplittableRandom();
  private final UnloggedRead context = new UnloggedRead();

  private long limitBytes;
  private final Budget quick = new Budget();
  private final Budget slow = new Budget();

  // Usage of the last read, or of all reads of a transaction so far.
  private long itemBytes;
  private long itemSteps;

  private static final class Budget {
    long bytes;
    long steps;

    void renew() {
      bytes = 0;
      steps = 0;
    }

    boolean isSpent() {
      return bytes >= MAX_BYTES || steps >= MAX_STEPS;
    }
  }

  ReadPass(ShardReplica shard, ShardStateMachine machine, LocalShards node) {
    this.shard = shard;
    this.machine = machine;
    this.node = node;
  }

  /**
   * Starts a pass.
   *
   * @param renewsSlow false to carry over the slow reads' remaining budget from earlier passes
   */
  void begin(boolean renewsSlow) {
    shard.events.begin(true);
    limitBytes = node.budgets.readBytes();
    context.limitBytes(limitBytes);
    quick.renew();
    if (renewsSlow) {
      slow.renew();
    }
  }

  boolean isExhausted() {
    return quick.isSpent() || slow.isSpent();
  }

  private Budget budgetOf(Request request) {
    return request.mayBeSlow() ? slow : quick;
  }

  /**
   * Runs a read if it is allowed to run now.
   *
   * @return its reply; {@link Reply#DEFERRED} if the pass's budget is exhausted, there is no
   *     capacity for the reply or a key is locked; null if it must wait for the replicated clock
   */
  @Nullable Reply read(Request request, long nowMillis) {
    ReplyCapacity capacity = request.replyCapacity();
    if (capacity == ReplyCapacity.CLOSED) {
      return DISCONNECTED;
    }
    if (request.continuesTransaction()) {
      if (itemBytes > limitBytes) {
        return Meter.replyTooLarge(limitBytes);
      }
      return itemSteps > machine.maxSteps()
          ? Meter.tooMuchWork(machine.maxSteps())
          : run(request, nowMillis, ReplyCapacity.ANY);
    }
    if (budgetOf(request).isSpent() || !request.fits(capacity)) {
      return Reply.DEFERRED;
    }
    itemBytes = 0;
    itemSteps = 0;
    return run(request, nowMillis, capacity);
  }

  private @Nullable Reply run(Request request, long nowMillis, ReplyCapacity capacity) {
    if (request.lacksSlots(shard.slots())) {
      return Request.SLOTS_MOVED;
    }
    shard.onReadStarted(request);
    context
        .caller(request.caller)
        .scope(request.scope())
        .usesKeys(request.usesKeys())
        .ignoresLocks(LockedReads.mayIgnore(request, machine.locks()));
    if (request.mayBeSlow() && request.command().runsScript()) {
      context.leaderMicros(shard.clock.nowMicros());
    }
    Reply reply =
        machine.read(context, request.command(), request.argv(), nowMillis, random.nextLong());
    if (reply instanceof Reply.Deferred) {
      shard.onReadFinished(request, null);
      return reply;
    }
    long replyBytes = context.replyBytes();
    Budget budget = budgetOf(request);
    budget.bytes += replyBytes;
    budget.steps += context.steps();
    if (reply != null && capacity == ReplyCapacity.SMALL && replyBytes > SMALL_BYTES) {
      // The size is known only after running it. A lower limit would not work: a script could catch
      // the error.
      request.hasLargeReply = true;
      shard.onReadFinished(request, null);
      return Reply.DEFERRED;
    }
    shard.onReadFinished(request, reply);
    if (reply != null) {
      reply = request.stamped(reply, machine);
      itemBytes += replyBytes;
      itemSteps += context.steps();
      request.readAtIndex = machine.appliedIndex();
      request.onReplyBuilt(reply, replyBytes);
    }
    return reply;
  }
}
