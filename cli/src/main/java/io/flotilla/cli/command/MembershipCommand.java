package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.membership.MembershipPlanner;
import io.flotilla.cli.membership.MembershipStep;
import io.flotilla.cli.output.StepViews;
import io.flotilla.cli.output.TerminalText;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ReplaceNodeProgress;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.StatusRequest;
import java.security.Security;
import java.time.Duration;
import java.util.Iterator;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Base class for the commands that execute the steps of {@link MembershipPlanner}. They plan again
 * after any failure, including an unknown outcome, because each step follows from the status.
 */
public abstract class MembershipCommand extends ClusterCommand {
  /** Each attempt queries every node. */
  private static final Duration RETRY_PAUSE = Duration.ofSeconds(2);

  /** Limits the wait for a member whose host has died. The next attempt resumes the replacement. */
  private static final Duration REPLACE_TIMEOUT = Duration.ofMinutes(5);

  private static final Set<String> PERMANENT_FAILURES =
      Set.of("needs-operator", "no-cluster-named", "old-level", "transport");

  @Option(
      names = "--retry-for",
      paramLabel = "TIME",
      description = "Fail if no step completes for this long. Default: retry forever.")
  private @Nullable Duration retryFor;

  /** Whether the previous step was a successful change. */
  boolean changed;

  private boolean changeAttempted;
  private String lastMessage = "";

  private MembershipCommand(CliContext context) {
    super(context);
  }

  abstract MembershipStep plan(ClusterStatus status);

  abstract String result();

  /** Describes the members in the status that has ended the command. */
  private static ObjectNode json(ClusterStatus status) {
    ObjectNode result = JsonNodeFactory.instance.objectNode();
    ArrayNode members = result.putArray("members");
    status.getNodesList().stream().map(NodeStatus::getName).sorted().forEachOrdered(members::add);
    return result;
  }

  /** Called after the command has waited for another caller's operation. */
  void afterOtherOperation() throws InterruptedException {}

  @Override
  public Integer call() throws InterruptedException {
    // A recreated pod has a new IP address, and the JVM would keep the old one for 30 s.
    Security.setProperty("networkaddress.cache.ttl", "1");
    Security.setProperty("networkaddress.cache.negative.ttl", "1");
    long progressNanos = System.nanoTime();
    ClusterStatus reached = null;
    while (reached == null) {
      try {
        reached = takeStep();
        progressNanos = System.nanoTime();
      } catch (CliException e) {
        if (!shouldRetry(e, progressNanos)) {
          throw changeAttempted
              ? new CliException(ExitCode.PARTIALLY_APPLIED, e.reason(), e.userMessage(), e)
              : e;
        }
        changed = false;
        report("waiting: " + e.userMessage());
        Thread.sleep(RETRY_PAUSE);
      }
    }
    if (output.json()) {
      output.print(context, json(reached));
    } else {
      context.out().println(result());
    }
    return ExitCode.OK.number();
  }

  private boolean shouldRetry(CliException e, long progressNanos) {
    return e.exitCode() != ExitCode.USAGE
        && !PERMANENT_FAILURES.contains(e.reason())
        && (retryFor == null
            || Duration.ofNanos(System.nanoTime() - progressNanos).compareTo(retryFor) < 0);
  }

  /** Returns the status if it shows that the command is complete, and otherwise null. */
  private @Nullable ClusterStatus takeStep() throws InterruptedException {
    ClusterStatus status;
    HostPort member;
    try (AdminSession session = connection.open(context)) {
      status = session.query(s -> s.status(StatusRequest.getDefaultInstance()));
      member = session.endpoint();
    }
    switch (plan(status)) {
      case MembershipStep.Done() -> {
        return status;
      }
      case MembershipStep.Wait(String reason) ->
          throw new CliException(ExitCode.REFUSED, "not-healthy", reason + ".");
      case MembershipStep.Refuse(String reason) ->
          throw new CliException(ExitCode.REFUSED, "needs-operator", reason + ".");
      case MembershipStep.Replace(ReplaceNodeRequest request) -> {
        replace(member, request);
        changed = true;
      }
      case MembershipStep.Reshape(ReshapeRequest request) ->
          changed = reshape(member, request, status);
    }
    return null;
  }

  private void replace(HostPort member, ReplaceNodeRequest request) {
    report("replacing the earlier node named " + request.getOldNode());
    try (AdminSession session = connection.open(context, member, REPLACE_TIMEOUT)) {
      changeAttempted = true;
      session.change(s -> {
        Iterator<ReplaceNodeProgress> progress = s.replaceNode(request);
        progress.forEachRemaining(each ->
            report(
                each.getWaiting().isEmpty() ? each.getMessage() : "waiting: " + each.getWaiting()));
        return progress;
      });
    }
  }

