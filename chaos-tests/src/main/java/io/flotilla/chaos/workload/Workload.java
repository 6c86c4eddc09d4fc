package io.flotilla.chaos.workload;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespConnection;
import java.io.IOException;
import java.util.List;

/**
 * A generator of client operations together with its checker.
 *
 * <p>Several workers call {@link #step} concurrently. After all faults are healed and all workers
 * have stopped, one worker calls {@link #finish}, and then {@link #check} returns the violations.
 * Keys are prefixed with the run's name, so a run never sees data from another run.
 */
public interface Workload {
  /** Returns the name used in {@code --workloads}. */
  String name();

  /** Returns the number of clients for a cluster of this size. */
  default int clients(int nodes) {
    return 2;
  }

  /** Lets one transaction use keys of different slots. Call before the run. */
  default void allowAnyKeys() {}

  /** Provides the admin API. Call before the run. */
  default void setCluster(Cluster cluster) {}

  /** Creates the initial state before the run, retrying until it succeeds. */
  default void setUp(ClientWorker worker) {}

  /** Performs one operation, or a few related ones. */
  void step(ClientWorker worker);

  /**
   * Performs the final reads. Stops at the first failure, because otherwise every key of an
   * unavailable shard would wait for a timeout.
   *
   * @return whether all final reads succeeded
   */
  default boolean finish(ClientWorker worker) {
    return true;
  }

  /**
   * Checks a backup that was requested at this time, and returns all violations.
   *
   * @param restored a connection to a server that has loaded the backup
   */
  default List<String> checkBackup(RespConnection restored, long requestedNanos)
      throws IOException {
    return List.of();
  }

  /** Checks the history and returns all violations. */
  List<String> check();

  /** Returns statistics for the report; empty if there are none. */
  default String summary() {
    return "";
  }

  /** Returns all recorded operations. */
  List<? extends Operation<?, ?>> operations();
}
