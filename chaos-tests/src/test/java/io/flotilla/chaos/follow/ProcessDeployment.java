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
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * A one-node cluster, whose peer a subclass supplies. Relays give the servers fixed addresses, and
 * hold the request at which a command is killed.
 */
abstract class ProcessDeployment implements Deployment {
  /** The states of a serialized LiveMigration, with the tag of its next field. */
  private static final List<String> ADMIN_STEPS =
      List.of("\030\002%", "\030\003%", "\030\005%", "\030\006%", "\030\007%", "\030\010%");

  final Path directory;
  ProcessCluster cluster = startCluster();
  final Relay toCluster = new Relay(plainPort(cluster));
  boolean isReachable = true;
  private int outages;

  ProcessDeployment(Path directory) throws IOException {
    this.directory = directory;
  }

  static ProcessCluster startCluster() {
    return ProcessCluster.startStable(1, "--plain");
  }

  static int plainPort(ProcessCluster cluster) {
    return cluster.client(0).getPort() + TestPorts.PLAIN_OFFSET;
  }

  abstract int peerPort();

  FollowProcess start(Path workingDirectory, String line) throws IOException {
    Path log = Files.createTempFile(directory, "command", ".log");
    return new FollowProcess(
        Launcher.start(workingDirectory, log, Map.of(), line.split(" +", -1)), log);
  }

  /** Prepares the command's kill, at a request to either relay. Returns that relay. */
  static Relay hold(Command command, Relay admin, Relay data, List<String> dataSteps) {
    boolean killsAtData = command.killAt() % 2 == 0;
    Relay holder = killsAtData ? data : admin;
    if (command.killAt() >= 0) {
      List<String> steps = killsAtData ? dataSteps : ADMIN_STEPS;
      String step = steps.get(command.killAt() / 2 % steps.size());
      holder.hold(step, step);
    }
    return holder;
  }

  static void runUntil(Runnable application, Callable<Boolean> condition) {
    Awaitility.await()
        .pollInSameThread()
        .pollInterval(Duration.ofMillis(20))
        .until(() -> {
          application.run();
          return condition.call();
        });
  }

  private Client client(Side side) {
    return new Client(side == Side.PEER ? peerPort() : plainPort(cluster));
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

  /** Outages are crashes and partitions in turn. */
  @Override
  public void setClusterReachable(boolean reachable) throws IOException {
    isReachable = reachable;
    boolean isCrash = outages % 2 == 0;
    if (reachable) {
      outages++;
      if (isCrash) {
        cluster.up();
      }
      toCluster.heal();
    } else {
      toCluster.cut();
      if (isCrash) {
        cluster.kill(0);
      }
    }
  }

  @Override
  public void replaceCluster() throws IOException {
    toCluster.cut();
    cluster.close();
    cluster = startCluster();
    toCluster.redirect(plainPort(cluster));
    toCluster.heal();
  }

  @Override
  public void close() throws IOException {
    toCluster.close();
    cluster.close();
  }
}
