package io.flotilla.node.proposal;

import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.reply.Reply;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * Runs reads in one turn of a shard's loop until they have made enough bytes or done enough work. A
 * read that starts has its full limits, whatever those before it used. Quick reads, such as GET,
 * have a budget of their own, so they do not wait for slow ones. On the shard's loop.
 */
final class ReadTurn {
  /** The reply bytes after which no further read starts. */
  private static final long MAX_BYTES = 4 << 20;

  /** The work after which no further read starts: about 10 ms. */
  private static final long MAX_STEPS = 1_000_000;

  /** The largest reply for {@link ReplyRoom#SMALL}. */
  private static final long SMALL_BYTES = 16 << 10;

  private static final Reply UNREAD = Reply.error("ERR the client has disconnected");

  private final ShardReplica shard;
  private final ShardMachine machine;
  private final LocalShards node;
  private final SplittableRandom dice = new SplittableRandom();

  private long limitBytes;
  private final Budget quick = new Budget();
  private final Budget slow = new Budget();

  // Of the last read, or of all reads of a transaction so far.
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

  ReadTurn(ShardReplica shard, ShardMachine machine, LocalShards node) {
    this.shard = shard;
    this.machine = machine;
    this.node = node;
  }

  /**
   * Starts a turn.
   *
   * @param renewsSlow false to leave slow reads what the turns before have left them
   */
  void begin(boolean renewsSlow) {
    shard.news.begin(true);
    limitBytes = node.budgets.readBytes();
    machine.limitReads(limitBytes);
    quick.renew();
    if (renewsSlow) {
      slow.renew();
    }
  }

  boolean isOver() {
    return quick.isSpent() || slow.isSpent();
  }

  private Budget budgetOf(Request request) {
    return request.mayBeSlow() ? slow : quick;
  }

  /**
   * Runs a read if it may run now.
   *
   * @return its reply; {@link Reply#DEFERRED} if the turn is over or there is no room for the
   *     reply; null if it must wait for machine time
   */
  @Nullable Reply read(Request request, long nowMillis) {
    ReplyRoom room = request.room();
    if (room == ReplyRoom.CLOSED) {
      return UNREAD;
    }
    if (request.continuesTransaction()) {
      if (itemBytes > limitBytes) {
        return Meter.replyTooLarge(limitBytes);
      }
      return itemSteps > machine.maxSteps()
          ? Meter.tooMuchWork(machine.maxSteps())
          : run(request, nowMillis, ReplyRoom.ANY);
    }
    if (budgetOf(request).isSpent() || !request.fits(room)) {
      return Reply.DEFERRED;
    }
    itemBytes = 0;
    itemSteps = 0;
    return run(request, nowMillis, room);
  }

  private @Nullable Reply run(Request request, long nowMillis, ReplyRoom room) {
    machine.countUses(request.usesKeys());
    Reply reply =
        machine.read(request.command(), request.argv(), request.caller, nowMillis, dice.nextLong());
    long made = machine.lastReadBytes();
    Budget budget = budgetOf(request);
    budget.bytes += made;
    budget.steps += machine.lastReadSteps();
    if (reply != null && room == ReplyRoom.SMALL && made > SMALL_BYTES) {
      // Only running it tells the size. A lower limit would not do: a script could catch the error.
      request.hasLargeReply = true;
      shard.hasRead(request, null);
      return Reply.DEFERRED;
    }
    shard.hasRead(request, reply);
    if (reply != null) {
      itemBytes += made;
      itemSteps += machine.lastReadSteps();
      request.made(made);
    }
    return reply;
  }
}
