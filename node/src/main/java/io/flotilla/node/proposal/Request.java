package io.flotilla.node.proposal;

import io.flotilla.statemachine.access.Denial;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.apply.CostEstimate;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One command (or one transaction) on its way to a shard and back.
 *
 * <p>The session extends it by what it needs to put the reply in its place: one object per command,
 * no future and no lambda. Exactly one of {@link #answered} and {@link #failed} is called, once, on
 * the connection's loop; {@link ConnectionListener#settled} follows after the last of a run of
 * them.
 */
public abstract class Request {
  /** What a request asks of the shard. */
  public enum Kind {
    /** Reads, on the leader, at a point that is certainly not older than the moment of asking. */
    READ,
    /** The same on whatever replica this is: it asks the leader how far it must have applied. */
    REPLICA_READ,
    /** Reads this replica as it stands, as Redis does after READONLY: may be stale. */
    STALE_READ,
    /** Changes something, so it goes through the log. */
    WRITE
  }

  /**
   * What a waiting request costs beside its arguments' bytes: objects, array headers, its reply.
   */
  private static final int OVERHEAD_BYTES = 200;

  /** What an item, and what an argument, takes in an entry beside its bytes, at most. */
  private static final int ITEM_BYTES = 10;

  private static final int ARGUMENT_BYTES = 5;

  /**
   * What one request counts for at most among those that wait for a shard: the node's intake bounds
   * the large ones.
   */
  private static final int WAITING_MOST_BYTES = 8 << 20;

  /** A longer read stays out of the log. */
  private static final int LOGGED_READ_MOST_BYTES = 64 * 1024;

  final Kind kind;
  final Rights caller;
  private final @Nullable Command command;
  private final byte[][] argv;
  private @Nullable Item logged;

  /** Bytes that it takes in the log, at most. */
  int logBytes;

  /** The parcel in which it has gone ahead; 0 for none. */
  long parcel;

  /** Bytes that it holds while it waits, roughly. */
  final int bytes;

  /** The strand that took it. */
  @Nullable ShardStrand strand;

  /** The next request of the same strand, while it waits there. */
  @Nullable Request next;

  /** The machine's name for its client, while that waits there; on the shard's loop. */
  Waiter.@Nullable Name waiter;

  /** Whether its client is not to wait any longer. */
  volatile boolean withdrawn;

  /** Its reply at a timeout, once an entry has woken it and deferred it. */
  volatile @Nullable Reply timeoutReply;

  /** Whether its reply has turned out too large for {@link ReplyRoom#SMALL}. */
  boolean hasLargeReply;

  /** Whether it went into a batch of writes, else into a round of reads. */
  boolean riding;

  /**
   * Whether the machine can be busy with it for long: any transaction, and any command that is not
   * quick or that has many arguments.
   */
  private final boolean mayBeSlow;

  /** Whether it is a read that a write of its connection follows in its batch. */
  boolean precedesWrite;

  /** Whether it is a read that its batch has in the log. */
  boolean isLoggedRead;

  /** How long the machine was busy with it; set on the shard's loop, before the answer. */
  long ranNanos;

  /**
   * A command.
   *
   * @param command the command that the arguments name; a reading one if the kind is a read
   * @param argv its name and arguments; not copied, and never changed again by anyone
   */
  protected Request(Kind kind, Command command, byte[][] argv) {
    this(kind, command, argv, Rights.ALL);
  }

  /** The same, for a script whose caller may not do everything. */
  protected Request(Kind kind, Command command, byte[][] argv, Rights caller) {
    this.caller = caller;
    this.kind = kind;
    this.command = command;
    this.argv = argv;
    this.logged = kind == Kind.WRITE ? new Item.Single(argv, false, caller) : null;
    this.mayBeSlow = command.mayBeSlow(argv.length);
    this.logBytes = ITEM_BYTES + sizeOf(argv) + sizeOf(caller);
    this.bytes = Math.min(OVERHEAD_BYTES + logBytes, WAITING_MOST_BYTES);
  }

  /** A transaction: all of its commands at one place in the log, or none. */
  protected Request(Item.Transaction transaction) {
    this.kind = Kind.WRITE;
    this.command = null;
    this.argv = new byte[0][];
    this.mayBeSlow = true;
    this.logged = transaction;
    this.caller = transaction.caller();
    int size = ITEM_BYTES + sizeOf(caller);
    for (Item.Watched watched : transaction.watched()) {
      size += watched.key().length + ARGUMENT_BYTES + ITEM_BYTES;
    }
    for (byte[][] each : transaction.commands()) {
      size += ITEM_BYTES + sizeOf(each);
    }
    this.logBytes = size;
    this.bytes =
        (int)
            Math.min(
                OVERHEAD_BYTES * (1L + transaction.commands().size()) + size, WAITING_MOST_BYTES);
  }

  private static int sizeOf(Rights caller) {
    return caller.areAll() ? 0 : ITEM_BYTES + caller.text().length();
  }

  private static int sizeOf(byte[][] argv) {
    int size = 0;
    for (byte[] argument : argv) {
      size += argument.length + ARGUMENT_BYTES;
    }
    return size;
  }

  /**
   * Lets the log say that memory was short when this script was proposed; before it is submitted.
   */
  protected final void overLimit() {
    logged = new Item.Single(argv, true, caller);
  }

  /** Bytes that it takes in its batch's entry, at most. */
  final int entryBytes() {
    return parcel == 0 && (logged != null || mayLogRead()) ? logBytes : 2 * ITEM_BYTES;
  }

  /**
   * Whether it is a read that can be costly and answers the same in the log. A read that a write of
   * its connection follows can only be deferred together with that write, so by all replicas.
   */
  final boolean mayLogRead() {
    return logged == null
        && mayBeSlow
        && logBytes <= LOGGED_READ_MOST_BYTES
        && (command().has(Flag.READONLY) || command().runsScript())
        && !command().fullName().startsWith("object|");
  }

  /** Whether the leader estimates its cost first, below feature level 3. */
  final boolean mayAmplify() {
    return logged != null && (command == null || CostEstimate.mayAmplify(command, argv));
  }

  /** The strand that took it. */
  final ShardStrand strand() {
    if (strand == null) {
      throw new IllegalStateException("the request came by no strand");
    }
    return strand;
  }

  /** Whether a replica that does not lead may answer it. */
  public final boolean readsReplica() {
    return kind == Kind.REPLICA_READ || kind == Kind.STALE_READ;
  }

  /**
   * If it is submitted once more, it asks this: a client that has waited asks for what came since
   * it began.
   */
  final void askAgain(byte[][] again) {
    logged = new Item.Single(again, false, caller);
    logBytes = ITEM_BYTES + sizeOf(again) + sizeOf(caller);
  }

  /**
   * The reply to a withdrawn command that must not run; null if it may. One that has not waited yet
   * still takes what is there, unless its connection has closed.
   */
  final @Nullable Reply replyIfAbandoned() {
    if (!withdrawn) {
      return null;
    }
    Reply reply = timeoutReply;
    return reply == null && room() == ReplyRoom.CLOSED ? Reply.NIL_ARRAY : reply;
  }

  final boolean mayBeSlow() {
    return mayBeSlow;
  }

  /**
   * How long the machine was busy with it, nanoseconds: without any waiting; 0 for what cannot be
   * slow.
   */
  protected final long machineNanos() {
    return ranNanos;
  }

  /** The machine's reply; an error reply is a reply. */
  protected abstract void answered(Reply reply);

  /** There is no reply of the machine. */
  protected abstract void failed(Failure failure);

  /** The room that there is for its reply now. Any thread. */
  protected ReplyRoom room() {
    return ReplyRoom.ANY;
  }

  /** Whether it may run with this much room, as far as the size of its reply is known. */
  public final boolean fits(ReplyRoom room) {
    return room != ReplyRoom.NONE && !(room == ReplyRoom.SMALL && hasLargeReply);
  }

  /**
   * As {@link ConnectionListener#whenDrained}, for a task that continues with this request: it does
   * not wait for replies that themselves wait for this one. On the connection's loop.
   */
  protected void whenRoom(Runnable task) {
    task.run();
  }

  /** A read has made its reply, of this size. On the shard's loop, before the answer. */
  protected void made(long replyBytes) {}

  /** Whether this read must see the same state as the one before it, and shares its limits. */
  protected boolean continuesTransaction() {
    return false;
  }

  /** The number of its client. On the shard's loop. */
  protected long clientId() {
    return ClientCaches.NOBODY;
  }

  /** Whether it counts as a use of its keys. On the shard's loop. */
  protected boolean usesKeys() {
    return true;
  }

  /** Whether its client keeps what it reads, until it is told of a change. On the shard's loop. */
  protected boolean isCached() {
    return false;
  }

  /**
   * Its reply is made: what its client is told from now on must come behind that. On the shard's
   * loop.
   */
  protected void begun() {}

  /** Its scripts have called what its client may not. On the shard's loop, before the answer. */
  protected void denied(List<Denial> denials) {}

  /** Whether it stands in the log: a read that rides in a batch does not. */
  final boolean isLogged() {
    return logged != null || isLoggedRead;
  }

  /** The request as it stands in a batch: a read is there for the leader only. */
  final Item item() {
    if (isLoggedRead) {
      return new Item.Single(argv, false, caller);
    }
    return parcel != 0 ? new Item.Parcel(parcel) : unpackedItem();
  }

  /** The same as if it had not gone ahead in a parcel. */
  final Item unpackedItem() {
    return logged != null ? logged : new Item.LocalRead(command(), argv, caller);
  }

  final Command command() {
    if (command == null) {
      throw new IllegalStateException("a transaction is many commands");
    }
    return command;
  }

  final byte[][] argv() {
    return argv;
  }
}
