package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.CommandRunner.Ordering;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.SessionPauseReasons.Reason;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A connection's WATCH, MULTI and EXEC state.
 *
 * <p>Commands between MULTI and EXEC are validated and queued, not run. An error while queuing
 * makes EXEC abort the whole transaction. The queue must fit in one log entry, so it is limited
 * like a request. Watched keys are sent with their versions, which are compared when the entry is
 * applied.
 */
final class TransactionState {
  /**
   * A watched key and the shard that issued its version. Versions are indexes in one shard's log.
   */
  record Watch(BatchItem.Watched condition, ShardId shard) {
    /** The watches in a shard's reply to this WATCH; none if the reply is an error. */
    static List<Watch> of(byte[][] argv, int database, ShardId shard, Reply reply) {
      List<Watch> watches = new ArrayList<>();
      for (int i = 1; i < argv.length && reply instanceof Reply.Array versions; i++) {
        if (versions.elements().get(i - 1) instanceof Reply.Int version) {
          watches.add(new Watch(new BatchItem.Watched(argv[i], version.value(), database), shard));
        }
      }
      return watches;
    }
  }

  /** Identifies a watched key. */
  private record WatchedKey(int database, ByteBuffer name) {}

  private final Session session;
  private final SessionContext context;

  /** The queued commands, in order; null outside MULTI. */
  private @Nullable List<ClientRequest> queue;

  /** The size of the queue, by {@link io.flotilla.node.resp.RequestDecoder#cost}. */
  private long queuedBytes;

  /** The heap that the queued commands occupy beyond their costs. */
  private long paddingBytes;

  /** Whether EXEC will abort. */
  private boolean dirty;

  /** Whether it has lacked memory, and so keeps no commands. */
  private boolean isAbandoned;

  /** The checks that EXEC has started, until it submits the transaction. */
  private @Nullable TransactionLimits limits;

  private Map<WatchedKey, Watch> watched = new LinkedHashMap<>();
  private long watchedBytes;
  private int pendingWatches;

  /** The transactions with node commands left to run, oldest first. Only the first one runs. */
  private final Queue<PendingExec> pendingExecs = new ArrayDeque<>(1);

  TransactionState(Session session) {
    this.session = session;
    this.context = session.context();
  }

  /** Binds the commands. */
  static void bind(Bindings bindings) {
    bindings
        .run("multi", Step.MULTI)
        .run("exec", Step.EXEC)
        .run("discard", Step.DISCARD)
        .run("watch", Step.WATCH)
        .run("unwatch", Step.UNWATCH);
  }

  private enum Step implements CommandRunner {
    MULTI(Target.NODE, Ordering.IMMEDIATE) {
      @Override
      public void run(Session session, ClientRequest request) {
        request.complete(session.transactions().begin());
      }
    },
    EXEC(Target.NODE, Ordering.AFTER_WATCHES) {
      @Override
      public void run(Session session, ClientRequest request) {
        session.transactions().exec(request);
      }
    },
    DISCARD(Target.NODE, Ordering.AFTER_WATCHES) {
      @Override
      public void run(Session session, ClientRequest request) {
        request.complete(session.transactions().discard());
      }
    },
    WATCH(Target.KEYS, Ordering.IMMEDIATE) {
      @Override
      public void run(Session session, ClientRequest request) {
        session.transactions().watch(request);
      }
    },
    UNWATCH(Target.NODE, Ordering.AFTER_WATCHES) {
      @Override
      public void run(Session session, ClientRequest request) {
        session.transactions().unwatch();
        request.complete(Reply.OK);
      }

      @Override
      public void runInExec(
          Session session, ClientRequest queued, NodeCommand.ReplyCallback callback) {
        callback.complete(Reply.OK); // EXEC unwatches all keys anyway
      }
    };

    private final Target target;
    private final Ordering ordering;

