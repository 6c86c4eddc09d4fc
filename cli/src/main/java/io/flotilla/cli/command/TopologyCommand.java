package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.output.StepViews;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.ListNodesRequest;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.StatusRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Base class for commands that add, remove or rebalance nodes and shards. Each one requests a plan
 * from the cluster and follows its steps.
 */
public abstract class TopologyCommand extends ClusterCommand {
  /**
   * Timeout for planning. The cluster queries all nodes and may first have to stop an automatic
   * operation.
   */
  static final Duration TIMEOUT = Duration.ofMinutes(1);

  /** The cluster waits half of this for a node that is starting. */
  private static final Duration ADD_TIMEOUT = Duration.ofMinutes(2);

  private enum By {
    SLOTS,
    KEYS,
    BYTES,
    LOAD
  }

  @Option(
      names = "--dry-run",
      description =
          "Show the planned steps with estimated size and duration, without changing anything.")
  private boolean dryRun;

  @Option(
      names = "--no-wait",
      description =
          "Return as soon as the operation has started. Track it with `flotilla operations`.")
  private boolean noWait;

  @Option(
      names = "--by",
      paramLabel = "WHAT",
      description = "What to balance: slots, keys, bytes or load. Default: slots.")
  private By by = By.SLOTS;

  private TopologyCommand(CliContext context) {
    super(context);
  }

  abstract void buildRequest(ReshapeRequest.Builder request);

  @Override
  public Integer call() throws InterruptedException {
    ReshapeRequest.Builder request =
        ReshapeRequest.newBuilder().setDryRun(dryRun).setBy(Measure.valueOf("MEASURE_" + by));
    buildRequest(request);
    try (AdminSession session =
            connection.open(context, request.hasAddNodes() ? ADD_TIMEOUT : TIMEOUT);
        OperationWatcher watcher = new OperationWatcher(context, connection)) {
      if (request.hasRemoveNode()) {
        watcher.addFallbacks(
            session
                .query(s -> s.listNodes(ListNodesRequest.newBuilder().setLocalOnly(true).build()))
                .getNodesList(),
            connection);
      }
      if (request.hasAddShard()) {
        ClusterStatus status = session.query(s -> s.status(StatusRequest.getDefaultInstance()));
        ShardCountWarning.print(context, status.getNodesList(), status.getShardsCount() + 1);
      }
      if (request.hasAddNodes() && !output.json()) {
        for (var admin : request.getAddNodes().getAdminsList()) {
          context.err().println("Waiting for the node at " + HostPort.of(admin) + " to respond.");
        }
        context.err().flush();
      }
      OperationStatus started = session.change(s -> s.reshape(request.build()));
      OperationStatus current = noWait ? started : watcher.awaitEnd(started);
      ViewCommands.show(
          context,
          output,
          current,
          views ->
              dryRun
                  ? StepViews.plan(current, output.terminal(context))
                  : StepViews.summary(current));
      return dryRun ? ExitCode.OK.number() : OperationCommands.exitCode(List.of(current));
    }
  }

  /**
   * Rejects a blank shard name, such as an unset shell variable, which would otherwise mean all
   * shards.
   */
  static final class NonBlankConverter implements CommandLine.ITypeConverter<String> {
    @Override
    public String convert(String input) {
      if (input.isBlank()) {
        throw new CommandLine.TypeConversionException("must not be empty");
      }
      return input.strip();
    }
  }

  /** {@code flotilla shard}. */
  @Command(name = "shard", description = "Add, split, merge and remove shards.")
  public static final class Shard {}

  /** {@code flotilla node add}. */
  @Command(
      name = "add",
      description = {
        "Add nodes to the cluster and rebalance data onto them.",
        "Start each node first, with an empty data directory, the cluster's admin token"
            + " and no cluster.members."
      })
  public static final class AddNodes extends TopologyCommand {
    @Parameters(
        arity = "1..*",
        split = ",",
        paramLabel = "HOST:PORT",
        description = "Admin endpoints of the new nodes.")
    private List<HostPort> admins = new ArrayList<>();

    @Option(names = "--empty", description = "Add the nodes without moving data to them.")
    private boolean empty;

