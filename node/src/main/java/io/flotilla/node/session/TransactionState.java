package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.CommandRunner.Ordering;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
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
   * Bytes that a queue, or the watched keys, may hold even while the node is over its request
   * memory limit.
   */
  private static final long ALWAYS_ACCEPTED_BYTES = 64 << 10;

  /** Assumed size of a pending node command reply: about the size of INFO. */
  private static final long AWAITED_REPLY_BYTES = 16 << 10;

  /** These would register a closed connection, and nothing would remove it again. */
  private static final Set<String> NEED_OPEN_CONNECTION =
      Set.of("subscribe", "psubscribe", "ssubscribe", "client|tracking", "monitor");

  /**
   * A watched key and the shard that issued its version. Versions are indexes in one shard's log.
   */
  private record Watch(BatchItem.Watched condition, ShardId shard) {}

  /** Identifies a watched key. */
  private record WatchedKey(int database, ByteBuffer name) {}

  private final Session session;
  private final SessionContext context;

  /** The queued commands, in order; null outside MULTI. */
  private @Nullable List<ClientRequest> queue;

  /** The size of the queue, by {@link io.flotilla.node.resp.RequestDecoder#cost}. */
  private long queuedBytes;

  /** Whether EXEC will abort. */
  private boolean dirty;

  private Map<WatchedKey, Watch> watched = new LinkedHashMap<>();
  private long watchedBytes;
  private int pendingWatches;
  private boolean inExec;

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
    return inExec;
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
    open.add(request);
    queuedBytes += request.cost();
    session.connection().retain(request.cost() + RequestMemoryLimit.REQUEST_OVERHEAD_BYTES);
    session.client().queuedCommands(open.size());
    session.replyQueue().add(request);
    request.completeNotRun(Reply.QUEUED);
  }

  private @Nullable Reply queuingRejection(ClientRequest request) {
    long bytes = queuedBytes + request.cost();
    if (bytes > context.settings().maxTransactionBytes()) {
      return ErrorReplies.TOO_LARGE;
    }
    if (context.requestMemory().isFull() && bytes > ALWAYS_ACCEPTED_BYTES) {
      return ErrorReplies.OVERLOADED;
    }
    return session.isPlain()
        ? null
        : multiShardRejection(request.entry(), context.router().table());
  }

  /** Checked again at EXEC, because the node may have become the leader of another shard. */
  private static Reply.@Nullable Error multiShardRejection(BoundCommand entry, RouteTable routes) {
    return entry.coversShards() && routes.led().size() > 1
        ? new Reply.Error(
            "ERR '"
                + entry.command().fullName()
                + "' spans several shards on this node, but a transaction is limited to one")
        : null;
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
  void markDirty() {
    dirty = queue != null;
  }

  /** Ends the transaction, if there is one, and unwatches all keys. */
  void end() {
    int queued = queue == null ? 0 : queue.size();
    session.connection().retain(-queuedBytes - queued * RequestMemoryLimit.REQUEST_OVERHEAD_BYTES);
    queue = null;
    queuedBytes = 0;
    dirty = false;
    session.client().queuedCommands(-1);
    unwatch();
  }

  /** Called when the connection has closed. */
  void close() {
    queue = null;
    unwatch();
  }

  /** Whether no queued command runs on a shard, which would order EXEC after earlier requests. */
  boolean hasOnlyNodeCommands() {
    return queue != null && queue.stream().noneMatch(this::runsOnShard);
  }

  /** Whether EXEC would change something. */
  private boolean changes() {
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
    RequestMemoryLimit requestMemory = context.requestMemory();
    if (watchedBytes + more > ALWAYS_ACCEPTED_BYTES
        && requestMemory.heldBytes() + more > requestMemory.maxBytes()) {
      request.complete(ErrorReplies.OVERLOADED);
      return;
    }
    pendingWatches++;
    session.connection().retain(more);
    session.submitToShard(
        request,
        reply -> {
          pendingWatches--;
          session.connection().retain(-more);
          if (!(reply instanceof Reply.Array versions)) {
            return reply;
          }
          byte[][] argv = request.arguments();
          long before = watchedBytes;
          for (int i = 1; i < argv.length; i++) {
            if (versions.elements().get(i - 1) instanceof Reply.Int version) {
              remember(
                  new BatchItem.Watched(argv[i], version.value(), request.database()),
                  Objects.requireNonNull(request.route()).shard().id());
            }
          }
          session.connection().retain(watchedBytes - before);
          return Reply.OK;
        });
  }

  /** An already watched key keeps its first version, so that changes since then are detected. */
  private void remember(BatchItem.Watched condition, ShardId shard) {
    WatchedKey key = new WatchedKey(condition.database(), ByteBuffer.wrap(condition.key()));
    if (watched.putIfAbsent(key, new Watch(condition, shard)) == null) {
      watchedBytes += condition.key().length + ClientMemory.NAME_OVERHEAD_BYTES;
    }
  }

  private void unwatch() {
    if (!watched.isEmpty()) {
      watched = new LinkedHashMap<>(); // clearing would keep the table of the largest WATCH
      session.connection().retain(-watchedBytes);
      watchedBytes = 0;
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
    TransactionAccess access =
        context.registry().authenticator().checkTransaction(session, commands);
    if (session.isPlain()) {
      routePlain(request, commands, access);
    } else {
      route(request, commands, access);
    }
  }

  private void route(
      ClientRequest request, List<ClientRequest> commands, TransactionAccess access) {
    int slot = KeySlot.NO_KEYS;
    boolean oneSlot = true;
    boolean needsShard = false;
    for (int i = 0; i < commands.size(); i++) {
      ClientRequest each = commands.get(i);
      if (!each.entry().isShardCommand()) {
        continue;
      }
      // Denied commands are routed too, or the routing would reveal whether a queued AUTH is valid.
      int keySlot = KeySlot.of(each.entry(), each.arguments());
      oneSlot &= keySlot < 0 || slot < 0 || keySlot == slot;
      slot = keySlot >= 0 ? keySlot : slot;
      needsShard |= access.rejection(i) == null;
    }
    RouteTable routes = context.router().table();
    for (ClientRequest each : commands) {
      Reply.Error several = multiShardRejection(each.entry(), routes);
      if (several != null) {
        session.dispatcher().reject(request, RedisErrors.execAbort(several));
        return;
      }
    }
    Shard shard = slot >= 0 ? routes.view().shardOf(slot) : null;
    for (Watch each : watched.values()) {
      int keySlot = HashSlot.of(each.condition().key());
      Shard owner = routes.view().shardOf(keySlot);
      oneSlot &= shard == null || (owner != null && owner.id().equals(shard.id()));
      shard = shard == null ? owner : shard;
      slot = slot < 0 ? keySlot : slot;
    }
    if (hasWatchedMoved(routes)) {
      abort(request);
      return;
    }
    if (!oneSlot) {
      session.dispatcher().reject(request, ErrorReplies.CROSS_SLOT);
      return;
    }
    if (slot < 0 && needsShard) {
      shard = routes.led().isEmpty() ? null : routes.led().get(0);
      if (shard == null) {
        session.dispatcher().reject(request, ErrorReplies.CLUSTER_DOWN);
        return;
      }
    }
    boolean ofReplica = false;
    if (slot >= 0) {
      boolean mayRead = session.client().isReadOnly() && !changes();
      Route.Local local = session.dispatcher().routeLocally(request, slot, mayRead);
      if (local == null) {
        return;
      }
      ShardId now = local.shard().id();
      if (!watched.values().stream().allMatch(each -> each.shard().equals(now))) {
        abort(request);
        return;
      }
      shard = local.shard();
      ofReplica = !local.leader();
      request.setSlot(slot);
    }
    submit(request, commands, access, shard, ofReplica);
  }

  private void routePlain(
      ClientRequest request, List<ClientRequest> commands, TransactionAccess access) {
    RouteTable routes = context.router().table();
    if (hasWatchedMoved(routes)) {
      abort(request);
      return;
    }
    PlainTransactionRoute route = new PlainTransactionRoute(routes.view(), request.database());
    watched.values().forEach(each -> route.addWatched(each.condition()));
    for (int i = 0; i < commands.size(); i++) {
      ClientRequest each = commands.get(i);
      if (runsOnShard(each)) {
        route.addCommand(each.entry(), each.arguments(), access.rejection(i) == null);
      }
    }
    Shard shard = route.slot() < 0 ? null : routes.view().shardOf(route.slot());
    Reply rejection =
        route.slot() >= 0 && shard == null ? ErrorReplies.NOT_SERVED : route.rejection();
    if (rejection != null) {
      session.dispatcher().reject(request, rejection);
      return;
    }
    request.setSlot(route.slot());
    submit(request, commands, access, shard, false);
  }

  private boolean runsOnShard(ClientRequest queued) {
    return session.isPlain()
        ? PlainTransactionRoute.runsOnShard(queued.entry())
        : queued.entry().isShardCommand();
  }

  /** Ends MULTI and runs its commands, on the shard unless that is null. */
  private void submit(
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
    List<byte[][]> onShard = new ArrayList<>();
    boolean scripts = false;
    boolean selects = false;
    for (int i = 0; i < commands.size(); i++) {
      ClientRequest each = commands.get(i);
      if (runsOnShard(each) && access.rejection(i) == null) {
        onShard.add(each.arguments());
        scripts |= each.entry().command().runsScript();
        scripts |= session.isPlain() && SortPatterns.isSort(each.entry().command());
        selects |= PlainTransactionRoute.isSelect(each.entry());
      }
    }
    commands.forEach(each -> Monitor.feed(session, each));
    Monitor.feed(session, request);
    end();
    session.replyQueue().add(request);
    PendingExec pendingExec = new PendingExec(request, commands, access, selects);
    if (shard == null) {
      pendingExec.begin(List.of());
    } else if (ofReplica) {
      new ReplicaTransaction(request, conditions, onShard)
          .begin(session, shard, request.slot(), pendingExec::onShardReply);
    } else {
      session
          .shards()
          .submit(
              new SubRequest(
                  session,
                  shard,
                  request.slot() >= 0 ? request.slot() : ShardRequest.NO_SLOT,
                  new BatchItem.Transaction(
                      conditions, onShard, scripts ? access.scriptPermissions() : Permissions.ALL),
                  request,
                  pendingExec::onShardReply));
    }
  }

  private boolean hasWatchedMoved(RouteTable routes) {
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
  private void abort(ClientRequest exec) {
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
      Reply full =
          each.entry().denyOom() && !session.isPlain() // The leader checks forwarded commands.
              ? context.admission().rejection(each.entry().command(), each.group())
              : null;
      if (full instanceof Reply.Error error) {
        return RedisErrors.execAbort(error);
      }
    }
    return null;
  }

  /**
   * Runs the oldest pending EXEC for one pass of the loop, and schedules the next pass if needed.
   */
  private void runPendingExecs() {
    PendingExec first = pendingExecs.element();
    boolean finished = first.runPass();
    if (finished) {
      pendingExecs.remove().releaseMemory();
    } else {
      first.holdMemory();
    }
    SessionPauseReasons waits = session.waits();
    boolean resumes = pendingExecs.isEmpty() && waits.has(SessionPauseReasons.Reason.EXECUTING);
    if (resumes) {
      waits.end(SessionPauseReasons.Reason.EXECUTING);
    } else if (!pendingExecs.isEmpty()) {
      waits.begin(SessionPauseReasons.Reason.EXECUTING);
      if (!first.paused) {
        session.connection().loop().schedule(this::runPendingExecs, 1);
      }
    }
    if (finished) {
      first.countDown();
    }
    if (resumes) {
      waits.resume();
    }
  }

  /**
   * Builds EXEC's reply by interleaving the shard's replies with those of the node commands, which
   * run at this point.
   */
  private final class PendingExec {
    private final ClientRequest exec;
    private final List<ClientRequest> commands;
    private final TransactionAccess access;
    private final Reply[] replies;

    /** Whether later requests wait for its reply, because it may change how they are handled. */
    private final boolean changesSession;

    private int missing;
    private long nodeReplyBytes;
    private List<? extends Reply> shardReplies = List.of();
    private int nextShardReply;
    private int nextCommand;

    /** The node commands that have started and not yet replied. */
    private int running;

    /** Whether the next pass waits for the reply to a command that may change permissions. */
    private boolean paused;

    /** The permissions that the commands were checked against. */
    private final Permissions checkedPermissions = session.permissions();

    /** The bytes added to the node's request memory while it waits for another pass. */
    private long heldBytes;

    PendingExec(
        ClientRequest exec,
        List<ClientRequest> commands,
        TransactionAccess access,
        boolean selects) {
      this.exec = exec;
      this.commands = commands;
      this.access = access;
      this.replies = new Reply[commands.size()];
      this.missing = replies.length + 1;
      this.changesSession = selects || access.changesAccess();
      if (changesSession) {
        session.waits().begin(SessionPauseReasons.Reason.CHANGING_SESSION);
      }
    }

    /** Receives the shard's replies, or a single reply that replaces them all. */
    void onShardReply(Reply fromShard) {
      if (fromShard instanceof Reply.Array array) {
        begin(array.elements());
      } else {
        finish(fromShard);
      }
    }

    void begin(List<? extends Reply> fromShard) {
      exec.replyStarted();
      session.replyQueue().recordTransaction(exec, commands);
      shardReplies = fromShard;
      pendingExecs.add(this);
      if (pendingExecs.size() == 1) {
        runPendingExecs();
      } else {
        holdMemory();
      }
    }

    /**
     * Continues for about {@link Session#MAX_BUSY_NANOS}; returns whether all commands have
     * started.
     */
    @SuppressWarnings("ReferenceEquality") // permissions are immutable, and replaced on each change
    boolean runPass() {
      long busyNanos = 0;
      while (nextCommand < replies.length && busyNanos < Session.MAX_BUSY_NANOS) {
        if (running > 0 && access.changesAccess()) {
          paused = true;
          break;
        }
        int i = nextCommand++;
        ClientRequest each = commands.get(i);
        Reply rejection = access.rejection(i);
        if (rejection != null) {
          each.entry().recordRejection();
          put(i, rejection);
        } else if (runsOnShard(each)) {
          Reply reply = shardReplies.get(nextShardReply++);
          if (PlainTransactionRoute.isSelect(each.entry()) && !(reply instanceof Reply.Error)) {
            session.client().database(DatabaseArguments.parse(each.arguments()[1]));
          }
          onReply(i, reply);
        } else if (session.isClosed()
            && NEED_OPEN_CONNECTION.contains(each.entry().command().fullName())) {
          put(i, Reply.NIL);
        } else {
          long startNanos = context.nanoTime();
          Permissions permissions = session.permissions();
          Denial denial =
              permissions == checkedPermissions
                  ? null
                  : permissions.denial(each.entry().command(), each.arguments());
          if (denial == null) {
            runOnNode(i, each);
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

    /** Charges its commands to the node, not the connection, because it outlives a close. */
    void holdMemory() {
      if (heldBytes == 0) {
        for (ClientRequest each : commands) {
          heldBytes += each.cost() + RequestMemoryLimit.REQUEST_OVERHEAD_BYTES;
        }
        context.requestMemory().add(heldBytes);
      }
    }

    void releaseMemory() {
      if (heldBytes > 0) {
        context.requestMemory().add(-heldBytes);
      }
    }

    /** A fast command's reply is no larger than its request, so it is not limited. */
    private void runOnNode(int at, ClientRequest command) {
      boolean limited = !command.entry().command().has(CommandFlag.FAST);
      if (limited && nodeReplyBytes > NodeReplyLimit.MAX_BYTES) {
        command.entry().recordRejection();
        put(at, NodeReplyLimit.EXCEEDED);
        return;
      }
      nodeReplyBytes += limited ? AWAITED_REPLY_BYTES : 0;
      NodeCommand.ReplyCallback callback =
          reply -> {
            nodeReplyBytes += limited ? ReplySize.of(reply) - AWAITED_REPLY_BYTES : 0;
            running--;
            onReply(at, reply);
            if (paused) {
              paused = false;
              session.connection().loop().execute(TransactionState.this::runPendingExecs);
            }
          };
      running++;
      inExec = true;
      command.entry().runner().runInExec(session, command, callback);
      inExec = false;
    }

    private void onReply(int at, Reply reply) {
      ClientRequest command = commands.get(at);
      command.entry().recordNestedCall(reply instanceof Reply.Error);
      if (!command.entry().isShardCommand()) {
        session.replyQueue().recordTime(command);
      }
      put(at, reply);
    }

    private void put(int at, Reply reply) {
      if (reply instanceof Reply.Error error) {
        context.counters().error(error);
      }
      replies[at] = reply;
      countDown();
    }

    private void countDown() {
      if (--missing == 0) {
        finish(Reply.array(List.of(replies)));
      }
    }

    private void finish(Reply reply) {
      exec.complete(reply);
      if (changesSession) {
        session
            .connection()
            .loop()
            .execute(() -> {
              session.waits().end(SessionPauseReasons.Reason.CHANGING_SESSION);
              session.waits().resume();
            });
      }
    }
  }
}
