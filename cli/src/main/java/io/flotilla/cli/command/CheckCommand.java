package io.flotilla.cli.command;

import io.flotilla.cli.checklist.Check;
import io.flotilla.cli.checklist.Checklist;
import io.flotilla.cli.checklist.ChecklistViews;
import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.ArchiveStatusRequest;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code flotilla check}. */
@Command(
    name = "check",
    description = {
      "Test the cluster against the production checklist, and name the remedies.",
      "It changes nothing and reads no keys; `flotilla verify` compares the replicas' data.",
      "Exits with 7 if a check fails, 8 if some slots are not served, or otherwise 6 if a result is"
          + " unknown, as for a node that is down."
    })
public final class CheckCommand extends ClusterCommand {
  private static final int MAX_STATUS_CALLS = 3;

  /** Small enough that a synchronized clock passes. */
  private static final int MAX_CLOCK_ERROR_MILLIS = 100;

  @Option(
      names = "--skip",
      split = COMMA,
      splitSynopsisLabel = ",",
      paramLabel = "CHECK",
      description = "Accept whatever these checks find: ${COMPLETION-CANDIDATES}.")
  private List<Check> skipped = new ArrayList<>();

  @Option(names = "--strict", description = "Also exit with 7 after a warning.")
  private boolean strict;

  public CheckCommand(CliContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    try (AdminSession session = connection.open(context)) {
      Checklist checklist = Checklist.of(status(session), archive(session), skipped, strict);
      if (output.json()) {
        output.print(context, ChecklistViews.json(checklist));
      } else {
        context.out().print(ChecklistViews.text(checklist, output.terminal(context)));
        context.out().flush();
      }
      return checklist.exitCode().number();
    }
  }

  /** Repeats a slow call, such as the first after a start, because it measures clocks poorly. */
  private static ClusterStatus status(AdminSession session) {
    for (int calls = 1; ; calls++) {
      ClusterStatus status = session.query(s -> s.status(StatusRequest.getDefaultInstance()));
      if (calls == MAX_STATUS_CALLS
          || status.getNodesList().stream()
              .allMatch(node -> node.getClock().getErrorMillis() <= MAX_CLOCK_ERROR_MILLIS)) {
        return status;
      }
    }
  }

  /** Returns null if the call fails, as it can without a quorum, so that the other checks run. */
  private static @Nullable ArchiveStatus archive(AdminSession session) {
    try {
      return session.query(admin ->
          ArchiveWriteCommands.stub(admin).status(ArchiveStatusRequest.getDefaultInstance()));
    } catch (CliException reportedAsUnknown) {
      return null;
    }
  }
}
