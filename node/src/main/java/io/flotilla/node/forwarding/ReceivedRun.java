package io.flotilla.node.forwarding;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.forwarding.Message.End;
import io.flotilla.node.forwarding.Message.Outcome;
import io.flotilla.node.heap.ReplyParts;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.Request;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.shard.Strand;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.node.shard.hooks.ScriptCallListener;
import io.flotilla.node.shard.readindex.OriginTerm;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.keys.ScanCommand;
import io.flotilla.statemachine.coordinator.Resolver;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.statemachine.transactions.Stamping;
import io.flotilla.statemachine.transactions.StepCodec;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One attempt of a run at the leader. It submits each command as an ordinary request to a strand of
 * its own, so that batching, budgets and chunking work as they do for a local client, and sends one
 * result when all have completed.
 *
 * <p>Only a first attempt gets an error for a full heap or disk. An error for a later one could
 * contradict an earlier copy that has run; {@link RunMemory} and the entry budget still bound it.
 *
 * <p>Confined to the home loop, except where {@link Request} calls its parts on the shard loop.
 */
final class ReceivedRun implements ConnectionListener {
  /** After this many bytes of replies, the remaining reads return to their origin. */
  private static final long MAX_READ_REPLY_BYTES = 1 << 20;

  /** The same while the link is congested. A run that waited would keep its replies. */
  private static final long MAX_CONGESTED_READ_BYTES = 4 << 10;

  /** Smaller replies are covered by the reservation for their calls. */
  private static final long COUNTED_FROM_BYTES = 256;

  /** How often work that waits for a congested link checks it. */
  private static final long CONGESTION_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  /**
   * The silence after which a coordinator's waiting LOCKs are refused. It spans several
   * keep-alives, and ends before a resolver releases the locks that the coordinator has.
   */
  private static final long MAX_SILENCE_NANOS =
      TimeUnit.MILLISECONDS.toNanos(Resolver.SILENCE_MILLIS * 3 / 4);

  private static final Reply NOT_A_READ = Reply.error("ERR the leader does not know this command");

  private final Receiver receiver;
  private final Receiver.Origin origin;
  private final ShardReplica shard;
  private final Message.Execute execute;
  private final StepClass stepClass;
  private final Strand strand;
  private final List<Part> parts;
  private final ScriptCallRecorder.LineBudget lineBudget = new ScriptCallRecorder.LineBudget();

  /** The errors of the commands that follow the parts. */
  private List<Outcome> rejections = List.of();

  /** Its reservation in {@link RunMemory}; null once it is released. */
  private volatile RunMemory.@Nullable Claim claim;

  /** Whether the origin has been sent {@link Message.WaitsForLock}. A second report is harmless. */
  private volatile boolean reportedLockWait;

  /** Whether its client has given up. */
  private volatile boolean abandoned;

  /** Whether its logged commands carry the reply limit of their origin. */
  private boolean logsReplyLimit;

  private long term;
  private int missing;
  private boolean resultSent;

  /** The size of the reads' replies so far. Written on the shard loop. */
  private volatile long readBytes;

  /** The heap that those replies occupy, as reported to the link. Written on the shard loop. */
  private volatile long builtBytes;

  /** Set on the shard loop by a read whose origin will resend the reads after it. */
  private volatile boolean resendsRest;

  /** Set on the shard loop if it has published messages, whose delivery its result awaits. */
  private volatile @Nullable PubSubListener publishedTo;

  ReceivedRun(
      Receiver receiver,
      Receiver.Origin origin,
      ShardReplica shard,
      Message.Execute execute,
      RunMemory.Claim claim) {
    this.receiver = receiver;
    this.origin = origin;
    this.shard = shard;
    this.execute = execute;
    this.stepClass = StepClass.of(execute.calls().getFirst());
    this.claim = claim;
    if (stepClass != StepClass.NONE) {
      origin.lastStepNanos = shard.nanoTime();
    }
    OriginTerm originTerm =
        execute.originTerm() == OriginTerm.NONE || origin.link.isLocal()
            ? null
            : new OriginTerm(origin.node, execute.originTerm());
    this.strand = shard.strand(receiver.home, this, originTerm);
    this.parts = new ArrayList<>(execute.calls().size());
  }

