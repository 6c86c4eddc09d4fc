package io.flotilla.node;

import io.flotilla.node.admin.AdminService;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.placement.Caretaker;
import io.flotilla.node.placement.LocalGroups;
import io.flotilla.node.placement.ReplicaKeeper;
import io.flotilla.node.placement.StepTaker;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The threads of reshaping, one for each job, since each may wait for minutes. */
final class PlacementChores implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PlacementChores.class);
  private static final Duration PERIOD = Duration.ofMillis(200);
  private static final Duration CARE_PERIOD = Duration.ofSeconds(1);

  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

  PlacementChores(AdminService admin, LocalGroups groups) {
    SlotOperations metadata = new SlotOperations(admin.moveLinks(), System::currentTimeMillis);
    Caretaker caretaker = new Caretaker(metadata, groups, admin.placementLinks());
    every(PERIOD, new StepTaker(metadata, groups, admin.placementLinks())::look);
    every(PERIOD, new ReplicaKeeper(metadata, groups)::look);
    every(CARE_PERIOD, () -> caretaker.look(CARE_PERIOD));
  }

  private void every(Duration period, Runnable look) {
    threads.execute(() -> {
      while (!threads.isShutdown()) {
        try {
          look.run();
        } catch (MetadataUnavailableException e) {
          log.debug("reshaping waits for the metadata group", e);
        } catch (RuntimeException e) {
          log.warn("a step of reshaping has failed, and is made again", e);
          rest(CARE_PERIOD);
        }
        rest(period);
      }
    });
  }

  private static void rest(Duration time) {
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
