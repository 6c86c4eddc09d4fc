package io.flotilla.cli.recovery;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.local.NodeProcess;
import io.flotilla.cli.output.OverallProgress;
import io.flotilla.cli.output.ProgressLine;
import io.flotilla.cli.output.TerminalText;
import io.flotilla.proto.recovery.RecoveryEvent;
import io.flotilla.proto.recovery.RecoveryFailure;
import io.flotilla.proto.recovery.RecoveryProgress;
import io.flotilla.proto.recovery.RecoveryRequest;
import io.flotilla.proto.text.RecoveryProtocol;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Runs one request in the node executable, which knows the archive's formats, and shows its
 * progress. See {@link RecoveryProtocol}.
 */
public final class RecoveryProcess {
  /** The heap grows only as needed, up to most of the host's or the container's memory. */
  private static final String DEFAULT_HEAP = "-XX:MaxRAMPercentage=75";

  /** Pauses do not matter here, and this collector needs the least memory and CPU time. */
  private static final String COLLECTOR = "-XX:+UseSerialGC";

  private static final String ONE_CPU = " -XX:ActiveProcessorCount=1";

  private static final int JVM_EXIT_OUT_OF_MEMORY = 3;
  private static final int EXIT_KILLED = 128 + 9;

  /** The lines of other output that are kept to explain an unexpected exit. */
  private static final int MAX_OTHER_LINES = 30;

  private final CliContext context;
  private final long heapMebibytes;
  private final Deque<String> otherLines = new ArrayDeque<>();
  private @Nullable ProgressLine progress;
  private boolean ranOutOfMemory;
  private String phase = "";
  private @Nullable OverallProgress overall;

  /** Creates a runner whose process has this maximum heap size, or the default for 0. */
  public RecoveryProcess(CliContext context, long heapMebibytes) {
    this.context = context;
    this.heapMebibytes = heapMebibytes;
  }

  /** Shows the phases of the next request as parts of this progress. */
  public void showWithin(OverallProgress recovery) {
    overall = recovery;
  }

  /** Returns the event with the request's result. */
  public RecoveryEvent run(RecoveryRequest request) {
    try {
      return run(request, "");
    } catch (CliException e) {
      if (!ranOutOfMemory || !phase.equals("Replaying")) {
        throw e;
      }
      show("The recovery ran out of memory or was killed. Repeating it with one shard at a time.");
      return run(request, ONE_CPU);
    }
  }

  private RecoveryEvent run(RecoveryRequest request, String options) {
    ProcessBuilder builder =
        new ProcessBuilder(NodeProcess.launcher(context).toString(), "node", RecoveryProtocol.FLAG)
            .redirectErrorStream(true);
    // A node's own options would limit the heap, or reuse its ports and log files.
    String heap = heapMebibytes == 0 ? DEFAULT_HEAP : "-Xmx" + heapMebibytes + "m";
    builder.environment().put("FLOTILLA_NODE_OPTS", heap + " " + COLLECTOR + options);
    try {
      return converse(builder.start(), request);
    } catch (IOException e) {
      throw new CliException(
          ExitCode.LOCAL_FAILURE,
          "cannot-start",
          "Cannot run " + builder.command().getFirst() + ": " + e.getMessage() + ".",
          e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CliException(ExitCode.LOCAL_FAILURE, "interrupted", "Interrupted.", e);
    } finally {
      endProgress();
    }
  }

  private RecoveryEvent converse(Process process, RecoveryRequest request)
      throws IOException, InterruptedException {
    try (OutputStream in = process.getOutputStream();
        BufferedReader out = process.inputReader(StandardCharsets.UTF_8)) {
      request.writeDelimitedTo(in);
      in.flush();
      for (String line = out.readLine(); line != null; line = out.readLine()) {
        RecoveryEvent event = RecoveryProtocol.decode(line);
        switch (event.getEventCase()) {
          case EVENT_NOT_SET -> keep(line);
          case PROGRESS -> show(event.getProgress());
          case NOTICE -> show(event.getNotice());
          case FAILURE -> throw failure(event.getFailure());
          case LISTING, VERIFICATION, EXPORT -> {
            return event;
          }
        }
      }
      throw unexpectedExit(process.waitFor());
    }
  }

  private void keep(String line) {
    if (otherLines.size() == MAX_OTHER_LINES) {
      otherLines.removeFirst();
    }
    otherLines.add(line);
  }

  private void show(RecoveryProgress update) {
    if (progress == null || !update.getPhase().equals(phase)) {
      endProgress();
      phase = update.getPhase();
      progress = new ProgressLine(context, phase, 0, update.getOfBytes()).within(overall);
    }
    progress.update(update.getDoneBytes(), update.getKeys());
  }

  private void show(String notice) {
    endProgress();
    context.err().println(TerminalText.line(notice));
    context.err().flush();
  }

  private void endProgress() {
    if (progress != null) {
      progress.end();
    }
  }

  private static CliException failure(RecoveryFailure failure) {
    ExitCode code =
        switch (failure.getKind()) {
          case KIND_USAGE -> ExitCode.USAGE;
          case KIND_STORE -> ExitCode.UNREACHABLE;
          case KIND_UNRECOVERABLE -> ExitCode.BAD_FILE;
          case KIND_LOCAL, UNRECOGNIZED -> ExitCode.LOCAL_FAILURE;
        };
    return new CliException(code, failure.getReason(), failure.getMessage());
  }

  private CliException unexpectedExit(int code) {
    ranOutOfMemory = code == JVM_EXIT_OUT_OF_MEMORY || code == EXIT_KILLED;
    if (code == JVM_EXIT_OUT_OF_MEMORY) {
      return new CliException(
          ExitCode.LOCAL_FAILURE,
          "out-of-memory",
          "The recovery ran out of memory. Its heap ("
              + (heapMebibytes == 0 ? "75% of this host's memory" : heapMebibytes + " MiB")
              + ") must hold the largest shard. Raise it with --heap SIZE, or use a larger host.");
    }
    return new CliException(
        ExitCode.LOCAL_FAILURE,
        "process-ended",
        code == EXIT_KILLED
            ? "The process that reads the archive was killed, possibly because this host ran out"
                + " of memory. It needs enough free memory for the largest shard."
            : "The process that reads the archive exited with code "
                + code
                + ":\n"
                + String.join("\n", otherLines));
  }
}
