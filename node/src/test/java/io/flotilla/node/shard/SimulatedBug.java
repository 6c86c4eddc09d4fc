package io.flotilla.node.shard;

import io.flotilla.node.shard.ShardHistoryChecker.FaultKind;
import org.jspecify.annotations.Nullable;

/**
 * Bugs that can be injected into the simulation, each with the fault that the checker must report
 * for it.
 */
enum SimulatedBug {
  NONE(null),
  VOTERS_ALWAYS_CONFIRM(FaultKind.STALE),
  READS_BYPASS_WRITE_BATCH(FaultKind.OUT_OF_ORDER),
  UNKNOWN_REPORTED_AS_NOT_APPLIED(FaultKind.APPLIED_DESPITE_FAILURE),
  LEADER_USES_OWN_CLOCK(FaultKind.WRONG_TIME),
  REPLICA_SKIPS_ENTRY(FaultKind.REPLICAS_DIFFER),
  METADATA_REPLICA_SKIPS_ENTRY(FaultKind.METADATA_DIFFERS),
  METADATA_SYNC_RUNS_ONCE_PER_TERM(FaultKind.NEVER_QUIESCENT);

  final @Nullable FaultKind expectedFault;

  SimulatedBug(@Nullable FaultKind expectedFault) {
    this.expectedFault = expectedFault;
  }
}
