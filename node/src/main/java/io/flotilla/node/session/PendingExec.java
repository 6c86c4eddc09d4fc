package io.flotilla.node.session;

import io.flotilla.node.session.SessionPauseReasons.Reason;
import io.flotilla.node.shard.CommandTime;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.List;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * Builds EXEC's reply by interleaving the shard's replies with those of the node commands, which
 * run or {@linkplain EntryCommand#finish finish} at this point, one after another.
 */
final class PendingExec {
  /** Assumed size of a pending node command reply: about the size of INFO. */
  private static final long AWAITED_REPLY_BYTES = 16 << 10;

  private final Session session;
  private final SessionContext context;

  /** The session's transactions with node commands left to run. Only the first one runs. */
  private final Queue<PendingExec> pendingExecs;

  private final ClientRequest exec;
  private final List<ClientRequest> commands;
  private final TransactionAccess access;
  private final TransactionPlan plan;
  private final @Nullable TransactionLimits limits;
  private final Reply[] replies;

  /** Whether later requests wait for its reply, because it may change how they are handled. */
  private final boolean changesSession;

  private int missing;
  private final NodeReplyLimit replyLimit = new NodeReplyLimit();
  private List<? extends Reply> shardReplies = List.of();
  private int nextShardReply;
  private boolean timesEachCommand;
  private List<CommandTime> commandTimes = List.of();
  private int nextTime;
  private int nextCommand;
  private boolean startingCommand;

  /** The database of the next command. A SELECT after EXEC may have changed the session's. */
  private int database;

  /** The node commands that have started and not yet replied. */
  private int running;

  /** Whether the next pass waits for the reply to a node command. */
  private boolean paused;

  /** The permissions that the commands were checked against. */
  private final Permissions checkedPermissions;

  PendingExec(
      Session session,
      Queue<PendingExec> pendingExecs,
      ClientRequest exec,
      List<ClientRequest> commands,
      TransactionAccess access,
      TransactionPlan plan,
      @Nullable TransactionLimits limits) {
    this.session = session;
    this.context = session.context();
    this.pendingExecs = pendingExecs;
    this.checkedPermissions = session.permissions();
    this.exec = exec;
    exec.outliveConnection();
    this.database = exec.database();
    this.commands = commands;
    this.access = access;
    this.plan = plan;
    this.limits = limits;
    this.replies = new Reply[commands.size()];
    this.missing = replies.length + 1;
    this.changesSession = plan.holdsLaterRequests();
    if (changesSession) {
      session.waits().begin(Reason.CHANGING_SESSION);
    }
  }

  /** Like {@link #onShardReply}, for a transaction that went through the log. */
  void onEntryApplied(Reply fromShard, List<CommandTime> times) {
    timesEachCommand = context.router().table().view().featureLevel() >= FeatureLevel.COMMAND_TIMES;
    commandTimes = times;
    onShardReply(fromShard);
  }

  /** Receives the shard's replies, or a single reply that replaces them all. */
  void onShardReply(Reply fromShard) {
    if (fromShard instanceof Reply.Array array) {
      begin(array.elements());
    } else {
      commands.forEach(each -> each.audit(fromShard));
      finish(fromShard);
    }
  }

  void begin(List<? extends Reply> fromShard) {
    exec.replyStarted();
    if (!timesEachCommand) {
      session.replyQueue().recordTransaction(exec, commands);
    }
    shardReplies = fromShard;
    pendingExecs.add(this);
    if (pendingExecs.size() == 1) {
      run();
    }
  }

  ClientRequest request() {
    return exec;
  }

  @Nullable TransactionLimits limits() {
    return limits;
  }

  boolean isStartingCommand() {
    return startingCommand;
  }

  /**
   * Runs this EXEC, the oldest, for one pass of the loop, and schedules the next pass if needed.
   */
  private void run() {
    boolean finished = runPass();
    if (finished) {
      pendingExecs.remove();
    }
    SessionPauseReasons waits = session.waits();
    boolean resumes = pendingExecs.isEmpty() && waits.has(Reason.EXECUTING);
    if (resumes) {
      waits.end(Reason.EXECUTING);
    } else if (!pendingExecs.isEmpty()) {
      waits.begin(Reason.EXECUTING);
      if (!paused) {
        session.connection().loop().schedule(pendingExecs.element()::run, 1);
      }
    }
    if (finished) {
      countDown();
    }
    if (resumes) {
      waits.resume();
    }
  }

  /**
   * Continues for about {@link Session#MAX_BUSY_NANOS}; returns whether all commands have started.
   */
  @SuppressWarnings("ReferenceEquality") // permissions are immutable, and replaced on each change
  private boolean runPass() {
    long busyNanos = 0;
    while (nextCommand < replies.length && busyNanos < Session.MAX_BUSY_NANOS) {
      if (running > 0 && !mayOverlapPrevious(nextCommand)) {
        paused = true;
        break;
      }
      int i = nextCommand++;
      ClientRequest each = commands.get(i);
      if (plan.hasPreparation(i)) {
        nextShardReply++;
      }
      Reply rejection = access.rejection(i);
      if (rejection != null) {
        each.entry().recordRejection();
        put(i, rejection);
      } else if (session.shards().runsOnShard(each.entry())) {
        each.addExecutionTime(nanosAt(nextShardReply));
        Reply reply = shardReplies.get(nextShardReply++);
        if (PlainTransactionRoute.isSelect(each.entry()) && !(reply instanceof Reply.Error)) {
          database = DatabaseArguments.parse(each.arguments()[1]);
          session.client().database(database);
        }
        onShardCommandReply(i, reply);
      } else if (plan.hasEntryCommand(i)) {
        long startNanos = context.nanoTime();
        runOnNode(i, each, shardReplies.get(nextShardReply++));
        busyNanos += context.nanoTime() - startNanos;
      } else if (session.isClosed()
          && each.entry().command().has(CommandTrait.NEEDS_OPEN_CONNECTION)) {
        put(i, Reply.NIL);
      } else {
        long startNanos = context.nanoTime();
        Permissions permissions = session.permissions();
        Denial denial =
            permissions == checkedPermissions
                ? null
                : permissions.denial(each.entry().command(), each.arguments());
        if (denial == null) {
          runOnNode(i, each, null);
        } else {
          each.entry().recordRejection();
          put(i, denial.reply());
        }
        busyNanos += context.nanoTime() - startNanos;
      }
    }
    session.addBusyTime(busyNanos);
    return nextCommand == replies.length;
  }

  /**
   * Messages stay in order, and reports change nothing, so a series of either runs concurrently.
   */
  private boolean mayOverlapPrevious(int position) {
    BoundCommand entry = commands.get(position).entry();
    return entry.equals(commands.get(position - 1).entry())
        && (entry.command().has(CommandTrait.PUBLISHES)
            || entry.command().fullName().equals("info"));
  }

  /** A fast command's reply is no larger than its request, so it is not limited. */
  private void runOnNode(int at, ClientRequest command, @Nullable Reply fromShard) {
    boolean limited = !command.entry().command().has(CommandFlag.FAST);
    if (limited && replyLimit.refuses(command.entry().command())) {
      command.entry().recordRejection();
      put(at, NodeReplyLimit.EXCEEDED);
      return;
    }
    if (limited) {
      replyLimit.add(command.entry().command(), AWAITED_REPLY_BYTES);
    }
    NodeCommand.ReplyCallback callback =
        reply -> {
          if (limited) {
            long bytes = ReplySize.of(reply);
            replyLimit.add(command.entry().command(), bytes - AWAITED_REPLY_BYTES);
            session.flow().hold(exec, bytes);
          }
          onAwaitedReply(at, reply);
        };
    if (command.entry().command().fullName().equals("client|pause")) {
      exec.markPausesClients();
    }
    running++;
    startingCommand = true;
    EntryCommand part = context.registry().entryCommand(command.entry());
    // A shard reaches a feature level shortly after the cluster does.
    if (part == null
        || fromShard == null
        || (fromShard instanceof Reply.Error
            && fromShard.equals(RedisErrors.notForShard(command.entry().command().fullName())))) {
      command.entry().runner().runInExec(session, command, callback);
    } else {
      part.finish(session, command, fromShard, callback);
    }
    startingCommand = false;
  }

  private void onShardCommandReply(int at, Reply reply) {
    if (commands.get(at).entry().flushesFirstDatabase(database) && Reply.OK.equals(reply)) {
      running++;
      context.registry().flushListener().onFlushed(session, last -> onAwaitedReply(at, last));
    } else {
      onReply(at, reply);
    }
  }

  private void onAwaitedReply(int at, Reply reply) {
    running--;
    onReply(at, reply);
    if (paused) {
      paused = false;
      session.connection().loop().execute(this::run);
    }
  }

  /** The time of the entry's command at this position, which must increase with each call. */
  private long nanosAt(int position) {
    while (nextTime < commandTimes.size() && commandTimes.get(nextTime).position() <= position) {
      CommandTime time = commandTimes.get(nextTime++);
      if (time.position() == position) {
        return time.nanos();
      }
    }
    return 0;
  }

  private void onReply(int at, Reply reply) {
    ClientRequest command = commands.get(at);
    command.entry().recordNestedCall(reply instanceof Reply.Error);
    if (timesEachCommand || !command.entry().isShardCommand()) {
      session.replyQueue().recordTime(command);
    }
    put(at, reply);
  }

  private void put(int at, Reply reply) {
    if (reply instanceof Reply.Error error) {
      context.counters().error(error);
    }
    commands.get(at).auditInExec(database, reply);
    replies[at] = reply;
    countDown();
  }

  private void countDown() {
    if (--missing == 0) {
      finish(Reply.array(List.of(replies)));
    }
  }

  private void finish(Reply reply) {
    if (limits != null) {
      limits.close();
    }
    if (changesSession) {
      exec.replyStarted();
      session.transactionEnded();
    }
    exec.complete(reply);
    if (changesSession) {
      session
          .connection()
          .loop()
          .execute(() -> {
            session.waits().end(Reason.CHANGING_SESSION);
            session.waits().resume();
          });
    }
  }
}
