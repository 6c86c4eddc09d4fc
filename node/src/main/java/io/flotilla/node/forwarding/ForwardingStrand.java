package io.flotilla.node.forwarding;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.ForwardedRequest.Kind;
import io.flotilla.node.forwarding.Message.Outcome;
import io.flotilla.node.heap.ShrinkingQueue;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.shard.LocalReader;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.statemachine.coordinator.CoordinatedRequest;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * One plain connection's ordered sequence of requests, across all shards. It groups them into runs
 * and sends each when its {@link RunWindow} allows. A run for another shard, or a write after
 * unlogged reads, waits for all runs in flight.
 *
 * <p>Commands that definitely did not run are routed again and become a new run. They fail once the
 * connection has made no progress for the write deadline. While a run may have run, it stays with
 * its {@link Sender}.
 *
 * <p>A request that needs a coordinator, or a {@link PipelineGroup}, also waits for all runs in
 * flight, and later requests wait for it.
 *
 * <p>Confined to the connection's loop.
 */
public final class ForwardingStrand extends RunOwner {
  /** Bounds the replies that a run can produce before its client's capacity is checked again. */
  static final int MAX_RUN_CALLS = 256;

  /** A run takes further commands up to this size. */
  static final long MAX_RUN_BYTES = 256 << 10;

  /** After this many {@link LocalRun}s, the loop serves other connections. */
  private static final int MAX_LOCAL_RUNS = 16;

  /** With more requests queued, the connection is not read. */
  private static final int MAX_QUEUED = 4 * MAX_RUN_CALLS;

  /** A new leader is ready within milliseconds; a slot's cutover can take longer. */
  private static final long MIN_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  private static final long MAX_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private static final Failure REPLY_LOST =
      new Failure.Unknown("the command may have run, but the shard's leader has no reply to it");

  private static final Reply DISCONNECTED = Reply.error("ERR the client has disconnected");

  /** A queued request. */
  private static final class Pending {
    final ForwardedRequest request;
    Call call;
    boolean withdrawn;
    boolean attempted;

    /** Whether its shard has undone it, because a script needs other shards. */
    boolean redirected;

    /** Whether the coordinator has declined it alone, so that it must try its shard. */
    boolean declined;

    /** Whether it has done so after the shard had undone it. */
    boolean exceedsCoordinator;

    /** Whether its script was known to use several shards when the coordinator declined it. */
    boolean spansShards;

    /** Whether the local replica has declined this read. */
    boolean needsLeader;

    @Nullable ScriptFollowUp followUp;

    /** Set once a blocking command has waited without effect. */
    @Nullable Reply timeoutReply;

    Pending(ForwardedRequest request) {
      this.request = request;
      this.call = request.call();
    }

    /** Both kinds that a coordinator may decline are tried at their shard afterward. */
    CoordinatedRequest.Kind jobKind(CrossShardScripts scripts) {
      if (request.kind() == Kind.BLOCKING) {
        return CoordinatedRequest.Kind.BLOCKING;
      }
      if (redirected) {
        return exceedsCoordinator || spansShards || scripts.hasSpannedShards(call)
            ? CoordinatedRequest.Kind.ORDINARY
            : CoordinatedRequest.Kind.REDIRECTED;
      }
      return request.needsCoordinator() || !request.watchedShards().isEmpty()
          ? CoordinatedRequest.Kind.ORDINARY
          : CoordinatedRequest.Kind.GROUP;
    }

    /** Called when the coordinator has declined it alone. */
    void decline(CrossShardScripts scripts) {
      declined = true;
      spansShards |= scripts.hasSpannedShards(call);
      if (redirected) {
        redirected = false;
        exceedsCoordinator = true;
        call = call.exceedingCoordinator();
      }
    }

    /**
     * A withdrawn command that has not waited yet still takes available data, but is not retried
     * for a client that has left.
     */
    @Nullable Reply replyWithoutRunning() {
      if (withdrawn && timeoutReply != null) {
        return timeoutReply;
      }
      return withdrawn
              && (attempted
                  ? request.hasClientLeft()
                  : request.replyCapacity() == ReplyCapacity.CLOSED)
          ? Reply.NIL_ARRAY
          : request.replyWithoutRunning();
    }
  }

  private final Forwarder forwarder;
  private final ConnectionListener listener;
  private final Runnable sendTask = this::continueSending;

  /** The requests without a reply; the first ones are those of the runs in flight. */
  private final ShrinkingQueue<Pending> queue = new ShrinkingQueue<>();