  /** Starts the run. Logged commands wait for the link, because their replies cannot wait. */
  void startWhenPossible() {
    if (!origin.link.isOpen()) {
      releaseMemory();
      return;
    }
    if (execute.numbers() != null && mayWaitForLink() && origin.link.hasBacklog()) {
      receiver.home.schedule(this::startWhenPossible, CONGESTION_POLL_NANOS);
    } else {
      start();
    }
  }

  /** A step never does: its coordinator has reserved memory, and may hold locks. */
  private boolean mayWaitForLink() {
    return stepClass == StepClass.NONE && origin.link.isOpen();
  }

  /** Submits the commands up to the first that is rejected. */
  private void start() {
    term = shard.term();
    logsReplyLimit = shard.features().limitsForwardedReplies();
    if (stepClass == StepClass.NONE) {
      addCommands(execute.numbers());
    } else {
      addSteps(execute.numbers());
    }
    missing = parts.size();
    for (Part part : parts) {
      var unused = strand.submit(part); // The origin's window applies the backpressure.
    }
    onRequestsCompleted();
  }

  private void addCommands(Message.@Nullable Numbers numbers) {
    for (Call call : execute.calls()) {
      Command command =
          call.item() instanceof BatchItem.Single single
              ? receiver.table.find(single.argv())
              : null;
      Reply rejection = rejection(call.item(), command, numbers);
      boolean overLimit = command != null && isScriptOverLimit(command, rejection);
      if (rejection != null && !overLimit) {
        rejections = rejections.isEmpty() ? new ArrayList<>() : rejections;
        rejections.add(Outcome.of(rejection));
      } else if (!rejections.isEmpty()) {
        break;
      } else if (numbers == null) {
        parts.add(new Part(call, Request.Kind.READ, readCommand(call, requireNonNull(command))));
      } else {
        parts.add(new Part(call, logged(call, numbers, overLimit), command));
      }
    }
  }

  /** The error for a rejected LOCK is also the reply to its evaluation. */
  private void addSteps(Message.@Nullable Numbers numbers) {
    for (Call call : execute.calls()) {
      byte[][] argv = ((BatchItem.Single) call.item()).argv();
      if (numbers == null || !parts.isEmpty()) {
        parts.add(
            new Part(call, StepAdmission.readKind(argv, numbers != null), StepCodec.UNLOGGED));
        continue;
      }
      Reply rejection = StepAdmission.rejection(receiver, shard, argv);
      boolean overLimit = StepAdmission.isOutOfMemory(rejection);
      if (rejection != null && !overLimit && !numbers.resent()) {
        rejections = Collections.nCopies(execute.calls().size(), Outcome.of(rejection));
        return;
      }
      parts.add(new Part(call, logged(call, numbers, overLimit), null));
    }
  }

  private static Command readCommand(Call call, Command command) {
    ClusterView.SlotRange slots = call.scanSlots();
    return slots == null ? command : ScanCommand.within(slots.first(), slots.last());
  }

  private BatchItem.Forwarded logged(Call call, Message.Numbers numbers, boolean overLimit) {
    int position = parts.size();
    return new BatchItem.Forwarded(
        numbers.sender(),
        numbers.first() + position,
        numbers.floor(),
        position > 0,
        position == 0 ? numbers.released() : 0,
        call.scope(),
        overLimit && call.item() instanceof BatchItem.Single script
            ? new BatchItem.Single(script.argv(), true, script.caller())
            : call.item(),
        logsReplyLimit ? execute.maxReplyBytes() : 0,
        position == 0 ? numbers.predecessor() : 0,
        call.exceedsCoordinator());
  }

  // ------------------------------------------------------------------------------ admission

