package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.procedures.Deployment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * A one-node cluster and a Redis server. Relays give the cluster fixed addresses, and hold the
 * request at which a command is killed.
 */
final class ProcessDeployment implements Deployment {
  /** Parts of the requests to Redis that change it, or that follow a change. */
  private static final List<String> REDIS_STEPS =
      List.of("REPLICAOF", "UNPAUSE", "REWRITE", "$10\r\n10000", "SETRANGE", "replica-announce-ip");

  /** The states of a serialized LiveMigration, with the tag of its next field. */
  private static final List<String> CLUSTER_STEPS =
      List.of("\030\002%", "\030\003%", "\030\005%", "\030\006%", "\030\007%", "\030\010%");

  /** Redis asks every second, and a file of this size follows at once. */
  private static final Duration SYNCHRONIZATION = Duration.ofMillis(1500);

  private final Path directory;
  private final Path file;
  private final boolean canRewrite;
  private final Relay plain;
  private final Source redis;
  private final Relay toRedis;
  private ProcessCluster cluster = ProcessCluster.startStable(1, "--plain");
  private boolean isReachable = true;
  private @Nullable Sentinel sentinel;
  private String operatorsFile;
  private Path workingDirectory;

  /** With a Sentinel, the operator removes it when a command says so. */
  ProcessDeployment(
      Path directory, Configuration configuration, boolean appendOnly, boolean hasSentinel)
      throws IOException {
    this.directory = directory;
    this.workingDirectory = directory;
    this.canRewrite = configuration == Configuration.WRITABLE;
    this.plain = new Relay(plainPort());
    this.operatorsFile = configuration == Configuration.PLAIN_REPLICA ? replicaOf() : "";
    this.file = Files.writeString(directory.resolve("redis.conf"), operatorsFile);
    this.redis = new Source(file, List.of("--appendonly", appendOnly ? "yes" : "no"));
    this.toRedis = new Relay(redis);
    if (hasSentinel && configuration != Configuration.PLAIN_REPLICA) {
      sentinel = new Sentinel(directory, redis);
    }
  }

  private int plainPort() {
    return cluster.client(0).getPort() + TestPorts.PLAIN_OFFSET;
  }

  private String replicaOf() {
    return "replicaof 127.0.0.1 " + plain.port() + "\n";
  }

  @Override
  public boolean run(Command command, Runnable application) throws IOException {
    if (!command.keepsCheckpoint()) {
      workingDirectory = Files.createTempDirectory(directory, "run");
    }
    Path log = Files.createTempFile(directory, "command", ".log");
    try (Relay admin = new Relay(cluster.adminPort(0))) {
      boolean killsAtRedis = command.killAt() % 2 == 0;
      Relay holder = killsAtRedis ? toRedis : admin;
      if (command.killAt() >= 0) {
        List<String> steps = killsAtRedis ? REDIS_STEPS : CLUSTER_STEPS;
        String step = steps.get(command.killAt() / 2 % steps.size());
        holder.hold(step, step);
      }
      if (!isReachable) {
        admin.cut();
      }
      Process process =
          Launcher.start(workingDirectory, log, Map.of(), arguments(command, admin.port()));
      try (FollowProcess running = new FollowProcess(process, log)) {
        Awaitility.await()
            .pollInSameThread()
            .pollInterval(Duration.ofMillis(20))
            .until(() -> {
              application.run();
              return !running.process().isAlive() || holder.isHolding();
            });
      }
      holder.dropHeld();
      if (sentinel != null && Files.readString(log).contains("SENTINEL REMOVE")) {
        removeSentinel();
      }
      boolean promoted =
          process.exitValue() == 0
              && List.of(Procedure.LEAVE, Procedure.TAKE_OVER).contains(command.procedure());
      assertThat(promoted && sentinel != null).as("promoted under a Sentinel").isFalse();
      return process.exitValue() == 0;
    }
  }

  private void removeSentinel() {
    if (sentinel != null) {
      sentinel.close();
      sentinel = null;
    }
  }

  private String[] arguments(Command command, int adminPort) {
    String leave = "leave " + toRedis.url() + " --max-pause=5m --master=127.0.0.1:" + plain.port();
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
    return (line
            + (command.replace() ? consent : "")
            + (command.replacedMigration().isEmpty()
                ? ""
                : " --replace-migration=" + command.replacedMigration())
            + " --endpoint=127.0.0.1:"
            + adminPort)
        .split(" ", -1);
  }

  private Client client(Side side) {
    return new Client(side == Side.REDIS ? redis.port : plainPort());
  }

  private boolean accepts(Side side, String command, String... more) {
    try (Client client = client(side)) {
      client.call(command, more);
      return true;
    } catch (JedisDataException e) {
      assertThat(e).hasMessageMatching("(READONLY|NOREPLICAS|LOADING) .*");
      return false;
    }
  }

  @Override
  public boolean write(Side side, String key) {
    return accepts(side, "SET", key, "v");
  }

  @Override
  public boolean isWritable(Side side) {
    return accepts(side, "DEL absent");
  }

  @Override
  public Set<String> keys(Side side) {
    return Awaitility.await()
        .ignoreException(JedisDataException.class) // while Redis loads a file
        .until(
            () -> {
              try (Client client = client(side)) {
                return new TreeSet<>(client.list("KEYS *"));
              }
            },
            keys -> true);
  }

  @Override
  public String migrationId() {
    return cluster.status().getMigration().getId();
  }

  @Override
  public String migrationState() {
    return cluster.status().getMigration().getState();
  }

  @Override
  public void letReplicaConnect() {
    if (redis.call("INFO replication").contains("master_link_status:down")) {
      Awaitility.await().pollDelay(SYNCHRONIZATION).until(() -> true);
    }
  }

  @Override
  public void restartRedis() throws IOException {
    if (!canRewrite) {
      Files.writeString(file, operatorsFile);
    }
    var unused = keys(Side.REDIS); // It cannot save while it loads.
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
  public void setClusterReachable(boolean reachable) throws IOException {
    isReachable = reachable;
    if (reachable) {
      plain.heal();
    } else {
      plain.cut();
    }
  }

  @Override
  public void replaceCluster() throws IOException {
    plain.cut();
    cluster.close();
    cluster = ProcessCluster.startStable(1, "--plain");
    plain.redirect(plainPort());
    plain.heal();
  }

  @Override
  public void close() throws IOException {
    removeSentinel();
    toRedis.close();
    redis.close();
    plain.close();
    cluster.close();
  }
}
