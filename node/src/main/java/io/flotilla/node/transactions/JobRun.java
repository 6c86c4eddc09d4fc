package io.flotilla.node.transactions;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.forwarding.Call;
import io.flotilla.node.forwarding.RequestCoordinator.CallResult;
import io.flotilla.node.forwarding.RequestCoordinator.Declined;
import io.flotilla.node.forwarding.RequestCoordinator.Failed;
import io.flotilla.node.forwarding.RequestCoordinator.Job;
import io.flotilla.node.forwarding.RequestCoordinator.Replied;
import io.flotilla.node.forwarding.RequestCoordinator.Result;
import io.flotilla.node.forwarding.ScriptCallReport;
import io.flotilla.node.forwarding.StepRun;
import io.flotilla.statemachine.apply.StateMachineObserver;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.coordinator.CoordinatedRequest;
import io.flotilla.statemachine.coordinator.Coordinator;
import io.flotilla.statemachine.coordinator.Shards;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one job, or several as one transaction, and passes each its result. Jobs that cannot run
 * together are split up.
 *
 * <p>Used by one thread at a time.
 */
final class JobRun implements CoordinatedRequest.Observer {
  private static final Logger log = LoggerFactory.getLogger(JobRun.class);

  /** The approximate time of one of the steps that a meter counts. */
  private static final long STEP_NANOS = 10;

  /** A pipeline that gets no memory in this time runs without the coordinator. */
  private static final long PIPELINE_ADMISSION_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  /** The next group waits for the clients of this one for half of its duration, up to this. */
  private static final long MAX_LINGER_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  private static final Failure STOPPING = new Failure.Unknown("the node is stopping");

  /**
   * A job that has not ended.
   *
   * @param blockingWait null unless it is a blocking command
   */
  record Submitted(
      Job job, @Nullable BlockingWait blockingWait, long deadlineNanos, Consumer<Result> callback) {
    /**
     * See {@link BlockingWait#retries}. A job that a group has only left out has had no attempt.
     */
    void retries() {
      if (blockingWait != null) {
        blockingWait.retries();
      }
    }
  }

  private final NodeCoordinator node;
  private final List<Submitted> jobs;
  private final List<Call> calls = new ArrayList<>();
  private final @Nullable ScriptEvents[] events;
  private final JobQueues.Release release;
  private final ForwardedShards cluster;

  /**
   * Prepares jobs, the oldest first.
   *
   * @param release lets the jobs start that have queued behind these
   */
  JobRun(NodeCoordinator node, List<Submitted> jobs, JobQueues.Release release) {
    this.node = node;
    this.jobs = jobs;
    this.release = release;
    jobs.forEach(each -> calls.addAll(each.job.calls()));
    this.events = new ScriptEvents[calls.size()];
    Job job = jobs.getFirst().job;
    Call first = calls.getFirst();
    StepRun.Caller caller =
        jobs.size() > 1
            ? StepRun.Caller.NODE
            : new StepRun.Caller(
                job.client(), first.usesKeys(), first.cached() && !isOnlyWrite(job));
    this.cluster =
        new ForwardedShards(
            node,
            caller,
            jobs.stream().map(Submitted::blockingWait).filter(Objects::nonNull).toList(),
            jobs.getFirst().deadlineNanos,
            () -> release.after(0));
  }

  /** Runs the jobs on a new thread. */
  void start() {
    if (!node.execute(this::run)) {
      release.after(0);
      failAll(new Failure.NotLeader(null));
    }
  }

  private void run() {
    long startNanos = node.runtime.nanoTime();
    Coordinator.Outcome outcome;
    List<Submitted> postponed = List.of();
    try (cluster) {
      outcome = coordinate();
      postponed = outcome instanceof Coordinator.Outcome.Replied it ? postponedBy(it) : postponed;
    } catch (CancellationException | RejectedExecutionException e) {
      failAll(STOPPING);
      return;
    } catch (RuntimeException | Error e) {
      if (!node.isClosed()) {
        log.error("the coordinator of a transaction has failed", e);
      }
      failAll(new Failure.Unknown("its coordinator failed; see the node's log"));
      return;
    } finally {
      long lingerNanos = Math.min((node.runtime.nanoTime() - startNanos) / 2, MAX_LINGER_NANOS);
      if (postponed.isEmpty()) {
        release.after(cluster.hasLocked() ? lingerNanos : 0);
      } else {
        new JobRun(node, postponed, release).start(); // They stay ahead of the queue.
      }
    }
    switch (outcome) {
      case Coordinator.Outcome.Declined declined -> split(declined.delayed());
      case Coordinator.Outcome.Failed failed -> failAll(failureOf(failed));
      case Coordinator.Outcome.Replied replied -> reply(replied);
    }
  }

  private Coordinator.Outcome coordinate() {
    Job first = jobs.getFirst().job;
    CoordinatedRequest.Kind kind = jobs.size() > 1 ? CoordinatedRequest.Kind.GROUP : first.kind();
    if (jobs.size() == 1 && calls.size() > 1 && !cluster.admit(PIPELINE_ADMISSION_NANOS)) {
      return new Coordinator.Outcome.Declined(new BitSet());
    }
    List<CoordinatedRequest.Item> items = new ArrayList<>(calls.size());
    List<ShardId> watchedShards = new ArrayList<>(0);
    for (Submitted each : jobs) {
      int from = items.size();
      for (Call call : each.job.calls()) {
        items.add(new CoordinatedRequest.Item(call.scope(), call.item(), items.size() > from));
      }
      watchedShards.addAll(each.job.watchedShards());
    }
    Coordinator.Outcome outcome =
        Coordinator.run(
            node.table, cluster, new CoordinatedRequest(kind, items, watchedShards, this));
    if (!cluster.isAbandoned()
        || !(outcome instanceof Coordinator.Outcome.Failed failed)
        || failed.failure() == Shards.Failure.UNKNOWN) {
      return outcome;
    }
    // A client that has left ends only its own command.
    return jobs.size() == 1
        ? Coordinator.Outcome.Replied.of(Reply.NIL_ARRAY)
        : new Coordinator.Outcome.Declined(new BitSet());
  }

