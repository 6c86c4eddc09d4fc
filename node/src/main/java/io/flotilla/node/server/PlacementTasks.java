package io.flotilla.node.server;

import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.LocalGroups;
import io.flotilla.node.placement.PlacementSupervisor;
import io.flotilla.node.placement.PlanExecutor;
import io.flotilla.node.placement.RebuildSteps;
import io.flotilla.node.placement.ReplicaReconciler;
import io.flotilla.node.rpc.ClusterClients;
import io.flotilla.node.timing.BlockingTask;
import io.flotilla.node.timing.Ticker;
import io.flotilla.proto.metadata.Shard;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the periodic tasks of topology changes, each on its own thread because each may block for
 * minutes.
 */
final class PlacementTasks implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PlacementTasks.class);
  private static final Duration PERIOD = Duration.ofMillis(200);
  private static final Duration SUPERVISOR_PERIOD = Duration.ofSeconds(1);

  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private boolean ledMetadata;

  PlacementTasks(
      ClusterClients clients,
      LocalGroups groups,
      LocalReplicaHandler replicas,
      ReplicaRebuilder rebuilder,
      Predicate<Shard> mayRemove,
      Ticker checks,
      BooleanSupplier leadsMetadata) {
    SlotOperations metadata = new SlotOperations(clients.migration(), clients.clock()::nowMillis);
    PlacementSupervisor supervisor = new PlacementSupervisor(metadata, groups, clients.placement());
    PlanExecutor executor = new PlanExecutor(metadata, groups, clients.placement(), mayRemove);
    RebuildSteps rebuildSteps = new RebuildSteps(metadata, groups);
    replicas.serveRebuilds(rebuildSteps);
    List<Runnable> steps =
        List.of(
            () -> rebuildSteps.runExclusively(executor::tick),
            rebuilder::tick,
            new ReplicaReconciler(metadata, groups)::tick);
    for (Runnable step : steps) {
      checks.every(
          PERIOD,
          PeriodicTasks.FALLBACK_PERIOD,
          "changing the topology",
          new BlockingTask(threads, () -> true, () -> run(step)));
    }
    Runnable supervise = () -> supervisor.tick(SUPERVISOR_PERIOD);
    checks.every(
        SUPERVISOR_PERIOD,
        "supervising the placement",
        new BlockingTask(
            threads, () -> leadsOrLed(leadsMetadata.getAsBoolean()), () -> run(supervise)));
  }

  /** The supervisor runs once more after a loss of leadership, to discard its observations. */
  private boolean leadsOrLed(boolean leads) {
    boolean led = ledMetadata;
    ledMetadata = leads;
    return leads || led;
  }

  private static void run(Runnable task) {
    try {
      task.run();
    } catch (MetadataUnavailableException e) {
      log.debug("topology change is waiting for the metadata group", e);
    } catch (RuntimeException e) {
      log.warn("topology change step failed unexpectedly, retrying", e);
      sleep(SUPERVISOR_PERIOD);
    }
  }

  private static void sleep(Duration time) {
    try {
      Thread.sleep(time);
    } catch (InterruptedException stopping) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void close() {
    threads.shutdownNow();
  }
}