    Step(Target target, Ordering ordering) {
      this.target = target;
      this.ordering = ordering;
    }

    @Override
    public Target target() {
      return target;
    }

    @Override
    public Ordering ordering() {
      return ordering;
    }
  }

  boolean isOpen() {
    return queue != null;
  }

  /** Whether the command that is starting is part of a transaction, where nothing blocks. */
  boolean isInExec() {
    return !pendingExecs.isEmpty() && pendingExecs.element().isStartingCommand();
  }

  /** The EXEC whose node command is starting. */
  ClientRequest runningExec() {
    return pendingExecs.element().request();
  }

  /** The checks that the transaction of the starting command has passed, if there are any. */
  @Nullable TransactionLimits passedLimits() {
    return isInExec() ? pendingExecs.element().limits() : null;
  }

  /** Whether a WATCH is still pending, so that the versions EXEC must compare are not yet known. */
  boolean awaitsVersions() {
    return pendingWatches > 0;
  }

  // ------------------------------------------------------------------ MULTI

  private Reply begin() {
    if (queue != null) {
      return ErrorReplies.NESTED_MULTI;
    }
    queue = new ArrayList<>();
    session.client().queuedCommands(0);
    return Reply.OK;
  }

  /** Queues a command, or rejects it. */
  void queue(ClientRequest request) {
    List<ClientRequest> open = queue;
    if (open == null) {
      throw new IllegalStateException("cannot queue a command outside MULTI");
    }
    Reply rejection = queuingRejection(request);
    if (rejection != null) {
      session.dispatcher().reject(request, rejection);
      return;
    }
    if (!isAbandoned) {
      open.add(request);
      queuedBytes += request.cost();
      long padding = request.releaseHeap();
      paddingBytes += padding;
      session.connection().addHeap(padding);
      session.connection().retain(request.cost() + RequestMemoryLimit.REQUEST_OVERHEAD_BYTES);
      session.client().queuedCommands(open.size());
      session.client().queuedBytes(queuedBytes);
    }
    session.replyQueue().add(request);
    request.completeNotRun(Reply.QUEUED);
  }

  private @Nullable Reply queuingRejection(ClientRequest request) {
    long bytes = queuedBytes + request.cost();
    if (bytes > context.settings().maxTransactionBytes()) {
      return ErrorReplies.TOO_LARGE;
    }
    if (!isAbandoned && !session.connection().tryReserve(0)) {
      abandon();
      return ErrorReplies.OVERLOADED;
    }
    return session.shards().queuingRejection(request.entry());
  }

  private Reply discard() {
    if (queue == null) {
      return ErrorReplies.DISCARD_WITHOUT_MULTI;
    }
    end();
    return Reply.OK;
  }

  /** Called when a request was rejected before it ran. */
  void onRejected(@Nullable BoundCommand entry, Reply rejection) {
    if (entry != null && entry.isExec()) {
      end();
    } else if (!rejection.equals(ErrorReplies.WATCH_IN_MULTI)) {
      markDirty();
    }
  }

  /** Makes EXEC abort the open transaction. */
  private void markDirty() {
    dirty = queue != null;
  }

  /** Also frees its commands, because other clients may be waiting for their memory. */
  void abandon() {
    markDirty();
    if (dirty) {
      releaseQueue();
      queue = new ArrayList<>();
      isAbandoned = true;
    }
  }

  private long retainedByQueue() {
    return queuedBytes
        + (queue == null ? 0 : queue.size()) * RequestMemoryLimit.REQUEST_OVERHEAD_BYTES;
  }

  private void releaseQueue() {
    session.connection().addHeap(-paddingBytes);
    session.connection().retain(-retainedByQueue());
    paddingBytes = 0;
    queuedBytes = 0;
  }

  /** Ends the transaction, if there is one, and unwatches all keys. */
  void end() {
    releaseQueue();
    closeLimits();
    queue = null;
    isAbandoned = false;
    dirty = false;
    session.client().queuedCommands(-1);
    unwatch();
  }

