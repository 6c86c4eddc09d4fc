package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.Terminal;
import io.flotilla.cli.redis.Connector;
import io.flotilla.cli.redis.RedisUrl;
import io.flotilla.cli.redis.SentinelOptions;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.migration.FullSyncRule;
import io.flotilla.proto.migration.MigrationState;
import io.flotilla.proto.migration.ReplicaAnnouncement;
import io.flotilla.testing.procedures.Deployment;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs the CLI's own procedures against a {@link ModelNode} and a {@link ModelRedis}. A command can
 * be killed before and after each request that changes either: all state is saved then, and
 * restored when the command has failed.
 */
final class ModelDeployment implements Deployment {
  private static final Duration NO_LIMIT = Duration.ofHours(1);

  ModelState state = new ModelState();
  final List<String> violations = new ArrayList<>();

  private final ReentrantLock lock = new ReentrantLock();
  private final SplittableRandom timing = new SplittableRandom(1);
  private final Path directory;
  private final boolean protectsReplicas;
  private final ModelRedis redis;
  private final ModelNode node;
  private final CliContext context;
  private Path checkpoint;
  private int runs;
  private int stepsUntilKill = -1;
  private Runnable application = () -> {};
  private @Nullable ModelState killedIn;
  private String killedCheckpoint = "";

  /**
   * Starts both sides.
   *
   * @param protectsReplicas false injects a bug: the cluster sends a file to any replica
   */
  ModelDeployment(
      Path directory, Configuration configuration, boolean appendOnly, boolean protectsReplicas)
      throws IOException {
    this.directory = directory;
    this.protectsReplicas = protectsReplicas;
    this.checkpoint = directory.resolve("checkpoint");
    this.redis = new ModelRedis(this, configuration == Configuration.WRITABLE, appendOnly);
    this.node = new ModelNode(this);
    PrintWriter discarded = new PrintWriter(Writer.nullWriter());
    this.context =
        new CliContext(
            discarded,
            discarded,
            Map.of(),
            directory,
            Terminal.PLAIN,
            endpoint -> {
              throw new AssertionError("the procedures get their sessions from the model");
            });
    if (configuration == Configuration.PLAIN_REPLICA) {
      state.file.put(ModelRedis.REPLICA_OF, "yes");
    }
    redis.restart();
  }

  boolean mayReplace(MigrationState migration, String replicationId, ReplicaAnnouncement replica) {
    return !protectsReplicas
        || FullSyncRule.refusal(state.clusterId, migration, replicationId, replica).isEmpty();
  }

  /** Runs one request, sometimes after the application or the replication has made progress. */
  <T> T serve(Supplier<T> request) {
    lock.lock();
    try {
      if (!isKilled() && timing.nextInt(12) == 0) {
        application.run();
      }
      if (timing.nextInt(3) == 0) {
        redis.replicate();
      }
      return request.get();
    } finally {
      lock.unlock();
    }
  }

  <T> T change(Supplier<T> request) {
    killIfDue();
    T result = request.get();
    killIfDue();
    return result;
  }

  private void killIfDue() {
    if (stepsUntilKill-- == 0) {
      killedIn = state.copy();
      try {
        killedCheckpoint = Files.exists(checkpoint) ? Files.readString(checkpoint) : "";
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  boolean isKilled() {
    return killedIn != null;
  }

  @Override
  public boolean run(Command command, Runnable writer) throws IOException {
    checkpoint = command.keepsCheckpoint() ? checkpoint : directory.resolve("checkpoint" + runs++);
    stepsUntilKill = command.killAt();
    application = writer;
    boolean succeeded;
    try {
      succeeded = execute(command);
    } catch (CliException refused) {
      succeeded = false;
    }
    application = () -> {};
    assertThat(violations).as("in %s", command).isEmpty();
    if (killedIn == null) {
      return succeeded;
    }
    state = killedIn;
    killedIn = null;
    Files.deleteIfExists(checkpoint);
    if (!killedCheckpoint.isEmpty()) {
      Files.writeString(checkpoint, killedCheckpoint);
    }
    return false;
  }

  private boolean execute(Command command) {
    Connector connector =
        new Connector(
            RedisUrl.parse("redis://127.0.0.1:" + redis.port()),
            null,
            new SentinelOptions("", ""),
            "target");
    LeaveOptions options =
        new LeaveOptions(
            new LeaveOptions.Link(null, "", "", false),
            command.replace(),
            command.replace() ? Set.of("writable-cluster") : Set.of(),
            NO_LIMIT,
            Confirmation.NONE);
    try (Leave leave =
            new Leave(context, connector, node::connect, any -> node.connect(), options);
        Migration follow =
            new Migration(context, connector, node::connect, followOptions(command), checkpoint)) {
      return switch (command.procedure()) {
        case CUT_OVER -> follow.run().getState().equals(FollowReports.CUT_OVER);
        case ABANDON -> Abandonment.run(node::connect, false).isInitialized();
        case STANDBY -> leave.keepStandby().getBlockersCount() == 0;
        case UNDO -> leave.undo().getBlockersCount() == 0;
        case LEAVE -> leave.run(false).getBlockersCount() == 0;
        case TAKE_OVER -> RedisTakeover.run(connector, node::connect, options).isInitialized();
      };
    }
  }

  private static FollowOptions followOptions(Command command) {
    return new FollowOptions(
        new DatabaseMapping(List.of(), false, false),
        List.of(),
        /* cutOver= */ true,
        NO_LIMIT,
        /* writesStopped= */ false,
        command.replace(),
        command.replacedMigration(),
        /* skipInvalid= */ false,
        /* skipMemoryCheck= */ false,
        Set.of(),
        Confirmation.NONE);
  }

  @Override
  public boolean write(Side side, String key) {
    if (!isWritable(side) || (side == Side.PEER && state.isPaused)) {
      return false;
    }
    state.offset += side == Side.PEER && state.hasBacklog ? 1 : 0;
    return (side == Side.PEER ? state.redisKeys : state.clusterKeys).add(key);
  }

  @Override
  public boolean isWritable(Side side) {
    return side == Side.PEER
        ? redis.isWritable()
        : MigrationState.of(state.migration).writer() == MigrationState.Writer.CLIENTS;
  }

  @Override
  public Set<String> keys(Side side) {
    return new TreeSet<>(side == Side.PEER ? state.redisKeys : state.clusterKeys);
  }

  @Override
  public String migrationId() {
    return MigrationState.consentId(state.migration);
  }

  @Override
  public String migrationState() {
    return MigrationState.of(state.migration).label();
  }

  @Override
  public void letReplicaConnect() {
    redis.replicate();
  }

  @Override
  public void restartPeer() {
    redis.restart();
  }

  @Override
  public void configureStandby() {
    state.file.put(ModelRedis.REPLICA_OF, "yes");
    state.file.put(ReplicaAnnouncement.SETTING, "flotilla-standby");
  }

  @Override
  public void setClusterReachable(boolean reachable) {
    state.isReachable = reachable;
    state.stream = "";
  }

  @Override
  public void replaceCluster() {
    state.clusterId += "1";
    state.clusterKeys.clear();
    state.migration = LiveMigration.getDefaultInstance();
    state.stream = "";
  }

  @Override
  public void close() throws IOException {
    node.close();
    redis.close();
  }
}
