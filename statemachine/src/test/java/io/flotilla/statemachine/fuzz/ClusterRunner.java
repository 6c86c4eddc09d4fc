package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.fuzz.ClusterCase.Action;
import io.flotilla.statemachine.fuzz.ClusterCase.Pipeline;
import io.flotilla.statemachine.fuzz.ClusterComparison.Mismatch;
import io.flotilla.statemachine.reply.Reply;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;

/**
 * Runs one test case on a cluster and on Redis, action by action, up to the first difference.
 *
 * <p>A client's pushes are compared after each of its own actions. So everything that an
 * acknowledged command caused must arrive before the reply to a later PING, as in Redis.
 */
final class ClusterRunner {
  /** The wait that distinguishes a late push from a lost one. Both are differences. */
  private static final Duration LATE_PUSH_WAIT = Duration.ofMillis(50);

  private final FuzzTarget ours;
  private final FuzzTarget theirs;
  private final ClusterComparison comparison;

  /** The commands that are blocked in Redis, by client. */
  private final Map<Integer, Pipeline> blocked = new TreeMap<>();

  private final List<Mismatch> mismatches = new ArrayList<>();

  /** A difference, and the test case up to the action that showed it. */
  record Finding(ClusterCase prefix, Mismatch mismatch) {}

  private ClusterRunner(FuzzTarget ours, FuzzTarget theirs) {
    this.ours = ours;
    this.theirs = theirs;
    comparison = new ClusterComparison(ours.ids(), theirs.ids());
  }

  static Optional<Finding> run(ClusterCase test, FuzzTarget ours, FuzzTarget theirs) {
    ours.reset(test.clients());
    theirs.reset(test.clients());
    ClusterRunner runner = new ClusterRunner(ours, theirs);
    for (int i = 0; i < test.actions().size(); i++) {
      try {
        runner.perform(test.actions().get(i));
      } catch (UncheckedIOException e) {
        runner.mismatches.add(new Mismatch("no reply", String.valueOf(e.getCause()), ""));
      }
      if (!runner.mismatches.isEmpty()) {
        return Optional.of(
            new Finding(test.with(test.actions().subList(0, i + 1)), runner.mismatches.getFirst()));
      }
    }
    return Optional.empty();
  }

  private void perform(Action action) {
    action.pipelines().forEach(pipeline -> unblock(pipeline.client()));
    comparison.note(action);
    action.pipelines().forEach(ours::send);
    Pipeline first = action.pipelines().getFirst();
    switch (action.kind()) {
      case SEND, SEND_WHOLE -> {
        theirs.send(first);
        finish(first);
      }
      case BLOCK -> {
        theirs.send(first);
        theirs.awaitBlockedOrServed(first.client());
        ours.awaitBlockedOrServed(first.client());
        blocked.put(first.client(), first);
      }
      case RACE -> replayInCommitOrder(action.pipelines());
    }
    for (Pipeline waiting : List.copyOf(blocked.values())) {
      if (mismatches.isEmpty() && !theirs.isBlocked(waiting.client())) {
        blocked.remove(waiting.client());
        finish(waiting);
      }
    }
  }

  private void unblock(int client) {
    Pipeline waiting = blocked.remove(client);
    if (waiting != null) {
      Optional<Mismatch> found =
          comparison.replies(
              List.of(FuzzCommand.of("CLIENT UNBLOCK")),
              List.of(ours.unblock(client)),
              List.of(theirs.unblock(client)));
      finish(waiting);
      found.ifPresent(mismatches::add);
    }
  }

  private void replayInCommitOrder(List<Pipeline> pipelines) {
    record Result(Pipeline pipeline, List<Reply> replies) {}
    List<Result> results =
        pipelines.stream()
            .map(pipeline -> new Result(pipeline, ours.connection(pipeline.client()).receive()))
            .sorted(Comparator.comparingLong(result -> commitOrder(result.replies())))
            .toList();
    for (Result result : results) {
      theirs.send(result.pipeline());
      compareReplies(result.pipeline(), result.replies());
    }
    pipelines.forEach(this::comparePushes);
  }

  /** An aborted transaction has no effect, and would also abort after all the others. */
  private static long commitOrder(List<Reply> replies) {
    return ReplyEquivalence.elements(replies.getLast()).getFirst() instanceof Reply.Int count
        ? count.value()
        : Long.MAX_VALUE;
  }

  private void finish(Pipeline pipeline) {
    compareReplies(pipeline, ours.connection(pipeline.client()).receive());
    comparePushes(pipeline);
  }

  private void compareReplies(Pipeline pipeline, List<Reply> our) {
    comparison
        .replies(pipeline.commands(), our, theirs.connection(pipeline.client()).receive())
        .ifPresent(mismatches::add);
  }

  private void comparePushes(Pipeline pipeline) {
    FuzzConnection our = ours.connection(pipeline.client());
    FuzzConnection their = theirs.connection(pipeline.client());
    if (!pipeline.commands().isEmpty()) {
      // Redis sends BCAST invalidations after the replies to the whole pipeline.
      our.poll();
      their.poll();
    }
    List<Reply> received = new ArrayList<>(our.takePushes());
    List<Reply> expected = their.takePushes();
    Mismatch found = comparison.pushes(pipeline.client(), received, expected).orElse(null);
    if (found != null) {
      LockSupport.parkNanos(LATE_PUSH_WAIT.toNanos());
      our.poll();
      received.addAll(our.takePushes());
      mismatches.add(
          comparison
              .pushes(pipeline.client(), received, expected)
              .orElse(new Mismatch("late " + found.signature(), found.ours(), found.theirs())));
    }
  }
}
