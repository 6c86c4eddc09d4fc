package io.flotilla.cli;

import io.flotilla.proto.admin.ListNodesRequest;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ReshapeRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The commands by which nodes and shards come and go: each has the cluster plan steps, and follows
 * them.
 */
abstract class ReshapeCommand extends ClusterCommand {
  /** For the plan: the cluster asks all nodes, and may first have to end what it does by itself. */
  static final Duration TIMEOUT = Duration.ofMinutes(1);

  private enum By {
    SLOTS,
    KEYS,
    BYTES,
    LOAD
  }

  @Option(
      names = "--dry-run",
      description = "Show the steps, their bytes and their time; change nothing.")
  private boolean dryRun;

  @Option(names = "--no-wait", description = "Return when it has begun; see `flotilla operations`.")
  private boolean noWait;

  @Option(
      names = "--by",
      paramLabel = "WHAT",
      description = "What is to be even: slots, keys, bytes or load. Default: slots.")
  private By by = By.SLOTS;

  private ReshapeCommand(Context context) {
    super(context);
  }

  abstract void wish(ReshapeRequest.Builder request);

  @Override
  public Integer call() throws InterruptedException {
    ReshapeRequest.Builder request =
        ReshapeRequest.newBuilder().setDryRun(dryRun).setBy(Measure.valueOf("MEASURE_" + by));
    wish(request);
    try (AdminSession session = connection.open(context, TIMEOUT);
        OperationWatch watch = new OperationWatch(context, connection)) {
      if (request.hasRemoveNode()) {
        watch.alsoAsk(
            session
                .ask(s -> s.listNodes(ListNodesRequest.newBuilder().setLocalOnly(true).build()))
                .getNodesList(),
            connection);
      }
      OperationStatus begun = session.change(s -> s.reshape(request.build()));
      OperationStatus now = noWait ? begun : watch.awaitEnd(begun);
      ViewCommands.show(
          context,
          output,
          now,
          pages ->
              dryRun ? StepPages.plan(now, output.terminal(context)) : StepPages.sentence(now));
      return dryRun ? ExitCode.OK.number() : OperationCommands.exitCode(List.of(now));
    }
  }

  /** An empty word, as of a variable that is not set, would mean all shards. */
  static final class Name implements CommandLine.ITypeConverter<String> {
    @Override
    public String convert(String typed) {
      if (typed.isBlank()) {
        throw new CommandLine.TypeConversionException("it is empty");
      }
      return typed.strip();
    }
  }

  /** {@code flotilla shard}. */
  @Command(name = "shard", description = "Adds and removes shards.")
  static final class Shard {}

  /** {@code flotilla node add}. */
  @Command(
      name = "add",
      description = {
        "Takes new nodes in, and gives them their share of the data.",
        "They must run with an empty directory, the cluster's admin token and no cluster.members."
      })
  static final class AddNodes extends ReshapeCommand {
    @Parameters(
        arity = "1..*",
        split = ",",
        paramLabel = "HOST:PORT",
        description = "Their admin endpoints.")
    private List<HostPort> admins = new ArrayList<>();

    @Option(names = "--empty", description = "Give them nothing yet.")
    private boolean empty;

    AddNodes(Context context) {
      super(context);
    }

    @Override
    void wish(ReshapeRequest.Builder request) {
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
          "Moves a node's replicas to others, whether it lives or not, and retires it for ever.")
  static final class RemoveNode extends ReshapeCommand {
    @Parameters(index = "0", paramLabel = "NODE", description = "By name or id.")
    private String node = "";

    RemoveNode(Context context) {
      super(context);
    }

    @Override
    void wish(ReshapeRequest.Builder request) {
      request.setRemoveNode(node);
    }
  }

  /** {@code flotilla shard add}. */
  @Command(name = "add", description = "Adds a shard, which gets an equal part of the slots.")
  static final class AddShard extends ReshapeCommand {
    @Option(names = "--empty", description = "Give it no slots.")
    private boolean empty;

    AddShard(Context context) {
      super(context);
    }

    @Override
    void wish(ReshapeRequest.Builder request) {
      request.getAddShardBuilder().setEmpty(empty);
    }
  }

  /** {@code flotilla shard split}. */
  @Command(name = "split", description = "Adds a shard, which gets half of this one.")
  static final class SplitShard extends ReshapeCommand {
    @Parameters(
        index = "0",
        paramLabel = "SHARD",
        converter = Name.class,
        description = "By number or id.")
    private String shard = "";

    SplitShard(Context context) {
      super(context);
    }

    @Override
    void wish(ReshapeRequest.Builder request) {
      request.getAddShardBuilder().setHalfOf(shard);
    }
  }

  /** {@code flotilla shard remove}. */
  @Command(
      name = "remove",
      description = "Spreads a shard's slots over the others, and deletes it.")
  static final class RemoveShard extends ReshapeCommand {
    @Parameters(
        index = "0",
        paramLabel = "SHARD",
        converter = Name.class,
        description = "By number or id.")
    private String shard = "";

    RemoveShard(Context context) {
      super(context);
    }

    @Override
    void wish(ReshapeRequest.Builder request) {
      request.getRemoveShardBuilder().setShard(shard);
    }
  }

  /** {@code flotilla shard merge}. */
  @Command(name = "merge", description = "Moves a shard's slots to one other, and deletes it.")
  static final class MergeShard extends ReshapeCommand {
    @Parameters(
        index = "0",
        paramLabel = "SHARD",
        converter = Name.class,
        description = "By number or id.")
    private String shard = "";

    @Option(
        names = "--into",
        required = true,
        paramLabel = "SHARD",
        converter = Name.class,
        description = "Who gets them.")
    private String into = "";

    MergeShard(Context context) {
      super(context);
    }

    @Override
    void wish(ReshapeRequest.Builder request) {
      request.getRemoveShardBuilder().setShard(shard).setInto(into);
    }
  }

  /** {@code flotilla rebalance}. */
  @Command(
      name = "rebalance",
      description = "Evens the nodes out: by leaders first, by replicas second, by slots last.")
  static final class Rebalance extends ReshapeCommand {
    @Option(
        names = "--replicas",
        paramLabel = "N",
        description = "How many each shard is to have. Default: as it is.")
    private @Nullable Integer replicas;

    Rebalance(Context context) {
      super(context);
    }

    @Override
    void wish(ReshapeRequest.Builder request) {
      if (replicas != null && replicas < 1) {
        throw new CliException(ExitCode.USAGE, "invalid", "A shard needs at least one replica.");
      }
      request.getRebalanceBuilder().setReplicas(replicas == null ? 0 : replicas);
    }
  }
}
