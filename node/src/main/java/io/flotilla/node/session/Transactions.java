package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.resp.Intake;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.CommandBook.BoundCommand;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.CommandRunner.Turn;
import io.flotilla.statemachine.access.Denial;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Errors;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.ShardId;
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
import org.jspecify.annotations.Nullable;

/**
 * A connection's WATCH, MULTI and EXEC.
 *
 * <p>What stands between MULTI and EXEC was looked at and queued, none of it run. An error while
 * queueing makes EXEC refuse the whole. The queue must fit one log entry, so it is bounded like a
 * request. Watched keys go with their versions, and are compared where the entry takes effect.
 */
final class Transactions {
  /** What a queue, or the watched keys, may hold even while the node holds too much. */
  private static final long MODEST_BYTES = 64 << 10;

  /** What the replies of the node's own commands may take in one transaction. */
  private static final long MAX_NODE_REPLY_BYTES = 16 << 20;

  /** What such a reply counts for until it is there: about the size of INFO. */
  private static final long AWAITED_REPLY_BYTES = 16 << 10;

  private static final Reply NODE_REPLIES_TOO_LARGE =
      Reply.error(
          "ERR the command was not run: the replies to the server commands of one transaction may"
              + " take "
              + MAX_NODE_REPLY_BYTES
              + " bytes");

  /** These would register a closed connection, and nothing would remove it again. */
  private static final Set<String> NEED_OPEN_CONNECTION =
      Set.of("subscribe", "psubscribe", "ssubscribe", "client|tracking", "monitor");

  /** A watched key, and who has told its version: versions are indexes of one shard's log. */
  private record Watch(Item.Watched condition, ShardId shard) {}

  private final Session session;
  private final Front front;

  /** What is queued, in order; null outside of MULTI. */
  private @Nullable List<ClientRequest> queue;

  /** What the queue holds, by {@link io.flotilla.node.resp.RequestDecoder#cost}. */
  private long queuedBytes;

  /** Whether EXEC refuses. */
  private boolean broken;

  private Map<ByteBuffer, Watch> watched = new LinkedHashMap<>();
  private long watchedBytes;
  private int watchesUnderWay;
  private boolean assembling;

  /** The transactions with node commands left to run, oldest first. Only the first one runs. */
  private final Queue<Assembly> assemblies = new ArrayDeque<>(1);

  Transactions(Session session) {
    this.session = session;
    this.front = session.front();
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
    MULTI(Target.NODE, Turn.AT_ONCE) {
      @Override
      public void run(Session session, ClientRequest request) {
        request.answer(session.transactions().begin());
      }
    },
    EXEC(Target.NODE, Turn.BEHIND_WATCHES) {
      @Override
      public void run(Session session, ClientRequest request) {
        session.transactions().exec(request);
      }
    },
    DISCARD(Target.NODE, Turn.BEHIND_WATCHES) {
      @Override
      public void run(Session session, ClientRequest request) {
        request.answer(session.transactions().discard());
      }
    },
    WATCH(Target.KEYS, Turn.AT_ONCE) {
      @Override
      public void run(Session session, ClientRequest request) {
        session.transactions().watch(request);
      }
    },
    UNWATCH(Target.NODE, Turn.BEHIND_WATCHES) {
      @Override
      public void run(Session session, ClientRequest request) {
        session.transactions().unwatch();
        request.answer(Reply.OK);
      }

      @Override
      public void runInExec(Session session, ClientRequest queued, NodeCommand.Later later) {
        later.answer(Reply.OK); // EXEC forgets them all
      }
    };

    private final Target target;
    private final Turn turn;

    Step(Target target, Turn turn) {
      this.target = target;
      this.turn = turn;
    }

    @Override
    public Target target() {
      return target;
    }

    @Override
    public Turn turn() {
      return turn;
    }
  }

  boolean isOpen() {
    return queue != null;
  }

  /** Whether the command that begins now is part of a transaction, where nothing blocks. */
  boolean isAssembling() {
    return assembling;
  }

  /** Whether a WATCH has no answer yet, without which nobody can tell what EXEC must compare. */
  boolean awaitsVersions() {
    return watchesUnderWay > 0;
  }

  // ------------------------------------------------------------------ MULTI

  private Reply begin() {
    if (queue != null) {
      return Refusals.NESTED_MULTI;
    }
    queue = new ArrayList<>();
    session.client().queuedCommands(0);
    return Reply.OK;
  }

