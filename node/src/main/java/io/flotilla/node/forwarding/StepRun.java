package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A transaction's steps for one shard, which travel as a run that belongs to no connection. If they
 * definitely did not run, they are sent again until their deadline.
 *
 * <p>The public methods are thread-safe. Everything else runs on the home loop.
 */
public final class StepRun extends RunOwner {
  private static final long MIN_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(5);
  private static final long MAX_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /**
   * How long a LOCK or EVALUATE looks for a leader. Its request holds locks and memory meanwhile.
   */
  private static final long LOCK_WITHOUT_LEADER_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private static final Scope SCOPE = Scope.plain(0, true);
  private static final Failure REPLY_LOST =
      new Failure.Unknown("the step may have run, but the shard's leader has no reply to it");

  /** The client on whose behalf steps run; see {@link Call}. */
  public record Caller(long client, boolean usesKeys, boolean cached) {
    /** The caller of the steps that a node sends on its own behalf. */
    public static final Caller NODE = new Caller(ClientTrackingListener.NO_CLIENT, true, false);
  }

  /**
   * The outcome of the steps.
   *
   * @param replies those of the first steps
   * @param failure why the others have none; null if there are no others
   * @param index the log index of the logged step; 0 if there is none
   */
  public record Result(List<Reply> replies, @Nullable Failure failure, long index) {}

  private final Forwarder forwarder;
  private final GroupId group;
  private final TransactionStep.Kind kind;
  private final List<Call> calls = new ArrayList<>(2);
  private final long startNanos;
  private final long deadlineNanos;
  private final CompletableFuture<Result> result = new CompletableFuture<>();
  private @Nullable Run inFlight;
  private long retryNanos = MIN_RETRY_NANOS;
  private boolean withdrawn;

  private StepRun(
      Forwarder forwarder,
      GroupId group,
      List<TransactionStep> steps,
      Caller caller,
      long deadlineNanos) {
    super(forwarder.home, caller.client());
    this.forwarder = forwarder;
    this.group = group;
    this.kind = steps.getFirst().kind();
    this.startNanos = forwarder.nanoTime();
    this.deadlineNanos = deadlineNanos;
    for (TransactionStep step : steps) {
      BatchItem item = new BatchItem.Single(StepCodec.encode(step));
      calls.add(new Call(item, SCOPE, caller.usesKeys(), caller.cached(), false, null));
    }
  }

  /** Encodes one step, or a LOCK and an evaluation, and sends them to the shard's leader. */
  public static StepRun send(
      Forwarder forwarder,
      GroupId group,
      List<TransactionStep> steps,
      Caller caller,
      long deadlineNanos) {
    StepRun run = new StepRun(forwarder, group, steps, caller, deadlineNanos);
    forwarder.home.execute(run::submit);
    return run;
  }

  /** Completes on the home loop; never if the node stops first. */
  public CompletableFuture<Result> result() {
    return result;
  }

  /** Ends the wait of an AWAIT. */
  public void withdraw() {
    loop.execute(() -> {
      withdrawn = true;
      if (inFlight != null) {
        forwarder.withdraw(inFlight, false);
      }
    });
  }

  private void submit() {
    if (withdrawn) {
      result.complete(new Result(List.of(), new Failure.NotLeader(null), 0));
      return;
    }
    long bytes = 0;
    for (Call call : calls) {
      bytes += call.bytes();
    }
    boolean blocking = kind == TransactionStep.Kind.AWAIT;
    inFlight = new Run(this, group, calls, bytes, kind.isLogged(), blocking, deadlineNanos, null);
    forwarder.submit(inFlight);
  }

  @Override
  void served() {}

  @Override
  void finished(Run run) {
    inFlight = null;
    if (shouldRetry(run)) {
      loop.schedule(this::submit, retryNanos);
      retryNanos = Math.min(2 * retryNanos, MAX_RETRY_NANOS);
      return;
    }
    List<Reply> replies = new ArrayList<>(calls.size());
    Failure failure = run.failure;
    for (Message.Outcome outcome : run.outcomes) {
      if (outcome.reply() instanceof Reply.Forwarding) {
        failure = REPLY_LOST;
        break;
      }
      replies.add(outcome.reply());
    }
    result.complete(new Result(replies, failure, run.logged ? run.index : 0));
  }

  /** A step for keys must be planned again if they have left the shard. */
  private boolean shouldRetry(Run run) {
    boolean usesKeys = kind.mayWait() || kind == TransactionStep.Kind.EVALUATE;
    return run.outcomes.isEmpty()
        && !run.isUnknown()
        && !(run.failure instanceof Failure.TooLarge)
        && !(usesKeys && (run.skipped || !forwarder.groups().contains(group)))
        && !preparesWithoutLeader(run)
        && forwarder.nanoTime() - deadlineNanos < 0;
  }

  /** Its coordinator then aborts before it retries, which lets other clients use the keys. */
  private boolean preparesWithoutLeader(Run run) {
    return (kind == TransactionStep.Kind.LOCK || kind == TransactionStep.Kind.EVALUATE)
        && !(run.failure instanceof Failure.Overloaded)
        && forwarder.nanoTime() - startNanos >= LOCK_WITHOUT_LEADER_NANOS;
  }
}