  /** Writes to a hot key would take turns, so they stay in two parts. Reads do not conflict. */
  private void split(BitSet delayedCalls) {
    if (jobs.size() == 1) {
      jobs.getFirst().callback.accept(new Declined());
      return;
    }
    List<Submitted> delayed = new ArrayList<>();
    List<Submitted> others = new ArrayList<>();
    int from = 0;
    for (Submitted each : jobs) {
      int to = from + each.job.calls().size();
      if (node.runtime.nanoTime() - each.deadlineNanos >= 0) {
        each.callback.accept(
            new Failed(new Failure.Overloaded("other transactions hold its keys")));
      } else {
        (delayedCalls.get(from, to).isEmpty() ? others : delayed).add(each);
      }
      from = to;
    }
    delayed.forEach(Submitted::retries);
    int parts = delayed.isEmpty() || others.isEmpty() ? 2 : 1;
    startInParts(others, cluster.hasLocked() ? parts : jobs.size());
    startInParts(delayed, parts);
  }

  private void startInParts(List<Submitted> some, int parts) {
    int size = Math.ceilDiv(some.size(), parts);
    for (int from = 0; from < some.size(); from += size) {
      new JobRun(
              node, some.subList(from, Math.min(from + size, some.size())), JobQueues.Release.NONE)
          .start();
    }
  }

  private void failAll(Failure failure) {
    jobs.forEach(each -> each.callback.accept(new Failed(failure)));
  }

  /** The jobs of which nothing has run, and that may form the next group. */
  private List<Submitted> postponedBy(Coordinator.Outcome.Replied replied) {
    List<Submitted> postponed = new ArrayList<>(0);
    int from = 0;
    for (Submitted each : jobs) {
      if (replied.postponed().get(from) && !replied.alone().get(from)) {
        postponed.add(each);
      }
      from += each.job.calls().size();
    }
    return postponed;
  }

  private void reply(Coordinator.Outcome.Replied replied) {
    int from = 0;
    for (Submitted each : jobs) {
      int end = from + each.job.calls().size();
      int to = from;
      while (to < end && !replied.postponed().get(to)) {
        to++;
      }
      boolean declinesNext = to < end && replied.alone().get(to);
      if (to == from && declinesNext) {
        runAlone(each);
      } else if (to > from && !startsWaiting(each, replied.replies().get(from))) {
        List<CallResult> results =
            IntStream.range(from, to).mapToObj(i -> resultOf(replied, i)).toList();
        each.callback.accept(
            new Replied(results, cluster.indexes(), cluster.commits(), declinesNext));
      }
      from = end;
    }
  }

  /** A blocking command that has found nothing in a group waits alone. */
  private boolean startsWaiting(Submitted job, Reply reply) {
    if (job.blockingWait == null
        || jobs.size() == 1
        || !(reply instanceof Reply.Nil || reply instanceof Reply.NilArray)) {
      return false;
    }
    job.retries();
    runAlone(job);
    return true;
  }

  /** Its deadline starts again, because the other members have used it. */
  private void runAlone(Submitted job) {
    if (job.job.kind() == CoordinatedRequest.Kind.GROUP) {
      job.callback.accept(new Declined());
    } else {
      Submitted again =
          new Submitted(job.job, job.blockingWait, node.newDeadlineNanos(), job.callback);
      new JobRun(node, List.of(again), JobQueues.Release.NONE).start();
    }
  }

  private CallResult resultOf(Coordinator.Outcome.Replied replied, int position) {
    Reply reply = replied.replies().get(position);
    ScriptEvents ofCall = events[position];
    if (ofCall != null) {
      ofCall.commit(reply);
    }
    ScriptCallReport scriptCalls = ofCall == null ? ScriptCallReport.EMPTY : ofCall.report();
    node.stats().add(calls.get(position), scriptCalls);
    return new CallResult(
        reply,
        replied.steps().get(position) * STEP_NANOS,
        ofCall == null ? List.of() : ofCall.denials(),
        scriptCalls,
        replied.spanningItems().get(position));
  }

  @Override
  public void attemptStarted() {
    Arrays.fill(events, null);
  }

  @Override
  public StateMachineObserver ofItem(int position) {
    ScriptEvents ofCall = node.newScriptEvents(calls.get(position).monitored());
    events[position] = ofCall;
    return ofCall;
  }

  /** The shards emit the keyspace events when they replay the writes. */
  @Override
  public void onEvent(int database, NotificationClass eventClass, String event, byte[] key) {}

  /** The reads that the coordinator makes for a write must not be tracked for its client. */
  private boolean isOnlyWrite(Job job) {
    Command command =
        job.calls().size() == 1 && job.calls().getFirst().item() instanceof BatchItem.Single single
            ? node.table.find(single.argv())
            : null;
    return command != null && command.has(CommandFlag.WRITE);
  }

  private static Failure failureOf(Coordinator.Outcome.Failed failed) {
    return switch (failed.failure()) {
      case UNAVAILABLE -> new Failure.NotReady(failed.reason());
      case OVERLOADED -> new Failure.Overloaded(failed.reason());
      case TOO_LARGE -> new Failure.TooLarge(failed.reason());
      case UNKNOWN -> new Failure.Unknown(failed.reason());
    };
  }
}
