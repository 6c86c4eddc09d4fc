package io.flotilla.node.clusterwide;

import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * A {@link ClusterWideCommand} that changes the metadata. In a transaction, it first takes part in
 * the {@link MetadataTrial}.
 */
public final class MetadataCommand implements CommandRunner {
  /** The implementation of such a command. */
  @FunctionalInterface
  public interface Change {
    /**
     * Reads the session's state on its loop, and returns the blocking work. That changes only the
     * cluster that it gets.
     */
    Function<ClusterAccess, Reply> prepare(Session session, ClientRequest request, int database);
  }

  private final ClusterAccess cluster;
  private final Change change;

  /**
   * Creates a runner that is part of no trial, for a listing or a command that no transaction can
   * queue.
   */
  public MetadataCommand(ClusterAccess cluster, Change change) {
    this.cluster = cluster;
    this.change = change;
  }

  /** Binds a command that may exceed a limit. */
  public static void bind(Bindings bindings, String name, ClusterAccess cluster, Change change) {
    bind(bindings, name, new MetadataCommand(cluster, change), MetadataTrial::add);
  }

  private static void bind(
      Bindings bindings,
      String name,
      MetadataCommand command,
      BiConsumer<MetadataTrial, Function<ClusterAccess, Reply>> addToTrial) {
    bindings
        .run(name, command)
        .beforeExec(
            name,
            (session, queued, transaction) ->
                addToTrial.accept(
                    MetadataTrial.of(session, transaction, command.cluster),
                    command.change.prepare(session, queued, transaction.database())));
  }

  /** Binds a command that only deletes. */
  public static void bindDeletion(
      Bindings bindings, String name, ClusterAccess cluster, Change change) {
    bind(bindings, name, new MetadataCommand(cluster, change), MetadataTrial::addDeletion);
  }

  @Override
  public void run(Session session, ClientRequest request) {
    runInExec(session, request, request);
  }

  @Override
  public void runInExec(Session session, ClientRequest request, ReplyCallback callback) {
    Function<ClusterAccess, Reply> work =
        change.prepare(session, request, session.client().database());
    ClusterWideCommand.start(
        session,
        MetadataTrial.admit(session, () -> work.apply(cluster)),
        request.arguments(),
        callback);
  }

  @Override
  public Target target() {
    return Target.NODE;
  }

  @Override
  public Ordering ordering() {
    return Ordering.IN_ORDER;
  }
}