  /** Called when the connection has closed. */
  void close() {
    closeLimits();
    queue = null;
    unwatch();
  }

  private void closeLimits() {
    if (limits != null) {
      limits.close();
      limits = null;
    }
  }

  /** Whether no queued command runs on a shard, which would order EXEC after earlier requests. */
  boolean hasOnlyNodeCommands() {
    return queue != null && queue.stream().noneMatch(this::runsOnShard);
  }

  /** Whether EXEC would change something. */
  boolean changes() {
    return anyQueued(each -> each.entry().changes());
  }

  /** Whether any command that MULTI has queued matches. */
  boolean anyQueued(Predicate<ClientRequest> condition) {
    return queue != null && queue.stream().anyMatch(condition);
  }

  // ------------------------------------------------------------------ WATCH

  /** Stores the versions for EXEC, and replies OK to the client. */
  private void watch(ClientRequest request) {
    long more = (request.arguments().length - 1) * ClientMemory.NAME_OVERHEAD_BYTES;
    if (!session.connection().tryReserve(more)) {
      request.complete(ErrorReplies.OVERLOADED);
      return;
    }
    pendingWatches++;
    session.connection().retain(more);
    if (isSplit(request)) {
      new SplitWatch(
              session,
              request,
              request.arguments(),
              (reply, watches) -> {
                onVersions(more, watches);
                request.complete(reply);
              })
          .begin(session.shards());
      return;
    }
    session.submitToShard(
        request,
        reply -> {
          ShardId shard = Objects.requireNonNull(request.route()).shard().id();
          onVersions(more, Watch.of(request.arguments(), request.database(), shard, reply));
          return reply instanceof Reply.Array ? Reply.OK : reply;
        });
  }

  private boolean isSplit(ClientRequest watch) {
    return watch.database() == 0
        && context.router().table().view().coordinatesRequests()
        && KeySlot.of(watch.entry(), watch.arguments()) == KeySlot.CROSS_SLOT;
  }

  /** Ends a pending WATCH, for which this many bytes were retained. */
  private void onVersions(long retainedBytes, List<Watch> watches) {
    pendingWatches--;
    long before = watchedBytes;
    watches.forEach(this::remember);
    session.connection().retain(watchedBytes - before - retainedBytes);
    session.client().watchedKeys(watched.size());
  }

  /** An already watched key keeps its first version, so that changes since then are detected. */
  private void remember(Watch watch) {
    BatchItem.Watched condition = watch.condition();
    WatchedKey key = new WatchedKey(condition.database(), ByteBuffer.wrap(condition.key()));
    if (!session.isClosed() && watched.putIfAbsent(key, watch) == null) {
      session.context().counters().watches.add(key, watched.size() == 1);
      watchedBytes += condition.key().length + ClientMemory.NAME_OVERHEAD_BYTES;
    }
  }

  Collection<Watch> watches() {
    return watched.values();
  }

  private void unwatch() {
    if (!watched.isEmpty()) {
      session.context().counters().watches.removeClient(watched.keySet());
      watched = new LinkedHashMap<>(); // clearing would keep the table of the largest WATCH
      session.connection().retain(-watchedBytes);
      watchedBytes = 0;
      session.client().watchedKeys(0);
    }
  }

  // ------------------------------------------------------------------ EXEC

