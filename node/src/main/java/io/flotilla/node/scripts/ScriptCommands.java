package io.flotilla.node.scripts;

import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.ClusterWideCommand;
import io.flotilla.node.clusterwide.MultiStepChange;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.session.CommandFeature;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.List;

/**
 * The node's side of scripts and functions: a command sent to one node is applied on every shard.
 */
public final class ScriptCommands implements CommandFeature {
  /** The commands that the node handles. */
  public static final List<CommandGroup> COMMAND_GROUPS =
      List.of(
          CommandGroup.of("scripting", AclCategory.SCRIPTING, List.of(FunctionCommands.SPECS)),
          CommandGroup.of("scripting", List.of(FunctionCommands.CONTAINERS)));

  /** Time allowed for a command to reach every shard: several elections. */
  public static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final ClusterAccess cluster;
  private final Duration timeout;
  private final ClusterLibraries libraries;
  private final ReadOnlyScripts readOnlyScripts;

  /** Creates the commands with the given timeout per command. */
  public ScriptCommands(ClusterAccess cluster, Duration timeout) {
    this.cluster = cluster;
    this.timeout = timeout;
    this.libraries = new ClusterLibraries(cluster, timeout);
    this.readOnlyScripts = new ReadOnlyScripts(libraries);
    cluster.memory().track(libraries::heapBytes);
  }

  @Override
  public void bind(Bindings bindings) {
    new FunctionCommands(libraries).bind(bindings);
    bindings
        .gate(new ScriptTextLimit())
        .pauseExemption(readOnlyScripts)
        .run("script|load", new ClusterWideCommand(Target.SHARDS, this::load))
        .run("script|flush", new ClusterWideCommand(Target.SHARDS, this::flush));
  }

  private Reply load(byte[][] argv) {
    onEveryShard(argv);
    String sha1 = Sha1.hex(argv[2]);
    readOnlyScripts.loaded(sha1, argv[2]);
    return Reply.bulk(sha1);
  }

  private Reply flush(byte[][] argv) {
    if (!FunctionCommands.isValidFlush(argv)) {
      return Reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    if (!libraries.isUnsupported()) {
      onEveryShard(argv);
    }
    return Reply.OK;
  }

  /** Both commands are idempotent, so an unknown outcome is retried. */
  private void onEveryShard(byte[][] argv) {
    RetryBudget budget = new RetryBudget(timeout);
    if (!budget.retryUntil(() -> cluster.metadata().getFeatureLevel() >= FeatureLevel.SCRIPTS)) {
      throw new CommandException("CLUSTERDOWN The cluster is down");
    }
    MultiStepChange shards = new MultiStepChange();
    budget.retryOnEachShard(
        cluster::metadata, shard -> shards.step(() -> isDone(cluster.run(shard, argv))));
  }

  private static boolean isDone(LoadOutcome outcome) {
    String error = outcome.getError();
    boolean shardNotSyncedYet =
        error.startsWith("CLUSTERDOWN") || error.startsWith("ERR unknown command");
    if (outcome.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE || shardNotSyncedYet) {
      return false;
    }
    if (!error.isEmpty()) {
      throw new CommandException(error);
    }
    return true;
  }
}
