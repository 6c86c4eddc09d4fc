package io.flotilla.node.server;

import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.LocalGroups;
import io.flotilla.node.placement.PlacementSupervisor;
import io.flotilla.node.placement.PlanExecutor;
import io.flotilla.node.placement.RebuildSteps;
import io.flotilla.node.placement.ReplicaReconciler;
import io.flotilla.node.rpc.ClusterClients;
import io.flotilla.proto.metadata.Shard;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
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

  PlacementTasks(
      ClusterClients clients,
      LocalGroups groups,
      LocalReplicaHandler replicas,
      ReplicaRebuilder rebuilder,
      Predicate<Shard> mayRemove) {
    SlotOperations metadata = new SlotOperations(clients.migration(), System::currentTimeMillis);
    PlacementSupervisor supervisor = new PlacementSupervisor(metadata, groups, clients.placement());
    PlanExecutor executor = new PlanExecutor(metadata, groups, clients.placement(), mayRemove);
    RebuildSteps rebuildSteps = new RebuildSteps(metadata, groups);
    replicas.serveRebuilds(rebuildSteps);
    every(PERIOD, () -> rebuildSteps.runExclusively(executor::tick));
    every(PERIOD, rebuilder::tick);
    every(PERIOD, new ReplicaReconciler(metadata, groups)::tick);
    every(SUPERVISOR_PERIOD, () -> supervisor.tick(SUPERVISOR_PERIOD));
  }

  private void every(Duration period, Runnable task) {
    threads.execute(() -> {
      while (!threads.isShutdown()) {
        try {
          task.run();
        } catch (MetadataUnavailableException e) {
          log.debug("topology change is waiting for the metadata group", e);
        } catch (RuntimeException e) {
          log.warn("topology change step failed unexpectedly, retrying", e);
          sleep(SUPERVISOR_PERIOD);
        }
        sleep(period);
      }
    });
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
