package io.flotilla.node.forwarding;

import io.flotilla.node.forwarding.ScriptCallReport.CommandCount;
import io.flotilla.node.forwarding.ScriptCallReport.ErrorCount;
import io.flotilla.node.forwarding.ScriptCallReport.Line;
import io.flotilla.node.shard.hooks.ScriptCallListener;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Builds a forwarded request's {@link ScriptCallReport} at the leader. Without monitors, its size
 * depends only on the number of distinct commands and of their error codes.
 *
 * <p>Written on the shard loop, and read after the request's reply has been delivered.
 */
public final class ScriptCallRecorder implements ScriptCallListener {
  /** Limit on the lines of one run, which stay in memory until its result has been sent. */
  static final long MAX_LINE_BYTES = 4 << 20;

  /** The memory left for lines, which the recorders of one run share. */
  static final class LineBudget {
    private long bytesLeft = MAX_LINE_BYTES;
  }

  private static final class Counts {
    long calls;
    long failed;
    long rejected;
  }

  private final Map<String, Counts> commands = new HashMap<>();
  private final Map<String, Long> caughtErrors = new HashMap<>();
  private final List<Line> lines = new ArrayList<>();
  private final @Nullable LineBudget budget;
  private boolean linesLost;

  /** Creates a recorder, which only counts if the budget is null. */
  ScriptCallRecorder(@Nullable LineBudget budget) {
    this.budget = budget;
  }

  /** Creates the recorder of a request that is not part of a run. */
  public static ScriptCallRecorder ofRequest(boolean monitored) {
    return new ScriptCallRecorder(monitored ? new LineBudget() : null);
  }

  @Override
  public void called(Command command, int database, byte[][] argv, boolean failed) {
    Counts counts = countsOf(command);
    counts.calls++;
    counts.failed += failed ? 1 : 0;
    if (budget != null && !linesLost) {
      Line line = new Line(database, List.of(argv));
      budget.bytesLeft -= line.bytes();
      linesLost = budget.bytesLeft < 0;
      if (!linesLost) {
        lines.add(line);
      }
    }
  }

  @Override
  public void rejected(Command command) {
    countsOf(command).rejected++;
  }

  @Override
  public void caught(Reply.Error error) {
    caughtErrors.merge(error.code(), 1L, Long::sum);
  }

  private Counts countsOf(Command command) {
    return commands.computeIfAbsent(command.fullName(), name -> new Counts());
  }

  /** The calls so far. */
  public ScriptCallReport report() {
    List<CommandCount> byCommand = new ArrayList<>(commands.size());
    commands.forEach((name, counts) ->
        byCommand.add(new CommandCount(name, counts.calls, counts.failed, counts.rejected)));
    List<ErrorCount> byCode = new ArrayList<>(caughtErrors.size());
    caughtErrors.forEach((code, count) -> byCode.add(new ErrorCount(code, count)));
    return new ScriptCallReport(byCommand, byCode, lines, linesLost);
  }
}
