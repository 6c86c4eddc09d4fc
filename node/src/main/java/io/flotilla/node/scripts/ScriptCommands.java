package io.flotilla.node.scripts;

import io.flotilla.node.errands.ClusterErrand;
import io.flotilla.node.errands.ClusterReach;
import io.flotilla.node.errands.MultiStepChange;
import io.flotilla.node.errands.Patience;
import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.NodeFeature;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Family;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.List;

/** The node's part in scripts and functions: what is said to one node is done on every shard. */
public final class ScriptCommands implements NodeFeature {
  /** The commands that the node answers. */
  public static final List<Family> FAMILIES =
      List.of(
          Family.of("scripting", AclCategory.SCRIPTING, List.of(LibraryCommands.ROWS)),
          Family.of("scripting", List.of(LibraryCommands.CONTAINERS)));

  /** How long a command may take to reach every shard: several elections. */
  public static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final ClusterReach cluster;
  private final Duration timeout;
  private final ClusterLibraries libraries;

  /** The commands on this cluster, each with so much time. */
  public ScriptCommands(ClusterReach cluster, Duration timeout) {
    this.cluster = cluster;
    this.timeout = timeout;
    this.libraries = new ClusterLibraries(cluster, timeout);
  }

  @Override
  public void bind(Bindings bindings) {
    new LibraryCommands(libraries).bind(bindings);
    bindings
        .gate(new ScriptTextLimit())
        .run("script|load", new ClusterErrand(Target.SHARDS, this::load))
        .run("script|flush", new ClusterErrand(Target.SHARDS, this::flush));
  }

  private Reply load(byte[][] argv) {
    onEveryShard(argv);
    return Reply.bulk(Sha1.hex(argv[2]));
  }

  private Reply flush(byte[][] argv) {
    if (!LibraryCommands.isFlush(argv)) {
      return Reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    if (!libraries.areNotYet()) {
      onEveryShard(argv);
    }
    return Reply.OK;
  }

  /** Both commands may be done twice, so an unknown outcome is a reason to try again. */
  private void onEveryShard(byte[][] argv) {
    Patience patience = new Patience(timeout);
    if (!patience.until(() -> cluster.metadata().getFeatureLevel() >= ClusterLibraries.LEVEL)) {
      throw new CommandException("CLUSTERDOWN The cluster is down");
    }
    MultiStepChange shards = new MultiStepChange();
    patience.untilEachShard(
        cluster::metadata, shard -> shards.step(() -> isDone(cluster.run(shard, argv))));
  }

  private static boolean isDone(LoadOutcome outcome) {
    String error = outcome.getError();
    boolean shardIsNotFedYet =
        error.startsWith("CLUSTERDOWN") || error.startsWith("ERR unknown command");
    if (outcome.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE || shardIsNotFedYet) {
      return false;
    }
    if (!error.isEmpty()) {
      throw new CommandException(error);
    }
    return true;
  }
}