  private final WrittenIndexes written = new WrittenIndexes();
  private final RunWindow window = new RunWindow();
  private final StrandCoordination coordination;
  private final GroupLinger linger = new GroupLinger();

  /** Whether a {@link ScriptFollowUp} is in progress, during which nothing is sent. */
  private boolean followingUp;

  /** Whether a {@link LocalRun} is in progress, and whether {@link #readLocally} is. */
  private boolean readingLocally;

  private boolean inReadLoop;

  /** Whether a timer will send the next overlapping run, or end a {@link GroupLinger}. */
  private boolean pacing;

  /** Whether {@link #sendTask} is posted, or waits for a timer or for capacity. */
  private boolean scheduled;

  /** Runs once when the queue of a closed connection becomes empty. */
  private @Nullable Runnable onDrained;

  private boolean stopped;
  private long progressNanos;
  private long retryNanos = MIN_RETRY_NANOS;

  /** Shrinks when a run is cut short, so that its rest is not sent many times. */
  private int maxCalls = MAX_RUN_CALLS;

  ForwardingStrand(
      Forwarder forwarder, ConnectionLoop loop, ConnectionListener listener, long client) {
    super(loop, client);
    this.forwarder = forwarder;
    this.listener = listener;
    this.coordination = new StrandCoordination(forwarder, this);
  }

  /**
   * Submits a request, which completes later.
   *
   * @return false if the connection should stop reading its socket until {@link
   *     ConnectionListener#onBackpressureReleased}
   */
  public boolean submit(ForwardedRequest request) {
    if (queue.isEmpty()) {
      progressNanos = forwarder.nanoTime();
    }
    queue.add(new Pending(request));
    if (!scheduled && window.isOpen()) {
      scheduled = true;
      loop.execute(sendTask); // after the rest of the pipeline has been read
    }
    stopped |= queue.size() >= MAX_QUEUED;
    return !stopped;
  }

  /**
   * Ends the wait of the blocking request, which is the last one because its session is stalled. It
   * gets its timeout reply unless it was served first.
   */
  public void withdrawBlocking() {
    Pending last = queue.peekLast();
    if (last != null && last.request.kind() == Kind.BLOCKING) {
      last.withdrawn = true;
      Run inFlight = window.last();
      if (inFlight != null && inFlight.blocking) {
        forwarder.withdraw(inFlight, last.request.hasClientLeft());
      } else if (queue.size() == 1) {
        coordination.withdraw(last.request.hasClientLeft());
      }
    }
  }

  /**
   * Lets the leader drop the last run in flight, because its client has given up. An earlier run is
   * needed, because its successor may run.
   */
  public void abandon() {
    Run last = window.last();
    if (last != null) {
      forwarder.abandon(last);
    }
  }

  /** Counts the requests of a closed connection, which still run, until all have completed. */
  public void closed(RequestMemoryLimit memory) {
    long bytes =
        queue.stream().mapToLong(each -> Footprint.atMost(each.call.bytes()).heapBytes()).sum();
    memory.add(bytes);
    onDrained = () -> memory.add(-bytes);
  }

  /** Whether any of its requests has gone through a log. */
  public boolean hasWritten() {
    return !written.known().isEmpty();
  }

  /** Null unless a request has had its reply before its COMMITs; completes when some have ended. */
  public @Nullable CompletableFuture<?> pendingCommits() {
    return written.pendingCommits();
  }

  /**
   * The minimum of a replica count over the shards that this connection has written to, or over all
   * shards if there are none. Asks their leaders, so that a later call is more accurate.
   */
  public int minReplicas(ToIntFunction<ReplicaCounts> count) {
    List<GroupId> all = forwarder.groups();
    Map<GroupId, Long> lastIndexes = written.known();
    lastIndexes.keySet().retainAll(all);
    return all.stream()
        .filter(group -> lastIndexes.isEmpty() || lastIndexes.containsKey(group))
        .map(group -> forwarder.replicas(group, lastIndexes.getOrDefault(group, 0L)))
        .mapToInt(count)
        .min()
        .orElse(0);
  }

  // ------------------------------------------------------------------------------ sending

  private void continueSending() {
    scheduled = false;
    sendNext();
  }

  private void sendNext() {
    Pending first = queue.peek();
    if (first == null || followingUp || readingLocally || scheduled || coordination.isRunning()) {
      return;
    }
    Run last = window.last();
    if (last != null) {
      sendAfter(last);
      return;
    }
    if (!isUnwanted(first) && readLocally()) {
      return;
    }
    Reply known = isUnwanted(first) ? DISCONNECTED : first.replyWithoutRunning();
    GroupId group = first.request.route();
    if (known != null) {
      queue.remove().request.onReply(known, 0, List.of(), ScriptCallReport.EMPTY);
      continueAfter(0);
    } else if (group == null) {
      continueAfter(retryOrFail(1, new Failure.NotOwned(-1)));
    } else if (!lingers(first) && !startsCoordinator(first)) {
      send(first, group, null);
    }
  }