  /** Queues a command, or refuses it. */
  void queue(ClientRequest request) {
    List<ClientRequest> open = queue;
    if (open == null) {
      throw new IllegalStateException("nothing is queued outside of MULTI");
    }
    Reply refusal = refusalOfQueueing(request);
    if (refusal != null) {
      session.path().refuse(request, refusal);
      return;
    }
    open.add(request);
    queuedBytes += request.cost();
    session.connection().retain(request.cost() + Intake.REQUEST_OVERHEAD_BYTES);
    session.client().queuedCommands(open.size());
    session.line().add(request);
    request.answerNotRun(Reply.QUEUED);
  }

  private @Nullable Reply refusalOfQueueing(ClientRequest request) {
    long bytes = queuedBytes + request.cost();
    if (bytes > front.settings().maxTransactionBytes()) {
      return Refusals.TOO_LARGE;
    }
    if (front.intake().isFull() && bytes > MODEST_BYTES) {
      return Refusals.OVERLOADED;
    }
    return refusalOfSeveralShards(request.entry(), front.router().table());
  }

  /** Checked again at EXEC, because the node may have become the leader of another shard. */
  private static Reply.@Nullable Error refusalOfSeveralShards(
      BoundCommand entry, RouteTable routes) {
    return entry.coversShards() && routes.led().size() > 1
        ? new Reply.Error(
            "ERR '"
                + entry.command().fullName()
                + "' covers several shards here, and a transaction is of one")
        : null;
  }

  private Reply discard() {
    if (queue == null) {
      return Refusals.DISCARD_WITHOUT_MULTI;
    }
    end();
    return Reply.OK;
  }

  /** A request was refused before it ran. */
  void refused(@Nullable BoundCommand entry, Reply refusal) {
    if (entry != null && entry.isExec()) {
      end();
    } else if (!refusal.equals(Refusals.WATCH_IN_MULTI)) {
      spoil();
    }
  }

  /** From now on EXEC refuses. */
  void spoil() {
    broken = queue != null;
  }

  /** Ends the transaction, if there is one, and forgets the watched keys. */
  void end() {
    int queued = queue == null ? 0 : queue.size();
    session.connection().retain(-queuedBytes - queued * Intake.REQUEST_OVERHEAD_BYTES);
    queue = null;
    queuedBytes = 0;
    broken = false;
    session.client().queuedCommands(-1);
    unwatch();
  }

  /** The connection is gone. */
  void forget() {
    queue = null;
    unwatch();
  }

  /** Whether EXEC would change something. */
  boolean changes() {
    return queue != null && queue.stream().anyMatch(each -> each.entry().changes());
  }

  // ------------------------------------------------------------------ WATCH

  /** The versions are for EXEC, the client is told OK. */
  private void watch(ClientRequest request) {
    long more = (request.arguments().length - 1) * ClientMemory.AROUND_A_NAME_BYTES;
    Intake intake = front.intake();
    if (watchedBytes + more > MODEST_BYTES && intake.heldBytes() + more > intake.maxBytes()) {
      request.answer(Refusals.OVERLOADED);
      return;
    }
    watchesUnderWay++;
    session.connection().retain(more);
    session.ask(
        request,
        reply -> {
          watchesUnderWay--;
          session.connection().retain(-more);
          if (!(reply instanceof Reply.Array versions)) {
            return reply;
          }
          byte[][] argv = request.arguments();
          long before = watchedBytes;
          for (int i = 1; i < argv.length; i++) {
            if (versions.elements().get(i - 1) instanceof Reply.Int version) {
              remember(
                  argv[i], version.value(), Objects.requireNonNull(request.route()).shard().id());
            }
          }
          session.connection().retain(watchedBytes - before);
          return Reply.OK;
        });
  }