  private @Nullable Reply rejection(
      BatchItem item, @Nullable Command command, Message.@Nullable Numbers numbers) {
    if (numbers == null) {
      return item instanceof BatchItem.Single read
              && command != null
              && command.acceptsCount(read.argv().length)
          ? null
          : NOT_A_READ;
    }
    if (numbers.resent()) {
      return null;
    }
    if (item instanceof BatchItem.Transaction transaction) {
      for (byte[][] argv : transaction.commands()) {
        if (growthRejection(receiver.table.find(argv)) instanceof Reply.Error error) {
          return RedisErrors.execAbort(error);
        }
      }
      return null;
    }
    Reply rejection = growthRejection(command);
    return rejection == null && execute.blocking() && item instanceof BatchItem.Single single
        ? receiver.admission.blockingRejection(single.argv(), shard.blockedBytes())
        : rejection;
  }

  private @Nullable Reply growthRejection(@Nullable Command command) {
    return command != null && (command.has(CommandFlag.DENYOOM) || command.runsScriptThatWrites())
        ? receiver.admission.growthRejection(command, execute.group())
        : null;
  }

  /** Only the state machine can determine whether a script adds data. */
  private static boolean isScriptOverLimit(Command command, @Nullable Reply rejection) {
    return StepAdmission.isOutOfMemory(rejection) && command.runsScriptThatWrites();
  }

  // ------------------------------------------------------------------------------ outcomes

  boolean mayBlock() {
    return execute.blocking();
  }

  /** Ends the wait of its blocking command, or lets the shard drop its other commands. */
  void withdraw() {
    if (mayBlock()) {
      parts.forEach(strand::withdraw);
    } else {
      abandoned = true;
    }
  }

  @Override
  public void onRequestsCompleted() {
    if (missing > 0 || resultSent) {
      return;
    }
    resultSent = true;
    PubSubListener subscribers = publishedTo;
    if (subscribers == null) {
      finish();
    } else {
      subscribers.whenDelivered(() -> receiver.home.execute(this::finish));
    }
  }

  private void finish() {
    releaseMemory();
    origin.sendResult(execute, result());
    origin.link.addBuiltReplies(-builtBytes);
    // A read that outlived the leadership must not stay in a client's cache.
    if (hasCachedCall() && (!shard.isLeading() || shard.term() != term)) {
      origin.link.send(new Message.InvalidateAll(execute.group()));
    }
  }

  private void releaseMemory() {
    RunMemory.Claim held = claim;
    if (held != null) {
      origin.memory.release(held);
      claim = null;
    }
  }

  private boolean hasCachedCall() {
    for (Call call : execute.calls()) {
      if (call.cached()) {
        return true;
      }
    }
    return false;
  }

  private Message.Result result() {
    List<Outcome> outcomes = new ArrayList<>(execute.calls().size());
    long bytes = 0;
    for (Part part : parts) {
      if (bytes > MAX_READ_REPLY_BYTES || part.isLeftOut) {
        return result(outcomes, End.SKIPPED, "the replies are large");
      }
      if (part.failure != null) {
        return failedResult(outcomes, part.failure);
      }
      Reply reply = requireNonNull(part.reply);
      if (reply instanceof Reply.NoReply reason && reason != Reply.NoReply.LOST) {
        return switch (reason) {
          case SKIPPED -> result(outcomes, End.SKIPPED, "the slot is being moved");
          case MISSING_SCRIPT -> {
            outcomes.add(Outcome.of(reason));
            yield result(outcomes, End.SKIPPED, "a script is not cached");
          }
          case NEEDS_COORDINATOR -> {
            outcomes.add(Outcome.of(reason));
            yield result(outcomes, End.SKIPPED, "a script needs other shards");
          }
          case UNKNOWN_SENDER ->
              result(outcomes, End.UNKNOWN_SENDER, "this node is not registered");
          case OUT_OF_ORDER, LOST ->
              result(outcomes, End.REJECTED, "an earlier command is missing");
        };
      }
      outcomes.add(part.outcome(reply));
      if (resendsRest && ScriptFollowUp.readLacksScript(part.call, reply)) {
        return result(outcomes, End.SKIPPED, "a script is not cached");
      }
      bytes += part.replyBytes;
    }
    outcomes.addAll(rejections);
    return outcomes.size() == execute.calls().size()
        ? result(outcomes, End.COMPLETE, "")
        : result(outcomes, End.SKIPPED, "an earlier command was rejected");
  }