  /** The reads of a closed connection would only take the memory for replies from others. */
  private boolean isUnwanted(Pending pending) {
    return onDrained != null
        && (pending.request.kind() == Kind.READ || pending.request.kind() == Kind.UNLOGGED_READ);
  }

  /** Sends a run that overlaps those in flight, if the next request can join their chain. */
  private void sendAfter(Run last) {
    if (pacing || !window.isOpen() || queue.size() == window.calls()) {
      return;
    }
    long waitNanos = window.waitNanos(forwarder.nanoTime());
    if (waitNanos > 0) {
      sendLater(waitNanos);
      return;
    }
    Pending next = unsent().next();
    boolean fitsChain =
        switch (next.request.kind()) {
          case READ -> !last.logged || window.logsReads();
          case UNLOGGED_READ -> !last.logged;
          case WRITE -> last.logged;
          case BLOCKING -> false;
        };
    if (fitsChain
        && (last.logged || !ScriptFollowUp.isEvalRo(next.call))
        && !Run.isLarge(next.call.bytes())
        && last.group.equals(next.request.route())
        && !needsCoordinator(next)
        && next.replyWithoutRunning() == null
        && next.request.replyCapacity() == ReplyCapacity.ANY) {
      send(next, last.group, last);
    }
  }

  private void sendLater(long waitNanos) {
    pacing = true;
    loop.schedule(
        () -> {
          pacing = false;
          sendNext();
        },
        waitNanos);
  }

  private Iterator<Pending> unsent() {
    Iterator<Pending> requests = queue.iterator();
    for (int i = 0; i < window.calls(); i++) {
      requests.next();
    }
    return requests;
  }

  private void send(Pending first, GroupId group, @Nullable Run predecessor) {
    List<Call> calls = new ArrayList<>(Math.min(queue.size(), maxCalls));
    long bytes = 0;
    boolean writes = false;
    boolean reads = false;
    boolean logged = predecessor != null && predecessor.logged;
    boolean unlogged = predecessor != null && !predecessor.logged;
    boolean blocking = first.request.kind() == Kind.BLOCKING;
    for (Iterator<Pending> requests = unsent(); requests.hasNext(); ) {
      Pending next = requests.next();
      Kind kind = next.request.kind();
      long nextBytes = next.call.bytes();
      if (!calls.isEmpty()
          && (calls.size() == maxCalls
              || bytes + nextBytes > MAX_RUN_BYTES
              || blocking
              || kind == Kind.BLOCKING
              || (kind == Kind.UNLOGGED_READ && logged)
              || (kind == Kind.WRITE && unlogged)
              || (!logged && predecessor != null && ScriptFollowUp.isEvalRo(next.call))
              || !group.equals(next.request.route())
              || needsCoordinator(next)
              || next.replyWithoutRunning() != null)) {
        break;
      }
      calls.add(next.call);
      bytes += nextBytes;
      writes |= kind == Kind.WRITE || kind == Kind.BLOCKING;
      logged |= writes;
      reads |= kind == Kind.READ || kind == Kind.UNLOGGED_READ;
      unlogged |= kind == Kind.UNLOGGED_READ;
      if (ScriptFollowUp.endsRun(next.call)) {
        break;
      }
    }
    // Writes with small replies go on, because a client may send all of them before it reads.
    if (predecessor == null
        && (reads || maxCalls < MAX_RUN_CALLS)
        && first.request.replyCapacity() == ReplyCapacity.NONE) {
      awaitCapacity(first);
      return;
    }
    Iterator<Pending> sent = unsent();
    for (int i = 0; i < calls.size() && !blocking; i++) {
      sent.next().request.orderPushesAfterReply();
    }
    Run run = new Run(this, group, calls, bytes, logged, blocking, deadlineNanos(), predecessor);
    run.withdrawn = first.withdrawn;
    run.clientLeft = first.withdrawn && first.request.hasClientLeft();
    first.attempted = true;
    window.add(run, writes, forwarder);
    forwarder.submit(run);
    if (run.equals(window.last())) {
      sendAfter(run);
    }
  }

  private void awaitCapacity(Pending first) {
    scheduled = true;
    first.request.whenCapacityAvailable(() -> {
      progressNanos = forwarder.nanoTime();
      loop.execute(sendTask);
    });
  }