  /**
   * A key that is watched already keeps its first version: what has changed since then must be
   * noticed.
   */
  private void remember(byte[] key, long version, ShardId shard) {
    Watch watch = new Watch(new Item.Watched(key, version), shard);
    if (watched.putIfAbsent(ByteBuffer.wrap(key), watch) == null) {
      watchedBytes += key.length + ClientMemory.AROUND_A_NAME_BYTES;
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
    if (commands == null || broken) {
      Monitor.feed(session, request); // who was told of MULTI learns that it is over
      if (commands != null) {
        end();
      }
      session.line().add(request);
      request.answer(commands == null ? Refusals.EXEC_WITHOUT_MULTI : Refusals.EXEC_ABORTED);
      return;
    }
    List<Item.Watched> conditions = watched.values().stream().map(Watch::condition).toList();
    @Nullable Reply[] refused = new @Nullable Reply[commands.size()];
    List<byte[][]> onShard = new ArrayList<>();
    int slot = KeySlot.NO_KEYS;
    boolean oneSlot = true;
    boolean scripts = false;
    for (int i = 0; i < refused.length; i++) {
      ClientRequest each = commands.get(i);
      refused[i] = front.book().refusalInExec(session, each);
      if (refused[i] != null || !each.entry().isOfShard()) {
        continue;
      }
      onShard.add(each.arguments());
      scripts |= each.entry().command().runsScript();
      int its = KeySlot.of(each.entry(), each.arguments());
      oneSlot &= its < 0 || slot < 0 || its == slot;
      slot = its >= 0 ? its : slot;
    }
    RouteTable routes = front.router().table();
    for (ClientRequest each : commands) {
      Reply.Error several = refusalOfSeveralShards(each.entry(), routes);
      if (several != null) {
        session.path().refuse(request, Errors.execAbort(several));
        return;
      }
    }
    Shard shard = slot >= 0 ? routes.view().shardOf(slot) : null;
    for (Item.Watched each : conditions) {
      int its = HashSlot.of(each.key());
      Shard owner = routes.view().shardOf(its);
      oneSlot &= shard == null || (owner != null && owner.id().equals(shard.id()));
      shard = shard == null ? owner : shard;
      slot = slot < 0 ? its : slot;
    }
    if (hasWatchedMoved(routes)) {
      abort(request);
      return;
    }
    if (!oneSlot) {
      session.path().refuse(request, Refusals.CROSS_SLOT);
      return;
    }
    if (slot < 0 && !onShard.isEmpty()) {
      shard = routes.led().isEmpty() ? null : routes.led().get(0);
      if (shard == null) {
        session.path().refuse(request, Refusals.CLUSTER_DOWN);
        return;
      }
    }
    boolean ofReplica = false;
    if (slot >= 0) {
      boolean mayRead = session.client().isReadOnly() && !changes();
      Route.Local local = session.path().reach(request, slot, mayRead);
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
      request.concerns(slot);
    }
    Reply full = refusalOfGrowth(commands);
    if (full != null) {
      session.path().refuse(request, full);
      return;
    }
    commands.forEach(each -> Monitor.feed(session, each));
    Monitor.feed(session, request);
    end();
    session.line().add(request);
    Assembly assembly = new Assembly(request, commands, refused);
    if (shard == null) {
      assembly.begin(List.of());
      return;
    }
    if (ofReplica) {
      new ReplicaTransaction(request, conditions, onShard)
          .begin(session, shard, slot, assembly::answer);
      return;
    }
    session
        .shards()
        .submit(
            new PartRequest(
                session,
                shard,
                slot >= 0 ? slot : ShardRequest.NO_SLOT,
                new Item.Transaction(conditions, onShard, scripts ? session.rights() : Rights.ALL),
                request,
                assembly::answer));
  }

  private boolean hasWatchedMoved(RouteTable routes) {
    for (Watch each : watched.values()) {
      Shard owner = routes.view().shardOf(HashSlot.of(each.condition().key()));
      if (owner != null && !owner.id().equals(each.shard())) {
        return true;
      }
    }
    return false;
  }

  /** A key that has moved counts as changed. */
  private void abort(ClientRequest exec) {
    Monitor.feed(session, exec);
    end();
    session.line().add(exec);
    exec.answer(Reply.NIL_ARRAY);
  }

  /** Why what was queued may not run now, though each command was taken when it came. */
  private @Nullable Reply refusalOfGrowth(List<ClientRequest> commands) {
    if (queuedBytes > Admission.LARGE_BYTES
        && front.admission().refusalOfLarge() instanceof Reply.Error error) {
      return Errors.execAbort(error);
    }
    for (ClientRequest each : commands) {
      Reply full =
          each.entry().denyOom() ? front.admission().refusal(each.entry().command()) : null;
      if (full instanceof Reply.Error error) {
        return Errors.execAbort(error);
      }
    }
    return null;
  }

  /** Runs the oldest assembly for one pass of the loop, and schedules the next pass if needed. */
  private void runAssemblies() {
    Assembly first = assemblies.element();
    boolean finished = first.runPass();
    if (finished) {
      assemblies.remove().releaseMemory();
    } else {
      first.holdMemory();
    }
    WaitReasons waits = session.waits();
    boolean resumes = assemblies.isEmpty() && waits.has(WaitReasons.Reason.EXECUTING);
    if (resumes) {
      waits.end(WaitReasons.Reason.EXECUTING);
    } else if (!assemblies.isEmpty()) {
      waits.begin(WaitReasons.Reason.EXECUTING);
      session.connection().loop().schedule(this::runAssemblies, 1);
    }
    if (finished) {
      first.oneIsThere();
    }
    if (resumes) {
      waits.resume();
    }
  }

  /**
   * EXEC's reply: the shard's replies, and between them those of the commands that the node
   * answers, which run now.
   */
  private final class Assembly {
    private final ClientRequest exec;
    private final List<ClientRequest> commands;
    private final @Nullable Reply[] refused;
    private final Reply[] replies;
    private int missing;
    private long nodeReplyBytes;
    private List<? extends Reply> shardReplies = List.of();
    private int nextShardReply;
    private int nextCommand;

    /** The rights that the commands were checked against. */
    private final Rights checkedRights = session.rights();

    /** What it has added to the node's request memory while it waits for another pass. */
    private long heldBytes;

    /**
     * The reply of an EXEC.
     *
     * @param refused for each command the error that takes the place of its reply, or null
     */
    Assembly(ClientRequest exec, List<ClientRequest> commands, @Nullable Reply[] refused) {
      this.exec = exec;
      this.commands = commands;
      this.refused = refused;
      this.replies = new Reply[commands.size()];
      this.missing = replies.length + 1;
    }

    /** Takes the shard's replies; or what is said instead of any. */
    void answer(Reply ofShard) {
      if (ofShard instanceof Reply.Array array) {
        begin(array.elements());
      } else {
        exec.answer(ofShard);
      }
    }

    void begin(List<? extends Reply> ofShard) {
      exec.partlyAnswered();
      session.line().noteTransaction(exec, commands);
      shardReplies = ofShard;
      assemblies.add(this);
      if (assemblies.size() == 1) {
        runAssemblies();
      } else {
        holdMemory();
      }
    }

    /**
     * Continues for about {@link Session#MAX_BUSY_NANOS}; returns whether all commands have begun.
     */
    @SuppressWarnings("ReferenceEquality") // rights are immutable, and replaced with each change
    boolean runPass() {
      Rights rights = session.rights();
      long busyNanos = 0;
      while (nextCommand < replies.length && busyNanos < Session.MAX_BUSY_NANOS) {
        int i = nextCommand++;
        ClientRequest each = commands.get(i);
        Reply refusal = refused[i];
        if (refusal != null) {
          each.entry().refused();
          put(i, refusal);
        } else if (each.entry().isOfShard()) {
          take(i, shardReplies.get(nextShardReply++));
        } else if (session.isGone()
            && NEED_OPEN_CONNECTION.contains(each.entry().command().fullName())) {
          put(i, Reply.NIL);
        } else {
          long begun = front.nanoTime();
          Denial denial =
              rights == checkedRights
                  ? null
                  : rights.denial(each.entry().command(), each.arguments());
          if (denial == null) {
            runOnNode(i, each);
          } else {
            each.entry().refused();
            put(i, denial.reply());
          }
          busyNanos += front.nanoTime() - begun;
        }
      }
      session.keptLoopBusy(busyNanos);
      return nextCommand == replies.length;
    }

    /** Counts its commands for the node, not the connection, because it outlasts a close. */
    void holdMemory() {
      if (heldBytes == 0) {
        for (ClientRequest each : commands) {
          heldBytes += each.cost() + Intake.REQUEST_OVERHEAD_BYTES;
        }
        front.intake().add(heldBytes);
      }
    }

    void releaseMemory() {
      if (heldBytes > 0) {
        front.intake().add(-heldBytes);
      }
    }

    /** A fast command's reply is no larger than its request, so it is not limited. */
    private void runOnNode(int at, ClientRequest command) {
      boolean limited = !command.entry().command().has(Flag.FAST);
      if (limited && nodeReplyBytes > MAX_NODE_REPLY_BYTES) {
        command.entry().refused();
        put(at, NODE_REPLIES_TOO_LARGE);
        return;
      }
      nodeReplyBytes += limited ? AWAITED_REPLY_BYTES : 0;
      NodeCommand.Later later =
          reply -> {
            nodeReplyBytes += limited ? ReplySize.of(reply) - AWAITED_REPLY_BYTES : 0;
            take(at, reply);
          };
      assembling = true;
      command.entry().runner().runInExec(session, command, later);
      assembling = false;
    }

    private void take(int at, Reply reply) {
      ClientRequest command = commands.get(at);
      command.entry().ranWithin(reply instanceof Reply.Error);
      if (!command.entry().isOfShard()) {
        session.line().noteTime(command);
      }
      put(at, reply);
    }

    private void put(int at, Reply reply) {
      if (reply instanceof Reply.Error error) {
        front.counters().error(error.code());
      }
      replies[at] = reply;
      oneIsThere();
    }

    private void oneIsThere() {
      if (--missing == 0) {
        exec.answer(Reply.array(List.of(replies)));
      }
    }
  }
}
