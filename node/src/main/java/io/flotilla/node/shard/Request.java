package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.node.shard.hooks.ScriptCallListener;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.apply.CostEstimate;
import io.flotilla.statemachine.apply.ServedSlots;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Stamping;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One command or transaction submitted to a shard.
 *
 * <p>The session subclasses it with the state needed to put the reply in order, so a command costs
 * one object and no future or lambda. Exactly one of {@link #onReply} and {@link #failed} is
 * called, once, on the connection's loop; {@code ConnectionListener.onRequestsCompleted} follows
 * the last of a run of such calls.
 */
public abstract class Request {
  /** The kind of access that a request needs. */
  public enum Kind {
    /** Linearizable read on the leader. */
    READ,
    /** Linearizable read on any replica, which requests a read index from the leader. */
    REPLICA_READ,
    /** Read of this replica's current state, as in Redis after READONLY; may be stale. */
    STALE_READ,
    /** Write, which goes through the log. */
    WRITE
  }

  /** The reply to a request that was dropped because it {@link #isAbandoned}. */
  public static final Reply ABANDONED =
      Reply.error(
          "TRYAGAIN overloaded: the client closed its connection while the command was waiting;"
              + " the command was not run");

  /** The reply to a SCAN of slots that the shard does not serve. */
  public static final Reply SLOTS_MOVED =
      Reply.error("TRYAGAIN the slots of this cursor are moving to another shard");

  /**
   * Memory overhead of a pending request beyond its argument bytes: objects, array headers and its
   * reply.
   */
  private static final int OVERHEAD_BYTES = 200;

  /** Maximum encoding overhead in an entry, per item and per argument. */
  private static final int ITEM_BYTES = 10;

  private static final int ARGUMENT_BYTES = 5;

  /** What an argument needs in the heap beyond its encoding. */
  private static final int ARGUMENT_HEAP_BYTES = 20;

  /** Maximum size of the sender and the numbers that precede a forwarded item. */
  private static final int FORWARDED_BYTES = 54;

  /**
   * Cap on the bytes that one request counts toward a shard's queue; the node's request memory
   * limit bounds larger ones.
   */
  private static final int MAX_QUEUED_BYTES = 8 << 20;

  /** Larger reads are not logged. */
  private static final int MAX_LOGGED_READ_BYTES = 64 * 1024;

  final Kind kind;
  final Permissions caller;

  /** The step of a transaction across shards that it carries; null for a client's request. */
  final TransactionStep.@Nullable Kind step;

  private final @Nullable Command command;
  private final byte[][] argv;
  private @Nullable BatchItem logged;

  /** Upper bound on its size in the log. */
  int logBytes;

  /** The ID under which it was replicated in chunks; 0 if it was not. */
  long chunkedId;

  /** Approximate memory held while it is pending. */
  final int bytes;

  /** The strand that accepted it. */
  @Nullable ShardStrand strand;

  /** When it last joined a batch in the {@link WriteQueue}. */
  long queuedNanos;

  /** When it reached the proposer. Requeuing does not change this. */
  long submittedNanos;

  /**
   * Its position among the {@link LockWaits}, which it keeps if it waits again; 0 if it has none.
   */
  long lockTicket;

  /** Whether it has tried to share the entry of an unlock; see {@link LockWaits#takeUnlockedBy}. */
  boolean followedUnlock;

  /** When its wait for locks ends; 0 if it has not waited. */
  long lockDeadlineNanos;

  /** For a listing, the transactions that held locks on its keys when it first could run. */
  @Nullable List<TransactionId> earlierHolders;

  /** Whether it is a read in a batch that may be applied while keys are locked. */
  boolean mayMeetLock;

  /** The next request in the strand's queue. */
  @Nullable Request next;

  /**
   * The state machine's name for its client while the client is blocked. Accessed on the shard
   * loop.
   */
  Waiter.@Nullable Name waiter;

  /** Whether its client should stop blocking. */
  volatile boolean withdrawn;

  /** Its timeout reply, set once an entry has woken and then deferred it. */
  volatile @Nullable Reply timeoutReply;

  /** Whether its reply turned out to be too large for {@link ReplyCapacity#SMALL}. */
  boolean hasLargeReply;

  /** Whether it went into a write batch rather than a ReadIndex round. */
  boolean inWriteBatch;

  /**
   * Whether it may occupy the state machine for a long time: any transaction, and any command that
   * is not quick or has many arguments.
   */
  private final boolean mayBeSlow;

  /** Whether it is a read followed by a write from the same connection in the same batch. */
  boolean precedesWrite;

  /** Whether its batch must pass through {@link ReplyRecording}. */
  boolean mayNeedReplies;

  /** Whether an entry has deferred it, because that lacked a subscriber count for its script. */
  boolean lackedCount;

  /** Whether it is a read that its batch writes to the log. */
  boolean isLoggedRead;

  /** Its execution time in the state machine. Set on the shard loop, before the reply. */
  long executionNanos;

  long readAtIndex;

  private @Nullable List<CommandTime> commandTimes;

  /**
   * Creates a request for one command.
   *
   * @param command the command named by the arguments; must be read-only if the kind is a read
   * @param argv its name and arguments; not copied, so it must never be modified afterward
   */
  protected Request(Kind kind, Command command, byte[][] argv) {
    this(kind, command, argv, Permissions.ALL);
  }

  /** Creates a request for a script whose caller has restricted permissions. */
  protected Request(Kind kind, Command command, byte[][] argv, Permissions caller) {
    this.caller = caller;
    this.kind = kind;
    this.command = command;
    this.argv = argv;
    this.logged = kind == Kind.WRITE ? new BatchItem.Single(argv, false, caller) : null;
    this.step = command.equals(StepCodec.UNLOGGED) ? StepCodec.kindOf(argv) : null;
    this.mayBeSlow = step == null && command.mayBeSlow(argv.length);
    this.logBytes = ITEM_BYTES + sizeOf(argv) + sizeOf(caller);
    this.bytes = Math.min(OVERHEAD_BYTES + logBytes, MAX_QUEUED_BYTES);
  }

  /**
   * Creates a request for a transaction, whose commands are all applied at one log position or not
   * at all.
   */
  protected Request(BatchItem.Transaction transaction) {
    this.kind = Kind.WRITE;
    this.command = null;
    this.argv = new byte[0][];
    this.step = null;
    this.mayBeSlow = true;
    this.logged = transaction;
    this.caller = transaction.caller();
    this.logBytes = sizeOf(transaction);
    this.bytes = queuedBytes(transaction.commands().size(), logBytes);
  }

  /**
   * Creates a request for a forwarded command or transaction, which is logged even if it only
   * reads.
   *
   * @param command the command of a single-command item; null if there is none
   */
  protected Request(BatchItem.Forwarded forwarded, @Nullable Command command) {
    this.kind = Kind.WRITE;
    this.command = command;
    this.logged = forwarded;
    this.caller = forwarded.caller();
    if (forwarded.item() instanceof BatchItem.Transaction transaction) {
      this.argv = new byte[0][];
      this.logBytes = FORWARDED_BYTES + sizeOf(transaction);
      this.bytes = queuedBytes(transaction.commands().size(), logBytes);
    } else {
      this.argv = ((BatchItem.Single) forwarded.item()).argv();
      this.logBytes = FORWARDED_BYTES + ITEM_BYTES + sizeOf(argv) + sizeOf(caller);
      this.bytes = queuedBytes(0, logBytes);
    }
    this.step = command == null ? StepCodec.kindOf(argv) : null;
    this.mayBeSlow = step == null && (command == null || command.mayBeSlow(argv.length));
  }

  private static int queuedBytes(int transactionCommands, int logBytes) {
    return (int) Math.min(OVERHEAD_BYTES * (1L + transactionCommands) + logBytes, MAX_QUEUED_BYTES);
  }

  private static int sizeOf(BatchItem.Transaction transaction) {
    int size = ITEM_BYTES + sizeOf(transaction.caller());
    for (BatchItem.Watched watched : transaction.watched()) {
      size += watched.key().length + ARGUMENT_BYTES + ITEM_BYTES;
    }
    for (byte[][] each : transaction.commands()) {
      size += ITEM_BYTES + sizeOf(each);
    }
    return size;
  }

  private static int sizeOf(Permissions caller) {
    return caller.allowsAll() ? 0 : ITEM_BYTES + caller.text().length();
  }

  private static int sizeOf(byte[][] argv) {
    int size = 0;
    for (byte[] argument : argv) {
      size += argument.length + ARGUMENT_BYTES;
    }
    return size;
  }

  /**
   * Records in the log entry that memory was over the limit when this script was proposed. Call
   * before submitting.
   */
  protected final void overLimit() {
    logged = new BatchItem.Single(argv, true, caller);
  }

  /** Like {@link #overLimit}, for a LOCK whose wait has ended. Does nothing for other requests. */
  final void markLockOverLimit() {
    if (step == TransactionStep.Kind.LOCK
        && chunkedId == 0
        && logged instanceof BatchItem.Forwarded lock) {
      logged =
          new BatchItem.Forwarded(
              lock.sender(),
              lock.number(),
              lock.floor(),
              lock.continuesRun(),
              lock.released(),
              lock.scope(),
              new BatchItem.Single(argv, true, caller),
              lock.maxReplyBytes(),
              lock.predecessor());
    }
  }

  /** Marks a write as part of this run of a live migration. Call before submitting. */
  public final void setMigrationRun(int run) {
    if (logged != null && run != 0) {
      logged =
          logged instanceof BatchItem.Transaction transaction
              ? new BatchItem.Transaction(
                  transaction.watched(), transaction.commands(), caller, run)
              : new BatchItem.Single(argv, false, caller, run);
      logBytes += ITEM_BYTES;
    }
  }

  /** Upper bound on its size in its batch's entry. */
  final int entryBytes() {
    return chunkedId == 0 && (logged != null || mayLogRead())
        ? logBytes
        : 2 * ITEM_BYTES + dependencies().maxEncodedBytes();
  }

  /**
   * Whether it is a read that can be expensive or meet a lock, and has the same reply when logged.
   * A read followed by a write from the same connection can only be deferred together with that
   * write, and thus by all replicas.
   */
  final boolean mayLogRead() {
    return (mayBeSlow || mayMeetLock) && isSameWhenLogged();
  }

  /** Whether it is a cheap read that a {@link BatchChain} may write to the log. */
  final boolean mayLogQuickRead() {
    return !mayBeSlow && kind == Kind.READ && isSameWhenLogged();
  }

  private boolean isSameWhenLogged() {
    return logged == null
        && scope().equals(Scope.CLUSTER)
        && logBytes <= MAX_LOGGED_READ_BYTES
        && (command().has(CommandFlag.READONLY) || command().runsScript())
        && !command().has(CommandTrait.DIFFERS_WHEN_LOGGED);
  }

  /** Whether the leader estimates its cost first, below feature level 3. */
  final boolean mayAmplify() {
    return logged != null && (command == null || CostEstimate.mayAmplify(command, argv));
  }

  /** The strand that accepted it. */
  final ShardStrand strand() {
    if (strand == null) {
      throw new IllegalStateException("request was not submitted to a strand");
    }
    return strand;
  }

  /** The applied index at which it ran, if it is a read outside a batch. */
  public final long readAtIndex() {
    return readAtIndex;
  }

  /** Whether a follower may serve it. */
  public final boolean readsReplica() {
    return kind == Kind.REPLICA_READ || kind == Kind.STALE_READ;
  }

  /**
   * Sets the arguments to use if it is resubmitted: a client that was blocked must request what
   * arrived since it first blocked.
   */
  final void setRetryArgs(byte[][] retryArgv) {
    logged = new BatchItem.Single(retryArgv, false, caller);
    logBytes = ITEM_BYTES + sizeOf(retryArgv) + sizeOf(caller);
  }

  /**
   * The reply to a command that must not run; null if it may run. A withdrawn command that has not
   * blocked yet still consumes available data, unless its connection has closed.
   */
  final @Nullable Reply replyIfAbandoned() {
    if (!withdrawn) {
      return isAbandoned() ? ABANDONED : null;
    }
    Reply reply = timeoutReply;
    return reply == null && replyCapacity() == ReplyCapacity.CLOSED ? Reply.NIL_ARRAY : reply;
  }

  /** Whether it is a transaction or runs a script. */
  final boolean hasNestedCommands() {
    return step == null && (command == null || command.runsScript());
  }

  /**
   * Whether it is a step that other requests may be waiting for, so that it must not wait for them.
   */
  final boolean hasPriority() {
    return step != null && !step.mayWait() && (needsLog() || !inWriteBatch);
  }

  /** Whether it is a step whose reply no client waits for. */
  final boolean mayBeDelayed() {
    return step != null && StepCodec.mayBeDelayed(argv);
  }

  /** Makes its next wait for locks count as its first. */
  final void resetLockWait() {
    lockTicket = 0;
    followedUnlock = false;
    lockDeadlineNanos = 0;
  }

  /** Its item if it was forwarded and is logged; otherwise null. */
  final BatchItem.@Nullable Forwarded forwarded() {
    return logged instanceof BatchItem.Forwarded item ? item : null;
  }

  final boolean mayBeSlow() {
    return mayBeSlow;
  }

  /**
   * Its execution time in the state machine in nanoseconds, excluding any waiting; 0 for requests
   * that cannot be slow.
   */
  protected final long executionTimeNanos() {
    return executionNanos;
  }

  /** Records the time of a transaction's command, before the reply. */
  public final void addCommandTime(CommandTime time) {
    if (commandTimes == null) {
      commandTimes = new ArrayList<>();
    }
    commandTimes.add(time);
  }

  /** The times of a transaction's commands that may be slow, in order. */
  protected final List<CommandTime> commandTimes() {
    return commandTimes == null ? List.of() : commandTimes;
  }

  /** Called with the state machine's reply, which may be an error reply. */
  protected abstract void onReply(Reply reply);

  /** Called if the state machine produced no reply. */
  protected abstract void failed(Failure failure);

  /**
   * Whether its client has given up, so that it need not run. Then so have the later requests of
   * its connection. May be called from any thread.
   */
  protected boolean isAbandoned() {
    return false;
  }

  /** The capacity currently available for its reply. May be called from any thread. */
  protected ReplyCapacity replyCapacity() {
    return ReplyCapacity.ANY;
  }

  /**
   * Whether its reply would join a backlog that it shares with other connections, so that
   * suspending only the costly ones would not bound it. May be called from any thread.
   */
  protected boolean hasSharedBacklog() {
    return false;
  }

  /** Whether it may run with this capacity, given what is known about the size of its reply. */
  public final boolean fits(ReplyCapacity capacity) {
    return capacity != ReplyCapacity.NONE && !(capacity == ReplyCapacity.SMALL && hasLargeReply);
  }

  /**
   * Like {@code ConnectionListener.whenDrained}, for a task that continues with this request: does
   * not wait for replies that are queued behind this one. Called on the connection's loop.
   */
  protected void whenCapacityAvailable(Runnable task) {
    task.run();
  }

  /**
   * Called when a read has produced a reply of this size. Runs on the shard loop, before the reply
   * is delivered.
   */
  protected void onReplyBuilt(Reply value, long replyBytes) {}

  /** Whether this read must see the same state as the previous one, and shares its limits. */
  protected boolean continuesTransaction() {
    return false;
  }

  /** Whether an earlier copy may have run, so that its sender cannot give it a new number. */
  protected boolean isResent() {
    return false;
  }

  /** Called on any thread when it starts to wait for a lock. Must not block or use the shard. */
  protected void onLockWait() {}

  /** The request memory that stays in use while it waits. May be called from any thread. */
  protected long retainedBytes() {
    return Math.max(bytes, logBytes) + (long) ARGUMENT_HEAP_BYTES * argv.length;
  }

  /**
   * Whether it is a step whose coordinator seems to have stopped. May be called from any thread.
   */
  protected boolean hasSilentCoordinator() {
    return false;
  }

  /** Called on the shard loop when its client has blocked. */
  protected void onBlocked() {}

  /**
   * Unless it is {@code NONE}, the reply of a listing that succeeds is an array of a {@link
   * io.flotilla.statemachine.transactions.ListingStamp} and its own reply. Such a read must not be
   * pipelined with writes. Called on any thread.
   */
  protected Stamping stamping() {
    return Stamping.NONE;
  }

  /** Whether it is a SCAN of slots that are not all among these. */
  protected boolean scansBeyond(SlotSet served) {
    return false;
  }

  /** Whether it gets {@link #SLOTS_MOVED}. During a cutover it is retried like any listing. */
  final boolean lacksSlots(ServedSlots slots) {
    return scansBeyond(slots.served()) && slots.inCutOver().isEmpty();
  }

  /** Applies its {@link #stamping} to the reply that the state machine has just returned. */
  final Reply stamped(Reply reply, ShardStateMachine machine) {
    return stamping() == Stamping.NONE
            || reply instanceof Reply.Error
            || reply instanceof Reply.Elsewhere
        ? reply
        : Reply.array(machine.transactions().stamps().ofDatabase().toReply(), reply);
  }

  /** The database and rules of a read. They never change. */
  protected Scope scope() {
    return Scope.CLUSTER;
  }

  /** The request as a command or transaction for another node; a read is a command too. */
  public final BatchItem itemToForward() {
    return logged != null ? logged : new BatchItem.Single(argv, false, caller);
  }

  /** Whether it must go through the log. */
  public final boolean needsLog() {
    return kind == Kind.WRITE;
  }

  /** Its client's ID. Called on the shard loop. */
  protected long clientId() {
    return ClientTrackingListener.NO_CLIENT;
  }

  /** Whether it counts as an access to its keys. Called on the shard loop. */
  protected boolean usesKeys() {
    return true;
  }

  /**
   * Whether its client caches what it reads until it gets an invalidation. Called on the shard
   * loop.
   */
  protected boolean isCached() {
    return false;
  }

  /**
   * Called on the shard loop once its reply exists. Later pushes to its client must follow that
   * reply.
   */
  protected void orderPushesAfterReply() {}

  /** Called on the shard loop, before its reply, if it has published messages or notifications. */
  protected void onPublished(PubSubListener subscribers) {}

  /**
   * Reports the calls of its scripts that its client's ACL denied. Runs on the shard loop, before
   * the reply is delivered.
   */
  protected void denied(List<Denial> denials) {}

  /** Called on the shard loop, before the reply, for each successful call of its scripts. */
  protected void onScriptCalled(Command command) {}

  /**
   * The listener for the calls of its scripts; null if they are reported to this node. Called on
   * the shard loop.
   */
  protected @Nullable ScriptCallListener scriptCallListener() {
    return null;
  }

  /** Whether it is written to the log. A read that piggybacks on a batch is not. */
  final boolean isLogged() {
    return logged != null || isLoggedRead;
  }

  /** The request's batch item. A read's item exists only on the leader. */
  final BatchItem item() {
    if (isLoggedRead) {
      return new BatchItem.Single(argv, false, caller);
    }
    return chunkedId != 0 ? new BatchItem.Chunked(chunkedId, dependencies()) : unpackedItem();
  }

  private Dependencies dependencies() {
    return step == null || logged == null ? Dependencies.NONE : StepCodec.dependenciesOf(logged);
  }

  /** The request's batch item as if it had not been chunked. */
  final BatchItem unpackedItem() {
    return logged != null ? logged : new BatchItem.LocalRead(command(), argv, caller, scope());
  }

  final Command command() {
    if (command == null) {
      throw new IllegalStateException("a transaction has no single command");
    }
    return command;
  }

  final byte[][] argv() {
    return argv;
  }
}