  private long deadlineNanos() {
    return progressNanos + forwarder.deadlineNanos();
  }

  // ------------------------------------------------------------------------------ local reads

  /**
   * Passes the first reads to this node's replicas, and returns whether there were any. Their
   * replies share a socket write.
   */
  private boolean readLocally() {
    int runs = 0;
    inReadLoop = true;
    while (runs < MAX_LOCAL_RUNS && !readingLocally && startsLocalRun()) {
      runs++;
    }
    inReadLoop = false;
    if (runs > 0 && !readingLocally) {
      continueAfter(0);
    }
    return runs > 0;
  }

  private boolean startsLocalRun() {
    Pending first = queue.peek();
    LocalRun run =
        first == null || first.needsLeader ? null : LocalRun.beginning(first.request, forwarder);
    if (run == null) {
      return false;
    }
    for (Pending next : queue) {
      if (!run.tryAdd(next.request, next.call)) {
        break;
      }
      next.request.orderPushesAfterReply();
    }
    if (run.isEmpty()) {
      return false;
    }
    readingLocally = true;
    run.start(loop, this::onReadLocally);
    return true;
  }

  private void onReadLocally(LocalReader.Result result) {
    for (Reply reply : result.replies()) {
      queue.remove().request.onReply(reply, 0, List.of(), ScriptCallReport.EMPTY);
    }
    if (result.declined()) {
      queue.element().needsLeader = true;
    }
    if (!queue.isEmpty() && !result.replies().isEmpty()) {
      progressNanos = forwarder.nanoTime();
    }
    readingLocally = false;
    if (!inReadLoop) {
      continueAfter(0);
    }
  }

  // ------------------------------------------------------------------------------ coordination

  private boolean lingers(Pending first) {
    long waitNanos =
        linger.isActive() ? linger.remainingNanos(queue.size(), forwarder.nanoTime()) : 0;
    if (waitNanos == 0 || !coordination.mayGroup(first.request)) {
      return false;
    }
    if (!pacing) {
      sendLater(waitNanos);
    }
    return true;
  }

  private boolean needsCoordinator(Pending pending) {
    return pending.redirected
        || pending.request.needsCoordinator()
        || (!pending.declined
            && pending.request.watchedShards().isEmpty()
            && forwarder.crossShardScripts.contains(pending.call));
  }

  /** Returns whether the first requests have gone to the coordinator, or wait for capacity. */
  private boolean startsCoordinator(Pending first) {
    if (queue.size() > 1
        && coordination.mayGroup(first.request)
        && coordination.startGroup(
            queue.stream().map(each -> each.request).iterator(), this::onCoordinated)) {
      linger.started(queue.size(), forwarder.nanoTime());
      return true;
    }
    if (!needsCoordinator(first)) {
      return false;
    }
    if (coordination.lacksCapacity(first.request)) {
      awaitCapacity(first);
      return true;
    }
    first.attempted = true;
    linger.started(queue.size(), forwarder.nanoTime());
    coordination.start(
        first.request, first.call, first.jobKind(forwarder.crossShardScripts), this::onCoordinated);
    if (first.withdrawn) {
      coordination.withdraw(first.request.hasClientLeft());
    }
    return true;
  }

  private void onCoordinated(int count, RequestCoordinator.Result result) {
    if (result instanceof RequestCoordinator.Replied replied) {
      progressNanos = forwarder.nanoTime();
      linger.replied(queue.size(), progressNanos);
      written.add(replied);
      for (RequestCoordinator.CallResult each : replied.calls()) {
        Pending done = queue.remove();
        forwarder.crossShardScripts.completed(done.call, each.spansShards());
        done.request.onReply(
            each.reply(), each.executionNanos(), each.denials(), each.scriptCalls());
      }
    } else if (result instanceof RequestCoordinator.Failed failed) {
      fail(count, failed.failure());
    } else if (count == 1) {
      queue.element().decline(forwarder.crossShardScripts);
      progressNanos = queue.element().exceedsCoordinator ? forwarder.nanoTime() : progressNanos;
      forwarder.crossShardScripts.completed(queue.element().call, false);
    }
    continueAfter(0);
  }

  // ------------------------------------------------------------------------------ outcomes

  /** The blocking command in flight no longer waits, so pushes can wait for its reply. */
  @Override
  void served() {
    queue.element().request.orderPushesAfterReply();
  }

