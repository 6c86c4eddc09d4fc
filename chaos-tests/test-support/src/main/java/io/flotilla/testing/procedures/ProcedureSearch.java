package io.flotilla.testing.procedures;

import io.flotilla.testing.procedures.Deployment.Command;
import io.flotilla.testing.procedures.Deployment.Configuration;
import io.flotilla.testing.procedures.Deployment.Procedure;
import io.flotilla.testing.procedures.Deployment.Side;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;

/**
 * Draws one sequence of procedures, interruptions, restarts and losses of the cluster, while an
 * application writes. It checks two rules:
 *
 * <ul>
 *   <li>Every acknowledged write is on some side, unless an option has given it up, or only a lost
 *       cluster had it.
 *   <li>After a success, exactly one side accepts writes. It has them all, except those that a
 *       takeover, an abandonment or a lost cluster has left on the other side.
 * </ul>
 */
public final class ProcedureSearch {
  private static final int STEPS = 8;
  private static final int KILL_POINTS = 24;

  /** Starts both sides, empty. */
  public interface Factory {
    Deployment start(Configuration configuration, boolean appendOnly) throws IOException;
  }

  private final SplittableRandom random;
  private final Configuration configuration;
  private final Deployment deployment;
  private final List<String> history = new ArrayList<>();
  private final List<Procedure> successes = new ArrayList<>();
  private final List<String> earlierMigrations = new ArrayList<>(List.of(""));
  private final Map<String, Boolean> wasWritable = new HashMap<>();
  private final Set<String> acknowledged = new TreeSet<>();
  private final Set<String> leftBehind = new TreeSet<>();
  private final Set<Side> givenUp = new TreeSet<>();
  private Side clients;
  private int writes;

  private ProcedureSearch(
      SplittableRandom random, Configuration configuration, Deployment deployment) {
    this.random = random;
    this.configuration = configuration;
    this.deployment = deployment;
    boolean startsAtPeer = configuration != Configuration.PLAIN_REPLICA && random.nextBoolean();
    this.clients = startsAtPeer ? Side.PEER : Side.CLUSTER;
  }

  /** Returns the procedures that succeeded, or throws an {@link AssertionError} with the steps. */
  public static List<Procedure> run(long seed, Factory factory) throws IOException {
    SplittableRandom random = new SplittableRandom(seed);
    List<Configuration> all = List.of(Configuration.values());
    Configuration configuration = all.get(random.nextInt(all.size()));
    boolean appendOnly = random.nextBoolean();
    try (Deployment deployment = factory.start(configuration, appendOnly)) {
      ProcedureSearch search = new ProcedureSearch(random, configuration, deployment);
      search.history.add("seed " + seed + ", " + configuration + ", appendonly " + appendOnly);
      for (int step = 0; step < STEPS; step++) {
        search.write();
        search.step();
        deployment.letReplicaConnect();
        search.requireSurvival();
      }
      return search.successes;
    }
  }

  /** Clients move to the other side if theirs refuses a write, as with a proxy that probes both. */
  private synchronized void write() {
    String key = "write:" + writes++;
    for (Side side : List.of(clients, clients.other())) {
      if (deployment.write(side, key)) {
        clients = side;
        if (!givenUp.contains(side)) {
          acknowledged.add(key);
        }
        return;
      }
    }
  }

  private void step() throws IOException {
    // A plain replica is protected only while the cluster knows that it may have the only copy.
    int kind = random.nextInt(configuration == Configuration.PLAIN_REPLICA ? 12 : 16);
    switch (kind) {
      case 0, 1, 2 -> run(Procedure.LEAVE);
      case 3, 4 -> run(Procedure.CUT_OVER);
      case 5, 6 -> run(Procedure.UNDO);
      case 7, 8 -> run(Procedure.STANDBY);
      case 9, 10 -> {
        history.add("the peer restarts");
        deployment.restartPeer();
      }
      case 11, 12, 13 -> outage(/* takesOver= */ kind > 11);
      case 14 -> {
        history.add("the cluster is lost, and an empty one is formed");
        Set<String> survivors = deployment.keys(Side.PEER);
        acknowledged.retainAll(survivors);
        leftBehind.addAll(survivors);
        deployment.replaceCluster();
      }
      default -> run(random.nextBoolean() ? Procedure.ABANDON : Procedure.TAKE_OVER);
    }
  }

