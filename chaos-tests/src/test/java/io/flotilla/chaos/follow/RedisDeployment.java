package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/** A cluster and a Redis server. */
final class RedisDeployment extends ProcessDeployment {
  /** Parts of the requests to Redis that change it, or that follow a change. */
  private static final List<String> STEPS =
      List.of("REPLICAOF", "UNPAUSE", "REWRITE", "$10\r\n10000", "SETRANGE", "replica-announce-ip");

  /** Redis asks every second, and a file of this size follows at once. */
  private static final Duration SYNCHRONIZATION = Duration.ofMillis(1500);

  private final Path file;
  private final boolean canRewrite;
  private final Source redis;
  private final Relay toRedis;
  private @Nullable Sentinel sentinel;
  private String operatorsFile;
  private Path workingDirectory;

  /** With a Sentinel, the operator removes it when a command says so. */
  RedisDeployment(
      Path directory, Configuration configuration, boolean appendOnly, boolean hasSentinel)
      throws IOException {
    super(directory);
    this.workingDirectory = directory;
    this.canRewrite = configuration == Configuration.WRITABLE;
    this.operatorsFile = configuration == Configuration.PLAIN_REPLICA ? replicaOf() : "";
    this.file = Files.writeString(directory.resolve("redis.conf"), operatorsFile);
    this.redis = new Source(file, List.of("--appendonly", appendOnly ? "yes" : "no"));
    this.toRedis = new Relay(redis);
    if (hasSentinel && configuration != Configuration.PLAIN_REPLICA) {
      sentinel = new Sentinel(directory, redis);
    }
  }

  @Override
  int peerPort() {
    return redis.port;
  }

  private String replicaOf() {
    return "replicaof 127.0.0.1 " + toCluster.port() + "\n";
  }

  @Override
  public boolean run(Command command, Runnable application) throws IOException {
    if (!command.keepsCheckpoint()) {
      workingDirectory = Files.createTempDirectory(directory, "run");
    }
    try (Relay admin = new Relay(cluster.adminPort(0))) {
      Relay holder = hold(command, admin, toRedis, STEPS);
      if (!isReachable) {
        admin.cut();
      }
      FollowProcess running = start(workingDirectory, line(command, admin.port()));
      try (running) {
        runUntil(application, () -> !running.process().isAlive() || holder.isHolding());
      }
      holder.dropHeld();
      if (running.output().contains("SENTINEL REMOVE")) {
        removeSentinel();
      }
      boolean succeeded = running.process().exitValue() == 0;
      boolean promoted =
          succeeded && List.of(Procedure.LEAVE, Procedure.TAKE_OVER).contains(command.procedure());
      assertThat(promoted && sentinel != null).as("promoted under a Sentinel").isFalse();
      return succeeded;
    }
  }

  private void removeSentinel() {
    if (sentinel != null) {
      sentinel.close();
      sentinel = null;
    }
  }

  private String line(Command command, int adminPort) {
    String leave =
        "leave " + toRedis.url() + " --max-pause=5m --master=127.0.0.1:" + toCluster.port();
    String consent =
        command.procedure() == Procedure.TAKE_OVER ? " --accept=writable-cluster" : " --replace";
    String line =
        switch (command.procedure()) {
          case CUT_OVER -> "follow " + toRedis.url() + " --cut-over --max-pause=5m";
          case ABANDON -> "migration abandon";
          case STANDBY -> leave + " --standby";
          case UNDO -> leave + " --undo";
          case LEAVE -> leave;
          case TAKE_OVER -> leave + " --take-over";
        };
    return line
        + (command.replace() ? consent : "")
        + (command.replacedMigration().isEmpty()
            ? ""
            : " --replace-migration=" + command.replacedMigration())
        + " --endpoint=127.0.0.1:"
        + adminPort;
  }

  @Override
  public void letReplicaConnect() {
    if (redis.call("INFO replication").contains("master_link_status:down")) {
      Awaitility.await().pollDelay(SYNCHRONIZATION).until(() -> true);
    }
  }

  @Override
  public void restartPeer() throws IOException {
    if (!canRewrite) {
      Files.writeString(file, operatorsFile);
    }
    var unused = keys(Side.PEER); // It cannot save while it loads.
    redis.restart();
    if (sentinel != null) {
      redis.await("CLIENT LIST TYPE pubsub", "name=sentinel-");
    }
  }

  @Override
  public void configureStandby() {
    operatorsFile = replicaOf() + "replica-announce-ip flotilla-standby\n";
  }

  @Override
  public void close() throws IOException {
    removeSentinel();
    toRedis.close();
    redis.close();
    super.close();
  }
}