  /** Returns false if it waited for another operation instead, which outdates the request. */
  private boolean reshape(HostPort member, ReshapeRequest request, ClusterStatus status)
      throws InterruptedException {
    try (AdminSession session = connection.open(context, member, TopologyCommand.TIMEOUT);
        OperationWatcher watcher = new OperationWatcher(context, connection)) {
      watcher.addFallbacks(status.getNodesList(), connection);
      for (OperationStatus other : watcher.list(false).getOperationsList()) {
        if (OperationWatcher.isRunning(other) && !other.getAutomatic()) {
          report("waiting: operation " + other.getNumber() + " is running.");
          report(StepViews.summary(watcher.awaitEnd(other)));
          afterOtherOperation();
          return false;
        }
      }
      changeAttempted = true;
      OperationStatus ended = watcher.awaitEnd(session.change(s -> s.reshape(request)));
      if (ended.getState() != OperationState.OPERATION_STATE_DONE) {
        boolean canceled = ended.getState() == OperationState.OPERATION_STATE_CANCELLED;
        throw new CliException(
            ExitCode.PARTIALLY_APPLIED,
            canceled ? "needs-operator" : "not-finished",
            StepViews.summary(ended).strip());
      }
      report(StepViews.summary(ended));
      return true;
    }
  }

  private void report(String message) {
    if (!message.equals(lastMessage)) {
      lastMessage = message;
      context.err().println(TerminalText.line(message.strip()));
      context.err().flush();
    }
  }

  /** {@code flotilla node join}. */
  @Command(
      name = "join",
      description = {
        "Make a running node a member, unless it is one. For unattended use.",
        "An empty node replaces the unreachable member with its name and address, or else is"
            + " added. The command waits until the cluster exists and every group has a quorum."
      })
  public static final class Join extends MembershipCommand {
    private static final Duration NODE_TIMEOUT = Duration.ofSeconds(5);

    @Parameters(
        index = "0",
        paramLabel = "HOST:PORT",
        description = "The admin endpoint that the node advertises.")
    private HostPort admin = new HostPort("", 0);

    public Join(CliContext context) {
      super(context);
    }

    @Override
    MembershipStep plan(ClusterStatus status) {
      try (AdminSession session = connection.open(context, admin, NODE_TIMEOUT)) {
        Identity node = session.query(s -> s.identify(IdentifyRequest.getDefaultInstance()));
        // A cached DNS record can lead to another node.
        return HostPort.of(node.getAdmin()).equals(admin)
            ? MembershipPlanner.join(node, status, changed)
            : new MembershipStep.Wait(
                "the node at " + admin + " advertises " + HostPort.of(node.getAdmin()));
      }
    }

    @Override
    String result() {
      return "The node at " + admin + " is a member.";
    }
  }

  /** {@code flotilla node trim}. */
  @Command(
      name = "trim",
      description = {
        "Remove the highest-numbered nodes, before their pods are deleted.",
        "It removes one at a time, and only while the remaining nodes are healthy. A cluster with"
            + " one shard per node also loses a shard with each running node."
      })
  public static final class Trim extends MembershipCommand {
    @Parameters(
        index = "0",
        paramLabel = "PREFIX",
        description = "Selects the nodes named PREFIX-0, PREFIX-1 and so on.")
    private String prefix = "";

    @Parameters(
        index = "1",
        paramLabel = "COUNT",
        description = "Nodes with this number or a higher one are removed.")
    private int count;

    @Option(
        names = "--min-shards",
        paramLabel = "N",
        description = "Keep at least this many shards. Default: 1.")
    private int minShards = 1;

    public Trim(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() throws InterruptedException {
      if (count < 1 || minShards < 1) {
        throw new CliException(
            ExitCode.USAGE, "bad-count", "COUNT and --min-shards must be at least 1.");
      }
      return super.call();
    }

    @Override
    MembershipStep plan(ClusterStatus status) {
      return MembershipPlanner.trim(prefix, count, minShards, status);
    }

    /** Lets waiting nodes join first. Otherwise they would join as their pods are deleted. */
    @Override
    void afterOtherOperation() throws InterruptedException {
      Thread.sleep(RETRY_PAUSE.multipliedBy(3));
    }

    @Override
    String result() {
      return "No member is named " + prefix + "-" + count + " or higher.";
    }
  }
}
