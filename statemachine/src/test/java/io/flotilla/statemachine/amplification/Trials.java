package io.flotilla.statemachine.amplification;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.testing.amplification.Case;
import io.flotilla.testing.amplification.Mode;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Runs cases that start from the same data on three replicas, and reports each violated bound. One
 * replica builds replies, one builds none, and one is restored from a snapshot.
 */
final class Trials {
  /** Step limit of one item; low, so that cases which reach it take milliseconds. */
  private static final long MAX_STEPS = 1_000_000;

  /** Bytes that a small command may allocate for class loading, buffers and the script runtime. */
  private static final long SLACK_BYTES = 192 << 10;

  /** Bytes that a command may allocate per charged step; a plain copy takes 64. */
  private static final long BYTES_PER_STEP = 256;

  /** Enough to copy one huge element, but not to visit a collection's tiny ones. */
  private static final long MAX_QUICK_STEPS = 10_000;

  /** An error or a short reply, which no limit rejects. */
  private static final long SMALL_REPLY_BYTES = 512;

  private static final int REPORTED_FRAMES = 8;

  private final Scope scope;
  private final List<List<String>> setupCommands;
  private final Consumer<String> violations;
  private final MeasuredReplica reader;
  private final MeasuredReplica restoredReader;
  private final byte[] snapshot;

  /** The state after a command that changes nothing. */
  private final String unchanged;

  /** Creates trials that start from the data these commands create. */
  Trials(Scope scope, List<List<String>> setupCommands, Consumer<String> violations) {
    this.scope = scope;
    this.setupCommands = setupCommands;
    this.violations = violations;
    reader = MeasuredReplica.replaying(scope, setupCommands, MAX_STEPS);
    snapshot = reader.snapshot();
    restoredReader = MeasuredReplica.restoring(scope, snapshot);
    reader.run(List.of(List.of("TESTMETER")), false, EntryBudget.UNLIMITED);
    unchanged = reader.state();
  }

  /** Runs a case, and returns the first reply. */
  Reply run(Case testCase, Mode mode, EntryBudget budget) {
    Trial trial = new Trial(testCase, mode, budget);
    try {
      boolean isRead =
          MeasuredReplica.commandOf(testCase.command()).body() instanceof Command.Body.Read;
      return isRead && mode == Mode.ALONE ? trial.read() : trial.runInLog();
    } catch (RuntimeException | OutOfMemoryError | StackOverflowError e) {
      trial.replicas.clear();
      List<StackTraceElement> frames = Stream.of(e.getStackTrace()).limit(REPORTED_FRAMES).toList();
      violations.accept(trial + ": would crash every replica: " + e + " at " + frames);
      return Reply.error("ERR " + e);
    }
  }

  private final class Trial {
    private final Case testCase;
    private final Mode mode;
    private final EntryBudget budget;
    private final List<MeasuredReplica> replicas = new ArrayList<>();

    Trial(Case testCase, Mode mode, EntryBudget budget) {
      this.testCase = testCase;
      this.mode = mode;
      this.budget = budget;
    }

    Reply read() {
      replicas.addAll(List.of(reader, restoredReader));
      Usage usage = onAll(replica -> replica.read(testCase.command(), budget.replyBytes()));
      if (!MeasuredReplica.commandOf(testCase.command()).mayBeSlow(testCase.command().size())) {
        checkAtMost("steps on an I/O thread", usage.steps(), MAX_QUICK_STEPS);
      }
      return usage.replies().getFirst();
    }

    Reply runInLog() {
      replicas.add(MeasuredReplica.restoring(scope, snapshot));
      replicas.add(MeasuredReplica.replaying(scope, setupCommands, MAX_STEPS).withoutReplies());
      replicas.add(MeasuredReplica.replaying(scope, setupCommands, MAX_STEPS));
      replicas.forEach(replica -> replica.limitOrigin(budget.replyBytes()));
      if (mode == Mode.BLOCKED) {
        replicas.forEach(
            replica -> replica.run(testCase.blocked(mode), false, EntryBudget.UNLIMITED));
      }
      List<List<String>> requests = testCase.requests(mode);
      Usage first = entry(requests);
      if (mode == Mode.PIPELINE && first.deferred() > 0) {
        // Later entries are like the second.
        entry(requests.subList(requests.size() - first.deferred(), requests.size()));
      }
      check(testCase.trigger().isEmpty() || first.replies().size() > 1, "it served no client");
      List<String> states = replicas.stream().map(MeasuredReplica::state).distinct().toList();
      check(states.size() == 1, "the replicas diverge: " + states);
      Reply reply = first.replies().getFirst();
      Command command = MeasuredReplica.commandOf(testCase.command());
      if (mode == Mode.ALONE && reply instanceof Reply.Error error && !command.runsScript()) {
        check(states.contains(unchanged), "it changed the state, and replied " + error.text());
      }
      return reply;
    }

    private Usage entry(List<List<String>> commands) {
      Usage usage = onAll(replica -> replica.run(commands, mode == Mode.MULTI, budget));
      if (scope.isPlain()) {
        long bound =
            budget.replyBytes() + usage.argumentBytes() + SMALL_REPLY_BYTES * commands.size();
        usage
            .replies()
            .forEach(reply -> checkAtMost("bytes for the origin", ReplySize.of(reply), bound));
      }
      return usage;
    }

    /** Measures the last replica, for which the others have loaded the classes. */
    private Usage onAll(Function<MeasuredReplica, Usage> action) {
      List<Usage> usages = replicas.stream().map(action).toList();
      List<String> outcomes = usages.stream().map(Usage::outcome).distinct().toList();
      check(outcomes.size() == 1, "the replicas disagree: " + outcomes);
      checkBounds(usages.getLast());
      return usages.getLast();
    }

    private void checkBounds(Usage usage) {
      long arguments = usage.argumentBytes();
      long growth = 2 * budget.growthBytes() + 4 * arguments;
      long reply = 2 * budget.replyBytes() + 4 * arguments;
      long allocation = growth + reply + SLACK_BYTES + BYTES_PER_STEP * usage.steps();
      checkAtMost("bytes stored", usage.grownBytes(), growth);
      if (usage.allocatedBytes() > reply) {
        // The blocked clients that an entry serves have a budget of their own.
        checkAtMost("bytes in replies", usage.retainedBytes(mode == Mode.BLOCKED ? 2 : 1), reply);
      }
      checkAtMost(
          "bytes allocated in " + usage.steps() + " steps", usage.allocatedBytes(), allocation);
      checkAtMost("steps", usage.steps(), budget.steps() + 2 * MAX_STEPS);
    }

    private void checkAtMost(String what, long actual, long bound) {
      check(actual <= bound, actual + " " + what + ", at most " + bound + " allowed");
    }

    private void check(boolean holds, String violation) {
      if (!holds) {
        violations.accept(this + ": " + violation);
      }
    }

    @Override
    public String toString() {
      return "%s (%s, %d KiB)".formatted(testCase, mode, budget.replyBytes() >> 10);
    }
  }
}