  private Message.Result failedResult(List<Outcome> outcomes, Failure failure) {
    return switch (failure) {
      case Failure.Unknown unknown -> result(outcomes, End.UNKNOWN, unknown.reason());
      case Failure.TooLarge tooLarge -> result(outcomes, End.TOO_LARGE, tooLarge.reason());
      case Failure.NotLeader notLeader -> result(outcomes, End.REJECTED, "the leader has changed");
      case Failure.NotOwned notOwned -> result(outcomes, End.REJECTED, "the slot is being moved");
      case Failure.NotReady notReady -> result(outcomes, End.REJECTED, notReady.reason());
      case Failure.Overloaded overloaded -> result(outcomes, End.REJECTED, overloaded.reason());
      case Failure.Unconfirmed unconfirmed -> result(outcomes, End.REJECTED, unconfirmed.reason());
    };
  }

  private Message.Result result(List<Outcome> outcomes, End end, String reason) {
    long index = execute.numbers() == null ? commonReadIndex(outcomes.size()) : strand.lastIndex();
    return new Message.Result(execute.group(), execute.attempt(), index, outcomes, end, reason);
  }

  /** The applied index at which the first reads ran; 0 if entries were applied between them. */
  private long commonReadIndex(int count) {
    if (count == 0 || count > parts.size() || !shard.features().supportsChains()) {
      return 0;
    }
    long first = parts.getFirst().readAtIndex();
    return first == parts.get(count - 1).readAtIndex() ? first : 0;
  }

  // ------------------------------------------------------------------------------ flow control

  @Override
  public void onBackpressureReleased() {}

  @Override
  public boolean readsSocket() {
    return false;
  }

  @Override
  public void whenDrained(Runnable task) {
    Link link = origin.link;
    boolean sharesBacklog = execute.numbers() != null && !link.isLocal();
    if (mayWaitForLink() && (sharesBacklog ? link.hasBacklog() : link.isCongested())) {
      receiver.home.schedule(() -> whenDrained(task), CONGESTION_POLL_NANOS);
    } else {
      task.run();
    }
  }

  /** One command of the run. */
  private final class Part extends Request {
    private final Call call;
    private final boolean readsOnly;
    private List<Denial> denials = List.of();
    private @Nullable ScriptCallRecorder scriptCalls;
    private @Nullable Reply reply;
    private @Nullable Failure failure;

    /** The size of a read's reply. */
    private long replyBytes;

    /** Whether it is a read that did not run because of congestion. Set on the shard loop. */
    private volatile boolean isLeftOut;

    /** Creates a read. */
    Part(Call call, Kind kind, Command command) {
      super(kind, command, ((BatchItem.Single) call.item()).argv(), call.item().caller());
      this.readsOnly = true;
      this.call = call;
    }

    /** Creates a logged command or transaction. */
    Part(Call call, BatchItem.Forwarded item, @Nullable Command command) {
      super(item, command);
      this.readsOnly = command != null && command.body() instanceof Command.Body.Read;
      this.call = call;
    }

    Outcome outcome(Reply value) {
      ScriptCallReport report = scriptCalls == null ? ScriptCallReport.EMPTY : scriptCalls.report();
      return new Outcome(withinLimit(value), executionTimeNanos(), denials, report, commandTimes());
    }

    /**
     * A read has no effect, so it can still fail. From feature level 4 on, the state machine has
     * limited a logged command before it ran.
     */
    private Reply withinLimit(Reply value) {
      if (needsLog() && logsReplyLimit) {
        return value;
      }
      long size = replyBytes > 0 ? replyBytes : ReplySize.of(value);
      if (size <= execute.maxReplyBytes()) {
        return value;
      }
      return readsOnly
          ? Meter.replyTooLarge(execute.maxReplyBytes())
          : Reply.error(
              "ERR the command ran, but its reply of "
                  + size
                  + " bytes is too large for the heap and cannot be forwarded");
    }

    @Override
    protected Stamping stamping() {
      return call.stamping();
    }

    @Override
    protected boolean scansBeyond(SlotSet served) {
      ClusterView.SlotRange slots = call.scanSlots();
      return slots != null && served.nextAbsent(slots.first()) <= slots.last();
    }