  /** Completes the requests of a run that its sender has returned. */
  @Override
  void finished(Run run) {
    window.removeFirst();
    if (run.overlaps && run.outcomes.isEmpty() && !run.isUnknown()) {
      continueAfter(0); // Its commands are sent again, after those that earlier runs have left.
      return;
    }
    if (run.logged && run.index > 0) {
      written.add(run.group, run.index);
    }
    for (Outcome outcome : run.outcomes) {
      if (outcome.reply() == Reply.NoReply.NEEDS_COORDINATOR) {
        redirect();
        return;
      }
      if (startsFollowUp(run, outcome)) {
        listener.onRequestsCompleted();
        return;
      }
      complete(outcome);
    }
    int done = run.outcomes.size();
    int rest = run.calls.size() - done;
    if (done > 0) {
      progressNanos = queue.isEmpty() ? progressNanos : forwarder.nanoTime();
      retryNanos = MIN_RETRY_NANOS;
      maxCalls = rest > 0 ? done : Math.min(2 * maxCalls, MAX_RUN_CALLS);
    }
    long delayNanos = 0;
    if (rest > 0) {
      Failure failure = requireNonNull(run.failure);
      if (!failure.definitelyNotApplied()) {
        fail(rest, failure);
      } else if (failure instanceof Failure.TooLarge) {
        fail(1, failure);
      } else if (done == 0) {
        delayNanos = retryOrFail(rest, failure);
      }
    }
    continueAfter(delayNanos);
  }

  /** Passes the first request to the coordinator. The rest of its run is sent again. */
  private void redirect() {
    Pending first = queue.element();
    first.redirected = true;
    first.call = first.request.call(); // without the changes of a follow-up
    forwarder.crossShardScripts.add(first.call);
    window.endChain();
    progressNanos = forwarder.nanoTime();
    continueAfter(0);
  }

  /** Returns whether the first request needs a follow-up. The rest of its run is sent again. */
  private boolean startsFollowUp(Run run, Outcome outcome) {
    Pending first = queue.element();
    if (!ScriptFollowUp.isNeeded(run, first.call, outcome.reply())) {
      return false;
    }
    if (first.followUp == null) {
      first.followUp =
          new ScriptFollowUp(
              forwarder,
              loop,
              first.call,
              call -> endFollowUp(() -> first.call = call),
              last -> endFollowUp(() -> complete(last)));
    }
    maxCalls = run.calls.size() > 1 ? Math.ceilDiv(maxCalls, 2) : maxCalls;
    followingUp = true;
    window.endChain();
    first.followUp.handle(run, outcome);
    return true;
  }

  private void endFollowUp(Runnable result) {
    result.run();
    followingUp = false;
    progressNanos = forwarder.nanoTime();
    continueAfter(0);
  }

  private void complete(Outcome outcome) {
    if (outcome.reply() instanceof Reply.Unblocked unblocked) {
      Pending waiting = queue.element();
      waiting.call = waiting.call.withArguments(unblocked.retryArgv());
      waiting.timeoutReply = unblocked.timeoutReply();
    } else if (outcome.reply() == Reply.NoReply.LOST) {
      fail(1, REPLY_LOST);
    } else {
      ForwardedRequest request = queue.remove().request;
      if (!outcome.commandTimes().isEmpty()) {
        request.onCommandTimes(outcome.commandTimes());
      }
      request.onReply(
          outcome.reply(), outcome.executionNanos(), outcome.denials(), outcome.scriptCalls());
    }
  }

  /** Handles requests that did not run, and returns how long to wait before the next run. */
  private long retryOrFail(int count, Failure failure) {
    if (forwarder.nanoTime() - deadlineNanos() >= 0) {
      fail(count, failure);
      return 0;
    }
    long delayNanos = retryNanos;
    // A new leader may be waiting for leases to end, and doubling would oversleep that.
    retryNanos =
        Math.min(
            retryNanos + (failure.equals(Receiver.ELECTION) ? retryNanos / 8 : retryNanos),
            MAX_RETRY_NANOS);
    return delayNanos;
  }

  private void fail(int count, Failure failure) {
    for (int i = 0; i < count; i++) {
      queue.remove().request.failed(failure);
    }
  }

  /** Notifies the connection, and sends the next run after the delay. */
  private void continueAfter(long delayNanos) {
    if (!queue.isEmpty() && !scheduled) {
      scheduled = true;
      if (delayNanos > 0) {
        loop.schedule(sendTask, delayNanos);
      } else {
        loop.execute(sendTask);
      }
    }
    if (onDrained != null && queue.isEmpty()) {
      onDrained.run();
      onDrained = null;
    }
    listener.onRequestsCompleted();
    if (stopped && queue.size() < MAX_QUEUED / 2) {
      stopped = false;
      listener.onBackpressureReleased();
    }
  }
}