    public AddNodes(CliContext context) {
      super(context);
    }

    @Override
    void buildRequest(ReshapeRequest.Builder request) {
      request
          .getAddNodesBuilder()
          .addAllAdmins(admins.stream().map(HostPort::toEndpoint).toList())
          .setEmpty(empty);
    }
  }

  /** {@code flotilla node remove}. */
  @Command(
      name = "remove",
      description =
          "Move a node's replicas to other nodes and remove it permanently. Also works if"
              + " the node is down.")
  public static final class RemoveNode extends TopologyCommand {
    @Parameters(index = "0", paramLabel = "NODE", description = "Node name or ID.")
    private String node = "";

    public RemoveNode(CliContext context) {
      super(context);
    }

    @Override
    void buildRequest(ReshapeRequest.Builder request) {
      request.setRemoveNode(node);
    }
  }

  /** {@code flotilla shard add}. */
  @Command(name = "add", description = "Add a shard and give it an equal share of the slots.")
  public static final class AddShard extends TopologyCommand {
    @Option(names = "--empty", description = "Add the shard without assigning slots to it.")
    private boolean empty;

    public AddShard(CliContext context) {
      super(context);
    }

    @Override
    void buildRequest(ReshapeRequest.Builder request) {
      request.getAddShardBuilder().setEmpty(empty);
    }
  }

  /** {@code flotilla shard split}. */
  @Command(name = "split", description = "Split a shard by moving half of it to a new shard.")
  public static final class SplitShard extends TopologyCommand {
    @Parameters(
        index = "0",
        paramLabel = "SHARD",
        converter = NonBlankConverter.class,
        description = "Shard number or ID.")
    private String shard = "";

    public SplitShard(CliContext context) {
      super(context);
    }

    @Override
    void buildRequest(ReshapeRequest.Builder request) {
      request.getAddShardBuilder().setHalfOf(shard);
    }
  }

  /** {@code flotilla shard remove}. */
  @Command(
      name = "remove",
      description = "Distribute a shard's slots among the other shards and delete it.")
  public static final class RemoveShard extends TopologyCommand {
    @Parameters(
        index = "0",
        paramLabel = "SHARD",
        converter = NonBlankConverter.class,
        description = "Shard number or ID.")
    private String shard = "";

    public RemoveShard(CliContext context) {
      super(context);
    }

    @Override
    void buildRequest(ReshapeRequest.Builder request) {
      request.getRemoveShardBuilder().setShard(shard);
    }
  }

  /** {@code flotilla shard merge}. */
  @Command(
      name = "merge",
      description = "Move all of a shard's slots to another shard and delete it.")
  public static final class MergeShard extends TopologyCommand {
    @Parameters(
        index = "0",
        paramLabel = "SHARD",
        converter = NonBlankConverter.class,
        description = "Number or ID of the shard to merge and delete.")
    private String shard = "";

    @Option(
        names = "--into",
        required = true,
        paramLabel = "SHARD",
        converter = NonBlankConverter.class,
        description = "Number or ID of the shard that receives the slots.")
    private String into = "";

    public MergeShard(CliContext context) {
      super(context);
    }

    @Override
    void buildRequest(ReshapeRequest.Builder request) {
      request.getRemoveShardBuilder().setShard(shard).setInto(into);
    }
  }

  /** {@code flotilla rebalance}. */
  @Command(
      name = "rebalance",
      description = "Balance the nodes by moving leaders first, then replicas, then slots.")
  public static final class Rebalance extends TopologyCommand {
    @Option(
        names = "--replicas",
        paramLabel = "N",
        description = "Target number of replicas per shard. Default: unchanged.")
    private @Nullable Integer replicas;

    public Rebalance(CliContext context) {
      super(context);
    }

    @Override
    void buildRequest(ReshapeRequest.Builder request) {
      if (replicas != null && replicas < 1) {
        throw new CliException(ExitCode.USAGE, "invalid", "--replicas must be at least 1.");
      }
      request.getRebalanceBuilder().setReplicas(replicas == null ? 0 : replicas);
    }
  }
}