  private void outage(boolean takesOver) throws IOException {
    history.add("the cluster is unreachable");
    deployment.setClusterReachable(false);
    Command command = draw(Procedure.TAKE_OVER, "");
    if (random.nextBoolean()) {
      history.add("the peer restarts");
      deployment.restartPeer();
    }
    boolean succeeded = takesOver && deployment.run(command, () -> {});
    deployment.setClusterReachable(true);
    if (takesOver) {
      ended(command, succeeded);
    }
  }

  private Command draw(Procedure procedure, String migration) {
    boolean cutsOver = procedure == Procedure.CUT_OVER;
    String stale = earlierMigrations.get(random.nextInt(earlierMigrations.size()));
    earlierMigrations.add(migration);
    return new Command(
        procedure,
        procedure != Procedure.ABANDON && random.nextInt(3) == 0,
        !cutsOver ? "" : random.nextBoolean() ? migration : stale,
        random.nextBoolean(),
        random.nextInt(3) == 0 ? random.nextInt(KILL_POINTS) : -1);
  }

  private void run(Procedure procedure) throws IOException {
    String migration = deployment.migrationId();
    boolean isWritable =
        !List.of("copying", "leaving", "left").contains(deployment.migrationState());
    require(
        isWritable == wasWritable.computeIfAbsent(migration, id -> isWritable),
        "consent to erase the read-only cluster covers later writes: " + migration);
    Command command = draw(procedure, migration);
    boolean consents =
        switch (procedure) {
          case CUT_OVER ->
              migration.isEmpty()
                  ? command.replace()
                  : migration.equals(command.replacedMigration());
          case UNDO -> command.replace();
          case LEAVE, STANDBY -> command.replace() && !deployment.migrationState().equals("left");
          case ABANDON, TAKE_OVER -> false;
        };
    if (consents) {
      Side erased = procedure == Procedure.CUT_OVER ? Side.CLUSTER : Side.PEER;
      acknowledged.retainAll(deployment.keys(erased.other()));
      givenUp.add(erased);
    }
    boolean succeeded = deployment.run(command, this::write);
    givenUp.clear();
    ended(command, succeeded);
  }

  private void ended(Command command, boolean succeeded) throws IOException {
    Procedure procedure = command.procedure();
    history.add(command + (succeeded ? " succeeds" : " fails") + ", clients at " + clients);
    Set<String> missing = new TreeSet<>(acknowledged);
    missing.removeAll(deployment.keys(procedure.winner));
    boolean mayLeaveBehind = procedure == Procedure.TAKE_OVER || procedure == Procedure.ABANDON;
    if (mayLeaveBehind) {
      leftBehind.addAll(missing);
    }
    if (!succeeded) {
      return;
    }
    successes.add(procedure);
    clients = procedure.winner;
    missing.removeAll(leftBehind);
    require(missing.isEmpty(), procedure.winner + " lacks " + missing);
    require(deployment.isWritable(procedure.winner), procedure.winner + " refuses writes");
    require(
        mayLeaveBehind || !deployment.isWritable(procedure.winner.other()),
        "both sides accept writes");
    if (procedure == Procedure.STANDBY && configuration == Configuration.READ_ONLY) {
      deployment.configureStandby();
    }
  }

  private void requireSurvival() {
    Set<String> lost = new TreeSet<>(acknowledged);
    lost.removeAll(deployment.keys(Side.CLUSTER));
    lost.removeAll(deployment.keys(Side.PEER));
    require(lost.isEmpty(), "acknowledged writes are lost: " + lost);
  }

  private void require(boolean condition, String violation) {
    if (!condition) {
      throw new AssertionError(violation + " after\n  " + String.join("\n  ", history));
    }
  }
}