    @Override
    protected boolean isResent() {
      Message.Numbers numbers = execute.numbers();
      return numbers != null && numbers.resent();
    }

    @Override
    protected boolean isAbandoned() {
      return abandoned && !isResent() && stepClass == StepClass.NONE;
    }

    @Override
    protected void onReply(Reply value) {
      reply = value;
      missing--;
    }

    @Override
    protected void failed(Failure cause) {
      failure = cause;
      missing--;
    }

    @Override
    protected void onLockWait() {
      if (!reportedLockWait && shard.features().reportsLockWaits()) {
        reportedLockWait = true;
        receiver.home.execute(
            () -> origin.link.send(new Message.WaitsForLock(execute.group(), execute.attempt())));
      }
    }

    /** The whole run stays in memory until its last command completes. */
    @Override
    protected long retainedBytes() {
      RunMemory.Claim held = claim;
      return held != null && equals(parts.getLast()) ? held.size().bytes() : 0;
    }

    @Override
    protected boolean hasSilentCoordinator() {
      return shard.nanoTime() - origin.lastStepNanos > MAX_SILENCE_NANOS;
    }

    @Override
    protected void onBlocked() {
      receiver.home.execute(() -> {
        releaseMemory(); // Blocked clients have a limit of their own.
        origin.link.send(new Message.Blocked(execute.group(), execute.attempt()));
      });
    }

    /** The origin orders the pushes of all other commands by itself. */
    @Override
    protected void orderPushesAfterReply() {
      if (execute.blocking()) {
        receiver.tracking.sendInOrder(
            () -> origin.link.send(new Message.Served(execute.group(), execute.attempt())));
      }
    }

    @Override
    protected void onPublished(PubSubListener subscribers) {
      publishedTo = subscribers;
    }

    /**
     * A read after the run's limit or a missing script does not run, and {@link #result} leaves it
     * out.
     */
    @Override
    protected ReplyCapacity replyCapacity() {
      if (!origin.link.isOpen() || readBytes > MAX_READ_REPLY_BYTES || resendsRest) {
        return ReplyCapacity.CLOSED;
      }
      if (!mayWaitForLink() || !origin.link.isCongested()) {
        return ReplyCapacity.ANY;
      }
      if (execute.numbers() == null
          && readBytes > 0
          && (readBytes > MAX_CONGESTED_READ_BYTES || !fits(ReplyCapacity.SMALL))) {
        isLeftOut = true;
        resendsRest = true;
        return ReplyCapacity.CLOSED;
      }
      return ReplyCapacity.SMALL;
    }

    @Override
    protected boolean hasSharedBacklog() {
      return mayWaitForLink() && origin.link.hasBacklog();
    }

    @Override
    protected void whenCapacityAvailable(Runnable task) {
      whenDrained(task);
    }

    @Override
    @SuppressWarnings("NonAtomicVolatileUpdate") // written only on the shard loop
    protected void onReplyBuilt(Reply value, long bytes) {
      replyBytes = bytes;
      readBytes += bytes;
      if (bytes >= COUNTED_FROM_BYTES) {
        // Shared strings can add up to far more than a result may have.
        long heapBytes = Math.min(ReplyParts.heapBytes(value, bytes), 2 * execute.maxReplyBytes());
        builtBytes += heapBytes;
        origin.link.addBuiltReplies(heapBytes);
      }
      if (!needsLog()
          && (value == Reply.NoReply.NEEDS_COORDINATOR
              || ScriptFollowUp.readLacksScript(call, value))) {
        resendsRest = true;
      }
    }

    @Override
    protected Scope scope() {
      return call.scope();
    }

    @Override
    protected long clientId() {
      return execute.client();
    }

    @Override
    protected boolean usesKeys() {
      return call.usesKeys();
    }

    @Override
    protected boolean isCached() {
      return call.cached();
    }

    @Override
    protected void denied(List<Denial> inScripts) {
      denials = inScripts;
    }

    @Override
    protected ScriptCallListener scriptCallListener() {
      if (scriptCalls == null) {
        scriptCalls = new ScriptCallRecorder(call.monitored() ? lineBudget : null);
      }
      return scriptCalls;
    }
  }
}