  private void exec(ClientRequest request) {
    List<ClientRequest> commands = queue;
    if (commands == null || dirty) {
      Monitor.feed(session, request); // monitors that saw MULTI see it end
      if (commands != null) {
        end();
      }
      session.replyQueue().add(request);
      request.complete(
          commands == null ? ErrorReplies.EXEC_WITHOUT_MULTI : ErrorReplies.EXEC_ABORTED);
      return;
    }
    Reply.Error outOfOrder = LateReads.rejection(commands);
    if (outOfOrder != null) {
      session.dispatcher().reject(request, RedisErrors.execAbort(outOfOrder));
      return;
    }
    if (limits == null) {
      limits = TransactionLimits.start(session, request, commands);
    }
    Reply.Error exceeded = limits == null ? null : limits.rejection();
    if (exceeded != null) {
      session.dispatcher().reject(request, RedisErrors.execAbort(exceeded));
    } else if (limits != null && limits.isPending()) {
      session.dispatcher().hold(request, Reason.LIMIT_CHECKS);
    } else {
      TransactionAccess access =
          context.registry().authenticator().checkTransaction(session, commands);
      session.shards().routeTransaction(request, commands, access.withErrorsOf(commands));
    }
  }

  private boolean runsOnShard(ClientRequest queued) {
    return session.shards().runsOnShard(queued.entry());
  }

  /** Ends MULTI and runs its commands, on the shard unless that is null. */
  void submit(
      ClientRequest request,
      List<ClientRequest> commands,
      TransactionAccess access,
      @Nullable Shard shard,
      boolean ofReplica) {
    Reply full = growthRejection(commands);
    if (full != null) {
      session.dispatcher().reject(request, full);
      return;
    }
    List<BatchItem.Watched> conditions = watched.values().stream().map(Watch::condition).toList();
    List<ShardId> watchedShards = watched.values().stream().map(Watch::shard).toList();
    TransactionPlan plan =
        new TransactionPlan(session, request, commands, access, shard != null && !ofReplica);
    List<byte[][]> onShard = plan.onShard();
    commands.forEach(each -> Monitor.feed(session, each));
    Monitor.feed(session, request);
    request.holdHeap(retainedByQueue() + paddingBytes + watchedBytes);
    TransactionLimits passed = limits;
    limits = null;
    end();
    session.replyQueue().add(request);
    PendingExec pendingExec =
        new PendingExec(session, pendingExecs, request, commands, access, plan, passed);
    if (shard == null) {
      pendingExec.begin(List.of());
    } else if (ofReplica) {
      new ReplicaTransaction(request, conditions, onShard)
          .begin(session, shard, request.slot(), pendingExec::onShardReply);
    } else {
      SubRequest transaction =
          new SubRequest(
              session,
              shard,
              request.slot() >= 0 ? request.slot() : ShardRequest.NO_SLOT,
              new BatchItem.Transaction(
                  conditions,
                  onShard,
                  plan.needsPermissions() ? access.scriptPermissions() : Permissions.ALL),
              request,
              pendingExec::onEntryApplied);
      transaction.watchedShards = watchedShards;
      session.shards().submit(transaction);
    }
  }

  boolean hasWatchedMoved(RouteTable routes) {
    for (Watch each : watched.values()) {
      BatchItem.Watched key = each.condition();
      Shard owner = routes.view().shardOf(Databases.owningSlot(key.database(), key.key()));
      if (owner != null && !owner.id().equals(each.shard())) {
        return true;
      }
    }
    return false;
  }

  /** Aborts with a null reply, because a key that has moved counts as changed. */
  void abort(ClientRequest exec) {
    Monitor.feed(session, exec);
    end();
    session.replyQueue().add(exec);
    exec.complete(Reply.NIL_ARRAY);
  }

  /**
   * The error if the queued commands may not run now, although each was admitted when it arrived.
   */
  private @Nullable Reply growthRejection(List<ClientRequest> commands) {
    if (queuedBytes > WriteAdmission.LARGE_BYTES
        && context.admission().largeRequestRejection() instanceof Reply.Error error) {
      return RedisErrors.execAbort(error);
    }
    for (ClientRequest each : commands) {
      if (each.entry().denyOom()
          && session.shards().growthRejectionAtExec(each) instanceof Reply.Error error) {
        return RedisErrors.execAbort(error);
      }
    }
    return null;
  }
}
