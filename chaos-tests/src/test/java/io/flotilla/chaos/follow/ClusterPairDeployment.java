package io.flotilla.chaos.follow;

import io.flotilla.chaos.cluster.ProcessCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Two clusters. Leaving is a cut-over into the peer. A standby and an undo are a follower there,
 * which a supervisor restarts with the same options, whatever has happened since.
 */
final class ClusterPairDeployment extends ProcessDeployment {
  /** Parts of the requests to the source. */
  private static final List<String> STEPS =
      List.of("PSYNC", "$4\r\nSCAN", "$4\r\nDUMP", "$10\r\n10000", "SETRANGE", "max-lag");

  private final ProcessCluster peer = startCluster();
  private final Relay toPeer = new Relay(plainPort(peer));
  private final Relay clusterAdmin = new Relay(cluster.adminPort(0));
  private final Relay peerAdmin = new Relay(peer.adminPort(0));
  private final Map<Side, Path> workingDirectories = new EnumMap<>(Side.class);
  private @Nullable Supervised supervised;

  private record Supervised(Path directory, String line, FollowProcess running) {}

  ClusterPairDeployment(Path directory) throws IOException {
    super(directory);
  }

  @Override
  int peerPort() {
    return plainPort(peer);
  }

  @Override
  public boolean run(Command command, Runnable application) throws IOException {
    Procedure procedure = command.procedure();
    boolean atPeer = procedure != Procedure.CUT_OVER && procedure != Procedure.ABANDON;
    boolean follows = procedure == Procedure.STANDBY || procedure == Procedure.UNDO;
    if (follows || (procedure == Procedure.LEAVE && !command.keepsCheckpoint())) {
      stopSupervising();
    }
    Path workingDirectory = workingDirectory(atPeer ? Side.PEER : Side.CLUSTER, command);
    Relay admin = atPeer ? peerAdmin : clusterAdmin;
    Relay source = atPeer ? toCluster : toPeer;
    clusterAdmin.redirect(cluster.adminPort(0));
    String line = line(command, source) + " --endpoint=127.0.0.1:" + admin.port();
    Relay holder = hold(command, admin, source, STEPS);
    FollowProcess running = start(workingDirectory, line);
    runUntil(
        application,
        () ->
            !running.process().isAlive() || holder.isHolding() || (follows && isCurrent(running)));
    // A follower says nothing about its source's clients.
    boolean isStandby =
        follows && running.process().isAlive() && !holder.isHolding() && isWritable(Side.CLUSTER);
    if (isStandby) {
      supervised = new Supervised(workingDirectory, line, running);
    } else {
      running.close();
    }
    holder.dropHeld();
    return follows ? isStandby : running.process().exitValue() == 0;
  }

  private Path workingDirectory(Side side, Command command) throws IOException {
    Path kept = command.keepsCheckpoint() ? workingDirectories.get(side) : null;
    Path chosen = kept != null ? kept : Files.createTempDirectory(directory, "run");
    workingDirectories.put(side, chosen);
    return chosen;
  }

  private boolean isCurrent(FollowProcess follower) throws IOException {
    return follower.output().contains("Caught up") && !peer.status().getMigration().getScanning();
  }

  private String line(Command command, Relay source) {
    String follow = "follow " + source.url() + " --keep-databases ";
    String cutOver = follow + "--cut-over --max-pause=5m ";
    return switch (command.procedure()) {
      case CUT_OVER -> cutOver + consent(command.replace(), command.replacedMigration());
      case LEAVE -> cutOver + consentAtPeer(command);
      case STANDBY, UNDO -> follow + consentAtPeer(command);
      case ABANDON -> "migration abandon";
      case TAKE_OVER -> "migration take-over";
    };
  }

  /** Where the search gives up no write, {@code --replace} alone must erase none. */
  private String consentAtPeer(Command command) {
    boolean consents =
        command.replace()
            && (command.procedure() == Procedure.UNDO || !migrationState().equals("left"));
    return consent(command.replace(), consents ? peer.status().getMigration().getId() : "");
  }

  private static String consent(boolean replace, String migration) {
    return (replace ? "--replace " : "")
        + (migration.isEmpty() ? "" : "--replace-migration=" + migration);
  }

  /** Starts the supervised follower again if it has exited. */
  @Override
  public void letReplicaConnect() throws IOException {
    Supervised exited = supervised;
    if (exited != null && !exited.running().process().isAlive()) {
      exited.running().close();
      FollowProcess running = start(exited.directory(), exited.line());
      supervised = new Supervised(exited.directory(), exited.line(), running);
      runUntil(() -> {}, () -> !running.process().isAlive() || isCurrent(running));
    }
  }

  private void stopSupervising() throws IOException {
    if (supervised != null) {
      supervised.running().close();
      supervised = null;
    }
  }

  /** The follower runs on the same host. */
  @Override
  public void restartPeer() {
    if (supervised != null) {
      supervised.running().process().destroyForcibly().onExit().join();
    }
    peer.kill(0);
    peer.up();
  }

  /** A cluster stores that it is a standby. */
  @Override
  public void configureStandby() {}

  @Override
  public void close() throws IOException {
    stopSupervising();
    for (Relay relay : List.of(toPeer, clusterAdmin, peerAdmin)) {
      relay.close();
    }
    peer.close();
    super.close();
  }
}
